"""A user's rule that reads names sees the real ones, and keeps pods apart even if it rarely reads them."""

from copy import copy
from functools import partial
from operator import attrgetter

import numpy as np
import pytest
from support.builders.core import cluster, node, pod

import kubestow as ks
from kubestow.encoders.family import Family
from kubestow.framework.build import build_cluster
from kubestow.framework.classes import plugin_keys
from kubestow.framework.definitions.status import Code
from kubestow.framework.plugins.base import LocalFilter, StaticFilter

OPTIONS = {"work_limit": 5, "workers": 1}


def is_vip(info):
    return info.key.endswith("vip")


def has_suffix(suffix, info):
    return info.pod.metadata.name.endswith(suffix)


class Guests:
    def admits(self, info):
        return self._is_listed(info)

    def _is_listed(self, info):
        return info.pod.name.endswith("vip")


def second_beside_cache(admits, find=lambda plugin, state, i: plugin.cluster.pods[i]):
    """Beside a cache pod and exactly one other pod, a node takes only the pods that `admits` accepts."""

    class Reserved(LocalFilter):
        name = "Reserved"
        codes = (Code.SUCCESS, Code.UNSCHEDULABLE)

        def pre_filter(self, state, i):
            return True

        def filter_nodes(self, data, state, i, nodes):
            return [self.check(self.fork(data, state, i, n)) for n in np.arange(self.cluster.n_nodes)[nodes]]

        def fork(self, data, state, i, n):
            return i, self.cluster.nodes[n].name, set(state.pods_on(n)), state

        def concerned(self, data):
            return np.ones(len(self.cluster.pods), bool)

        def add(self, fork, j):
            fork[2].add(j)

        def remove(self, fork, j):
            fork[2].discard(j)

        def check(self, fork):
            i, _, others, state = fork
            pods = self.cluster.pods
            applies = len(others) == 2 and any("cache" in pods[j].labels for j in others)
            return int(applies and not admits(find(self, state, i)))

        def reasons(self, fork, verdict):
            return (f"node(s) had no place for {self.cluster.pods[fork[0]].key}",)

    return ks.constraint(Reserved, Family("Reserved", lambda problem: True, lambda ctx: None))


def cache_and_replicas():
    replicas = [pod(f"web-{suffix}").req(cpu="1") for suffix in ("1", "2", "3", "vip")]
    cache = pod("cache").label(cache="yes").req(cpu="1").on("a")
    return cluster(node("a", cpu="3"), node("b", cpu="0"), cache, *replicas)


KEY = attrgetter("key")


def is_vip_despite_errors(info):
    try:
        return KEY(info).endswith("vip")
    except BaseException:
        return False


def check_vip_is_second(**options):
    solved = ks.solve(cache_and_replicas(), **options or OPTIONS)
    assert (len(solved.placed), solved.proven) == (2, True)
    assert "default/web-vip" in solved.placed
    assert ks.check(solved).holds


@pytest.mark.parametrize(
    "admits",
    [
        is_vip,
        partial(has_suffix, "vip"),
        Guests().admits,
        is_vip_despite_errors,
        lambda info: "vip" in f"{info.pod}",
        lambda info: "vip" in info.pod.metadata.__dict__["name"],
        lambda info: "vip" in dict(info.pod.metadata)["name"],
        lambda info: "vip" in KEY(copy(info)),
        lambda info: cache_and_replicas().pods[-1].metadata == info.pod.metadata,
    ],
)
def test_name_that_is_read_only_in_a_rare_state_counts(admits):
    with second_beside_cache(admits):
        check_vip_is_second()
        assert len(ks.greedy(cache_and_replicas()).placed) == 2


@pytest.mark.parametrize(
    "find",
    [
        lambda plugin, state, i: is_vip(state.cluster.pods[i]),
        lambda plugin, state, i: is_vip(plugin.cluster.snapshot.pods[i]),
        lambda plugin, state, i: plugin.cluster.pending[-1] == i,
        lambda plugin, state, i: plugin.cluster.memo(i, lambda: is_vip(plugin.cluster.pods[i])),
    ],
)
def test_replicas_part_however_a_rule_reaches_them(find):
    with second_beside_cache(bool, find):
        check_vip_is_second()


@pytest.mark.parametrize("engine", ["local", pytest.param("dask", marks=pytest.mark.slow)])
def test_read_that_only_the_search_makes_splits_the_classes(engine):
    """Greedy fills each node with one large pod, so it never reaches the rare state."""
    objects = []
    for name in "ab":
        pods = [pod(f"{name}-large").req(cpu="2"), *(pod(f"{name}-{k}").req(cpu="1") for k in (1, 2, "vip"))]
        cache = pod(f"cache-{name}").label(cache="yes").req(cpu="1").on(name)
        objects += [node(name, cpu="3").label(pool=name), cache, *(each.select(pool=name) for each in pods)]
    with second_beside_cache(is_vip_despite_errors):
        solved = ks.solve(cluster(*objects), engine=engine, workers=2)
    assert (len(solved.placed), solved.proven) == (4, True)


def test_round_view_judges_each_replica_by_its_name():
    with second_beside_cache(is_vip_despite_errors):
        view = ks.RoundView(cache_and_replicas())
        first, *others = view.pending
        view.bind(first, view.feasible(first)[0])
        assert [bool(view.feasible(each)) for each in others] == [False, False, True]


def test_drain_follows_a_rule_that_reads_a_name():
    replicas = [pod(f"db-{k}").req(cpu="1").owned("StatefulSet/db").on("b") for k in ("vip", 1)]
    cache = pod("cache").label(cache="yes").req(cpu="1").on("a")
    with second_beside_cache(is_vip_despite_errors):
        drained = ks.drain(
            cluster(node("a", cpu="3"), node("b", cpu="2"), cache, *replicas), ["b"], workers=1
        )
        assert ks.check(drained).holds
    assert drained.to_dict()["verdict"] == "possible"


class OwnNode(StaticFilter):
    """A pod runs only on the node that is labelled with its name."""

    name = "OwnNode"

    def verdicts(self, i):
        name = self.cluster.pods[i].pod.name
        return np.array([item.metadata.labels.get("owner") != name for item in self.cluster.nodes])

    def explain(self, i, n, verdict):
        return ("node(s) belonged to another pod",)


@pytest.mark.parametrize("cpu, is_possible", [("1", True), ("0", False)])
def test_drain_shows_a_rule_the_name_that_a_replacement_keeps(cpu, is_possible):
    replicas = [pod(f"db-{k}").req(cpu="1").owned("StatefulSet/db").on("a") for k in range(2)]
    targets = [node("b", cpu="2").label(owner="db-1"), node("c", cpu=cpu).label(owner="db-0")]
    with ks.constraint(OwnNode):
        drained = ks.drain(cluster(node("a", cpu="2"), *targets, *replicas), ["a"], workers=1)
        assert ks.check(drained).holds
    assert drained.to_dict()["verdict"] == ("possible" if is_possible else "impossible")


def test_static_filter_in_a_large_round_is_asked_about_each_pending_pod(monkeypatch):
    class VipOnly(OwnNode):
        def verdicts(self, i):
            info = self.cluster.pods[i]
            return "cache" not in info.labels and not is_vip_despite_errors(info)

    monkeypatch.setattr(plugin_keys, "_MAX_RUNNING_PAIRS", 0)
    with ks.constraint(VipOnly):
        assert [info.cls for info in build_cluster(cache_and_replicas()).pods] == [0, 1, 1, 1, 2]
