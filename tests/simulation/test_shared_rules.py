"""simulate, what-if and --expand share their rules for revisions, bare pods and outages."""

import cProfile
import pstats
from dataclasses import replace

import pytest
from support.builders.lifecycle import EPHEMERAL, ZONE, cluster, offer, offers, spread, with_metadata
from support.builders.what_if import budget, changed, node, pod, workload
from support.runners.simulation import Run

import kubestow as ks
from kubestow.instances.what_if.rollouts import with_started_rollouts
from kubestow.models.inputs.scenario import SECOND, Drain, Put, Scale, Scenario, TimedEvent, Zone
from kubestow.models.kubernetes.annotations import REVISION
from kubestow.models.kubernetes.pod import Pod
from kubestow.models.lifecycle.owners import workloads_in
from kubestow.models.lifecycle.pod_factory import PodFactory
from kubestow.planners.what_if.rollouts import with_rollouts

NODES = [node("a", "x", "20"), node("b", "y", "20")]


def simulate(snapshot, *actions):
    """Run an action each minute."""
    events = tuple(TimedEvent(60 * k * SECOND, action) for k, action in enumerate(actions, start=1))
    return Run(Scenario(name="s", snapshot=snapshot, duration=900 * SECOND, events=events))


def final_pods(snapshot, *actions):
    return simulate(snapshot, *actions).simulation.world.objects.all(Pod)


@pytest.mark.parametrize(
    "cpus, paused, newest",
    [("111", False, "web-3"), ("212", False, "web-2"), ("222", True, "web-3")],
    ids=["restarted", "rolled back", "edited while paused"],
)
def test_commands_grow_the_same_replica_set(cpus, paused, newest):
    sets = [
        with_metadata(
            workload("ReplicaSet", f"web-{k}", cpu, owner="Deployment/web", replicas=0),
            "annotations",
            {REVISION: str(k)},
        )
        for k, cpu in enumerate(cpus, start=1)
    ]
    objects = [*NODES, workload("Deployment", "web", paused=paused), *sets]
    for pods in (
        cluster(*objects, expand=True).pods,
        changed(cluster(*objects), {"scale": "deploy/web", "replicas": 1}).snapshot.pods,
        final_pods(cluster(*objects)),
    ):
        assert [item.metadata.controller.name for item in pods] == [newest]


@pytest.mark.parametrize("kind, total", [("ReplicaSet", 2), ("DaemonSet", 2), ("Deployment", 3)])
def test_commands_adopt_the_same_bare_pods(kind, total):
    item, bare = workload(kind, "web", **({} if kind == "DaemonSet" else {"replicas": 2})), pod("bare", "a")
    expanded = cluster(*NODES, item, bare, expand=True)
    for pods in (
        expanded.pods,
        final_pods(expanded),
        final_pods(cluster(*NODES, item, bare)),
        final_pods(cluster(*NODES, bare), Put(tuple(workloads_in(cluster(item))))),
        final_pods(cluster(*NODES, item), Put(cluster(*NODES, bare).pods)),
    ):
        assert len(pods) == total


@pytest.mark.parametrize("kind, left", [("ReplicaSet", []), ("StatefulSet", ["other-0"])])
def test_scaling_down_deletes_adopted_pods(kind, left):
    snapshot = cluster(*NODES, workload(kind, "web", replicas=2), pod("web-0", "a"), pod("other-0", "a"))
    for pods in (
        changed(snapshot, {"scale": f"{kind}/web", "replicas": 0}).snapshot.pods,
        final_pods(snapshot, Scale(kind, "shop/web", 0)),
    ):
        assert [item.name for item in pods] == left


