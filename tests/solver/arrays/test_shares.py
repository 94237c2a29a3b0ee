"""Devices with consumable capacity, solved on the array model alone."""

from dataclasses import replace

import pytest
from support.assertions.plans import OPTIONS
from support.generators.device_shares import gpu_node, pod_with_share, random_shares, round_of, running_share
from support.runners.kernels import model_of
from support.runners.search_params import only_methods, set_search_parameters

from kubestow.solver.api import solve, solve_greedy
from kubestow.solver.search.array_methods import LocalSearchMethod
from kubestow.solver.search.relaxation_methods import RelaxedMethod


@pytest.fixture(autouse=True)
def _array_methods_only(monkeypatch):
    set_search_parameters(monkeypatch, small_model=0)
    only_methods(monkeypatch, LocalSearchMethod, RelaxedMethod)


def placements(snapshot):
    """Return the value and the bound of each tier of placements."""
    plan = solve(snapshot, replace(OPTIONS, work_limit=3))
    return [(tier.value, tier.bound) for tier in plan.tiers if tier.name.startswith("scheduled")]


def test_a_running_pod_reduces_the_free_capacity_of_its_card_only():
    snapshot = round_of(
        gpu_node("a", "1000", "1000"), running_share("old", "a", "g1", "300"), pod_with_share("new", "600")
    )
    shares = model_of(snapshot).shares
    assert (shares.free.tolist(), shares.amount_per_card.tolist(), shares.n_cards.tolist()) == (
        [[1000, 700]],
        [600],
        [1],
    )


def test_a_share_is_not_split_over_two_devices():
    snapshot = round_of(
        gpu_node("a", "1000", "1000"), *(pod_with_share(f"p{k}", "600", cpu="100m") for k in range(3))
    )
    assert placements(snapshot) == [(2, 2)]


def test_small_shares_are_packed_so_that_whole_devices_stay_free():
    small = [pod_with_share(f"a{k}", "500", cpu="100m") for k in range(4)]
    whole = [pod_with_share(f"b{k}", "1000", cpu="100m") for k in range(2)]
    several = pod_with_share("c", "1000", cpu="100m", count=3)
    snapshot = round_of(gpu_node("x", *["1000"] * 4), gpu_node("y", *["1000"] * 3), *small, *whole, several)
    assert placements(snapshot) == [(7, 7)]


def test_higher_priorities_get_their_shares_first():
    high = [pod_with_share(f"a{k}", "1000", priority=10) for k in range(2)]
    low = [pod_with_share(f"b{k}", "500", priority=0) for k in range(4)]
    assert placements(round_of(gpu_node("x", "1000", "1000", "1000", cpu="8"), *high, *low)) == [
        (2, 2),
        (2, 2),
    ]


def test_anti_affinity_limits_pods_that_would_fit_on_one_device():
    apart = [
        [pods.label(app="a").anti("hostname"), claim]
        for pods, claim in (pod_with_share(f"p{k}", "300", cpu="100m") for k in range(3))
    ]
    assert placements(round_of(gpu_node("x", "1000"), gpu_node("y", "1000"), *apart)) == [(2, 2)]


def test_a_round_of_forty_pods_is_proven_and_beats_greedy():
    snapshot = random_shares(4, nodes=6, pods=40, devices=3, cpu=("8", "16"))
    [(value, bound)] = placements(snapshot)
    assert value == bound > solve_greedy(snapshot).tiers[0].value
