"""The summary of `explain` gives the deciding fact with its numbers, and a confirmed fix."""

import itertools
import re
import string

import pytest
from support.builders import dumps
from support.builders.core import cluster, node, pod
from support.generators.devices import tiny_devices
from support.generators.rounds import tiny
from support.generators.volumes import tiny_volumes
from support.runners.drains import drain

import kubestow as ks
from kubestow.models.pending import PendingSummary
from kubestow.planners.drain import drain as drain_module
from kubestow.planners.suggest import fixes
from kubestow.reports.diagnosis.rules import RULES
from kubestow.runtime.deadline import use_clock

pytestmark = pytest.mark.slow


def explained(*objects):
    result = ks.pending(cluster(*objects), workers=1, time_limit=60)
    return result.summary, " ".join(str(result).split())


def test_small_shortage_has_amounts_holders_and_the_smaller_request():
    system = [pod(f"dns-{k}", namespace="kube-system").req(cpu="980m").on("a") for k in range(4)]
    summary, text = explained(node("a"), *system, pod("proxy").req(cpu="100m"))
    [cause] = summary.causes
    assert [(a.resource, a.needed, a.free) for a in cause.details.amounts] == [("cpu", 100, 80)]
    assert "needs 100m cpu; a has 80m of 4 free; its cpu is held by 4 pods in kube-system (3920m)" in text
    assert "fix: request 80m cpu instead of 100m (Pod default/proxy) or: add a node like a" in text
    assert PendingSummary.model_validate(summary.model_dump(mode="json", by_alias=True)) == summary


def test_pods_with_other_requests_get_their_own_numbers():
    pods = [pod("old").req(cpu="4").on("a"), pod("small").req(cpu="1"), pod("large").req(cpu="3")]
    summary, _ = explained(node("a"), *pods)
    assert sorted(cause.details.amounts[0].needed for cause in summary.causes) == [1000, 3000]


def test_fragmented_capacity_is_summed_and_a_tainted_node_is_the_second_rule():
    running = [pod(f"on-{host}").req(cpu="3").on(host) for host in "ab"]
    _, text = explained(node("a"), node("b"), node("c").taint("gpu"), *running, pod("p").req(cpu="2"))
    assert "together the nodes have 2 free" in text
    assert "c has enough, but: no toleration of gpu:NoSchedule" in text
    assert "fix: tolerate gpu:NoSchedule" in text


def test_request_in_the_wrong_unit_is_named_and_fixed():
    _, text = explained(node("a"), pod("p").req(cpu="500"))
    assert "needs 500 cpu; a has 4 allocatable; check the request's unit" in text
    assert "fix: request 4 cpu instead of 500" in text


@pytest.mark.parametrize(
    "priorities, reason", [((0, 0, 0), None), ((5, 5, 5), "priority"), ((1, 9, 5), "too-little")]
)
def test_summary_says_why_preemption_does_not_help(priorities, reason):
    small, large, pending = priorities
    running = [pod("s").req(cpu="1").priority(small).on("a"), pod("l").req(cpu="3").priority(large).on("a")]
    summary, _ = explained(node("a"), *running, pod("p").req(cpu="2").priority(pending))
    preemption = summary.causes[0].details.preemption
    assert (preemption and preemption.reason) == reason


def test_order_is_no_cause_if_a_pod_of_equal_priority_would_wait_instead():
    webs = [pod(f"web-{k}").req(cpu="1") for k in range(4)]
    summary, _ = explained(node("a"), pod("a-store").req(cpu="4"), *webs)
    [cause] = summary.causes
    assert (cause.kind, len(cause.pods)) == ("capacity", 4)
    assert [(fix.steps[0].kind, fix.places) for fix in cause.fixes] == [("addNode", 4)]


