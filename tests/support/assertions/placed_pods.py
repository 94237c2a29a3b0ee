"""Check a search's values and bounds of the placement tiers against the exhaustive optimum."""

from kubestow.models import tiers
from support.oracle.exhaustive import costs


def placed(state):
    """Value and bound of each tier of placed pods."""
    names = [tiers.scheduled(level) for level in state.problem.levels]
    return [(state.value(name), state.bound(name)) for name in names]


def check_placed(state, best):
    """Assert that the incumbent does not beat the optimum, and that no bound excludes it."""
    assert state.incumbent.valuation.costs >= costs(best.tiers)
    for level in state.problem.levels:
        name = tiers.scheduled(level)
        optimum = best.tiers[name][1]
        assert state.bound(name) >= optimum
        if state.value(name) != optimum:
            break  # bounds below hold of plans that are as good above, and the best one is better
