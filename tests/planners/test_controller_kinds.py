"""All commands agree about each row of the table of controller kinds."""

import json
from functools import reduce

import pytest
from support.builders.lifecycle import ZONE, cluster, with_metadata
from support.builders.what_if import budget, meta, node, pod, workload
from support.runners.simulation import Run
from support.runners.simulation import scenario as read_scenario

import kubestow as ks
from kubestow.instances.anonymous.snapshot import Anonymiser, anonymous
from kubestow.instances.other_schedulers.kueue_flavors import untolerated_taints
from kubestow.instances.size_limits import MAX_PODS, check_pod_limit
from kubestow.instances.what_if.apply import apply_changes
from kubestow.models.errors import InputError, KubestowError
from kubestow.models.inputs import changes
from kubestow.models.inputs.scenario import SECOND, Delete, Drain, Put, Scale, Scenario, TimedEvent, Zone
from kubestow.models.kubernetes.annotations import COMPLETION_INDEX
from kubestow.models.kubernetes.kueue import ResourceFlavorSpec
from kubestow.models.kubernetes.pod import Pod
from kubestow.models.kubernetes.workload_kinds import (
    BUILT_IN_KINDS,
    UNKNOWN_KIND,
    WORKLOAD_KINDS,
    KindTable,
    WorkloadKindSpec,
)
from kubestow.models.lifecycle.owners import Owners, workloads_in
from kubestow.solver.api import solve_round
from kubestow.solver.options import SolveOptions

ROWS = [*BUILT_IN_KINDS.values(), *WORKLOAD_KINDS, UNKNOWN_KIND]
SCALABLE_ROWS = {f"{row.kind}.{row.group}": row for row in ROWS if row.manages and row.pod_sets}
each_row = pytest.mark.parametrize("row", ROWS, ids=lambda row: f"{row.kind}.{row.group}")
each_scalable_row = pytest.mark.parametrize("row", SCALABLE_ROWS.values(), ids=SCALABLE_ROWS)
NODES = [node("a", "x"), node("b", "y")]


def controller(kind, cpu="1", **spec):
    """Return a built-in workload that wants two pods."""
    count = {"Job": {"parallelism": 2}, "DaemonSet": {}}.get(kind, {"replicas": 2})
    if kind == "ReplicationController":
        return workload(kind, "web", cpu, selector={"app": "web"}, **count) | {"apiVersion": "v1"}
    return workload(kind, "web", cpu, **count, **spec)


def scalable(row, size=2):
    """Return a workload of any scalable kind, with its template and count at the row's paths."""
    if row in BUILT_IN_KINDS.values():
        item = controller(row.kind)
    else:
        item = {"apiVersion": f"{row.group}/v1", "kind": row.kind, "metadata": meta("web")}
    [paths] = row.pod_sets
    template = controller("Job" if row.manages == "completions" else "ReplicaSet")["spec"]["template"]
    for path, value in ((paths.template, template), (paths.count[0], size)):
        *parents, field = path.partition("|")[0].split(".")
        reduce(lambda part, key: part.setdefault(key, {}), parents, item)[field] = value
    return item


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
    if row.manages == "nodes" or row.stops_with_node or row.replaces == "never":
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
    assert all(" ".join(lines).count("/eviction") == 1 for lines in commands)


@pytest.mark.slow
def test_suggest_respects_a_pdb_with_an_empty_selector():
    assert not suggested_moves(*running(BUILT_IN_KINDS["ReplicaSet"]), budget(selector={}, minAvailable=2))


@each_row
def test_outage_replaces_the_same_pods(row):
    snapshot = cluster(*NODES, *running(row))
    expected = expected_replacements(row) if row.replaces == "at-once" else 0
    assert len(what_if(snapshot, changes.Outage("x", ZONE)).recreated) == expected
    assert len(simulate(snapshot, Zone(ZONE, "x", unreachable=True)).of("PodBound")) == expected


@each_scalable_row
def test_commands_create_the_same_missing_pods(row):
    kind, snapshot = row.kind, cluster(*NODES, scalable(row))
    assert len(cluster(*NODES, scalable(row), expand=True).pods) == 2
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


