"""Random rounds of the other families, with binding limits on evictions.

The rounds include no evictions at all, one, two; no violation, one; pods that stay by a label, by
their namespace, or both; beside budgets and guards, groups that are evicted whole, and every other family.
"""

from dataclasses import replace
from random import Random

from hypothesis import strategies as st

from kubestow.models.eviction_limits import EvictionLimits, PodSelector
from support.generators.guards import guard_round
from support.generators.rounds import TINY, generate
from support.generators.whole_groups import whole_group_round

NUMBERS = (None, None, 0, 1, 1, 2)
NAMED = ("app=x", "app=y", "app in (x, y)", "tier=front", "!app", "default:app=x", "other:", "default:tier")


def tiny_limits(seed):
    """Return the tiny round of a seed."""
    return limited(Random(seed), f"tiny-limits-{seed}")


tiny_limit_rounds = st.randoms(use_true_random=False).map(lambda rng: limited(rng, "tiny-limits"))


def limited(rng, name):
    """Make a round and limit what it evicts."""
    make = rng.choice(
        (guard_round, guard_round, whole_group_round, lambda rng, name: generate(rng, TINY, name))
    )
    never = tuple(PodSelector.parse(text) for text in rng.sample(NAMED, rng.choice((0, 0, 1, 1, 2))))
    return replace(make(rng, name), limits=EvictionLimits(rng.choice(NUMBERS), rng.choice(NUMBERS), never))
