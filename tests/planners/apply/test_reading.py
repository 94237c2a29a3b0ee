"""Which plans `apply-plan` accepts, and its error messages for the others."""

import json

import pytest
from click.testing import CliRunner
from support.builders.core import budget, cluster, manifest, node, pod
from support.builders.devices import claim as device_claim
from support.builders.devices import device_class, gpu, pod_with_claims, slice_on
from support.runners.apply import cluster_of

import kubestow as ks
from kubestow.cli import main
from kubestow.framework.build import build_cluster
from kubestow.models.errors import InputError
from kubestow.outcomes.applying.preconditions import with_preconditions
from kubestow.solver.api import solve_both

DRIVER_FIRST = gpu("g0", extra={"bindingConditions": ["ready"], "bindingFailureConditions": ["broken"]})
DEVICES = cluster(
    node("a"), device_class(), slice_on("a", DRIVER_FIRST), device_claim("c"), pod_with_claims("p", "c")
)


@pytest.fixture(scope="module")
def plans(tmp_path_factory):
    snapshot = cluster(node("a"), pod("v").priority(0).on("a"), pod("p").priority(10))
    _, snapshot = cluster_of(manifest(snapshot), tmp_path_factory.mktemp("plans"))
    return [
        with_preconditions(p, build_cluster(snapshot)).model_dump(by_alias=True) for p in solve_both(snapshot)
    ]


def run(document, tmp_path, *options):
    file = tmp_path / "plan.json"
    file.write_text(document if isinstance(document, str) else json.dumps(document))
    return CliRunner().invoke(main, ["apply-plan", str(file), *options]), str(file)


def set_field(path, value):
    """Return a function that sets one field of a document; `None` removes the field."""

    def change(document):
        *names, last = path
        parent = document
        for name in names:
            parent = parent[name]
        if value is None:
            del parent[last]
        else:
            parent[last] = value

    return change


NOT_A_PLAN = "is not a plan, as `kubestow solve -o json` prints it"
DUMP = "the input has no UIDs; make the plan from a snapshot, --live or the output of `kubectl get -o json`"
REFUSED = [
    pytest.param(
        set_field(["stats", "verified"], False),
        "stats.verified: is false: only a plan that was replayed can be applied",
        id="a plan that was not replayed",
    ),
    pytest.param(
        set_field(["stats", "admissible"], False),
        "stats.admissible: is false: the plan wastes an eviction, evicts a pod that it binds, "
        "or evicts part of a group",
        id="an inadmissible outcome",
    ),
    pytest.param(
        set_field(["preconditions"], None),
        "preconditions: is missing, so no node can be checked; solve the round again",
        id="a plan without preconditions",
    ),
    pytest.param(
        set_field(["conditions"], [{"cause": "not modelled: a rule", "pods": ["default/p"]}]),
        "conditions: the answer may not hold (not modelled: a rule (default/p)); "
        "check them, then pass --accept-conditions",
        id="a conditional plan",
    ),
    pytest.param(
        set_field(["objects"], None),
        "objects: is missing, so the plan has no uids; solve the round again",
        id="a plan of an earlier release",
    ),
    pytest.param(
        set_field(["objects", "pods", 0, "uid"], None),
        f"Pod default/p: metadata.uid: is missing: {DUMP}",
        id="a pod without a uid",
    ),
    pytest.param(
        set_field(["objects", "pods"], []),
        "Pod default/p: steps[0]: is not among the objects of the plan",
        id="step names a pod missing from objects",
    ),
    pytest.param(
        set_field(["steps"], "none"),
        f"steps: {NOT_A_PLAN}: Input should be a valid tuple",
        id="a field of another type",
    ),
    pytest.param(
        set_field(["tiers"], None), f"tiers: {NOT_A_PLAN}: Field required", id="a field that is missing"
    ),
]


@pytest.mark.parametrize("change, message", REFUSED)
def test_inapplicable_plan_is_refused_in_one_line(change, message, plans, tmp_path):
    document = json.loads(json.dumps(plans[0]))
    change(document)
    result, file = run(document, tmp_path, "-o", "script")
    assert result.exit_code == 2
    assert result.stderr == f"kubestow: error: {file}: {message}\n"
    assert result.stdout == ""


