"""Retracing accepts the allocator's results, and any other allocation that it accepts is valid."""

from dataclasses import replace

import pytest
from support.applicable import require, retry_until_applicable
from support.generators.devices import tiny_devices, tiny_mixed

from kubestow.framework.build import build_cluster
from kubestow.framework.cycle.runtime import framework_for
from kubestow.framework.dra.allocation import Allocation, node_selector_for
from kubestow.framework.dra.checker import NewAllocation, faults
from kubestow.framework.dra.index import device_index
from kubestow.framework.dra.retrace import why_not_allocatable
from kubestow.framework.state.state import State

ROUNDS = [(make, seed) for make in (tiny_devices, tiny_mixed) for seed in range(150)]


def allocations(snapshot):
    """Yield (cluster, node, the claims with what the allocator gives them) of each pod on each node."""
    cluster = build_cluster(snapshot)
    index = device_index(cluster)
    if index is None:
        return
    state = State.initial(cluster)
    for i in cluster.pending:
        if not index.needs_devices(i):
            continue
        for n in range(cluster.n_nodes):
            framework = framework_for(cluster, i)
            if not framework.filter_node(state, i, n).ok:
                continue
            reserved = framework.reserve(state, i, n)
            claim_keys = [claim.key for claim in index.claims_of(i) if claim.key in reserved]
            if claim_keys:
                yield cluster, state, n, {key: reserved[key] for key in claim_keys}


def verdict(cluster, state, n, answer):
    index = device_index(cluster)
    return why_not_allocatable(
        index, state.claims, n, [(index.spec(key), allocation) for key, allocation in answer.items()]
    )


def swapped(cluster, n, answer):
    """Yield the answers in which one device is another one of the same kind of sharing."""
    devices = [d for pool in device_index(cluster).inventory.view(n).pools for d in pool.devices]
    by_id = {device.id: device for device in devices}
    for key, allocation in answer.items():
        for k, result in enumerate(allocation.results):
            for other in devices:
                if other.id == result.id or other.shared != by_id[result.id].shared:
                    continue
                results = (
                    *allocation.results[:k],
                    replace(result, id=other.id),
                    *allocation.results[k + 1 :],
                )
                selector = node_selector_for([by_id[r.id] for r in results], cluster.node_names[n])
                yield {**answer, key: Allocation(results, selector)}


def checker_faults(cluster, state, n, answer):
    """Return the faults that the checker finds; it reads the requests from the objects."""
    index = device_index(cluster)
    name = cluster.node_names[n]
    new = [
        NewAllocation(k, index.claims[k].spec.devices, allocation, name) for k, allocation in answer.items()
    ]
    existing = {k: allocation for k, allocation in state.claims.allocations.items() if k not in answer}
    return list(faults(cluster.snapshot, new, existing))


@pytest.mark.parametrize("make, seed", ROUNDS)
@retry_until_applicable
def test_retrace_accepts_allocator_result(make, seed):
    cases = list(allocations(make(seed)))
    require(cases)
    for cluster, state, n, answer in cases:
        assert verdict(cluster, state, n, answer) == ""


@pytest.mark.parametrize("make, seed", ROUNDS)
@retry_until_applicable
def test_allocations_accepted_by_retrace_pass_checker(make, seed):
    accepted = 0
    for cluster, state, n, answer in allocations(make(seed)):
        for other in swapped(cluster, n, answer):
            if verdict(cluster, state, n, other) == "":
                assert checker_faults(cluster, state, n, other) == []
                accepted += 1
    require(accepted)


def test_retrace_rejects_result_for_unknown_request():
    cluster, state, n, answer = next(case for make, seed in ROUNDS for case in allocations(make(seed)))
    key, allocation = next(iter(answer.items()))
    extra = replace(allocation.results[0], request="unknown")
    padded = {**answer, key: Allocation((*allocation.results, extra), allocation.selector)}
    assert verdict(cluster, state, n, padded) == "a device for the unknown request unknown"


@pytest.mark.slow
def test_swapped_allocations_include_accepted_and_rejected():
    """Many are accepted, and the others are rejected for several reasons."""
    accepted, rejection_reasons = 0, set()
    for make, seed in ROUNDS:
        for cluster, state, n, answer in allocations(make(seed)):
            for other in swapped(cluster, n, answer):
                fault = verdict(cluster, state, n, other)
                accepted += not fault
                if fault:
                    rejection_reasons.add(fault.partition(", ")[2].partition(" ")[0] or fault.split()[0])
    assert accepted > 200
    assert len(rejection_reasons) > 1
