"""Karpenter's label aliases, its spread over offered zones, and the conditions of a purchase."""

import json

import pytest
from click.testing import CliRunner
from support.builders.ecosystem import nodes, obj, pods

import kubestow
from kubestow.cli import main
from kubestow.instances.manifests import snapshot_of
from kubestow.instances.node_groups.file import read_catalogue

pytestmark = pytest.mark.slow

ZONE = "topology.kubernetes.io/zone"
TYPES = [
    {"name": "m", "resources": {"cpu": "4"}, "offerings": [{"zone": zone, "price": 1} for zone in "abc"]}
]
SPREAD = {
    "maxSkew": 1,
    "topologyKey": ZONE,
    "whenUnsatisfiable": "DoNotSchedule",
    "labelSelector": {"matchLabels": {"app": "web"}},
}


def pool(name="general", **spec):
    return obj("karpenter.sh/v1", "NodePool", name, template={"spec": spec})


def purchase(*objects, free_cores=0):
    """Return the zones of the new nodes and the causes of the conditions."""
    cluster = snapshot_of([*nodes({ZONE: "a"}, a1x=free_cores), *objects])
    result = kubestow.provision(cluster, read_catalogue("types", TYPES), workers=1)
    zones = sorted(item["zone"] for item in result.to_dict()["purchase"]["bought"])
    return "".join(zones), [item.cause for item in result.conditions]


def web(**spec):
    return pods("web", 3, {"app": "web"}, topologySpreadConstraints=[SPREAD], **spec)


def test_spread_counts_the_offered_zones_that_a_pod_accepts():
    assert purchase(pool(), *web()) == ("abc", [])
    assert purchase(pool(requirements=[{"key": ZONE, "operator": "NotIn", "values": ["b"]}]), *web()) == (
        "ac",
        [],
    )
    assert purchase(pool(), *web(nodeSelector={ZONE: "b"})) == ("b", [])
    assert purchase(*web()) == ("a", [])


def test_pods_that_fit_existing_nodes_never_reach_karpenter():
    assert purchase(pool(), *web(), free_cores=3) == ("", [])
    _, [cause] = purchase(pool(), *web(), free_cores=1)
    assert "spread over offered domains" in cause


@pytest.mark.parametrize("alias", ["topology.ebs.csi.aws.com/zone", "failure-domain.beta.kubernetes.io/zone"])
def test_alias_selects_a_zone_without_nodes(alias):
    assert purchase(pool(), *pods("web", 1, nodeSelector={alias: "c"})) == ("c", [])


def test_unknown_field_counts_only_in_a_pool_that_the_pods_may_use():
    tainted = pool("tainted", floor=1, taints=[{"key": "acme", "effect": "NoSchedule"}])
    _, causes = purchase(pool(ceiling=1), tainted, *pods("web", 1))
    assert causes == ["not modelled: the NodePool field spec.template.spec.ceiling"]


@pytest.mark.parametrize(
    "arguments, is_conditional",
    [
        ("provision", True),
        ("provision --consolidate", True),
        ("provision --assume-harmless NodeOverlay", False),
        ("solve", False),
    ],
)
def test_node_overlay_is_in_the_headline_of_purchases(arguments, is_conditional):
    objects = [*nodes(a1x=1), pool(), obj("karpenter.sh/v1alpha1", "NodeOverlay", "acme"), *pods("web", 2)]
    result = CliRunner().invoke(main, [*arguments.split(), "-"], input=json.dumps(objects))
    assert result.exit_code == 0, result.output
    assert ("conditional: not modelled: NodeOverlay" in " ".join(result.stdout.split())) == is_conditional


@pytest.mark.parametrize(
    "pending, zones, is_conditional",
    [
        (web(), "ab", True),
        (web(), "a", False),
        (pods("web", 3), "ab", False),
        (pods("web", 1, nodeSelector={ZONE: "b"}), "ab", True),
    ],
)
def test_zone_without_nodes_is_a_condition_without_a_catalogue(pending, zones, is_conditional):
    existing = nodes({ZONE: "a", "karpenter.sh/nodepool": "general"}, a1x=1)
    general = pool(requirements=[{"key": ZONE, "operator": "In", "values": list(zones)}])
    result = kubestow.provision(snapshot_of([*existing, general, *pending]), workers=1)
    assert ("--node-groups" in str(result.conditions)) == is_conditional


@pytest.mark.parametrize("name, causes", [("default", ["not modelled: karpenter.sh/acme"]), ("other", [])])
def test_unknown_key_of_a_namespace_applies_to_its_pods(name, causes):
    namespace = obj("v1", "Namespace", name, {"annotations": {"karpenter.sh/acme": "on"}})
    assert purchase(pool(), namespace, *pods("web", 1))[1] == causes