def test_large_cluster_without_time_to_search_gets_its_first_confirmed_candidate(monkeypatch):
    monkeypatch.setattr(fixes, "SMALL_NODES", 0)
    monkeypatch.setattr(fixes, "_SEARCH_ROUNDS", 10**9)
    monkeypatch.setattr(fixes.SuggestQuestion, "run", lambda *_: pytest.fail("searched"))
    summary, _ = explained(node("a").taint("gpu"), pod("p").req(cpu="1"))
    assert [(fix.steps[0].kind, fix.places) for fix in summary.causes[0].fixes] == [("toleration", 1)]


def test_late_summary_has_the_note_of_every_late_run():
    ticks = itertools.count(step=10)
    with use_clock(lambda: next(ticks)):
        summary = ks.pending(cluster(node("a"), pod("p").req(cpu="5")), workers=1, time_limit=1).summary
    assert any("limit of 1 s was exceeded: greedy and its replay" in note for note in summary.notes)


def test_without_time_for_a_fix_the_summary_gives_the_next_command():
    result = ks.pending(cluster(node("a"), pod("p").req(cpu="5")), time_limit=1e-6)
    assert result.summary.causes[0].fixes is None
    assert "next: kubestow suggest" in str(result)


def bound_volume(key, value):
    term = {"matchExpressions": [{"key": key, "operator": "In", "values": [value]}]}
    disk = {"accessModes": ["ReadWriteOnce"]}
    volume = disk | {"capacity": {"storage": "1Gi"}, "csi": {"driver": "d", "volumeHandle": "h"}}
    volume |= {"nodeAffinity": {"required": {"nodeSelectorTerms": [term]}}}
    claim = disk | {"volumeName": "pv", "resources": {"requests": {"storage": "1Gi"}}}
    bound = {"metadata": {"annotations": {"pv.kubernetes.io/bind-completed": "yes"}}}
    return [
        dumps.raw("PersistentVolume", "pv", spec=volume),
        dumps.raw("PersistentVolumeClaim", "default/data", spec=claim, status={"phase": "Bound"}, **bound),
    ]


@pytest.mark.parametrize(
    "key, value, rule",
    [
        ("kubernetes.io/hostname", "vm-1.internal", "volume-hostname"),
        ("kubernetes.io/hostname", "VM-1", "volume-hostname"),
        ("kubernetes.io/hostname", "vm-2", "absent-volume-node"),
        ("topology.topolvm.io/node", "vm-1.internal", "volume-label"),
        ("topology.ebs.csi.aws.com/zone", "a", "volume-label"),
        ("topology.ebs.csi.aws.com/zone", "b", "empty-zone"),
    ],
)
def test_node_that_only_lacks_a_volumes_label_is_not_called_absent(tmp_path, key, value, rule):
    host, others = (
        dumps.node("vm-1.internal"),
        [*bound_volume(key, value), dumps.pod("default/db", claim="data")],
    )
    host["metadata"]["labels"]["kubernetes.io/hostname"] = "10.0.0.1"
    [cause] = ks.pending(dumps.load_objects(tmp_path, host, *others), workers=1).summary.causes
    exists = rule.startswith("volume-")
    assert (cause.fact.rule, "loses its data" in cause.remedy) == (rule, not exists)
    assert cause.remedy.endswith(f"node vm-1.internal {key}={value}") == exists
    host["metadata"]["labels"][key] = value
    assert not ks.pending(dumps.load_objects(tmp_path, host, *others), workers=1).summary.causes


def test_node_that_is_selected_by_a_hostname_it_lacks_is_not_called_gone(tmp_path):
    host, db = dumps.node("vm-1"), dumps.pod("default/db", nodeSelector={"kubernetes.io/hostname": "vm-1"})
    host["metadata"]["labels"]["kubernetes.io/hostname"] = "10.0.0.1"
    [cause] = ks.pending(dumps.load_objects(tmp_path, host, db), workers=1).summary.causes
    assert cause.text.endswith("node vm-1 seems to be meant, but its label has the value 10.0.0.1")
    assert cause.fixes[0].steps[0].text.startswith("select kubernetes.io/hostname=10.0.0.1 instead of")