@pytest.mark.parametrize(
    "value, states_proofs, is_refuted",
    [(1, False, False), (2, False, False), (2, True, True), (3, False, True)],
)
def test_check_accepts_a_pack_tier_that_counts_daemons_only_without_proofs(value, states_proofs, is_refuted):
    snapshot = cluster(*NODES, pod("daemon", "a", "DaemonSet/d"), pod("old", "b"), pod("new"))
    plan = solve_round(snapshot, SolveOptions(prefer="pack", workers=1)).plan
    assert plan.placed() == {"shop/new": "b"}
    stored = plan.model_dump(mode="json", by_alias=True)
    stored["tiers"][-1] |= {"value": value, "bound": value}
    if not states_proofs:
        stored["tiers"] = [tier | {"proof": None} for tier in stored["tiers"]]
    assert ks.check(stored, snapshot).holds != is_refuted


@each_scalable_row
def test_pod_limit_applies_to_every_scalable_kind(row):
    item = scalable(row, MAX_PODS + 1)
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


HERDS = {
    "new pods only": {"manages": "replicas"},
    "rolling": {"manages": "replicas", "templateEdit": "rolls-out"},
    "revisions": {"manages": "replicas", "templateEdit": "rolls-out", "revisionLabel": "example.com/hash"},
    "ordinals": {"manages": "ordinals", "templateEdit": "rolls-out"},
}


def herd(cpu="1", **pace):
    """Return a workload of a made-up kind, with field names of its own, that wants two pods."""
    spec = {"size": 2, "member": controller("ReplicaSet", cpu)["spec"]["template"], "pace": pace}
    return {"apiVersion": "example.com/v1", "kind": "Herd", "metadata": meta("web"), "spec": spec}


def herd_objects(fields, **pace):
    """Return the nodes, the row of that kind, its workload, and last its two pods."""
    spec = {
        "group": "example.com",
        "kind": "Herd",
        "podSets": [{"template": "spec.member", "count": ["spec.size"]}],
        "maxSurge": "spec.pace.extra",
        "maxUnavailable": "spec.pace.down",
        "partition": "spec.pace.keep",
        **fields,
    }
    row = {"apiVersion": "kubestow/v1", "kind": "WorkloadKind", "metadata": {"name": "herd"}, "spec": spec}
    return [*NODES, row, herd(**pace), *running(WorkloadKindSpec.model_validate(spec))]


def pods_after(tmp_path, objects, **event):
    """Simulate one event from a scenario file, and return the pods that end on a node."""
    document = {"duration": "900s", "cluster": {"objects": objects}, "events": [{"at": "1s", **event}]}
    run = Run(read_scenario(tmp_path, json.dumps(document)))
    return [item for item in run.simulation.world.objects.all(Pod) if item.spec.node_name]


@pytest.mark.parametrize("name", HERDS)
def test_new_kind_scales_by_its_row(name, tmp_path):
    objects = herd_objects(HERDS[name])
    assert len(cluster(*objects[:-2], expand=True).pods) == 2
    snapshot = cluster(*objects, expand=True)
    assert replaced_by_command(snapshot, "a") == (1, 1, 1)
    for size in (1, 3):
        assert len(what_if(snapshot, changes.ScaleWorkload("herd/web", size)).snapshot.pods) == size
        assert len(pods_after(tmp_path, objects, scale="Herd shop/web", replicas=size)) == size
    assert not pods_after(tmp_path, objects, delete="Herd shop/web")


@pytest.mark.slow
@pytest.mark.parametrize("name", HERDS)
def test_new_kind_works_in_suggest_and_fit(name):
    objects = herd_objects(HERDS[name])
    assert suggested_moves(*objects[2:])
    assert ks.fit(cluster(*objects), "herd/web", workers=1).to_dict()["optimal"]["copies"] == 6
    too_large = cluster(*objects[:3], herd("5"), expand=True)
    [answer] = ks.suggest(too_large, "herd/web", workers=1).answer.answers
    assert answer.suggestions[0].fix.manager.object == "Herd shop/web"
    assert answer.suggestions[0].kubectl[0].startswith("# in the pod template of Herd/web, let container")
    selective = herd()
    selective["spec"]["member"]["spec"]["nodeSelector"] = {"disk": "x"}
    [answer] = ks.suggest(cluster(*objects[:3], selective, expand=True), "herd/web", workers=1).answer.answers
    assert answer.suggestions[0].kubectl == (
        """# in the pod template of Herd/web, apply the patch '{"spec":{"nodeSelector":{"disk":null}}}'""",
    )


