"""`--expand` creates the pods that each workload's controller would create."""

import cProfile
import pstats

import pytest

from kubestow.instances.manifests import snapshot_of

TEMPLATE = {"metadata": {"labels": {"app": "web"}}, "spec": {"containers": [{"name": "main"}]}}
SELECTOR = {"matchLabels": {"app": "web"}}
API_VERSIONS = {"Job": "batch/v1"}


def controller(kind, name="web", *, owner=None, status=None, meta=None, **spec):
    selector = {} if kind == "Job" else {"selector": SELECTOR}
    return {
        "apiVersion": API_VERSIONS.get(kind, "apps/v1"),
        "kind": kind,
        "metadata": {"name": name, **owned_by(owner), **(meta or {})},
        "spec": {"template": TEMPLATE, **selector, **spec},
        "status": status or {},
    }


def owned_by(owner):
    if owner is None:
        return {}
    return {"ownerReferences": [{"kind": owner[0], "name": owner[1], "controller": True}]}


def pod(name, owner=None, *, phase="Running", **meta):
    return {
        "apiVersion": "v1",
        "kind": "Pod",
        "metadata": {"name": name, "labels": {"app": "web"}, **owned_by(owner), **meta},
        "spec": TEMPLATE["spec"],
        "status": {"phase": phase},
    }


def expanded(*objects):
    return snapshot_of(objects, expand=True)


def pending(*objects):
    return [item.name for item in expanded(*objects).pods if item.status.phase == "Pending"]


BY_HASHED_REPLICA_SET = ("ReplicaSet", "web-5d")
TERMINATING = {"deletionTimestamp": "2026-01-01T00:00:00Z"}


def replica_set(*args, **spec):
    return controller("ReplicaSet", *args, **spec)


def job(**spec):
    return controller("Job", **spec)


def deployment(**spec):
    return controller("Deployment", **spec)


def stateful_set(**spec):
    return controller("StatefulSet", **spec)


BY_REPLICA_SET = ("ReplicaSet", "web")
BY_JOB = ("Job", "web")
BY_DEPLOYMENT = ("Deployment", "web")
INDEX = "batch.kubernetes.io/job-completion-index"
COMPLETE = {"conditions": [{"type": "Complete", "status": "True"}]}

