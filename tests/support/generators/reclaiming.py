"""Kueue rounds in which one queue takes back the quota that others borrow."""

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
    rng = Random(seed)
    objects, cores = [*TOPOLOGY_FLAVOR], dict.fromkeys(("a1x", "a2x"), 0)
    for k in range(rng.randint(3, 5)):
        on, cpu = rng.choices(list(cores), k=rng.choice((1, 1, 1, 2))), rng.randint(1, 2)
        objects += running_job(f"run{k}", rng.choice("ppq"), on, cpu=cpu, priority=rng.choice((0, 0, 1)))
        for node in on:
            cores[node] += cpu
    objects += nodes(**{node: max(used, 1) for node, used in cores.items()})
    objects.append(kueue("Cohort", "inner", parentName="all"))
    for name in "pq":
        nominal = rng.randint(0, 3)
        quota = (nominal, None, rng.choice([None, None, min(nominal, 1)]))
        policy = {"withinClusterQueue": "LowerPriority", "reclaimWithinCohort": rng.choice(["Never", "Any"])}
        objects += rack_queue(name, *quota, cohort="inner", **policy)
    objects += rack_queue(
        "r", rng.randint(4, 9), cohort=rng.choice(["all", "all", "inner"]), reclaimWithinCohort="Any"
    )
    for k, name in enumerate(rng.choice(["r", "rr", "rp"])):
        objects.append(rack_job(f"new{k}", name, count=rng.randint(1, 2), cpu=rng.randint(1, 2), priority=5))
    return snapshot_of(objects)
