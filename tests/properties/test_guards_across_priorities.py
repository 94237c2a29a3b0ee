"""The generator of guarded rounds produces the cases that it is meant to cover."""

import pytest
from support.generators.guards import tiny_guards
from support.oracle.exhaustive import best_plan
from support.oracle.valuation import level_of

from kubestow.framework.build import build_cluster
from kubestow.framework.state.moves import Leave


@pytest.mark.slow
def test_guards_move_victims_to_other_levels_often_enough():
    """In some best plans a guarded victim violates, at another level than its priority alone gives."""
    seen = {"violating": 0, "guarded": 0, "moved": 0}
    for seed in range(30):
        cluster = build_cluster(tiny_guards(seed))
        best = best_plan(cluster)
        left = [v for v in cluster.bound if Leave(v) in best.moves]
        own = {f"evicted[priority={level_of(cluster, v)},victim={cluster.pods[v].priority}]" for v in left}
        used = {name for name, (_, value) in best.tiers.items() if value}
        seen["violating"] += any(name.startswith("violations") for name in used)
        seen["guarded"] += any(cluster.pods[v].guard is not None for v in left)
        seen["moved"] += any(name.startswith("evicted") for name in used - own)
    assert min(seen.values()) >= 3, seen
