"""what-if and simulate end with the same pods after a random edit of a workload in mid-rollout.

A pod's CPU request tells its revision. Pods either always fit or never do, so they do not compete for nodes.
"""

import random

import pytest
from support.builders.lifecycle import cluster
from support.builders.what_if import changed, node, pod, workload
from support.runners.simulation import Run
from support.sweeps import seeds

from kubestow.models.inputs.scenario import SECOND, Put, Scenario, TimedEvent
from kubestow.models.kubernetes.annotations import REVISION
from kubestow.models.kubernetes.pod import Pod
from kubestow.models.lifecycle.owners import workloads_in
from kubestow.planners.what_if.rollouts import with_rollouts

NODES = [node(name, cpu="50") for name in "abcd"]
TOO_LARGE = "51"


def replica(name, on, owner, cpu, label):
    """Return a pod for a node. Those with larger requests are newer."""
    term = {"matchFields": [{"key": "metadata.name", "operator": "In", "values": [on]}]}
    pin = {"nodeAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": {"nodeSelectorTerms": [term]}}}
    spec = {"affinity": pin} if "DaemonSet" in owner else {}
    created = f"{1970 + int(cpu)}-01-01T00:00:00Z"
    return pod(name, "" if cpu == TOO_LARGE else on, owner, cpu, created=created, labels={label: cpu}, **spec)


def limits(surge, unavailable):
    return {"rollingUpdate": {"maxSurge": surge, "maxUnavailable": unavailable}}


def deployment(rng, cpu):
    """Return the spec of a rollout to `cpu` that is stuck or held, its objects, and another strategy."""
    replicas, (surge, unavailable) = rng.randint(4, 6), rng.choice([(1, 0), (0, 1), (2, 1)])
    middle = rng.randint(0, 2)
    sizes = {"1": replicas - unavailable - middle, "2": middle, cpu: surge + unavailable}
    objects, has_sets = [], rng.random() < 0.7
    for each, size in rng.sample(list(sizes.items()), 3):
        name = f"web-{each}"
        item = workload("ReplicaSet", name, each, owner="Deployment/web", replicas=size)
        item["metadata"]["annotations"] = {REVISION: each}
        objects += [item] * has_sets
        objects += (
            replica(f"{name}-{k}", "a", f"ReplicaSet/{name}", each, "pod-template-hash") for k in range(size)
        )
    spec = {"replicas": replicas, "strategy": limits(surge, unavailable), "paused": cpu != TOO_LARGE}
    return spec, objects, {"paused": False, "strategy": limits(rng.randint(0, 3), rng.randint(1, 3))}


def stateful_set(rng, cpu):
    def partition(value):
        return {"updateStrategy": {"rollingUpdate": {"partition": value}}}

    replicas = rng.randint(3, 5)
    n_old = replicas - 1 if cpu == TOO_LARGE else rng.randint(1, replicas - 1)
    pods = [
        replica(f"web-{k}", "a", "StatefulSet/web", "1" if k < n_old else cpu, "controller-revision-hash")
        for k in range(replicas)
    ]
    spec = {"replicas": replicas, "podManagementPolicy": rng.choice(["OrderedReady", "Parallel"])}
    held = rng.randint(0, n_old) if cpu == TOO_LARGE else n_old
    return spec | partition(held), pods, partition(rng.randint(0, replicas))


def daemon_set(rng, cpu):
    n_new, surges = rng.randint(1, 2), cpu == TOO_LARGE and rng.random() < 0.5
    revisions = [*((on, "1") for on in "abcd"[0 if surges else n_new :]), *((on, cpu) for on in "ab"[:n_new])]
    pods = [
        replica(f"web-{on}{each}", on, "DaemonSet/web", each, "controller-revision-hash")
        for on, each in sorted(revisions)
    ]
    stuck = limits(n_new, 0) if surges else limits(0, n_new)
    other = {"type": "RollingUpdate", **limits(*rng.sample([0, rng.randint(1, 3)], 2))}
    strategy = stuck if cpu == TOO_LARGE else {"type": "OnDelete"}
    return {"updateStrategy": strategy}, pods, {"updateStrategy": other}


STATES = {"Deployment": deployment, "StatefulSet": stateful_set, "DaemonSet": daemon_set}


def random_edit(kind, seed):
    """Return a cluster, and its workload with another template, count or strategy, or several of them."""
    rng = random.Random(seed)
    cpu = rng.choice(["3", TOO_LARGE])
    spec, objects, strategy = STATES[kind](rng, cpu)
    template = {"cpu": rng.choice(["1", "4", "52"])}
    edits = [strategy, template]
    # Scaling races with a new rollout that hangs. For unready lower ordinals, what-if states a condition.
    is_waiting = cpu == TOO_LARGE and spec.get("podManagementPolicy") == "OrderedReady"
    if "replicas" in spec and template["cpu"] != "52" and not is_waiting:
        edits.append({"replicas": rng.randint(0, 8)})
    edited = spec | {"cpu": cpu}
    for edit in rng.sample(edits, rng.randint(1, len(edits))):
        edited |= edit
    return cluster(*NODES, workload(kind, "web", cpu, **spec), *objects), workload(kind, "web", **edited)


def outcome(pods):
    """Return the requests of all pods, and of those that still run from the start."""
    cpus = [(int(each.spec.containers[0].resources.requests["cpu"]), each) for each in pods]
    kept = (cpu for cpu, each in cpus if each.spec.node_name and not each.status.start_time)
    return sorted(cpu for cpu, _ in cpus), sorted(kept)


def outcomes(snapshot, edited):
    patch = {"patch": f"{edited['kind']}/web", "with": {"spec": edited["spec"]}}
    predicted, _ = with_rollouts(changed(snapshot, patch))
    event = TimedEvent(SECOND, Put(tuple(workloads_in(cluster(*NODES, edited)))))
    run = Run(Scenario(name="s", snapshot=snapshot, duration=400 * SECOND, events=(event,)))
    return outcome(predicted.snapshot.pods), outcome(run.simulation.world.objects.all(Pod))


@pytest.mark.parametrize("seed", seeds(30, 300))
@pytest.mark.parametrize("kind", STATES)
def test_edit_during_a_rollout_ends_with_the_same_pods(kind, seed):
    snapshot, edited = random_edit(kind, seed)
    (predicted, predicted_kept), (simulated, simulated_kept) = outcomes(snapshot, edited)
    assert predicted == simulated
    # A Deployment's scaling races with its rollout.
    if all(item.spec.replicas == edited["spec"]["replicas"] for item in snapshot.deployments):
        assert predicted_kept == simulated_kept
