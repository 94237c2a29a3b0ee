"""The time limit holds, at whichever step it is reached."""

import builtins
from dataclasses import replace
from itertools import count
from random import Random

import pytest
from support.assertions.plans import OPTIONS
from support.builders.cascade import CASCADE
from support.generators.devices import small_mixed
from support.generators.groups import small_groups
from support.generators.rounds import small
from support.generators.volumes import small_volumes
from support.runners.kernels import ensure_compiled
from support.runners.search_params import cp_sat_not_first, set_search_parameters
from support.sweeps import few_or_all

import kubestow as ks
from kubestow.comparison.compare import compare
from kubestow.comparison.harm import cascade
from kubestow.comparison.harm.notes import harm_notes
from kubestow.encoders import encode
from kubestow.encoders.build import build_problem
from kubestow.encoders.context import Context
from kubestow.framework.build import build_cluster
from kubestow.instances.generators.generated import deployments
from kubestow.instances.manifests import snapshot_of
from kubestow.outcomes import document
from kubestow.runtime import checkpoints
from kubestow.runtime.deadline import Deadline, OutOfTime, peek_clock, uninterrupted, use_clock
from kubestow.runtime.lateness import clearly_exceeds
from kubestow.runtime.work import metering
from kubestow.solver import api, greedy_run, replayed_plan, round_clock
from kubestow.solver.arrays.costs import build_costs
from kubestow.solver.arrays.model import build_model
from kubestow.solver.baseline import greedy_outcome
from kubestow.solver.decoder.assignment import Assignment
from kubestow.solver.decoder.sequencer import Sequencer
from kubestow.solver.decomposition.components import find_parts
from kubestow.solver.kernel import relaxation, search
from kubestow.solver.node_relaxation.program import build_program
from kubestow.solver.search import state, tier_search

LIMIT = 10.0
# Readings of the clock after the limit, when each costs a constant amount of work.
MAX_LATE_READINGS = 150


def overfull(seed):
    return snapshot_of(deployments(12, seed, apps=8, demand=1.3))


def contested():
    return ks.generate("fleet", 1, nodes=12, shape="saas").snapshot


def do_nothing():
    pass


class JumpingClock:
    """Takes a millisecond for each reading, and jumps far beyond the limit at one of them.

    From then on each reading takes an hour, which uses up every grace period at once.
    """

    def __init__(self, jump):
        self.jump, self.readings = jump, 0

    def __call__(self):
        self.readings += 1
        return self.readings / 1000 + 3600 * self.late_readings

    @property
    def late_readings(self):
        return max(self.readings - self.jump, 0)


@pytest.mark.slow
@pytest.mark.parametrize("make", [small, small_groups, small_mixed, small_volumes, overfull])
@pytest.mark.parametrize("first", ["CP-SAT", "local search"])
@pytest.mark.parametrize("seed", range(few_or_all(2, 60)))
def test_run_stops_promptly_at_any_clock_reading(make, first, seed, monkeypatch):
    """Every checkpoint reads the clock here, so a step that ignored the deadline would read it often."""
    ensure_compiled(search)
    ensure_compiled(relaxation)
    monkeypatch.setattr(checkpoints, "_INTERVAL", 1)
    if first == "local search":
        set_search_parameters(monkeypatch, small_model=0)  # the size up to which CP-SAT goes first
        cp_sat_not_first(monkeypatch)
    # Decoding the last solution and the pass of preferences have reserved time, and run even after the limit.
    # Their checkpoints get a check that does not read the clock, so they do not count as late readings.
    for module in ("search.array_search", "finishing"):
        monkeypatch.setattr(
            f"kubestow.solver.{module}.uninterrupted", lambda: checkpoints.checking(do_nothing)
        )
    # Greedy always runs to its end, and the estimate of that end reads the clock in every cycle.
    monkeypatch.setattr("kubestow.runtime.greedy_pace.peek_clock", lambda: 0.0)
    # A tiny search for preferences has a limit on its steps instead of a deadline.
    monkeypatch.setattr("kubestow.solver.preferences.search._TINY_SEARCH", 0)
    snapshot, random = make(seed), Random(f"{make.__name__} {seed}")
    clock = JumpingClock(int(10 ** random.uniform(0.5, 3.5)))
    with use_clock(clock):
        plan = api.solve(snapshot, replace(OPTIONS, time_limit=LIMIT))
    assert clock.late_readings <= MAX_LATE_READINGS
    assert plan.stats.verified
    assert plan.vector() <= api.solve_greedy(snapshot).vector()
    assert all(t.bound >= t.value if t.sense == "max" else t.bound <= t.value for t in plan.tiers)


