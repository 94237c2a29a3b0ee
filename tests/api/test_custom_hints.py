"""Custom queueing hints (KEP-4247), and the metrics of a simulation as a data frame."""

from dataclasses import replace

import pytest
from support.docs.extensions import EXAMPLE

import kubestow as ks
from kubestow.models.inputs.scenario import SECOND, Put, Scenario, TimedEvent

ATTEMPTS, AFTER_FLUSH = "scheduler_schedule_attempts_total", "scheduler_pod_scheduled_after_flush_total"


def feed_changes(*objects):
    """Return a scenario whose only node changes its feed four times, last to solar."""
    nodes = [ks.node("n").label(feed=feed).build() for feed in ("grid", "a", "b", "c", "solar")]
    events = tuple(TimedEvent(20 * k * SECOND, Put((nodes[k],))) for k in range(1, 5))
    snapshot = ks.cluster(nodes[0], objects).snapshot
    return Scenario(name="feeds", snapshot=snapshot, duration=600 * SECOND, events=events)


def total(result, name, label=""):
    rows = result.metrics().to_dict("records")
    return sum(row["value"] for row in rows if row["name"] == name and label in row["labels"])


def hints_of(*registration):
    return type("Hints", (ks.HintPlugin,), {"events_to_register": lambda self: [ks.on(*registration)]})


@pytest.mark.parametrize("scheduler", ["greedy", "optimal"])
@pytest.mark.parametrize(
    "hints, attempts, after_flush",
    [
        (EXAMPLE.SolarHints, 2, 0),
        (hints_of("Node", "Update"), 5, 0),
        (hints_of("Node", "Update", lambda pod, old, new: 1 / 0), 5, 0),
        (hints_of("AssignedPod", "Delete"), 2, 1),
        (hints_of("Time", "All"), 4, 0),
    ],
)
def test_hints_decide_the_retries(scheduler, hints, attempts, after_flush):
    with ks.constraint(EXAMPLE.SolarOnly, hints=hints):
        result = ks.simulate(feed_changes(ks.pod("p")), scheduler=scheduler)
    assert (total(result, ATTEMPTS), total(result, AFTER_FLUSH)) == (attempts, after_flush)
    assert total(result, "kubestow_rejections_total", "plugin=SolarOnly") == attempts - 1


def test_hint_is_evaluated_for_each_pod():
    hints = hints_of("Node", "Update", lambda pod, old, new: pod.name == "p-1")
    with ks.constraint(EXAMPLE.SolarOnly, hints=hints):
        assert total(ks.simulate(feed_changes(ks.pod("p").times(3))), AFTER_FLUSH) == 2


def test_unknown_event_names_the_plugin():
    rule = ks.constraint(EXAMPLE.SolarOnly, hints=hints_of("Nodes", "Add"))
    with rule, pytest.raises(ks.KubestowError, match="constraint SolarOnly: unknown resource 'Nodes'"):
        ks.simulate(feed_changes())


@pytest.mark.parametrize("hints, max_attempts", [(EXAMPLE.SolarHints, 4), (None, 14)])
def test_placement_plugin_requeues_its_group(hints, max_attempts):
    class Solar(ks.PlacementGenerator):
        name = "Solar"

        def generate_placements(self, state, info, parents):
            return [replace(p, nodes=EXAMPLE.feeds(self.cluster) == "solar") for p in parents]

    with ks.placement_plugin(Solar, hints=hints):
        result = ks.simulate(feed_changes(ks.group("g", gang=2), ks.pod("p").member("g").times(2)))
    assert (total(result, ATTEMPTS, "=scheduled"), total(result, AFTER_FLUSH)) == (2, 0)
    assert total(result, ATTEMPTS) <= max_attempts
    assert [total(result, f"kubestow_placements_{kind}_total") for kind in ("generated", "feasible")] == [
        1,
        1,
    ]


@pytest.mark.parametrize("gate, attempts", [("true", 3), ("false", 8)])
def test_documented_scenario_shows_the_effect_of_hints(gate, attempts):
    result = ks.simulate("unrelated-node-updates", feature_gates=f"SchedulerQueueingHints={gate}")
    assert total(result, ATTEMPTS) == attempts


def test_fallbacks_and_guards_are_counted():
    stockout, guarded = ks.simulate("stockout-falls-back"), ks.simulate("guarded-service")
    fallbacks = total(stockout, "kubestow_fallbacks_total", "criterion=NodeProvisioningFailed")
    assert fallbacks == stockout.document["runs"]["greedy"]["fallbacks"] > 0
    name = "kubestow_guarded_preemptions_total"
    assert total(guarded, name) > total(stockout, name) == 0


@pytest.mark.parametrize("hint", [lambda pod, new: True, True])
def test_hint_with_a_wrong_signature_names_the_plugin(hint):
    rule = ks.constraint(EXAMPLE.SolarOnly, hints=hints_of("Node", "Add", hint))
    with rule, pytest.raises(ks.KubestowError, match="constraint SolarOnly: the hint for Node must be"):
        ks.simulate(feed_changes())


@pytest.mark.parametrize("scheduler", ["greedy", "optimal"])
def test_failing_hint_is_noted_once(scheduler):
    hints = hints_of("Node", "Update", lambda pod, old, new: {}[pod.name])
    with ks.constraint(EXAMPLE.SolarOnly, hints=hints):
        notes = ks.simulate(feed_changes(ks.pod("p").times(2)), scheduler=scheduler).notes
    assert sum("constraint SolarOnly: a hint function raised KeyError" in note for note in notes) == 1
