"""The rules of a rollout, for `what-if` and `simulate`: which pods may be replaced next.

Sources: kubernetes pkg/controller/{deployment,daemon,statefulset}.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable
from hashlib import sha256
from itertools import chain, islice
from typing import Final

from ..kubernetes.budgets import pod_count
from ..kubernetes.controllers import DaemonSet, Deployment, ReplicaSet, ReplicaSetSpec, StatefulSet
from ..kubernetes.kube_version import KubeVersion
from ..kubernetes.pod import Pod, PodTemplateSpec
from ..snapshot import Snapshot
from . import scaling
from .owners import Owners, keeps_revision, owned_by, owner_key, with_metadata
from .surplus import creation_time, deletion_rank, ordinal_of, retention_rank

RollingWorkload = Deployment | StatefulSet | DaemonSet
ROLLOUT_GATE: Final = "not modelled: the feature gate MaxUnavailableStatefulSet, which is off before 1.37"


def rolling_workloads(snapshot: Snapshot) -> tuple[RollingWorkload, ...]:
    """Return the workloads of the kinds that have rollouts."""
    return tuple(item for item in Owners(snapshot).workloads.values() if isinstance(item, RollingWorkload))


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
    surge = pod_count(strategy.rolling_update.max_surge, desired)
    unavailable = pod_count(
        strategy.rolling_update.max_unavailable, desired, round_up=isinstance(item, DaemonSet)
    )
    if not surge and not unavailable:  # no pod could be replaced, so the controller allows one unavailable
        return 0, 1
    return surge, unavailable


def stateful_set_limit(item: StatefulSet) -> int:
    """Return a StatefulSet's maxUnavailable in pods, rounded down but at least 1."""
    limit = item.spec.update_strategy.rolling_update.max_unavailable or 1
    return max(pod_count(limit, item.spec.replicas, round_up=False), 1)


def needs_rollout_gate(item: StatefulSet, version: KubeVersion) -> bool:
    """Whether a StatefulSet has a maxUnavailable that its release ignores by default."""
    return version < KubeVersion.V1_37 and stateful_set_limit(item) > 1


def deployment_sizes(item: Deployment, *, new: int, new_ready: int, old: int) -> tuple[int, int]:
    """Return how many up-to-date and outdated pods a Deployment wants next. Unready ones go first."""
    desired = item.spec.replicas
    if item.spec.strategy.type == "Recreate":
        return min(new, desired) if old else desired, 0
    surge, unavailable = rollout_limits(item, desired)
    return min(desired, max(new, desired + surge - old)), min(old, max(desired - unavailable - new_ready, 0))


