"""A pod's path through the queue: pop, failure, backoff and requeueing.

`queue.rejected(plugin)` pops the next pod and lets that plugin reject it; without a plugin, the attempt ends
in an error. Most tests name NodeName, because any new node then requeues the pod. `advance_to` returns the
(second, timer) at which pods moved: the "tick" ends backoffs, and the "flush" retries unschedulable pods.
"""

import pytest
from support.builders.changes import Queue
from support.builders.core import node, pod

from kubestow.framework.queue.clock import SECOND

LARGE_NODE = node("n", cpu="8")
BUSY = pod("busy").priority(-1)
"""Keeps the active queue from being empty; an idle scheduler would take pods out of backoff early."""


def pop_names(queue, count):
    return [queue.pop() for _ in range(count)]


class TestOrder:
    def test_priority_comes_before_time(self):
        queue = Queue(pod("first"), pod("second"), pod("high").priority(5))
        assert pop_names(queue, 4) == ["high", "first", "second", None]

    def test_requeued_pod_is_ordered_by_requeue_time(self):
        queue = Queue(pod("a"))
        queue.rejected("NodeName")
        queue.advance_to(1)
        queue.add(pod("b"))
        queue.advance_to(5)
        assert queue.add(LARGE_NODE).active == ["a", "b"]
        assert pop_names(queue, 1) == ["a"]
        queue.fail("a", "NodeName")
        queue.advance_to(20)
        assert queue.add(node("m")).active == ["b", "a"]


class TestBackoff:
    """A backoff's end is rounded down to a whole second, and the tick after that second releases the pod."""

    @pytest.mark.parametrize(
        "failures, seconds", [(0, 0), (1, 1), (2, 2), (3, 4), (4, 8), (5, 10), (6, 10), (99, 10)]
    )
    def test_backoff_doubles_per_failure_up_to_limit(self, failures, seconds):
        queue = Queue(pod("a"))
        item = queue.queue.active[0]
        item.attempts = item.unschedulable_count = failures
        assert queue.queue.expiration(item) == seconds * SECOND

    @pytest.mark.parametrize(
        "configuration, backoff_end",
        [
            pytest.param({"podInitialBackoffSeconds": 3}, 5.0, id="the first backoff is configured"),
            pytest.param(
                {"podInitialBackoffSeconds": 60, "podMaxBackoffSeconds": 4},
                6.0,
                id="maximum backoff is configured",
            ),
        ],
    )
    def test_backoff_follows_configuration(self, configuration, backoff_end):
        queue = Queue(pod("a"), configuration=configuration)
        queue.advance_to(1.5)
        queue.rejected("NodeName")
        queue.add(BUSY, LARGE_NODE)
        assert queue.advance_to(30) == [(backoff_end, "tick")]

    def test_zero_max_backoff_disables_backoff(self):
        queue = Queue(pod("a"), BUSY, configuration={"podMaxBackoffSeconds": 0})
        queue.rejected("NodeName")
        assert queue.add(LARGE_NODE).where("a") == "active"

    @pytest.mark.parametrize(
        "failed_at, backoff_end",
        [
            pytest.param(10.0, 12.0, id="failure on a whole second"),
            pytest.param(10.3, 12.0, id="failed early in a second"),
            pytest.param(10.9, 12.0, id="failure late in the same second"),
        ],
    )
    def test_backoff_ends_at_first_second_after_window(self, failed_at, backoff_end):
        queue = Queue(pod("a"), BUSY)
        queue.advance_to(failed_at)
        queue.rejected("NodeName")
        queue.add(LARGE_NODE)
        assert queue.advance_to(15) == [(backoff_end, "tick")]

    def test_pod_that_outwaited_backoff_becomes_active(self):
        queue = Queue(pod("a"), BUSY)
        queue.rejected("NodeName")
        queue.advance_to(1.99)
        assert queue.add(LARGE_NODE).where("a") == "backoff"
        queue = Queue(pod("a"), BUSY)
        queue.rejected("NodeName")
        queue.advance_to(2)
        assert queue.add(LARGE_NODE).where("a") == "active"

    def test_untried_pod_has_no_backoff(self):
        queue = Queue(pod("a").gated())
        assert queue.change(pod("a").gated(), pod("a")).where("a") == "active"


class TestIdleScheduler:
    def test_idle_pop_orders_backoff_by_window_then_priority(self):
        queue = Queue(pod("low"), pod("high").priority(9), pod("later").priority(99))
        assert pop_names(queue, 3) == ["later", "high", "low"]
        queue.advance_to(0.1)
        queue.fail("low", "NodeName").fail("high", "NodeName")
        queue.advance_to(1.2)
        queue.fail("later", "NodeName")
        queue.add(LARGE_NODE)
        assert queue.backoff == ["high", "low", "later"]
        assert pop_names(queue, 4) == ["high", "low", "later", None]

    def test_idle_pop_skips_pod_that_failed_with_error(self):
        queue = Queue(pod("a"))
        queue.rejected()
        assert queue.where("a") == "backoff"
        assert queue.pop() is None
        assert queue.advance_to(5) == [(2.0, "tick")]
        assert queue.pop() == "a"

    def test_idle_pop_ignores_backoff_without_gate(self):
        queue = Queue(pod("a"), gates="SchedulerPopFromBackoffQ=false")
        queue.advance_to(0.5)
        queue.rejected("NodeName")
        queue.add(LARGE_NODE)
        assert queue.where("a") == "backoff"
        assert queue.pop() is None
        assert queue.advance_to(5) == [(2.0, "tick")], (
            "the backoff expires at 1.5 s and the next tick is at 2 s"
        )

    def test_backoff_is_not_rounded_without_gate(self):
        queue = Queue(pod("a"), BUSY, gates="SchedulerPopFromBackoffQ=false")
        queue.advance_to(0.5)
        queue.rejected("NodeName")
        queue.advance_to(1.6)
        assert queue.add(LARGE_NODE).where("a") == "active"