@pytest.mark.parametrize(
    "text, message",
    [
        pytest.param("", "is empty; expected a plan, as `kubestow solve -o json` prints it", id="nothing"),
        pytest.param("[]", NOT_A_PLAN, id="a list"),
        pytest.param(
            '{"a": 1}\n{"b": 2}',
            "must hold one document, a plan, as `kubestow solve -o json` prints it, not 2",
            id="two documents",
        ),
        pytest.param(
            '{"before": {}, "after": {}}',
            "is a comparison of two releases, and its plans cannot be applied",
            id="an upgrade",
        ),
    ],
)
def test_non_plan_document_is_refused_in_one_line(text, message, tmp_path):
    result, file = run(text, tmp_path)
    assert result.exit_code == 2
    assert result.stderr == f"kubestow: error: {file}: {message}\n"


@pytest.mark.parametrize(
    "places",
    [
        pytest.param({}, id="no place"),
        pytest.param({"volume": "v", "volumeUid": "u", "node": "a"}, id="two places"),
    ],
)
def test_volume_claim_needs_either_volume_or_node(places, plans, tmp_path):
    document = json.loads(json.dumps(plans[0]))
    document["objects"]["volumeClaims"] = [{"claim": "default/data", "uid": "u", **places}]
    result, file = run(document, tmp_path)
    message = "objects: must have either a volume or a node to provision one for"
    assert result.stderr == f"kubestow: error: {file}: PersistentVolumeClaim default/data: {message}\n"


@pytest.mark.parametrize(
    "version", ["v1", "resource.k8s.io/v1; touch hit", "../x/v1", "resource.k8s.io/../v1"]
)
def test_invalid_claim_api_version_is_refused(version, plans, tmp_path):
    document = json.loads(json.dumps(plans[0]))
    document["objects"]["claims"] = [{"claim": "default/c", "apiVersion": version, "uid": "u"}]
    result, file = run(document, tmp_path, "-o", "script")
    assert result.stderr.startswith(
        f"kubestow: error: {file}: ResourceClaim default/c: apiVersion: must be a DNS "
    )
    assert (result.exit_code, result.stdout) == (2, "")


OPTIONAL_FIELDS = [
    pytest.param(["limits"], id="limits"),
    pytest.param(["unschedulable"], id="unschedulable pods"),
    pytest.param(["allocations"], id="allocations"),
    pytest.param(["placements"], id="placements"),
    pytest.param(["fallbacks"], id="fallbacks"),
    pytest.param(["stats", "wallSeconds"], id="seconds"),
    pytest.param(["stats", "progress"], id="the progress of the search"),
]


@pytest.mark.parametrize("path", OPTIONAL_FIELDS)
def test_missing_optional_field_does_not_change_output(path, plans, tmp_path):
    document = json.loads(json.dumps(plans[0]))
    *names, last = path
    parent = document
    for name in names:
        parent = parent[name]
    parent.pop(last, None)
    assert run(document, tmp_path)[0].stdout == run(plans[0], tmp_path)[0].stdout != ""


def test_comparison_requires_scheduler_option(plans, tmp_path):
    both = {"optimal": plans[0], "greedy": plans[1]}
    result, file = run(both, tmp_path)
    choice = "is a comparison, which holds two plans: --scheduler optimal or --scheduler greedy chooses one"
    assert result.stderr == f"kubestow: error: {file}: {choice}\n"
    for name, plan in both.items():
        assert run(both, tmp_path, "--scheduler", name)[0].stdout == run(plan, tmp_path)[0].stdout != ""
    result, file = run(plans[1], tmp_path, "--scheduler", "optimal")
    assert result.stderr == f"kubestow: error: {file}: scheduler: is greedy, not optimal\n"


def test_devices_with_binding_conditions_are_refused(tmp_path):
    _, snapshot = cluster_of(manifest(DEVICES), tmp_path)
    result, file = run(solve_both(snapshot)[0].model_dump(by_alias=True), tmp_path)
    why = "its devices have binding conditions (KEP-5007), which only a scheduler waits for"
    assert result.stderr == f"kubestow: error: {file}: ResourceClaim default/c: objects: {why}\n"


