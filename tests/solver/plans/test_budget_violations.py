"""The set of victims that violate a PDB is optimal, compared with enumeration."""

from itertools import combinations
from random import Random

import pytest

from kubestow.solver.plans.budget_violations import Charge, simulate_evictions, violating_victims

PRICES = ((0, 0, 1), (0, 1, 0), (1, 0, 0), (1, 1, -1), (1, 2, -1))
"""A violation at each of three levels; a guarded one also moves its eviction to a higher level."""


def random_charges(rng):
    """Return random victims under three PDBs, and the disruptions that each PDB allows."""
    charges = [
        Charge(pod, tuple(sorted(rng.sample(range(3), rng.choice((1, 1, 2))))), rng.choice(PRICES), may)
        for pod, may in enumerate(rng.choices((True, True, True, False), k=rng.randint(1, 8)))
    ]
    return charges, [rng.randint(0, 2) for _ in range(3)]


def fits(charges, allowed, chosen):
    rest = [c for c in charges if c.pod not in chosen]
    return all(sum(b in c.budgets for c in rest) <= n for b, n in enumerate(allowed))


def price(charges, chosen):
    return tuple(map(sum, zip((0, 0, 0), *(c.cost for c in charges if c.pod in chosen), strict=True)))


@pytest.mark.parametrize("seed", range(300))
def test_violating_set_has_minimum_cost(seed):
    charges, allowed = random_charges(Random(seed))
    free = [c.pod for c in charges if c.may_violate]
    sets = [set(s) for k in range(len(free) + 1) for s in combinations(free, k) if fits(charges, allowed, s)]
    violating = violating_victims(charges, allowed)
    if not sets:
        assert violating is None
        return
    assert violating is not None
    assert violating in sets
    assert price(charges, violating) == min(price(charges, s) for s in sets)
    refused = {c.pod for c, refusing in simulate_evictions(charges, allowed) if refusing}
    if refused in sets and price(charges, refused) == price(charges, violating):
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
    charges = [Charge(2 * b + k, (b,), PRICES[k], may_violate=True) for b in range(60) for k in (0, 1)]
    assert violating_victims(charges, [1] * 60) == frozenset(range(0, 120, 2))


def test_chain_of_pdbs_gets_cheapest_violating_set():
    """Every victim couples two PDBs; the expensive half would need one victim fewer."""
    cheap = [Charge(k, (k, k + 1), PRICES[0], may_violate=True) for k in range(0, 24, 2)]
    expensive = [Charge(k, (k, k + 1), PRICES[2], may_violate=True) for k in range(1, 23, 2)]
    assert violating_victims([*cheap, *expensive], [1] * 24) == {c.pod for c in cheap}


@pytest.mark.parametrize(
    "n_apps, allowed_overall, n_violating", [(60, 60, 60), (60, 40, 80), (1_100, 2_199, 1_100)]
)
def test_pdb_that_covers_many_others_is_solved(n_apps, allowed_overall, n_violating):
    """Each application loses two pods and may lose one. A further PDB covers all of them."""
    charges = [Charge(pod, (pod // 2, n_apps), PRICES[0], may_violate=True) for pod in range(2 * n_apps)]
    violating = violating_victims(charges, [*[1] * n_apps, allowed_overall])
    assert len(violating) == n_violating
    assert {pod // 2 for pod in violating} == set(range(n_apps))
