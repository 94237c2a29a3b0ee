"""Bad input from Python raises KubestowError with one line that names what is wrong."""

import re

import pytest

import kubestow as ks

ROUND = ks.cluster(ks.node("a"), ks.pod("p"))


def pod_with_spec(**spec):
    return ks.pod("x").changed(lambda manifest: manifest["spec"].update(spec))


CLUSTERS = [
    ("two nodes have one name", lambda: [ks.node("a"), ks.node("a")], "Node a: appears 2 times"),
    ("two pods have one name", lambda: [ks.pod("x"), ks.pod("x")], "Pod default/x: appears 2 times"),
    (
        "a copy has the name of another pod",
        lambda: [ks.pod("x").times(2), ks.pod("x-1")],
        "Pod default/x-1: appears 2 times",
    ),
    (
        "two budgets have one name",
        lambda: [ks.budget("b", allowed=1), ks.budget("b", allowed=2)],
        "PodDisruptionBudget default/b: appears 2 times",
    ),
    (
        "invalid quantity in a node's cpu",
        lambda: ks.node("a", cpu="two"),
        "Node a: status.allocatable.cpu: 'two' is not a quantity",
    ),
    (
        "invalid quantity in a request",
        lambda: ks.pod("x").req(cpu="2x"),
        "Pod default/x: spec.containers[0].resources.requests.cpu: '2x' is not a quantity",
    ),
    (
        "a priority is a string",
        lambda: ks.pod("x").priority("high"),
        "Pod default/x: spec.priority: must be an integer, not 'high'",
    ),
    (
        "allowed is a string",
        lambda: ks.budget("b", allowed="x"),
        "PodDisruptionBudget default/b: status.disruptionsAllowed: must be an integer",
    ),
    (
        "a budget's labels are a number",
        lambda: ks.budget("b", 5),
        "PodDisruptionBudget default/b: labels: must be a map, such as {'app': 'web'}, not 5",
    ),
    (
        "a label of a namespace is a number",
        lambda: ks.namespace("n", a=1),
        "Namespace n: metadata.labels.a: must be",
    ),
    (
        "a gang is a string",
        lambda: ks.group("g", gang="x"),
        "PodGroup default/g: spec.schedulingPolicy.gang.minCount",
    ),
    (
        "a composite gang is a string",
        lambda: ks.composite("g", gang="x"),
        "CompositePodGroup default/g: spec.schedulingPolicy.gang.minGroupCount",
    ),
    (
        "a pod has a name with capitals",
        lambda: ks.pod("A_b"),
        "Pod default/A_b: metadata.name: must be a DNS subdomain",
    ),
    ("a node has no name", lambda: ks.node(""), "metadata.name: required"),
    (
        "max_skew is 0",
        lambda: ks.pod("x").spread("zone", max_skew=0),
        "Pod default/x: spec.topologySpreadConstraints[0].maxSkew: must be greater than 0",
    ),
    (
        "tolerations are not a list",
        lambda: pod_with_spec(tolerations="all"),
        "Pod default/x: spec.tolerations: must be a list",
    ),
    (
        "times is 0",
        lambda: ks.pod("x").times(0),
        "times: must be an integer, 1 or more, not 0",
    ),
    ("times is negative", lambda: ks.pod("x").times(-1), "times: must be an integer"),
    ("an owner has no kind", lambda: ks.pod("x").owned("web"), "owner: must be KIND/NAME"),
    ("a number instead of an object", lambda: 1, "1 is not a Kubernetes object"),
    ("a string instead of an object", lambda: "node", "'node' is not a Kubernetes object"),
    ("a dict instead of an object", lambda: {"kind": "Pod"}, "{'kind': 'Pod'} is not a Kubernetes object"),
    ("None in a nested list", lambda: [ks.node("a"), [None]], "None is not a Kubernetes object"),
]


