"""Whether an input is a whole cluster, and which answers its gaps make conditional."""

import pytest
from support.builders.dumps import (
    causes,
    cluster_info_dump,
    load_folder,
    load_objects,
    node,
    pod,
    pod_spec,
    raw,
    typed_list,
    workload,
)

import kubestow as ks
from kubestow.api.saving import save_snapshot
from kubestow.runtime.progress import ignore_progress

NODES = [node("n1"), node("n2")]
DNS, WEB = pod("kube-system/dns", "n1", owner="dns"), pod("shop/web-a", "n2")
CLASS = raw("PriorityClass", "high", "scheduling.k8s.io/v1", value=1)
WHOLE = [*NODES, DNS, WEB, CLASS]
ALL_NAMESPACES = ["default", "kube-node-lease", "kube-public", "kube-system", "shop"]
QUICK = {"time_limit": 10, "workers": 1}
CRON_SPEC = {"schedule": "0 * * * *", "jobTemplate": {"spec": {"template": {"spec": pod_spec()}}}}


def gaps(cluster):
    return [gap.kind for gap in cluster.snapshot.gaps]


def autoscaler(kind="HorizontalPodAutoscaler", version="autoscaling/v2", **spec):
    spec["scaleTargetRef"] = {"kind": "Deployment", "name": "web"}
    return raw(kind, "shop/web", version, stored=False, spec=spec)


@pytest.mark.parametrize(
    "objects, kind, evidence",
    [
        ([DNS, WEB], "nodes", "has no Nodes"),
        ([NODES[0], DNS, WEB, CLASS], "nodes", "pods run: n2"),
        ([*NODES, CLASS], "pods", "none of the pods"),
        ([*NODES, WEB, CLASS], "pods", "only some namespaces: shop"),
        ([*NODES, DNS, CLASS], "pods", "only some namespaces: kube-system"),
        ([*NODES, CLASS, WEB, pod("data/db", "n1")], "pods", "only some namespaces: data, shop"),
        ([*WHOLE, workload("ReplicaSet", "shop/web", 3, reports=3)], "pods", "1 of the 3 pods"),
        (
            [*WHOLE, raw("Namespace", "data"), raw("ServiceAccount", "shop/default")],
            "pods",
            "namespaces: data",
        ),
        ([*WHOLE, raw("Namespace", "shop")], "pods", "only some namespaces: shop"),
        ([*NODES, DNS, WEB], "budgets", "only some kinds"),
        ([*WHOLE, pod("shop/db", "n1", claim="data")], "storage", "PersistentVolumeClaims"),
        ([*WHOLE, raw("Deploymnet", "shop/api", "apps/v1")], "objects", "did you mean Deployment of apps/v1"),
        ([*WHOLE, raw("pod", "shop/api")], "objects", "did you mean Pod of v1"),
        ([*WHOLE, raw("Deployment", "shop/api", "v1")], "objects", "Deployment of apps/v1"),
        ([*WHOLE, raw("CronJob", "shop/report", "batch/v1", spec=CRON_SPEC)], "future-pods", "shop/report"),
        ([*WHOLE, autoscaler(maxReplicas=5)], "future-pods", "HorizontalPodAutoscaler shop/web"),
        (
            [*WHOLE, raw("Kafka", "a/b", "x.io/v1", stored=False, spec={"kafka": {"replicas": 3}})],
            "future-pods",
            "a/b",
        ),
    ],
)
def test_partial_input_has_one_gap_with_its_evidence(tmp_path, objects, kind, evidence):
    cluster = load_objects(tmp_path, *objects)
    [gap] = cluster.snapshot.gaps
    assert gap.kind == kind
    assert evidence in gap.cause
    assert not any("play no part" in note and "ServiceAccount" not in note for note in cluster.notes)


