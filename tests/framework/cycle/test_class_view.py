"""Cycles that use cached class views give the same results as uncached cycles.

A class is a set of pods that every plugin treats alike, and its *view* caches its filter and score results on
every node. A cycle that picks its node from a view is *brief*: it records neither feasible nodes nor scores
until `fill_in_details` is called.
"""

from random import Random

import numpy as np
import pytest
from support.builders.core import cluster, node, pod
from support.builders.devices import device_class, gpu, slice_on
from support.generators.rounds import Size, generate
from support.paths import DATA

from kubestow.framework.build import build_cluster
from kubestow.framework.cycle import load_cache
from kubestow.framework.cycle.class_view import _BYTES_PER_NODE, ClassViews
from kubestow.framework.cycle.cycle import apply, fill_in_details, find_node, schedule_one
from kubestow.framework.cycle.load_cache import LoadCache
from kubestow.framework.cycle.pdb_tracker import PdbTracker
from kubestow.framework.cycle.runtime import Framework, framework_for
from kubestow.framework.definitions.status import Code, Status
from kubestow.framework.state.dirty_nodes import NEVER, DirtyNodes
from kubestow.framework.state.state import State
from kubestow.instances.manifests import load_snapshot

# The recorded families that exercise resource, spread and pod affinity scores.
FAMILIES = ("a-resources", "d-spreadscore", "e-podaffinity", "h-mixed")
INSTANCES = [
    path for name in FAMILIES for path in sorted(DATA.glob(f"conformance/{name}/*.instance.json.gz"))
]
MANY_NODES = Size(nodes=(20, 40), running=(30, 60), pending=(10, 20), apps=3, cores=6)


def uncached_result(cluster_index, state, i, within=None):
    """Return the chosen node (or None), feasible nodes and total scores, computed without caches.

    `within` is a mask of the nodes that pod i may use; None allows all.
    """
    framework, state = Framework(cluster_index, cluster_index.profile(i)), state.copy()
    nominated_node = state.nominated.get(i)
    try_nominated = nominated_node is not None and (within is None or within[nominated_node])
    if try_nominated and framework.filter_nominated(state, i, nominated_node).ok:
        return nominated_node, [nominated_node], {}
    result = framework.filter_all(state, i, nominated=True)
    if result.error(within):
        return None, [], {}
    feasible = [n for n in result.feasible.tolist() if within is None or within[n]]
    if len(feasible) < 2:
        return (feasible or [None])[0], feasible, {}
    scores = framework.score(state, i, np.array(feasible, dtype=np.int64))
    if isinstance(scores, Status):
        return None, feasible, {}
    totals = dict(zip(feasible, sum(scores.values()).tolist(), strict=True))
    best = min(totals, key=lambda n: (-totals[n], cluster_index.node_names[n]))
    return best, feasible, totals


def cached_result(cluster_index, state, i, within=None):
    """Return the values of `uncached_result`, computed by a scheduling cycle."""
    framework = framework_for(cluster_index, i)
    cycle = find_node(framework, state, i, within)
    feasible_in_view = None
    if cycle.brief:
        assert not len(cycle.feasible)
        view, nodes = framework.view_with_devices(state, i, within) or (
            framework.class_view(state, i),
            within,
        )
        feasible_in_view = framework.feasible_nodes(view, state, i, nodes).tolist()
    fill_in_details(framework, state, cycle)
    assert not cycle.brief
    feasible = cycle.feasible.tolist()
    assert feasible_in_view in (None, feasible)
    totals = dict(zip(feasible, cycle.totals.tolist(), strict=True)) if cycle.scores else {}
    return (cycle.node if cycle.outcome == "bound" else None), feasible, totals


@pytest.mark.parametrize("path", INSTANCES, ids=lambda path: f"{path.parent.name}/{path.name[:3]}")
def test_cached_cycles_match_uncached_on_recorded_instance(path):
    cluster_index = build_cluster(load_snapshot([path]))
    state, pdb_tracker = State.initial(cluster_index, nominations=True), PdbTracker(cluster_index)
    for i in cluster_index.pending:
        assert cached_result(cluster_index, state, i) == uncached_result(cluster_index, state, i)
        apply(state, schedule_one(framework_for(cluster_index, i), state, i, pdb_tracker), pdb_tracker)


