"""Read what the cluster itself recorded about pending pods, and compare it with a prediction.

Only objects that an API server has stored have such records, so plain manifests give no observation.

Sources: kubernetes pkg/scheduler/schedule_one.go (handleSchedulingFailure), framework/types.go (FitError),
framework/plugins/volumebinding (PreBind); pkg/controller/replicaset (calculateStatus).
"""

from __future__ import annotations

import re
from collections import defaultdict
from functools import cached_property
from typing import TYPE_CHECKING, Final, Literal, NamedTuple

from ...models.conditions import open_gaps
from ...models.kubernetes.requests import pod_requests
from ...models.lifecycle.overdue_claims import PATIENCE, OverdueClaims
from ...models.lifecycle.owners import is_made_up, owner_key
from ...models.lifecycle.startup import claim_keys
from ...models.pending import Observation

if TYPE_CHECKING:
    from collections.abc import Hashable, Iterator, Mapping
    from datetime import datetime

    from ...models.kubernetes.controllers import Deployment, ReplicaSet, ReplicationController
    from ...models.kubernetes.pod import Pod
    from ...models.plan import Plan
    from ...models.snapshot import Snapshot

_POST_FILTER: Final = re.compile(r",? (no new claims to deallocate|preemption:).*")
_NODE_COUNT: Final = re.compile(r"0/(\d{1,9}) nodes are (?:un)?available|no nodes available")
_INSUFFICIENT: Final = re.compile(r"Insufficient ([\w./-]*\w)")
# The subjects of kube-scheduler's reasons, whose wording differs between releases.
_SUBJECTS: Final = re.compile(
    r"insufficient [\w./-]*\w|too many pods|taint|(?:(?<=were )|(?<=node))unschedulable"
    r"|spread|free ports|unbound|not found"
    r"|volume node affinity|persistentvolume's node affinity|volume zone|volume count|persistent volumes"
    r"|free storage|pod affinity|anti-affinity|node affinity|node selector|allocate all claims"
)
_SYNONYMS: Final = {
    "insufficient pods": "too many pods",
    "node selector": "node affinity",
    "anti-affinity": "pod affinity",
    "unschedulable": "taint",
    "volume zone": "volume node affinity",
    "persistentvolume's node affinity": "volume node affinity",
}


class Verdict(NamedTuple):
    """A scheduler's failure to place a pod: its message without preemption, and the nodes that it counted.

    `requests` are the pod's, of the resources that the message calls insufficient. `subjects` are those of
    its reasons, such as `taint`.
    """

    is_error: bool
    message: str
    since: datetime | None
    n_nodes: int | None
    requests: dict[str, int]
    subjects: frozenset[str]


def recorded_verdict(pod: Pod) -> Verdict | None:
    """Return the last failure in a pod's status. A scheduling gate is none."""
    condition = pod.condition("PodScheduled")
    if condition is None or condition.status != "False" or condition.reason == "SchedulingGated":
        return None
    message = _POST_FILTER.sub("", " ".join((condition.message or "").split()))
    count = _NODE_COUNT.search(message)
    n_nodes = int(count[1] or 0) if count else None
    insufficient = _INSUFFICIENT.findall(message)
    requests = (
        {name: n for name, n in pod_requests(pod).items() if name in insufficient} if insufficient else {}
    )
    is_error = condition.reason == "SchedulerError"
    return Verdict(is_error, message, condition.last_transition_time, n_nodes, requests, _subjects(message))


def contradictions(snapshot: Snapshot, plan: Plan) -> tuple[Observation, ...]:
    """Return the `observations` for a plan of kube-scheduler's algorithm."""
    messages = {each.pod: each.message for each in plan.unschedulable}
    return observations(snapshot, dict.fromkeys(plan.placed()) | messages)


def scheduler_faults(snapshot: Snapshot, plan: Plan) -> tuple[Observation, ...]:
    """Return the records that contradict a plan in any order: its pods fail with an error, or are untried."""
    recorded = observations(snapshot, dict.fromkeys(plan.placed()))
    return tuple(each for each in recorded if each.kind in ("error", "untried"))


