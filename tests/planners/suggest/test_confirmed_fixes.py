"""A fix is confirmed as it is printed, and has commands only for objects that nothing else manages."""

import pytest
from support.builders import dumps

import kubestow as ks
from kubestow.instances.manifests import snapshot_of
from kubestow.models.inputs.changes import ChangeSet, DeletePod, Patch
from kubestow.models.inputs.step_costs import StepCosts
from kubestow.models.pending import Fix, Manager, PendingCause, SuggestedStep
from kubestow.planners.suggest.applying import apply_fix
from kubestow.planners.suggest.kubectl import kubectl_lines
from kubestow.reports.diagnosis.advice import advice_lines

SEARCH = {"workers": 1, "time_limit": 600}
NODES = [dumps.node("a"), dumps.node("b")]
OWNED = {"ownerReferences": [{"apiVersion": "example.com/v1", "kind": "Shop", "name": "main", "uid": "u"}]}
QUEUED = {"labels": {"kueue.x-k8s.io/queue-name": "team"}}


def replica_set(name, hosts, metadata=(), **spec):
    workload = dumps.workload(
        "ReplicaSet", f"ml/{name}", len(hosts), reports=len(hosts), template=dumps.pod_spec(**spec)
    )
    workload["metadata"].update(metadata)
    return [
        workload,
        *(dumps.pod(f"ml/{name}-{k}", host, owner=name, **spec) for k, host in enumerate(hosts)),
    ]


def drained(*objects, minimum=1, metadata=()):
    spec = {"selector": {}, "minAvailable": minimum}
    budget = dumps.raw("PodDisruptionBudget", "ml/keep", "policy/v1", spec=spec, metadata=dict(metadata))
    return ks.drain(snapshot_of([*NODES, budget, *objects]), ["a"], **SEARCH)


def applied(objects, change):
    return apply_fix(snapshot_of(objects), ChangeSet(name="fix", changes=(change,)))


@pytest.mark.parametrize("tolerations, target", [([], "b"), ([{"operator": "Exists"}], "a")])
def test_move_fails_if_the_replacement_returns_despite_the_cordon(tolerations, target):
    objects = [*NODES, *replica_set("web", "a", tolerations=tolerations), *replica_set("db", "b", cpu="3")]
    outcome = applied(objects, DeletePod("pod/ml/web-0", evict=True))
    assert (outcome.kubectl[0], outcome.kubectl[-1]) == ("kubectl cordon a", "kubectl uncordon a")
    assert {pod.name: pod.spec.node_name for pod in outcome.changed.snapshot.pods}["web-0"] == target
    assert outcome.strands_pods == (target == "a")


@pytest.mark.slow
def test_edit_is_no_fix_if_the_template_has_another_obstacle():
    workload, pending = replica_set("web", [None], cpu="5")
    workload["spec"]["template"]["spec"]["nodeSelector"] = {"pool": "gone"}
    costs = StepCosts(costs={"request": 4})
    [answer] = ks.suggest(snapshot_of([*NODES, workload, pending]), costs=costs, **SEARCH).answer.answers
    assert [each.fix.works for each in answer.suggestions] == [False]


@pytest.mark.parametrize(
    "metadata, manager",
    [
        ({}, None),
        (OWNED, {"object": "Shop main", "reason": "owned"}),
        (QUEUED, {"object": "ReplicaSet ml/web", "reason": "queued"}),
    ],
)
def test_managed_template_gets_no_command(metadata, manager):
    patch = Patch("Pod/ml/web-0", {"spec": {"nodeSelector": {"pool": "x"}}})
    outcome = applied([*NODES, *replica_set("web", [None], metadata)], patch)
    assert (outcome.manager and dict(outcome.manager)) == manager
    assert all(line.startswith("#") for line in outcome.kubectl) == bool(manager)


