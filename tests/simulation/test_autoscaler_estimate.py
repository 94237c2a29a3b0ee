"""The simulated autoscaler and `provision` share one estimate of the new nodes."""

import json

import pytest
from support.builders.core import cluster, node, pod
from support.runners.simulation import Run, scenario

from kubestow.instances.node_groups.file import read_catalogue
from kubestow.instances.what_if.apply import apply_changes
from kubestow.planners.provision.estimate import Estimator
from kubestow.planners.provision.limits import PurchaseLimits
from kubestow.planners.provision.sample import sample_offers
from kubestow.planners.provision.trial import ProvisioningProblem
from kubestow.solver.options import SolveOptions

GROUP = {"name": "pool", "template": {"allocatable": {"cpu": "10", "memory": "10Gi", "pods": "9"}}, "max": 9}
EXISTING = node("existing", cpu="0")


def pods_of(*requests):
    return [pod(f"p{k}").label(app="a").req(**each) for k, each in enumerate(requests)]


def cpus(*amounts):
    return pods_of(*({"cpu": str(amount)} for amount in amounts))


def first_simulated_order(folder, pods):
    objects = [{"apiVersion": "v1", "kind": "Node", **EXISTING.doc}]
    objects += [{"apiVersion": "v1", "kind": "Pod", **each.doc} for each in pods]
    document = {"duration": "15s", "cluster": {"objects": objects}, "autoscaler": {"groups": [GROUP]}}
    order = Run(scenario(folder, json.dumps(document))).of("ScaleUp")[0]
    return order["nodes"], len(order["pods"])


def provision_estimate(pods):
    catalogue = read_catalogue("groups.yaml", {"kind": "NodeGroups", "nodeGroups": [GROUP]})
    problem = ProvisioningProblem(cluster(EXISTING, *pods), catalogue, SolveOptions(), apply_changes)
    estimator = Estimator(problem, sample_offers(problem), PurchaseLimits(catalogue, None))
    estimate = estimator.choose_purchase("least-waste")
    return sum(estimate.counts), len(estimate.node_by_pod)


@pytest.mark.parametrize(
    "pods, n_nodes, n_placed",
    [
        pytest.param(cpus(3, 3, 3, 7, 7, 7), 3, 6, id="largest first, although name order needs four nodes"),
        pytest.param(
            pods_of(*[{"cpu": "1", "memory": "3Gi"}] * 3, *[{"cpu": "1", "memory": "7Gi"}] * 3),
            3,
            6,
            id="memory counts towards the size",
        ),
        pytest.param(cpus(*[1] * 10), 2, 10, id="pod slots"),
        pytest.param(
            [each.anti("hostname", {"app": "a"}) for each in cpus(1, 1, 1)], 3, 3, id="anti-affinity"
        ),
        pytest.param([each.host_port(80) for each in cpus(1, 2)], 2, 2, id="host port"),
        pytest.param(
            [each.affinity("hostname", {"app": "a"}) for each in cpus(4, 4, 4)], 1, 2, id="affinity"
        ),
        pytest.param(cpus(*[6] * 12), 9, 9, id="maximum size"),
        pytest.param(cpus(11, 1), 1, 1, id="a pod larger than the template"),
    ],
)
def test_simulate_and_provision_estimate_the_same_nodes(tmp_path, pods, n_nodes, n_placed):
    assert first_simulated_order(tmp_path, pods) == provision_estimate(pods) == (n_nodes, n_placed)