def long_steps():
    cluster = build_cluster(snapshot_of(deployments(60, 1, apps=60, demand=1.2)))
    problem, (greedy, value) = build_problem(cluster), greedy_outcome(cluster)
    costs = build_costs(problem, list(value.by_name()))
    model, sequencer = build_model(problem, costs), Sequencer(problem)
    assignment = Assignment(greedy.placed, frozenset(greedy.victims).intersection(cluster.bound))
    return {
        "classes": lambda: build_problem(cluster),
        "components": lambda: find_parts(problem, "none"),
        "variables": lambda: Context(problem),
        "CP-SAT model": lambda: encode(problem, "scores"),
        "array model": lambda: build_model(problem, costs),
        "relaxation": lambda: build_program(model),
        "ordering": lambda: sequencer.order(assignment, Deadline(0.0)),
    }


@pytest.fixture(scope="module")
def steps():
    return long_steps()


STEPS = ["classes", "components", "variables", "CP-SAT model", "array model", "relaxation", "ordering"]


@pytest.mark.parametrize("name", STEPS)
def test_a_long_step_counts_as_work_and_is_aborted_halfway(name, steps):
    with metering(), uninterrupted():
        steps[name]()
        work = peek_clock()  # under `metering`, the clock shows the work done so far
    assert work > 0
    with metering():
        with pytest.raises(OutOfTime), Deadline(work / 2).enforced():
            steps[name]()
        assert peek_clock() < work / 2 + 0.001


def test_the_listener_of_model_building_can_abort_before_the_first_family_ends():
    """`done` counts the finished constraint families, so a second call with 0 comes before any has ended."""
    problem, calls = build_problem(build_cluster(overfull(0))), count()

    def watch(phase, done=0, total=0):
        assert done == 0
        if next(calls) == 1:
            raise OutOfTime

    with pytest.raises(OutOfTime):
        encode(problem, watch=watch)


def solve_with_delay(monkeypatch, step, seconds):
    """Solve a round in which one function of the solver's interface takes some seconds, and the rest none."""
    module = replayed_plan if step == "replay" else greedy_run
    now, function = [0.0], getattr(module, step)

    def delayed(*arguments):
        now[0] += seconds
        return function(*arguments)

    monkeypatch.setattr(module, step, delayed)
    monkeypatch.setattr(tier_search.RoundSearch, "methods", lambda self: [])
    with use_clock(lambda: now[0]):
        return api.solve(overfull(0), replace(OPTIONS, time_limit=LIMIT))


@pytest.mark.parametrize(
    "step, cause",
    [("greedy_outcome", "greedy 30.0 s, the search 0.0 s"), ("replay", "replaying the plan 30.0 s")],
)
def test_a_run_that_ends_long_after_its_limit_names_the_cause(step, cause, monkeypatch):
    [note] = solve_with_delay(monkeypatch, step, 30).notes
    assert note.startswith("the time limit of 10 s was exceeded")
    assert cause in note
    assert note.endswith("raise the limit to 60 s")


def test_a_run_has_a_note_once_it_is_five_percent_late():
    assert [clearly_exceeds(seconds, 100) for seconds in (104, 106)] == [False, True]


