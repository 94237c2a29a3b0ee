"""A change of a live cluster invalidates exactly the caches that depend on it."""

import pickle
from datetime import timedelta

import pytest
from support.builders.core import cluster, node, pod

from kubestow.framework.build import build_cluster, classify
from kubestow.framework.cycle.importance import importance_of
from kubestow.framework.cycle.runtime import framework_for
from kubestow.framework.index.caches import Dependency, cached
from kubestow.framework.index.node_selection import required_mask
from kubestow.framework.rules.tolerations import tolerated_mask
from kubestow.framework.volumes.pod_volumes import volume_counts
from kubestow.simulation.live_cluster import LiveCluster


def live_cluster():
    live = LiveCluster(cluster(node("a"), node("b"), pod("p"), pod("q")))
    classify(live)
    return live


def built(builder):
    return cluster(builder).nodes[0]


def add_node(live):
    live.set_nodes((*live.nodes, built(node("c"))))


def label_node(live):
    live.change_nodes({0: built(node("a", zone="z1"))})


def taint_node(live):
    live.change_nodes({0: built(node("a").taint("dedicated"))})


def add_pod(live):
    assert live.grow([0])


def start_pod(live):
    live.pods[0].start = live.pods[1].start + timedelta(seconds=1)
    live.forget_starts()


CHANGES = {
    add_node: Dependency.NODES | Dependency.TAINTS,
    label_node: Dependency.NODES | Dependency.TAINTS,
    taint_node: Dependency.TAINTS,
    add_pod: Dependency.PODS,
    start_pod: Dependency.START_TIMES,
}


@pytest.mark.parametrize("change", CHANGES)
@pytest.mark.parametrize("dependency", Dependency.__members__.values(), ids=Dependency.__members__)
def test_change_invalidates_only_dependent_caches(dependency, change):
    single = cached(dependency)(lambda cluster: object())
    keyed = cached(dependency)(lambda cluster, key: object())
    live = live_cluster()
    single_before, keyed_before = single(live), keyed(live, 1)
    assert keyed(live, 2) is not keyed_before
    change(live)
    survives = not dependency & CHANGES[change]
    assert (single(live) is single_before) == survives
    assert (keyed(live, 1) is keyed_before) == survives


@pytest.mark.parametrize(
    "change, read, before, after",
    [
        (add_node, lambda live: live.name_ranks, [0, 1], [0, 1, 2]),
        (add_node, lambda live: live.cordoned, [False] * 2, [False] * 3),
        (add_node, lambda live: tolerated_mask(live, ()), [True] * 2, [True] * 3),
        (
            label_node,
            lambda live: required_mask(live, {"topology.kubernetes.io/zone": "z1"}, None),
            [False, False],
            [True, False],
        ),
        (taint_node, lambda live: tolerated_mask(live, ()), [True, True], [False, True]),
        (taint_node, lambda live: framework_for(live, 0).static_mask(0), [True, True], [False, True]),
        (add_pod, volume_counts, [0, 0], [0, 0, 0]),
        (add_pod, lambda live: live.guards < 0, [True] * 2, [True] * 3),
        (add_pod, lambda live: importance_of(live).ranks, [1, 1], [1, 1, 1]),
        (start_pod, lambda live: importance_of(live).ranks, [1, 1], [2, 1]),
    ],
)
def test_cached_value_follows_change(change, read, before, after):
    live = live_cluster()
    assert read(live).tolist() == before
    change(live)
    assert read(live).tolist() == after


def test_change_of_fork_keeps_original_caches():
    live = live_cluster()
    mask = tolerated_mask(live, ())
    fork = live.fork()
    add_node(fork)
    assert len(tolerated_mask(fork, ())) == 3
    assert tolerated_mask(live, ()) is mask


def test_plugin_memo_is_cached_until_the_structure_changes():
    live = live_cluster()
    value = live.memo("key", object)
    assert live.memo("key", object) is value
    taint_node(live)
    assert live.memo("key", object) is not value


def test_caches_survive_pickling():
    original = build_cluster(cluster(node("a"), pod("p")))
    tolerated_mask(original, ())
    restored = pickle.loads(pickle.dumps(original.caches))
    assert restored[tolerated_mask][((),)].tolist() == [True]
