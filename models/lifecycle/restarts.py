"""Pods whose eviction makes their controller delete other pods too.

Sources: lws pkg/controllers/pod_controller.go; volcano pkg/controllers/job (applyPolicies, state);
kuberay ray-operator/controllers/ray/rayjob_controller.go.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Iterable
from typing import TYPE_CHECKING, Final, NamedTuple

from ..kubernetes import ray, volcano, volcano_keys
from ..kubernetes.custom import CustomResource
from ..kubernetes.workload_units import workload_units
from .owners import Owners, once_per_workload, owner_key

if TYPE_CHECKING:
    from ..kubernetes.pod import Pod
    from ..snapshot import Snapshot

_ENDS_JOB: Final = frozenset(("AbortJob", "TerminateJob", "CompleteJob"))
_DEFAULT_MAX_RETRY: Final = 3
_VOLCANO_JOB: Final = "Job", "batch.volcano.sh"


class Restarts(NamedTuple):
    """The effects of evicting single running pods, by key.

    Attributes
    ----------
    restarted_with : dict
        For a pod, all pods that restart with it, itself included.
    ends_job : set
        Pods whose eviction ends their job.
    retried : dict
        For a pod whose eviction uses one retry of a Volcano Job, that Job.
    """

    restarted_with: dict[str, tuple[str, ...]]
    ends_job: set[str]
    retried: dict[str, volcano.VolcanoJob]


def restarts_of(snapshot: Snapshot) -> Restarts:
    """Return the effects of evictions in a cluster."""
    return restarts_among(snapshot.pods, Owners(snapshot), snapshot.custom_resources)


def may_end_job(pod: Pod) -> bool:
    """Whether a pod could be in `Restarts.ends_job`. This reads no other pod."""
    return ray.is_head(pod.metadata.labels) or _owner(pod)[:2] == _VOLCANO_JOB


def restart_scope(owners: Owners, pod: Pod) -> str:
    """Return a key that a pod shares with those it may go with, such as its leader's; empty for none."""
    if membership := owners.kinds.workload_unit_of(pod):
        return " ".join(membership[1:])
    is_job = owners.kinds.controller_row(pod).manages == "completions"
    return owners.leader_of(pod) or (" ".join(owner_key(pod)) if is_job else "")


def restarts_among(
    all_pods: Iterable[Pod], owners: Owners, resources: Collection[CustomResource]
) -> Restarts:
    """Return the effects that the evictions of some pods have on each other."""
    running = [pod for pod in all_pods if pod.spec.node_name and not (pod.is_terminal or pod.is_terminating)]
    restarts = Restarts({}, set(), {})
    dependants: dict[str, list[str]] = defaultdict(list)
    leader_of = once_per_workload(owners.leader_of)
    for pod in running:
        if leader := leader_of(pod):
            dependants[leader].append(pod.key)
    for pod in running if dependants else ():
        if pod.key in dependants:  # the garbage collector deletes them with it
            restarts.restarted_with[pod.key] = tuple(dict.fromkeys((pod.key, *dependants[pod.key])))
    for unit in workload_units(running, resources):
        if "RayJob" in (unit.kind_spec.kind, unit.workload and owner_key(unit.workload)[0]):
            restarts.ends_job.update(pod.key for pod in unit.pods if ray.is_head(pod.metadata.labels))
        # A JobSet restarts only after one of its Jobs has failed; see `deletions`.
        if unit.restarts_together and not any(_owner(pod)[0] == "Job" for pod in unit.pods):
            keys = tuple(pod.key for pod in unit.pods)
            if len(keys) > 1:
                restarts.restarted_with.update(dict.fromkeys(keys, keys))
    jobs = {item.key: item for item in resources if isinstance(item, volcano.VolcanoJob)}
    members: dict[str, list[Pod]] = defaultdict(list)
    if jobs:
        for pod in running:
            kind, group, key = _owner(pod)
            if (kind, group) == _VOLCANO_JOB and key in jobs:
                members[key].append(pod)
    for key, pods in members.items():
        _add_volcano_job(restarts, jobs[key], pods)
    return restarts


def _owner(pod: Pod) -> tuple[str, str, str]:
    """Return the kind, API group and key of a pod's controller; all are empty if it has none."""
    owner = pod.metadata.controller
    if owner is None:
        return "", "", ""
    return owner.kind, owner.api_version.partition("/")[0], f"{pod.namespace}/{owner.name}"


def _add_volcano_job(restarts: Restarts, job: volcano.VolcanoJob, pods: list[Pod]) -> None:
    """Record in `restarts` what evicting each pod of a Volcano Job causes.

    The first policy for PodEvicted applies: the task's, then the job's. A timeout is assumed to expire. A
    *scope* is what an action restarts: `()` for the whole job, `(task,)` or `(task, partition)`.
    """
    task_policies = {task.name or f"default{k}": task.policies for k, task in enumerate(job.spec.tasks)}
    pods_by_scope: dict[tuple[str, ...], list[str]] = defaultdict(list)
    scope_of = {}
    # A restart is counted first, and the Job fails once the count reaches the limit.
    is_last_attempt = job.status.retry_count + 1 >= (job.spec.max_retry or _DEFAULT_MAX_RETRY)
    for pod in pods:
        task = pod.metadata.annotations.get(volcano_keys.TASK) or pod.metadata.labels.get(
            volcano_keys.TASK, ""
        )
        partition = pod.metadata.labels.get(volcano_keys.PARTITION, "")
        scope_by_action = {"RestartJob": (), "RestartTask": (task,), "RestartPartition": (task, partition)}
        for scope in scope_by_action.values():
            pods_by_scope[scope].append(pod.key)
        policies = (*task_policies.get(task, ()), *job.spec.policies)
        action = next((p.action for p in policies if {p.event, *p.events} & {"PodEvicted", "*"}), "")
        if action in _ENDS_JOB or (is_last_attempt and action.startswith("Restart")):
            restarts.ends_job.add(pod.key)
        elif action.startswith("Restart"):
            restarts.retried[pod.key] = job
            if action in scope_by_action:
                scope_of[pod.key] = scope_by_action[action]
    groups = {scope: tuple(keys) for scope, keys in pods_by_scope.items() if len(keys) > 1}
    restarts.restarted_with.update((key, groups[scope]) for key, scope in scope_of.items() if scope in groups)
