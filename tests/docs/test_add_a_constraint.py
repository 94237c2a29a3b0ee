"""Follow "Add a constraint" in CONTRIBUTING.md with a family that is defined outside the package.

The rule of tests/data/toy_family: a pod labelled `follows: x` is scheduled only while a pod labelled
`leads: x` runs somewhere. A node labelled `followers: n` holds at most n followers.
"""

import importlib
import shutil
import sys
from dataclasses import replace

import numpy as np
import pytest
from support.assertions.plans import check_optimal
from support.builders.core import cluster, node, pod
from support.docs.plugin_table import rows
from support.paths import DATA
from support.runners.filters import PodProbe

import kubestow as ks
from kubestow.diagnosis.trace import explain
from kubestow.encoders import ENCODERS, encode
from kubestow.encoders.build import build_problem
from kubestow.framework.build import build_cluster
from kubestow.framework.definitions import names
from kubestow.framework.definitions.default_plugins import FILTER, PLUGINS, PRE_FILTER
from kubestow.framework.definitions.registry import PluginEntry, Reads, RegistryError
from kubestow.framework.hints.registry import HINT_PLUGINS, check_hints
from kubestow.framework.plugins import FACTORIES, check_factories
from kubestow.framework.plugins.base import StaticFilter
from kubestow.models.kubernetes.pod import Container
from kubestow.models.kubernetes.volumes import Volume
from kubestow.solver.decoder.components import Relations
from kubestow.solver.decomposition.components import find_parts
from kubestow.solver.model.solution import Component

NO_LEADER = "node(s) are out of sight of the pod's leader"
A, B = node("a"), node("b")
ONE_EACH = [node("a").label(followers="1"), node("b").label(followers="1")]
LEADER = pod("leader").label(leads="x").select({"kubernetes.io/hostname": "a"})
FOLLOWER = pod("follower").label(follows="x").select({"kubernetes.io/hostname": "b"}).priority(10)
RIVAL = pod("rival").req(cpu="1").select({"kubernetes.io/hostname": "a"}).priority(5)
FOLLOWERS = pod("follower").label(follows="x").req(cpu="1").times(3)
RUNNING = pod("running").label(leads="x").on("a")


@pytest.fixture
def toy(tmp_path, monkeypatch):
    """Register the family, with its filter plugin, and yield the `Family`."""
    shutil.copytree(DATA / "toy_family", tmp_path / "toy_family")
    monkeypatch.syspath_prepend(tmp_path)
    plugin = importlib.import_module("toy_family.plugin").Followers
    family = importlib.import_module("toy_family.encoder").FAMILY
    # The registrations that CONTRIBUTING.md asks for.
    entry = PluginEntry(plugin.name, frozenset({PRE_FILTER, FILTER}), hints=False)
    monkeypatch.setitem(PLUGINS, plugin.name, entry)
    monkeypatch.setitem(FACTORIES, plugin.name, plugin)
    ENCODERS.append(family)
    # The checks that run when the registries are imported.
    check_factories(PLUGINS, FACTORIES)
    check_hints(PLUGINS, HINT_PLUGINS)
    yield family
    ENCODERS.remove(family)
    for name in [name for name in sys.modules if name.partition(".")[0] == "toy_family"]:
        del sys.modules[name]


def problem_of(*objects):
    return build_problem(build_cluster(cluster(*objects)))


def placed(plan):
    return {b.pod.rpartition("/")[2]: b.node for b in plan.bindings}


@pytest.mark.parametrize(
    "objects, rejected",
    [
        pytest.param([A, B, pod("p")], {}, id="pod without a leader rule fits anywhere"),
        pytest.param([A, B, RUNNING, pod("p").label(follows="x")], {}, id="its leader runs elsewhere"),
        pytest.param(
            [A, B, pod("p").label(follows="x")],
            {"a": f"U Followers: {NO_LEADER}", "b": f"U Followers: {NO_LEADER}"},
            id="it has no leader",
        ),
        pytest.param(
            [*ONE_EACH, RUNNING, pod("q").label(follows="y").on("b"), pod("p").label(follows="x")],
            {"b": "U Followers: node(s) had enough followers"},
            id="a node has enough followers",
        ),
    ],
)
def test_plugin_filters_nodes(toy, objects, rejected):
    assert PodProbe(*objects).rejected == rejected


def test_family_adds_model_constraints(toy):
    context = encode(problem_of(*ONE_EACH, LEADER, FOLLOWERS))
    assert toy.applies(context.problem)
    ENCODERS.remove(toy)
    try:
        without = encode(context.problem)
    finally:
        ENCODERS.append(toy)
    assert len(context.model.proto.constraints) > len(without.model.proto.constraints)


