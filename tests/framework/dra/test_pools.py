"""Pool visibility by release, and the counters that the 1.36 allocator leaks during a search."""

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st
from support.builders.core import cluster, node
from support.builders.devices import (
    allocated,
    claim,
    device_class,
    gpu,
    pod_with_claims,
    request,
    slice_,
    slice_on,
)
from support.runners.filters import PodProbe, status_text

from kubestow.framework.build import build_cluster
from kubestow.framework.dra.checker_view import PublishedDevices
from kubestow.framework.dra.index import device_index
from kubestow.solver.api import solve_both
from kubestow.solver.options import SolveOptions

CANNOT_ALLOCATE = "UAU DynamicResources: cannot allocate all claims"
INVALID_POOL = "UAU DynamicResources: invalid resource pools were encountered"
G0, G1 = gpu("g0"), gpu("g1")
CARD = {"card": {"memory": "4"}}


def partition(name, memory="2", **more):
    return gpu(name, takes={"card": {"memory": memory}}, **more)


def pool_slice(name, *devices, pool="p", of=2, **more):
    """A slice of a pool that spans nodes."""
    return slice_(name, *devices, pool=pool, of=of, **more)


COUNTERS = pool_slice("counters", counters=CARD, of=3)


@pytest.mark.parametrize(
    "slices, in_1_34, in_1_36",
    [
        pytest.param(
            [slice_on("a", G0, of=2)],
            {"c": ["r=g0"]},
            CANNOT_ALLOCATE,
            id="a pool that lacks a slice gives no device",
        ),
        pytest.param(
            [pool_slice("s0", G0, nodeName="a"), pool_slice("s1", G1, nodeName="b")],
            {"c": ["r=g0"]},
            {"c": ["r=g0"]},
            id="a slice of another node makes a pool complete",
        ),
        pytest.param(
            [
                pool_slice("s0", G0, of=1, nodeName="a"),
                pool_slice("s1", G1, of=1, nodeName="b", generation=2),
            ],
            {"c": ["r=g0"]},
            {"c": ["r=g0"]},
            id="complete pool ignores a newer generation elsewhere",
        ),
        pytest.param(
            [pool_slice("s0", G0, nodeName="a"), pool_slice("s1", G1, nodeName="b", generation=2)],
            {"c": ["r=g0"]},
            CANNOT_ALLOCATE,
            id="a node that sees too few slices checks for a newer generation",
        ),
        pytest.param(
            [slice_on("a", G0, name="one", of=2), slice_on("a", G0, name="two", of=2)],
            "error: pool a is invalid: duplicate device name g0",
            INVALID_POOL,
            id="duplicate device name invalidates the pool",
        ),
        pytest.param(
            [
                slice_on("a", G0, name="one", of=2),
                slice_on("a", G0, name="two", of=2),
                slice_("b", G1, allNodes=True),
            ],
            "error: pool a is invalid: duplicate device name g0",
            {"c": ["r=g1"]},
            id="next pool is used after an invalid one",
        ),
        pytest.param(
            [pool_slice("s0", G0, nodeName="a"), pool_slice("s1", G0, nodeName="b")],
            {"c": ["r=g0"]},
            {"c": ["r=g0"]},
            id="duplicate name on another node is ignored",
        ),
        pytest.param(
            [
                COUNTERS,
                pool_slice("s0", partition("g0"), of=3, nodeName="a"),
                pool_slice("s1", partition("g1"), of=3, nodeName="b"),
            ],
            {"c": ["r=g0"]},
            {"c": ["r=g0"]},
            id="counters that name no node count everywhere",
        ),
        pytest.param(
            [
                COUNTERS,
                pool_slice("s0", partition("g0"), of=3, nodeName="a"),
                pool_slice("s1", gpu("g1", takes={"nothing": {"memory": "1"}}), of=3, nodeName="b"),
            ],
            {"c": ["r=g0"]},
            INVALID_POOL,
            id="unknown counters on another node invalidate the pool",
        ),
        pytest.param(
            [
                pool_slice("counters", counters=CARD, of=2, nodeName="b"),
                pool_slice("s0", partition("g0"), nodeName="a"),
            ],
            {"c": ["r=g0"]},
            INVALID_POOL,
            id="counters of another node's slice are not seen",
        ),
    ],
)
@pytest.mark.parametrize("release", ["1.34", "1.36"])
def test_pool_completeness_and_validity_depend_on_release(release, slices, in_1_34, in_1_36):
    objects = [node("a"), node("b"), device_class(), *slices, pod_with_claims("p", "c"), claim("c")]
    assert allocated(*objects, release=release) == (in_1_34 if release == "1.34" else in_1_36)


def test_all_mode_fails_on_incomplete_pool_with_only_counters():
    incomplete_slice = pool_slice("counters", counters=CARD, of=2)
    resource_claim = claim("c", request("r", mode="All"))
    result = allocated(
        node("a"),
        device_class(),
        incomplete_slice,
        slice_on("a", G0),
        pod_with_claims("p", "c"),
        resource_claim,
    )
    assert result == (
        "error: claim default/c, request r: asks for all devices, but resource pool gpu.example.com/p is "
        "currently being updated"
    )


