"""Generated instances are valid and solvable, and follow their parameters."""

from copy import deepcopy

import kubernetes_validate
import pytest
from hypothesis import given, settings
from hypothesis import strategies as st
from support.docs.family_table import PAGE, updated_page

import kubestow as ks
from kubestow.instances.generators.registry import FAMILIES, generate
from kubestow.instances.manifests import snapshot_of
from kubestow.models.errors import KubestowError
from kubestow.models.kubernetes.quantity import parse_quantity
from kubestow.planners.check.documents import check_document

SEEDS = (0, 1)
# 1.36 serves these kinds in other versions, so only the models validate them.
UNSERVED = ("CompositePodGroup", "PodGroup")


MAX_ABOVE_MINIMUM = 5


def values_of(parameter):
    """Return a strategy for a parameter's values; integers stay small."""
    if parameter.choices:
        return st.sampled_from(parameter.choices)
    if isinstance(parameter.default, int):
        return st.integers(int(parameter.minimum), int(parameter.minimum) + MAX_ABOVE_MINIMUM)
    return st.floats(parameter.minimum, parameter.maximum)


@st.composite
def family_parameters(draw):
    """Draw a family and some parameter values, including range limits, for a small instance."""
    family = draw(st.sampled_from(tuple(FAMILIES.values())))
    values = {parameter.name: values_of(parameter) for parameter in family.parameters}
    return family.name, draw(st.fixed_dictionaries({}, optional=values))


def of_kind(objects, kind):
    return [item for item in objects if item["kind"] == kind]


def pending_pods(objects):
    return [pod for pod in of_kind(objects, "Pod") if "nodeName" not in pod["spec"]]


def cpu(pods):
    return sum(parse_quantity(pod["spec"]["containers"][0]["resources"]["requests"]["cpu"]) for pod in pods)


def cpu_capacity(nodes):
    return sum(parse_quantity(node["status"]["allocatable"]["cpu"]) for node in nodes)


@pytest.mark.slow
@pytest.mark.parametrize("seed", SEEDS)
@pytest.mark.parametrize("family", FAMILIES)
def test_generated_objects_pass_creation_rules(family, seed):
    """Validate against kubestow's creation rules and the published Kubernetes schemas."""
    objects = deepcopy(generate(family, seed))
    for item in objects:
        item["metadata"].pop("uid", None)  # an object with a UID counts as stored
    snapshot = snapshot_of(objects, name=family)
    assert not snapshot.notes
    assert not snapshot.ignored
    for item in {item["kind"]: item for item in objects}.values():
        if item["kind"] not in UNSERVED:
            kubernetes_validate.validate(item, "1.36", strict=True)
    # Admission sets `priority` from the PriorityClass, and rejects a new pod that brings another value.
    assert not [pod for pod in of_kind(objects, "Pod") if "priority" in pod["spec"]]


@pytest.mark.slow
@pytest.mark.parametrize("family", FAMILIES)
def test_a_small_round_is_proven_and_replayed(family):
    generated = ks.generate(family, seed=1)
    solution = ks.solve(generated, workers=1)
    assert solution.proven
    assert solution.placed
    # the check replays every step and recounts every tier, without the solver
    assert all(item.holds is not False for item in check_document(generated.snapshot, solution.to_dict()))


@pytest.mark.slow
@given(family_parameters(), st.integers(0, 9))
@settings(max_examples=40)
def test_any_parameters_give_valid_objects(chosen, seed):
    family, parameters = chosen
    objects = deepcopy(generate(family, seed, **parameters))
    for item in objects:
        item["metadata"].pop("uid", None)
    assert snapshot_of(objects, name=family).nodes


@pytest.mark.parametrize("family", FAMILIES)
def test_seed_determines_generated_objects(family):
    assert generate(family, 3) == generate(family, 3)
    assert (generate(family, 3) != generate(family, 4)) == (family != "one-app")


FIELDS_AT_FULL_DENSITY = {
    "spread": ("topologySpreadConstraints",),
    "pod-affinity": ("affinity",),
    "volumes": ("volumes",),
    "devices": ("resourceClaims",),
}
CONSTRAINTS = FIELDS_AT_FULL_DENSITY | {
    "placement": ("affinity", "nodeSelector", "tolerations"),
    "mixed": ("affinity", "topologySpreadConstraints", "volumes", "resourceClaims"),
}


