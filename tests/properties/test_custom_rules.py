"""A user's filter or tier may read any field of a pod or node, and the plan is still optimal.

The reference is the exhaustive search, on a cluster in which each pod is a class of its own.
"""

from dataclasses import replace
from datetime import UTC, datetime
from random import Random

import numpy as np
import pytest
from support.assertions.plans import OPTIONS, solve_and_replay
from support.builders.core import cluster, node, pod
from support.generators.variants import without_default_limits
from support.oracle.exhaustive import _Enumeration
from support.runners.search_params import cp_sat_not_first, set_search_parameters
from support.sweeps import seeds

import kubestow as ks
from kubestow.encoders.build import build_problem
from kubestow.encoders.family import Family
from kubestow.framework import build
from kubestow.framework.build import build_cluster
from kubestow.framework.definitions.status import Code
from kubestow.framework.plugins.base import LocalFilter, ScorePlugin, StaticFilter
from kubestow.models.kubernetes.meta import OwnerReference
from kubestow.outcomes.replay import ReplayFailure, replay
from kubestow.solver.api import solve

EARLY, LATE = datetime(2026, 1, 1, tzinfo=UTC), datetime(2026, 1, 2, tzinfo=UTC)
JOB = OwnerReference(api_version="batch/v1", kind="Job", name="nightly", controller=True)


def with_field(item, path, value):
    name, _, rest = path.partition(".")
    return item.model_copy(update={name: with_field(getattr(item, name), rest, value) if rest else value})


def with_limits(item):
    [container] = item.spec.containers
    limited = with_field(container, "resources.limits", container.resources.requests)
    return with_field(item, "spec.containers", (limited,))


def by_field(path, value):
    def read(item):
        for name in path.split("."):
            item = getattr(item, name)
        return item == value

    return lambda item: with_field(item, path, value), lambda cluster, i: read(cluster.pods[i].pod)


WEIGHTS = np.array([1, 0, 0, 1, 0, 1, 1, 0])
CACHED_MARKS = {}


def cached_mark(cluster, i):
    if i not in CACHED_MARKS:
        CACHED_MARKS[i] = cluster.pods[i].pod.metadata.uid == "marked"
    return CACHED_MARKS[i]


# Rules that tell replicas apart without reading a field.
INDEX_RULES = {
    "parity": (lambda item: item, lambda c, i: i % 2 == 0),
    "table": (lambda item: item, lambda c, i: bool(WEIGHTS[i])),
    "set": (lambda item: item, lambda c, i: i in {1, 3}),
    "index field": (lambda item: item, lambda c, i: c.pods[i].index != 2),
    "global cache": (lambda item: with_field(item, "metadata.uid", "marked"), cached_mark),
}
# name -> (a function that marks a pod, and a user's test for that mark)
POD_FIELDS = {
    "owners": by_field("metadata.owner_references", (JOB,)),
    "uid": by_field("metadata.uid", "marked"),
    "grace": by_field("spec.termination_grace_period_seconds", 600),
    "restart": by_field("spec.restart_policy", "Never"),
    "deadline": by_field("spec.active_deadline_seconds", 60),
    "priority class": by_field("spec.priority_class_name", "batch"),
    "host users": by_field("spec.host_users", False),
    "status": by_field("status.start_time", EARLY),
    "limits": (with_limits, lambda c, i: bool(c.pods[i].pod.spec.containers[0].resources.limits)),
    "created": (
        lambda item: with_field(item, "metadata.creation_timestamp", LATE),
        lambda c, i: c.pods[i].created == LATE,
    ),
    "key": (lambda item: item, lambda c, i: c.pods[i].key[-1] in "024"),
    "name": (lambda item: item, lambda c, i: c.pods[i].pod.metadata.name[-1] in "13"),
    "index by name": (lambda item: item, lambda c, i: i == c.pod_index["default/new-1"]),
    "snapshot": (lambda item: item, lambda c, i: c.snapshot.pods[i].name[-1] in "12"),
    "whole pod": (lambda item: item, lambda c, i: "-2'" in str(c.pods[i].pod)),
    "dump": (lambda item: item, lambda c, i: c.pods[i].pod.model_dump()["metadata"]["name"][-1] == "0"),
    **INDEX_RULES,
}
NODE_FIELDS = {
    "metadata.annotations": {"feed": "grid"},
    "metadata.uid": "marked",
    "metadata.creation_timestamp": LATE,
    "spec.provider_id": "spot://1",
}


