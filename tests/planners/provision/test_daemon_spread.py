"""New nodes without a pod of their own are useful if their DaemonSet pods fill a spread domain."""

from dataclasses import replace

import pytest
from support.assertions.plans import OPTIONS
from support.builders.what_if import cluster, node, pod, workload

from kubestow.instances.node_groups.file import read_catalogue
from kubestow.instances.what_if.apply import apply_changes
from kubestow.planners.consolidate.answer import consolidate
from kubestow.planners.provision.answer import provision
from kubestow.planners.provision.trial import ProvisioningProblem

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


def in_rack(rack, item):
    """Add a rack label to a node or a node group."""
    (item.get("metadata") or item["template"])["labels"]["rack"] = rack
    return item


def two_topology_keys():
    """Rack 2 needs 7 daemons. They raise zone a to 14 pods, so zone b needs 14 daemons."""
    objects = [
        in_rack("1", node("full", zone="a", cpu="8")),
        in_rack("2", node("small-a", zone="a", cpu="100m")),
        in_rack("3", node("small-b", zone="b", cpu="100m")),
        *(pod(f"r{k}", "full") for k in range(7)),
        pod("p", topologySpreadConstraints=[SPREAD, {**SPREAD, "topologyKey": "rack"}]),
    ]
    return objects, [in_rack("2", node_group("a", "100m")), in_rack("3", node_group("b", "100m"))], (7, 14)


def too_few_hosts():
    """The minimum counts as 0 until there are 8 nodes."""
    spread = {**SPREAD, "topologyKey": "kubernetes.io/hostname", "minDomains": 8}
    objects = [node("a"), pod("r", "a"), pod("p", topologySpreadConstraints=[spread])]
    return objects, [node_group("a", "100m")], (7,)


@pytest.mark.parametrize("planner", [provision, consolidate])
@pytest.mark.parametrize("case", [pytest.param(two_topology_keys, marks=pytest.mark.slow), too_few_hosts])
def test_pod_that_needs_more_daemons_than_there_are_pods_is_placed(planner, case):
    objects, node_groups, purchase = case()
    node_groups = [{**group, "max": count} for group, count in zip(node_groups, purchase, strict=True)]
    catalogue = read_catalogue("groups.yaml", {"kind": "NodeGroups", "nodeGroups": node_groups})
    answer = planner(cluster(AGENT, *objects), catalogue, apply_changes, options=OPTIONS)
    scheduled, price, *_ = answer.tiers if planner is provision else answer.optimal.tiers
    assert (answer.status, scheduled.value, price.value) == ("OPTIMAL", 1, sum(purchase))


@pytest.mark.slow
def test_bound_holds_for_two_topology_keys_and_unlimited_groups():
    objects, node_groups, purchase = two_topology_keys()
    snapshot = cluster(AGENT, *objects)
    catalogue = read_catalogue("groups.yaml", {"kind": "NodeGroups", "nodeGroups": node_groups})
    problem = ProvisioningProblem(snapshot, catalogue, OPTIONS, apply_changes)
    assert problem.evaluate(purchase, seconds=0).placed_by_level == (1,)
    options = replace(OPTIONS, time_limit=1)  # no method can close the gap
    scheduled, *_ = consolidate(snapshot, catalogue, apply_changes, options=options).optimal.tiers
    assert scheduled.bound == 1
