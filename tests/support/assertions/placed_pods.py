"""Check a search's values and bounds of the placement tiers against the exhaustive optimum."""

from kubestow.models import tiers
from support.oracle.exhaustive import costs


def placed(state):
    """Return the value and the bound of each tier that counts scheduled pods."""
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
            break  # Lower tiers' bounds apply only to plans that tie in this tier, and the optimum is better.