class Rule:
    """A random round of replicas, some of which are marked in one field; so are some nodes."""

    def __init__(self, seed, pod_field):
        rng = Random(f"{pod_field}/{seed}")
        mark, self.is_marked = POD_FIELDS[pod_field]
        self._node_path, self._node_value = rng.choice(list(NODE_FIELDS.items()))
        nodes = [node(f"n{k}", cpu="2") for k in range(rng.choice((2, 3)))]
        running = [pod(f"old-{k}").req(cpu="1").on(f"n{k // 2}") for k in range(rng.choice((0, 2, 3)))]
        pending = [pod(f"new-{k}").req(cpu="1").priority(10) for k in range(rng.choice((3, 4, 5)))]
        plain = without_default_limits(cluster(*nodes, *running, *pending))  # a UID would protect a pod
        self.snapshot = replace(
            plain,
            pods=tuple(mark(item) if rng.random() < 0.6 else item for item in plain.pods),
            nodes=tuple(
                with_field(item, self._node_path, self._node_value) if k == 1 or rng.random() < 0.5 else item
                for k, item in enumerate(plain.nodes)
            ),
        )
        self._uses_node_index = pod_field in INDEX_RULES and rng.random() < 0.5
        CACHED_MARKS.clear()

    def nodes(self, cluster):
        if self._uses_node_index:
            return np.arange(cluster.n_nodes) % 2 == 1
        part, name = self._node_path.split(".")
        return np.array([getattr(getattr(item, part), name) == self._node_value for item in cluster.nodes])


def static_filter(rule):
    """No marked pod goes to a marked node."""

    class Barred(StaticFilter):
        name = "Barred"

        def verdicts(self, i):
            return rule.nodes(self.cluster) & rule.is_marked(self.cluster, i)

        def explain(self, i, n, verdict):
            return ("node(s) were barred",)

    return ks.constraint(Barred)


def local_filter(rule):
    """A marked node takes no marked pod beside another. The mark is read only beside other pods."""

    class Apart(LocalFilter):
        name = "Apart"
        codes = (Code.SUCCESS, Code.UNSCHEDULABLE)

        def pre_filter(self, state, i):
            return rule.nodes(self.cluster)

        def filter_nodes(self, data, state, i, nodes):
            return [self.check(self.fork(data, state, i, n)) for n in np.arange(len(data))[nodes]]

        def fork(self, data, state, i, n):
            return data[n], i, set(state.pods_on(n))

        def concerned(self, data):
            return np.ones(len(self.cluster.pods), bool)

        def add(self, fork, j):
            fork[2].add(j)

        def remove(self, fork, j):
            fork[2].discard(j)

        def check(self, fork):
            applies, i, others = fork
            has_marked = applies and any(rule.is_marked(self.cluster, j) for j in others)
            return int(has_marked and rule.is_marked(self.cluster, i))

        def reasons(self, fork, verdict):
            return ("node(s) had a marked pod",)

    def encode(ctx):
        cluster = ctx.problem.cluster
        marked = [each for each in ctx.problem.classes if rule.is_marked(cluster, each.pod)]
        for n in np.flatnonzero(rule.nodes(cluster)):
            ctx.at_most(ctx.placed(marked, [n]), 1)

    return ks.constraint(Apart, Family("Apart", lambda problem: True, encode))


def tier_value(rule, cluster, placed, evicted):
    nodes = rule.nodes(cluster)
    on_marked_nodes = sum(bool(nodes[n]) and rule.is_marked(cluster, i) for i, n in placed.items())
    return on_marked_nodes + sum(rule.is_marked(cluster, i) for i in evicted)