@pytest.mark.parametrize("kind, adopts", [("ReplicaSet", True), ("StatefulSet", True), ("Deployment", False)])
def test_adopted_pod_is_replaced_when_its_node_is_emptied(kind, adopts):
    snapshot = cluster(*NODES, workload(kind, "web"), pod("web-0", "a"))
    assert ks.drain(snapshot, ["a"], workers=1).answer.moves == adopts
    assert len(changed(snapshot, {"remove": "a"}).recreated) == adopts
    assert any("adopt" in note for note in snapshot.notes) == adopts


@pytest.mark.parametrize(
    "cpu, policy, waits",
    [("99", "OrderedReady", True), ("1", "OrderedReady", False), ("99", "Parallel", False)],
)
def test_what_if_is_conditional_if_scaling_waits_for_a_lower_ordinal(cpu, policy, waits):
    item = workload("StatefulSet", "web", podManagementPolicy=policy)
    snapshot = cluster(*NODES, item, pod("web-0", "", "StatefulSet/web", cpu))
    answer = ks.what_if(snapshot, {"changes": [{"scale": "sts/web", "replicas": 2}]}, workers=1).answer
    assert [each.pods for each in answer.conditions] == [("shop/web-1",)] * waits
    assert len(final_pods(snapshot, Scale("StatefulSet", "shop/web", 2))) == 2 - waits


@pytest.mark.parametrize("kind", ["ReplicaSet", "StatefulSet"])
@pytest.mark.parametrize("removes_node", [False, True])
def test_new_pods_inherit_nothing_from_an_adopted_pod(kind, removes_node):
    bare = pod("web-0", "a", labels={"debug": "yes"}, nodeSelector={"disk": "ssd"})
    change = {"remove": "a"} if removes_node else {"scale": f"{kind}/web", "replicas": 2}
    pods = changed(cluster(*NODES, workload(kind, "web"), bare), change).snapshot.pods
    [new] = [item for item in pods if not item.spec.node_name]
    assert not new.spec.node_selector
    assert "debug" not in new.metadata.labels


def test_replacement_of_an_adopted_pod_has_its_ordinal_and_only_its_workloads_volumes():
    ordinal = {"apps.kubernetes.io/pod-index": "0"}
    volume = {"name": "scratch", "persistentVolumeClaim": {"claimName": "scratch"}}
    claim = {
        "metadata": {"name": "data"},
        "spec": EPHEMERAL["volumes"][0]["ephemeral"]["volumeClaimTemplate"]["spec"],
    }
    item = workload("StatefulSet", "web", volumeClaimTemplates=[claim])
    snapshot = cluster(*NODES, item, pod("web-0", "a", labels=ordinal, volumes=[volume]))
    [new] = changed(snapshot, {"remove": "a"}).snapshot.pods
    assert new.metadata.labels == {"app": "web", "statefulset.kubernetes.io/pod-name": "web-0", **ordinal}
    assert [each.name for each in new.spec.volumes] == ["data"]


@pytest.mark.parametrize("kind", ["ReplicaSet", "StatefulSet", "DaemonSet"])
def test_replacement_of_an_adopted_pod_equals_a_new_pod(kind):
    item = workload(kind, "web")
    item["spec"]["template"]["metadata"]["annotations"] = {"team": "shop"}
    bare = pod("web-0", "a", "", "2", labels={"debug": "yes"}, schedulingGroup={"podGroupName": "trial"})
    bare = with_metadata(bare, "annotations", {"cluster-autoscaler.kubernetes.io/safe-to-evict": "false"})
    snapshot = cluster(NODES[0], item, bare)
    replacement = PodFactory(snapshot).replacement(snapshot.pods[0])
    [new] = cluster(NODES[0], item, expand=True).pods
    assert replacement.spec == new.spec
    for field in ("labels", "annotations", "owner_references"):
        assert getattr(replacement.metadata, field) == getattr(new.metadata, field)


def revision(name, **fields):
    """Return a running pod of a ReplicaSet of the Deployment `web`."""
    return pod(name, "a", f"ReplicaSet/web-{name}", labels={"pod-template-hash": name}, **fields)


