"""A live cluster has the conditions of its dump, also while it changes or refuses some requests."""

import json

import pytest
from support.builders.dumps import causes, load_objects, node, pod, pod_spec, raw, workload
from support.fakes.list_server import FakeCluster, serving

import kubestow as ks
from kubestow.instances.anonymous.secrets import without_secrets
from kubestow.instances.anonymous.snapshot import Anonymiser, anonymous
from kubestow.instances.dump import REQUESTED_KINDS
from kubestow.instances.live.client import Client
from kubestow.instances.live.fetch import ClusterReader
from kubestow.models.conditions import conditions_of, deletion_conditions, gap_conditions, webhook_conditions
from kubestow.models.ecosystem.rules import UnmodelledRules
from kubestow.models.errors import KubestowError
from kubestow.models.kubernetes.pod_creators import POD_CREATORS

BASE = [
    *(node("n1"), node("n2"), raw("Namespace", "shop"), raw("Namespace", "kube-system")),
    *(pod("kube-system/dns", "n1", owner="dns"), pod("shop/web-a", "n2"), pod("shop/web-b")),
]
TEMPLATE = {"metadata": {"labels": {"app": "x"}}, "spec": pod_spec(restartPolicy="Never")}
DONE = {"conditions": [{"type": "Complete", "status": "True"}]}
TRAINER = "trainer.kubeflow.org/v1alpha1"
JOBS = {"replicatedJobs": [{"name": "w", "template": {"spec": {"template": TEMPLATE}}}]}
JOB_SET = raw("JobSet", "shop/train", "jobset.x-k8s.io/v1alpha2", spec=JOBS)


def listed(cluster):
    """Return the reader, the objects that a snapshot has, and the waits before retries."""
    waits = []
    with serving(cluster):
        client = Client(cluster.connect, waits.append)
        reader = ClusterReader(client)
        try:
            return reader, list(without_secrets(reader.objects())), waits
        finally:
            client.close()


def doubts(tmp_path, objects):
    """Return the causes of conditions on placing a pod, evicting one and removing nodes."""
    snapshot = load_objects(tmp_path, *objects).snapshot
    pending = [(item, True) for item in snapshot.pods if not item.spec.node_name]
    running = [item for item in snapshot.pods if item.spec.node_name]
    conditions = {
        "place": conditions_of(snapshot, pending),
        "evict": (
            *deletion_conditions(snapshot, running),
            *webhook_conditions(snapshot, running),
            *gap_conditions(snapshot, "budgets"),
        ),
        "remove": gap_conditions(snapshot, "future-pods"),
    }
    return {answer: [item.cause for item in items] for answer, items in conditions.items() if items}


def check_sources_agree(tmp_path, extra, expected):
    _, saved, _ = listed(FakeCluster([*BASE, *extra]))
    from_dump = doubts(tmp_path, [*BASE, *extra])
    assert set(from_dump) == set(expected.split())
    assert doubts(tmp_path, saved) == from_dump
    anonymised = list(anonymous(saved, Anonymiser()))
    assert doubts(tmp_path, anonymised).keys() == from_dump.keys()
    assert "private" not in json.dumps(anonymised)
    assert "hunter2" not in json.dumps(saved)


@pytest.mark.parametrize("kind, group", POD_CREATORS)
def test_pod_creator_makes_removing_nodes_conditional_from_every_source(tmp_path, kind, group):
    spec = {"maxReplicas": 9, "scaleTargetRef": {"name": "private-app"}, "password": "hunter2"}
    creator = raw(kind, "shop/private", f"{group}/v1", spec=spec)
    if kind == "Service":  # the fake server has one kind of each name
        saved = list(anonymous(without_secrets([*BASE, creator]), Anonymiser()))
        assert set(doubts(tmp_path, saved)) == {"remove"}
    else:
        check_sources_agree(tmp_path, [creator], "remove")


@pytest.mark.parametrize(
    "extra, expected",
    [
        ([raw("CronJob", "shop/private", "batch/v1", spec={"suspend": True})], ""),
        ([raw("ElasticQuota", "shop/private", "scheduling.x-k8s.io/v1alpha1", spec={})], "place evict"),
        (
            [raw("PodUnavailableBudget", f"{n}/b", "policy.kruise.io/v1alpha1") for n in ("a", "shop")],
            "evict",
        ),
        ([raw("TrainJob", "shop/private", TRAINER)], "place evict"),
        ([raw("TrainJob", "shop/private", TRAINER, status=DONE)], ""),
        (
            [raw("TrainJob", "shop/a", TRAINER, status=DONE), raw("TrainJob", "shop/b", TRAINER)],
            "place evict",
        ),
        ([raw("TrainJob", "shop/train", TRAINER), JOB_SET], ""),
        ([raw("Reservation", "r", "scheduling.koordinator.sh/v1alpha1", status={"phase": "Succeeded"})], ""),
    ],
)
def test_unread_kind_has_the_same_conditions_from_every_source(tmp_path, extra, expected):
    check_sources_agree(tmp_path, extra, expected)