def observations(snapshot: Snapshot, predicted: Mapping[str, str | None]) -> tuple[Observation, ...]:
    """Return the records that differ from a prediction or add to it, merged; most pods first.

    `predicted` has kube-scheduler's message for each pending pod, or None if the pod gets a node.
    """
    pods = [pod for pod in snapshot.pods_named(predicted) if pod.metadata.uid or pod.status.conditions]
    if not pods:
        return ()
    reader = _Reader(snapshot)
    groups: dict[Hashable, list[Observation]] = defaultdict(list)
    for pod in pods:
        for each in (each for each in reader.of(pod, predicted[pod.key]) if not is_made_up(pod)):
            subjects = each.message.partition(":")[0] if each.kind == "error" else _subjects(each.message)
            groups[each.kind, each.source, each.likely, subjects].append(each)
    return tuple(map(_merged, sorted(groups.values(), key=lambda group: -len(group))))


def creation_failures(snapshot: Snapshot) -> tuple[Observation, ...]:
    """Return the workloads that fail to create pods. A Deployment repeats its ReplicaSet's condition."""
    workloads: list[Deployment | ReplicaSet | ReplicationController] = [
        *snapshot.deployments,
        *snapshot.replica_sets,
        *snapshot.replication_controllers,
    ]
    failures = {
        (item.kind, item.key): (item, item.status.conditions[0])
        for item in workloads
        if item.status and item.spec.replicas
    }
    return tuple(
        Observation(
            kind="uncreated",
            objects=(f"{item.kind} {item.key}",),
            message=" ".join((condition.message or "").split()),
            seconds=_age(snapshot, condition.last_transition_time),
        )
        for item, condition in failures.values()
        if not (owner := item.metadata.controller)
        or (owner.kind, f"{item.namespace}/{owner.name}") not in failures
    )


