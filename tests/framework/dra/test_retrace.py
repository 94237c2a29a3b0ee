"""Retracing accepts the allocator's results, and any other allocation that it accepts is valid.

To *retrace* is to check, without searching, whether the allocator could have chosen given devices
(`why_not_allocatable`). The *checker* is a separate implementation of the rules, and defines "valid".
"""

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

ROUNDS = [(make_round, seed) for make_round in (tiny_devices, tiny_mixed) for seed in range(150)]


def allocations(snapshot):
    """Yield (cluster, state, node index, allocation by claim key) for each pod on each node that it fits."""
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


def rejection_reason(cluster, state, n, by_claim):
    """Return why retracing rejects these allocations on node n, or "" if it accepts them."""
    index = device_index(cluster)
    return why_not_allocatable(
        index, state.claims, n, [(index.spec(key), allocation) for key, allocation in by_claim.items()]
    )


def swapped(cluster, n, by_claim):
    """Yield each variant of `by_claim` in which one device is replaced by another device of node n.

    A shared device is only replaced by a shared one, and an exclusive device by an exclusive one.
    """
    devices = [d for pool in device_index(cluster).inventory.view(n).pools for d in pool.devices]
    by_id = {device.id: device for device in devices}
    for key, allocation in by_claim.items():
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
                yield {**by_claim, key: Allocation(results, selector)}


def checker_faults(cluster, state, n, by_claim):
    """Return the faults that the checker finds; it reads the requests from the objects."""
    index = device_index(cluster)
    name = cluster.node_names[n]
    new = [
        NewAllocation(k, index.claims[k].spec.devices, allocation, name) for k, allocation in by_claim.items()
    ]
    existing = {k: allocation for k, allocation in state.claims.allocations.items() if k not in by_claim}
    return list(faults(cluster.snapshot, new, existing))


@pytest.mark.parametrize("make_round, seed", ROUNDS)
@retry_until_applicable
def test_retrace_accepts_allocator_result(make_round, seed):
    cases = list(allocations(make_round(seed)))
    require(cases)
    for cluster, state, n, by_claim in cases:
        assert rejection_reason(cluster, state, n, by_claim) == ""


@pytest.mark.parametrize("make_round, seed", ROUNDS)
@retry_until_applicable
def test_allocations_accepted_by_retrace_pass_checker(make_round, seed):
    accepted = 0
    for cluster, state, n, by_claim in allocations(make_round(seed)):
        for other in swapped(cluster, n, by_claim):
            if rejection_reason(cluster, state, n, other) == "":
                assert checker_faults(cluster, state, n, other) == []
                accepted += 1
    require(accepted)


def test_retrace_rejects_result_for_unknown_request():
    cluster, state, n, by_claim = next(
        case for make_round, seed in ROUNDS for case in allocations(make_round(seed))
    )
    key, allocation = next(iter(by_claim.items()))
    extra = replace(allocation.results[0], request="unknown")
    padded = {**by_claim, key: Allocation((*allocation.results, extra), allocation.selector)}
    assert rejection_reason(cluster, state, n, padded) == "a device for the unknown request unknown"


def kind_of_reason(reason):
    """Return a word that tells kinds of reasons apart, and ignores the names of devices.

    It is the first word after a comma, or else the first word: "device X, which is unavailable" gives
    "which", and "device X twice for r" gives "device".
    """
    _, _, after_comma = reason.partition(", ")
    return (after_comma or reason).split()[0]


@pytest.mark.slow
def test_swapped_allocations_include_accepted_and_rejected():
    """Many are accepted, and the others are rejected for several reasons."""
    accepted, kinds_of_reasons = 0, set()
    for make_round, seed in ROUNDS:
        for cluster, state, n, by_claim in allocations(make_round(seed)):
            for other in swapped(cluster, n, by_claim):
                if reason := rejection_reason(cluster, state, n, other):
                    kinds_of_reasons.add(kind_of_reason(reason))
                else:
                    accepted += 1
    assert accepted > 200
    assert len(kinds_of_reasons) > 1