@pytest.mark.parametrize(
    "objects",
    [
        WHOLE,
        [*WHOLE, workload("ReplicaSet", "shop/web", 1, reports=1)],
        [node("n1", kubelet=False), pod("shop/web-a", "n1")],
        [pod("shop/web-a", stored=False)],
        [typed_list("Node", NODES), typed_list("Pod", [DNS, WEB]), typed_list("PodDisruptionBudget")],
        [*WHOLE, raw("CronJob", "shop/report", "batch/v1", spec=CRON_SPEC | {"suspend": True})],
        [*WHOLE, autoscaler(minReplicas=2, maxReplicas=2)],
        [*WHOLE, raw("Kafka", "shop/bus", "x.io/v1", spec={"kafka": {"replicas": 3}})],
        [
            *WHOLE,
            *(raw(kind, "shop/x") for kind in ("PodTemplate", "Secret", "Endpoints", "Event", "Binding")),
        ],
    ],
)
def test_whole_cluster_or_plain_manifests_have_no_gap(tmp_path, objects):
    assert gaps(load_objects(tmp_path, *objects)) == []


@pytest.mark.parametrize("stored", [False, True])
@pytest.mark.parametrize(
    "kind, api_version, fields, may_have_pods",
    [
        ("CephCluster", "ceph.rook.io/v1", {"spec": {"mon": {"count": 3}}}, True),
        ("postgresql", "acid.zalan.do/v1", {"spec": {"numberOfInstances": 2}}, True),
        ("HelmRelease", "helm.toolkit.fluxcd.io/v2", {"spec": {"chart": {}}}, True),
        ("RabbitmqCluster", "rabbitmq.com/v1beta1", {}, True),
        ("Certificate", "cert-manager.io/v1", {"spec": {"privateKey": {"size": 2048}}}, False),
        ("ServiceMonitor", "monitoring.coreos.com/v1", {"spec": {"endpoints": []}}, False),
        ("VirtualService", "networking.istio.io/v1", {"spec": {"hosts": []}}, False),
        ("Ingress", "networking.k8s.io/v1", {"spec": {"rules": []}}, False),
        ("Settings", "tool.example.com/v1", {"colour": "red"}, False),
    ],
)
def test_unknown_operators_object_may_have_pods(tmp_path, kind, api_version, fields, may_have_pods, stored):
    cluster = load_objects(tmp_path, *WHOLE, raw(kind, "shop/main", api_version, stored=stored, **fields))
    assert gaps(cluster) == (["future-pods"] if may_have_pods and not stored else [])
    assert any("play no part" in note and kind in note for note in cluster.notes) != may_have_pods


@pytest.mark.parametrize("as_folder", [False, True])
@pytest.mark.parametrize(
    "namespaces, expected",
    [(["kube-system", "shop"], ["pods", "budgets"]), (ALL_NAMESPACES, ["budgets"])],
)
def test_cluster_info_dump_needs_all_namespaces(tmp_path, namespaces, expected, as_folder):
    files = cluster_info_dump(NODES, [DNS, WEB], namespaces)
    assert (
        gaps(load_folder(tmp_path, files) if as_folder else load_objects(tmp_path, *files.values()))
        == expected
    )


def test_must_gather_lacks_pods(tmp_path):
    files = {f"cluster-scoped-resources/core/nodes/{k}.json": item for k, item in enumerate(NODES)}
    assert gaps(load_folder(tmp_path, files | {"dns.json": DNS, "web.json": WEB, "class.json": CLASS})) == [
        "pods"
    ]


@pytest.mark.parametrize("collected, expected", [(ALL_NAMESPACES, []), (ALL_NAMESPACES[1:], ["pods"])])
def test_support_bundle_needs_a_pod_list_for_each_namespace(tmp_path, collected, expected):
    dump = cluster_info_dump(NODES, [DNS, WEB], collected)
    files = {name: item for name, item in dump.items() if "replication" not in name}
    files["namespaces.json"] = typed_list("Namespace", (raw("Namespace", name) for name in ALL_NAMESPACES))
    assert gaps(load_folder(tmp_path, files)) == expected


