"""A deadline in the middle of a step still gives a plan, valid bounds and correct times."""

from dataclasses import replace

import pytest
from support.builders.core import cluster, node, pod
from support.generators.rounds import small
from support.runners.search_params import only_methods

from kubestow.framework.build import build_cluster
from kubestow.instances.generators.generated import packing
from kubestow.instances.manifests import load_snapshot, snapshot_of
from kubestow.models import tiers
from kubestow.runtime.deadline import NEVER, Deadline, OutOfTime, monotonic, use_clock
from kubestow.solver.api import solve, solve_both, solve_greedy_round, solve_round
from kubestow.solver.baseline import greedy_outcome
from kubestow.solver.decomposition import part_search, search
from kubestow.solver.engines.shared_round import SharedRound
from kubestow.solver.options import SolveOptions
from kubestow.solver.search import result as search_result
from kubestow.solver.search.exact import LinearRelaxation

OPTIONS = SolveOptions(workers=1, time_limit=20)
TIGHT = snapshot_of(packing(nodes=4, pods_per_node=4, priorities=2, utilisation=1.0, seed=1))


def out_of_time_in(phase):
    """Return a listener that raises OutOfTime when a phase begins."""

    def watch(name, done=0, total=0):
        if name.startswith(phase):
            raise OutOfTime

    return watch


def test_deadlines_follow_the_injected_clock():
    now = [100.0]
    with use_clock(lambda: now[0]):
        deadline = Deadline.after(10)
        now[0] = 102.0
        assert (deadline.remaining, deadline.expired) == (8, False)
        assert deadline.fraction(0.25) == Deadline(102 + 8 * 0.25)
        assert deadline.reserving(6) == Deadline(110 - 6)
        assert min(deadline, NEVER, Deadline(104)) == Deadline(104)
        assert NEVER.fraction(0).expired  # no share of infinite time is no time, not NaN
        now[0] = 110.0
        assert deadline.expired
    assert monotonic() != now[0]


def test_enforcing_listener_passes_progress_on_and_raises_after_deadline():
    calls = []
    NEVER.enforcing(lambda *arguments: calls.append(arguments))("classes", 1, 2)
    with pytest.raises(OutOfTime):
        Deadline(0.0).enforcing(lambda *arguments: calls.append(arguments))("classes", 2, 2)
    assert calls == [("classes", 1, 2), ("classes", 2, 2)]


@pytest.mark.slow
@pytest.mark.parametrize("prefer", ["none", "scores", "pack", "spread"])
@pytest.mark.parametrize(
    "phase, has_model",
    [
        pytest.param("finding classes", False, id="while classes are found"),
        pytest.param("building the model", False, id="while the model is built"),
        pytest.param("reading the model", True, id="while the model is read"),
    ],
)
def test_timeout_keeps_greedy_plan_and_valid_bounds(phase, has_model, prefer, monkeypatch):
    best = solve(TIGHT, replace(OPTIONS, prefer=prefer))
    only_methods(monkeypatch, LinearRelaxation)  # a method without the model would close the round
    options = replace(OPTIONS, prefer=prefer)
    optimal, greedy = solve_both(TIGHT, options, watch=out_of_time_in(phase))
    assert best.status == "OPTIMAL"
    assert optimal.status == "FEASIBLE"
    assert optimal.vector() <= greedy.vector()
    assert bool(optimal.stats.variables) == has_model
    assert not optimal.stats.interrupted
    # A bound holds only for plans with the same values in the tiers above.
    for tier, optimum in zip(optimal.tiers, best.tiers, strict=True):
        assert tier.bound >= optimum.value if tier.sense == "max" else tier.bound <= optimum.value
        if tier.value != optimum.value:
            break


POOLS = ("x", "y")

# The pods of one pool that are placed, or might be.
GREEDY_PLACES = 3  # the small pods, after which no node has 3 CPUs free
CLASS_BOUND = 3 + 2  # taking each class of equal pods alone: all three small pods fit, and two large ones
TRIVIAL_BOUND = 6  # without classes: every pending pod


def pools(n_pools):
    """Return independent pools, each with two nodes of 4 CPUs, three pods of 2 CPUs and three of 3 CPUs."""
    return cluster(
        *(node(name + pool, cpu="4").label(pool=pool) for pool in POOLS[:n_pools] for name in "ab"),
        *(
            pod(pool + cpu).req(cpu=cpu).select(pool=pool).times(3)
            for pool in POOLS[:n_pools]
            for cpu in ("2", "3")
        ),
    )