def test_rollback_grows_the_empty_replica_set_of_its_revision():
    sets = [
        workload("ReplicaSet", f"web-{k}", str(k), owner="Deployment/web", replicas=k - 1) for k in (1, 2)
    ]
    snapshot = cluster(*NODES, workload("Deployment", "web", "2"), *sets, revision("2", cpu="2"))
    edit = {"patch": "deploy/web", "with": {"spec": workload("Deployment", "web", "1")["spec"]}}
    after, _ = with_rollouts(changed(snapshot, edit))
    assert [each.metadata.controller.name for each in after.snapshot.pods] == ["web-1"]


def restarted(item):
    return with_metadata(item, "annotations", {"kubectl.kubernetes.io/restartedAt": "2026-01-01T00:00:00Z"})


@pytest.mark.parametrize("state", ["rolling", "paused", "edited"])
def test_missing_replica_set_recreates_its_own_pods(state):
    item = workload("Deployment", "web", "1" if state == "edited" else "9", paused=state != "rolling")
    new = [revision("new", cpu="9", nodeSelector={ZONE: "x"})] if state == "rolling" else []
    snapshot = cluster(*NODES, item, revision("old"), *new)
    if state == "edited":
        edit = {"spec": workload("Deployment", "web", "9")["spec"]}
        snapshot = changed(snapshot, {"patch": "deploy/web", "with": edit}).snapshot
    for old in snapshot.pods:
        spec = PodFactory(snapshot).replacement(old).spec
        assert (spec.containers, spec.node_selector) == (old.spec.containers, old.spec.node_selector)


def asks_for_replica_sets(advice):
    return any("add replicasets" in item.cause for item in advice.answer.conditions)


@pytest.mark.parametrize(
    "edit",
    [{"nodeSelector": {ZONE: "x"}}, {"nodeName": "b"}, EPHEMERAL, {"resources": {"requests": {"cpu": "99"}}}],
    ids=lambda edit: next(iter(edit)),
)
def test_drain_is_conditional_if_no_pod_has_the_deployments_template(edit):
    objects = [*NODES, workload("Deployment", "web", template=edit), revision("old")]
    advice = ks.drain(cluster(*objects), ["a"], workers=1)
    assert (advice.answer.verdict, asks_for_replica_sets(advice)) == ("impossible", True)
    old_set = workload("ReplicaSet", "web-old", owner="Deployment/web")
    for other, verdict in ((old_set, "possible"), (pod("bare", "a"), "impossible")):
        answer = ks.drain(cluster(*objects, other), ["a"], workers=1).answer
        assert (answer.verdict, answer.conditions) == (verdict, ())


@pytest.mark.slow
@pytest.mark.parametrize("edit", [{}, {"minDomains": 2}])
def test_answers_that_replace_a_pod_from_a_guessed_template_are_conditional(edit):
    keys = {"matchLabelKeys": ["pod-template-hash"]}
    item = workload("Deployment", "web", template=spread(ZONE, **keys, **edit))
    snapshot = cluster(*NODES, item, revision("old", **spread(ZONE, **keys)), pod("big", cpu="99"))
    for advice in (
        ks.drain(snapshot, ["a"], workers=1),
        ks.rebalance(snapshot, "free-nodes", workers=1),
        ks.consolidate(snapshot, offers(offer("x")), workers=1),
        ks.suggest(snapshot, "big", workers=1),
        ks.what_if(snapshot, {"changes": [{"remove": "a"}]}, workers=1),
    ):
        assert asks_for_replica_sets(advice) == bool(edit)


def test_missing_replica_set_adopts_a_pod_with_its_hash():
    bare = pod("bare", "a", labels={"pod-template-hash": "old"})
    objects = [*NODES, workload("Deployment", "web", replicas=3), revision("old"), bare]
    assert len(cluster(*objects, expand=True).pods) == len(final_pods(cluster(*objects))) == 3
    sibling, replacement = changed(cluster(*objects), {"remove": "a"}).snapshot.pods[:2]
    assert replacement.metadata.labels == sibling.metadata.labels
    assert replacement.metadata.controller.name == "web-old"