@pytest.mark.parametrize(
    "name, pace, cpu, updated, ready",
    [
        ("new pods only", {}, "2", 0, 2),
        *((name, {}, "2", 2, 2) for name in ("rolling", "revisions", "ordinals")),
        *((name, {}, "4", 0, 2) for name in ("rolling", "revisions")),
        *((name, {"extra": 0, "down": "50%"}, "4", 2, 2) for name in ("rolling", "revisions")),
        ("rolling", {"down": 1}, "9", 0, 1),
        ("ordinals", {}, "9", 0, 1),
        ("ordinals", {"keep": 1}, "2", 1, 2),
    ],
    ids=str,
)
def test_new_kind_rolls_out_by_its_row(name, pace, cpu, updated, ready, tmp_path):
    objects = herd_objects(HERDS[name], **pace)
    edit = {"set": "herd/web", "field": "spec.member.spec.containers[0].resources.requests.cpu", "value": cpu}
    [scenario] = ks.what_if(cluster(*objects), {"changes": [edit]}, workers=1).answer.scenarios
    assert ([(item.updated, item.ready) for item in scenario.rollouts] or [(0, 2)]) == [(updated, ready)]
    bound = pods_after(tmp_path, objects, add=[herd(cpu, **pace)])
    assert sum(item.spec.containers[0].resources.requests["cpu"] > 1 for item in bound) == updated
    assert len(bound) == ready


@pytest.mark.parametrize(
    "fields, pace, message",
    [
        ({"manages": "nodes"}, {}, "must be replicas or ordinals"),
        ({"manages": "replicas", "units": "spec.copies"}, {}, "cannot be combined"),
        ({"manages": "replicas"}, {"extra": "many"}, "spec.pace.extra"),
    ],
)
def test_invalid_row_or_rollout_limit_is_rejected(fields, pace, message):
    with pytest.raises(InputError, match=message):
        cluster(*herd_objects(fields, **pace))


@pytest.mark.parametrize("name", HERDS)
def test_anonymous_pods_still_belong_to_a_new_kind(name):
    objects = herd_objects(HERDS[name])
    objects[3] = cluster(*objects).custom_resources[-1].to_manifest()  # the form that `snapshot` passes
    snapshot = cluster(*anonymous(objects, Anonymiser()), expand=True)
    assert [Owners(snapshot).scale_of(item)[1] for item in snapshot.pods] == [2, 2]


@pytest.mark.parametrize("row", [row for row in ROWS if row.revision_label], ids=lambda row: row.kind)
def test_anonymous_pods_still_name_their_missing_workload(row):
    snapshot = cluster(*anonymous([*NODES, *running(row)[:2]], Anonymiser()))
    kind, key = Owners(snapshot).workload_name(snapshot.pods[0]).split()
    assert kind == row.kind
    assert "web" not in key


def job(completions=2, **spec):
    objects = running(BUILT_IN_KINDS["Job"], completions=completions, completionMode="Indexed", **spec)
    index = "batch.kubernetes.io/job-completion-index"
    return [*(with_metadata(objects[k], "annotations", {index: str(k)}) for k in range(2)), objects[2]]


def operator_group(api_version, kind, spec, owners):
    """Return an operator's workload, and its pods on a and b with these owners."""
    label = KindTable().row(kind, api_version).name_label
    pods = (pod(f"web-{k}", "ab"[k], owner, labels={label: "web"}) for k, owner in enumerate(owners))
    return [{"apiVersion": api_version, "kind": kind, "metadata": meta("web", uid="1"), "spec": spec}, *pods]


def job_set(restarts):
    spec = {"failurePolicy": {"maxRestarts": restarts}}
    jobs = [workload("Job", name, backoffLimit=0) for name in "xy"]
    for item in jobs:
        item["spec"]["template"]["metadata"]["labels"]["jobset.sigs.k8s.io/jobset-name"] = "web"
    return [*operator_group("jobset.x-k8s.io/v1alpha2", "JobSet", spec, ["Job/x", "Job/y"]), *jobs]


