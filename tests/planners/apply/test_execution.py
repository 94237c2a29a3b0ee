"""Applying a plan to an API server leaves the cluster in the planned state."""

import shutil
from dataclasses import replace

import pytest
from support.assertions.expected_optima import high
from support.builders.core import budget, cluster, manifest, node, pod
from support.builders.devices import claim as device_claim
from support.builders.devices import device_class, gpu, pod_with_claims, request, slice_on
from support.builders.storage import PROVISIONING_CLASS, WAIT, claim, volume
from support.fakes.api_server import ApiServer, serving
from support.fakes.lossy_kubectl import lossy_kubectl
from support.generators.devices import tiny_devices
from support.generators.groups import tiny_groups
from support.generators.guards import tiny_guards
from support.generators.rounds import small
from support.generators.variants import without_default_limits
from support.generators.volumes import tiny_volumes
from support.runners.apply import (
    Client,
    UnexpectedResponse,
    cluster_of,
    differences_from_plan,
    run_script,
    with_budget_preconditions,
)

from kubestow.instances import catalogue
from kubestow.planners.apply.requests import requests_of
from kubestow.planners.apply.script import script_of
from kubestow.solver.api import solve_both

KUBECTL = shutil.which("kubectl")

web = pod("v").label(app="web").req(cpu="1").priority(0)

ROUNDS = {
    "an existing volume and a provisioned volume": cluster(
        node("a"),
        node("b"),
        [WAIT, PROVISIONING_CLASS, claim("c"), claim("d", storage="make"), volume("existing", on=["b"])],
        pod("p").claim("c", "d"),
    ),
    "a volume that is reserved already": cluster(
        node("a"), [WAIT, claim("c"), volume("reserved", to="c"), volume("other")], pod("p").claim("c")
    ),
    "a claim of two pods is bound once": cluster(
        node("a"), [WAIT, claim("c"), volume("existing")], pod("p").claim("c"), pod("q").claim("c")
    ),
    "devices for two pods, one claim shared": cluster(
        node("a"),
        device_class(),
        slice_on("a", gpu("g0"), gpu("g1")),
        [device_claim("c"), device_claim("own", request("r", tolerate=["x"]))],
        pod_with_claims("p", "c"),
        pod_with_claims("q", "c", "own"),
    ),
    "a victim's devices are freed before reallocation": cluster(
        node("a"),
        device_class(),
        slice_on("a", gpu("g0")),
        device_claim("old", has=[("r", "a", "g0")], at="a", users=["v"]),
        device_claim("new"),
        pod_with_claims("v", "old").priority(0).on("a"),
        pod_with_claims("p", "new").priority(100),
    ),
    "an idle claim is deallocated": cluster(
        node("a"),
        node("b"),
        device_class(),
        slice_on("a", gpu("g0")),
        slice_on("b", gpu("g0")),
        device_claim("c", has=[("r", "a", "g0")], at="a", users=["p"]),
        pod_with_claims("p", "c").nodes("hostname", "In", "b"),
    ),
    "an extended resource that devices serve": cluster(
        node("a"),
        device_class(serves="example.com/gpu"),
        slice_on("a", gpu("g0"), gpu("g1")),
        pod("p").req({"example.com/gpu": "2"}),
    ),
    "second victim of a budget is refused": cluster(
        node("a", cpu="2"),
        web.named("v").on("a"),
        web.named("w").on("a"),
        high.named("p").req(cpu="2"),
        budget("app", app="web", allowed=1),
    ),
    "a victim under two PDBs is deleted without an eviction": cluster(
        node("a", cpu="1"),
        web.label(tier="front").on("a"),
        high.named("p").req(cpu="1"),
        budget("app", app="web", allowed=1),
        budget("tier", tier="front", allowed=1),
    ),
    "eviction API treats an empty selector as all pods": cluster(
        node("a", cpu="1"), web.on("a"), high.named("p").req(cpu="1"), budget("all", allowed=0)
    ),
    "an already disrupted pod still counts under both PDBs": cluster(
        node("a", cpu="1"),
        web.label(tier="front").on("a"),
        high.named("p").req(cpu="1"),
        budget("app", app="web", allowed=0).disrupted("v"),
        budget("tier", tier="front", allowed=1),
    ),
    "terminating pod is only awaited": cluster(
        node("a", cpu="1"), web.on("a").terminating(), high.named("p").req(cpu="1")
    ),
    "a terminating pod of higher priority is awaited": cluster(
        node("a", cpu="1"), web.priority(200).on("a").terminating(), high.named("p").req(cpu="1")
    ),
}