@pytest.mark.parametrize("family, fields", CONSTRAINTS.items())
def test_without_density_no_pod_is_constrained(family, fields):
    pods = pending_pods(generate(family, density=0.0))
    assert pods
    assert not [pod for pod in pods if pod["spec"].keys() & set(fields)]


@pytest.mark.parametrize("family, fields", FIELDS_AT_FULL_DENSITY.items())
def test_full_density_constrains_every_pod(family, fields):
    pods = pending_pods(generate(family, density=1.0))
    assert pods
    assert all(set(fields) <= pod["spec"].keys() for pod in pods)


def test_ports_sets_number_of_distinct_host_ports():
    pods = pending_pods(generate("host-ports", density=1.0, ports=2, apps=20, pods_per_node=10))
    assert {pod["spec"]["containers"][0]["ports"][0]["hostPort"] for pod in pods} == {9000, 9001}


def test_utilisation_is_pending_demand_over_free_capacity():
    objects = generate("spread", nodes=20, utilisation=0.7)
    pods = pending_pods(objects)
    running = [pod for pod in of_kind(objects, "Pod") if pod not in pods]
    free = cpu_capacity(of_kind(objects, "Node")) - cpu(running)
    # a request is rounded down to 10m
    assert 0.7 * float(free) - 0.01 * len(pods) <= cpu(pods) <= 0.7 * float(free)


def test_in_use_caps_running_load_per_node():
    objects = generate("spread", nodes=20, in_use=0.5)
    assert of_kind(objects, "Node")
    for node in of_kind(objects, "Node"):
        on_node = [
            pod for pod in of_kind(objects, "Pod") if pod["spec"].get("nodeName") == node["metadata"]["name"]
        ]
        assert 0 < cpu(on_node) <= cpu_capacity([node]) / 2


@pytest.mark.parametrize("share, sizes", [(0.0, {8}), (1.0, {4, 16})])
def test_heterogeneity_sets_share_of_other_node_sizes(share, sizes):
    nodes = of_kind(generate("spread", nodes=20, heterogeneity=share), "Node")
    assert {cpu_capacity([node]) for node in nodes} == sizes


def test_each_priority_gets_a_priority_class():
    objects = generate("spread", nodes=10, apps=30, priorities=3)
    classes = {item["metadata"]["name"]: item["value"] for item in of_kind(objects, "PriorityClass")}
    assert set(classes.values()) == {100, 200, 300}
    assert {pod["spec"]["priorityClassName"] for pod in pending_pods(objects)} == set(classes)


def test_min_domains_equals_number_of_zones():
    pods = pending_pods(generate("spread", density=1.0, min_domains=1.0, zones=2, apps=20, pods_per_node=10))
    min_domains = {
        constraint.get("minDomains")
        for pod in pods
        for constraint in pod["spec"]["topologySpreadConstraints"]
    }
    assert min_domains == {None, 2}


@pytest.mark.parametrize("bound, disks", [(0.0, False), (1.0, True)])
def test_only_bound_claims_get_persistent_volumes(bound, disks):
    objects = generate("volumes", bound=bound)
    claims = of_kind(objects, "PersistentVolumeClaim")
    assert claims
    assert len(of_kind(objects, "PersistentVolume")) == (len(claims) if disks else 0)


@pytest.mark.slow
@pytest.mark.parametrize("sharing", ["whole", "shared", "partitioned"])
def test_every_way_of_sharing_devices_is_proven(sharing):
    generated = ks.generate("devices", seed=2, sharing=sharing, density=1.0)
    assert ks.compare(generated, workers=1).optimal.proven


@pytest.mark.slow
def test_guarded_pdb_prevents_evictions():
    generated = ks.generate("budgets", budgeted=1.0, allowed=0.0, guarded=1.0, priorities=2)
    assert not ks.solve(generated, workers=1).evicted
    assert ks.solve(ks.generate("budgets", budgeted=1.0, allowed=0.0, priorities=2), workers=1).evicted