def volcano_job(action):
    spec = {"policies": [{"event": "PodEvicted", "action": action}]}
    head = {"apiVersion": "batch.volcano.sh/v1alpha1", "kind": "Job", "metadata": meta("web", uid="1")}
    return [head | {"spec": spec}, *running(WorkloadKindSpec(group="batch.volcano.sh", kind="Job"))]


# The objects, whether web-1 goes with web-0, and how many pods remain or are recreated.
GROUPS = {
    "Job fails": (job(backoffLimit=0), True, 0),
    "Job retries": (job(backoffLimit=1), False, 2),
    "index fails": (job(backoffLimitPerIndex=0), False, 1),
    "JobSet fails": (job_set(0), True, 0),
    "JobSet restarts": (job_set(1), True, 2),
    "Volcano aborts": (volcano_job("AbortJob"), True, 0),
    "Volcano restarts": (volcano_job("RestartJob"), True, 2),
    "leader": ([pod("web-0", "a", "ReplicaSet/web"), pod("web-1", "b", "Pod/web-0")], True, 2),
}
WAYS = {
    "deletion": (changes.DeletePod("shop/web-0"), Delete("Pod", "shop/web-0")),
    "eviction": (changes.DeletePod("shop/web-0", evict=True), Drain("a")),
    "node removal": (changes.RemoveNode("a"), Delete("Node", "a")),
    "outage": (changes.Outage("x", ZONE), Zone(ZONE, "x", unreachable=True)),
}


def outcomes(objects, way):
    """Return, for what-if and for simulate, whether web-1 is deleted and how many pods are active."""
    snapshot = cluster(*NODES, *objects)
    changed, run = what_if(snapshot, WAYS[way][0]), simulate(snapshot, WAYS[way][1])
    deleted = "shop/web-1" in (*changed.lost, *changed.recreated), bool(run.of("PodGone", pod="shop/web-1"))
    pods = changed.snapshot.pods, run.simulation.world.objects.all(Pod)
    return [(deleted[k], sum(not item.is_terminating for item in pods[k])) for k in range(2)]


@pytest.mark.parametrize("way", WAYS)
@pytest.mark.parametrize("name", GROUPS)
def test_same_pods_go_with_a_deleted_one(name, way):
    objects, takes_peer, active = GROUPS[name]
    if (name, way) == ("Volcano restarts", "outage"):
        active = 0  # the restart waits for the stuck pod
    assert outcomes(objects, way) == [(takes_peer, active)] * 2


@pytest.mark.parametrize("name", GROUPS)
def test_same_pods_go_with_a_preempted_one(name):
    objects, takes_peer, _ = GROUPS[name]
    snapshot = cluster(*NODES, *objects, pod("big", cpu="4", priority=9, nodeSelector={ZONE: "x"}))
    [scenario] = ks.what_if(snapshot, {"changes": [{"cordon": "b"}]}, workers=1).answer.scenarios
    for answer in (
        ks.solve(snapshot, workers=1),
        ks.greedy(snapshot),
        ks.compare(snapshot, workers=1),
        scenario,
        ks.trace(snapshot),
        ks.explain(snapshot, "big"),
        ks.why(snapshot, "big", workers=1),
        ks.fit(snapshot, "shop/big", evict=True, ignore_pending=True, workers=1),
        ks.suggest(snapshot, "big", workers=1),
    ):
        assert any("also delete these pods: shop/web-1" in note for note in answer.notes) == takes_peer
    assert bool(simulate(snapshot, Put(())).of("PodGone", pod="shop/web-1")) == takes_peer


@pytest.mark.slow
@pytest.mark.parametrize("name", GROUPS)
def test_same_pods_go_with_the_victim_of_a_suggestion(name):
    objects, takes_peer, _ = GROUPS[name]
    cordoned = NODES[0] | {"spec": {"unschedulable": True}}
    big = pod("big", cpu="4", priority=9, nodeSelector={ZONE: "x"})
    result = ks.suggest(cluster(cordoned, *NODES[1:], *objects, big), "big", others_may_wait=True, workers=1)
    assert result.answer.answers[0].suggestions[0].evicted == ("shop/web-0",)
    text = "suggestion 1 for Pod shop/big, controllers also delete these pods: shop/web-1"
    assert any(text in note for note in result.notes) == takes_peer