def bundled(name):
    text = catalogue.path(name).read_text()
    return text, {"kube_version": catalogue.describe(name).kube_version}


def admissible_plans(text, folder, **changes):
    """Return the objects and the admissible plans."""
    documents, snapshot = cluster_of(text, folder)
    snapshot = without_default_limits(replace(snapshot, **changes))  # so that some evictions are refused
    return documents, [
        with_budget_preconditions(p, snapshot) for p in solve_both(snapshot) if p.stats.admissible
    ]


def apply_requests(server, plan):
    """Send a plan's requests and return the refused evictions."""
    with serving(server) as address:
        client = Client(address)
        client.execute([item.document() for item in requests_of(plan)])
    return client.refused


def assert_applies_as_planned(documents, plan):
    """Assert that the final state and the number of refused evictions match the plan."""
    server = ApiServer(documents)
    refused = apply_requests(server, plan)
    assert not list(differences_from_plan(server, plan, documents))
    assert len(refused) == sum(touched.refused for touched in plan.objects.pods)


@pytest.mark.parametrize("name", catalogue.names())
def test_bundled_instances_end_as_planned(name, tmp_path):
    text, changes = bundled(name)
    documents, plans = admissible_plans(text, tmp_path, **changes)
    assert plans
    for plan in plans:
        assert_applies_as_planned(documents, plan)


@pytest.mark.parametrize("name", ROUNDS)
def test_rounds_end_as_planned(name, tmp_path):
    documents, plans = admissible_plans(manifest(ROUNDS[name]), tmp_path)
    assert plans[0].steps
    for plan in plans:
        assert_applies_as_planned(documents, plan)


@pytest.mark.parametrize("make", [tiny_guards, tiny_groups, tiny_volumes, tiny_devices, small])
@pytest.mark.parametrize("seed", [3, 6, 13])
def test_random_rounds_end_as_planned(make, seed, tmp_path):
    snapshot = make(seed)
    gates, release = snapshot.feature_gates, snapshot.kube_version
    documents, plans = admissible_plans(
        manifest(snapshot), tmp_path, feature_gates=gates, kube_version=release
    )
    for plan in plans:
        assert_applies_as_planned(documents, plan)


@pytest.mark.slow
def test_rounds_cover_every_action(tmp_path):
    """The rounds in this file use every request action."""
    actions = set()
    for number, snapshot in enumerate(ROUNDS.values()):
        folder = tmp_path / str(number)
        folder.mkdir()
        _, plans = admissible_plans(manifest(snapshot), folder)
        actions |= {item.action for plan in plans for item in requests_of(plan)}
    assert actions == {
        *("check", "nominate", "evict", "mark", "delete", "wait", "bind"),
        *("deallocate", "protect", "allocate", "reserve", "create", "tell", "provision"),
    }


@pytest.mark.slow
@pytest.mark.skipif(KUBECTL is None, reason="kubectl is not installed")
@pytest.mark.parametrize(
    "name",
    [
        "second victim of a budget is refused",
        "an existing volume and a provisioned volume",
        "a victim's devices are freed before reallocation",
        "an extended resource that devices serve",
    ],
)
def test_script_applies_plan_with_kubectl(name, tmp_path):
    documents, [plan, *_] = admissible_plans(manifest(ROUNDS[name]), tmp_path)
    server = ApiServer(documents)
    text = script_of(plan.instance, requests_of(plan))
    with serving(server) as address:
        dry = run_script(text, address, tmp_path, KUBECTL, apply=False)
        assert dry.returncode == 0, dry.stderr
        assert server.log == []
        real = run_script(text, address, tmp_path, KUBECTL, apply=True)
    assert real.returncode == 0, real.stderr
    assert not list(differences_from_plan(server, plan, documents))


@pytest.mark.slow
@pytest.mark.skipif(KUBECTL is None, reason="kubectl is not installed")
@pytest.mark.parametrize(
    "name",
    [
        "an idle claim is deallocated",
        "an extended resource that devices serve",
        "a victim under two PDBs is deleted without an eviction",
    ],
)
def test_script_survives_lost_write_responses(name, tmp_path):
    documents, [plan, *_] = admissible_plans(manifest(ROUNDS[name]), tmp_path)
    server, text = ApiServer(documents), script_of(plan.instance, requests_of(plan))
    with serving(server) as address:
        result = run_script(text, address, tmp_path, lossy_kubectl(tmp_path), apply=True)
    assert result.returncode == 0, result.stderr
    assert not list(differences_from_plan(server, plan, documents))


