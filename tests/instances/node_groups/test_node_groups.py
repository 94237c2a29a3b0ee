"""Reading node groups in each file format, and one-line errors."""

import gzip
import json

import pytest
import yaml
from support.paths import DATA, EXTERNAL_DATA

from kubestow.instances.manifests import snapshot_of
from kubestow.instances.node_groups.bundled import NAMES
from kubestow.instances.node_groups.file import load_catalogue, read_catalogue
from kubestow.instances.node_groups.templates import load_templates
from kubestow.models.errors import InputError
from kubestow.models.inputs.purchases import format_price, in_millionths

KARPENTER = EXTERNAL_DATA / "karpenter" / "instance_types.json.gz"
TEMPLATE = {"allocatable": {"cpu": "4"}}
SLICE = {
    "apiVersion": "resource.k8s.io/v1",
    "kind": "ResourceSlice",
    "metadata": {"name": "g"},
    "spec": {"driver": "d", "devices": [{"name": "x"}]},
}


def read(**group):
    return read_catalogue(
        "g.yaml", {"kind": "NodeGroups", "nodeGroups": [{"name": "n", "template": TEMPLATE, **group}]}
    )


def nodes(catalogue):
    return [snapshot_of(offer.objects, name="test").nodes[0] for offer in catalogue.offers]


def test_each_zone_gives_one_offer():
    catalogue = read(zones=["a", "b"], price=0.25, stock={"b": 3}, max=5)
    assert [(o.name, o.group, o.zone, o.price, o.stock) for o in catalogue.offers] == [
        ("n-a", "n", "a", 250_000, None),
        ("n-b", "n", "b", 250_000, 3),
    ]
    assert catalogue.limits[0].maximum == 5
    assert [node.metadata.labels["topology.kubernetes.io/zone"] for node in nodes(catalogue)] == ["a", "b"]


def test_each_offer_gets_its_own_resource_slice():
    catalogue = read(zones=["a", "b"], devices=[SLICE])
    slices = [snapshot_of(offer.objects, name="test").resource_slices[0] for offer in catalogue.offers]
    names = [item.spec.node_name for item in slices]
    assert names == ["n-a", "n-b"]


def test_sold_out_scenario_group_has_no_stock():
    group = {"name": "n", "template": {"zone": "a", **TEMPLATE}, "soldOut": True, "provisioning": "2m"}
    catalogue = read_catalogue("s.yaml", {"name": "s", "autoscaler": {"groups": [group]}})
    assert [(offer.name, offer.zone, offer.stock) for offer in catalogue.offers] == [("n", "a", 0)]


def test_karpenter_catalogue_offers_each_available_offering():
    catalogue = load_catalogue([DATA / "instance_types.json"])
    assert [(o.name, o.group, o.zone, o.price) for o in catalogue.offers] == [
        ("two-spot-a", "two-spot", "a", 500_000),
        ("two-on-demand-b", "two-on-demand", "b", 700_000),
    ]
    labels = nodes(catalogue)[0].metadata.labels
    assert labels["kubernetes.io/arch"] == "amd64"
    assert labels["karpenter.sh/capacity-type"] == "spot"


@pytest.mark.skipif(not KARPENTER.exists(), reason="KUBESTOW_DATA has no karpenter/instance_types.json.gz")
def test_published_karpenter_catalogue_is_read():
    types = json.loads(gzip.decompress(KARPENTER.read_bytes()))
    available = sum(offering["Available"] for item in types for offering in item["offerings"])
    assert len(load_catalogue([KARPENTER]).offers) == available


@pytest.mark.parametrize("name", NAMES)
def test_bundled_groups_are_read_by_their_name(name):
    assert load_catalogue([name]).offers