CASES = [
    ("a Deployment without pods", [deployment(replicas=2)], ["web-0", "web-1"]),
    ("one replica by default", [deployment()], ["web-0"]),
    ("no replicas", [replica_set(replicas=0)], []),
    ("a ReplicaSet without pods", [replica_set(replicas=2)], ["web-0", "web-1"]),
    ("only missing replicas", [replica_set(replicas=3), pod("x", BY_REPLICA_SET)], ["web-0", "web-1"]),
    ("a pod without an owner is adopted", [replica_set(replicas=2), pod("x")], ["web-0"]),
    ("pod of another owner is not adopted", [replica_set(), pod("x", ("ReplicaSet", "api"))], ["web-0"]),
    ("a finished pod is replaced", [replica_set(), pod("x", BY_REPLICA_SET, phase="Failed")], ["web-0"]),
    ("a terminating pod is replaced", [replica_set(), pod("x", BY_REPLICA_SET, **TERMINATING)], ["web-0"]),
    ("name in use is skipped", [replica_set(replicas=2), pod("web-0", BY_REPLICA_SET)], ["web-1"]),
    (
        "pods of a Deployment's ReplicaSet count",
        [
            deployment(replicas=3),
            replica_set("web-5d", owner=BY_DEPLOYMENT, replicas=3),
            pod("x", BY_HASHED_REPLICA_SET),
        ],
        ["web-0", "web-1"],
    ),
    (
        "pods of a missing ReplicaSet count",
        [deployment(replicas=3), pod("x", BY_HASHED_REPLICA_SET), pod("y", ("ReplicaSet", "web-api-7f"))],
        ["web-0", "web-1"],
    ),
    (
        "an old ReplicaSet's pods count during a rollout",
        [
            deployment(replicas=2),
            replica_set("web-old", owner=BY_DEPLOYMENT, replicas=1),
            replica_set("web-new", owner=BY_DEPLOYMENT, replicas=1),
            pod("x", ("ReplicaSet", "web-old")),
        ],
        ["web-0"],
    ),
    (
        "ReplicaSet with missing Deployment is expanded",
        [replica_set("web-5d", owner=BY_DEPLOYMENT, replicas=1)],
        ["web-5d-0"],
    ),
    ("StatefulSet ordinals start at 0", [stateful_set(replicas=2)], ["web-0", "web-1"]),
    (
        "StatefulSet honors ordinals.start",
        [stateful_set(replicas=2, ordinals={"start": 5})],
        ["web-5", "web-6"],
    ),
    (
        "a StatefulSet fills its gaps",
        [stateful_set(replicas=3), pod("web-1", ("StatefulSet", "web"))],
        ["web-0", "web-2"],
    ),
    ("a Job runs one pod by default", [job()], ["web-0"]),
    ("Job is limited by parallelism", [job(parallelism=2, completions=5)], ["web-0", "web-1"]),
    (
        "Job is limited by remaining completions",
        [job(parallelism=9, completions=3, status={"succeeded": 1})],
        ["web-0", "web-1"],
    ),
    ("running Job pods count", [job(parallelism=2, completions=5), pod("x", BY_JOB)], ["web-0"]),
    (
        "succeeded Job pods count",
        [job(parallelism=9, completions=3), pod("x", BY_JOB, phase="Succeeded")],
        ["web-0", "web-1"],
    ),
    ("work queue Job runs parallelism pods", [job(parallelism=2)], ["web-0", "web-1"]),
    ("work queue Job creates no pods after a success", [job(parallelism=2, status={"succeeded": 1})], []),
    ("suspended Job creates no pods", [job(suspend=True)], []),
    ("finished Job creates no pods", [job(status=COMPLETE)], []),
    (
        "an indexed Job takes the free indexes",
        [
            job(parallelism=2, completions=4, completionMode="Indexed"),
            pod("x", BY_JOB, phase="Succeeded", annotations={INDEX: "0"}),
        ],
        ["web-1", "web-2"],
    ),
    ("an indexed Job has one completion by default", [job(completionMode="Indexed")], ["web-0"]),
    ("a Job replaces a terminating pod", [job(), pod("x", BY_JOB, **TERMINATING)], ["web-0"]),
    *(
        (
            f"Job with {name} waits for a terminating pod",
            [job(**{name: value}), pod("x", BY_JOB, **TERMINATING)],
            [],
        )
        for name, value in (("podReplacementPolicy", "Failed"), ("podFailurePolicy", {"rules": []}))
    ),
    *(
        (
            f"Job with {name} creates no pods",
            [job(status={"conditions": [{"type": name, "status": "True"}]})],
            [],
        )
        for name in ("FailureTarget", "SuccessCriteriaMet")
    ),
    ("DaemonSet is not expanded", [controller("DaemonSet")], []),
]


@pytest.mark.parametrize("objects, created", [row[1:] for row in CASES], ids=[row[0] for row in CASES])
def test_expand_creates_missing_pods(objects, created):
    assert pending(*objects) == created


def test_no_pods_are_created_without_expand():
    assert snapshot_of([controller("Deployment")]).pods == ()


def test_expanded_deployment_gets_replica_set_that_owns_its_pods():
    snapshot = expanded(
        controller("Deployment", replicas=2, meta={"creationTimestamp": "2026-01-01T00:00:00Z"})
    )
    (replica_set,) = snapshot.replica_sets
    assert replica_set.metadata.controller.kind == "Deployment"
    assert {item.metadata.controller.kind for item in snapshot.pods} == {"ReplicaSet"}
    first, second = snapshot.pods
    assert first.metadata.labels == {"app": "web"}
    assert first.metadata.creation_timestamp == replica_set.metadata.creation_timestamp == snapshot.now
    assert first.metadata.uid != second.metadata.uid
    assert first.spec.priority == 0


