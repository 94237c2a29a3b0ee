"""Random rounds of the other families, with limits on evictions that are tight enough to matter.

A round may allow 0, 1 or 2 evictions and PodDisruptionBudget violations, and may protect pods by label, by
namespace or by both. The underlying rounds include guards and groups that are evicted whole.
"""

from dataclasses import replace
from random import Random

from hypothesis import strategies as st

from kubestow.models.eviction_limits import EvictionLimits, PodSelector
from support.generators.guards import guard_round
from support.generators.rounds import TINY, generate
from support.generators.whole_groups import whole_group_round

LIMIT_VALUES = (None, None, 0, 1, 1, 2)
PROTECTED_SELECTORS = (
    "app=x",
    "app=y",
    "app in (x, y)",
    "tier=front",
    "!app",
    "default:app=x",
    "other:",
    "default:tier",
)


def tiny_limits(seed):
    """Return the tiny round of a seed."""
    return limited(Random(seed), f"tiny-limits-{seed}")


tiny_limit_rounds = st.randoms(use_true_random=False).map(lambda rng: limited(rng, "tiny-limits"))


def limited(rng, name):
    """Generate a round, and add random eviction limits."""
    make = rng.choice(
        (guard_round, guard_round, whole_group_round, lambda rng, name: generate(rng, TINY, name))
    )
    protected = tuple(
        PodSelector.parse(text) for text in rng.sample(PROTECTED_SELECTORS, rng.choice((0, 0, 1, 1, 2)))
    )
    return replace(
        make(rng, name), limits=EvictionLimits(rng.choice(LIMIT_VALUES), rng.choice(LIMIT_VALUES), protected)
    )
