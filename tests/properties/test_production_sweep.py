"""Production-shaped clusters with small work limits: no internal error, and a replayed plan."""

from dataclasses import replace
from random import Random

import pytest
from support.assertions.plans import OPTIONS
from support.sweeps import few_or_all

import kubestow as ks
from kubestow.solver.api import solve_both


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(few_or_all(2, 200)))
def test_production_plan_replays_and_is_no_worse_than_greedy(seed):
    random = Random(seed)
    nodes = 50 + round(few_or_all(0, 250) * random.random() ** 2)
    situation = ("zone-loss", "surge", "gpu-burst", "steady")[seed % 4]
    features = {"experimental": 0.3, "kube_version": "1.37"} if seed % 3 == 0 else {}
    snapshot = ks.generate("production", seed, nodes=nodes, situation=situation, **features).snapshot
    optimal, greedy = solve_both(snapshot, replace(OPTIONS, work_limit=0.5 + nodes / 100))
    assert not optimal.notes
    assert optimal.stats.verified
    assert optimal.vector() <= greedy.vector()
