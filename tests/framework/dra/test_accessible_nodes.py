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


def named(*names):
    return {"key": "metadata.name", "operator": "In", "values": list(names)}


@st.composite
def selectors(draw):
    """Terms by name, by label, or by both."""
    terms = []
    for _ in range(draw(st.integers(1, 2))):
        term = {}
        if draw(st.booleans()):
            term["matchFields"] = [named(draw(st.sampled_from([*NAMES, "gone"])))]
        if draw(st.booleans()) or not term:
            values = [draw(st.sampled_from(ZONES))]
            operator = draw(st.sampled_from(["In", "NotIn"]))
            key = "topology.kubernetes.io/zone"
            term["matchExpressions"] = [{"key": key, "operator": operator, "values": values}]
        terms.append(term)
    return {"nodeSelectorTerms": terms}


@st.composite
def slice_locations(draw):
    """Where a slice says that its devices are."""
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
def test_node_access_matches_scan_of_all_nodes(snapshot, raw):
    access = NodeAccess({each.name: each for each in snapshot.nodes})
    selector = NodeSelector.model_validate(raw)
    selected = {each.name for each in snapshot.nodes if selector.matches(each.metadata.labels, each.name)}
    assert access.selected(selector) == selected
    assert access.in_order(selected) == [name for name in NAMES if name in selected]
    devices = PublishedDevices(snapshot)
    for each in snapshot.nodes:
        for served in devices.accessible(each).values():
            serving = {n.name for n in snapshot.nodes if served.accessible_from(n)}
            assert access.with_access(served) == serving


@pytest.mark.slow
@given(snapshots())
def test_node_sees_pool_if_it_sees_any_slice(snapshot):
    devices = PublishedDevices(snapshot)
    for each in snapshot.nodes:
        pools = [pool.name[1] for pool in devices.pools(each)]
        visible_pools = {item.spec.pool.name for item in devices.slices if _sees(each, item)}
        assert pools == [
            name for name in dict.fromkeys(s.spec.pool.name for s in devices.slices) if name in visible_pools
        ]


@pytest.mark.parametrize("selector", [None, NodeSelector()])
def test_missing_selector_matches_all_and_empty_one_matches_none(selector):
    snapshot = cluster(*(node(name) for name in NAMES))
    selected = NodeAccess({each.name: each for each in snapshot.nodes}).selected(selector)
    assert selected == (frozenset(NAMES) if selector is None else frozenset())