@pytest.mark.parametrize("state", ["started", "undone", "StatefulSet"])
def test_commands_follow_a_restart(state):
    item = workload(state if state == "StatefulSet" else "Deployment", "web", replicas=2)
    pods = [pod("web-0", "a", "StatefulSet/web") if state == "StatefulSet" else revision("old")]
    if state == "undone":
        pods.insert(0, restarted(revision("new", created="2026-01-01T00:00:00Z")))
    else:
        item["spec"]["template"] = restarted(item["spec"]["template"])
    snapshot = cluster(*NODES, item, *pods)
    [up_to_date] = changed(snapshot, {"scale": f"{item['kind']}/web", "replicas": 3}).rollouts.values()
    assert [each.key in up_to_date for each in snapshot.pods] == [False, True][: len(pods)]
    assert [bool(each.metadata.annotations) for each in final_pods(snapshot)] == [state != "undone"] * 2


def test_pod_on_an_unreachable_node_closes_its_pdb_until_the_node_is_back():
    snapshot = cluster(*NODES, *(pod(on, on, "ReplicaSet/web") for on in "ab"), budget(minAvailable=1))
    run = simulate(
        snapshot, Zone(ZONE, "x", unreachable=True), Drain("b"), Zone(ZONE, "x", unreachable=False)
    )
    [time] = run.times("PodEvicted")
    assert time >= 180


@pytest.mark.parametrize("has_sets", [True, False])
@pytest.mark.parametrize(
    "nodes, left", [("abb", ["web-0-1", "web-0-2"]), ("bab", []), ("baa", []), ("aab", [])]
)
def test_group_with_a_stuck_pod_restarts_only_once_the_node_is_back(nodes, left, has_sets):
    labels = {"leaderworkerset.sigs.k8s.io/name": "web", "leaderworkerset.sigs.k8s.io/group-index": "0"}
    names = ["web-0", "web-0-1", "web-0-2"]
    pods = [
        pod(name, on, f"StatefulSet/{name[:-2]}", labels=labels)
        for name, on in zip(names, nodes, strict=True)
    ]
    workers = {"replicas": 2, "ordinals": {"start": 1}, "podManagementPolicy": "Parallel"}
    sets = [workload("StatefulSet", "web"), workload("StatefulSet", "web-0", owner="Pod/web-0", **workers)]
    snapshot, down = cluster(*NODES, *pods, *sets * has_sets), Zone(ZONE, "x", unreachable=True)
    predicted = changed(snapshot, {"outage": "x"})
    assert not predicted.recreated
    for after in (predicted.snapshot.pods, final_pods(snapshot, down)):
        assert [each.name for each in after if not each.is_terminating] == left
    run = simulate(snapshot, *[down] * 8, Zone(ZONE, "x", unreachable=False))
    assert len(run.times("PodBound")) == 3
    assert min(run.times("PodBound")) >= 540


@pytest.mark.slow
def test_starting_rollouts_is_linear_in_the_workloads():
    def calls(size):
        names = [f"w{k}" for k in range(size)]
        pods = (pod(f"{name}-0", "a", f"StatefulSet/{name}", terminating=True) for name in names)
        before = cluster(*NODES, *(workload("StatefulSet", name) for name in names), *pods)
        templates = {(item.kind, item.key): item.spec.template for item in before.stateful_sets}
        edited = replace(
            changed(before, {"cordon": "b"}), snapshot=replace(before, original_templates=templates)
        )
        with cProfile.Profile() as profile:
            assert len(with_started_rollouts(before, edited).new_pods) == size
        return pstats.Stats(profile).total_calls

    assert calls(100) < 4.4 * calls(25)
