"""Drain verdicts agree with an exhaustive search over all orders."""

from collections import Counter

import pytest
from support.generators.drains import drain_round
from support.oracle.drains import DrainOracle
from support.runners.drains import drain
from support.sweeps import few_or_all

from kubestow.planners.moves.task import DrainOptions
from kubestow.solver.options import SolveOptions


def check_drain(seed):
    """Compare a seeded drain's verdict with the exhaustive search, and return the result."""
    snapshot, nodes, rolling = drain_round(seed)
    result = drain(snapshot, nodes, DrainOptions(rolling=rolling), SolveOptions(workers=1))
    expected = "possible" if DrainOracle(snapshot, nodes, rolling).possible() else "impossible"
    assert result.verdict in ("undecided", expected)
    if result.in_name_order.finished:
        assert result.verdict == "possible"
    return result


@pytest.mark.parametrize("seed", range(few_or_all(15, 2_000)))
def test_drain_verdict_matches_exhaustive_search(seed):
    check_drain(seed)


@pytest.mark.slow
def test_drain_rounds_cover_all_verdicts_and_obstacles():
    counts = Counter()
    for seed in range(100, 200):
        result = check_drain(seed)
        counts[result.verdict] += 1
        counts.update({each.kind for each in result.obstacles})
        counts["better than by name"] += result.verdict == "possible" and not result.in_name_order.finished
        counts["waits"] += result.waits > 0
    assert min(counts[kind] for kind in ("possible", "budget", "room", "unmovable", "order", "waits")) >= 3
    assert counts["better than by name"]
    assert counts["undecided"] <= 5
