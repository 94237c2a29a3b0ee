"""Generator families: what is made is accepted, loads, solves, and is what the knobs say."""

from copy import deepcopy

import kubernetes_validate
import pytest
from hypothesis import given, settings
from hypothesis import strategies as st
from support.docs.family_table import PAGE, current

import kubestow as ks
from kubestow.instances.generators.registry import FAMILIES, generate
from kubestow.instances.manifests import snapshot_of
from kubestow.models.errors import KubestowError
from kubestow.models.kubernetes.quantity import parse_quantity
from kubestow.planners.check.documents import check_document

SEEDS = (0, 1)
# 1.36 serves these kinds in other versions; they are held by the models' own rules.
UNSERVED = ("CompositePodGroup", "PodGroup")


FEW = 5


@st.composite
def settings_of_knobs(draw):
    """A family, and values of some of its knobs: the ends of their ranges too, but never many of anything."""
    family = draw(st.sampled_from(tuple(FAMILIES.values())))
    values = {
        knob.name: st.sampled_from(knob.choices)
        if knob.choices
        else st.integers(int(knob.minimum), int(knob.minimum) + FEW)
        if isinstance(knob.default, int)
        else st.floats(knob.minimum, knob.maximum)
        for knob in family.parameters
    }
    return family.name, draw(st.fixed_dictionaries({}, optional=values))


def of(objects, kind):
    return [item for item in objects if item["kind"] == kind]


def waiting(objects):
    return [pod for pod in of(objects, "Pod") if "nodeName" not in pod["spec"]]


def cpu(pods):
    return sum(parse_quantity(pod["spec"]["containers"][0]["resources"]["requests"]["cpu"]) for pod in pods)


def size(nodes):
    return sum(parse_quantity(node["status"]["allocatable"]["cpu"]) for node in nodes)


@pytest.mark.slow
@pytest.mark.parametrize("seed", SEEDS)
@pytest.mark.parametrize("family", FAMILIES)
def test_what_is_made_can_be_created(family, seed):
    """Our own rules for new objects hold it, and the published schemas, which know every field."""
    objects = deepcopy(generate(family, seed))
    for item in objects:
        item["metadata"].pop("uid", None)  # what has one counts as stored already
    found = snapshot_of(objects, name=family)
    assert not found.notes
    assert not found.ignored
    for item in {item["kind"]: item for item in objects}.values():
        if item["kind"] not in UNSERVED:
            kubernetes_validate.validate(item, "1.36", strict=True)
    assert not [pod for pod in of(objects, "Pod") if "priority" in pod["spec"]]


@pytest.mark.slow
@pytest.mark.parametrize("family", FAMILIES)
def test_a_small_round_is_proven_and_replayed(family):
    made = ks.generate(family, seed=1)
    found = ks.solve(made, workers=1)
    assert found.proven
    assert found.placed
    # the check replays every step and recounts every tier, without the solver
    assert all(item.holds is not False for item in check_document(made.snapshot, found.to_dict()))


@pytest.mark.slow
@given(settings_of_knobs(), st.integers(0, 9))
@settings(max_examples=40)
def test_whatever_the_knobs_what_is_made_can_be_created(chosen, seed):
    family, knobs = chosen
    objects = deepcopy(generate(family, seed, **knobs))
    for item in objects:
        item["metadata"].pop("uid", None)
    assert snapshot_of(objects, name=family).nodes


@pytest.mark.parametrize("family", FAMILIES)
def test_the_seed_is_all_the_chance_there_is(family):
    assert generate(family, 3) == generate(family, 3)
    assert (generate(family, 3) != generate(family, 4)) == (family != "one-app")


CERTAIN = {
    "spread": ("topologySpreadConstraints",),
    "pod-affinity": ("affinity",),
    "volumes": ("volumes",),
    "devices": ("resourceClaims",),
}
CONSTRAINTS = CERTAIN | {
    "placement": ("affinity", "nodeSelector", "tolerations"),
    "mixed": ("affinity", "topologySpreadConstraints", "volumes", "resourceClaims"),
}


@pytest.mark.parametrize("family, fields", CONSTRAINTS.items())
def test_without_density_no_pod_is_constrained(family, fields):
    pods = waiting(generate(family, density=0.0))
    assert not [pod for pod in pods if pod["spec"].keys() & set(fields)]


@pytest.mark.parametrize("family, fields", CERTAIN.items())
def test_with_all_density_every_pod_is_constrained(family, fields):
    assert all(set(fields) <= pod["spec"].keys() for pod in waiting(generate(family, density=1.0)))


def test_ports_of_the_host_are_of_as_many_as_asked_for():
    pods = waiting(generate("host-ports", density=1.0, ports=2, apps=20, pods_per_node=10))
    assert {pod["spec"]["containers"][0]["ports"][0]["hostPort"] for pod in pods} == {9000, 9001}


def test_utilisation_is_what_waiting_pods_ask_for_of_what_is_free():
    objects = generate("spread", nodes=20, utilisation=0.7)
    pods = waiting(objects)
    running = [pod for pod in of(objects, "Pod") if pod not in pods]
    free = size(of(objects, "Node")) - cpu(running)
    # a request is rounded down to 10m
    assert 0.7 * float(free) - 0.01 * len(pods) <= cpu(pods) <= 0.7 * float(free)


def test_in_use_is_a_ceiling_of_what_runs_on_each_node():
    objects = generate("spread", nodes=20, in_use=0.5)
    for node in of(objects, "Node"):
        here = [pod for pod in of(objects, "Pod") if pod["spec"].get("nodeName") == node["metadata"]["name"]]
        assert 0 < cpu(here) <= size([node]) / 2