def test_the_note_of_a_late_comparison_includes_the_wait_for_greedys_plan(monkeypatch):
    now, receive = [0.0], round_clock.run_to_the_end

    def slow_process(function):
        now[0] += 30 * (function.__name__ == "receive")
        return receive(function)

    monkeypatch.setattr(round_clock, "run_to_the_end", slow_process)
    monkeypatch.setattr(greedy_run, "_LATE_BASELINE_PODS", 0)
    monkeypatch.setattr(tier_search.RoundSearch, "methods", lambda self: [])
    with use_clock(lambda: now[0]):
        plan, _ = api.solve_both(overfull(0), replace(OPTIONS, time_limit=LIMIT, workers=2))
    assert "waiting for greedy 30.0 s" in plan.notes[-1]


def test_a_slow_import_does_not_shorten_the_search(monkeypatch):
    now, ends, real_import = [0.0], [], builtins.__import__

    def slow_import(name, scope=None, local_scope=None, names=(), level=0):
        now[0] += 3 * (names == ("problem_to_search_at_once",))
        return real_import(name, scope, local_scope, names, level)

    monkeypatch.setattr(builtins, "__import__", slow_import)
    monkeypatch.setattr(greedy_run, "_LATE_BASELINE_PODS", 0)
    monkeypatch.setattr(
        tier_search.RoundSearch, "methods", lambda self: ends.append(self.state.deadline.at) or []
    )
    with use_clock(lambda: now[0]):
        api.solve(overfull(0), replace(OPTIONS, time_limit=LIMIT, workers=2))
    assert now[0] == 3
    assert ends[0] > 0.9 * LIMIT


def test_the_note_of_a_late_comparison_includes_the_diagnosis_of_greedys_pods(monkeypatch):
    now = [0.0]

    def slow_diagnosis(*_):
        now[0] += 30
        return ()

    monkeypatch.setattr(tier_search.RoundSearch, "methods", lambda self: [])
    with use_clock(lambda: now[0]):
        comparison = compare(contested(), replace(OPTIONS, time_limit=LIMIT), diagnose=slow_diagnosis)
    assert comparison.greedy.unschedulable
    assert "replaying the plan 30.0 s" in comparison.optimal.notes[-1]


def test_a_run_that_ends_just_after_its_limit_has_no_note(monkeypatch):
    assert solve_with_delay(monkeypatch, "greedy_outcome", LIMIT + 1).notes == ()


def test_a_plan_is_replayed_only_once_if_greedy_has_used_up_the_time(monkeypatch):
    monkeypatch.setattr(state.SearchState, "validate", lambda *_: pytest.fail("replayed in the search"))
    assert solve_with_delay(monkeypatch, "greedy_outcome", 30).stats.verified


def test_a_late_run_omits_only_the_messages_of_unscheduled_pods(monkeypatch):
    monkeypatch.setattr(document, "_MIN_DIAGNOSIS_SECONDS", -1.0)
    punctual = api.solve(contested(), replace(OPTIONS, work_limit=0.01))
    late = api.solve(contested(), replace(OPTIONS, time_limit=1e-6))
    assert {entry.message for entry in late.unschedulable} == {document.NOT_DIAGNOSED}
    assert all("nodes are available" in entry.message for entry in punctual.unschedulable)
    assert late.stats.verified


def test_the_warning_of_further_preemption_is_a_guess_if_no_time_is_left(monkeypatch):
    solved = api.solve_round(CASCADE, OPTIONS)
    assert "would preempt" in next(harm_notes(solved))
    monkeypatch.setattr(cascade, "_MIN_CASCADE_SECONDS", 0.0)
    monkeypatch.setattr(cascade, "_first_cascade", pytest.fail)
    assert "may preempt them in turn" in next(harm_notes(solved, deadline=Deadline(0.0)))