@pytest.mark.parametrize("build, line", [row[1:] for row in CLUSTERS], ids=[row[0] for row in CLUSTERS])
def test_invalid_cluster_raises_on_construction(build, line):
    with pytest.raises(ks.KubestowError, match=re.escape(line)) as raised:
        ks.cluster(build())
    assert "\n" not in str(raised.value)


CALLS = [
    (
        "a configuration has a wrong type",
        lambda: ks.cluster(ks.node("a"), configuration={"profiles": 3}),
        "KubeSchedulerConfiguration: profiles: must be a list",
    ),
    (
        "a configuration is of another kind",
        lambda: ks.cluster(configuration={"kind": "Pod"}),
        "configuration: kind: must be KubeSchedulerConfiguration, not 'Pod'",
    ),
    ("a drain of no node", lambda: ks.drain("guard-service", []), "nodes: must name at least one"),
    ("a configuration is a list", lambda: ks.cluster(configuration=[1]), "configuration: must be a map"),
    ("a release is a number", lambda: ks.cluster(kube_version=1.36), "kube_version: must be a string"),
    (
        "a seed is negative",
        lambda: ks.generate("packing", -1),
        "seed: must be an integer, 0 or more, not -1",
    ),
    (
        "a seed is fractional",
        lambda: ks.generate("packing", 1.5),
        "seed: must be an integer, 0 or more, not 1.5",
    ),
    ("a family is a number", lambda: ks.generate(3), "family: must be a string (in quotes), not 3"),
    ("fit's template is a number", lambda: ks.fit(ROUND, 3), "3 is not a pod"),
    ("fit's template is invalid", lambda: ks.fit(ROUND, ks.pod("A_b")), "Pod default/A_b: metadata.name"),
    ("a limit of copies is a string", lambda: ks.fit(ROUND, "p", most="x"), "most: must be an integer"),
    (
        "a scheduler is not known",
        lambda: ks.simulate("stockout-falls-back", scheduler="z"),
        "scheduler: must be one of greedy, optimal, fifo",
    ),
    ("gates are a number", lambda: ks.cluster(feature_gates=3), "feature_gates: must be a string"),
    (
        "gates of a file are a list",
        lambda: ks.load("guard-service", feature_gates=[]),
        "feature_gates: must be",
    ),
    ("a pod to explain is a number", lambda: ks.explain(ROUND, 3), "pod: must be a string"),
    ("why's subject is a number", lambda: ks.why(ROUND, 3), "name: must be a string"),
    ("suggest's subject is a number", lambda: ks.suggest(ROUND, 3), "name: must be a string"),
    (
        "alternatives are a string",
        lambda: ks.suggest(ROUND, alternatives="x"),
        "alternatives: must be an integer",
    ),
    ("nodes to drain are a single string", lambda: ks.drain(ROUND, "ab"), "nodes: must be a list, not 'ab'"),
    (
        "a node to drain is a number",
        lambda: ks.drain(ROUND, [3]),
        "nodes: must be a string (in quotes), not 3",
    ),
    ("rolling is a string", lambda: ks.drain(ROUND, ["a"], rolling="x"), "rolling: must be an integer"),
    ("a goal is not known", lambda: ks.rebalance(ROUND, "foo"), "goal: must be one of admit, free-nodes"),
    (
        "moves are a string",
        lambda: ks.rebalance(ROUND, "admit", max_moves="x"),
        "max_moves: must be an integer",
    ),
    ("a scenario is a number", lambda: ks.what_if(ROUND, 3), "3 is not a scenario"),
    (
        "node groups are a single string",
        lambda: ks.provision(ROUND, "three-sizes"),
        "node_groups: must be a list",
    ),
    (
        "node groups to compare with are a single string",
        lambda: ks.consolidate(ROUND, "three-sizes"),
        "node_groups: must be a list",
    ),
    (
        "a price is a string",
        lambda: ks.provision(ROUND, ["three-sizes"], max_price="x"),
        "max_price: must be a number, not 'x'",
    ),
    ("a study's instances are a number", lambda: ks.Study(5), "instances: must be a list"),
    ("a study's instances are a single string", lambda: ks.Study("shop.yaml"), "instances: must be a list"),
]


