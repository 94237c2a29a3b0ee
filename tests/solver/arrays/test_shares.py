"""Devices with consumable capacity, solved on the array model alone."""

from dataclasses import replace

import pytest
from support.assertions.plans import OPTIONS
from support.generators.device_shares import (
    gpu_node,
    pod_with_share,
    random_shares,
    round_of,
    running_share,
    users_of_share,
)
from support.runners.kernels import model_of
from support.runners.search_params import only_methods, set_search_parameters

import kubestow as ks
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
    devices = model_of(snapshot).devices
    assert (devices.free.tolist(), devices.layouts[0].use.tolist()) == ([[1000, 700]], [[600, 0], [0, 600]])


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


def checked_tiers(snapshot, **options):
    """Return the value and the proof of each tier that is not 0, of a proven plan that `check` accepts."""
    solution = ks.solve(snapshot, work_limit=3, **options)
    assert all(tier.proven for tier in solution.plan.tiers)
    assert ks.check(solution, snapshot).to_dict()["holds"]
    return [(tier.value, tier.proof) for tier in solution.plan.tiers if tier.value]


def test_claim_of_two_victims_is_released_only_if_both_leave():
    snapshot = round_of(
        gpu_node("a", "1000"),
        users_of_share(["old1", "old2"], "800", 0, "a", ["g0"]),
        pod_with_share("new", "400", priority=10),
    )
    assert checked_tiers(snapshot) == [(1, "counted"), (2, "certified")]


def test_claim_of_two_pending_pods_takes_one_share_on_their_common_node():
    pairs = [users_of_share([f"p{k}a", f"p{k}b"], "600", 0) for k in range(3)]
    assert checked_tiers(round_of(gpu_node("a", "1000"), gpu_node("b", "1000"), *pairs)) == [(4, "certified")]


def test_victims_on_different_cards_do_not_free_one_share_together():
    """The node has 1,200 free, but each card must lose both of its holders."""
    running = [running_share(f"old{k}", "a", f"g{k // 2}", "300", cpu="100m") for k in range(6)]
    pending = [pod_with_share(f"new{milli}", milli, priority=10) for milli in ("750", "800")]
    snapshot = round_of(gpu_node("a", *["1000"] * 3), *running, *pending)
    assert checked_tiers(snapshot) == [(2, "counted"), (4, "certified")]


@pytest.mark.parametrize("version, bound", [("1.35", 2), ("1.36", 1)])
def test_bound_lets_a_request_repeat_a_card_only_if_the_release_does(version, bound):
    pods = pod_with_share("a", "1000"), pod_with_share("b", "500", count=2)
    snapshot = replace(round_of(gpu_node("x", "1000", "1000"), *pods), kube_version=version)
    assert placements(snapshot)[0][1] == bound


def test_shares_are_packed_although_best_fit_fails():
    pods = (pod_with_share(f"p{k}", f"{size}00", cpu="100m") for k, size in enumerate((5, 4, 3, 3, 3, 2)))
    assert placements(round_of(gpu_node("x", "1000", "1000"), *pods)) == [(6, 6)]


def test_different_pods_with_one_claim_are_placed_on_one_node():
    pairs = [users_of_share([f"p{k}a", f"p{k}b"], "600", 0) for k in range(2)]
    pairs = [[first.req(cpu="2"), *others] for first, *others in pairs]
    small = [pod_with_share(f"a{k}", "400", cpu="100m") for k in range(2)]
    assert placements(round_of(gpu_node("x", "1000"), gpu_node("y", "1000"), *small, *pairs)) == [(6, 6)]