def test_pod_that_stays_terminating_stops_its_group_but_fails_no_job():
    group = operator_group("leaderworkerset.x-k8s.io/v1", "LeaderWorkerSet", {}, ["StatefulSet/web"] * 2)
    assert outcomes(group, "outage") == [(True, 0)] * 2
    waiting_job = job(backoffLimit=0, podReplacementPolicy="Failed")
    assert outcomes(waiting_job, "outage") == [(False, 1)] * 2
    assert outcomes(waiting_job, "eviction") == [(True, 0)] * 2


def test_job_retries_add_up_over_the_changes_of_a_scenario():
    steps = changes.RemoveNode("a"), changes.RemoveNode("b"), changes.ScaleWorkload("job/web", 2)
    changed = apply_changes(cluster(*NODES, *job(backoffLimit=1)), changes.ChangeSet(name="s", changes=steps))
    assert (sorted(changed.lost), changed.recreated, changed.snapshot.pods) == (
        ["shop/web-0", "shop/web-1"],
        {},
        (),
    )


@pytest.mark.parametrize("namespace", ["shop", "jobs", "pod"])
def test_pod_is_accepted_by_its_printed_name(namespace, tmp_path):
    objects, key = (
        [*NODES, pod("web", "a") | {"metadata": meta("web", namespace=namespace)}],
        f"{namespace}/web",
    )
    snapshot = cluster(*objects)
    assert what_if(snapshot, changes.DeletePod(key)).lost == (key,)
    assert what_if(snapshot, changes.SetField(key, "spec.priority", 7)).snapshot.pods[0].priority == 7
    assert not pods_after(tmp_path, objects, delete=key)
    with pytest.raises(KubestowError, match="there is no Pod shop/other"):
        what_if(snapshot, changes.DeletePod("shop/other"))


@pytest.mark.parametrize(
    "limits, quota, kept", [({"maxSurge": 1, "maxUnavailable": 0}, "99", 1), ({}, "2", 1)]
)
def test_stuck_daemon_set_rollout_keeps_the_same_old_pods(limits, quota, kept, tmp_path):
    """An unready pod goes once its surge pod exists, and a rejected pod counts as unavailable."""
    spec = {"updateStrategy": {"rollingUpdate": limits}}
    limit = {
        "apiVersion": "v1",
        "kind": "ResourceQuota",
        "metadata": meta("q"),
        "spec": {"hard": {"cpu": quota}},
    }
    objects = [*running(BUILT_IN_KINDS["DaemonSet"], **spec), *NODES, limit]
    objects[0]["status"]["conditions"] = [{"type": "Ready", "status": "False"}]
    edited = controller("DaemonSet", "9", **spec)
    patch = {"patch": "ds/web", "with": {"spec": edited["spec"]}}
    [scenario] = ks.what_if(cluster(*objects), {"changes": [patch]}, workers=1).answer.scenarios
    assert 2 - len(scenario.removed) == len(pods_after(tmp_path, objects, add=[edited])) == kept


def test_node_that_a_new_template_excludes_gets_no_surge_pod(tmp_path):
    spec = {"updateStrategy": {"rollingUpdate": {"maxSurge": 1, "maxUnavailable": 0}}}
    objects = [*NODES, *running(BUILT_IN_KINDS["DaemonSet"], **spec)]
    edited = controller("DaemonSet", template={"nodeSelector": {ZONE: "y"}}, **spec)
    [updated] = pods_after(tmp_path, objects, add=[edited])
    assert (updated.spec.node_name, updated.spec.node_selector) == ("b", {ZONE: "y"})


def active_indexes(pods):
    return {
        item.name: int(item.metadata.annotations[COMPLETION_INDEX])
        for item in pods
        if not item.is_terminating
    }


@pytest.mark.parametrize(
    "status, expected",
    [
        ({"completedIndexes": "0,2"}, [1, 3]),
        ({"completedIndexes": "1-2,5", "failedIndexes": "0,4"}, [3, 6]),
        ({"completedIndexes": "0-999999998,2000000000"}, [999999999]),
        ({"completedIndexes": "0,secret", "failedIndexes": ""}, [1, 2]),
    ],
)
def test_finished_indexes_do_not_start_again(status, expected):
    snapshot = cluster(*NODES, job(10**9)[2] | {"status": status})
    objects = [*NODES, snapshot.jobs[0].to_manifest()]
    anonymised = list(anonymous(objects, Anonymiser()))
    assert "secret" not in json.dumps(anonymised)
    for pods in (
        cluster(*objects, expand=True).pods,
        cluster(*anonymised, expand=True).pods,
        simulate(snapshot, Put(())).simulation.world.objects.all(Pod),
    ):
        assert sorted(active_indexes(pods).values()) == expected


