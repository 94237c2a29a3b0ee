"""The combinations of victims and placements that the model admits, and their tier values."""

from dataclasses import dataclass, field

import pytest
from ortools.sat.python import cp_model
from support.builders.core import budget, cluster, node, pod
from support.generators.variants import without_default_limits
from support.oracle.feasibility import admits

from kubestow.encoders import encode
from kubestow.encoders.build import build_problem
from kubestow.framework.build import build_cluster
from kubestow.models.snapshot import Snapshot


@dataclass(frozen=True)
class Case:
    """Placements, victims and tier values, and whether the model admits them."""

    name: str
    snapshot: Snapshot
    placed: dict[str, str]
    evicted: tuple[str, ...]
    admitted: bool
    tiers: dict[str, int] = field(default_factory=dict)

    def title(self):
        return self.name


v = pod("v").label(app="web").req(cpu="1").priority(0).on("a")
w = v.named("w").on("b")
p = pod("p").req(cpu="1").priority(100)
q = p.named("q").priority(50)
TWO_CPU_NODE = node("a", cpu="2")
ONE_CPU_NODES = (node("a", cpu="1"), node("b", cpu="1"))
EXHAUSTED_PDB = budget("app", app="web", allowed=0)
PDB_OF_ONE = budget("app", app="web", allowed=1)
VIOLATIONS, EVICTED = "violations[priority=100]", "evicted[priority=100,victim=0]"

