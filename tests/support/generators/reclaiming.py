"""Kueue rounds in which one queue takes back the quota that others borrow."""

from collections import Counter
from random import Random

from kubestow.instances.manifests import snapshot_of
from support.builders.ecosystem import RACK, kueue, nodes, queue
from support.generators.quotas import cluster_queue, kueue_job, resource_groups

TOPOLOGY_FLAVOR = queue()[:2]
"""A flavor named "acme" that matches every node, and its Topology."""


def rack_queue(name, *quota, cohort="all", **preemption):
    """Return a queue with a quota of `TOPOLOGY_FLAVOR`, as for `cluster_queue`."""
    return cluster_queue(name, groups=resource_groups(acme=quota), cohortName=cohort, preemption=preemption)


def running_job(name, queue_name, on, **options):
    return kueue_job(name, queue_name, on=on, flavor="acme", **options)


def rack_job(name, queue_name, **options):
    """Return a pending Workload that needs one rack."""
    [workload] = kueue_job(name, queue_name, **options)
    workload["spec"]["podSets"][0]["topologyRequest"] = {"required": RACK}
    return workload


def tiny_reclaims(seed):
    """Queues p and q of an inner cohort fill two racks. Queue r, and maybe p, has a pending job."""
    rng, used = Random(seed), Counter()
    objects, cores = [*TOPOLOGY_FLAVOR], dict.fromkeys(("a1x", "a2x"), 0)
    for k in range(rng.randint(4, 6)):
        on, cpu = rng.choices(list(cores), k=rng.choice((1, 1, 1, 2))), rng.randint(1, 2)
        name = rng.choice("pppq")
        used[name] += cpu * len(on)
        objects += running_job(f"run{k}", name, on, cpu=cpu, priority=rng.choice((0, 0, 1)))
        for node in on:
            cores[node] += cpu
    objects += nodes(**{node: max(used, 1) for node, used in cores.items()})
    objects.append(kueue("Cohort", "inner", parentName="all"))
    for name in "pq":
        nominal = max(used[name] - rng.randint(0, 3), 0)
        quota = (nominal, None, rng.choice([None, None, min(nominal, 1)]))
        policy = {"withinClusterQueue": "LowerPriority", "reclaimWithinCohort": rng.choice(["Never", "Any"])}
        objects += rack_queue(name, *quota, cohort="inner", **policy)
    objects += rack_queue(
        "r", rng.randint(4, 9), cohort=rng.choice(["all", "all", "inner"]), reclaimWithinCohort="Any"
    )
    for k, name in enumerate(rng.choice(["r", "rr", "rp"])):
        objects.append(rack_job(f"new{k}", name, count=rng.randint(1, 2), cpu=rng.randint(2, 3), priority=5))
    if seed % 3 == 0:
        _count_pods_too(rng, objects)
    return snapshot_of(objects)


def _count_pods_too(rng, objects):
    """Give each queue a second quota, for its number of pods."""
    for item in objects:
        if item["kind"] == "ClusterQueue":
            [group] = item["spec"]["resourceGroups"]
            nominal = 9 if item["metadata"]["name"] == "r" else rng.randint(1, 4)
            group["coveredResources"].append("pods")
            group["flavors"][0]["resources"].append({"name": "pods", "nominalQuota": nominal})
        elif item["kind"] == "Workload" and "status" in item:
            item["status"]["admission"]["podSetAssignments"][0]["flavors"]["pods"] = "acme"
