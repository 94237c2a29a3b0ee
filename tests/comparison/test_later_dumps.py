"""A later dump is scored although its controllers chose other names than kubestow."""

import json

import pytest
from support.builders.ecosystem import (
    KUEUE,
    RACK,
    job,
    job_set,
    leader_set,
    nodes,
    obj,
    queue,
    quota_queue,
    replicated_job,
    template,
)

import kubestow as ks
from kubestow.instances.manifests import snapshot_of
from kubestow.outcomes.replay import ReplayFailure

NODES = nodes(a1x=2, a2x=2)
APP = {"app": "acme"}
JOBSET, LWS = "jobset.sigs.k8s.io/", "leaderworkerset.sigs.k8s.io/"


def real_pod(name, node, owner="batch/v1 Job acme", labels=None):
    reference = dict(zip(("apiVersion", "kind", "name"), owner.split(), strict=True))
    meta = {"uid": name, "labels": labels, "ownerReferences": [reference | {"controller": True}]}
    return obj("v1", "Pod", name, meta, **template(nodeName=node)["spec"])


def scored(objects, later):
    before = snapshot_of([*NODES, *objects], expand=True)
    return ks.compare(before, placements=ks.Cluster(snapshot_of(later)), work_limit=1).given.plan


def controller(kind):
    pod = template(restartPolicy="Always") | {"metadata": {"labels": APP}}
    return obj("apps/v1", kind, "acme", selector={"matchLabels": APP}, template=pod)


CONTROLLERS = {
    "Deployment": (
        controller("Deployment"),
        "apps/v1 ReplicaSet acme-5d9f",
        APP | {"pod-template-hash": "5d9f"},
    ),
    "DaemonSet": (controller("DaemonSet"), "apps/v1 DaemonSet acme", APP),
    "StatefulSet": (controller("StatefulSet"), "apps/v1 StatefulSet acme", APP),
    "Job": (job(1, {}), "batch/v1 Job acme", {}),
    "CronJob": (
        obj("batch/v1", "CronJob", "acme", schedule="@daily", jobTemplate={"spec": {"template": template()}}),
        "batch/v1 Job acme-29000000",
        {},
    ),
    "Volcano": (
        obj("batch.volcano.sh/v1alpha1", "Job", "acme", tasks=[{"replicas": 1, "template": template()}]),
        "batch.volcano.sh/v1alpha1 Job acme",
        {},
    ),
    "Volcano CronJob": (
        obj(
            "batch.volcano.sh/v1alpha1",
            "CronJob",
            "acme",
            jobTemplate={"spec": {"tasks": [{"replicas": 1, "template": template()}]}},
        ),
        "batch.volcano.sh/v1alpha1 Job acme-29000000",
        {},
    ),
    "JobSet": (job_set(replicated_job("w")), "batch/v1 Job acme-w-0", {JOBSET + "jobset-name": "acme"}),
    "LeaderWorkerSet": (leader_set(1), "apps/v1 StatefulSet acme", {LWS + "name": "acme"}),
    "Workflow": (
        obj(
            "argoproj.io/v1alpha1",
            "Workflow",
            "acme",
            entrypoint="a",
            templates=[{"name": "a", "container": {"image": "a"}}],
        ),
        "argoproj.io/v1alpha1 Workflow acme",
        {},
    ),
}


@pytest.mark.parametrize("with_owner", [False, True])
@pytest.mark.parametrize("kind", CONTROLLERS)
def test_pod_with_a_generated_name_is_matched_through_its_owner(kind, with_owner):
    item, owner, labels = CONTROLLERS[kind]
    later = [real_pod("acme-x7k2p", "a2x", owner, labels), real_pod("other", "a1x", "batch/v1 Job other")]
    stored = item | {"metadata": item["metadata"] | {"uid": "1", "creationTimestamp": "2026-01-01T00:00:00Z"}}
    assert list(scored([item], [*later, *[stored] * with_owner]).placed().values()) == ["a2x"]


def generated(item):
    return item | {"metadata": item["metadata"] | {"name": None, "generateName": "acme-"}}


def renamed(value):
    return json.loads(json.dumps(value).replace("acme", "acme-q4w8z"))


def workflow(*templates):
    steps = [{"name": str(k), "template": str(k)} for k in range(len(templates))]
    named = [{"name": "all", "steps": [steps]}, *(t | {"name": str(k)} for k, t in enumerate(templates))]
    return obj("argoproj.io/v1alpha1", "Workflow", "acme", entrypoint="all", templates=named)


