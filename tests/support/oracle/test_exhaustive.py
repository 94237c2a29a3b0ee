"""Tests of the exhaustive search, the reference valuation and the generator of rounds."""

import ast
from collections import Counter
from dataclasses import replace
from itertools import combinations
from pathlib import Path

import pytest

from kubestow.framework.build import build_cluster
from kubestow.framework.cycle.runtime import framework_for
from kubestow.framework.rules.affinity import matches_all, required_affinity
from kubestow.framework.rules.budgets import budgets_of
from kubestow.framework.rules.spread import eligible_nodes, hard_constraints, spread_matches
from kubestow.framework.state.moves import Bind, Leave, Mark, bound_nodes, pods_leaving
from kubestow.framework.state.state import State
from kubestow.outcomes.apply import apply_moves, device_rejection
from kubestow.outcomes.device_allocations import device_errors
from kubestow.outcomes.objective import evaluate_outcome
from kubestow.outcomes.outcome import Outcome
from kubestow.outcomes.replay import inadmissible
from kubestow.solver.baseline import greedy_outcome
from support.assertions.plans import failure_report
from support.builders.core import manifest
from support.generators.devices import tiny_devices, tiny_mixed
from support.generators.group_trees import tiny_trees
from support.generators.groups import tiny_groups
from support.generators.rounds import FAMILIES, small, tiny
from support.generators.volumes import tiny_volumes
from support.generators.whole_groups import tiny_wholes
from support.oracle.exhaustive import best_plan
from support.oracle.valuation import tiers_of
from support.sweeps import cases, few_or_all, seeds

HERE = Path(__file__).parent


MODULES = ["exhaustive", "exhaustive_devices", "allotments", "valuation", "group_valuation"]


@pytest.mark.parametrize("module", MODULES)
def test_oracle_imports_no_solver_code(module):
    """The reference that checks the solver shares no code with it."""
    tree = ast.parse((HERE / f"{module}.py").read_text())
    imported = [alias.name for item in ast.walk(tree) if isinstance(item, ast.Import) for alias in item.names]
    imported += [item.module or "" for item in ast.walk(tree) if isinstance(item, ast.ImportFrom)]
    assert not [name for name in imported if "ortools" in name or "encoders" in name or "solver" in name]


ROUNDS = [
    *((tiny, seed) for seed in range(few_or_all(25, 150))),
    *((make, seed) for make in (tiny_groups, tiny_devices, tiny_mixed) for seed in range(few_or_all(12, 60))),
]


@pytest.mark.parametrize("make, seed", ROUNDS)
@pytest.mark.slow
def test_best_plan_is_admissible(make, seed):
    """Its steps pass the filters one by one, and no rule of a plan is broken."""
    cluster = build_cluster(make(seed))
    best = best_plan(cluster)
    state = State.initial(cluster)
    claim_nodes = {}
    for move in best.moves:
        match move:
            case Bind(pod, n):
                assert framework_for(cluster, pod).filter_node(state, pod, n).ok
                assert not device_rejection(cluster, state, pod, n, best.allocations)
            case Leave(pod):
                assert state.terminating[pod]
        before = set(state.claims.allocations) if state.claims is not None else set()
        apply_moves(cluster, state, [move], best.allocations)
        if isinstance(move, Bind) and state.claims is not None:
            claim_nodes |= dict.fromkeys(state.claims.allocations.keys() - before, move.node)
    assert list(inadmissible(cluster, best.moves)) == []
    assert list(device_errors(cluster, state, best.allocations, claim_nodes)) == []


def by_definition(cluster, placed, evicted, allocations=()):
    """Return an end state's nonzero tier values from the reference valuation; None if it breaks a rule."""
    tiers = tiers_of(cluster, placed, evicted, allocations=allocations)
    return None if tiers is None else {name: value for name, (_, value) in tiers.items() if value}


def by_solver(cluster, placed, evicted, moves=None, allocations=()):
    """Return the same as `by_definition`, but from the solver's own objective."""
    if moves is None:
        marked = [v for v in evicted if not cluster.pods[v].terminating]
        moves = [
            *(Mark(v) for v in marked),
            *(Leave(v) for v in evicted),
            *(Bind(i, n) for i, n in placed.items()),
        ]
    outcome = Outcome(
        moves=tuple(moves), placed=placed, victims=dict.fromkeys(evicted), allocations=dict(allocations)
    )
    value = evaluate_outcome(cluster, outcome)
    return {tier.name: tier.value for tier in value.tiers if tier.value} if value.within_limits else None


@pytest.mark.parametrize("make, seed", ROUNDS)
@pytest.mark.slow
def test_both_valuations_agree_on_the_best_plan(make, seed):
    cluster = build_cluster(make(seed))
    best = best_plan(cluster)
    placed, evicted = bound_nodes(best.moves), pods_leaving(best.moves)
    values = by_solver(cluster, placed, evicted, best.moves, best.allocations)
    assert values == by_definition(cluster, placed, evicted, best.allocations)


@pytest.mark.parametrize("seed", range(few_or_all(25, 150)))
def test_both_valuations_agree_on_any_end_state(seed):
    """The end states need not be reachable: pods, nodes and victims are picked by arithmetic on the seed."""
    cluster = build_cluster(small(seed))
    placed = {
        pod: (3 * k + seed) % cluster.n_nodes for k, pod in enumerate(cluster.pending) if (k + seed) % 3
    }
    evicted = {v for k, v in enumerate(cluster.bound) if (k + seed) % 2}
    highest = max(cluster.pods[i].priority for i in cluster.pending)
    evicted = {v for v in evicted if cluster.pods[v].priority < highest}
    assert by_solver(cluster, placed, evicted) == by_definition(cluster, placed, evicted)


