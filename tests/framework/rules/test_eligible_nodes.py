"""Pods that share a spread constraint in memory keep their own eligible nodes."""

from dataclasses import replace

from support.builders.core import cluster, node, pod

from kubestow.framework.build import build_cluster
from kubestow.framework.rules.spread import eligible_nodes, hard_constraints


def test_eligible_nodes_follow_each_pods_node_selector():
    nodes = node("a", zone="1").label(disk="ssd"), node("b", zone="2")
    snapshot = cluster(*nodes, pod("p").label(app="x").spread("zone"), pod("q"))
    p, q = snapshot.pods
    q = q.model_copy(update={"spec": p.spec.model_copy(update={"node_selector": {"disk": "ssd"}})})
    index = build_cluster(replace(snapshot, pods=(p, q)))
    masks = [eligible_nodes(index, i, *hard_constraints(index, i)).tolist() for i in range(2)]
    assert masks == [[True, True], [True, False]]
