"""All commands agree about each row of the table of controller kinds."""

import pytest
from support.builders.lifecycle import ZONE, cluster, with_metadata
from support.builders.what_if import budget, node, pod, workload
from support.runners.simulation import Run

import kubestow as ks
from kubestow.instances.gangs.kueue_flavors import untolerated_taints
from kubestow.instances.size_limits import MAX_PODS, check_pod_limit
from kubestow.instances.what_if.apply import apply_changes
from kubestow.models.errors import InputError
from kubestow.models.inputs import changes
from kubestow.models.inputs.scenario import SECOND, Delete, Drain, Put, Scale, Scenario, TimedEvent, Zone
from kubestow.models.kubernetes.kueue import ResourceFlavorSpec
from kubestow.models.kubernetes.pod import Pod
from kubestow.models.kubernetes.workload_kinds import (
    BUILT_IN_KINDS,
    SCALABLE_KINDS,
    UNKNOWN_KIND,
    WORKLOAD_KINDS,
    WorkloadKindSpec,
)
from kubestow.models.lifecycle.owners import workloads_in
from kubestow.planners.check.plans import check_plan
from kubestow.solver.api import solve_round
from kubestow.solver.options import SolveOptions

ROWS = [*BUILT_IN_KINDS.values(), *WORKLOAD_KINDS, UNKNOWN_KIND]
each_row = pytest.mark.parametrize("row", ROWS, ids=lambda row: f"{row.kind}.{row.group}")
NODES = [node("a", "x"), node("b", "y")]


def controller(kind, cpu="1", **spec):
    """Return a built-in workload that wants two pods."""
    count = {"Job": {"parallelism": 2}, "DaemonSet": {}}.get(kind, {"replicas": 2})
    if kind == "ReplicationController":
        return workload(kind, "web", cpu, selector={"app": "web"}, **count) | {"apiVersion": "v1"}
    return workload(kind, "web", cpu, **count, **spec)


def running(row, **spec):
    """Return pods on a and b, with their workload if it is built in. ReplicaSets of revisions are omitted."""
    if row.revision_label:
        pods = [
            pod(f"web-{k}", on, "ReplicaSet/web-5d", labels={row.revision_label: "5d"})
            for k, on in enumerate("ab")
        ]
    else:
        pods = [pod(f"web-{k}", on, f"{row.kind}/web") for k, on in enumerate("ab")]
        for item in pods:
            item["metadata"]["ownerReferences"][0]["apiVersion"] = f"{row.group}/v1".removeprefix("v1/")
    return [*pods, controller(row.kind, **spec)] if row in BUILT_IN_KINDS.values() else pods


def simulate(snapshot, action):
    return Run(
        Scenario(name="s", snapshot=snapshot, duration=900 * SECOND, events=(TimedEvent(SECOND, action),))
    )


def what_if(snapshot, change):
    return apply_changes(snapshot, changes.ChangeSet(name="s", changes=(change,)))


def replaced_by_command(snapshot, name):
    """Return how many pods drain, what-if and simulate replace when a node is emptied."""
    stages = ks.drain(snapshot, [name], workers=1).answer.stages
    return (
        sum(len(batch.moves) for stage in stages for batch in stage.batches),
        len(what_if(snapshot, changes.RemoveNode(name)).recreated),
        len(simulate(snapshot, Drain(name)).of("PodBound")),
    )


def expected_replacements(row):
    if row.manages == "nodes" or row.stops_with_node:
        return 0
    return 2 if row.restarts_together_under("") else 1


def suggested_moves(*objects):
    """Return the commands that make space on a or b by moving a pod."""
    [answer] = ks.suggest(
        cluster(*NODES, *objects, pod("big", cpu="4")), "big", alternatives=8, workers=1
    ).answer.answers
    return [item.kubectl for item in answer.suggestions if [step.kind for step in item.steps] == ["move"]]


@each_row
def test_commands_replace_the_same_pods_of_a_complete_workload(row):
    snapshot = cluster(*NODES, *running(row), expand=True)
    assert not snapshot.expanded
    assert replaced_by_command(snapshot, "a") == (expected_replacements(row),) * 3


@pytest.mark.slow
@each_row
def test_suggest_evicts_only_a_pod_that_is_replaced_alone(row):
    commands = suggested_moves(*running(row))
    assert bool(commands) == (expected_replacements(row) == 1)
    assert all("/eviction" in line for (line,) in commands)


@pytest.mark.slow
def test_suggest_respects_a_pdb_with_an_empty_selector():
    assert not suggested_moves(*running(BUILT_IN_KINDS["ReplicaSet"]), budget(selector={}, minAvailable=2))