INVALID_PARAMETERS = {
    "a value below the range": (
        {"nodes": 0},
        "nodes=0: the value must be an integer from 1 to 100,000",
    ),
    "a share above one": ({"density": 1.5}, "density=1.5: the value must be a number from 0 to 1"),
    "NaN": ({"density": float("nan")}, "density=nan: the value must be a number from 0 to 1"),
    "a fraction of an integer": ({"nodes": 2.5}, "nodes=2.5: the value must be an integer"),
    "a Boolean": ({"nodes": True}, "nodes=True: the value must be an integer"),
    "a string": ({"nodes": "6"}, "nodes=6: the value must be an integer"),
    "an unknown choice": (
        {"sharing": "half"},
        "sharing=half: the value must be one of whole, shared",
    ),
    "an unknown parameter": ({"colour": 1}, "devices has no parameter 'colour'; it has nodes, zones"),
}


@pytest.mark.parametrize("parameters, message", INVALID_PARAMETERS.values(), ids=INVALID_PARAMETERS)
def test_invalid_parameter_raises(parameters, message):
    with pytest.raises(KubestowError) as error:
        generate("devices", **parameters)
    assert str(error.value).startswith(message)


def test_unknown_family_raises():
    with pytest.raises(KubestowError, match="there is no family 'nope'; choose from packing, "):
        generate("nope")


@pytest.mark.parametrize("family", FAMILIES.values(), ids=FAMILIES)
def test_defaults_are_in_range(family):
    assert [parameter.check(parameter.default) for parameter in family.parameters] == [
        parameter.default for parameter in family.parameters
    ]


def test_generators_page_matches_registry():
    """`make families` brings it up to date."""
    text = PAGE.read_text(encoding="utf-8")
    assert updated_page(text) == text, "docs/reference/generators.md is stale: make families"
    assert updated_page(text.replace("| `density` | 0.7 |", "| `density` | 0.6 |")) == text


@pytest.mark.parametrize("seed", range(3))
def test_running_production_pods_pass_the_filters_on_their_nodes(seed):
    """Each pod is made pending again, and a taint per node lets it return only to its own node."""
    objects = generate("production", seed, nodes=8, situation="sparse", density=0.5)
    for node in of_kind(objects, "Node"):
        node["spec"]["taints"].append({"key": node["metadata"]["name"], "effect": "NoSchedule"})
    # The applications run in the namespaces team-0, team-1, ... Other pods stay as they are.
    pods = [pod for pod in of_kind(objects, "Pod") if pod["metadata"]["namespace"].startswith("team")]
    for number, pod in enumerate(pods):
        pod["spec"].setdefault("tolerations", []).append({"key": pod["spec"].pop("nodeName")})
        pod["spec"]["priority"] = -number  # schedules them in the order in which they were generated
        pod["status"] = {}
    assert len(ks.greedy(ks.Cluster(snapshot_of(objects))).placed) == len(pods) > 0


@pytest.mark.slow
def test_production_mixes_every_constraint_family():
    parameters = {"nodes": 25, "situation": "gpu-burst", "density": 0.8, "experimental": 0.3}
    clusters = [generate("production", seed, **parameters) for seed in range(8)]
    text = str(clusters)
    fields = (
        "minDomains ScheduleAnyway podAffinity podAntiAffinity nodeAffinity hostPort PreferNoSchedule "
        "preemptionPolicy PodDisruptionBudget PersistentVolume firstAvailable consumesCounters shareID "
        "fallbackCriteria allowDisruptionByPriorityGreaterThanOrEqual CompositePodGroup"
    )
    assert [field for field in fields.split() if f"'{field}'" not in text] == []
    assert len(snapshot_of(clusters[0]).nodes) == 25


@pytest.mark.slow
@pytest.mark.parametrize(
    "parameters", [{"gangs": 1441, "racks": 1, "nodes": 1}, {"devices": 128, "gangs": 0, "in_use": 1}]
)
def test_racks_are_valid_with_large_parameters(parameters):
    assert snapshot_of(generate("racks", **parameters)).pods


def test_parameter_beyond_the_range_of_floats_is_out_of_range():
    with pytest.raises(KubestowError, match="must be an integer from 1"):
        generate("packing", nodes=10**400)
