"""On a large round, CP-SAT places the pods that local search has pinned, or proves that it cannot."""

from dataclasses import replace

import pytest
from support.assertions.plans import OPTIONS
from support.builders.core import cluster, node
from support.builders.devices import claim, device_class, gpu, pod_with_claims, request, slice_on
from support.runners.search_params import set_search_parameters

from kubestow.solver import api

METERED = replace(OPTIONS, work_limit=20)


@pytest.fixture(autouse=True)
def large_round(monkeypatch):
    set_search_parameters(monkeypatch, small_model=0)


def values(plan):
    return {tier.name: (tier.value, tier.bound) for tier in plan.tiers}


def numa_round(*taken_devices):
    """One pod needs any device, and then another needs two of one NUMA node. Running pods hold some."""
    objects = [
        node("n"),
        device_class(),
        slice_on("n", *(gpu(f"d{k}", numa=k // 2) for k in range(4))),
        claim("single", request("r")),
        claim("pair", request("r", count=2), match="numa"),
        pod_with_claims("single", "single").priority(1),
        pod_with_claims("pair", "pair"),
    ]
    for device in taken_devices:
        objects.append(pod_with_claims(device, device).priority(10).on("n"))
        objects.append(claim(device, request("r"), has=[("r", "n", device)], at="n", users=[device]))
    return cluster(*objects)


def test_pod_that_local_search_has_pinned_is_placed():
    """The allocator gives the first pod a device of the only free pair, which the array model cannot see."""
    without = replace(METERED, work_limit=0.1, methods=["local-search"])
    assert list(api.solve(numa_round("d2"), without).placed()) == ["default/single"]
    plan = api.solve(numa_round("d2"), METERED)
    assert (plan.status, len(plan.placed())) == ("OPTIMAL", 2)


def test_pod_whose_free_devices_are_in_different_numa_nodes_is_proven_unplaceable():
    assert values(api.solve(numa_round("d0", "d2"), METERED))["scheduled[priority=0]"] == (0, 0)