class TestErrors:
    def test_errors_are_counted_separately_until_rejection(self):
        queue = Queue(pod("a"))
        queue.rejected()
        queue.advance_to(9)
        queue.rejected()
        [item] = queue.queue.backoff
        assert (item.attempts, item.unschedulable_count, item.consecutive_errors) == (2, 0, 2)
        queue.advance_to(20)
        queue.rejected("NodeName")
        [item] = queue.queue.unschedulable
        assert (item.attempts, item.unschedulable_count, item.consecutive_errors) == (3, 1, 0)


class TestPending:
    def test_pending_plugin_hint_skips_backoff(self):
        queue = Queue(pod("a"), pod("b"))
        queue.rejected(pending=["NodeName"])
        queue.rejected("NodeName")
        queue.add(LARGE_NODE)
        assert (queue.where("a"), queue.where("b")) == ("active", "backoff")

    def test_pending_plugin_overrides_rejecting_plugin(self):
        queue = Queue(pod("a"))
        queue.rejected("NodePorts", pending=["NodeName"])
        assert queue.add(LARGE_NODE).where("a") == "active"

    def test_event_for_rejecting_plugin_only_keeps_backoff(self):
        queue = Queue(pod("a"))
        queue.rejected("NodeResourcesFit", pending=["VolumeBinding"])
        assert queue.remove(pod("gone").on("n")).where("a") == "backoff"

    def test_pending_plugin_also_applies_to_in_flight_events(self):
        queue = Queue(pod("a"))
        queue.pop()
        queue.remove(pod("gone").on("n")).add(LARGE_NODE)
        assert queue.fail("a", "NodeResourcesFit", pending=["NodeName"]).where("a") == "active"


class TestFlush:
    def test_a_pod_that_waited_five_minutes_is_tried_again(self):
        queue = Queue(pod("a"))
        queue.advance_to(0.5)
        queue.rejected("NodeName")
        # The flush runs every 30 s, and the five minutes end at 300.5 s.
        assert queue.advance_to(400) == [(330.0, "flush")]
        assert queue.where("a") == "active"

    def test_gated_pod_is_not_flushed(self):
        queue = Queue(pod("a").gated())
        assert queue.advance_to(4000) == []

    def test_flush_time_counts_from_last_attempt(self):
        queue = Queue(pod("a"))
        queue.rejected("NodeName")
        queue.advance_to(200)
        queue.add(LARGE_NODE)
        queue.rejected("NodeName")
        assert queue.advance_to(600) == [(510.0, "flush")]  # the first flush after 200 + 300 s


class TestActivation:
    def test_activation_ignores_backoff(self):
        queue = Queue(pod("a"), pod("b"), BUSY)
        queue.rejected("NodeName")
        queue.rejected()
        queue.queue.activate([pod("a").build(), pod("b").build()])
        assert (queue.where("a"), queue.where("b")) == ("active", "active")

    def test_activated_in_flight_pod_fails_into_backoff(self):
        queue = Queue(pod("a"))
        queue.pop()
        queue.queue.activate([pod("a").build()])
        assert queue.fail("a", "NodeName").where("a") == "backoff"

    def test_activation_does_not_affect_other_in_flight_pods(self):
        queue = Queue(pod("a"), pod("b"))
        pop_names(queue, 2)
        queue.queue.activate([pod("a").build()])
        assert queue.fail("b", "NodeName").where("b") == "unschedulable"

    def test_activating_unknown_pod_does_nothing(self):
        queue = Queue()
        queue.queue.activate([pod("a").build()])
        assert queue.where("a") == "nowhere"

    def test_activation_keeps_gated_pod_out(self):
        queue = Queue(pod("a").gated())
        queue.queue.activate([pod("a").gated().build()])
        assert queue.where("a") == "unschedulable"


class TestPlugins:
    def test_plugin_without_hints_requeues_on_any_event(self):
        queue = Queue(pod("a"))
        queue.rejected("SomebodysPlugin")
        assert queue.change(node("n"), node("n").label(a="b")).where("a") == "backoff"

    def test_one_queue_hint_is_enough_to_requeue(self):
        queue = Queue(pod("a").req(cpu="99"))
        queue.rejected("NodeResourcesFit", "NodeName")
        assert queue.add(LARGE_NODE).where("a") == "backoff"

    def test_pod_stays_unschedulable_without_queue_hint(self):
        queue = Queue(pod("a").req(cpu="99"))
        queue.rejected("NodeResourcesFit")
        assert queue.add(LARGE_NODE).where("a") == "unschedulable"

    def test_disabling_a_plugin_keeps_the_hints_of_others(self):
        without_node_name = {"plugins": {"multiPoint": {"disabled": [{"name": "NodeName"}]}}}
        queue = Queue(pod("a"), configuration={"profiles": [without_node_name]})
        queue.rejected("NodePorts")
        assert queue.change(LARGE_NODE, LARGE_NODE.taint("k")).where("a") == "backoff"

    def test_pod_of_unknown_scheduler_is_not_queued(self):
        queue = Queue(pod("a").scheduler("somebody-else"))
        assert queue.where("a") == "nowhere"
        queue.change(pod("a").scheduler("somebody-else"), pod("a").scheduler("somebody-else").label(a="b"))
        queue.remove(pod("a").scheduler("somebody-else"))
        assert queue.pop() is None