@pytest.mark.parametrize("way", WAYS)
def test_next_index_starts_after_a_failed_one(way):
    snapshot = cluster(*NODES, *job(4, backoffLimitPerIndex=0))
    changed, run = what_if(snapshot, WAYS[way][0]), simulate(snapshot, WAYS[way][1])
    assert changed.new_pods == ("shop/web-2",)
    for pods in (changed.snapshot.pods, run.simulation.world.objects.all(Pod)):
        assert active_indexes(pods) == {"web-1": 1, "web-2": 2}


@pytest.mark.parametrize("size", [0, 1, 3])
@pytest.mark.parametrize("name", [*SCALABLE_ROWS, *HERDS])
def test_editing_the_count_scales(name, size):
    if row := SCALABLE_ROWS.get(name):
        kind, path = row.kind, row.pod_sets[0].count[0]
        snapshot = cluster(*NODES, *running(row)[:2], scalable(row))
    else:
        kind, path, snapshot = "Herd", "spec.size", cluster(*herd_objects(HERDS[name]))
    edited = what_if(snapshot, changes.SetField(f"{kind}/web", path, size))
    assert len(edited.snapshot.pods) == size
    assert not edited.rollouts
    assert edited.snapshot.pods == what_if(snapshot, changes.ScaleWorkload(f"{kind}/web", size)).snapshot.pods


@pytest.mark.parametrize("expand", [True, False])
@pytest.mark.parametrize("kind", ["ReplicaSet", "StatefulSet", "Herd"])
def test_drain_is_conditional_if_a_missing_replica_opens_the_pdb(kind, expand):
    objects = herd_objects(HERDS["rolling"]) if kind == "Herd" else [*NODES, *running(BUILT_IN_KINDS[kind])]
    objects = [item for item in objects if item["metadata"]["name"] != "web-1"]
    snapshot = cluster(*objects, budget(selector={}, maxUnavailable=1), expand=expand)
    assert simulate(snapshot, Drain("a")).of("PodEvicted", pod="shop/web-0")
    result = ks.drain(snapshot, ["a"], workers=1)
    if snapshot.expanded:  # the missing replica runs first
        assert (result.to_dict()["verdict"], result.conditions) == ("possible", ())
        return
    cause = "more pods may become ready, so that PDB shop/keep allows evictions"
    assert [item.cause for item in result.conditions] == [cause]
    assert result.to_dict()["conditions"] == [{"cause": cause, "pods": ["shop/web-0"]}]
    assert f"conditional: {cause}" in " ".join(str(result).split())
    assert "proven" not in str(result)


def test_daemon_pod_stays_bound_in_an_outage():
    snapshot = cluster(*NODES, *running(BUILT_IN_KINDS["DaemonSet"]))
    [scenario] = ks.what_if(snapshot, {"changes": [{"outage": "x"}]}, workers=1).answer.scenarios
    assert not scenario.pods
    assert "never evicted, so still bound but not ready: shop/web-0" in scenario.notes
    assert not simulate(snapshot, Zone(ZONE, "x", unreachable=True)).of("PodGivenUp")


def stuck_deployment(old, new, **spec):
    """Return a Deployment of 3 whose old pods request 1 CPU, and whose new ones request 9 and are pending."""
    strategy = {"rollingUpdate": {"maxSurge": 1, "maxUnavailable": 0}}
    objects = [*NODES, workload("Deployment", "web", "9", replicas=3, strategy=strategy, **spec)]
    for number, (size, cpu, on) in enumerate([(old, "1", "a"), (new, "9", "")], start=1):
        item = workload("ReplicaSet", f"web-{number}", cpu, owner="Deployment/web", replicas=size)
        item["metadata"]["annotations"] = {"deployment.kubernetes.io/revision": str(number)}
        objects += [
            item,
            *(pod(f"web-{number}-{k}", on, f"ReplicaSet/web-{number}", cpu) for k in range(size)),
        ]
    return objects