class _Reader:
    """Reads the records about single pods of a cluster."""

    def __init__(self, snapshot: Snapshot) -> None:
        self._snapshot = snapshot
        self._is_partial = bool(open_gaps(snapshot, "nodes", "pods", "storage", "objects"))
        self._overdue = OverdueClaims(snapshot)
        created = (node.metadata.creation_timestamp for node in snapshot.nodes)
        self._newest_node = max(filter(None, created), default=None)
        # Binding a pod gives it this condition, and each kubelet reports some. Statuses without them were
        # written by hand or generated, so that only a scheduler's own words are a record there.
        if any(pod.spec.node_name for pod in snapshot.pods):
            self._is_recorded = any(p.condition("PodScheduled") and p.spec.node_name for p in snapshot.pods)
        else:
            self._is_recorded = not snapshot.nodes or any(node.status.conditions for node in snapshot.nodes)

    @cached_property
    def _has_system_pods(self) -> bool:
        return any(pod.namespace.startswith(("kube-", "openshift-")) for pod in self._snapshot.pods)

    @cached_property
    def _preempted(self) -> dict[tuple[str, str], list[str]]:
        """The pods that the scheduler has preempted, by owner."""
        preempted = defaultdict(list)
        for pod in self._snapshot.pods:
            target = pod.condition("DisruptionTarget")
            if target and (target.status, target.reason) == ("True", "PreemptionByScheduler"):
                preempted[owner_key(pod)].append(pod.key)
        return preempted

    @cached_property
    def _sick_schedulers(self) -> list[str]:
        pods = (p for p in self._snapshot.pods if p.metadata.labels.get("component") == "kube-scheduler")
        return [pod.key for pod in pods if not ((ready := pod.condition("Ready")) and ready.status == "True")]

    def of(self, pod: Pod, predicted: str | None) -> Iterator[Observation]:
        """Yield the observations of a pod, given its predicted message."""
        verdict = recorded_verdict(pod)
        if (
            (self._is_recorded or verdict)
            and pod.metadata.controller
            and (victims := self._preempted.get(owner_key(pod)))
        ):
            yield Observation(kind="preempted", pods=(pod.key,), objects=tuple(victims[:1]))
        if predicted is None and (waiting := self._provisioning(pod, verdict)):
            yield waiting
        elif verdict is None:
            if self._is_recorded or self._sick_schedulers:
                yield from self._untried(pod, is_placed=predicted is None)
        elif (self._is_recorded or verdict.message) and (kind := self._difference(pod, verdict, predicted)):
            yield Observation(
                kind=kind,
                requests=verdict.requests,
                objects=tuple(claim_keys(pod)) if "unbound" in verdict.subjects else (),
                pods=(pod.key,),
                message=verdict.message,
                seconds=_age(self._snapshot, verdict.since),
                likely=None if kind == "error" else self._likely_reason(verdict, predicted or ""),
            )

    def _difference(
        self, pod: Pod, verdict: Verdict, predicted: str | None
    ) -> Literal["error", "rejected", "different"] | None:
        if verdict.is_error:
            return "error"
        if predicted is None:  # a nominated pod keeps its last verdict until it is bound
            return None if pod.status.nominated_node_name else "rejected"
        expected = _subjects(_POST_FILTER.sub("", predicted))
        if pod.spec.scheduling_group and not expected:  # a group's failure hides those of its members
            return None
        differs = verdict.subjects - expected
        # Without nodes, the recorded message is the cause itself.
        return "different" if differs and self._snapshot.nodes else None

    def _likely_reason(self, verdict: Verdict, predicted: str) -> Literal["partial", "changed", "stale"]:
        # Every cluster has system pods, so an input without any lacks pods that take capacity.
        lacks_pods = verdict.requests and not self._has_system_pods
        if self._is_partial or lacks_pods or "not found" in _subjects(predicted):
            return "partial"
        if verdict.n_nodes is not None:
            return "stale" if verdict.n_nodes == len(self._snapshot.nodes) else "changed"
        has_new_node = verdict.since and self._newest_node and self._newest_node > verdict.since
        return "changed" if has_new_node else "stale"

    def _untried(self, pod: Pod, *, is_placed: bool) -> Iterator[Observation]:
        seconds = _age(self._snapshot, pod.metadata.creation_timestamp)
        # The members of a group that cannot start may never enter the queue.
        is_held = (
            pod.spec.scheduling_gates or pod.is_terminating or (pod.spec.scheduling_group and not is_placed)
        )
        is_stored = pod.metadata.uid and pod.status.phase == "Pending"
        has_record = pod.condition("PodScheduled") or pod.status.nominated_node_name
        if is_stored and not (is_held or has_record) and (seconds or 0) >= PATIENCE:
            sick = tuple(self._sick_schedulers)
            yield Observation(
                kind="untried", pods=(pod.key,), objects=sick, source=pod.spec.scheduler_name, seconds=seconds
            )

    def _provisioning(self, pod: Pod, verdict: Verdict | None) -> Observation | None:
        """Return the claims for which the scheduler chose a node, if their volumes are overdue."""
        if (overdue := self._overdue.of(pod)) is None:
            return None
        return Observation(
            kind="provisioning",
            pods=(pod.key,),
            objects=overdue.claims,
            source=overdue.provisioner,
            message=verdict.message if verdict else "",
            seconds=overdue.seconds,
        )


def _subjects(message: str) -> frozenset[str]:
    return frozenset(_SYNONYMS.get(name, name) for name in _SUBJECTS.findall(message.lower()))


def _age(snapshot: Snapshot, time: datetime | None) -> int | None:
    return None if time is None else max(int((snapshot.now - time).total_seconds()), 0)


def _merged(group: list[Observation]) -> Observation:
    objects = dict.fromkeys(name for each in group for name in each.objects)
    pods = tuple(pod for each in group for pod in each.pods)
    return group[0].model_copy(update={"pods": pods, "objects": tuple(objects)})