@pytest.mark.parametrize("key, kind", [("topology.topolvm.io/node", "pinned"), ("example.com/rack", "nodes")])
def test_volume_with_its_drivers_own_node_key_is_local(tmp_path, key, kind):
    value = "a" if kind == "pinned" else "r1"
    host = dumps.node("a")
    host["metadata"]["labels"][key] = value
    db = dumps.pod("default/db", "a", claim="data")
    objects = dumps.load_objects(tmp_path, host, dumps.node("b"), *bound_volume(key, value), db)
    [cause] = ks.drain(objects, ["a"], workers=1).answer.obstacles[0].causes
    assert (cause.kind, "add a node" in cause.remedy) == (kind, kind == "nodes")


def container(name, memory):
    return {"name": name, "image": "app", "resources": {"requests": {"memory": memory}}}


@pytest.mark.parametrize("minimum, is_fixed", [("512Mi", True), ("1Gi", False)])
def test_lower_request_names_its_parts_and_respects_limit_ranges(tmp_path, minimum, is_fixed):
    host, app = dumps.node("a"), dumps.pod("shop/app", overhead={"memory": "1Gi"})
    host["status"]["allocatable"] = host["status"]["allocatable"] | {"memory": "1792Mi"}
    app["spec"] |= {"containers": [container("main", minimum)], "initContainers": [container("setup", "2Gi")]}
    bounds = {"limits": [{"type": "Container", "min": {"memory": minimum}}]}
    objects = dumps.load_objects(tmp_path, host, app, dumps.raw("LimitRange", "shop/sizes", spec=bounds))
    [cause] = ks.pending(objects, workers=1, time_limit=60).summary.causes
    parts = "container main 512Mi, init container setup 768Mi, RuntimeClass overhead 1Gi"
    expected = [f"request 1792Mi memory instead of 3Gi in total: {parts}"] if is_fixed else []
    assert [step.text for fix in cause.fixes or () for step in fix.steps] == expected


def static_volume(name, size, mode="ReadWriteOnce", **spec):
    spec |= {"capacity": {"storage": size}, "accessModes": [mode], "hostPath": {"path": "/data"}}
    return dumps.raw("PersistentVolume", name, spec=spec)


@pytest.mark.parametrize(
    "volumes, words",
    [
        (
            [static_volume("a", "1Gi", "ReadWriteMany"), static_volume("b", "9Gi", "ReadWriteMany")],
            "b lacks the access mode ReadWriteOnce",
        ),
        ([static_volume("a", "1Gi", "ReadWriteMany")], "a is too small and lacks the access mode"),
        (
            [static_volume("a", "9Gi", claimRef={"namespace": "shop", "name": "other"})],
            "a would match, but belongs to claim shop/other",
        ),
    ],
)
def test_unbound_claim_names_the_nearest_volume(tmp_path, volumes, words):
    spec = {"storageClassName": "", "accessModes": ["ReadWriteOnce"]}
    spec |= {"resources": {"requests": {"storage": "8Gi"}}}
    claim = dumps.raw("PersistentVolumeClaim", "shop/data", spec=spec)
    objects = dumps.load_objects(
        tmp_path, dumps.node("a"), claim, *volumes, dumps.pod("shop/db", claim="data")
    )
    assert words in ks.pending(objects, workers=1, time_limit=60).summary.causes[0].text


@pytest.mark.parametrize("revision, rule", [("new", "own-replica"), ("old", "other-revision")])
@pytest.mark.parametrize("by_port", [True, False])
def test_pod_of_the_same_workload_in_the_way_is_named_as_such(tmp_path, by_port, revision, rule):
    def replica(name, revision, host=None):
        item = dumps.pod(f"shop/{name}", host, owner=f"web-{revision}")
        item["metadata"]["labels"] = {"app": "web", "pod-template-hash": revision}
        term = {"topologyKey": "kubernetes.io/hostname", "labelSelector": {"matchLabels": {"app": "web"}}}
        if by_port:
            item["spec"]["containers"][0]["ports"] = [{"containerPort": 80, "hostPort": 80}]
        else:
            required = {"requiredDuringSchedulingIgnoredDuringExecution": [term]}
            item["spec"]["affinity"] = {"podAntiAffinity": required}
        return item

    objects = dumps.load_objects(tmp_path, dumps.node("a"), replica("x", revision, "a"), replica("y", "new"))
    [cause] = ks.pending(objects, workers=1, time_limit=60).summary.causes
    assert [each.rule for each in cause.fact.also] == [rule]