class RolloutProgress:
    """The pods of a workload during a rollout, and those that its controller deletes and creates next.

    Attributes
    ----------
    outdated, updated : dict
        The pods that are yet to be replaced, in that order, and all others. Each is stored under its place
        (see `scaling`), or under its key if it has none.
    unready : dict
        The pods of both that are not ready, by key.
    vacant : dict
        The places without any pod, as an ordered set.
    """

    def __init__(
        self,
        item: RollingWorkload,
        outdated: Iterable[Pod],
        updated: Iterable[Pod],
        is_ready: Callable[[Pod], bool],
        version: KubeVersion = KubeVersion.V1_36,
    ) -> None:
        self._item = item
        self._has_max_unavailable = version >= KubeVersion.V1_37
        self.updated = {self.place(pod): pod for pod in updated}
        if isinstance(item, Deployment):
            # The oldest ReplicaSet shrinks first, and its oldest pod tells its age.
            outdated = sorted(outdated, key=creation_time)
            since = {owner_key(pod): creation_time(pod) for pod in reversed(outdated)}
            outdated.sort(key=lambda pod: (since[owner_key(pod)], deletion_rank(pod)))
        elif isinstance(item, StatefulSet):
            outdated = sorted(outdated, key=ordinal_of, reverse=True)
        self.outdated: dict[str, Pod] = {}
        for pod in outdated:  # an edit during a surge leaves two on a node; the caller deletes the other
            place = self.place(pod)
            self.outdated[place] = min(self.outdated.get(place, pod), pod, key=retention_rank)
        self.unready = {
            pod.key: pod for pod in (*self.outdated.values(), *self.updated.values()) if not is_ready(pod)
        }
        self.vacant: dict[str, None] = {}
        self._surging = {place: None for place in self.outdated if place in self.updated}  # have both pods
        self._size = len(self.outdated | self.updated)

    def place(self, pod: Pod) -> str:
        """Return the key of a pod in `outdated` or `updated`."""
        return scaling.place_of(self._item, pod) or pod.key

    def to_delete(self) -> list[Pod]:
        """Return the outdated pods that may go now."""
        item = self._item
        if isinstance(item, StatefulSet):
            return self._ordinals_to_delete(item)
        if isinstance(item, Deployment):
            ready = (pod for pod in self.outdated.values() if pod.key not in self.unready)
            return list(
                islice(chain(self._unready_outdated(), ready), len(self.outdated) - self._sizes(item)[1])
            )
        surge, unavailable = rollout_limits(item, self._size)
        due = [place for place in self._surging if not self._awaits_surge_pod(place)]
        if not surge:
            due += self._nodes_to_vacate(unavailable)
        return [self.outdated[place] for place in dict.fromkeys(due)]

    def to_create(self) -> list[str]:
        """Return the places that get a new pod now."""
        item = self._item
        if isinstance(item, Deployment):
            return [""] * (self._sizes(item)[0] - len(self.updated))
        if isinstance(item, StatefulSet) and item.spec.pod_management_policy != "Parallel":
            lowest = min(self.vacant, key=_place_order, default="")
            is_blocked = any(
                _place_order(self.place(pod)) < _place_order(lowest) for pod in self.unready.values()
            )
            return [lowest] if lowest and not is_blocked else []
        surge = rollout_limits(item, self._size)[0] if isinstance(item, DaemonSet) else 0
        return [*self.vacant, *(self._nodes_to_surge(surge) if surge else ())]

    def awaited(self) -> list[Pod]:
        """Return the unready pods that keep a StatefulSet from replacing its highest outdated one."""
        if not (isinstance(self._item, StatefulSet) and self.outdated):
            return []
        is_ordered = self._item.spec.pod_management_policy != "Parallel"
        waits_for_all = is_ordered or self._has_max_unavailable
        highest = ordinal_of(next(iter(self.outdated.values())))
        return [
            pod
            for pod in sorted(self.unready.values(), key=ordinal_of)
            if waits_for_all or ordinal_of(pod) > highest
        ]

    def record_deletion(self, pod: Pod) -> None:
        """Record that an outdated pod is gone."""
        del self.outdated[self.place(pod)]
        self.unready.pop(pod.key, None)
        self._surging.pop(self.place(pod), None)
        if (place := scaling.place_of(self._item, pod)) and place not in self.updated:
            self.vacant[place] = None

    def record_creation(self, pod: Pod) -> None:
        """Record a new pod, which is not ready yet."""
        self.updated[self.place(pod)] = self.unready[pod.key] = pod
        self.vacant.pop(self.place(pod), None)
        if self.place(pod) in self.outdated:
            self._surging[self.place(pod)] = None

    def _ordinals_to_delete(self, item: StatefulSet) -> list[Pod]:
        if item.spec.update_strategy.type == "Recreate":
            return list(self.outdated.values())
        if self.vacant:
            return []
        limit = stateful_set_limit(item) if self._has_max_unavailable else 1
        if self._has_max_unavailable and item.spec.pod_management_policy == "Parallel":
            # Unready outdated pods always go, and ready ones within what all unready pods leave of the limit.
            ready = (pod for pod in self.outdated.values() if pod.key not in self.unready)
            return [*self._unready_outdated(), *islice(ready, max(limit - len(self.unready), 0))]
        return [] if self.awaited() else list(islice(self.outdated.values(), limit))

    def _awaits_surge_pod(self, place: str) -> bool:
        """Whether a node keeps both its pods, because only the old one is ready."""
        return self.updated[place].key in self.unready and self.outdated[place].key not in self.unready

    def _unready_outdated(self) -> list[Pod]:
        return [pod for pod in self.unready.values() if self.outdated.get(self.place(pod)) is pod]

    def _sizes(self, item: Deployment) -> tuple[int, int]:
        ready = len(self.updated) - sum(key in self.updated for key in self.unready)
        return deployment_sizes(item, new=len(self.updated), new_ready=ready, old=len(self.outdated))

    def _nodes_to_surge(self, limit: int) -> list[str]:
        """Return the nodes that get a second pod. One with a single pod, even if stuck, uses no maxSurge."""
        unready = [place for place in map(self.place, self._unready_outdated()) if place not in self._surging]
        return unready + self._ready_nodes(limit - sum(map(self._awaits_surge_pod, self._surging)))

    def _nodes_to_vacate(self, limit: int) -> list[str]:
        """Return the nodes that lose their old pod: unready ones, and others until `limit` are unavailable.

        Once surging is turned off, the controller deletes the surge pods, and updates their nodes like any
        other. Here each of those pods stays, and stands for its own replacement.
        """
        unready = list(map(self.place, self._unready_outdated()))
        others = (place for place in map(self.place, self.unready.values()) if place not in self._surging)
        return unready + self._ready_nodes(limit - len({*self.vacant, *unready, *others}), self._surging)

    def _ready_nodes(self, count: int, first: Iterable[str] = ()) -> list[str]:
        """Return up to `count` nodes with a ready old pod: from `first`, then those without a surge pod."""
        places = chain(first, (place for place in self.outdated if place not in self._surging))
        ready = (place for place in places if self.outdated[place].key not in self.unready)
        return list(islice(ready, max(count, 0)))


def _place_order(ordinal: str) -> tuple[int, str]:
    return len(ordinal), ordinal


def template_hash(template: PodTemplateSpec) -> str:
    """Return a stable name for a revision."""
    return sha256(template.model_dump_json(exclude_defaults=True).encode()).hexdigest()[:8]


def new_replica_set(item: Deployment, label: str, revision: str, replicas: int) -> ReplicaSet:
    """Return the ReplicaSet of a Deployment's current template, which has its revision in `label`."""
    template = item.spec.template
    labels = {**template.metadata.labels, label: revision}
    template = with_metadata(template, labels=labels)
    return ReplicaSet(
        metadata=owned_by(item, f"{item.name}-{revision}", labels),
        spec=ReplicaSetSpec(replicas=replicas, selector=item.spec.selector, template=template),
    )
