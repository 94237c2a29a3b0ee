"""Callbacks run in order of time, rank and insertion, however distant the time."""

import pytest
from hypothesis import given
from hypothesis import strategies as st
from support.builders.core import NOW

from kubestow.framework.queue.clock import SECOND, VirtualClock
from kubestow.models.inputs.scenario import Scenario
from kubestow.models.kubernetes.pod import Pod
from kubestow.models.snapshot import Snapshot
from kubestow.simulation.agenda import EARLY, LATE, NORMAL, Agenda
from kubestow.simulation.listeners import GONE, ON_NODE, WAITING, Listeners
from kubestow.simulation.world import World

times = st.one_of(st.integers(0, 3), st.integers(0, 40 * SECOND), st.sampled_from([2**33 - 1, 2**33, 2**34]))
entries = st.lists(st.tuples(times, st.sampled_from([EARLY, NORMAL, LATE])), max_size=12)


def run(agenda, clock, calls):
    """Advance the clock through all callbacks and return the recorded calls."""
    while (time := agenda.next_time) is not None:
        clock.now = time
        agenda.run_due()
    return calls


@pytest.mark.slow
@given(entries, entries)
def test_callbacks_run_by_time_rank_and_insertion_order(first, more):
    # The first callback schedules the others; overdue ones run next.
    clock = VirtualClock()
    agenda = Agenda(clock)
    calls = []

    def note(number):
        calls.append((clock.now, number))

    def enter():
        for number, (time, rank) in enumerate(more, len(first)):
            agenda.at(time, note, rank, number)
            expected.append((max(time, clock.now), rank, number))

    expected = [(time, rank, number) for number, (time, rank) in enumerate(first)]
    for number, (time, rank) in enumerate(first):
        agenda.at(time, note, rank, number)
    agenda.at(min((time for time, _ in first), default=5), enter, EARLY - 1)
    run(agenda, clock, calls)
    assert calls == [(time, number) for time, _, number in sorted(expected)]


@pytest.mark.parametrize("delay", [-5, 0])
def test_non_positive_delay_runs_immediately(delay):
    clock = VirtualClock(20 * SECOND)
    agenda = Agenda(clock)
    calls = []
    agenda.after(delay, calls.append, NORMAL, "called")
    agenda.run_due()
    assert calls == ["called"]
    assert agenda.next_time is None


def test_woken_listener_keeps_its_position():
    listeners = Listeners()
    listeners.add(one := lambda old, new: None, "Pod")
    interest = listeners.add(two := lambda old, new: None, "Pod", asleep=True)
    listeners.add(three := lambda old, new: None, "Pod", only=ON_NODE)
    assert listeners.of(Pod(), ON_NODE) == (one, three)
    listeners.wake(interest)
    assert listeners.of(Pod(), ON_NODE) == (one, two, three)
    assert listeners.of(Pod(), WAITING) == listeners.of(Pod(), GONE) == (one, two)


def test_pods_of_one_template_differ_in_name_uid_and_annotations_only():
    world = World(Scenario("templates", Snapshot(name="templates", now=NOW), 60 * SECOND))
    template = Pod.model_validate({"metadata": {"name": "t", "labels": {"app": "x"}}})
    for number in range(2):
        world.create(template, f"t-{number}", {"number": str(number)})
    first, second = world.objects.all(Pod)
    assert (first.key, second.key) == ("default/t-0", "default/t-1")
    assert (first.metadata.uid, second.metadata.uid) == ("default/t-0#1", "default/t-1#2")
    assert (first.metadata.annotations, second.metadata.annotations) == ({"number": "0"}, {"number": "1"})
    assert first.metadata.labels == second.metadata.labels == {"app": "x"}
    assert first.spec is second.spec
    assert first.status == template.status


def test_batched_callback_runs_once_and_may_schedule_itself_again():
    agenda, calls = Agenda(VirtualClock()), []

    def reconcile():
        calls.append("reconcile")
        if len(calls) == 2:
            agenda.once(reconcile)

    agenda.once(reconcile)
    agenda.after(0, calls.append, NORMAL, "event")
    agenda.once(reconcile)
    agenda.run_due()
    assert calls == ["event", "reconcile", "reconcile"]