@pytest.mark.parametrize("call, line", [row[1:] for row in CALLS], ids=[row[0] for row in CALLS])
def test_invalid_argument_raises_one_line_error(call, line):
    with pytest.raises(ks.KubestowError, match=re.escape(line)) as raised:
        call()
    assert "\n" not in str(raised.value)


OPERATIONS = {
    "solve": lambda **search: ks.solve(ROUND, **search),
    "compare": lambda **search: ks.compare(ROUND, **search),
    "why": lambda **search: ks.why(ROUND, "p", **search),
    "fit": lambda **search: ks.fit(ROUND, "p", **search),
    "suggest": lambda **search: ks.suggest(ROUND, **search),
    "what_if": lambda **search: ks.what_if(ROUND, **search),
    "drain": lambda **search: ks.drain(ROUND, ["a"], **search),
    "rebalance": lambda **search: ks.rebalance(ROUND, "admit", **search),
    "provision": lambda **search: ks.provision(ROUND, ["three-sizes"], **search),
    "consolidate": lambda **search: ks.consolidate(ROUND, ["three-sizes"], **search),
    "Study": lambda **search: ks.Study([ROUND], **search),
}


@pytest.mark.parametrize("operation", OPERATIONS)
def test_unknown_search_option_lists_valid_ones(operation):
    with pytest.raises(ks.KubestowError, match=r"^foo: unknown search option; choose from time_limit,"):
        OPERATIONS[operation](foo=1)


OPTIONS = [
    ("seconds are a string", {"time_limit": "x"}, "time_limit: must be a number of seconds, not 'x'"),
    ("seconds are negative", {"time_limit": -1}, "-1 is not a positive number of seconds"),
    ("workers are a fraction", {"workers": 1.5}, "workers: must be an integer, not 1.5"),
    ("workers are true", {"workers": True}, "workers: must be an integer, not True"),
    ("a seed is a string", {"seed": "x"}, "seed: must be an integer, not 'x'"),
    ("a preference is a number", {"prefer": 1}, "prefer: must be a string, not 1"),
    ("an engine is None", {"engine": None}, "engine: must be a string, not None"),
    ("a Dask scheduler is a number", {"dask": 1}, "dask: must be an address or None, not 1"),
    ("tiers are a string", {"tiers": "all"}, "tiers: must be an integer or None, not 'all'"),
    ("limits are a number", {"limits": 1}, "limits: must be EvictionLimits, not 1"),
]


@pytest.mark.parametrize("search, line", [row[1:] for row in OPTIONS], ids=[row[0] for row in OPTIONS])
def test_option_of_wrong_type_is_refused(search, line):
    with pytest.raises(ks.KubestowError, match=re.escape(line)):
        ks.solve(ROUND, **search)


def test_every_option_of_search_has_its_type():
    from dataclasses import fields

    from kubestow.api.search import TYPES
    from kubestow.solver.options import SolveOptions

    internal_options = {
        "certifier",
        "outer_time_limit",
    }  # no user can pass these, so their types are not checked
    assert {*TYPES, *internal_options} == {field.name for field in fields(SolveOptions)}


def test_same_name_is_allowed_across_namespaces_and_kinds():
    cluster = ks.cluster(ks.node("x"), ks.pod("x"), ks.pod("x", namespace="shop"))
    assert len(cluster.snapshot.pods) == 2


def test_request_defaults_to_limit():
    def limit(manifest):
        manifest["spec"]["containers"][0]["resources"] = {"limits": {"cpu": "3"}}

    cluster = ks.cluster(ks.node("a", cpu="2"), ks.pod("p").changed(limit))
    assert ks.greedy(cluster).placed == {}


def test_study_repr_is_one_line():
    study = ks.Study(["a", "b"], time_limit=5, workers=1)
    assert repr(study) == "Study of 2 instances: 5 s each, 1 worker, seed 0, prefer none"