@pytest.mark.parametrize("admissible", [True, False], ids=["greedy's plan", "greedy's repaired plan"])
@pytest.mark.parametrize("n_pools", [1, 2], ids=["one part", "two parts"])
@pytest.mark.parametrize("time_ends", ["before the search", "once the classes are found"])
def test_round_without_time_has_plan_and_class_bound(monkeypatch, admissible, n_pools, time_ends):
    index = build_cluster(pools(n_pools))
    greedy = replace(greedy_outcome(index)[0], admissible=admissible)
    options = replace(OPTIONS, time_limit=1000.0)
    now, after_limit = [0.0], 1001.0
    build_problem = search_result.build_problem

    def build_problem_and_use_up_time(*arguments):
        problem = build_problem(*arguments)
        now[0] = after_limit
        return problem

    if time_ends == "before the search":
        now[0] = after_limit
    else:
        monkeypatch.setattr(search_result, "build_problem", build_problem_and_use_up_time)
    with use_clock(lambda: now[0]):
        result = search.search_round(index, greedy, options, progress=None, start=0.0, min_weight=0)
    assert len(result.best.placed) == len(greedy.placed) == GREEDY_PLACES * n_pools
    bound = result.bounds[tiers.scheduled(0)].value
    proven = bound == result.valuation.tiers[0].value
    assert bound == CLASS_BOUND * n_pools
    assert not proven
    assert not result.interrupted


def test_component_without_time_has_plan_and_class_bound(monkeypatch):
    index = build_cluster(pools(1))
    task = part_search.PartTask(index.pending, greedy_outcome(index)[0], seconds=-1.0, workers=1)
    monkeypatch.setattr(part_search, "MIN_SECONDS", 1e-9)
    shared = SharedRound(index.snapshot, OPTIONS, [index])
    result = part_search.search_part(shared, task, lambda _: None).result
    assert result.valuation.by_name()[tiers.scheduled(0)] == GREEDY_PLACES
    # A part's `trivial_bounds` are those known before its search, which include the classes' bounds.
    assert result.bounds[tiers.scheduled(0)].value == result.trivial_bounds[tiers.scheduled(0)] == CLASS_BOUND


def test_timeout_while_finding_classes_gives_trivial_bounds():
    """The result is greedy's plan with trivial bounds."""
    index = build_cluster(pools(1))
    greedy = greedy_outcome(index)[0]
    result = search.search_round(
        index,
        greedy,
        OPTIONS,
        progress=None,
        start=monotonic(),
        listener=out_of_time_in("finding classes: classes"),
    )
    assert len(result.best.placed) == GREEDY_PLACES
    bound = result.bounds[tiers.scheduled(0)].value
    proven = bound == result.valuation.tiers[0].value
    assert bound == TRIVIAL_BOUND
    assert not proven


@pytest.mark.parametrize("spent, grace", [(0.1, 0.25), (80.0, 8.0)])
def test_finding_classes_has_proportional_grace_period(spent, grace):
    """Past the deadline, finding classes may take a tenth of the time spent so far, and at least 0.25 s."""
    index, now = build_cluster(pools(1)), [spent]

    def find_classes_in(seconds):
        def advance_clock(*progress):
            now[0] = spent + seconds

        now[0] = spent
        return search_result.build_with_grace(
            index, start=0.0, deadline=Deadline(0.0), listener=advance_clock
        )

    with use_clock(lambda: now[0]):
        assert len(find_classes_in(0.9 * grace).classes) == 2
        with pytest.raises(OutOfTime):
            find_classes_in(1.1 * grace)


@pytest.mark.parametrize("seed", range(6))
def test_trivial_score_bound_is_valid(seed):
    options = replace(OPTIONS, prefer="scores", time_limit=0.5)
    best = solve(small(seed), options).tiers[-1]
    assert best.name == "scores"
    assert solve(small(seed), options, watch=out_of_time_in("finding classes")).tiers[-1].bound >= best.value


def test_wall_seconds_include_earlier_wait():
    with use_clock(lambda: 0.0):
        plans = [solve_round(TIGHT, OPTIONS, waited=1000).plan, solve_greedy_round(TIGHT, waited=1000).plan]
        plans += solve_both(TIGHT, OPTIONS, waited=1000)
    assert all(plan.stats.wall_seconds == 1000 for plan in plans)


def test_reading_time_does_not_count_against_limit():
    assert solve_round(TIGHT, OPTIONS, waited=1000).plan.status == "OPTIMAL"


NODE_AND_POD = """
apiVersion: v1
kind: Node
metadata: {name: a}
status: {allocatable: {cpu: "4", memory: 8Gi, pods: "110"}}
---
apiVersion: v1
kind: Pod
metadata: {name: web, namespace: shop}
spec: {containers: [{name: c, resources: {requests: {cpu: "1"}}}]}
"""


def test_listener_receives_all_phases_in_order(tmp_path):
    phases = []

    def watch(phase, done=0, total=0):
        assert not total or done <= total
        if phase not in phases:
            phases.append(phase)

    file = tmp_path / "round.yaml"
    file.write_text(NODE_AND_POD)
    solve(load_snapshot(file, listener=watch), OPTIONS, watch=watch)
    assert phases == [
        f"reading {file}: bytes",
        "indexing: pods",
        "classifying: pods",
        "greedy, pass 1: pods",
        "finding classes: pods",
        "finding classes: classes",
        "finishing the plan",
        "building the plan: pods",
        "replaying: steps",
    ]
