"""Manifests of Kueue and KAI Scheduler queues with CPU quotas (in cores), and tiny random rounds of them."""

from random import Random

from kubestow.instances.manifests import snapshot_of
from support.builders.ecosystem import KUEUE, kueue, nodes, obj, template


def resource_groups(**flavors):
    """Return Kueue's `resourceGroups` from (nominal quota, borrowing limit, lending limit) per flavor.

    For example, `a=(4, 2)` gives flavor a a nominal quota of 4 cores, and lets it borrow 2 more.
    """
    names = ("nominalQuota", "borrowingLimit", "lendingLimit")
    entries = [
        {"name": flavor, "resources": [{"name": "cpu", **dict(zip(names, quota, strict=False))}]}
        for flavor, quota in flavors.items()
    ]
    return [{"coveredResources": ["cpu"], "flavors": entries}]


def cluster_queue(name, *quota, groups=None, **spec):
    """Return a ClusterQueue and a LocalQueue of the same name that points to it.

    `quota` is (nominal quota, borrowing limit, lending limit) of `ANY_FLAVOR`; the limits may be omitted.
    For other flavors, pass `groups=resource_groups(...)` instead.
    """
    spec = {"namespaceSelector": {}, "resourceGroups": groups or resource_groups(any=quota), **spec}
    return [kueue("ClusterQueue", name, **spec), kueue("LocalQueue", name, clusterQueue=name)]


ANY_FLAVOR = kueue("ResourceFlavor", "any")
"""A flavor, named "any", that matches every node."""


def cpu_pod(name, cpu=1, node=None, labels=None, annotations=None, **spec):
    containers = [{"name": "main", "image": "acme", "resources": {"requests": {"cpu": str(cpu)}}}]
    meta = {"labels": labels, "annotations": annotations}
    return obj("v1", "Pod", name, meta, containers=containers, nodeName=node, **spec)


def kueue_job(name, queue, count=1, cpu=1, priority=0, on=(), flavor="any", created=0):
    """Return a Kueue Workload. If `on` names nodes, it is admitted and has a pod on each."""
    pod_template = template(containers=cpu_pod(name, cpu)["spec"]["containers"])
    pod_sets = [{"name": "main", "count": len(on) or count, "template": pod_template}]
    item = kueue("Workload", name, queueName=queue, priority=priority, podSets=pod_sets)
    item["metadata"]["creationTimestamp"] = f"2026-01-01T00:{created:02}:00Z"
    if on:
        assignment = {
            "count": len(on),
            "flavors": {"cpu": flavor},
            "resourceUsage": {"cpu": str(cpu * len(on))},
        }
        item["status"] = {"admission": {"clusterQueue": queue, "podSetAssignments": [assignment]}}
    annotations = {KUEUE + "workload": name}
    return [item, *(cpu_pod(f"{name}-{k}", cpu, node, annotations=annotations) for k, node in enumerate(on))]


KAI_UNLIMITED = -1


def kai_queue(name, limit=KAI_UNLIMITED, quota=KAI_UNLIMITED, parent=None):
    """Return a KAI Queue that is guaranteed `quota` cores and may use up to `limit`."""

    def millicores(cores):
        return KAI_UNLIMITED if cores == KAI_UNLIMITED else 1000 * cores

    resources = {"cpu": {"limit": millicores(limit), "quota": millicores(quota)}}
    return obj("scheduling.run.ai/v2", "Queue", name, parentQueue=parent, resources=resources)


def kai_job(name, queue, count=1, cpu=1, priority=0, on=(), minimum=None):
    """Return a KAI PodGroup and its pods: one running on each node of `on`, or else `count` pending."""
    annotations, spec = {"pod-group-name": name}, {"schedulerName": "kai-scheduler", "priority": priority}
    return [
        obj(
            "scheduling.run.ai/v2alpha2", "PodGroup", name, queue=queue, minMember=minimum or len(on) or count
        ),
        *(
            cpu_pod(f"{name}-{k}", cpu, node, annotations=annotations, **spec)
            for k, node in enumerate(on or [None] * count)
        ),
    ]


def tiny_quotas(seed):
    """Three queues in a tree, with running and pending jobs, and some pods outside every queue."""
    rng, queues = Random(seed), ("p", "q", "r")
    # Each keyword is a node and its cores. The name a1x stands for block a, rack 1, host x.
    objects = [
        *nodes({"pool": "a"}, a1x=rng.randint(2, 5), a1y=rng.randint(2, 4)),
        *nodes({"pool": "b"}, b1x=rng.randint(2, 5)),
    ]
    if seed % 4 == 3:  # every fourth round uses KAI, and the others Kueue
        job = kai_job
        objects.append(kai_queue("top", limit=rng.randint(3, 7)))
        objects += [
            kai_queue(name, limit=rng.randint(1, 5), quota=rng.randint(0, 3), parent="top") for name in queues
        ]
    else:
        job = kueue_job
        objects += _kueue_queues(rng, queues)
    priorities = (0, 0, 50, 100)
    for k in range(rng.randint(1, 3)):
        pool = rng.choice("ab")
        on = rng.choices(["a1x", "a1y"] if pool == "a" else ["b1x"], k=rng.randint(1, 2))
        flavor = {"flavor": pool} if job is kueue_job else {}
        objects += job(
            f"run{k}",
            rng.choice(queues),
            cpu=rng.randint(1, 2),
            priority=rng.choice(priorities),
            on=on,
            **flavor,
        )
    for k in range(rng.randint(2, 3)):
        objects += job(
            f"new{k}",
            rng.choice(queues),
            count=rng.randint(1, 2),
            cpu=rng.randint(1, 2),
            priority=rng.choice(priorities),
        )
    for k in range(rng.randint(0, 2)):
        objects.append(cpu_pod(f"plain{k}", node=rng.choice(["a1x", None]), priority=rng.choice((-5, 20))))
    return snapshot_of(objects)


def _kueue_queues(rng, queues):
    def quota():
        nominal = rng.randint(0, 3)
        borrowing_limit = rng.choice([None, None, 0, 2])
        lending_limit = rng.choice([None, 0, min(nominal, 1)])
        return nominal, borrowing_limit, lending_limit

    yield kueue("Cohort", "inner", parentName="outer", resourceGroups=resource_groups(a=quota()))
    yield from (kueue("ResourceFlavor", pool, nodeLabels={"pool": pool}) for pool in "ab")
    for name in queues:
        preemption = {
            "withinClusterQueue": rng.choice(["Never", "LowerPriority"]),
            "reclaimWithinCohort": rng.choice(["Never", "LowerPriority", "Any"]),
        }
        cohort = rng.choice(["inner", "inner", "outer"])
        yield from cluster_queue(
            name, groups=resource_groups(a=quota(), b=quota()), cohortName=cohort, preemption=preemption
        )
