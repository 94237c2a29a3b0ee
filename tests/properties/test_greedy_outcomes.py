"""An inadmissible greedy outcome is flagged, and is returned only if it beats every plan.

The exhaustive search finds only admissible plans, so these rounds do not fit the other tables.
"""

from dataclasses import dataclass

import pytest
from support.assertions.expected_optima import evicted, high, low, scheduled
from support.assertions.plans import check_optimal
from support.builders.core import cluster, node
from support.builders.devices import claim as device_claim
from support.builders.devices import device_class, gpu, pod_with_claims, request, slice_on
from support.generators.rounds import tiny
from support.generators.variants import preempting
from support.oracle.exhaustive import best_plan

from kubestow.diagnosis.trace import explain
from kubestow.framework.build import build_cluster
from kubestow.framework.runs.trace import trace
from kubestow.models.snapshot import Snapshot
from kubestow.outcomes.replay import inadmissible, moves_of
from kubestow.solver.api import solve_greedy
from kubestow.solver.baseline import greedy_outcome


@dataclass(frozen=True)
class Row:
    """A round, greedy's tier values, why greedy's outcome is inadmissible, and the best plan's values."""

    name: str
    snapshot: Snapshot
    greedy: dict[str, int]
    error: str
    plan: dict[str, int]

    def title(self):
        return self.name


web = {"app": "web"}

ROWS = [
    Row(
        "a wasted eviction: the preemptor no longer fits after its victim has left",
        cluster(
            node("a", zone="z1", cpu="1").label(disk="ssd"),
            node("b", zone="z2", cpu="0"),
            node("c", zone="z1", cpu="1"),
            low.named("v").on("a"),
            high.named("p").label(web).select(disk="ssd").spread("zone", node_affinity="Ignore"),
            high.named("q").label(web).priority(50).select(hostname="c"),
        ),
        # p is nominated to a, q binds on c; then p's zone has one too many
        {scheduled(50): 1, evicted(50, 0): 1},
        "default/v is evicted but no preemptor is placed on its node",
        # q after p
        {scheduled(100): 1, scheduled(50): 1, evicted(50, 0): 1},
    ),
    Row(
        "a new pod satisfies an affinity and is then evicted, which beats every plan",
        cluster(
            node("a", zone="z1", cpu="2"),
            high.named("h").created(9).affinity("zone", {"app": "x"}),
            high.named("x").created(8).label(app="x").affinity("zone", {"app": "y"}),
            low.named("y").label(app="y"),
        ),
        # y binds, then x, then h preempts y; a plan may not evict a pod that it binds
        {scheduled(100): 2, evicted(100, 0): 1},
        "default/y is bound and evicted in the same round",
        {scheduled(100): 1, scheduled(0): 1},
    ),
    Row(
        "a new pod is bound needlessly and then evicted",
        cluster(
            node("a", zone="z1", cpu="2"),
            high.named("h").created(9).affinity("zone", {"app": "x"}),
            high.named("x").created(8).label(app="x"),
            low.named("y"),
        ),
        # h waits for x, and y takes the capacity in the meantime
        {scheduled(100): 2, evicted(100, 0): 1},
        "default/y is bound and evicted in the same round",
        {scheduled(100): 2},
    ),
]


def nonzero_values(plan):
    return {tier.name: tier.value for tier in plan.tiers if tier.value}


@pytest.mark.parametrize("row", ROWS, ids=Row.title)
def test_solver_returns_better_of_greedy_outcome_and_best_plan(row):
    optimal, greedy = check_optimal(row.snapshot)
    cluster_ = build_cluster(row.snapshot)
    assert nonzero_values(greedy) == row.greedy
    assert not greedy.stats.admissible
    assert row.error in list(inadmissible(cluster_, moves_of(cluster_, greedy)))
    best = {name: value for name, (_, value) in best_plan(cluster_).tiers.items() if value}
    assert best == row.plan
    assert nonzero_values(optimal) == (row.plan if optimal.stats.admissible else row.greedy)
    assert optimal.status == "OPTIMAL"


def test_table_covers_greedy_and_plan_winning():
    """One of the rows is won by greedy's outcome, the others by a plan."""
    admissible = [check_optimal(row.snapshot)[0].stats.admissible for row in ROWS]
    assert admissible == [True, False, True]


@pytest.mark.slow
def test_pods_awaiting_victims_are_reported_ineligible():
    """None of these pods is placed, and each gets the reason."""
    suffix = "not eligible due to a terminating pod on the nominated node."
    rounds = [preempting(tiny)(seed) for seed in range(80)]
    waiting_by_round = [greedy_outcome(build_cluster(snapshot))[0].waiting for snapshot in rounds]
    assert sum(map(bool, waiting_by_round)) >= 5
    for snapshot, waiting_pods in zip(rounds, waiting_by_round, strict=True):
        cluster_, plan = build_cluster(snapshot), solve_greedy(snapshot)
        messages = {item.pod: item.message for item in plan.unschedulable}
        assert all(messages[cluster_.pods[i].key].endswith(suffix) for i in waiting_pods)


FAILING_SELECTOR = cluster(
    [node("a"), node("b")],
    device_class("gpu", 'device.attributes["gpu.example.com"].healthy'),
    slice_on("a", gpu("a0")),
    slice_on("b", gpu("b0", healthy=True)),
    device_claim("c", request("r")),
    pod_with_claims("p", "c"),
)
"""A selector that fails at run time on one node, and matches the other node's device."""

AWAITING_VICTIM = cluster(
    [node(name, cpu="1") for name in "ab"],
    low.named("v")
    .on("a")
    .terminating()
    .condition("DisruptionTarget", "True", reason="PreemptionByScheduler"),
    low.named("w").on("b"),
    high.named("p").nominated("a"),
)
"""A pod that waits for its victim to terminate, though it could evict a pod on another node."""


@pytest.mark.parametrize(
    "snapshot, prefix",
    [
        pytest.param(
            FAILING_SELECTOR, 'running "DynamicResources" filter plugin: class gpu: ', id="an error"
        ),
        pytest.param(
            AWAITING_VICTIM, "0/2 nodes are available: 2 Insufficient cpu. ", id="a terminating pod"
        ),
    ],
)
def test_solve_and_explain_report_trace_message(snapshot, prefix):
    cycle = trace(snapshot)["cycles"][0]
    assert cycle["message"].startswith(prefix)
    greedy = solve_greedy(snapshot)
    assert [(item.pod, item.message) for item in greedy.unschedulable] == [("default/p", cycle["message"])]
    assert explain(snapshot, "p")["message"] == cycle["message"]


@pytest.mark.parametrize(
    "snapshot, node_",
    [(FAILING_SELECTOR, "b"), (AWAITING_VICTIM, "a")],
    ids=["an error", "a terminating pod"],
)
def test_optimum_places_pod_that_blocks_greedy(snapshot, node_):
    """The pod binds where the selector works, or uses the terminating pod's capacity."""
    optimal, greedy = check_optimal(snapshot)
    assert (optimal.placed(), optimal.evictions) == ({"default/p": node_}, ())
    assert (greedy.placed(), greedy.evictions) == ({}, ())
