"""The enumeration of device allocations for the exhaustive search."""

from itertools import combinations

from support.builders.core import cluster, node
from support.builders.devices import claim, device_class, gpu, pod_with_claims, request, slice_on

from kubestow.framework.build import build_cluster
from kubestow.framework.state.state import State
from kubestow.planners.check import device_allocations


def test_combinations_beyond_the_limit_are_not_built(monkeypatch):
    built = []

    def recorded_combinations(devices, count):
        for combination in combinations(devices, count):
            built.append(combination)
            yield combination

    monkeypatch.setattr(device_allocations, "combinations", recorded_combinations)
    gpus = slice_on("n", *(gpu(f"g{k}") for k in range(16)))
    objects = [node("n"), device_class(), gpus, claim("c", request("r", count=8)), pod_with_claims("p", "c")]
    index = build_cluster(cluster(*objects))
    next(device_allocations.AllocationEnumerator(index).of(State.initial(index), pod=0, node=0))
    assert len(built) == device_allocations.MAX_ALLOCATIONS + 1
