"""`PodInfo`: the parsed scheduling data of a pod, which does not depend on where pods are placed.

`Requests` holds a pod's amounts by resource name, before the cluster has numbered its resources, and
`RequestsIndex` shares them between replicas. The *scorer's defaults* are the cpu and memory that
kube-scheduler assumes, for scoring only, if a container requests none.
"""

from collections.abc import Mapping
from dataclasses import fields
from datetime import UTC, datetime
from operator import attrgetter
from typing import Final, NamedTuple

from ...models.kubernetes.features import FeatureGates
from ...models.kubernetes.label_selectors import CompiledSelector
from ...models.kubernetes.pod import Pod
from ...models.kubernetes.requests import (
    has_own_scoring_requests,
    held_requests,
    pod_requests,
    running_scoring_requests,
    scoring_requests,
)
from ...models.lazy_dataclass import dataclass
from .affinity import PodTerms
from .ports import HostPort

EARLIEST: Final = datetime.min.replace(tzinfo=UTC)


@dataclass(slots=True, eq=False)
class PodInfo:
    """A pod of the cluster; never changed once its cluster is built.

    Attributes
    ----------
    index : int
        Its index in `Cluster.pods`.
    key : str
        `namespace/name`.
    preempts : bool
        Whether it may preempt: preemptionPolicy is not Never, and its profile reaches preemption.
    min_priority_to_violate_pdb : int or None
        KEP-4664: only a preemptor of at least this priority may violate this pod's PodDisruptionBudgets;
        None if the pod sets no such limit, or if the gate is off.
    request, usage : tuple of int
        The amounts of `Cluster.resources` that it needs to be placed, and that it holds on a node. They
        differ during an in-place resize.
    score_request : tuple of int
        Like `request`, but with the scorer's defaults for missing cpu and memory requests.
    nonzero : (int, int)
        The cpu and memory that it holds on a node, with the same defaults (upstream's `NonZeroRequested`).
    ports : frozenset of HostPort
    terms : PodTerms
        Inter-pod affinity.
    label_class : int
        The *label class*: equal for pods of one namespace that every selector of the cluster treats equally.
        Selectors are evaluated once for each label class.
    count_class : int
        Equal for pods with equal `label_class`, affinity terms and host ports. Such pods have the same effect
        on other pods' constraints, so they are counted together.
    signature : int
        The number of all its other fields that a filter or score reads, such as requests and tolerations.
        Kept only for reuse by a similar cluster, so -1 if it depends on volumes or claims, or is not needed.
    cls : int
        The *class*: equal for pods with equal `count_class` and `signature`. No filter or score can
        distinguish them, so results are cached by class.
    cls_ignoring_claims : int
        Like `cls`, but also equal for pods that differ only in their ResourceClaims. It is the cache key of
        the plugins that do not read claims.
    certificate_class, certificate_label_class : int
        `cls_ignoring_claims` and `label_class` before users' code splits them (`framework.classes`).
        Certificates refer to these classes, which the verifiers split by the nodes that each pod may use.
    terminating, preempted : bool
        Whether it is being deleted in the input, and whether preemption is the cause.
    start : datetime
        Its start time, or the time of the round if it has not started.
    created : datetime
        Its creation time, which orders pods of equal priority in the queue.
    initial_node : int
        The node it is on in the input, -1 for none.
    nominated : str
        The input's nominatedNodeName, empty for none.
    fallback_criteria_met : frozenset of str
        The `fallbackCriteria` of its spread constraints (KEP-3990) that hold; empty if the gate is off.
    default_selector : CompiledSelector
        The selector of default spread constraints (services and controller); empty if there is none.
    has_rare_fields : bool
        Whether its spec names a group, a job queue or ResourceClaims.
    """

    index: int
    pod: Pod
    key: str
    namespace: str
    labels: Mapping[str, str]
    priority: int
    preempts: bool
    min_priority_to_violate_pdb: int | None
    scheduler: str
    request: tuple[int, ...]
    usage: tuple[int, ...]
    score_request: tuple[int, ...]
    nonzero: tuple[int, int]
    ports: frozenset[HostPort]
    terms: PodTerms
    terminating: bool
    preempted: bool
    start: datetime
    created: datetime
    initial_node: int
    nominated: str
    fallback_criteria_met: frozenset[str]
    default_selector: CompiledSelector
    has_rare_fields: bool
    # These are -1 until `framework.build` has classified the pods.
    cls: int = -1
    cls_ignoring_claims: int = -1
    certificate_class: int = -1
    certificate_label_class: int = -1
    label_class: int = -1
    count_class: int = -1
    signature: int = -1

    def copy(self) -> PodInfo:
        """Return a copy, for another cluster."""
        return PodInfo(*_VALUES(self))

    def replica(self, index: int, pod: Pod, node: int, now: datetime) -> PodInfo:
        """Return the unclassified entry of a pod that `Replicas` finds equal to this one."""
        metadata, status = pod.metadata, pod.status
        return PodInfo(  # most pods are made here, and keywords would take twice as long
            index,
            pod,
            metadata.key,
            self.namespace,
            self.labels,
            self.priority,
            self.preempts,
            self.min_priority_to_violate_pdb,
            self.scheduler,
            self.request,
            self.usage,
            self.score_request,
            self.nonzero,
            self.ports,
            self.terms,
            self.terminating,
            self.preempted,
            status.start_time or now,
            metadata.creation_timestamp or EARLIEST,
            node,
            status.nominated_node_name or "",
            self.fallback_criteria_met,
            self.default_selector,
            self.has_rare_fields,
        )


