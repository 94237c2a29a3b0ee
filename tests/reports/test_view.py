"""Pod filters, wide-table columns and the grouping of messages."""

import pytest
from support.builders.core import cluster, node, pod

from kubestow.models.selector_text import parse_selector
from kubestow.reports.terminal.text import without_node_counts
from kubestow.reports.terminal.view import EVERYTHING, View

GPU = {"cpu": "250m", "memory": "1Gi", "x.io/gpu": "2"}
SNAPSHOT = cluster(
    node("n", zone="east"),
    node("bare").without("topology.kubernetes.io/zone"),
    pod("web", namespace="shop").label(app="web").req(GPU).priority(7),
    pod("old").label(app="old").req(cpu="2").priority(0).on("n"),
)
PODS = {item.key: item for item in SNAPSHOT.pods}
NODES = {item.name: item for item in SNAPSHOT.nodes}


def view(**options):
    if "labels" in options:
        options["selector"] = parse_selector(options.pop("labels"))
    return View(pods=PODS, nodes=NODES, **options)


@pytest.mark.parametrize(
    "options, shown",
    [
        pytest.param({}, ["shop/web", "default/old", "gone/pod"], id="no filter shows all pods"),
        pytest.param({"namespace": "shop"}, ["shop/web"], id="of a namespace"),
        pytest.param({"labels": "app=old"}, ["default/old"], id="with a label"),
        pytest.param({"labels": "!app"}, ["gone/pod"], id="an unknown pod has no labels"),
        pytest.param({"labels": "app", "namespace": "default"}, ["default/old"], id="both"),
    ],
)
def test_filters_select_pods(options, shown):
    assert view(**options).shown(["shop/web", "default/old", "gone/pod"]) == shown


def test_groups_and_claims_have_namespace_and_no_labels():
    assert view(labels="app=web").shows_namespace("default/claim")
    assert not view(namespace="shop").shows_namespace("default/claim")


def test_table_filters_rows_and_has_extra_columns_only_if_wide():
    def rows(**options):
        _, table = view(namespace="default", **options).table(
            "Pods", ("pod", "to"), [("shop/web", "n"), ("default/old", "n")], nodes=(1,)
        )
        return [table.columns, *table.rows]

    assert rows() == [("pod", "to"), ("default/old", "n")]
    assert rows(wide=True) == [
        ("pod", "priority", "class", "requests", "to", "zone"),
        ("default/old", "0", "", "2 cpu", "n", "east"),
    ]


@pytest.mark.parametrize(
    "key, cells",
    [
        pytest.param(
            "shop/web", ("7", "", "250m cpu, 1Gi memory, 2 x.io/gpu"), id="requests of a pending pod"
        ),
        pytest.param("default/old", ("0", "", "2 cpu"), id="requests of a running pod"),
        pytest.param("gone/pod", ("", "", ""), id="a pod that the input does not have"),
    ],
)
def test_wide_pod_cells_show_priority_class_and_requests(key, cells):
    assert view(wide=True).pod_cells(key) == cells


@pytest.mark.parametrize("name, zone", [("n", "east"), ("bare", ""), ("gone", ""), (None, "")])
def test_wide_node_cells_show_zone(name, zone):
    assert view(wide=True).node_cells(name) == (zone,)


def test_lists_are_truncated_unless_show_all():
    names = [f"p{k}" for k in range(10)]
    assert EVERYTHING.listed(names) == "p0, p1, p2, p3, p4 and 5 more"
    assert view(show_all=True).listed(names) == ", ".join(names)


@pytest.mark.parametrize(
    "message, common",
    [
        pytest.param(
            "0/6 nodes are available: 2 Insufficient cpu, 4 node(s) had untolerated taint {a: 5}.",
            "0/6 nodes are available: Insufficient cpu, node(s) had untolerated taint {a: 5}.",
            id="node counts are removed",
        ),
        pytest.param(
            "0/6 nodes are available: 6 Insufficient x.io/gpu2. preemption: 0/6 nodes are available: 6 none.",
            "0/6 nodes are available: Insufficient x.io/gpu2. preemption: 0/6 nodes are available: none.",
            id="preemption counts are removed but digits in names stay",
        ),
        pytest.param("waiting for 3 pods", "waiting for 3 pods", id="other numbers stay"),
    ],
)
def test_node_counts_are_stripped_from_messages(message, common):
    assert without_node_counts(message) == common
