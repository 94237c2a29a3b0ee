"""Quotas and queue preemption: the linear rows are valid."""

from collections import Counter

import pytest
from support.applicable import require, retry_until_applicable
from support.generators.quotas import tiny_quotas
from support.generators.reclaiming import tiny_reclaims
from support.oracle import valuation
from support.oracle.exhaustive import best_plan
from support.sweeps import few_or_all

from kubestow.encoders.build import build_problem
from kubestow.encoders.quota_rows import quota_rows
from kubestow.framework.build import build_cluster
from kubestow.framework.state.moves import bound_nodes, pods_leaving

SEEDS = range(few_or_all(40, 600))


@pytest.mark.parametrize("seed", SEEDS)
@retry_until_applicable
def test_best_plan_satisfies_the_linear_rows(seed):
    cluster = build_cluster(tiny_quotas(seed))
    rows = quota_rows(build_problem(cluster))
    require(rows)
    moves = best_plan(cluster).moves
    placed, evicted = bound_nodes(moves), pods_leaving(moves)
    for row in rows:
        consumed = sum(
            amount for cls, nodes, amount in row.placed for i in cls.pods if i in placed and nodes[placed[i]]
        )
        released = sum(amount * len(evicted.intersection(victim.pods)) for victim, amount in row.released)
        assert consumed - released <= row.limit


@pytest.mark.slow
def test_rounds_cover_binding_quotas_and_preemption():
    counts = Counter()
    for seed in range(40):
        cluster = build_cluster(tiny_quotas(seed))
        problem = build_problem(cluster)
        counts["binding"] += bool(quota_rows(problem))
        counts["evicting"] += bool(pods_leaving(best_plan(cluster).moves))
    assert min(counts.values()) >= 5, counts


@pytest.mark.slow
@pytest.mark.parametrize("seed", [4, 14, 24, 26])
def test_limits_on_reclaiming_decide_some_rounds(seed, monkeypatch):
    cluster = build_cluster(tiny_reclaims(seed))
    limited = best_plan(cluster).tiers
    monkeypatch.setattr(valuation, "reclaims_too_much", lambda *_: False)
    assert best_plan(cluster).tiers != limited
