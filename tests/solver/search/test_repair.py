"""Inadmissible outcomes are repaired into admissible starting plans."""

from random import Random

import pytest
from support.builders.core import cluster, group, node, pod
from support.generators.rounds import SMALL, generate

from kubestow.encoders.build import build_problem
from kubestow.framework.build import build_cluster
from kubestow.framework.state.moves import Bind, Leave, Mark, bound_nodes
from kubestow.instances.generators.generated import deployments, packing
from kubestow.instances.generators.racks import racks
from kubestow.instances.manifests import snapshot_of
from kubestow.outcomes.apply import new_allocations
from kubestow.outcomes.objective import end_state, evaluate_outcome
from kubestow.outcomes.outcome import Outcome
from kubestow.outcomes.replay import inadmissible
from kubestow.solver.baseline import greedy_outcome
from kubestow.solver.decoder.decoding import apply_and_fill
from kubestow.solver.search.repair import admissible_part

ROUNDS = {
    "resource requests only": lambda: snapshot_of(packing(8, 4, priorities=2, utilisation=1.0, seed=3)),
    "spreading, evictions and budgets": lambda: snapshot_of(deployments(12, seed=1, apps=6, demand=1.2)),
    "gangs in racks with devices": lambda: snapshot_of(racks(1, racks=4, nodes=3, devices=4, gangs=6)),
    **{f"mixed, seed {seed}": lambda seed=seed: generate(Random(seed), SMALL, "mixed") for seed in range(8)},
}


def violations(problem, outcome):
    return list(inadmissible(problem.cluster, outcome.moves))


@pytest.mark.parametrize("make", ROUNDS.values(), ids=ROUNDS)
def test_returned_end_state_matches_replayed_moves(make):
    problem = build_problem(build_cluster(make()))
    greedy, _ = greedy_outcome(problem.cluster)
    steps = greedy.moves if greedy.admissible else ()
    outcome, end = apply_and_fill(problem, steps, greedy.allocations)
    replayed = end_state(problem.cluster, outcome)
    assert end.node_of.tolist() == replayed.node_of.tolist()
    assert end.requested.tolist() == replayed.requested.tolist()
    assert new_allocations(problem.state, end) == new_allocations(problem.state, replayed)
    assert evaluate_outcome(problem.cluster, outcome, end=end) == evaluate_outcome(problem.cluster, outcome)


def test_repaired_outcome_is_admissible():
    """Drop half of greedy's placements, so that some victims have no preemptor."""
    needed_repair = []
    for name, make in ROUNDS.items():
        problem = build_problem(build_cluster(make()))
        greedy, _ = greedy_outcome(problem.cluster)
        placed = list(bound_nodes(greedy.moves))
        missing = set(placed[: len(placed) // 2])
        moves = tuple(move for move in greedy.moves if move.pod not in missing)
        broken = Outcome(moves=moves, allocations=greedy.allocations)
        repaired = admissible_part(problem, broken)
        assert repaired is not None, name
        assert violations(problem, repaired) == [], name
        if violations(problem, broken):
            needed_repair.append(name)
    assert len(needed_repair) >= 3


def test_wasted_eviction_is_undone():
    snapshot = cluster(
        node("a", cpu="2"),
        node("b", cpu="2"),
        pod("runs").req(cpu="1").on("a"),
        pod("p").req(cpu="1").priority(5),
    )
    problem = build_problem(build_cluster(snapshot))
    keys = {p.key: p.index for p in problem.cluster.pods}
    runs, p = keys["default/runs"], keys["default/p"]
    wasted = Outcome(moves=(Mark(runs), Leave(runs), Bind(p, 1)), admissible=False)
    repaired = admissible_part(problem, wasted)
    assert repaired.placed == {p: 1}
    assert repaired.victims == {}


def test_partial_eviction_of_whole_group_is_undone():
    problem, index = whole_group()
    part = Outcome(moves=(Mark(index["ma"]), Leave(index["ma"]), Bind(index["u"], 0)), admissible=False)
    repaired = admissible_part(problem, part)
    assert (repaired.placed, repaired.victims) == ({}, {})


def test_evicted_group_gets_no_new_member():
    problem, index = whole_group()
    evictions = [step(index[name]) for name in ("ma", "mb") for step in (Mark, Leave)]
    outcome = apply_and_fill(problem, [*evictions, Bind(index["u"], 0)]).outcome
    assert outcome.placed == {index["u"]: 0}
    assert outcome.victims.keys() == {index["ma"], index["mb"]}
    assert violations(problem, outcome) == []


def whole_group():
    """Fill two nodes with a group that is evicted whole; add a pending member and a preemptor."""
    member = pod("m").req(cpu="2").member("g")
    snapshot = cluster(
        [node(n, cpu="2") for n in "ab"],
        group("g", disruptionMode="PodGroup"),
        [member.named("ma").on("a"), member.named("mb").on("b")],
        member.named("more"),
        pod("u").req(cpu="2").priority(5),
    )
    problem = build_problem(build_cluster(snapshot))
    return problem, {p.pod.name: p.index for p in problem.cluster.pods}