@st.composite
def random_slices(draw):
    """Slices of one or two pools over two nodes, of one or two generations, some of them missing or wrong."""
    slices = []
    slice_counts = {(pool, generation): draw(st.integers(1, 3)) for pool in "pq" for generation in (1, 2)}
    for k in range(draw(st.integers(1, 5))):
        pool, generation = draw(st.sampled_from(["p", "p", "q"])), draw(st.sampled_from([1, 1, 1, 2]))
        pool_fields = {"of": slice_counts[pool, generation], "generation": generation}
        location = draw(st.sampled_from([{"nodeName": "a"}, {"nodeName": "b"}, {"allNodes": True}, {}]))
        if draw(st.integers(0, 3)) == 0:
            names = draw(st.sampled_from([["card"], ["card"], ["other"], ["card", "other"]]))
            counters = {key: {"memory": "4"} for key in names}
            slices.append(slice_(f"s{k}", pool=pool, counters=counters, **pool_fields, **location))
            continue
        names = draw(st.lists(st.sampled_from([f"g{k}", "g0"]), min_size=1, max_size=2, unique=True))
        devices = [draw(st.sampled_from([gpu(name), partition(name)])) for name in names]
        if not location:
            location = {"perDeviceNodeSelection": True}
            places = st.sampled_from([{"nodeName": "a"}, {"allNodes": True}])
            devices = [device | draw(places) for device in devices]
        slices.append(slice_(f"s{k}", *devices, pool=pool, **pool_fields, **location))
    return slices


@pytest.mark.slow
@settings(max_examples=300, deadline=None)
@given(random_slices(), st.sampled_from(["", "DRAPartitionableDevices=false"]))
def test_checker_and_inventory_see_same_devices(slices, gates):
    """The inventory and the checker agree on accessible devices and on incomplete pools."""
    snapshot = cluster(node("a"), node("b"), device_class(), *slices, claim("c"), gates=gates)
    cluster_index = build_cluster(snapshot)
    inventory, published = device_index(cluster_index).inventory, PublishedDevices(snapshot)
    for n, item in enumerate(snapshot.nodes):
        pools = inventory.view(n).pools
        accessible = {d.id for pool in pools for d in pool.devices if d.accessible_from(n)}
        assert accessible == set(published.accessible(item))
        incomplete = {pool.name for pool in published.pools(item) if not pool.complete}
        assert {(pool.driver, pool.name) for pool in pools if pool.incomplete} == incomplete


TAINTED_PARTITION = partition("g0", taints=[("worn", "NoSchedule")])


@pytest.mark.parametrize(
    "release, count, expected",
    [
        pytest.param("1.36.2", 1, "", id="1.36.2 fits one device despite the leak"),
        pytest.param("1.36", 2, "", id="the newest 1.36 has no leak"),
        pytest.param("1.36.2", 2, CANNOT_ALLOCATE, id="1.36.2 cannot fit two devices after the leak"),
        pytest.param("1.34", 2, "", id="1.34 is modelled without the leak"),
    ],
)
def test_1_36_search_leaks_counters_of_tainted_device(release, count, expected):
    slices = [
        slice_on("a", TAINTED_PARTITION, partition("g1"), partition("g2"), of=2),
        slice_("n", pool="a", of=2, counters=CARD),
    ]
    resource_claim = claim("c", request("r", count=count))
    probe = PodProbe(
        node("a"), device_class(), *slices, pod_with_claims("p", "c"), resource_claim, release=release
    )
    result = probe.framework.filter_all(probe.state, probe.pod)
    assert status_text(result.status(0)) == expected
    assert probe.framework.filter_node(probe.state, probe.pod, 0).ok, "the rules permit it"


def test_optimal_plan_is_not_limited_by_leaked_counters():
    """Admissibility does not depend on search order; the greedy plan also replays."""
    slices = [
        slice_on("a", TAINTED_PARTITION, partition("g1"), partition("g2"), of=2),
        slice_("n", pool="a", of=2, counters=CARD),
    ]
    objects = [
        node("a"),
        device_class(),
        *slices,
        pod_with_claims("p", "c"),
        claim("c", request("r", count=2)),
    ]
    optimal, greedy = solve_both(cluster(*objects, release="1.36.2"), SolveOptions(workers=1))
    assert optimal.placed() == {"default/p": "a"}
    assert greedy.placed() == {}
    assert optimal.stats.verified
    assert greedy.stats.verified


def test_search_leaks_counters_of_device_failing_constraint():
    """g0 is chosen. g1 fails the constraint but keeps its counters, so none are left for g2."""
    devices = [
        gpu("g0", numa=0, takes={"card": {"memory": "2"}}),
        partition("g1", numa=1),
        partition("g2", numa=0),
    ]
    slices = [slice_on("a", *devices, of=2), slice_("n", pool="a", of=2, counters=CARD)]
    resource_claim = claim("c", request("r", count=2), match="numa")
    probe = PodProbe(
        node("a"), device_class(), *slices, pod_with_claims("p", "c"), resource_claim, release="1.36.2"
    )
    assert status_text(probe.framework.filter_all(probe.state, probe.pod).status(0)) == CANNOT_ALLOCATE
    assert probe.framework.filter_node(probe.state, probe.pod, 0).ok