def test_family_sets_per_node_class_limit(toy, monkeypatch):
    monkeypatch.setitem(PLUGINS, toy.name, PLUGINS[toy.name]._replace(reads=Reads.CLASS_FIELDS))
    [_, followers] = problem_of(node("a").label(followers="2"), B, LEADER, FOLLOWERS).classes
    assert followers.limit.tolist() == [2, 3]


def test_family_coupling_joins_components(toy):
    """The family's `ties` hook puts a leader and its follower in one component."""
    problem = problem_of(A, B, LEADER, FOLLOWER)

    def count_components(family):
        ENCODERS[-1] = family  # in place of the toy family
        try:
            return len(find_parts(problem))
        finally:
            ENCODERS[-1] = toy

    # The `order_sensitive` hook would join the two as well, so it is switched off.
    with_ties = replace(toy, order_sensitive=lambda problem: ())
    without_ties = replace(with_ties, ties=lambda problem: ())
    assert count_components(with_ties) == 1
    assert count_components(without_ties) == 2


def test_family_relation_is_order_sensitive(toy):
    problem = problem_of(A, B, LEADER, FOLLOWER, pod("apart"))
    relations = Relations(problem)
    class_by_name = {problem.cluster.pods[c.pod].pod.name: c for c in problem.classes}
    assert relations.components == (
        Component(frozenset({class_by_name["leader"].index, class_by_name["follower"].index}), frozenset()),
    )
    assert [name for name, cls in class_by_name.items() if relations.depends_on_other_pods(cls)] == [
        "follower"
    ]


@pytest.mark.parametrize(
    "objects, optimal, greedy",
    [
        pytest.param(
            [A, B, LEADER, FOLLOWER],
            {"leader": "a", "follower": "b"},
            {"leader": "a", "follower": "b"},
            id="the leader comes first, though the follower is tried first",
        ),
        pytest.param(
            [node("a", cpu="1"), B, RIVAL, LEADER.req(cpu="1"), FOLLOWER],
            {"leader": "a", "follower": "b"},
            {"rival": "a"},
            id="the leader gets the only slot because its follower has higher priority",
        ),
        pytest.param([A, B, FOLLOWER], {}, {}, id="follower is not placed without a leader"),
    ],
)
def test_plans_respect_leader_order(toy, objects, optimal, greedy):
    """The plan is replayed and validated against exhaustive search, which uses only the filter."""
    optimal_plan, greedy_plan = check_optimal(cluster(*objects))
    assert (placed(optimal_plan), placed(greedy_plan)) == (optimal, greedy)


def test_node_limits_hold_in_both_schedulers(toy):
    optimal_plan, greedy_plan = check_optimal(cluster(*ONE_EACH, RUNNING, FOLLOWERS))
    assert len(placed(optimal_plan)) == len(placed(greedy_plan)) == 2


def test_static_filter_is_asked_for_pods_that_differ_only_in_what_it_reads(toy, monkeypatch):
    """The filters of kube-scheduler treat these pods alike, so they could share one mask."""
    monkeypatch.setitem(PLUGINS, toy.name, PLUGINS[toy.name]._replace(reads=Reads.CLASS_FIELDS))
    plugin = importlib.import_module("toy_family.static_plugin").AllowedImage
    monkeypatch.setitem(PLUGINS, plugin.name, PluginEntry(plugin.name, frozenset({FILTER}), hints=False))
    monkeypatch.setitem(FACTORIES, plugin.name, plugin)
    nodes = [node(name, cpu="2").label(images=name) for name in "ab"]
    pods = [pod(f"{image}{k}").req(cpu="1").image(image) for k, image in enumerate("aab")]
    assert [cls.mask.tolist() for cls in problem_of(*nodes, *pods).classes] == [[True, False], [False, True]]
    optimal_plan, _ = check_optimal(cluster(*nodes, *pods))
    assert placed(optimal_plan) == {"a0": "a", "a1": "a", "b2": "b"}


class Attested(StaticFilter):
    """Keeps pods with the label or annotation `secure` on nodes with the label or annotation `attested`."""

    name = "Attested"

    def verdicts(self, i):
        def has(item, key):
            return key in item.metadata.labels or key in item.metadata.annotations

        is_secure = has(self.cluster.pods[i].pod, "secure")
        return np.array([is_secure and not has(each, "attested") for each in self.cluster.nodes], np.uint8)

    def explain(self, i, n, verdict):
        return ("node(s) were not attested",)