def test_eviction_for_a_job_that_awaits_admission_is_a_condition(tmp_path):
    objects = cluster(node("a", cpu="1"), pod("v").req(cpu="1").on("a"), pod("p").req(cpu="1").priority(10))
    document = ks.solve(cluster_of(manifest(objects), tmp_path)[1], work_limit=1).to_dict()
    document["objects"]["pods"][-1]["needsAdmission"] = True
    assert "has yet to admit (default/p)" in run(document, tmp_path)[0].stderr
    script = run(document, tmp_path, "--accept-conditions", "-o", "script")[0].stdout
    assert "# Accepted conditions\n#   pods are evicted for a job" in script


BYPASSED = {
    "a violated PDB": [budget("keep", app="web", allowed=0)],
    "an empty selector": [budget("all", allowed=0)],
    "two open PDBs": [budget("one", app="web", allowed=1), budget("two", app="web", allowed=1)],
}


@pytest.mark.parametrize("budgets", BYPASSED.values(), ids=BYPASSED)
def test_deletion_past_a_pdb_needs_the_option(budgets, tmp_path):
    victim = pod("v").label(app="web").req(cpu="1").priority(0).on("a")
    objects = cluster(node("a", cpu="1"), victim, pod("p").req(cpu="1").priority(10), budgets)
    solution = ks.solve(cluster_of(manifest(objects), tmp_path)[1], work_limit=1)
    result, _ = run(solution.to_dict(), tmp_path, "-o", "script")
    assert (result.exit_code, result.stdout) == (2, "")
    assert "--bypass-pdbs" in result.stderr
    with pytest.raises(InputError, match="bypass-pdbs"):
        solution.to_manifest()
    requests = json.loads(run(solution.to_dict(), tmp_path, "--bypass-pdbs", "-o", "json")[0].stdout)
    actions = [request["action"] for request in requests]
    assert len(requests[actions.index("delete") - 2]["budgets"]) == len(budgets)


@pytest.mark.parametrize("kind", ["DeviceClass", "ResourceClaim"])
def test_allocation_whose_configuration_a_snapshot_omits_is_refused(kind, tmp_path):
    devices = device_class(), slice_on("a", gpu("g0")), device_claim("c")
    documents, _ = cluster_of(manifest(cluster(node("a"), *devices, pod_with_claims("p", "c"))), tmp_path)
    spec = next(item for item in documents if item["kind"] == kind)["spec"]
    spec.get("devices", spec)["config"] = [
        {"opaque": {"driver": "gpu.example.com", "parameters": {"mode": "own"}}}
    ]
    dump, saved = tmp_path / "dump.json", tmp_path / "saved.json"
    dump.write_text(json.dumps(documents))
    assert CliRunner().invoke(main, ["snapshot", str(dump), "-o", str(saved)]).exit_code == 0
    assert "mode: own" in ks.solve(dump, work_limit=1).to_manifest()
    result, _ = run(ks.solve(saved, work_limit=1).to_dict(), tmp_path)
    assert (result.exit_code, "lacks its driver's configuration" in result.stderr) == (2, True)


HOSTILE = [
    "x; touch hit",
    "$(touch hit)",
    "`touch hit`",
    "a'b",
    'a"b',
    "a\nb",
    "../../pods",
    "-A",
    "a/b",
    ".",
]


@pytest.mark.parametrize("name", HOSTILE)
@pytest.mark.parametrize("where", ["pod", "node"])
def test_invalid_object_names_are_refused(where, name, plans, tmp_path):
    document = json.loads(json.dumps(plans[0]))
    if where == "pod":
        document["objects"]["pods"][0]["pod"] = document["steps"][0]["bind"] = f"default/{name}"
    else:
        document["steps"][0]["node"] = name
    result, _ = run(document, tmp_path, "-o", "script")
    assert result.exit_code == 2
    assert "must be a DNS" in result.stderr
    assert result.stdout == ""
