"""The `planted` family: its packing is valid and tight, and the parameters have their stated effect."""

from collections import Counter

import pytest

import kubestow as ks
from kubestow.instances.generators.base_round import HOSTNAME
from kubestow.instances.generators.planted import PlantedPacking
from kubestow.instances.generators.registry import FAMILIES, parameters_of
from kubestow.instances.manifests import snapshot_of


def planted(seed=0, **parameters):
    sizes = {"nodes": 40, "pods_per_node": 10, "apps": 60}
    return PlantedPacking(seed, **parameters_of(FAMILIES["planted"], sizes | parameters))


@pytest.mark.parametrize("requests", ["rounded", "distinct"])
@pytest.mark.parametrize("seed", range(2))
def test_every_pod_passes_the_filters_on_its_planted_node(seed, requests):
    packing = planted(seed, nodes=12, apps=20, requests=requests, utilisation=1.0, extended_resources=seed)
    objects = packing.manifests()
    nodes, pods = objects[: packing.node_count], objects[packing.node_count :]
    for pod, node in zip(pods, (node for app in packing.apps for node in app.nodes), strict=True):
        pod["spec"]["nodeSelector"] = {HOSTNAME: nodes[node]["metadata"]["name"]}
    assert any(app.conflicts for app in packing.apps)
    assert len(ks.greedy(ks.Cluster(snapshot_of(objects))).placed) == len(pods)


@pytest.mark.parametrize("utilisation", [0.5, 0.98, 1.0])
@pytest.mark.parametrize("requests", ["rounded", "distinct"])
def test_total_requests_match_the_utilisation_in_every_resource(requests, utilisation):
    packing = planted(requests=requests, utilisation=utilisation, extended_resources=2)
    totals = [
        sum(app.requests[index] * len(app.nodes) for app in packing.apps) / resource.capacity
        for index, resource in enumerate(packing.resources)
    ]
    assert totals == pytest.approx([utilisation * packing.node_count] * 4, rel=0.01)


def test_requests_are_mostly_unique_only_in_distinct_mode():
    def distinct_share(requests):
        apps = planted(requests=requests, apps=300).apps
        return len({tuple(app.requests) for app in apps}) / len(apps)

    assert distinct_share("distinct") > 0.95
    assert distinct_share("rounded") < 0.7


@pytest.mark.parametrize("conflicts", [0.0, 3.0])
def test_conflicts_is_the_mean_number_of_named_apps(conflicts):
    apps = planted(conflicts=conflicts).apps
    assert sum(len(app.conflicts) for app in apps) == conflicts * len(apps)


@pytest.mark.parametrize("density, shares_a_node", [(0.0, True), (1.0, False)])
def test_density_decides_whether_replicas_share_a_node(density, shares_a_node):
    counts = [max(Counter(app.nodes).values()) for app in planted(density=density).apps]
    assert (max(counts) > 1) == shares_a_node


def test_default_utilisation_leaves_pods_pending_under_greedy():
    snapshot = snapshot_of(planted().manifests())
    assert len(ks.greedy(ks.Cluster(snapshot)).placed) < len(snapshot.pods)
