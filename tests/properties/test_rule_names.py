"""A user's rule that reads names sees the real ones, and keeps pods apart even if it rarely reads them."""

from functools import partial

import numpy as np
import pytest
from support.builders.core import cluster, node, pod

import kubestow as ks
from kubestow.encoders.family import Family
from kubestow.framework.build import build_cluster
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


def second_beside_cache(admits):
    """Beside a cache pod and exactly one other pod, a node takes only the pods that `admits` accepts."""

    class Reserved(LocalFilter):
        name = "Reserved"
        codes = (Code.SUCCESS, Code.UNSCHEDULABLE)

        def pre_filter(self, state, i):
            return True

        def filter_nodes(self, data, state, i, nodes):
            return [self.check(self.fork(data, state, i, n)) for n in np.arange(self.cluster.n_nodes)[nodes]]

        def fork(self, data, state, i, n):
            return i, self.cluster.nodes[n].name, set(state.pods_on(n))

        def concerned(self, data):
            return np.ones(len(self.cluster.pods), bool)

        def add(self, fork, j):
            fork[2].add(j)

        def remove(self, fork, j):
            fork[2].discard(j)

        def check(self, fork):
            i, _, others = fork
            pods = self.cluster.pods
            applies = len(others) == 2 and any("cache" in pods[j].labels for j in others)
            return int(applies and not admits(pods[i]))

        def reasons(self, fork, verdict):
            return (f"node(s) had no place for {self.cluster.pods[fork[0]].key}",)

    return ks.constraint(Reserved, Family("Reserved", lambda problem: True, lambda ctx: None))


def cache_and_replicas():
    replicas = [pod(f"web-{suffix}").req(cpu="1") for suffix in ("1", "2", "3", "vip")]
    cache = pod("cache").label(cache="yes").req(cpu="1").on("a")
    return cluster(node("a", cpu="3"), node("b", cpu="0"), cache, *replicas)


@pytest.mark.parametrize("admits", [is_vip, partial(has_suffix, "vip"), Guests().admits])
def test_name_that_is_read_only_in_a_rare_state_counts(admits):
    with second_beside_cache(admits):
        compared = ks.compare(cache_and_replicas(), **OPTIONS)
    assert len(compared.optimal.placed) == len(compared.greedy.placed) == 2
    assert "default/web-vip" in compared.optimal.placed


def test_names_of_nodes_and_in_messages_keep_replicas_together():
    with second_beside_cache(lambda info: "vip" in info.labels):
        indexed = build_cluster(cache_and_replicas())
    assert len({indexed.pods[i].cls for i in indexed.pending}) == 1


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