@pytest.mark.parametrize(
    "answer",
    [
        lambda cluster: ks.solve(cluster, **QUICK),
        lambda cluster: ks.pending(cluster, **QUICK),
        lambda cluster: ks.suggest(cluster, **QUICK),
        lambda cluster: ks.fit(cluster, "web-a", **QUICK),
        lambda cluster: ks.drain(cluster, ["n2"], **QUICK),
        lambda cluster: ks.rebalance(cluster, "free-nodes", **QUICK),
        lambda cluster: ks.provision(cluster, **QUICK),
        lambda cluster: ks.consolidate(cluster, **QUICK),
        lambda cluster: ks.what_if(cluster, {"changes": [{"remove": "n1"}]}, **QUICK),
    ],
)
def test_every_answer_on_one_namespace_is_conditional(tmp_path, answer):
    cluster = load_objects(tmp_path, *NODES, WEB)
    assert "kubestow snapshot" in causes(answer(cluster))
    assert causes(answer(cluster.assuming_harmless("partial-dump"))) == ""


def test_missing_pods_cannot_help_a_pod_that_fits_nowhere(tmp_path):
    cluster = load_objects(tmp_path, *NODES, WEB, pod("shop/huge", cpu="9"), pod("shop/small"))
    assert causes(ks.explain(cluster, "huge")) == ""
    assert "only some namespaces" in causes(ks.explain(cluster, "small"))


def test_future_pods_concern_only_answers_that_remove_nodes(tmp_path):
    cluster = load_objects(tmp_path, *WHOLE, raw("CronJob", "shop/report", "batch/v1", spec=CRON_SPEC))
    assert "CronJob shop/report" in causes(ks.consolidate(cluster, **QUICK))
    assert causes(ks.solve(cluster, **QUICK)) == ""
    assert causes(ks.consolidate(cluster.assuming_harmless("CronJob"), **QUICK)) == ""


def test_missing_budgets_concern_only_answers_that_evict(tmp_path):
    cluster = load_folder(tmp_path, cluster_info_dump(NODES, [DNS, WEB], ALL_NAMESPACES))
    assert "PodDisruptionBudgets" in causes(ks.drain(cluster, ["n2"], **QUICK))
    assert causes(ks.solve(cluster, **QUICK)) == ""


@pytest.mark.parametrize(
    "replicas, scaler, expected",
    [
        (None, autoscaler(minReplicas=3, maxReplicas=9), 3),
        (5, autoscaler(minReplicas=3, maxReplicas=9), 5),
        (0, autoscaler(minReplicas=3, maxReplicas=9), 0),
        (0, autoscaler("ScaledObject", "keda.sh/v1alpha1", minReplicaCount=2), 2),
    ],
)
def test_expand_applies_an_autoscalers_minimum(tmp_path, replicas, scaler, expected):
    cluster = load_objects(tmp_path, scaler, workload("Deployment", "shop/web", replicas), expand=True)
    assert len(cluster.snapshot.pods) == expected


@pytest.mark.parametrize("anonymise", [False, True])
def test_snapshot_keeps_the_gaps_and_minimums_of_its_source(tmp_path, anonymise):
    objects = [*NODES, WEB, workload("Deployment", "shop/web"), autoscaler(minReplicas=3, maxReplicas=9)]
    source, output = load_objects(tmp_path, *objects), str(tmp_path / "saved.json")
    save_snapshot([source.name], output, "", ignore_progress, anonymise=anonymise)
    saved = ks.load(output)
    assert set(gaps(saved)) == {"pods", "budgets", "future-pods"}
    assert saved.snapshot.deployments[0].spec.replicas == 3


@pytest.mark.parametrize("container_id, expected", [("containerd://1", ["budgets"]), ("", [])])
def test_real_pods_beside_handwritten_nodes_lack_budgets(tmp_path, container_id, expected):
    nodes = [raw("Node", name, stored=False, status={"allocatable": {"cpu": "4"}}) for name in ("n1", "n2")]
    status = {"phase": "Running", "containerStatuses": [{"name": "main", "containerID": container_id}]}
    assert gaps(load_objects(tmp_path, *nodes, DNS, WEB | {"status": status})) == expected


def test_input_with_only_operator_resources_makes_every_answer_conditional(tmp_path):
    kafka = raw("Kafka", "a/b", "x.io/v1", stored=False, spec={"kafka": {"replicas": 3}})
    assert gaps(load_objects(tmp_path, kafka, expand=True)) == ["objects"]