@pytest.mark.parametrize("share, sizes", [(0.0, {8}), (1.0, {4, 16})])
def test_heterogeneity_is_how_many_nodes_are_of_another_size(share, sizes):
    assert {size([node]) for node in of(generate("spread", nodes=20, heterogeneity=share), "Node")} == sizes


def test_priorities_are_levels_with_a_class_each():
    objects = generate("spread", nodes=10, apps=30, priorities=3)
    classes = {item["metadata"]["name"]: item["value"] for item in of(objects, "PriorityClass")}
    assert set(classes.values()) == {100, 200, 300}
    assert {pod["spec"]["priorityClassName"] for pod in waiting(objects)} == set(classes)


def test_min_domains_are_all_zones():
    pods = waiting(generate("spread", density=1.0, min_domains=1.0, zones=2, apps=20, pods_per_node=10))
    told = {
        constraint.get("minDomains")
        for pod in pods
        for constraint in pod["spec"]["topologySpreadConstraints"]
    }
    assert told == {None, 2}


@pytest.mark.parametrize("bound, disks", [(0.0, False), (1.0, True)])
def test_bound_claims_have_disks(bound, disks):
    objects = generate("volumes", bound=bound)
    claims = of(objects, "PersistentVolumeClaim")
    assert claims
    assert len(of(objects, "PersistentVolume")) == (len(claims) if disks else 0)


@pytest.mark.slow
@pytest.mark.parametrize("sharing", ["whole", "shared", "partitioned"])
def test_every_way_of_sharing_devices_is_proven(sharing):
    made = ks.generate("devices", seed=2, sharing=sharing, density=1.0)
    assert ks.compare(made, workers=1).optimal.proven


@pytest.mark.slow
def test_a_guard_keeps_a_budget_from_lesser_pods():
    made = ks.generate("budgets", budgeted=1.0, allowed=0.0, guarded=1.0, priorities=2)
    assert not ks.solve(made, workers=1).evicted
    assert ks.solve(ks.generate("budgets", budgeted=1.0, allowed=0.0, priorities=2), workers=1).evicted


REFUSED = {
    "a value below the range": (
        {"nodes": 0},
        "nodes=0: the value must be an integer from 1 to 100,000",
    ),
    "a share above one": ({"density": 1.5}, "density=1.5: the value must be a number from 0 to 1"),
    "no number": ({"density": float("nan")}, "density=nan: the value must be a number from 0 to 1"),
    "a fraction of an integer": ({"nodes": 2.5}, "nodes=2.5: the value must be an integer"),
    "a truth value": ({"nodes": True}, "nodes=True: the value must be an integer"),
    "a text": ({"nodes": "6"}, "nodes=6: the value must be an integer"),
    "a choice that is none": (
        {"sharing": "half"},
        "sharing=half: the value must be one of whole, shared",
    ),
    "an unknown knob": ({"colour": 1}, "devices has no parameter 'colour'; it has nodes, zones"),
}


@pytest.mark.parametrize("knobs, words", REFUSED.values(), ids=REFUSED)
def test_a_wrong_knob_is_told(knobs, words):
    with pytest.raises(KubestowError) as refused:
        generate("devices", **knobs)
    assert str(refused.value).startswith(words)


def test_an_unknown_family_is_told():
    with pytest.raises(KubestowError, match="there is no family 'nope'; choose from packing, "):
        generate("nope")


@pytest.mark.parametrize("family", FAMILIES.values(), ids=FAMILIES)
def test_defaults_are_in_range(family):
    assert [knob.check(knob.default) for knob in family.parameters] == [
        knob.default for knob in family.parameters
    ]


def test_the_page_has_the_knobs_of_the_registry():
    """`make families` brings it up to date."""
    text = PAGE.read_text(encoding="utf-8")
    assert current(text) == text, "docs/reference/generators.md is stale: make families"
    assert current(text.replace("| `density` | 0.7 |", "| `density` | 0.6 |")) == text


@pytest.mark.parametrize("seed", range(3))
def test_running_production_pods_pass_the_filters_on_their_nodes(seed):
    """Each pod is made pending again, and a taint per node lets it return only to its own node."""
    objects = generate("production", seed, nodes=8, situation="sparse", density=0.5)
    for node in of(objects, "Node"):
        node["spec"]["taints"].append({"key": node["metadata"]["name"], "effect": "NoSchedule"})
    pods = [pod for pod in of(objects, "Pod") if pod["metadata"]["namespace"].startswith("team")]
    for number, pod in enumerate(pods):
        pod["spec"].setdefault("tolerations", []).append({"key": pod["spec"].pop("nodeName")})
        pod["spec"]["priority"] = -number
        pod["status"] = {}
    assert len(ks.greedy(ks.Cluster(snapshot_of(objects))).placed) == len(pods) > 0


@pytest.mark.slow
def test_production_mixes_every_constraint_family():
    knobs = {"nodes": 25, "situation": "gpu-burst", "density": 0.8, "experimental": 0.3}
    clusters = [generate("production", seed, **knobs) for seed in range(8)]
    text = str(clusters)
    fields = (
        "minDomains ScheduleAnyway podAffinity podAntiAffinity nodeAffinity hostPort PreferNoSchedule "
        "preemptionPolicy PodDisruptionBudget PersistentVolume firstAvailable consumesCounters shareID "
        "fallbackCriteria allowDisruptionByPriorityGreaterThanOrEqual CompositePodGroup"
    )
    assert [field for field in fields.split() if f"'{field}'" not in text] == []
    assert len(snapshot_of(clusters[0]).nodes) == 25