@pytest.fixture(params=["built in", "extension"])
def attested(request, monkeypatch):
    if request.param == "extension":
        with ks.constraint(Attested):
            yield
        return
    monkeypatch.setattr(names, "BUILT_IN", names.BUILT_IN | {Attested.name})
    monkeypatch.setitem(PLUGINS, Attested.name, PluginEntry(Attested.name, frozenset({FILTER}), hints=False))
    monkeypatch.setitem(FACTORIES, Attested.name, Attested)
    yield


def marked(builder, field, key):
    item = builder.build()
    metadata = item.metadata.model_copy(update={field: {**getattr(item.metadata, field), key: "yes"}})
    return item.model_copy(update={"metadata": metadata})


@pytest.mark.parametrize("field", ["labels", "annotations"])
def test_new_filter_tells_pods_apart_by_any_metadata(attested, field):
    pods = [marked(pod("p").req(cpu="1"), field, "secure"), pod("q").req(cpu="1"), pod("r").req(cpu="1")]
    plan = ks.solve(ks.cluster(node("a", cpu="2"), *pods), workers=1).plan
    assert (placed(plan), plan.status) == ({"q": "a", "r": "a"}, "OPTIMAL")


def with_spec(builder, **fields):
    item = builder.build()
    return item.model_copy(update={"spec": item.spec.model_copy(update=fields)})


SMALL_POD = pod("p").req(cpu="1")
LIMITED = Container.model_validate(
    {"name": "c", "resources": {"requests": {"cpu": "1"}, "limits": {"cpu": "9"}}}
)


@pytest.mark.parametrize(
    "special, reads",
    [
        (SMALL_POD.owned("Job/j"), lambda pod: pod.metadata.owner_references),
        (with_spec(SMALL_POD, host_network=True), lambda pod: pod.spec.host_network),
        (
            with_spec(
                SMALL_POD,
                containers=(
                    LIMITED.model_copy(update={"image": SMALL_POD.build().spec.containers[0].image}),
                ),
            ),
            lambda pod: pod.spec.containers[0].resources.limits,
        ),
        (
            with_spec(SMALL_POD, volumes=(Volume.model_validate({"name": "v", "hostPath": {"path": "/"}}),)),
            lambda pod: pod.spec.volumes,
        ),
    ],
    ids=["owner", "spec", "nested field", "volume"],
)
@pytest.mark.parametrize("attested", ["built in"], indirect=True)
def test_new_filter_tells_pods_apart_by_any_field(attested, monkeypatch, special, reads):
    def verdicts(self, i):
        return np.full(self.cluster.n_nodes, bool(reads(self.cluster.pods[i].pod)), np.uint8)

    monkeypatch.setattr(FACTORIES[Attested.name], "verdicts", verdicts)
    pods = special, pod("q").req(cpu="1"), pod("r").req(cpu="1")
    plan = ks.solve(ks.cluster(node("a", cpu="2"), *pods), workers=1).plan
    assert (placed(plan), plan.status) == ({"q": "a", "r": "a"}, "OPTIMAL")


def test_filter_that_is_registered_only_for_pre_filter_is_refused():
    entry = PluginEntry(Attested.name, frozenset({PRE_FILTER}), hints=False)
    with pytest.raises(RegistryError, match="add FILTER to its entry"):
        check_factories({entry.name: entry}, {entry.name: Attested})


@pytest.mark.parametrize("field", ["labels", "annotations"])
def test_new_filter_tells_offers_apart_by_any_metadata(attested, field):
    nodes = node("a", cpu="1"), marked(node("b", cpu="1"), field, "attested")
    running = [pod(f"on-{name}").req(cpu="1").on(name) for name in "ab"]
    secure = marked(pod("p").req(cpu="1"), field, "secure")
    answer = ks.provision(ks.cluster(*nodes, *running, secure), workers=1).to_dict()
    assert [each["group"] for each in answer["purchase"]["bought"]] == ["like-b"]


def test_explain_shows_plugin_reason(toy):
    document = explain(cluster(A, B, LEADER, FOLLOWER), "follower")
    assert NO_LEADER in document["message"]
    reasons = {row["node"]: [row["plugin"], *row["reasons"]] for row in document["nodes"]}
    assert reasons["b"] == ["Followers", NO_LEADER]


def test_plugin_appears_in_reference_table(toy):
    [*_, (name, weight, file)] = rows()
    assert (name, weight) == ("Followers", "–")
    assert file.endswith("toy_family/plugin.py")