@pytest.mark.parametrize("seed", range(15))
def test_cached_cycles_match_uncached_after_random_changes(seed):
    rng = Random(seed)
    cluster_index = build_cluster(generate(rng, MANY_NODES, f"wide-{seed}"))
    state = State.initial(cluster_index, nominations=True)
    pending_pods = list(cluster_index.pending)
    compared = 0
    for _ in range(60):
        i = rng.choice(cluster_index.pending)
        if state.node_of[i] < 0:
            within = np.array([rng.random() < 0.5 for _ in range(cluster_index.n_nodes)])
            within = rng.choice((None, within))
            cached = cached_result(cluster_index, state, i, within)
            assert cached == uncached_result(cluster_index, state, i, within)
            compared += 1
        j = rng.randrange(len(cluster_index.pods))
        match rng.choice(("move", "move", "mark", "nominate", "copy")):
            case "move" if state.node_of[j] >= 0:
                state.remove(j)
            case "move":
                state.withdraw_nomination(j)
                state.place(j, rng.randrange(cluster_index.n_nodes))
            case "mark" if state.node_of[j] >= 0:
                state.mark_terminating(j)
            case "nominate":
                k = rng.choice(pending_pods)
                if state.node_of[k] < 0:
                    state.nominate(k, rng.randrange(cluster_index.n_nodes))
            case "copy":
                state = state.copy()
    assert compared


def test_cached_cycles_match_uncached_beyond_64_bits():
    nodes = [node(f"n{k}", memory=str(2**62 + k), cpu="64") for k in range(6)]
    cluster_index = build_cluster(cluster(nodes, pod("p").req(cpu="1", memory=str(2**58)).times(12)))
    assert cluster_index.dtype is object
    state = State.initial(cluster_index)
    for i in cluster_index.pending:
        node_of, feasible, totals = cached_result(cluster_index, state, i)
        assert (node_of, feasible, totals) == uncached_result(cluster_index, state, i)
        state.place(i, node_of)
    assert state.pod_count.tolist() == [2] * 6


def test_node_preferences_are_normalised_over_feasible_nodes():
    """A preferred term and a soft taint each apply to only some of the feasible nodes."""
    preference = {"weight": 7, "preference": {"matchExpressions": [{"key": "tier", "operator": "Exists"}]}}

    def prefer(doc):
        doc["spec"]["affinity"] = {
            "nodeAffinity": {"preferredDuringSchedulingIgnoredDuringExecution": [preference]}
        }

    nodes = [
        node("a", cpu="1").label(tier="x"),
        node("b", cpu="3").taint("slow", effect="PreferNoSchedule"),
        node("c", cpu="3"),
        node("d", cpu="2").label(tier="y").taint("slow", effect="PreferNoSchedule"),
    ]
    cluster_index = build_cluster(cluster(nodes, pod("p").req(cpu="1").changed(prefer).times(9)))
    state = State.initial(cluster_index)
    chosen_nodes = []
    for i in cluster_index.pending:
        result = cached_result(cluster_index, state, i)
        assert result == uncached_result(cluster_index, state, i)
        chosen_nodes.append(result[0])
        state.place(i, result[0])
    assert sorted(cluster_index.node_names[n] for n in chosen_nodes) == list("abbbcccdd")  # one pod per CPU


def test_class_views_respect_memory_limit():
    """The 20 pods are 20 classes, but the limit holds only 8 views."""
    cluster_index = build_cluster(cluster(node("a"), [pod(f"p{k}").req(cpu=f"{k + 1}m") for k in range(20)]))
    state = State.initial(cluster_index)
    bytes_per_view = _BYTES_PER_NODE * cluster_index.n_nodes
    views = ClassViews([], cluster_index.profile(0), cluster_index.name_ranks, max_bytes=8 * bytes_per_view)
    for i in cluster_index.pending * 2:
        cycle_state = framework_for(cluster_index, i).pre_filter(state, i)
        view = views.of(cluster_index.pods[i].cls, cycle_state, state)
        [node_is_feasible] = view.passing_mask
        assert node_is_feasible
    assert len(views) == 8


