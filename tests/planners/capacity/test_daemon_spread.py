"""New nodes without a pod of their own are useful if their DaemonSet pods fill a spread domain."""

import pytest
from support.assertions.plans import OPTIONS
from support.builders.what_if import cluster, node, pod, workload

from kubestow.instances.node_groups.file import read_catalogue
from kubestow.instances.what_if.apply import apply_changes
from kubestow.planners.capacity.consolidate.answer import consolidate
from kubestow.planners.capacity.provision.answer import provision

ZONE = "topology.kubernetes.io/zone"
SPREAD = {
    "maxSkew": 1,
    "topologyKey": ZONE,
    "whenUnsatisfiable": "DoNotSchedule",
    "labelSelector": {"matchLabels": {"app": "web"}},
}
AGENT = workload("DaemonSet", "agent", cpu="0", template={"nodeSelector": {"agent": "yes"}})


def node_group(zone, cpu):
    template = {"allocatable": {"cpu": cpu, "memory": "8Gi"}, "labels": {ZONE: zone, "agent": "yes"}}
    return {"name": zone, "price": 1, "template": template}


def pending(count):
    return [pod(f"p{k}", topologySpreadConstraints=[SPREAD]) for k in range(count)]


@pytest.mark.parametrize("planner", [provision, consolidate])
@pytest.mark.parametrize(
    "objects, node_groups, placed, price",
    [
        pytest.param(
            [node("a"), *(pod(f"r{k}", "a") for k in range(3)), *pending(1)],
            [node_group("b", "100m")],
            1,
            3,
            id="running pods are balanced",
        ),
        # Zone a ends with 6 pods and 6 daemons, so zone b needs 11 daemons.
        pytest.param(
            pending(6),
            [node_group("a", "1"), node_group("b", "100m")],
            6,
            17,
            id="new daemons are balanced",
            marks=pytest.mark.slow,
        ),
    ],
)
def test_nodes_are_bought_for_their_daemons(planner, objects, node_groups, placed, price):
    snapshot = cluster(node("b", zone="b", cpu="100m"), AGENT, *objects)
    catalogue = read_catalogue("groups.yaml", {"kind": "NodeGroups", "nodeGroups": node_groups})
    answer = planner(snapshot, catalogue, apply_changes, options=OPTIONS)
    tiers = answer.tiers if planner is provision else answer.optimal.tiers
    values = {tier.name: tier.value for tier in tiers}
    assert (answer.status, values["scheduled[priority=0]"], values["price"]) == ("OPTIMAL", placed, price)