def with_other_budget(selector):
    def add(documents):
        spec = {"minAvailable": 1} | ({} if selector is None else {"selector": selector})
        metadata = {"name": "other", "namespace": "default"}
        documents.append(
            {"apiVersion": "policy/v1", "kind": "PodDisruptionBudget", "metadata": metadata, "spec": spec}
        )

    return add


def requirement(key, operator, *values):
    return {"matchExpressions": [{"key": key, "operator": operator} | ({"values": values} if values else {})]}


def with_changed_budget(**fields):
    return lambda documents: change(documents, "PodDisruptionBudget", "tier", **fields)


NOW_COVERS = "other now covers the pod"
BUDGET_CHANGES = {
    "no disruption is left": (
        with_changed_budget(status={"disruptionsAllowed": 0}),
        "tier has less to spare",
    ),
    "more pods are required": (with_changed_budget(status={"desiredHealthy": 9}), "tier has less to spare"),
    "the status is outdated": (with_changed_budget(metadata={"generation": 7}), "tier has changed"),
    "an empty selector": (with_other_budget({}), NOW_COVERS),
    "a matching label": (with_other_budget({"matchLabels": {"app": "web"}}), NOW_COVERS),
    "NotIn without the key": (with_other_budget(requirement("role", "NotIn", "db")), NOW_COVERS),
    "Exists": (with_other_budget(requirement("app", "Exists")), NOW_COVERS),
    "no selector": (with_other_budget(None), ""),
    "another label": (with_other_budget({"matchLabels": {"app": "we", "tier": "front"}}), ""),
    "NotIn with the value": (with_other_budget(requirement("app", "NotIn", "db", "web")), ""),
    "DoesNotExist": (with_other_budget(requirement("app", "DoesNotExist")), ""),
}


@pytest.mark.slow
@pytest.mark.skipif(KUBECTL is None, reason="kubectl is not installed")
@pytest.mark.parametrize("edit, problem", BUDGET_CHANGES.values(), ids=BUDGET_CHANGES)
def test_script_deletes_pod_only_if_its_pdbs_are_no_worse_than_planned(edit, problem, tmp_path):
    snapshot = ROUNDS["a victim under two PDBs is deleted without an eviction"]
    documents, [plan, *_] = admissible_plans(manifest(snapshot), tmp_path)
    edit(documents)
    server, text = ApiServer(documents), script_of(plan.instance, requests_of(plan))
    with serving(server) as address:
        result = run_script(text, address, tmp_path, KUBECTL, apply=True)
    assert problem in result.stderr
    assert (result.returncode, bool(server.log)) == ((1, False) if problem else (0, True))


def change(documents, kind, name, **fields):
    for item in documents:
        if (item["kind"], item["metadata"]["name"]) == (kind, name):
            for part, values in fields.items():
                item.setdefault(part, {}).update(values)


BUDGET = "second victim of a budget is refused"
CHANGED = [
    pytest.param(BUDGET, "Pod", "v", {"metadata": {"uid": "other"}}, 0, id="a victim has another UID"),
    pytest.param(BUDGET, "Pod", "p", {"metadata": {"uid": "other"}}, 0, id="a pending pod has another UID"),
    pytest.param(BUDGET, "Pod", "p", {"spec": {"nodeName": "a"}}, 0, id="a pending pod is already bound"),
    pytest.param(
        BUDGET,
        "PodDisruptionBudget",
        "app",
        {"status": {"disruptionsAllowed": 0}},
        1,
        id="budget refuses a planned eviction",
    ),
    pytest.param(
        "an existing volume and a provisioned volume",
        "PersistentVolume",
        "existing",
        {"spec": {"claimRef": {"name": "x"}}},
        0,
        id="a volume is bound to another claim",
    ),
    pytest.param(
        "an idle claim is deallocated",
        "ResourceClaim",
        "c",
        {"status": {"reservedFor": [{"resource": "pods", "name": "x", "uid": "x"}]}},
        0,
        id="an idle claim is in use",
    ),
    pytest.param(
        "devices for two pods, one claim shared",
        "ResourceClaim",
        "c",
        {"status": {"allocation": {"devices": {}, "nodeSelector": {}}}, "metadata": {"finalizers": []}},
        1,
        id="a claim has other devices",
    ),
]


@pytest.mark.parametrize("name, kind, changed, fields, n_writes", CHANGED)
def test_concurrent_change_stops_execution(name, kind, changed, fields, n_writes, tmp_path):
    """No request follows the refused one."""
    documents, [plan, *_] = admissible_plans(manifest(ROUNDS[name]), tmp_path)
    change(documents, kind, changed, **fields)
    server = ApiServer(documents)
    with pytest.raises(UnexpectedResponse):
        apply_requests(server, plan)
    assert len(server.log) == n_writes
