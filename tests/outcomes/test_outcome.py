"""Dumping an outcome, and evaluating it from a known end state."""

import pytest
from support.builders.core import cluster, node, pod
from support.builders.devices import claim, device_class, gpu, pod_with_claims, slice_on
from support.generators.devices import tiny_mixed
from support.generators.rounds import small

from kubestow.framework.build import build_cluster
from kubestow.framework.dra.index import claim_keys
from kubestow.framework.state.moves import Bind, Deallocate, Leave, Mark
from kubestow.models.tiers import PREFERENCES
from kubestow.outcomes.objective import evaluate_outcome
from kubestow.outcomes.outcome import Outcome, dump
from kubestow.solver.baseline import greedy_outcome


def test_dump_uses_object_names():
    idle = claim("idle", has=[("r", "n", "g0")], at="n")
    snapshot = cluster(
        node("n"),
        device_class(),
        slice_on("n", gpu("g0")),
        claim("x"),
        idle,
        pod_with_claims("p", "x"),
        pod("v").on("n"),
    )
    index = build_cluster(snapshot)
    p, v = index.pod_index["default/p"], index.pod_index["default/v"]
    moves = (Mark(v), Leave(v), Deallocate(claim_keys(index).index("default/idle")), Bind(p, 0))
    assert dump(index, Outcome(moves=moves))["moves"] == [
        ["mark", "default/v", None],
        ["leave", "default/v", None],
        ["deallocate", "default/idle", None],
        ["bind", "default/p", "n"],
    ]


@pytest.mark.slow
@pytest.mark.parametrize("prefer", PREFERENCES)
def test_greedy_end_state_has_same_value_as_its_moves(prefer):
    """Greedy's end state also has nominations, which no tier reads."""
    for make in (small, tiny_mixed):
        for seed in range(20):
            index = build_cluster(make(seed))
            outcome, value = greedy_outcome(index, prefer)
            assert value == evaluate_outcome(index, outcome, prefer)
