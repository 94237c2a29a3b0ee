"""Raw objects of Kueue, Volcano, KAI and Karpenter. Each pod takes one core."""

import json

from click.testing import CliRunner

import kubestow
from kubestow.cli import main
from kubestow.instances.manifests import snapshot_of

BLOCK, RACK, HOST = "acme.io/block", "acme.io/rack", "kubernetes.io/hostname"
KUEUE = "kueue.x-k8s.io/"
LEVELS = [{"nodeLabel": key} for key in (BLOCK, RACK, HOST)]


def obj(version, kind, name, /, meta=None, **spec):
    return {"apiVersion": version, "kind": kind, "metadata": {"name": name, **(meta or {})}, "spec": spec}


def nodes(labels=None, **cores):
    """`a1x=4` is host x with four cores, in rack 1 of block a."""
    return [
        obj("v1", "Node", name, {"labels": {BLOCK: name[0], RACK: name[1], HOST: name, **(labels or {})}})
        | {"status": {"allocatable": {"cpu": str(cpu), "pods": "110"}}}
        for name, cpu in cores.items()
    ]


def template(annotations=None, **spec):
    containers = [{"name": "main", "image": "acme", "resources": {"requests": {"cpu": "1"}}}]
    return {
        "metadata": {"annotations": annotations or {}},
        "spec": {"containers": containers, "restartPolicy": "Never", **spec},
    }


def pods(name, count, labels=None, annotations=None, **spec):
    owner = {"apiVersion": "batch/v1", "kind": "Job", "name": name, "uid": name, "controller": True}
    meta = {"labels": labels, "annotations": annotations, "ownerReferences": [owner]}
    return [obj("v1", "Pod", f"{name}-{k}", meta, **template(**spec)["spec"]) for k in range(count)]


def kueue(kind, name, **spec):
    return obj(KUEUE + "v1beta2", kind, name, **spec)


def queue(**flavors):
    flavors = flavors or {"acme": {}}
    group = {"coveredResources": ["cpu"], "flavors": [{"name": name} for name in flavors]}
    return [
        kueue("Topology", "acme", levels=LEVELS),
        *(kueue("ResourceFlavor", name, topologyName="acme", **spec) for name, spec in flavors.items()),
        kueue("ClusterQueue", "acme", resourceGroups=[group]),
        kueue("LocalQueue", "acme", clusterQueue="acme"),
    ]


def pod_set(count, name="main", **request):
    return {"name": name, "count": count, "template": template(), "topologyRequest": request}


def workload(*sets, **spec):
    return kueue("Workload", "acme", queueName="acme", podSets=list(sets), **spec)


def job(count, annotations):
    meta = {"labels": {KUEUE + "queue-name": "acme"}}
    annotations = {KUEUE + key: value for key, value in annotations.items()}
    return obj(
        "batch/v1", "Job", "acme", meta, suspend=True, parallelism=count, template=template(annotations)
    )


def hypernode(name, tier, *selectors):
    members = [{"type": "Node" if tier == 1 else "HyperNode", "selector": item} for item in selectors]
    return obj("topology.volcano.sh/v1alpha1", "HyperNode", name, tier=tier, members=members)


def solve(objects, **options):
    return kubestow.solve(snapshot_of(objects, **options), workers=1)


def replicated_job(name, size=1, pod=None, **fields):
    spec = {"parallelism": size, "completions": size, "template": pod or template()}
    return {"name": name, "template": {"spec": spec}, **fields}


def job_set(*jobs, meta=None, **spec):
    return obj("jobset.x-k8s.io/v1alpha2", "JobSet", "acme", meta, replicatedJobs=list(jobs), **spec)


def leader_set(size, replicas=1, meta=None, **group):
    group = {"size": size, "workerTemplate": template(), **group}
    version = "leaderworkerset.x-k8s.io/v1"
    return obj(version, "LeaderWorkerSet", "acme", meta, replicas=replicas, leaderWorkerTemplate=group)


def quota_queue(cores, name="acme"):
    """Return a ClusterQueue in a Cohort, with its flavor and a LocalQueue of this name."""
    flavor = {"name": "acme", "resources": [{"name": "cpu", "nominalQuota": cores}]}
    groups = [{"coveredResources": ["cpu"], "flavors": [flavor]}]
    return [
        kueue("ResourceFlavor", "acme"),
        kueue("Cohort", "acme"),
        kueue("ClusterQueue", "acme", namespaceSelector={}, cohortName="acme", resourceGroups=groups),
        kueue("LocalQueue", name, clusterQueue="acme"),
    ]


def with_saved_copies(objects):
    """Return some objects, their snapshot and their anonymous snapshot."""
    copies = [objects]
    for flags in ([], ["--anonymise"]):
        result = CliRunner().invoke(main, ["snapshot", "-", *flags], input=json.dumps(objects))
        assert result.exit_code == 0, result.output
        copies.append(json.loads(result.stdout)["items"])
    return copies


def placed_count(objects, causes=(), **options):
    """Count the pods of the best plan, which has only these conditions, and as many in each saved copy."""
    results = [solve(copy, **options) for copy in with_saved_copies(objects)]
    assert {tuple(item.cause for item in result.conditions) for result in results} == {causes}
    [count] = {len(result.plan.placed()) for result in results}
    return count