@each_row
def test_outage_replaces_the_same_pods(row):
    snapshot = cluster(*NODES, *running(row))
    expected = expected_replacements(row) if row.replaces == "at-once" else 0
    assert len(what_if(snapshot, changes.Outage("x", ZONE)).recreated) == expected
    assert len(simulate(snapshot, Zone(ZONE, "x", unreachable=True)).of("PodBound")) == expected


@pytest.mark.parametrize("kind", SCALABLE_KINDS)
def test_commands_create_the_same_missing_pods(kind):
    snapshot = cluster(*NODES, controller(kind))
    assert len(cluster(*NODES, controller(kind), expand=True).pods) == 2
    assert len(what_if(snapshot, changes.ScaleWorkload(f"{kind}/web", 3)).new_pods) == 3
    assert len(simulate(snapshot, Scale(kind, "shop/web", 3)).of("PodBound")) == 3


@pytest.mark.parametrize("cpu", ["2", "4", "9"], ids=["fits beside", "fits alone", "never fits"])
@pytest.mark.parametrize(
    "kind, spec",
    [
        *((kind, {}) for kind, row in BUILT_IN_KINDS.items() if row.template_edit != "rejected"),
        ("Deployment", {"strategy": {"type": "Recreate"}}),
        ("Deployment", {"strategy": {"rollingUpdate": {"maxSurge": 0, "maxUnavailable": 1}}}),
        ("Deployment", {"paused": True}),
        ("StatefulSet", {"podManagementPolicy": "Parallel"}),
        ("StatefulSet", {"updateStrategy": {"rollingUpdate": {"partition": 1}}}),
        ("StatefulSet", {"updateStrategy": {"type": "OnDelete"}}),
        ("DaemonSet", {"updateStrategy": {"rollingUpdate": {"maxSurge": 1, "maxUnavailable": 0}}}),
        ("DaemonSet", {"updateStrategy": {"type": "OnDelete"}}),
    ],
    ids=str,
)
def test_rollout_ends_with_the_same_pods(kind, spec, cpu):
    snapshot = cluster(*NODES, *running(BUILT_IN_KINDS[kind], **spec))
    edited = controller(kind, cpu, **spec)
    patch = {"patch": f"{kind}/web", "with": {"spec": edited["spec"]}}
    [scenario] = ks.what_if(snapshot, {"changes": [patch]}, workers=1).answer.scenarios
    predicted = [(item.updated, item.ready) for item in scenario.rollouts] or [(0, 2)]
    run = simulate(snapshot, Put(tuple(workloads_in(cluster(*NODES, edited)))))
    bound = [item for item in run.simulation.world.objects.all(Pod) if item.spec.node_name]
    updated = sum(item.spec.containers[0].resources.requests["cpu"] > 1 for item in bound)
    assert predicted == [(updated, len(bound))]


@pytest.mark.parametrize("worker_owner", ["Pod/web-0", "StatefulSet/web-0"])
def test_leader_takes_its_workers_but_not_the_reverse(worker_owner):
    spec = {"leaderWorkerTemplate": {"restartPolicy": "None"}}
    meta = {"name": "web", "namespace": "shop"}
    group = {
        "apiVersion": "leaderworkerset.x-k8s.io/v1",
        "kind": "LeaderWorkerSet",
        "metadata": meta,
        "spec": spec,
    }
    pods = [pod("web-0", "a", "StatefulSet/web"), pod("web-0-1", "b", worker_owner)]
    if "StatefulSet" in worker_owner:
        pods = [with_metadata(item, "labels", {"leaderworkerset.sigs.k8s.io/name": "web"}) for item in pods]
    snapshot = cluster(*NODES, group, *pods)
    assert replaced_by_command(snapshot, "a") == (2, 2, 2)
    assert replaced_by_command(snapshot, "b") == (1, 1, 1)


@pytest.mark.parametrize("evict", [True, False])
def test_job_that_ignores_disruptions_survives_only_an_eviction(evict):
    policy = {
        "rules": [{"action": "Ignore", "onPodConditions": [{"type": "DisruptionTarget", "status": "True"}]}]
    }
    snapshot = cluster(*NODES, *running(BUILT_IN_KINDS["Job"], backoffLimit=0, podFailurePolicy=policy))
    assert len(what_if(snapshot, changes.DeletePod("pod/web-0", evict)).recreated) == evict
    assert (
        len(simulate(snapshot, Drain("a") if evict else Delete("Pod", "shop/web-0")).of("PodBound")) == evict
    )