def test_finished_objects_have_no_rules_for_later_pods(tmp_path):
    template = {"spec": pod_spec(restartPolicy="Never", activeDeadlineSeconds=60)}

    def names(phase, status):
        job = raw("Job", "shop/j", "batch/v1", spec={"template": template}, status=status)
        member = pod("shop/p", "n1", activeDeadlineSeconds=60) | {"status": {"phase": phase}}
        return UnmodelledRules(load_objects(tmp_path, *BASE, job, member).snapshot).all_names(["simulations"])

    assert names("Succeeded", DONE) == []
    assert names("Running", DONE) == names("Succeeded", {}) == ["Pod.spec.activeDeadlineSeconds"]


def rules_without(kind):
    return [
        {"apiGroups": [item.group], "resources": [item.resource], "verbs": ["list"]}
        for item in REQUESTED_KINDS
        if item.kind != kind
    ]


@pytest.mark.parametrize(
    "kind, version, expected, is_incomplete",
    [
        ("HorizontalPodAutoscaler", "autoscaling/v2", "remove", False),
        ("CronJob", "batch/v1", "remove", False),
        ("ValidatingWebhookConfiguration", "admissionregistration.k8s.io/v1", "evict", False),
        ("ElasticQuota", "scheduling.x-k8s.io/v1alpha1", "place evict", False),
        ("TrainJob", TRAINER, "", False),
        ("PodDisruptionBudget", "policy/v1", "evict", True),
        ("ResourceQuota", "v1", "evict", True),
        ("ReplicaSet", "apps/v1", "evict", True),
        ("ResourceSlice", "resource.k8s.io/v1", "", True),
        ("CSINode", "storage.k8s.io/v1", "", True),
        ("ClusterQueue", "kueue.x-k8s.io/v1beta2", "", True),
        ("RayJob", "ray.io/v1", "", True),
    ],
)
def test_forbidden_kind_is_a_condition_only_where_it_matters(
    tmp_path, kind, version, expected, is_incomplete
):
    cluster = FakeCluster(BASE, rules_without(kind))
    cluster.versions[kind] = version
    reader, saved, _ = listed(cluster)
    assert bool(reader.forbidden) == bool(reader.notes) == is_incomplete
    cause = f"{kind} objects could not be listed; allow that in your ClusterRole (docs/live.md)"
    for objects in (saved, anonymous(saved, Anonymiser())):
        assert doubts(tmp_path, objects) == {answer: [cause] for answer in expected.split()}


def test_forbidden_kind_of_a_queue_concerns_its_pods_until_declared_harmless(tmp_path):
    queued = pod("shop/queued")
    queued["metadata"]["labels"]["kueue.x-k8s.io/queue-name"] = "q"
    cluster = FakeCluster([*BASE, queued], rules_without("ClusterQueue"))
    cluster.versions["ClusterQueue"] = "kueue.x-k8s.io/v1beta2"
    saved = load_objects(tmp_path, *listed(cluster)[1])
    assert "ClusterQueue objects could not" in causes(ks.explain(saved, "queued"))
    assert "ClusterQueue objects" not in causes(ks.explain(saved.assuming_harmless("ClusterQueue"), "queued"))


@pytest.mark.parametrize(
    "version, expected",
    [
        ("visibility.kueue.x-k8s.io/v1beta2", ""),
        ("metrics.k8s.io/v1beta1", ""),
        ("keda.sh/v1alpha1", "remove"),
    ],
)
def test_unavailable_api_group_does_not_stop_a_snapshot(tmp_path, version, expected):
    cluster = FakeCluster(BASE)
    cluster.unavailable.add(version)
    _, saved, waits = listed(cluster)
    assert set(doubts(tmp_path, saved)) == set(expected.split())
    assert bool(waits) == bool(expected)


def test_unavailable_built_in_group_is_an_error():
    cluster = FakeCluster(BASE)
    cluster.unavailable.add("apps/v1")
    with pytest.raises(KubestowError, match="does not answer /apis/apps/v1"):
        listed(cluster)


def test_node_that_joins_during_the_listing_is_in_the_snapshot(tmp_path):
    cluster = FakeCluster([*BASE, pod("shop/web-c", "n3")])
    cluster.faults["pods"].append(lambda _: cluster.add(node("n3")))
    _, saved, _ = listed(cluster)
    assert [item["metadata"]["name"] for item in saved if item["kind"] == "Node"] == ["n1", "n2", "n3"]
    assert doubts(tmp_path, saved) == {}


def test_moving_cluster_is_complete_but_its_trimmed_snapshot_is_not(tmp_path):
    scaled = workload("ReplicaSet", "shop/web", 5, reports=5)
    _, saved, _ = listed(FakeCluster([*BASE, scaled, pod("shop/web-c", "departed")]))
    assert doubts(tmp_path, saved) == doubts(tmp_path, anonymous(saved, Anonymiser())) == {}
    trimmed = [item for item in saved if item["metadata"]["name"] != "n2"]
    assert "lacks nodes on which pods run: n2;" in doubts(tmp_path, trimmed)["place"][0]


def test_full_dump_may_have_daemon_pods_of_a_departed_node(tmp_path):
    daemon = pod("kube-system/proxy", "departed")
    assert "place" in doubts(tmp_path, [*BASE, daemon])
    daemon["metadata"]["ownerReferences"][0]["kind"] = "DaemonSet"
    assert "place" not in doubts(tmp_path, [*BASE, daemon])
    without_namespaces = [item for item in BASE if item["kind"] != "Namespace"]
    assert "place" in doubts(tmp_path, [*without_namespaces, daemon])
