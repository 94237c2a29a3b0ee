"""Which running pods are movable, and why the others are not.

A pod is movable if a controller recreates it wherever it fits in this cluster. DaemonSet, mirror and
terminating pods do not move, but do not prevent emptying their node. All other unmovable pods do.

`why_not` checks one pod by itself. `movable` adds the rules that involve several pods: Job failure limits,
ResourceQuotas, and sets of pods that must move together. A *replacement* is the pod that the controller
creates after an eviction.

Sources: kubectl drain; cluster-autoscaler's and Karpenter's annotations; docs/model.md, "Moves".
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING, Final, Literal, get_args

from ...models.kubernetes.annotations import DO_NOT_DISRUPT, SAFE_TO_EVICT
from ...models.kubernetes.controllers import Job, PodOwner
from ...models.lifecycle.daemons import DeletedWithNode, why_deleted_with_node
from ...models.lifecycle.eviction import ignores_budgets
from ...models.lifecycle.jobs import failing_jobs, retries_left
from ...models.lifecycle.owners import once_per_workload, owner_key
from ...models.lifecycle.pod_factory import PodFactory
from ...models.lifecycle.restarts import Restarts, may_end_job, restarts_of
from ...models.lifecycle.unreplaced import finished_queue_workers, unready_predecessors
from ...models.uncreatable import CreationEvidence
from ..index.caches import Dependency, cached
from ..index.podinfo import without_gated_fields
from .eviction_budgets import budgets_covering
from .eviction_units import eviction_units
from .protection import do_not_disrupt, keeps_data_on_host
from .shared_volumes import merged_sets, volume_sharers

if TYPE_CHECKING:
    from collections.abc import Callable, Container, Iterable, Iterator, Mapping

    from ...models.kubernetes.pod import Pod, PodTemplateSpec
    from ...models.lifecycle.quotas import QuotaLimit
    from ...models.moves import MoveOptions
    from ..index.cluster import Cluster

UnmovableReason = Literal[
    "daemon",
    "mirror",
    "terminating",
    "no-controller",
    "other-scheduler",
    "never-move",
    "safe-to-evict",
    "do-not-disrupt",
    "empty-dir",
    "host-path",
    "evicted-whole",
    "several-budgets",
    "names-node",
    "fails-job",
    "not-admitted",
    "creation-fails",
    "no-priority-class",
    "no-runtime-class",
    "exceeds-quota",
    "shared-volume",
    "stops-with-node",
    "not-replaced",
    "unready-predecessor",
    "restarts-group",
]
"""Why a running pod may not move."""

DELETED_WITH_NODE: Final[frozenset[UnmovableReason]] = frozenset(get_args(DeletedWithNode))
"""The reasons of pods that go away with their node, and so do not prevent emptying it."""

DESCRIPTIONS: Final[Mapping[UnmovableReason, str]] = {
    "daemon": "it is a DaemonSet pod",
    "mirror": "it is a static pod",
    "terminating": "it is terminating",
    "no-controller": "it has no controller to recreate it",
    "other-scheduler": "another scheduler would place its replacement",
    "never-move": "it matches --never-move",
    "safe-to-evict": f'it is annotated {SAFE_TO_EVICT}: "false"',
    "do-not-disrupt": f"it is annotated {DO_NOT_DISRUPT}",
    "empty-dir": "it would lose the data of its emptyDir",
    "host-path": "it would leave the data of its hostPath behind",
    "evicted-whole": "its pod group can only be evicted as a whole",
    "several-budgets": "several budgets cover it, and the eviction API refuses such pods",
    "names-node": "its controller's template sets nodeName",
    "fails-job": "the evictions would fail its Job (backoffLimit or a failure policy)",
    "not-admitted": "a LimitRange or ResourceQuota would reject its replacement",
    "creation-fails": "its controller fails to create pods (ReplicaFailure)",
    "no-priority-class": "its PriorityClass no longer exists, so its replacement would be rejected",
    "no-runtime-class": "its RuntimeClass no longer exists, so its replacement would be rejected",
    "exceeds-quota": "the replacements are larger and together exceed a ResourceQuota",
    "shared-volume": "it shares a ReadWriteOnce volume with a pod that stays",
    "stops-with-node": "its operator stops it with its node",
    "not-replaced": "its controller would not replace it",
    "unready-predecessor": "its StatefulSet would not recreate it until a lower ordinal is ready",
    "restarts-group": "its eviction would restart other pods of its group",
}
"""The description of each reason, with the pod as its subject."""


@dataclass(frozen=True)
class Movable:
    """The running pods of a cluster.

    Attributes
    ----------
    pods : tuple of int
        Those that may move, in input order.
    unmovable_reasons : mapping
        Why each of the others may not.
    """

    pods: tuple[int, ...]
    unmovable_reasons: Mapping[int, UnmovableReason]

    def blocking(self) -> dict[int, UnmovableReason]:
        """Return the pods that stay and keep their node from being emptied."""
        return {i: reason for i, reason in self.unmovable_reasons.items() if reason not in DELETED_WITH_NODE}


def movable(
    cluster: Cluster,
    options: MoveOptions,
    among: Container[int] | None = None,
    *,
    all_move: bool = False,
    whole_groups: bool = False,
) -> Movable:
    """Sort the running pods of a cluster into those that may move and those that may not.

    Parameters
    ----------
    among : container of int, optional
        The pods that the caller considers moving; all by default.
    all_move : bool
        Whether all of them are evicted, so that their Jobs and quotas must allow that.
    whole_groups : bool
        Whether the caller can move a group with disruptionMode `all` as one.
    """
    reasons = {i: why_not(cluster, i, options) for i in cluster.bound}
    moving = {i for i, reason in reasons.items() if reason is None and (among is None or i in among)}

    def make_unmovable(pods: Iterable[int], reason: UnmovableReason) -> None:
        """Make pods unmovable; those that already have a reason keep it."""
        for i in moving.intersection(pods):
            reasons[i] = reason
            moving.remove(i)

    if all_move:
        failing = failing_jobs(_factory(cluster).owners, (cluster.pods[i].pod for i in moving))
        make_unmovable((cluster.pod_index[key] for key in failing), "fails-job")
        for limit in quota_limits(cluster, moving):
            make_unmovable(limit.growth, "exceeds-quota")
        restarting = restart_sets(cluster, moving)
    else:
        # The caller may evict a single pod, which must not restart any other.
        restarting = []
        keys = _restarts(cluster).restarted_with
        make_unmovable((cluster.pod_index[key] for key in keys if key in cluster.pod_index), "restarts-group")

    sharers, atomic = volume_sharers(cluster), atomic_units(cluster)
    in_atomic = {i for pods in atomic for i in pods}
    # The groups of a Workload (`workloadRef`) never move, even if the caller can move whole groups.
    make_unmovable(
        (i for i in in_atomic if not whole_groups or cluster.pods[i].pod.spec.workload_ref), "evicted-whole"
    )
    # Pods that must move together all stay if one of them does.
    for pods in merged_sets((*sharers, *atomic, *restarting)):
        if not moving.issuperset(pods):
            # A pod keeps its first reason, so these calls go from the most to the least specific one.
            for restart_set in restarting:
                if restart_set[0] in pods:  # then all of its pods are
                    make_unmovable(restart_set, "restarts-group")
            make_unmovable(in_atomic.intersection(pods), "evicted-whole")
            make_unmovable(pods, "shared-volume")
    return Movable(
        tuple(i for i, reason in reasons.items() if reason is None),
        {i: reason for i, reason in reasons.items() if reason is not None},
    )


def atomic_units(cluster: Cluster) -> list[tuple[int, ...]]:
    """Return the sets of pods that must move together or not at all.

    Gangs translated from a queueing system are omitted, because only that system's preemption evicts them
    whole.
    """
    snapshot = cluster.snapshot
    translated = {group.key for group in snapshot.pod_groups if group.spec.translated_from}
    translated |= {group.key for group in snapshot.composite_pod_groups if group.spec.translated_from}
    return [group.evicted_together for group in eviction_units(cluster) if group.key not in translated]


def restart_sets(cluster: Cluster, evicted: Iterable[int]) -> list[tuple[int, ...]]:
    """Return the sets of running pods that their controllers restart together if some pods are evicted."""
    groups, index = _restarts(cluster).restarted_with, cluster.pod_index
    restarted_groups = {groups[key] for i in evicted if (key := cluster.pods[i].key) in groups}
    return merged_sets([index[key] for key in keys if key in index] for keys in restarted_groups)


def quota_limits(cluster: Cluster, moved: Iterable[int]) -> list[QuotaLimit]:
    """Return the quotas that the replacements of some running pods would exceed together."""
    namespaces = {quota.namespace for quota in cluster.snapshot.resource_quotas}
    pods = {i: cluster.pods[i].pod for i in moved if cluster.pods[i].namespace in namespaces}
    if not pods:
        return []
    factory = _factory(cluster)
    return list(factory.quotas.limits({i: (pod, factory.replacement(pod)) for i, pod in pods.items()}))


def template_of(cluster: Cluster, i: int) -> PodTemplateSpec | None:
    """Return the template of running pod i's replacement, if it is known."""
    return _factory(cluster).template(cluster.pods[i].pod)


