"""The checker's cached node access matches a scan of all nodes."""

import pytest
from hypothesis import given
from hypothesis import strategies as st
from support.builders.core import cluster, node
from support.builders.devices import gpu, slice_

from kubestow.framework.dra.checker_view import NodeAccess, PublishedDevices, _sees
from kubestow.models.kubernetes.label_selectors import NodeSelector

NAMES = ["a", "b", "c"]
ZONES = ["z1", "z2"]


def name_requirement(*names):
    return {"key": "metadata.name", "operator": "In", "values": list(names)}


@st.composite
def selectors(draw):
    """Terms by name, by label, or by both."""
    terms = []
    for _ in range(draw(st.integers(1, 2))):
        term = {}
        if draw(st.booleans()):
            term["matchFields"] = [name_requirement(draw(st.sampled_from([*NAMES, "gone"])))]
        if draw(st.booleans()) or not term:
            values = [draw(st.sampled_from(ZONES))]
            operator = draw(st.sampled_from(["In", "NotIn"]))
            key = "topology.kubernetes.io/zone"
            term["matchExpressions"] = [{"key": key, "operator": operator, "values": values}]
        terms.append(term)
    return {"nodeSelectorTerms": terms}


@st.composite
def slice_locations(draw):
    """Draw the fields of a slice that say which nodes can access its devices."""
    return draw(
        st.one_of(
            st.sampled_from([*NAMES, "gone"]).map(lambda name: {"nodeName": name}),
            selectors().map(lambda selector: {"nodeSelector": selector}),
            st.just({"allNodes": True}),
        )
    )


@st.composite
def snapshots(draw):
    nodes = [node(name, zone=draw(st.sampled_from(ZONES))) for name in NAMES]
    pools = draw(st.lists(slice_locations(), min_size=1, max_size=4))
    slices = [slice_(f"s{k}", gpu(f"g{k}"), pool=f"p{k % 3}", **location) for k, location in enumerate(pools)]
    release = draw(st.sampled_from(["1.34", "1.36"]))
    return cluster(*nodes, *slices, release=release)


@pytest.mark.slow
@given(snapshots(), selectors())
def test_node_access_matches_scan_of_all_nodes(snapshot, selector_document):
    access = NodeAccess({snapshot_node.name: snapshot_node for snapshot_node in snapshot.nodes})
    selector = NodeSelector.model_validate(selector_document)
    selected = {
        snapshot_node.name
        for snapshot_node in snapshot.nodes
        if selector.matches(snapshot_node.metadata.labels, snapshot_node.name)
    }
    assert access.selected(selector) == selected
    assert access.in_order(selected) == [name for name in NAMES if name in selected]
    devices = PublishedDevices(snapshot)
    for snapshot_node in snapshot.nodes:
        for device in devices.accessible(snapshot_node).values():
            with_access = {n.name for n in snapshot.nodes if device.accessible_from(n)}
            assert access.with_access(device) == with_access


@pytest.mark.slow
@given(snapshots())
def test_node_sees_pool_if_it_sees_any_slice(snapshot):
    devices = PublishedDevices(snapshot)
    for snapshot_node in snapshot.nodes:
        pools = [pool.name[1] for pool in devices.pools(snapshot_node)]
        visible_pools = {item.spec.pool.name for item in devices.slices if _sees(snapshot_node, item)}
        assert pools == [
            name for name in dict.fromkeys(s.spec.pool.name for s in devices.slices) if name in visible_pools
        ]


@pytest.mark.parametrize("selector", [None, NodeSelector()])
def test_missing_selector_matches_all_and_empty_one_matches_none(selector):
    snapshot = cluster(*(node(name) for name in NAMES))
    selected = NodeAccess({snapshot_node.name: snapshot_node for snapshot_node in snapshot.nodes}).selected(
        selector
    )
    assert selected == (frozenset(NAMES) if selector is None else frozenset())