MARKERS = {
    "spread": "DoNotSchedule",
    "affinity": "podAffinity",
    "anti-affinity": "podAntiAffinity",
    "ports": "hostPort",
    "taints": "taints:",
    "node selector": "nodeSelector:",
    "node affinity": "nodeAffinity:",
    "fallback": "fallbackCriteria",
    "budgets": "PodDisruptionBudget",
    "guards": "allowDisruptionByPriority",
    "terminating": "deletionTimestamp",
    "never": "preemptionPolicy: Never",
    "extended": "example.com/gpu",
    "gated": "schedulingGates",
    "foreign": "other-scheduler",
    "minDomains": "minDomains",
    "policies": "nodeTaintsPolicy: Honor",
    "disrupted pods": "disruptedPods",
    "namespaces": "namespace: other",
    "soft": "ScheduleAnyway",
}
"""The constraint families that a string in a round's manifest reveals."""

COMPUTED_FAMILIES = {
    "unlabelled",
    "running anti-affinity",
    "victims",
    "selector of others",
    "matching without the constraint",
    "differ in maxSkew",
    "differ in eligible nodes",
    "two budgets",
    "self affinity",
}
"""The families that `families_in` finds by inspecting the cluster."""

TOPOLOGY_KEYS = ("topology.kubernetes.io/zone", "kubernetes.io/hostname")


def families_in(snapshot):
    """Return the names of the families that a round uses."""
    text = manifest(snapshot)
    cluster = build_cluster(snapshot)
    families = {name for name, word in MARKERS.items() if word in text}
    if any(
        len(cluster.domains(key).values) and not cluster.domains(key).present.all() for key in TOPOLOGY_KEYS
    ):
        families.add("unlabelled")
    if any(info.terms.required_anti_affinity for info in cluster.pods if info.initial_node >= 0):
        families.add("running anti-affinity")
    lowest = min((cluster.pods[v].priority for v in cluster.bound), default=0)
    if cluster.bound and any(cluster.pods[i].priority > lowest for i in cluster.pending):
        families.add("victims")
    return families | set(_interactions(cluster))


def _interactions(cluster):
    """Yield the names of the interactions between two objects that occur in a round."""
    constraints = [(i, c) for i in cluster.pending for c in hard_constraints(cluster, i)]
    for i, c in constraints:
        if c.selector is not None and c.selector.requirements and not c.self_match:
            yield "selector of others"
        if any(
            not hard_constraints(cluster, j) and spread_matches(cluster, c, i, j) for j in cluster.pending
        ):
            yield "matching without the constraint"
    for (i, a), (j, b) in combinations(constraints, 2):
        if replace(a, max_skew=0) == replace(b, max_skew=0):
            same_nodes = (eligible_nodes(cluster, i, a) == eligible_nodes(cluster, j, b)).all()
            if a.max_skew != b.max_skew and same_nodes:
                yield "differ in maxSkew"
            if a.max_skew == b.max_skew and not same_nodes:
                yield "differ in eligible nodes"
    if any(len(budgets_of(cluster, v)) > 1 for v in cluster.bound):
        yield "two budgets"
    for i in cluster.pending:
        terms = required_affinity(cluster, i)
        if terms and matches_all(cluster, terms, i):
            yield "self affinity"


@pytest.mark.parametrize("make", [tiny, small])
@pytest.mark.slow
def test_generator_covers_every_family(make):
    """At least ten of 300 rounds use each family."""
    counts = Counter(family for seed in range(300) for family in families_in(make(seed)))
    assert set(counts) == set(MARKERS) | COMPUTED_FAMILIES
    assert {family: count for family, count in counts.items() if count < 10} == {}


@pytest.mark.slow
def test_tiny_rounds_cover_hard_cases():
    """The rounds include evictions, violations, fallback costs and inadmissible greedy outcomes."""
    cases_seen = set()
    for seed in range(300):
        cluster = build_cluster(tiny(seed))
        values = {name: value for name, (_, value) in best_plan(cluster).tiers.items()}
        for prefix in ("evicted", "violations", "fallback"):
            if any(value for name, value in values.items() if name.startswith(prefix)):
                cases_seen.add(prefix)
        n_placed = sum(value for name, value in values.items() if name.startswith("scheduled"))
        if n_placed < len(cluster.pending):
            cases_seen.add("unscheduled")
        if not greedy_outcome(cluster)[0].admissible:
            cases_seen.add("greedy inadmissible")
    assert cases_seen == {"evicted", "violations", "fallback", "unscheduled", "greedy inadmissible"}


def test_family_shares_are_probabilities():
    assert all(0 < share < 1 for share in FAMILIES.values())


CLASS_SWEEPS = [
    (tiny_devices, seeds(25, 60, first=1000)),
    (tiny_groups, seeds(15, 40, first=1000)),
    (tiny_trees, seeds(8, 15, first=1000)),
    (tiny_volumes, seeds(30, 80, first=1000)),
    (tiny_wholes, range(30, 45)),
]


@pytest.mark.parametrize("generator, seed", cases(CLASS_SWEEPS))
def test_search_by_class_equals_search_by_pod(generator, seed):
    snapshot = generator(seed)
    by_class, by_pod = (best_plan(build_cluster(snapshot), by_class=choice) for choice in (True, False))
    assert by_class.tiers == by_pod.tiers, failure_report(snapshot, "pods of one class differ")