def template_owner_of(cluster: Cluster, i: int) -> str:
    """Name the workload in which to change running pod i's template, such as its ReplicaSet's Deployment."""
    owners, pod = _factory(cluster).owners, cluster.pods[i].pod
    top = owners.top(pod)
    return owners.workload_name(pod) or " ".join((top.kind, top.key) if top else owner_key(pod)).strip()


def replacement_requests(cluster: Cluster, i: int) -> Mapping[str, int]:
    """Return the requests of running pod i's replacement, which comes from the current template."""
    replacement = without_gated_fields(_factory(cluster).replacement(cluster.pods[i].pod), cluster.gates)
    return cluster.parse_cache.requests.of(replacement, on_node=False).request


@cached(Dependency.INPUT)
def _factory(cluster: Cluster) -> PodFactory:
    return PodFactory(cluster.snapshot)


@cached(Dependency.INPUT)
def _restarts(cluster: Cluster) -> Restarts:
    return restarts_of(cluster.snapshot)


def why_not(cluster: Cluster, i: int, options: MoveOptions) -> UnmovableReason | None:
    """Return why running pod i may not move, regardless of other pods; None if it may."""
    return next(reasons_against(cluster, i, options), None)


def reasons_against(cluster: Cluster, i: int, options: MoveOptions) -> Iterator[UnmovableReason]:
    """Yield every reason why running pod i may not move, regardless of other pods."""
    info = cluster.pods[i]
    pod = info.pod
    factory = _factory(cluster)
    if ending := why_deleted_with_node(pod, factory.owners.kinds):
        yield ending
        return
    template, has_controller = factory.template(pod), pod.metadata.controller is not None
    owner, is_replaced = _controller_of(cluster)(pod)
    if not has_controller:
        yield "no-controller"
    # The pod's scheduler and that of its template must both have a profile. The default name in a template
    # is ignored: if the pod has another, it was set at admission, and so will that of the replacement be.
    requested = (template or pod).spec.scheduler_name
    if info.scheduler not in cluster.profiles or not (
        requested in cluster.profiles or requested == "default-scheduler"
    ):
        yield "other-scheduler"
    if options.never_move and any(each.matches(info.namespace, info.labels) for each in options.never_move):
        yield "never-move"
    if pod.metadata.annotations and not options.ignore_annotations:
        if pod.metadata.annotations.get(SAFE_TO_EVICT) == "false":
            yield "safe-to-evict"
        if do_not_disrupt(pod, cluster.snapshot.now):
            yield "do-not-disrupt"
    if pod.spec.volumes:
        # Like `kubectl drain`, this ignores the medium and the autoscaler's annotations.
        if not options.delete_emptydir_data and any(v.empty_dir is not None for v in pod.spec.volumes):
            yield "empty-dir"
        if not options.ignore_host_path and keeps_data_on_host(pod):
            yield "host-path"
    if template and template.spec.node_name:
        yield "names-node"
    ends_job = may_end_job(pod) and info.key in _restarts(cluster).ends_job
    if ends_job or (isinstance(owner, Job) and retries_left(owner, pod) == 0):
        yield "fails-job"
    if info.key in _finished_workers(cluster) or (has_controller and not is_replaced):
        yield "not-replaced"
    if info.key in _behind_unready(cluster):
        yield "unready-predecessor"
    if len(budgets_covering(cluster, i)) > 1 and not ignores_budgets(pod):
        yield "several-budgets"
    if factory.rejects_replacement(pod):
        yield "not-admitted"
    yield from (each.rejection for each in _creation_evidence(cluster).against(pod) if each.is_certain)


@cached(Dependency.INPUT)
def _creation_evidence(cluster: Cluster) -> CreationEvidence:
    return CreationEvidence(cluster.snapshot, _factory(cluster))


@cached(Dependency.INPUT)
def _controller_of(cluster: Cluster) -> Callable[[Pod], tuple[PodOwner | None, bool]]:
    """Return a function that gives a pod's controller, if it is known, and whether that replaces pods."""
    owners = _factory(cluster).owners
    return once_per_workload(lambda pod: (owners.of(pod), owners.is_replaced(pod)))


@cached(Dependency.INPUT)
def _finished_workers(cluster: Cluster) -> Container[str]:
    return finished_queue_workers(cluster.snapshot, _factory(cluster).owners)


@cached(Dependency.INPUT)
def _behind_unready(cluster: Cluster) -> Container[str]:
    return unready_predecessors(cluster.snapshot, _factory(cluster).owners)
