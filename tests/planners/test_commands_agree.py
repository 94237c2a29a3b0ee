"""Commands that answer the same question agree, for every constraint family."""

from random import Random

import pytest
from support.builders.lifecycle import (
    EPHEMERAL,
    FAST,
    HOST,
    KATA,
    MEMBER,
    USES_GPU,
    ZONE,
    affinity,
    cluster,
    gang,
    gpus,
    limit_range,
    offer,
    offers,
    quota,
    replicas,
    spread,
)
from support.builders.what_if import budget, node, priority_class, workload
from support.runners.simulation import Run
from support.sweeps import few_or_all

import kubestow
from kubestow.models.inputs.scenario import SECOND, Drain, Scenario, TimedEvent

# name -> (fields of the pod template, other objects of the cluster)
FAMILIES = {
    "resources": ({}, []),
    "node selector": ({"nodeSelector": {ZONE: "x"}}, []),
    "tolerations": ({"tolerations": [{"key": "dedicated", "operator": "Exists"}]}, []),
    "host port": ({"containers": [{"name": "main", "ports": [{"containerPort": 80, "hostPort": 80}]}]}, []),
    "spread": (spread(ZONE), []),
    "spread that honours taints": (spread(HOST, nodeTaintsPolicy="Honor"), []),
    "fallback": (spread(ZONE, fallbackCriteria=["PreemptionFailed"]), []),
    "affinity": (affinity("podAffinity", ZONE), []),
    "anti-affinity": (affinity("podAntiAffinity", HOST), []),
    "devices": (USES_GPU, gpus("xy", 2)),
    "volumes": (EPHEMERAL, [FAST]),
    "overhead": ({"runtimeClassName": "kata"}, [KATA]),
    "limit range": ({"containers": [{"name": "main"}]}, [limit_range(default={"cpu": "2"})]),
    "quota": ({}, [quota({"pods": "3"})]),
    "priority": ({"priorityClassName": "high"}, [priority_class("high", 9)]),
    "budget": ({}, [budget(minAvailable=1)]),
    "gang": (MEMBER, [gang(2)]),
    "gang with a claim": (MEMBER | USES_GPU, [gang(2, **USES_GPU), *gpus("xy")]),
}
pytestmark = pytest.mark.parametrize("seed", range(few_or_all(1, 20)))


def random_cluster(family, seed):
    """Return the family's pod template, and a list: nodes a and b, the tainted node c, other objects."""
    rng = Random(f"{family}/{seed}")
    template, objects = FAMILIES[family]
    nodes = [
        node(name, zone, str(rng.randint(2, 4)))
        for name, zone in zip("ab", ("x", rng.choice("xy")), strict=True)
    ]
    return template, [
        *nodes,
        node("c", "y", "1", taints=[{"key": "dedicated", "effect": "NoSchedule"}]),
        *objects,
    ]


def placed(snapshot, *scenarios):
    """Return the number of pods that the best plan places in each scenario."""
    return [
        len(item.after.optimal.placed())
        for item in kubestow.what_if(snapshot, *scenarios, workers=1).answer.scenarios
    ]


# `fit` copies a gang, whereas scaling adds members to it.
@pytest.mark.parametrize("family", [name for name in FAMILIES if "gang" not in name])
def test_fit_agrees_with_scaling(family, seed):
    template, objects = random_cluster(family, seed)
    snapshot = cluster(*objects, *replicas(nodes=[], template=template))
    copies = kubestow.fit(snapshot, "rs/web", workers=1).to_dict()["optimal"]["copies"]
    assert copies
    assert placed(
        snapshot, *({"changes": [{"scale": "rs/web", "replicas": n}]} for n in (copies, copies + 1))
    ) == [copies, copies]


@pytest.mark.slow
@pytest.mark.parametrize("family", FAMILIES)
def test_a_purchase_agrees_with_adding_nodes(family, seed):
    template, objects = random_cluster(family, seed)
    _node_a, _node_b, *without_usable_nodes = objects  # so that nodes must be bought
    daemon = workload("DaemonSet", "d") | {"metadata": {"name": "d", "namespace": "system"}}
    snapshot = cluster(
        *without_usable_nodes,
        daemon,
        workload("ReplicaSet", "web", template=template, replicas=3 + seed % 3),
        expand=True,
    )
    answer = kubestow.provision(snapshot, offers(offer("m", zones=["x", "y"], max=2)), workers=1).answer
    assert placed(snapshot, answer.changes) == [answer.purchase.scheduled]


@pytest.mark.parametrize("family", [*FAMILIES, "job"])
def test_a_drain_agrees_with_the_simulator(family, seed):
    template, objects = random_cluster("resources" if family == "job" else family, seed)
    kind = {"kind": "Job", "backoffLimit": 1} if family == "job" else {}
    replica_nodes = ["a", "a"] if seed % 2 == 0 else ["a", "b"]
    snapshot = cluster(*objects, *replicas(replica_nodes, template=template, **kind))
    answer = kubestow.drain(snapshot, ["a"], workers=1).answer
    run = Run(
        Scenario(
            name="drain", snapshot=snapshot, duration=400 * SECOND, events=(TimedEvent(SECOND, Drain("a")),)
        )
    )
    pods_on_other_nodes = sum(len(run.simulation.world.objects.pods_on(name)) for name in "bc")
    simulated_drain_finished = pods_on_other_nodes == len(replica_nodes)
    assert answer.in_name_order.finished == simulated_drain_finished
    if simulated_drain_finished:
        assert answer.verdict == "possible"