@pytest.mark.parametrize(
    "group, message",
    [
        pytest.param({"price": -1}, "price: must be a non-negative number, not -1", id="a negative price"),
        pytest.param(
            {"price": "much"}, "price: must be a number, not 'much'", id="a price that is not a number"
        ),
        pytest.param({"min": 2, "max": 1}, "min: must be between 0 and max, not 2", id="min above max"),
        pytest.param({"max": -1}, "max: must be a non-negative integer, not -1", id="a negative max"),
        pytest.param({"zones": ["a", "a"]}, "zones: names a zone twice", id="a zone twice"),
        pytest.param(
            {"zones": ["a"], "stock": {"b": 1}},
            "stock: 'b' is not one of its zones",
            id="stock of another zone",
        ),
        pytest.param({"prize": 1}, "prize: unknown field", id="a misspelt field"),
        pytest.param(
            {"template": {}}, "template.allocatable: required", id="template without allocatable resources"
        ),
        pytest.param(
            {"devices": [{"kind": "Pod"}]},
            "devices[0]: must be a ResourceSlice or CSINode",
            id="a Pod among the devices",
        ),
        pytest.param(
            {"template": {"zone": "a", **TEMPLATE}, "zones": ["b"]},
            "zones: requires a template without a zone",
            id="both zones and a zone label",
        ),
    ],
)
def test_invalid_group_error_names_field(group, message):
    with pytest.raises(InputError) as error:
        read(**group)
    assert f"nodeGroups[0].{message}" in str(error.value)


def test_duplicate_group_name_raises():
    groups = [{"name": "n", "template": TEMPLATE}] * 2
    with pytest.raises(InputError, match="two node groups are called 'n'"):
        read_catalogue("g.yaml", {"nodeGroups": groups})


def test_duplicate_group_name_across_files_raises(tmp_path):
    for name in ("one", "two"):
        text = yaml.safe_dump({"nodeGroups": [{"name": "n", "template": TEMPLATE}]})
        (tmp_path / name).write_text(text)
    with pytest.raises(InputError, match="two node groups are called 'n'"):
        load_catalogue([tmp_path / "one", tmp_path / "two"])


@pytest.mark.parametrize("price, shown", [("0.100", "0.1"), (3, "3"), ("1.2345678", "1.234568"), (0, "0")])
def test_price_is_rounded_to_six_decimals(price, shown):
    assert format_price(in_millionths(price)) == shown


NODE = "{apiVersion: v1, kind: Node, metadata: {name: big}}"
TYPE = '[{"name": "t", "resources": {"cpu": "2"}, "offerings": [{"Price": 1, "Available": true}]}]'


@pytest.mark.parametrize(
    "content, names",
    [
        pytest.param(NODE, ["big"], id="a Node"),
        pytest.param(f"kind: List\nitems: [{NODE}]", ["big"], id="a list of Nodes"),
        pytest.param(
            "nodeGroups: [{name: n, zones: [a, b], template: {allocatable: {cpu: '1'}}}]",
            ["n-a", "n-b"],
            id="groups with prices, a template for each zone",
        ),
        pytest.param(
            "autoscaler: {groups: [{name: n, template: {allocatable: {cpu: '1'}}}]}",
            ["n"],
            id="a scenario with an autoscaler",
        ),
        pytest.param(TYPE, ["t"], id="the catalogue of Karpenter"),
    ],
)
def test_templates_are_read_from_every_format(tmp_path, content, names):
    (tmp_path / "groups.yaml").write_text(content)
    templates = load_templates(str(tmp_path / "groups.yaml"))
    assert [item["metadata"]["name"] for item in templates] == names
    assert {item["kind"] for item in templates} == {"Node"}


def test_bundled_templates_load_by_name():
    assert "medium-a" in {item["metadata"]["name"] for item in load_templates("three-sizes")}


@pytest.mark.parametrize(
    "change, field",
    [
        ({"metadata": "g"}, "metadata"),
        ({"kind": "CSINode", "metadata": ["g"]}, "metadata"),
        ({"spec": "d"}, "spec"),
        ({"spec": {"pool": "p"}}, "spec.pool"),
    ],
)
def test_device_part_that_is_no_map_is_an_input_error(change, field):
    with pytest.raises(InputError) as error:
        read(devices=[SLICE | change])
    assert str(error.value).startswith(f"g.yaml: nodeGroups[0].devices[0].{field}: must be a map")