def test_dirty_nodes_lists_changes_since_moment():
    log = DirtyNodes()
    start = log.moment
    log.record(3)
    log.record(5)
    between = log.moment
    log.record(3)
    assert log.since(start) == [3, 5, 3]
    assert log.since(between) == [3]
    assert log.since(log.moment) == []


def test_dirty_nodes_returns_none_for_discarded_moment():
    log = DirtyNodes()
    start = log.moment
    for n in range(10_000):
        log.record(n)
    assert log.since(start) is None
    assert DirtyNodes().since(start) is None
    assert log.since(NEVER) is None


def test_completing_brief_cycle_fills_in_filter_codes():
    cluster_index = build_cluster(
        cluster(node("a"), node("b", cpu="1"), node("c").cordoned(), pod("p").req(cpu="2"))
    )
    state = State.initial(cluster_index)
    [i] = cluster_index.pending
    framework = framework_for(cluster_index, i)
    cycle = find_node(framework, state, i)
    assert (cycle.brief, cycle.result, cycle.scores) == (True, None, {})
    fill_in_details(framework, state, cycle)
    # Preemption helps neither on b, which is smaller than the pod, nor on the cordoned c.
    assert cycle.result.codes.tolist() == [Code.SUCCESS, Code.UNRESOLVABLE, Code.UNRESOLVABLE]


class TestLoadCache:
    """Results are cached by a node's load: its allocatable and requested resources. Nodes a and b match."""

    def setup_method(self):
        nodes = [node("a", cpu="4"), node("b", cpu="4"), node("c", cpu="8")]
        self.cluster_index = build_cluster(cluster(nodes, pod("p").req(cpu="1").times(4)))
        self.state = State.initial(self.cluster_index)
        self.loads = LoadCache()
        self.queries = []

    def compute(self, nodes):
        """Compute results from the nodes' requested resources, and record the query."""
        self.queries.append(nodes.tolist())
        requested = self.state.requested[0, nodes]
        return requested < 2000, self.cluster_index.allocatable[0, nodes] - requested

    def lookup_queries(self, *nodes, cls=0):
        """Look the nodes up in the cache, check the scores, and return the queries that this caused."""
        cached_points = self.loads.points(cls, self.state, nodes, self.compute)
        passes, points = self.compute(np.array(nodes))
        self.queries.pop()  # the call above is the test's own, not the cache's
        assert cached_points == [
            total if passed else None for passed, total in zip(passes.tolist(), points.tolist(), strict=True)
        ]
        queries, self.queries = self.queries, []
        return queries

    def test_known_load_is_served_from_cache(self):
        assert self.lookup_queries(0) == [[0]]
        assert self.lookup_queries(0, 1) == []  # b has the same load as a
        self.state.place(0, 0)
        assert self.lookup_queries(0, 1, 2) == [[0, 2]]
        self.state.place(1, 1)
        assert self.lookup_queries(0, 1, 2) == []
        self.state.remove(0)
        assert self.lookup_queries(0) == []

    def test_load_cache_is_separate_per_class(self):
        self.lookup_queries(0)
        assert self.lookup_queries(0, cls=1) == [[0]]

    def test_full_load_cache_is_cleared(self, monkeypatch):
        monkeypatch.setattr(load_cache, "_MAX_ENTRIES", 2)
        self.lookup_queries(0, 2)
        self.state.place(0, 0)
        assert self.lookup_queries(0, 1) == [[0, 1]]
        assert len(self.loads) == 2


def test_fit_is_not_cached_by_load_for_device_backed_resource():
    gpu_pod = pod("p").req(cpu="1", **{"example.com/gpu": "1"})
    serving_class = device_class("gpu", serves="example.com/gpu")
    cluster_index = build_cluster(cluster(node("a"), slice_on("a", gpu("gpu-0")), serving_class, gpu_pod))
    [i] = cluster_index.pending
    filters = framework_for(cluster_index, i).pre_filter(State.initial(cluster_index), i).active_filters
    [(plugin, data)] = [(plugin, data) for plugin, data in filters if plugin.name == "NodeResourcesFit"]
    assert not plugin.depends_only_on_load(data)