def cpus(pods):
    return sorted(int(each.spec.containers[0].resources.requests["cpu"]) for each in pods)


@pytest.mark.parametrize("paused", [False, True])
@pytest.mark.parametrize("replicas, old, new", [(5, 5, 1), (7, 6, 2), (3, 3, 1), (1, 1, 1), (0, 0, 0)])
def test_stuck_deployment_scales_in_proportion(replicas, old, new, paused):
    snapshot = cluster(*stuck_deployment(3, 1, paused=paused))
    changed = what_if(snapshot, changes.ScaleWorkload("Deployment/web", replicas))
    world = simulate(snapshot, Scale("Deployment", "shop/web", replicas)).simulation.world
    assert cpus(changed.snapshot.pods) == cpus(world.objects.all(Pod)) == [1] * old + [9] * new


PARTITIONED = [
    *NODES,
    workload("StatefulSet", "web", "2", replicas=3, updateStrategy={"rollingUpdate": {"partition": 2}}),
    *(pod(f"web-{k}", "a", "StatefulSet/web", cpu) for k, cpu in enumerate("112")),
]


@pytest.mark.parametrize(
    "objects, missing",
    [
        (stuck_deployment(3, 1), "web-1-0"),
        (stuck_deployment(3, 0, paused=True), "web-1-0"),
        (PARTITIONED, "web-1"),
        (PARTITIONED, "web-2"),
        (stuck_deployment(3, 1), "web-2-0"),
    ],
)
def test_missing_pod_returns_in_its_own_revision(objects, missing):
    expected = cpus(cluster(*objects).pods)
    objects = [item for item in objects if item["metadata"]["name"] != missing]
    assert cpus(cluster(*objects, expand=True).pods) == expected
    assert cpus(simulate(cluster(*objects), Put(())).simulation.world.objects.all(Pod)) == expected


def volcano_gang(placement, **spec):
    """Return a Volcano Job that restarts after an eviction, with a pod on each of some nodes."""
    head, first, _ = volcano_job("RestartJob")
    task = {
        "name": "work",
        "replicas": len(placement),
        "template": {"spec": {"containers": [{"name": "c", "image": "x"}]}},
    }
    pods = [
        first
        | {
            "metadata": first["metadata"] | {"name": f"web-{k}", "uid": f"web-{k}"},
            "spec": first["spec"] | {"nodeName": on},
        }
        for k, on in enumerate(placement)
    ]
    return [
        head | {"spec": head["spec"] | {"tasks": [task], **spec}, "status": {"state": {"phase": "Running"}}},
        *pods,
    ]


@pytest.mark.parametrize(
    "placement, minimum, active", [("abb", 0, 0), ("abb", 3, 0), ("abb", 2, 2), ("aab", 2, 0), ("aab", 1, 1)]
)
def test_volcano_job_restarts_in_an_outage_if_enough_pods_are_not_stuck(placement, minimum, active):
    counts = [count for _, count in outcomes(volcano_gang(placement, minAvailable=minimum), "outage")]
    assert counts == [active, active]


@pytest.mark.parametrize("deletions, active", [(1, 2), (2, 2), (3, 0)])
@pytest.mark.parametrize("objects", [job_set(2), volcano_gang("ab", maxRetry=3)], ids=["JobSet", "Volcano"])
def test_simulation_counts_restarts_until_the_job_fails(objects, deletions, active):
    spare = [node(name, "y") for name in "cd"]
    events = tuple(
        TimedEvent((1 + 200 * k) * SECOND, Drain(name)) for k, name in enumerate("abc"[:deletions])
    )
    cordoned = [item | {"spec": {"unschedulable": True}} for item in spare]
    opened = tuple(
        TimedEvent((100 + 200 * k) * SECOND, Put(cluster(item).nodes)) for k, item in enumerate(spare)
    )
    snapshot = cluster(*NODES, *cordoned, *objects)
    events = tuple(sorted((*events, *opened), key=lambda event: event.at))
    run = Run(Scenario(name="s", snapshot=snapshot, duration=900 * SECOND, events=events))
    assert sum(not item.is_terminating for item in run.simulation.world.objects.all(Pod)) == active