def test_image_that_cannot_be_pulled_is_named_without_a_hedge_about_nodes(tmp_path):
    app = dumps.pod("shop/app", "a")
    app["spec"]["containers"] = [container("main", "1Mi") | {"image": "shop:latest"}]
    waiting = {"name": "main", "state": {"waiting": {"reason": "ImagePullBackOff"}}}
    app["status"] = {"phase": "Pending", "containerStatuses": [waiting]}
    summary = ks.pending(dumps.load_objects(tmp_path, app), workers=1).summary
    assert "ImagePullBackOff for shop:latest" in summary.starting[0].text
    assert not any("no Nodes" in each.cause for each in summary.conditions)


def test_drain_gives_the_same_numbers():
    pods = [pod(name).owned(f"ReplicaSet/{name}").req(cpu="3").on(name) for name in "ab"]
    advice = ks.drain(cluster(node("a"), node("b"), *pods), ["a"], workers=1)
    assert "needs 3 cpu; b has 1 of 4 free; its cpu is held by default/b (3)" in " ".join(str(advice).split())


@pytest.mark.parametrize("family", [tiny, tiny_devices, tiny_volumes])
@pytest.mark.parametrize("seed", range(6))
def test_summary_of_a_random_round_covers_each_pending_pod_once(family, seed):
    result = ks.pending(family(seed), workers=1, time_limit=2)
    pods = [key for cause in result.summary.causes for key in cause.pods]
    assert len(pods) == len(set(pods)) == result.summary.pending - result.summary.scheduled
    assert all(cause.text in " ".join(str(result).split()) for cause in result.summary.causes)


def test_every_rule_has_well_formed_words():
    for rule, templates in RULES.items():
        fields = [field for text in templates for _, field, _, _ in string.Formatter().parse(text) if field]
        assert any(templates), rule
        assert all(map(str.isidentifier, fields)), rule


def test_sentences_of_rules_suit_one_pod():
    plural = {rule for rule, (sentence, _) in RULES.items() if re.search(r"\b(they|their|them)\b", sentence)}
    assert plural == {"crowded", "crowded-and-blocked"}  # these describe several replicas


def test_planners_state_facts_and_results_have_their_words():
    snapshot = cluster(node("a"), node("b", cpu="1"), pod("db").owned("ReplicaSet/db").req(cpu="3").on("a"))
    [stated] = drain_module.plan_drain(snapshot, ["a"], drain_module.DrainOptions()).obstacles[0].causes
    assert (stated.fact.rule, stated.text) == ("oversized", "")
    for answer in (
        drain(snapshot, ["a"], drain_module.DrainOptions()),
        ks.drain(snapshot, ["a"]).answer,
    ):
        assert (
            answer.obstacles[0].causes[0].text == "more cpu is requested than any of the eligible nodes has"
        )


def test_fix_covers_equal_bare_pods_and_has_the_commands_that_recreate_them():
    running = [pod(f"on-{host}").req(cpu="100m").on(host) for host in "ab"]
    summary, text = explained(node("a"), node("b"), *running, pod("p").req(cpu="4"), pod("q").req(cpu="4"))
    assert summary.causes[0].fixes[0].places == 2
    assert text.count("kubectl replace") == 2


def test_fix_of_a_workload_comes_with_its_command(tmp_path):
    web = dumps.workload("Deployment", "shop/web", 1, template=dumps.pod_spec(cpu="5"))
    result = ks.pending(dumps.load_objects(tmp_path, dumps.node("a"), web, expand=True), time_limit=60)
    assert "to apply the fix: kubectl set resources" in " ".join(str(result).split())
