"""Drains and rebalancing agree with an exhaustive search under the move rules."""

import pytest
from support.oracle.move_rules import EndStates, rules_round
from support.sweeps import few_or_all

import kubestow

pytestmark = pytest.mark.parametrize("seed", range(few_or_all(15, 300)))


def test_rebalance_frees_the_most_nodes_with_the_fewest_outages_and_moves(seed):
    snapshot = rules_round(seed)
    # The pod `vip` is nominated to node 2, which therefore stays in use.
    nominated = {2} if snapshot.pods[-1].name == "vip" else set()
    states = EndStates(snapshot)
    used, outages, moves = min(
        (len(nodes | nominated), sum(map(states.is_only_replica, moved)), len(moved))
        for nodes, moved in states
    )
    answer = kubestow.rebalance(snapshot, "free-nodes", workers=1).answer.optimal
    values = {tier.name: tier.value for tier in answer.tiers}
    assert (answer.tiers[0].value, values.get("outages", 0), values["moves"]) == (3 - used, outages, moves)
    assert answer.proven


def test_drain_is_possible_exactly_if_an_order_exists(seed):
    snapshot = rules_round(seed)
    drains = [moved for nodes, moved in EndStates(snapshot, "a") if 0 not in nodes]
    answer = kubestow.drain(snapshot, ["a"], workers=1).answer
    if answer.verdict == "possible":
        evicted = {step.mark for step in answer.steps if step.mark}
        assert evicted in [{pod.key for pod in moved} for moved in drains]
    else:
        assert answer.verdict == "impossible"
        # Any way to empty the node also moves a pod of another node, which a drain may not do.
        assert all(any(pod.spec.node_name != "a" for pod in moved) for moved in drains)
