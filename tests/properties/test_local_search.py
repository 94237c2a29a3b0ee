"""Wherever the time limit stops the search, the plan evicts no pod that it could spare."""

from dataclasses import replace
from itertools import count
from random import Random

import pytest
from support.applicable import require, retry_until_applicable
from support.assertions.plans import OPTIONS
from support.generators.devices import small_mixed
from support.generators.groups import small_groups
from support.generators.guards import tiny_guards
from support.generators.rounds import small
from support.generators.volumes import small_volumes
from support.generators.whole_groups import tiny_wholes
from support.runners.search_params import set_search_parameters
from support.sweeps import few_or_all

from kubestow.framework.state.moves import Deallocate
from kubestow.outcomes.replay import inadmissible, replay_moves
from kubestow.runtime.deadline import use_clock
from kubestow.solver.api import solve_round
from kubestow.solver.polish import reprieve


@pytest.mark.parametrize("make", [small, small_groups, small_mixed, small_volumes, tiny_guards, tiny_wholes])
@pytest.mark.parametrize("seed", range(few_or_all(6, 100)))
@retry_until_applicable
def test_every_victim_is_needed_wherever_search_stops(make, seed, monkeypatch):
    """Each reading of the clock takes a millisecond, so the time limit selects a point in the search."""
    # Odd seeds imitate a large round: CP-SAT does not go first, and victims are spared without a search for
    # another order of the steps.
    if seed % 2 == 1:
        set_search_parameters(monkeypatch, small_model=0)
        monkeypatch.setattr(reprieve, "_FEW_STEPS", 0)
    ticks = count()
    with use_clock(lambda: next(ticks) / 1000):
        solved = solve_round(make(seed), replace(OPTIONS, time_limit=Random(seed).randint(1, 300) / 1000))
    cluster, outcome = solved.cluster, solved.outcome
    assert solved.plan.stats.verified
    evicted = [victim for victim in outcome.victims if not cluster.pods[victim].terminating]
    require(outcome.admissible and evicted)
    for victim in evicted:
        moves = [move for move in outcome.moves if isinstance(move, Deallocate) or move.pod != victim]
        needed = replay_moves(cluster, moves, outcome.allocations).error or any(inadmissible(cluster, moves))
        assert needed, cluster.pods[victim].key
