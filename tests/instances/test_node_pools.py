"""Karpenter NodePools with a catalogue of instance types."""

import json

import pytest
from support.ecosystem import nodes, obj, pods

import kubestow
from kubestow.instances.manifests import snapshot_of
from kubestow.models.errors import InputError

TYPES = [
    {
        "name": name,
        "architecture": arch,
        "resources": {"cpu": cpu, "pods": "9"},
        "offerings": [{"Price": price, "Available": True}],
    }
    for name, arch, cpu, price in (("s", "amd64", "2", 2), ("m", "amd64", "3", 4), ("arm", "arm64", "4", 1))
]
AMD = {"key": "kubernetes.io/arch", "operator": "In", "values": ["amd64"]}


def pool(limits=None, **spec):
    return obj("karpenter.sh/v1", "NodePool", "std", limits=limits, template={"spec": spec})


def provision(tmp_path, objects, *documents):
    files = [tmp_path / f"{k}.json" for k in range(len(documents))]
    for file, document in zip(files, documents, strict=True):
        file.write_text(json.dumps(document))
    return kubestow.provision(snapshot_of(objects), list(map(str, files)), workers=1)


@pytest.mark.parametrize(
    "node_pool, scheduled, price",
    [
        (pool(), 9, 2),
        (pool(requirements=[AMD]), 9, 8),
        (pool({"cpu": 6}, requirements=[AMD]), 6, 6),
        (pool({"nodes": 2}, requirements=[AMD]), 4, 4),
        (pool({"cpu": 0}), 1, 0),
        (pool(taints=[{"key": "gpu", "effect": "NoSchedule"}]), 1, 0),
        (pool(startupTaints=[{"key": "cni", "effect": "NoSchedule"}]), 9, 2),
    ],
)
def test_requirements_taints_and_limits_decide_the_purchase(tmp_path, node_pool, scheduled, price):
    cluster = [*nodes({"karpenter.sh/nodepool": "std"}, a1x=1), *pods("web", 9)]
    for result in (
        provision(tmp_path, [*cluster, node_pool], TYPES),
        provision(tmp_path, cluster, node_pool, TYPES),
    ):
        assert (result.answer.purchase.scheduled, float(result.answer.purchase.price)) == (scheduled, price)


def test_a_pool_assigns_the_labels_that_pods_select(tmp_path):
    team = {"key": "team", "operator": "In", "values": ["a", "b"], "minValues": 2}
    result = provision(
        tmp_path, [pool(requirements=[team]), *pods("web", 1, nodeSelector={"team": "b"})], TYPES
    )
    assert result.answer.purchase.scheduled == 1
    assert "not modelled: minValues of NodePool std (up to 1 pod)" in result.notes


def test_a_pool_needs_a_catalogue(tmp_path):
    with pytest.raises(InputError, match="catalogue of instance types"):
        provision(tmp_path, pods("web", 1), pool())