@pytest.mark.parametrize("spec, reason", [({"containers": []}, "autoscaled"), ({"nodeSelector": {}}, None)])
def test_vertical_autoscaler_manages_only_the_requests(spec, reason):
    workload, pending = replica_set("web", [None])
    pending["metadata"]["annotations"] = {"vpaUpdates": "Pod resources updated by web"}
    manager = applied([*NODES, workload, pending], Patch("Pod/ml/web-0", {"spec": spec})).manager
    assert (manager and manager.reason) == reason


@pytest.mark.parametrize(
    "strategy, is_patched",
    [
        ({"type": "RollingUpdate"}, True),
        ({"type": "RollingUpdate", "rollingUpdate": {"partition": 0}}, False),
        ({"type": "OnDelete"}, False),
    ],
)
def test_stateful_set_without_rolling_update_gets_a_partition(strategy, is_patched):
    workload, pending = dumps.workload("StatefulSet", "ml/web", reports=1), dumps.pod("ml/web-0")
    workload["spec"]["updateStrategy"] = strategy
    pending["metadata"]["ownerReferences"][0] |= {"kind": "StatefulSet", "uid": "uid-StatefulSet-web"}
    patch = Patch("Pod/ml/web-0", {"spec": {"nodeSelector": {"pool": "x"}}})
    commands = applied([*NODES, workload, pending], patch).kubectl
    assert commands[-1].startswith("kubectl delete pod")
    assert any('{"partition":0}' in line for line in commands) == is_patched


@pytest.mark.slow
def test_explain_calls_the_edit_of_an_owned_workload_unconfirmed():
    result = ks.pending(snapshot_of([*NODES, *replica_set("web", [None], OWNED, cpu="5")]), **SEARCH)
    assert not result.summary.causes[0].fixes
    assert "check (unconfirmed): request 4 cpu" in str(result)
    assert "in the pod settings of Shop/main" in str(result)


@pytest.mark.parametrize(
    "metadata, reasons",
    [
        ({"annotations": {"autoscaling.keda.sh/paused-replicas": "0"}}, ["paused"]),
        ({"annotations": {"autoscaling.keda.sh/paused": "false"}}, []),
        (OWNED, ["owned"]),
    ],
)
def test_replicas_of_a_managed_autoscaler_are_unconfirmed(metadata, reasons):
    spec = {"scaleTargetRef": {"kind": "ReplicaSet", "name": "web"}}
    scaler = dumps.raw("ScaledObject", "ml/auto", "keda.sh/v1alpha1", spec=spec, metadata=metadata)
    answer = drained(*replica_set("web", "a"), scaler).answer
    assert [each.manager.reason for each in answer.unconfirmed] == reasons
    assert ("minReplicaCount" in str(answer.fixes)) == (not reasons)


def test_owned_budget_is_not_patched():
    owner = {"apiVersion": "v1", "kind": "ConfigMap", "name": "chart", "uid": "u"}
    result = drained(*replica_set("web", "a"), metadata={"ownerReferences": [owner]})
    assert [fix.steps[0].kind for fix in result.answer.fixes] == ["replicas"]
    assert "the owner, ConfigMap ml/chart" in " ".join(str(result).split())


def test_budget_of_two_workloads_needs_one_more_replica():
    answer = drained(*replica_set("web", "abb"), *replica_set("api", "bbb"), minimum=6).answer
    assert answer.fixes[0].kubectl == ("kubectl scale replicaset web -n ml --replicas=4",)


def test_volcano_queues_are_raised_from_the_top_down():
    parents = {"leaf": "team", "team": "top", "top": ""}
    queues = [
        dumps.raw("Queue", name, "scheduling.volcano.sh/v1beta1", spec={"parent": parents[name]})
        for name in parents
    ]
    changes = tuple(Patch(f"Queue/{name}", {"spec": {"capability": {"cpu": "9"}}}) for name in parents)
    lines = kubectl_lines(snapshot_of([*NODES, *queues]), ChangeSet(name="fix", changes=changes))
    assert [line.split()[3] for line in lines] == ["top", "team", "leaf"]


