"""Advice on gangs and PDBs names the user's own objects, and changes only what their APIs allow."""

import pytest
from support.builders import dumps

import kubestow as ks
from kubestow.instances.manifests import snapshot_of
from kubestow.models.errors import KubestowError

SEARCH = {"workers": 1, "time_limit": 600}
NODES = [dumps.node("a"), dumps.node("b")]
MEMBER = {"schedulingGroup": {"podGroupName": "gang"}}
BUDGET = dumps.raw(
    "PodDisruptionBudget",
    "ml/keep",
    "policy/v1",
    spec={"selector": {"matchLabels": {"app": "web"}}, "minAvailable": 1},
)


def words(result):
    return " ".join(str(result).split())


def volcano(*extra, **sizes):
    """Return a Job that needs five pods where four fit; `sizes` are each task's replicas and minimum."""
    template, owner = {"spec": dumps.pod_spec("2")}, {"kind": "Job", "name": "train", "controller": True}
    tasks = [
        {"name": name, "replicas": n, "minAvailable": least, "template": template}
        for name, (n, least) in sizes.items()
    ]
    job = dumps.raw("Job", "ml/train", "batch.volcano.sh/v1alpha1", spec={"minAvailable": 5, "tasks": tasks})
    meta = {"ownerReferences": [owner | {"apiVersion": job["apiVersion"], "uid": job["metadata"]["uid"]}]}
    spec = {"minMember": 5, "minTaskMember": {name: least for name, (_, least) in sizes.items()}}
    group = dumps.raw("PodGroup", "ml/train-1", "scheduling.volcano.sh/v1beta1", metadata=meta, spec=spec)
    return snapshot_of([*NODES, *extra, job, group])


def gang(count):
    spec = {"schedulingPolicy": {"gang": {"minCount": count}}}
    return dumps.raw("PodGroup", "ml/gang", "scheduling.k8s.io/v1beta1", spec=spec)


@pytest.mark.slow
def test_optional_pods_leave_room_for_a_required_task():
    assert "kube-scheduler places 6" in words(
        ks.pending(volcano(dumps.node("c"), a=(6, 2), b=(2, 2)), **SEARCH)
    )


@pytest.mark.slow
@pytest.mark.parametrize("a, b, suffix", [((6, 2), (2, 2), ""), ((1, 1), (4, 4), ", with 3 for task b")])
def test_job_is_resized_as_a_whole(a, b, suffix):
    [answer] = ks.suggest(volcano(a=a, b=b), None, **SEARCH).answer.answers
    [fix] = [each.fix for each in answer.suggestions if each.steps[0].kind == "minCount"]
    assert [(step.object, step.text) for step in fix.steps] == [
        ("Job ml/train", f"minAvailable 4 instead of 5{suffix}")
    ]
    assert fix.places == 4
    assert '"/spec/minAvailable","value":4' in fix.kubectl[0]
    assert ('"/spec/tasks/1/minAvailable","value":3' in fix.kubectl[0]) == bool(suffix)
    text = words(ks.pending(volcano(a=a, b=b), **SEARCH))
    assert "ml/train-1 must start 5 pods at once; the eligible nodes have capacity for 4" in text


def test_other_patches_of_a_volcano_job_are_refused():
    change = {"patch": "Job/ml/train", "with": {"spec": {"queue": "other"}}}
    with pytest.raises(KubestowError, match="only the minAvailable"):
        ks.what_if(volcano(a=(5, 5)), {"changes": [change]}, **SEARCH)


@pytest.mark.slow
def test_immutable_template_does_not_promote_a_worse_fix():
    text = words(ks.pending(volcano(a=(5, 5)), **SEARCH))
    assert text.index("fix: add a node") < text.index("check (unconfirmed): request")
    assert "kubectl patch" not in text


def test_placed_pod_names_the_budget_that_it_violates():
    pods = dumps.pod("ml/web-0", "a", cpu="3"), dumps.pod("ml/p", owner="p", cpu="3", priority=9)
    text = words(ks.suggest(snapshot_of([NODES[0], BUDGET, *pods]), "p", **SEARCH))
    assert "ml/web-0 (PDB ml/keep)" in text
    assert "--max-violations 0" in text


@pytest.mark.slow
def test_gang_names_the_claim_that_its_members_share():
    api, driver = "resource.k8s.io/v1", "gpu.example.com"
    pool = {"name": "a", "generation": 1, "resourceSliceCount": 1}
    requests = [{"name": "g", "exactly": {"deviceClassName": driver}}]
    claims = [{"name": "g", "resourceClaimName": "shared"}]
    objects = [
        dumps.raw("DeviceClass", driver, api, spec={}),
        dumps.raw(
            "ResourceSlice",
            "a",
            api,
            spec={"driver": driver, "nodeName": "a", "pool": pool, "devices": [{"name": "g"}]},
        ),
        dumps.raw("ResourceClaim", "ml/shared", api, spec={"devices": {"requests": requests}}),
        *(dumps.pod(f"ml/p{k}", cpu="3", resourceClaims=claims, **MEMBER) for k in range(2)),
    ]
    assert "ResourceClaim ml/shared ties" in words(
        ks.pending(snapshot_of([*NODES, gang(2), *objects]), **SEARCH)
    )


@pytest.mark.parametrize("count", [2, 3])
def test_short_gang_names_its_succeeded_member(count):
    done = dumps.pod("ml/p0", "a", **MEMBER) | {"status": {"phase": "Succeeded"}}
    text = words(ks.pending(snapshot_of([*NODES, gang(count), done, dumps.pod("ml/p1", **MEMBER)]), **SEARCH))
    assert "ml/p0 is in phase Succeeded" in text
    assert ("create the other members" in text) == (count == 3)


def test_drain_names_the_pod_that_may_become_ready():
    snapshot = snapshot_of([*NODES, BUDGET, dumps.pod("ml/web-0", "a"), dumps.pod("ml/web-1")])
    assert "ml/web-1 may become ready" in words(ks.drain(snapshot, ["a"], **SEARCH))
