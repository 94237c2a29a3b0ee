"""Work that pods share does not change their root causes."""

from itertools import product

import pytest
from support.builders import what_if
from support.generators.devices import tiny_devices
from support.generators.rounds import tiny
from support.generators.volumes import tiny_volumes

from kubestow.diagnosis.causes.grouping import root_causes
from kubestow.diagnosis.causes.lift import NOTHING, Lift
from kubestow.diagnosis.causes.pod_filters import filters_of
from kubestow.diagnosis.causes.retry import Retry
from kubestow.diagnosis.causes.root_cause import root_cause
from kubestow.framework.build import build_cluster
from kubestow.framework.state.state import State


@pytest.mark.parametrize("family", [tiny, tiny_devices, tiny_volumes])
def test_causes_of_all_pods_equal_those_found_with_empty_caches(family):
    for snapshot in map(family, range(12)):
        cluster = build_cluster(snapshot)
        for i, cause in root_causes(State.initial(cluster), cluster.pending).items():
            fresh = build_cluster(snapshot)
            assert cause == root_cause(fresh, State.initial(fresh), i)


LIFTS = (
    NOTHING,
    Lift(min_domains=True),
    Lift(filters=frozenset({"NodeResourcesFit"})),
    Lift(filters=frozenset({"TaintToleration", "NodeAffinity", "VolumeBinding"})),
)


@pytest.mark.parametrize("family", [tiny, tiny_devices, tiny_volumes])
def test_filters_of_a_retry_equal_the_plugins_verdicts_for_each_state_and_lift(family):
    for snapshot in map(family, range(12)):
        cluster = build_cluster(snapshot)
        retry = Retry(State.initial(cluster))
        states = retry.state, retry.without(frozenset(cluster.bound))
        for i, state, lift in product(cluster.pending, states, LIFTS):
            if (own := filters_of(state, i, lift=lift)) is None:
                assert retry.filters(i, state, lift) is None
                continue
            nodes = own.suitable
            for plugin in (*own.permanent, *own.transient):
                nodes = own.passing(plugin, nodes)
            assert retry.filters(i, state, lift).feasible().tolist() == nodes.tolist()


def test_lifting_min_domains_does_not_reuse_the_verdicts_of_the_hard_constraint():
    spread = {
        "maxSkew": 1,
        "minDomains": 2,
        "topologyKey": "kubernetes.io/hostname",
        "whenUnsatisfiable": "DoNotSchedule",
        "labelSelector": {"matchLabels": {"app": "web"}},
    }
    running = what_if.pod("old", on="a")
    waiting = what_if.pod("new", topologySpreadConstraints=[spread])
    indexed = build_cluster(what_if.cluster(what_if.node("a"), running, waiting))
    retry, [i] = Retry(State.initial(indexed)), indexed.pending
    assert [retry.fits(i, lift) for lift in (NOTHING, Lift(min_domains=True), NOTHING)] == [
        False,
        True,
        False,
    ]