@pytest.mark.parametrize("with_owner", [False, True])
@pytest.mark.parametrize("kind", CONTROLLERS)
def test_owner_with_a_generated_name_is_matched(kind, with_owner):
    item, owner, labels = renamed(CONTROLLERS[kind])
    later = [real_pod("x", "a2x", owner, labels), real_pod("other", "a1x", "batch/v1 Job acme-another")]
    item["metadata"] |= {"uid": "1", "creationTimestamp": "2026-01-01T00:00:00Z"}
    plan = scored([generated(CONTROLLERS[kind][0])], [*later, *[item] * with_owner])
    assert list(plan.placed().values()) == ["a2x"]


def test_bare_pod_with_a_generated_name_is_matched():
    pod = obj("v1", "Pod", "acme", **template()["spec"])
    later = [
        real_pod("acme-bcdfg", "a1x"),
        obj("v1", "Pod", "acme-q4w8z", **template(nodeName="a2x")["spec"]),
    ]
    assert list(scored([generated(pod)], later).placed().values()) == ["a2x"]


def test_owners_with_one_prefix_are_told_apart_by_their_pods():
    places = [("zzzzz", "a1x"), ("ccccc", "a2x"), ("ccccc", "a2x")]
    later = [real_pod(f"p{k}", node, f"batch/v1 Job acme-{name}") for k, (name, node) in enumerate(places)]
    assert len(scored([generated(job(1, {})), generated(job(2, {}))], later).placed()) == 3


def test_queued_job_with_a_generated_name_is_matched():
    later = [real_pod("x", "a2x", "batch/v1 Job acme-q4w8z")]
    assert list(scored([*queue(), generated(job(1, {}))], later).placed().values()) == ["a2x"]


@pytest.mark.parametrize(
    "metadata", [{"name": "run-q4w8z"}, {"generateName": "run-"}, {"name": "run-{{workflow.uid}}"}]
)
def test_object_that_an_argo_step_submits_is_matched(metadata):
    manifest = obj("batch/v1", "Job", "", template=template()) | {"metadata": metadata}
    step = {"resource": {"action": "create", "manifest": json.dumps(manifest)}}
    executor = real_pod("x", "a1x", "argoproj.io/v1alpha1 Workflow acme-x7k2p")
    later = [executor, real_pod("y", "a2x", "batch/v1 Job run-q4w8z")]
    assert list(scored([generated(workflow(step))], later).placed().values()) == ["a2x"]


def test_argo_steps_are_told_apart_despite_their_sidecars():
    def container(name, cpu):
        return {"name": name, "image": "a", "resources": {"requests": {"cpu": cpu}}}

    later = [real_pod(node, node, CONTROLLERS["Workflow"][1]) for node in ("a1x", "a2x")]
    for pod, cpu in zip(later, ("1", "500m"), strict=True):
        pod["spec"]["containers"] = [container("wait", "100m"), container("main", cpu)]
    steps = workflow(*({"container": container("main", cpu)} for cpu in ("500m", "1")))
    assert scored([steps], later).placed() == {"default/acme-1": "a2x", "default/acme-2": "a1x"}


def test_pods_are_matched_within_their_pod_set():
    later = [
        real_pod(
            name,
            node,
            f"batch/v1 Job acme-{role}-0",
            {JOBSET + "jobset-name": "acme", JOBSET + "replicatedjob-name": role},
        )
        for name, node, role in (("x", "a1x", "worker"), ("y", "a2x", "driver"))
    ]
    placed = scored([job_set(replicated_job("driver"), replicated_job("worker"))], later).placed()
    assert placed == {"default/acme-driver-0": "a2x", "default/acme-worker-0": "a1x"}


@pytest.mark.parametrize("with_job", [False, True])
def test_slices_stay_together_whatever_their_names(with_job):
    objects = [*queue(), job(4, {"podset-slice-required-topology": RACK, "podset-slice-size": "2"})]
    later = [real_pod(f"p{k}", f"a{k % 2 + 1}x", labels={KUEUE + "podset": "main"}) for k in range(4)]
    assert len(scored(objects, [*later, *(NODES + objects) * with_job]).placed()) == 4


def test_job_that_started_in_part_is_scored_as_inadmissible():
    plan = scored([*quota_queue(9), job(2, {})], [real_pod("x", "a1x"), real_pod("y", None)])
    assert (len(plan.placed()), plan.stats.admissible) == (1, False)


def test_job_outside_its_required_domain_is_rejected():
    with pytest.raises(ReplayFailure, match=RACK):
        scored(
            [*queue(), job(2, {"podset-required-topology": RACK})],
            [real_pod("x", "a1x"), real_pod("y", "a2x")],
        )


def test_score_of_nothing_has_a_note():
    assert any("places none" in note for note in scored([*quota_queue(9), job(2, {})], NODES).notes)
