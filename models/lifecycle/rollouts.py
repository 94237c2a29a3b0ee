"""The rules of a rollout, for `what-if` and `simulate`: which pods may be replaced next.

Sources: kubernetes pkg/controller/{deployment,daemon,statefulset}.
"""

from __future__ import annotations

from collections.abc import Iterable
from hashlib import sha256

from ..kubernetes.controllers import DaemonSet, Deployment, ReplicaSet, ReplicaSetSpec, StatefulSet
from ..kubernetes.pod import Pod, PodTemplateSpec
from ..kubernetes.workload_kinds import TEMPLATE_HASH
from ..snapshot import Snapshot
from .owners import keeps_revision, owned_by, with_metadata
from .surplus import ordinal_of

RollingWorkload = Deployment | StatefulSet | DaemonSet


def rolling_workloads(snapshot: Snapshot) -> tuple[RollingWorkload, ...]:
    """Return the workloads of the kinds that have rollouts."""
    return (*snapshot.deployments, *snapshot.stateful_sets, *snapshot.daemon_sets)


def has_automatic_updates(item: object) -> bool:
    """Whether a workload replaces its pods when its template changes."""
    if isinstance(item, Deployment):
        return not item.spec.paused
    return isinstance(item, StatefulSet | DaemonSet) and item.spec.update_strategy.type != "OnDelete"


def updates_pod(item: RollingWorkload, pod: Pod) -> bool:
    """Whether a workload replaces one of its pods if that is outdated."""
    return has_automatic_updates(item) and not (
        isinstance(item, StatefulSet) and keeps_revision(item, ordinal_of(pod))
    )


def rollout_limits(item: Deployment | DaemonSet, desired: int) -> tuple[int, int]:
    """Return maxSurge and maxUnavailable in pods. Only a Deployment's maxUnavailable is rounded down."""
    strategy = item.spec.strategy if isinstance(item, Deployment) else item.spec.update_strategy

    def pod_count(value: int | str, *, round_up: bool) -> int:
        if isinstance(value, int):
            return value
        hundredths = int(value.rstrip("%")) * desired
        return -(-hundredths // 100) if round_up else hundredths // 100

    surge = pod_count(strategy.rolling_update.max_surge, round_up=True)
    unavailable = pod_count(strategy.rolling_update.max_unavailable, round_up=isinstance(item, DaemonSet))
    if not surge and not unavailable:  # no pod could be replaced, so the controller allows one unavailable
        return 0, 1
    return surge, unavailable


def deployment_sizes(item: Deployment, *, new: int, new_ready: int, old: int) -> tuple[int, int]:
    """Return how many up-to-date and outdated pods a Deployment wants next. Unready ones go first."""
    desired = item.spec.replicas
    if item.spec.strategy.type == "Recreate":
        return min(new, desired) if old else desired, 0
    surge, unavailable = rollout_limits(item, desired)
    return min(desired, max(new, desired + surge - old)), min(old, max(desired - unavailable - new_ready, 0))


def awaited_pods(item: StatefulSet, outdated: Pod, pods: Iterable[Pod]) -> list[Pod]:
    """Return the pods that must be ready before a StatefulSet replaces its highest outdated one."""
    is_ordered = item.spec.pod_management_policy != "Parallel"
    return [pod for pod in pods if is_ordered or ordinal_of(pod) > ordinal_of(outdated)]


def daemon_set_pace(item: DaemonSet, nodes: int) -> tuple[int, bool]:
    """Return how many nodes may await a new pod at once, and whether their old pods run meanwhile."""
    surge, unavailable = rollout_limits(item, nodes)
    return surge or unavailable, surge > 0


def template_hash(template: PodTemplateSpec) -> str:
    """Return a stable name for a revision."""
    return sha256(template.model_dump_json(exclude_defaults=True).encode()).hexdigest()[:8]


def new_replica_set(item: Deployment, revision: str, replicas: int) -> ReplicaSet:
    """Return the ReplicaSet of a Deployment's current template."""
    template = item.spec.template
    labels = {**template.metadata.labels, TEMPLATE_HASH: revision}
    template = with_metadata(template, labels=labels)
    return ReplicaSet(
        metadata=owned_by(item, f"{item.name}-{revision}", labels),
        spec=ReplicaSetSpec(replicas=replicas, selector=item.spec.selector, template=template),
    )
