"""A custom filter depends on the order of steps, unless its family says otherwise."""

import numpy as np
import pytest
from support.builders.what_if import cluster, node, pod

import kubestow as ks
from kubestow.encoders.build import build_problem
from kubestow.encoders.family import Family
from kubestow.framework.build import build_cluster
from kubestow.framework.definitions.status import Code
from kubestow.framework.plugins.base import FilterPlugin, LocalFilter
from kubestow.solver.decoder.components import relations_of

ZONE = "topology.kubernetes.io/zone"


class NearCache(FilterPlugin):
    """Lets a pod of `web` run only beside a pod of `cache`."""

    name = "NearCache"
    codes = (Code.SUCCESS, Code.UNSCHEDULABLE)

    def _app(self, i):
        return self.cluster.pods[i].labels["app"]

    def pre_filter(self, state, i):
        return True if self._app(i) == "web" else None

    def filter_all(self, data, state, i):
        return np.array([self.check(state.pods_on(n)) for n in range(self.cluster.n_nodes)], np.uint8)

    def fork(self, data, state, i, n):
        return set(state.pods_on(n))

    def concerned(self, data):
        return np.array([self._app(j) == "cache" for j in range(len(self.cluster.pods))])

    def add(self, fork, j):
        fork.add(j)

    def remove(self, fork, j):
        fork.discard(j)

    def check(self, fork):
        return int(not any(self._app(j) == "cache" for j in fork))

    def reasons(self, fork, verdict):
        return ("node(s) had no cache",)


class LocalNearCache(NearCache, LocalFilter):
    def filter_nodes(self, data, state, i, nodes):
        return self.filter_all(data, state, i)[nodes]


def empty_family(**hooks):
    return Family("NearCache", lambda problem: True, lambda ctx: None, **hooks)


@pytest.mark.parametrize("position", range(3))
@pytest.mark.parametrize("plugin", [NearCache, LocalNearCache])
def test_empty_encoder_gives_no_false_bound(plugin, position):
    rule = {"maxSkew": 1, "topologyKey": "kubernetes.io/hostname", "whenUnsatisfiable": "DoNotSchedule"}
    rule["labelSelector"] = {"matchLabels": {"app": "web"}}
    web = pod("web", priority=10, nodeSelector={ZONE: "ssd"}, topologySpreadConstraints=[rule])
    nodes = [node(f"n{k}", "ssd") if k == position else node(f"n{k}", cpu="64") for k in range(3)]
    with ks.constraint(plugin, empty_family()):
        plan = ks.solve(cluster(*nodes, web, pod("cache", labels={"app": "cache"})), work_limit=2).to_dict()
    assert (plan["tiers"][0]["value"], plan["tiers"][0]["bound"]) == (1, 1)


@pytest.mark.parametrize(
    "plugin, hooks, sizes",
    [
        (NearCache, {}, [2]),
        (LocalNearCache, {}, [1, 1]),
        (NearCache, {"order_sensitive": lambda problem: ()}, []),
    ],
)
def test_default_relates_the_pods_that_the_filter_can_see(plugin, hooks, sizes):
    objects = [each for zone in "ab" for each in (node(zone, zone), pod(zone, nodeSelector={ZONE: zone}))]
    with ks.constraint(plugin, empty_family(**hooks)):
        relations = relations_of(build_problem(build_cluster(cluster(*objects))))
    assert [len(component.classes) for component in relations.components] == sizes