def test_each_revision_of_a_rollout_gets_its_missing_pods():
    def revision(number):
        return {"annotations": {"deployment.kubernetes.io/revision": number}}

    newer = {**TEMPLATE, "metadata": {"labels": {"app": "web", "pod-template-hash": "new"}}}
    snapshot = expanded(
        deployment(),
        replica_set("web-new", owner=BY_DEPLOYMENT, template=newer, meta=revision("10")),
        replica_set("web-old", owner=BY_DEPLOYMENT, meta=revision("9")),
    )
    created, outdated = snapshot.pods
    assert (created.metadata.controller.name, outdated.metadata.controller.name) == ("web-new", "web-old")
    assert created.metadata.labels["pod-template-hash"] == "new"


def test_a_stateful_sets_pods_get_their_own_claims():
    claim = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}
    template = {"metadata": {"name": "data"}, "spec": claim}
    existing_claim = {
        "apiVersion": "v1",
        "kind": "PersistentVolumeClaim",
        "metadata": {"name": "data-web-0"},
        "spec": claim | {"volumeName": "pv"},
    }
    snapshot = expanded(
        controller("StatefulSet", replicas=2, volumeClaimTemplates=[template]), existing_claim
    )
    assert [item.spec.volumes[0].persistent_volume_claim.claim_name for item in snapshot.pods] == [
        "data-web-0",
        "data-web-1",
    ]
    claims = {item.name: item.spec.volume_name for item in snapshot.persistent_volume_claims}
    assert claims == {"data-web-0": "pv", "data-web-1": None}
    assert snapshot.pods[1].metadata.labels["apps.kubernetes.io/pod-index"] == "1"


def test_indexed_job_pods_get_completion_index():
    (created,) = expanded(controller("Job", completions=1, completionMode="Indexed")).pods
    assert created.metadata.annotations["batch.kubernetes.io/job-completion-index"] == "0"
    assert created.metadata.labels["batch.kubernetes.io/job-name"] == "web"


def test_expanded_pods_are_admitted_and_defaulted():
    spec = {
        "containers": [{"name": "main", "resources": {"limits": {"cpu": "1"}}}],
        "priorityClassName": "system-cluster-critical",
        "affinity": {
            "podAntiAffinity": {
                "requiredDuringSchedulingIgnoredDuringExecution": [
                    {"topologyKey": "zone", "labelSelector": {}, "matchLabelKeys": ["app"]}
                ]
            }
        },
    }
    (created,) = expanded(controller("ReplicaSet", template={**TEMPLATE, "spec": spec})).pods
    assert created.spec.priority == 2_000_000_000
    assert created.spec.containers[0].resources.requests == {"cpu": 1}
    (term,) = created.spec.affinity.pod_anti_affinity.required
    assert not term.label_selector.matches({"app": "api"})


@pytest.mark.slow
@pytest.mark.parametrize(
    "kind, owner", [("Deployment", "ReplicaSet"), ("StatefulSet", "StatefulSet"), ("ReplicaSet", None)]
)
def test_expansion_is_linear_in_the_workloads(kind, owner):
    def calls(size):
        objects = []
        for name in (f"w{k}" for k in range(size)):
            labels = {"app": name}
            template = {**TEMPLATE, "metadata": {"labels": labels}}
            objects.append(controller(kind, name, template=template, selector={"matchLabels": labels}))
            objects.append(pod(f"{name}-0", owner and (owner, f"{name}-5d"), labels=labels))
        with cProfile.Profile() as profile:
            assert len(expanded(*objects).pods) == size
        return pstats.Stats(profile).total_calls

    calls(1)  # fills the caches
    assert calls(400) < 4.4 * calls(100)


def test_default_completions_of_an_indexed_job_are_stored():
    assert snapshot_of([job(completionMode="Indexed")]).jobs[0].spec.completions == 1
