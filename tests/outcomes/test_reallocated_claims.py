"""Greedy's plan is replayed if it allocates a claim, evicts its pod, and uses the claim again."""

import pytest
from support.builders.core import cluster, node, pod
from support.builders.devices import claim, device_class, gpu, pod_with_claims, request, slice_on

import kubestow as ks


@pytest.mark.parametrize("is_allocated", [False, True])
def test_a_claim_moves_to_another_node_after_its_new_pod_is_evicted(is_allocated):
    """`urgent` waits for `anchor`, and then preempts `first`, which had tied the claim to n1."""
    allocation = {"has": [("r", "n1", "card")], "at": "n1"} if is_allocated else {}
    snapshot = cluster(
        *(node(name, cpu="2", zone="z").label(name=name) for name in ("n1", "n2")),
        *(slice_on(name, gpu("card")) for name in ("n1", "n2")),
        device_class(),
        claim("shared", request("r"), **allocation),
        pod("urgent").priority(9).req(cpu="2").select(name="n1").affinity("zone", {"app": "anchor"}),
        pod_with_claims("first", "shared").priority(2).req(cpu="1").select(name="n1"),
        pod_with_claims("second", "shared").priority(1).select(name="n2"),
        pod("anchor").label(app="anchor").select(name="n2"),
    )
    answer = ks.compare(snapshot, workers=1)
    greedy = answer.comparison.greedy
    assert [eviction.pod for eviction in greedy.evictions] == ["default/first"]
    assert [(each["claim"], each["node"]) for each in greedy.allocations] == [("default/shared", "n2")]
    assert ks.check(answer).holds