_VALUES: Final = attrgetter(*(item.name for item in fields(PodInfo)))


class Requests(NamedTuple):
    """A pod's requests by resource name, in four variants.

    `request` is needed to place the pod, and `usage` is held on a node. The `score_` variants add the
    scorer's defaults for missing cpu and memory requests.
    """

    request: Mapping[str, int]
    usage: Mapping[str, int]
    score_request: Mapping[str, int]
    score_usage: Mapping[str, int]


class RequestsIndex:
    """Pod requests, computed once for pods that share the relevant objects.

    The keys are `id`s of objects. Each entry holds on to its pod, so that Python cannot reuse those ids.
    """

    def __init__(self, gates: FeatureGates) -> None:
        self._gates = gates
        self._entries: dict[tuple[object, ...], tuple[Pod, Requests]] = {}

    def __len__(self) -> int:
        return len(self._entries)

    def of(self, pod: Pod, *, on_node: bool) -> Requests:
        """Return a pod's requests. If it is `on_node`, an in-place resize in its status counts too."""
        spec, status = pod.spec, pod.status
        statuses = [
            (item.name, id(item.resources), id(item.allocated_resources))
            for item in (*status.container_statuses, *status.init_container_statuses)
            if on_node and (item.resources is not None or item.allocated_resources)
        ]
        # The key covers only containers, so rare pods whose requests depend on other fields are not cached.
        if spec.resources is not None or spec.overhead or (statuses and pod.condition("PodResizePending")):
            return _requests_of(pod, on_node=on_node, gates=self._gates)
        key: tuple[object, ...] = (id(spec.containers), id(spec.init_containers), *statuses)
        # With `resize_by_sums` (1.37), a resize compares whole-pod totals, which the status also reports.
        if self._gates.resize_by_sums and status.resources:
            key += (tuple(status.resources.requests.items()), tuple(status.allocated_resources.items()))
        entry = self._entries.get(key)
        if entry is None:
            entry = self._entries[key] = pod, _requests_of(pod, on_node=on_node, gates=self._gates)
        _, requests = entry
        return requests


def _requests_of(pod: Pod, *, on_node: bool, gates: FeatureGates) -> Requests:
    """Compute all four variants. A pod's status counts only on a node, and with in-place resizing enabled."""
    request = pod_requests(pod)
    scored = scoring_requests(pod) if has_own_scoring_requests(pod) else request
    status = pod.status
    may_be_resized = status.container_statuses or status.init_container_statuses or status.resources
    if pod.spec.resources is None and not (on_node and may_be_resized):
        return Requests(request, request, scored, scored)
    if on_node and gates.enabled("InPlacePodVerticalScaling"):
        score_usage = running_scoring_requests(pod, by_sums=gates.resize_by_sums)
        return Requests(request, held_requests(pod, gates), scored, score_usage)
    # Two cases remain: a pending pod with pod-level requests, and a running pod with resizing disabled.
    # `score_usage` is what a pod counts for once it is on a node, so the rule for running pods applies to
    # both. That rule also reads the amounts in the status, which must not count here.
    spec_only = pod.model_copy(
        update={
            "status": pod.status.model_copy(
                update={"container_statuses": (), "init_container_statuses": (), "resources": None}
            )
        }
    )
    return Requests(request, request, scored, running_scoring_requests(spec_only))


def without_gated_fields(pod: Pod, gates: FeatureGates) -> Pod:
    """Return the pod without the fields that the scheduler's gates disable."""
    spec = pod.spec
    # Pod-level amounts in the status are read for a pod with pod-level requests, and for every pod if a
    # resize compares whole-pod totals (`resize_by_sums`).
    status_is_read = (spec.resources or gates.resize_by_sums) and pod.status.resources
    if status_is_read and not gates.enabled("InPlacePodLevelResourcesVerticalScaling"):
        pod = pod.model_copy(update={"status": pod.status.model_copy(update={"resources": None})})
    changes: dict[str, object] = {}
    if spec.resources is not None and not gates.enabled("PodLevelResources"):
        changes["resources"] = None
    if (
        spec.init_containers
        and not gates.enabled("SidecarContainers")
        and any(c.is_sidecar for c in spec.init_containers)
    ):
        changes["init_containers"] = tuple(
            c.model_copy(update={"restart_policy": None}) for c in spec.init_containers
        )
    if spec.scheduling_gates and not gates.enabled("PodSchedulingReadiness"):
        changes["scheduling_gates"] = ()
    if (spec.workload_ref or spec.scheduling_group) and not gates.enabled("GenericWorkload"):
        changes |= {"workload_ref": None, "scheduling_group": None}
    if not changes:
        return pod
    return pod.model_copy(update={"spec": spec.model_copy(update=changes)})


def terminates_by_preemption(pod: Pod) -> bool:
    """Whether a pod is being deleted because the scheduler preempted it."""
    target = pod.condition("DisruptionTarget") if pod.is_terminating else None
    return target is not None and target.status == "True" and target.reason == "PreemptionByScheduler"