FOREVER = {"operator": "Exists"}
A_MINUTE = {"operator": "Exists", "effect": "NoExecute", "tolerationSeconds": 60}
OTHER_VALUE = {"key": "node.kubernetes.io/unreachable", "value": "other"}


@pytest.mark.parametrize(
    "tolerations, times",
    [([FOREVER, A_MINUTE], []), ([A_MINUTE, FOREVER], [61]), ([OTHER_VALUE], [1]), ([], [301])],
)
def test_first_matching_toleration_applies(tolerations, times):
    snapshot = cluster(*NODES, pod("web-0", "a", "ReplicaSet/web", tolerations=tolerations))
    assert simulate(snapshot, Zone(ZONE, "x", unreachable=True)).times("PodGivenUp") == times
    assert len(what_if(snapshot, changes.Outage("x", ZONE)).recreated) == len(times)


@pytest.mark.parametrize("owner, terminating", [("DaemonSet/d", False), ("Node/a", False), ("", True)])
def test_pack_and_free_nodes_agree_on_empty_nodes(owner, terminating):
    others = [pod(f"other-{on}", on, owner, terminating=terminating) for on in "ab"]
    snapshot = cluster(*NODES, *running(BUILT_IN_KINDS["ReplicaSet"]), *others)
    for goal in ("pack", "free-nodes"):
        tiers = ks.rebalance(snapshot, goal=goal, workers=1).answer.optimal.tiers
        assert [(tier.value, tier.proven) for tier in tiers] == [(1, True), (1, True)]


@pytest.mark.parametrize("value, is_refuted", [(1, False), (2, False), (3, True)])
def test_check_accepts_a_stored_pack_tier_that_counts_daemons(value, is_refuted):
    snapshot = cluster(*NODES, pod("daemon", "a", "DaemonSet/d"), pod("old", "b"), pod("new"))
    plan = solve_round(snapshot, SolveOptions(prefer="pack", workers=1)).plan
    assert plan.placed() == {"shop/new": "b"}
    stored = plan.tiers[-1].model_copy(update={"value": value, "bound": value})
    findings = check_plan(snapshot, plan.model_copy(update={"tiers": (*plan.tiers[:-1], stored)}))
    assert any(finding.holds is False for finding in findings) == is_refuted


@pytest.mark.parametrize("kind", SCALABLE_KINDS)
def test_pod_limit_applies_to_every_scalable_kind(kind):
    item = controller(kind)
    item["spec"]["parallelism" if kind == "Job" else "replicas"] = MAX_PODS + 1
    with pytest.raises(InputError, match="the limit is"):
        check_pod_limit(cluster(*NODES, item), "scenario.yaml")


@pytest.mark.parametrize(
    "operator, value, is_tolerated", [("Gt", "900", True), ("Gt", "950", False), ("Lt", "990", True)]
)
def test_kueue_flavor_and_node_agree_on_a_toleration(operator, value, is_tolerated):
    taints = [{"key": "sla", "value": "950", "effect": "NoSchedule"}]
    tolerations = [{"key": "sla", "operator": operator, "value": value}]
    snapshot = cluster(NODES[0] | {"spec": {"taints": taints}}, pod("web", tolerations=tolerations))
    assert bool(ks.greedy(snapshot).placed) == is_tolerated
    flavor = ResourceFlavorSpec.model_validate({"nodeTaints": taints})
    assert (not untolerated_taints(flavor, snapshot.pods[0])) == is_tolerated


@pytest.mark.parametrize(
    "fields",
    [{}, {"restartsTogether": True}, {"stopsWithNode": True}, {"replaces": "after-termination"}],
    ids=str,
)
def test_new_kind_needs_only_its_row(fields):
    pod_sets = [{"name": "main", "template": "spec.template", "count": ["spec.replicas"]}]
    spec = {"group": "example.com", "kind": "Herd", "podSets": pod_sets, **fields}
    declared = {
        "apiVersion": "kubestow/v1",
        "kind": "WorkloadKind",
        "metadata": {"name": "herd"},
        "spec": spec,
    }
    herd = controller("ReplicaSet") | {"apiVersion": "example.com/v1", "kind": "Herd"}
    assert len(cluster(*NODES, declared, herd, expand=True).pods) == 2
    row = WorkloadKindSpec.model_validate(spec)
    snapshot = cluster(*NODES, declared, herd, *running(row), expand=True)
    assert replaced_by_command(snapshot, "a") == (expected_replacements(row),) * 3