def test_budget_of_an_unknown_operator_gets_its_numbers_and_an_edit_of_the_owner():
    result = drained(*replica_set("web", "a", OWNED), metadata=OWNED)
    text = " ".join(str(result).split())
    assert not result.answer.fixes
    assert "check (unconfirmed): 2 replicas instead of 1" in text
    assert "minAvailable 0 instead of 1" in text
    assert "# change Shop/main, so that ReplicaSet/ml/web has 2 replicas" in text
    assert "cordon" not in text


@pytest.mark.slow
def test_confirmed_fix_precedes_a_slightly_cheaper_unconfirmed_change():
    snapshot = snapshot_of([*NODES, *replica_set("web", ["a", "b", None], OWNED, cpu="2500m")])
    text = str(ks.pending(snapshot, **SEARCH))
    assert text.index("fix: add a node") < text.index("check (unconfirmed): request")
    [answer] = ks.suggest(snapshot, **SEARCH).answer.answers
    assert [bool(each.fix.manager) for each in answer.suggestions] == [False, True]


@pytest.mark.slow
def test_managed_change_precedes_a_fix_that_places_fewer_pods():
    # A new node places one of the pods, and a lower request places both.
    snapshot = snapshot_of([*NODES, *replica_set("web", ["a", "b", None, None], OWNED, cpu="2500m")])
    result = ks.pending(snapshot, **SEARCH)
    [cause] = result.summary.causes
    assert cause.fixes
    assert cause.unconfirmed_first
    assert str(result).index("check (unconfirmed): request") < str(result).index("fix: add a node")


@pytest.mark.parametrize("is_first, start", [(None, "fix:"), (True, "check")])
def test_report_follows_the_order_of_the_planner(is_first, start):
    step = SuggestedStep(kind="other", object="", text="edit", cost=1)
    fix = Fix(subject="Pod ml/web", steps=(step,), places=1)
    managed = fix.model_copy(update={"manager": Manager(object="Shop main", reason="owned")})
    cause = PendingCause(
        kind="capacity", pods=("ml/web",), fixes=(fix,), unconfirmed=managed, unconfirmed_first=is_first
    )
    assert advice_lines(cause, 1)[0].startswith(start)


@pytest.mark.parametrize(
    "api_version, kind, name",
    [("nvidia.com/v1", "ClusterPolicy", "main"), ("ray.io/v1", "RayCluster", "ml/main")],
)
@pytest.mark.parametrize("has_workload", [False, True])
def test_owner_has_a_namespace_only_if_its_kind_is_known(api_version, kind, name, has_workload):
    owner = {"apiVersion": api_version, "kind": kind, "name": "main", "uid": "u", "controller": True}
    objects = replica_set("web", [None], cpu="5")[0 if has_workload else 1 :]
    objects[0]["metadata"]["ownerReferences"] = [owner]
    change = ks.pending(snapshot_of([*NODES, *objects]), **SEARCH).summary.causes[0].unconfirmed
    assert change.manager.object == f"{kind} {name}"
    assert change.steps[0].object == ("ReplicaSet ml/web" if has_workload else f"{kind} {name}")
    assert f" {kind}/main," in change.kubectl[-1]


def test_explain_and_suggest_give_the_same_advice_for_a_pod_that_exceeds_every_node():
    pod = dumps.pod("ml/web")
    pod["spec"]["containers"][0]["resources"] = {"requests": {"example.com/card": "2"}}
    node = dumps.node("a")
    node["status"]["allocatable"]["example.com/card"] = "1"
    snapshot = snapshot_of([node, pod])
    [cause] = ks.pending(snapshot, **SEARCH).summary.causes
    [answer] = ks.suggest(snapshot, **SEARCH).answer.answers
    assert cause.remedy == answer.remedy == "lower the request, or add a larger node"