CASES = [
    Case("a victim with its preemptor", cluster(ONE_CPU_NODES, v, p), {"p": "a"}, ("v",), True),
    Case("new pod without free capacity", cluster(ONE_CPU_NODES, v, p), {"p": "a"}, (), False),
    Case("victim without a new pod", cluster(ONE_CPU_NODES, v, p), {}, ("v",), False),
    Case("the preemptor is on another node", cluster(ONE_CPU_NODES, v, p), {"p": "b"}, ("v",), False),
    Case("new pod of equal priority", cluster(ONE_CPU_NODES, v, p.priority(0)), {"p": "a"}, ("v",), False),
    Case("new pod that does not preempt", cluster(ONE_CPU_NODES, v, p.never()), {"p": "a"}, ("v",), False),
    Case(
        "one preemptor serves two victims",
        cluster(node("a", cpu="2"), v, v.named("u"), p),
        {"p": "a"},
        ("v", "u"),
        True,
        {EVICTED: 2},
    ),
    Case("an eviction is counted", cluster(ONE_CPU_NODES, v, p), {"p": "a"}, ("v",), False, {EVICTED: 0}),
    Case(
        "a terminating victim is not counted",
        cluster(ONE_CPU_NODES, v.terminating(), p),
        {"p": "a"},
        ("v",),
        True,
    ),
    Case(
        "within the budget",
        cluster(ONE_CPU_NODES, v, p, PDB_OF_ONE),
        {"p": "a"},
        ("v",),
        True,
        {VIOLATIONS: 0},
    ),
    Case(
        "above the budget without a violation",
        cluster(ONE_CPU_NODES, v, p, EXHAUSTED_PDB),
        {"p": "a"},
        ("v",),
        False,
        {VIOLATIONS: 0},
    ),
    Case(
        "above the budget with a counted violation",
        cluster(ONE_CPU_NODES, v, p, EXHAUSTED_PDB),
        {"p": "a"},
        ("v",),
        True,
        {VIOLATIONS: 1},
    ),
    Case(
        "two nodes share one budget",
        cluster(ONE_CPU_NODES, v, w, p.times(2), PDB_OF_ONE),
        {"p-0": "a", "p-1": "b"},
        ("v", "w"),
        False,
        {VIOLATIONS: 0},
    ),
    Case(
        "terminating victim consumes no budget",
        cluster(ONE_CPU_NODES, v.terminating(), w, p.times(2), PDB_OF_ONE),
        {"p-0": "a", "p-1": "b"},
        ("v", "w"),
        True,
        {VIOLATIONS: 0},
    ),
    Case(
        "already disrupted pod consumes no budget",
        cluster(ONE_CPU_NODES, v, p, EXHAUSTED_PDB.disrupted("v")),
        {"p": "a"},
        ("v",),
        True,
        {VIOLATIONS: 0},
    ),
    Case(
        "a pod under two budgets violates once",
        cluster(
            ONE_CPU_NODES, v.label(tier="front"), p, EXHAUSTED_PDB, budget("tier", tier="front", allowed=0)
        ),
        {"p": "a"},
        ("v",),
        True,
        {VIOLATIONS: 1},
    ),
    Case(
        "guarded violation with a preemptor below the guard",
        cluster(ONE_CPU_NODES, v.guard(101), p, EXHAUSTED_PDB),
        {"p": "a"},
        ("v",),
        False,
    ),
    Case(
        "guarded violation with a preemptor at the guard",
        cluster(ONE_CPU_NODES, v.guard(100), p, EXHAUSTED_PDB),
        {"p": "a"},
        ("v",),
        True,
        {VIOLATIONS: 1},
    ),
    Case(
        "guarded violation is not charged to the lower-priority pod",
        cluster(TWO_CPU_NODE, v.guard(100), p, q, EXHAUSTED_PDB),
        {"p": "a", "q": "a"},
        ("v",),
        False,
        {VIOLATIONS: 0},
    ),
    Case(
        "guarded violation is charged only at the guard's level",
        cluster(TWO_CPU_NODE, v.guard(100), p, q, EXHAUSTED_PDB),
        {"p": "a", "q": "a"},
        ("v",),
        True,
        {VIOLATIONS: 1, EVICTED: 1, "violations[priority=50]": 0, "evicted[priority=50,victim=0]": 0},
    ),
    Case(
        "guarded eviction within budget is charged to the lower-priority pod",
        cluster(TWO_CPU_NODE, v.guard(100), p, q, PDB_OF_ONE),
        {"p": "a", "q": "a"},
        ("v",),
        True,
        {VIOLATIONS: 0, EVICTED: 0, "violations[priority=50]": 0, "evicted[priority=50,victim=0]": 1},
    ),
    Case(
        "guarded and within the budget",
        cluster(ONE_CPU_NODES, v.guard(101), p, PDB_OF_ONE),
        {"p": "a"},
        ("v",),
        True,
        {VIOLATIONS: 0},
    ),
    Case(
        "guarded, with the gate off",
        cluster(ONE_CPU_NODES, v.guard(101), p, EXHAUSTED_PDB, gates="DisruptionPolicyInPriorityClass=false"),
        {"p": "a"},
        ("v",),
        True,
        {VIOLATIONS: 1},
    ),
]


@pytest.mark.parametrize("case", CASES, ids=Case.title)
def test_model_admits_only_valid_evictions(case):
    """The model admits the evictions, at these values of the tiers."""
    cluster = build_cluster(without_default_limits(case.snapshot))
    placed = {cluster.pod_index[f"default/{name}"]: cluster.node_index[n] for name, n in case.placed.items()}
    victims = [cluster.pod_index[f"default/{name}"] for name in case.evicted]
    assert admits(cluster, placed, victims, case.tiers) == case.admitted


@pytest.mark.parametrize("restricted, status", [(False, cp_model.INFEASIBLE), (True, cp_model.OPTIMAL)])
def test_restricted_problem_needs_no_preemptor_for_victim(restricted, status):
    snapshot = cluster(
        node("a", cpu="1"), pod("low").req(cpu="1").on("a"), pod("high").req(cpu="1").priority(9)
    )
    problem = build_problem(build_cluster(snapshot))
    context = encode(problem.restricted(problem.classes, problem.victims) if restricted else problem)
    context.model.add(context.evictions[0] == 1)
    context.model.add(context.placed(context.problem.classes).expression() == 0)
    assert cp_model.CpSolver().solve(context.model) == status
