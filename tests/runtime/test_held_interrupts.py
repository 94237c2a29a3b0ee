"""Ctrl-C between the steps that follow the search keeps the plan."""

import signal

import pytest

import kubestow as ks
from kubestow.comparison import analyses
from kubestow.comparison.compare import compare
from kubestow.runtime.held_interrupts import allowing_interrupts, holding_interrupts
from kubestow.solver.optional_steps import OptionalSteps
from kubestow.solver.options import SolveOptions
from kubestow.solver.plan_search import PlanSearch
from kubestow.solver.round_bounds import RoundBounds
from kubestow.solver.round_clock import RoundClock

CROWDED = ks.cluster(
    [ks.node(name, cpu="3") for name in "ab"],
    ks.pod("large").req(cpu="2").created(9).times(2),
    ks.pod("small").req(cpu="1").created(1).times(4),
)


@pytest.fixture(autouse=True)
def default_handler():
    previous = signal.signal(signal.SIGINT, signal.default_int_handler)
    yield
    assert signal.signal(signal.SIGINT, previous) is signal.default_int_handler


@pytest.mark.parametrize(
    "owner, name",
    [
        (PlanSearch, "with_greedy"),
        (RoundBounds, "start"),
        (OptionalSteps, "__enter__"),
        (analyses, "rights_fields"),
        (RoundClock, "notes"),
    ],
)
def test_interrupt_between_two_steps_keeps_the_plan(owner, name, monkeypatch):
    step, signals = getattr(owner, name), [signal.SIGINT]

    def interrupted_step(*arguments, **keywords):
        if signals:
            signal.raise_signal(signals.pop())
        return step(*arguments, **keywords)

    monkeypatch.setattr(owner, name, interrupted_step)
    try:
        plan = compare(CROWDED.snapshot, SolveOptions(work_limit=5)).optimal
    except KeyboardInterrupt:
        pytest.fail("the plan was discarded")
    assert (len(plan.placed()), plan.stats.interrupted) == (5, True)


@pytest.mark.parametrize("last_step", ["second signal", "allowed block", "end"])
def test_held_interrupt_is_raised_once(last_step):
    reached = []

    def run():
        with holding_interrupts():
            signal.raise_signal(signal.SIGINT)
            reached.append("held")
            if last_step == "second signal":
                signal.raise_signal(signal.SIGINT)
            elif last_step == "allowed block":
                with allowing_interrupts():
                    reached.append("allowed")
            reached.append("end")

    with pytest.raises(KeyboardInterrupt):
        run()
    assert reached == (["held", "end"] if last_step == "end" else ["held"])