def tier(rule):
    """The most marked pods on marked nodes, and among the victims."""

    def encode(ctx):
        problem = ctx.problem
        classes = [each for each in problem.classes if rule.is_marked(problem.cluster, each.pod)]
        victims = [each for each in problem.victims if rule.is_marked(problem.cluster, each.pod)]
        return ctx.placed(classes, np.flatnonzero(rule.nodes(problem.cluster))).extend(ctx.evicted(victims))

    return ks.tier("marked", "max", lambda *plan: tier_value(rule, *plan), encode)


def best_vector(rule, monkeypatch, *, has_tier):
    """Return the best costs of the placements, the evictions and, if there is one, the tier."""
    vectors = [(0, 0, 0)]

    class Search(_Enumeration):
        def _record_plan(self):
            value = tier_value(rule, self.cluster, self.placed, self._evicted()) if has_tier else 0
            vectors.append((-len(self.placed), len(self._evicted()), -value))

    with monkeypatch.context() as patch:
        patch.setattr(build, "plugin_keys", lambda cluster: list(range(len(cluster.pods))))
        Search(build_cluster(rule.snapshot)).visit()
    return min(vectors)


@pytest.mark.parametrize("seed", seeds(few=2, full=20))
@pytest.mark.parametrize("extension", [static_filter, local_filter, tier])
@pytest.mark.parametrize(
    "pod_field",
    [
        name if name in ("owners", "name", *INDEX_RULES) else pytest.param(name, marks=pytest.mark.slow)
        for name in POD_FIELDS
    ],
)
def test_plan_under_a_rule_on_any_field_equals_exhaustive_search(pod_field, extension, seed, monkeypatch):
    rule = Rule(seed, pod_field)
    if seed % 2:
        cp_sat_not_first(monkeypatch)
        set_search_parameters(monkeypatch, small_model=0)
    with extension(rule):
        expected = best_vector(rule, monkeypatch, has_tier=extension is tier)  # also fills a global cache
        plan, _ = solve_and_replay(rule.snapshot)
    value = plan.tiers[-1].value if extension is tier else 0
    assert (-len(plan.placed()), len(plan.evictions), -value) == expected
    assert plan.status == "OPTIMAL"


def n_classes(snapshot):
    return len(build_problem(build_cluster(snapshot)).classes)


@pytest.mark.parametrize(
    "extension, pod_field",
    [(static_filter, "name"), (static_filter, "parity"), (tier, "limits"), (tier, "parity")],
)
def test_replicas_that_a_rule_treats_alike_share_a_class(extension, pod_field):
    rule = Rule(0, pod_field)
    replicas = cluster(*(pod(f"new-{k}").req(cpu="1") for k in range(40))).pods
    mark, _ = POD_FIELDS[pod_field]
    with extension(rule):
        assert n_classes(replace(rule.snapshot, pods=(*replicas[:20], *map(mark, replicas[20:])))) == 2


def test_replay_asks_a_filter_about_each_pod_even_if_classes_are_too_coarse(monkeypatch):
    rule = Rule(0, "name")
    rule.nodes = lambda cluster: np.ones(cluster.n_nodes, bool)
    snapshot = cluster(node("n0"), pod("new-0"), pod("new-1"))
    plan = solve(snapshot, OPTIONS)
    monkeypatch.setattr(build, "plugin_keys", lambda cluster: None)
    with static_filter(rule), pytest.raises(ReplayFailure, match="new-1 to n0: Barred"):
        replay(build_cluster(snapshot), plan)


def test_greedy_scores_each_pod_by_its_own_name():
    class ByName(ScorePlugin):
        name = "ByName"

        def score(self, data, state, i, nodes):
            return [100 * (self.cluster.node_names[n][-1] == self.cluster.pods[i].key[-1]) for n in nodes]

        def depends_only_on_load(self, data):
            return True

    snapshot = cluster(node("n0"), node("n1"), pod("new-1"), pod("new-0"))
    with ks.score_plugin(ByName, alone=True):
        assert ks.greedy(snapshot).placed == {"default/new-0": "n0", "default/new-1": "n1"}
