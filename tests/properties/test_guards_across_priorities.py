"""The generator of guarded rounds produces the cases that it is meant to cover."""

import pytest
from support.generators.guards import tiny_guards
from support.generators.variants import without_default_limits
from support.oracle.exhaustive import best_plan
from support.oracle.valuation import eviction_level

from kubestow.framework.build import build_cluster
from kubestow.framework.state.moves import Leave


@pytest.mark.slow
def test_generated_rounds_cover_guarded_violations():
    """In some best plans, a guard moves a victim to a higher tier than its priority alone would."""
    counts = {"violating": 0, "guarded": 0, "moved": 0}
    for seed in range(30):
        cluster = build_cluster(without_default_limits(tiny_guards(seed)))
        best = best_plan(cluster)
        victims = [v for v in cluster.bound if Leave(v) in best.moves]
        default_tiers = {
            f"evicted[priority={eviction_level(cluster, v)},victim={cluster.pods[v].priority}]"
            for v in victims
        }
        nonzero_tiers = {name for name, (_, value) in best.tiers.items() if value}
        counts["violating"] += any(name.startswith("violations") for name in nonzero_tiers)
        counts["guarded"] += any(cluster.pods[v].min_priority_to_violate_pdb is not None for v in victims)
        counts["moved"] += any(name.startswith("evicted") for name in nonzero_tiers - default_tiers)
    assert min(counts.values()) >= 3, counts
