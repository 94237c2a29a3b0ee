"""The set of victims that violate a PDB is optimal, compared with enumeration."""

from itertools import combinations
from random import Random

import pytest

from kubestow.outcomes.budget_violations import Charge, simulate_evictions, violating_victims

# What a violation adds to three tiers, the most important first. Costs compare lexicographically.
CHEAP, MEDIUM, EXPENSIVE = (0, 0, 1), (0, 1, 0), (1, 0, 0)
# A guarded victim is one that only preemptors of some priority may evict against its PDB. If it violates,
# its eviction counts at that priority instead, so a lower tier loses 1.
GUARDED = ((1, 1, -1), (1, 2, -1))
COSTS = (CHEAP, MEDIUM, EXPENSIVE, *GUARDED)


def random_charges(rng):
    """Return random victims under three PDBs, and the disruptions that each PDB allows."""
    charges = []
    for pod, may_violate in enumerate(rng.choices((True, True, True, False), k=rng.randint(1, 8))):
        n_budgets = rng.choice((1, 1, 2))
        budgets = tuple(sorted(rng.sample(range(3), n_budgets)))
        charges.append(Charge(pod, budgets, rng.choice(COSTS), may_violate))
    return charges, [rng.randint(0, 2) for _ in range(3)]


def fits(charges, allowed, violating):
    """Whether the PDBs allow the eviction of all victims outside the set `violating`."""
    rest = [c for c in charges if c.pod not in violating]
    return all(sum(b in c.budgets for c in rest) <= n for b, n in enumerate(allowed))


def total_cost(charges, violating):
    return tuple(map(sum, zip((0, 0, 0), *(c.cost for c in charges if c.pod in violating), strict=True)))


@pytest.mark.parametrize("seed", range(300))
def test_violating_set_has_minimum_cost(seed):
    charges, allowed = random_charges(Random(seed))
    may_violate = [c.pod for c in charges if c.may_violate]
    valid_sets = [
        set(s)
        for k in range(len(may_violate) + 1)
        for s in combinations(may_violate, k)
        if fits(charges, allowed, s)
    ]
    violating = violating_victims(charges, allowed)
    if not valid_sets:
        assert violating is None
        return
    assert violating is not None
    assert violating in valid_sets
    assert total_cost(charges, violating) == min(total_cost(charges, s) for s in valid_sets)
    # If it is among the cheapest, the set that is refused in the given order of evictions must be chosen.
    refused = {c.pod for c, refusing in simulate_evictions(charges, allowed) if refusing}
    if refused in valid_sets and total_cost(charges, refused) == total_cost(charges, violating):
        assert violating == refused


@pytest.mark.parametrize("seed", range(100))
def test_violating_victims_are_refused_if_evicted_last(seed):
    charges, allowed = random_charges(Random(seed))
    violating = violating_victims(charges, allowed)
    if violating is not None:
        order = sorted(charges, key=lambda c: c.pod in violating)
        assert {c.pod for c, refusing in simulate_evictions(order, allowed) if refusing} == violating


def test_independent_pdbs_are_solved_separately():
    """Each of 60 PDBs has two kinds of victims, too many for a joint search."""
    charges = [
        Charge(2 * b + k, (b,), (CHEAP, MEDIUM)[k], may_violate=True) for b in range(60) for k in (0, 1)
    ]
    # The cheap victim of each PDB has the even number.
    assert violating_victims(charges, [1] * 60) == frozenset(range(0, 120, 2))


def test_chain_of_pdbs_gets_cheapest_violating_set():
    """Every victim couples two PDBs; the expensive half would need one victim fewer."""
    cheap = [Charge(k, (k, k + 1), CHEAP, may_violate=True) for k in range(0, 24, 2)]
    expensive = [Charge(k, (k, k + 1), EXPENSIVE, may_violate=True) for k in range(1, 23, 2)]
    assert violating_victims([*cheap, *expensive], [1] * 24) == {c.pod for c in cheap}


@pytest.mark.parametrize(
    "n_apps, allowed_overall, n_violating", [(60, 60, 60), (60, 40, 80), (1_100, 2_199, 1_100)]
)
def test_pdb_that_covers_many_others_is_solved(n_apps, allowed_overall, n_violating):
    """Each application loses two pods and may lose one. A further PDB covers all of them."""
    charges = [Charge(pod, (pod // 2, n_apps), CHEAP, may_violate=True) for pod in range(2 * n_apps)]
    violating = violating_victims(charges, [*[1] * n_apps, allowed_overall])
    assert len(violating) == n_violating
    assert {pod // 2 for pod in violating} == set(range(n_apps))
