"""NodeVolumeLimits: limit the volumes of each CSI driver attached to a node.

A node passes if the following holds for each driver of which the pod adds a volume that the node's pods do
not use yet:

    volumes attached + volumes that the pod brings <= limit

Pods that share a volume attach it once. A volume that a VolumeAttachment names counts as attached even if no
pod on the node uses it. If the incoming pod needs such an unused volume, upstream counts it twice, and so
does this. A volume is *exclusive* if only one pod uses it and no VolumeAttachment names it, else *shared*.

A driver with `preventPodSchedulingIfMissing` must be installed on the node (KEP-5030). If several are
missing, the first by name is reported.

`base` describes the methods. `i` is the pod being scheduled and `n` a node. A *verdict* is 0 if the node
passes, and otherwise selects a reason. A *fork* is the filter's data for one node, on which preemption adds
and removes other pods (`j`).

Only exclusive CSI volumes always change a node's count when their pod arrives or leaves. The others are
*irregular*: shared volumes, and those of in-tree plugins, which count only on nodes that have migrated to
CSI. The vectorised methods `as_capacity` and `filter_after_changes` need special cases for them. In the code,
`plugin` names a volume's in-tree volume plugin, and is empty for a CSI volume.

Source: kube-scheduler plugins/nodevolumelimits/csi.go.
"""

from collections import Counter
from collections.abc import Mapping
from functools import partial, reduce
from typing import TYPE_CHECKING, ClassVar, Final, NamedTuple

import numpy as np

from ...models.lazy_dataclass import dataclass
from ..definitions import names
from ..definitions.status import Code
from ..index.caches import Dependency, cached
from ..index.shortfalls import Shortfall
from ..volumes.attachments import Attached, PodAttachments, attachments_of
from ..volumes.pod_volumes import NOTHING, uses_of, volume_counts, with_volumes
from .base import FilterPlugin, NodeCapacity, Verdicts

if TYPE_CHECKING:
    from ..definitions.arrays import Bools, Ints
    from ..index.cluster import Cluster
    from ..state.state import State

REASON: Final = "node(s) exceed max volume count"
ABSENT: Final = "{driver} CSI driver is not installed on the node"

# The filter's verdicts: a driver's limit is reached, or a required driver is not installed.
_FULL: Final = 1
_ABSENT: Final = 2


class _Incoming(NamedTuple):
    """A pod's volumes, and the state in which it is filtered."""

    volumes: PodAttachments
    state: State
    pod: int


@dataclass(slots=True, eq=False)
class _Fork:
    """The incoming pod's volumes on one node.

    Attributes
    ----------
    absent : list of str
        The required drivers that the node lacks.
    exclusive, shared : dict, tuple of Attached
        The incoming pod's volumes that count on this node; the exclusive ones as a number by driver.
    counts, limits : dict
        By driver, the number of attached volumes and the node's limit.
    attached : mapping
        Volume -> node -> the number of pods that use it there, in the state.
    changed : dict
        Volume -> its number of users on this node, if added or removed pods have changed it.
    """

    node: int
    absent: list[str]
    exclusive: dict[str, int]
    shared: tuple[Attached, ...]
    counts: dict[str, int]
    limits: dict[str, int]
    attached: Mapping[tuple[str, str], Mapping[int, int]]
    changed: dict[tuple[str, str], int]

    def users(self, volume: Attached) -> int:
        """How many pods of the node use a volume."""
        n_users = self.changed.get(volume.identity)
        return self.attached.get(volume.identity, {}).get(self.node, 0) if n_users is None else n_users


class NodeVolumeLimits(FilterPlugin):
    """Rejects nodes that cannot attach the pod's volumes."""

    name: ClassVar[str] = names.NODE_VOLUME_LIMITS
    codes: ClassVar[tuple[Code, ...]] = (Code.SUCCESS, Code.UNSCHEDULABLE, Code.UNSCHEDULABLE)

    def is_state_independent(self, i: int) -> bool:
        """Whether the pod has no volumes that affect scheduling."""
        return uses_of(self.cluster).of(i) is NOTHING

    def pre_filter(self, state: State, i: int) -> _Incoming | None:
        """Return the pod's volumes of drivers with a limit; skip a pod that has none."""
        if state.volumes is None:
            return None
        pod_volumes = attachments_of(self.cluster).exclusive_and_shared(i)
        return _Incoming(pod_volumes, state, i) if pod_volumes.exclusive or pod_volumes.shared else None

    def filter_all(self, data: _Incoming, state: State, i: int) -> Verdicts:
        """Return every node's verdict."""
        assert state.volumes is not None
        attachments = attachments_of(self.cluster)
        new: dict[str, Ints | int] = {}  # by driver, the number of volumes that the pod adds to each node
        for driver, plugin, count in data.volumes.exclusive:
            new[driver] = new.get(driver, 0) + (
                count * attachments.nodes_that_count(plugin) if plugin else count
            )
        for volume in data.volumes.shared:
            is_new = attachments.nodes_that_count(volume.plugin).copy()
            is_new[list(state.volumes.attached.get(volume.identity, ()))] = False  # a pod there uses it
            new[volume.driver] = new.get(volume.driver, 0) + is_new.astype(np.int64)
        full = np.zeros(self.cluster.n_nodes, dtype=np.bool_)
        for driver, added in new.items():
            exceeds = attachments.limits[driver] - state.volumes.counts[driver] < added
            full |= exceeds if isinstance(added, int) else exceeds & (added > 0)
        verdicts = full.view(np.uint8)
        if attachments.absent:
            verdicts[self._lacks_driver(data.volumes)] = _ABSENT
        return verdicts

    def possible_nodes(self, i: int) -> Bools | None:
        """Return the nodes on which every driver is installed that must be; None for all."""
        if uses_of(self.cluster).of(i) is NOTHING or not attachments_of(self.cluster).absent:
            return None
        absent = self._lacks_driver(attachments_of(self.cluster).exclusive_and_shared(i))
        return ~absent if absent.any() else None

    def _lacks_driver(self, data: PodAttachments) -> Bools:
        """Return the nodes that lack a driver which must be there; bool[N]."""
        attachments = attachments_of(self.cluster)
        mask = np.zeros(self.cluster.n_nodes, dtype=np.bool_)
        pod_volumes = [(driver, plugin) for driver, plugin, _ in data.exclusive]
        for driver, plugin in (*pod_volumes, *((v.driver, v.plugin) for v in data.shared)):
            if driver in attachments.absent:
                mask |= attachments.absent[driver] & attachments.nodes_that_count(plugin)
        return mask

    def fork(self, data: _Incoming, state: State, i: int, n: int) -> _Fork:
        """Return the node's attached volumes for the relevant drivers."""
        assert state.volumes is not None
        attachments = attachments_of(self.cluster)
        exclusive_counts: dict[str, int] = {}
        for driver, plugin, count in data.volumes.exclusive:
            if attachments.counts_on(plugin, n):
                exclusive_counts[driver] = exclusive_counts.get(driver, 0) + count
        drivers, shared = list(exclusive_counts), data.volumes.shared
        if shared:
            shared = tuple(volume for volume in shared if attachments.counts_on(volume.plugin, n))
            drivers += [volume.driver for volume in shared]
        counts, limits = {}, {}
        for driver in drivers:
            counts[driver] = state.volumes.counts[driver].item(n)
            limits[driver] = attachments.limits[driver].item(n)
        absent = attachments.missing_drivers(data.volumes, n)
        return _Fork(n, absent, exclusive_counts, shared, counts, limits, state.volumes.attached, {})

    def concerned(self, data: _Incoming) -> Bools:
        """Return which pods have volumes."""
        return with_volumes(self.cluster)

    def as_capacity(self, data: _Incoming, state: State, i: int) -> NodeCapacity:
        """Describe the limit as a resource on nodes that stay below it, or have only exclusive volumes.

        On the result's `nodes`, the filter passes exactly if `spare`, plus the `usage` of the pods that are
        removed, is not negative.
        """
        cluster = self.cluster
        n_exclusive_by_driver, has_irregular = attachments_of(cluster).volume_kinds
        arriving = partial(state.nominations.competing_sum, i)
        headroom = self._headroom(data)
        if has_irregular[i] or len(data.volumes.exclusive) != 1:
            # No single sum describes this pod. On the nodes that stay below the limit, the filter always
            # passes, like a resource that no pod uses.
            stays_below_limit = headroom >= arriving(volume_counts(cluster))
            return NodeCapacity(stays_below_limit, _no_usage(cluster), np.zeros_like(headroom), _FULL)

        # The sum is exact on nodes that have the driver, and no running or nominated irregular volume.
        nodes = ~self._lacks_driver(data.volumes)
        if (irregular_pods := _irregular_pods(cluster)).size:
            nodes &= arriving(has_irregular) == 0
            hosts = state.node_of[irregular_pods]
            nodes[hosts[hosts >= 0]] = False
            # On a node that stays below the limit, an inexact sum does no harm: `spare` is never negative.
            nodes |= headroom >= arriving(volume_counts(cluster))
        driver, _, _ = data.volumes.exclusive[0]
        usage = n_exclusive_by_driver[driver]
        return NodeCapacity(nodes, usage, headroom - arriving(usage), _FULL)

    def _headroom(self, data: _Incoming) -> Ints:
        """Return how many more volumes each node can attach after the pod's; negative if they may not fit.

        All of the pod's volumes count as new, because a shared one becomes new once its other user has left.
        """
        assert data.state.volumes is not None
        limits, counts = attachments_of(self.cluster).limits, data.state.volumes.counts
        new = Counter(volume.driver for volume in data.volumes.shared)
        for driver, _, count in data.volumes.exclusive:
            new[driver] += count
        headroom: Ints = reduce(
            np.minimum, [limits[driver] - counts[driver] - n for driver, n in new.items()]
        )
        if attachments_of(self.cluster).absent:
            headroom[self._lacks_driver(data.volumes)] = -1
        return headroom

    def filter_after_changes(
        self, data: _Incoming, nodes: Ints, pods: Ints, positions: Ints, signs: Ints
    ) -> Verdicts:
        """Return the verdicts of `nodes` after adding and removing pods.

        `pods[m]` is added to node `nodes[positions[m]]` if `signs[m]` is 1, and removed if that is -1.
        """
        state, attachments = data.state, attachments_of(self.cluster)
        assert state.volumes is not None
        n_exclusive_by_driver, has_irregular = attachments.volume_kinds

        def by_node(amounts: Ints) -> Ints:
            return np.bincount(positions, weights=amounts, minlength=len(nodes)).astype(np.int64)

        verdicts: Verdicts = np.zeros(len(nodes), dtype=np.uint8)
        for driver, _, count in data.volumes.exclusive:
            attached = state.volumes.counts[driver][nodes] + by_node(
                signs * n_exclusive_by_driver[driver][pods]
            )
            verdicts[attached + count > attachments.limits[driver][nodes]] = _FULL
        verdicts[self._lacks_driver(data.volumes)[nodes]] = _ABSENT
        # These sums are exact except on nodes where an irregular volume is involved.
        inexact: Bools = np.full(len(nodes), has_irregular[data.pod])
        inexact[positions[has_irregular[pods]]] = True
        if not inexact.any():
            return verdicts

        # Such a node passes if it could attach all arriving volumes. Otherwise, replay its changes on a fork.
        verdicts[inexact] = 0
        arriving = by_node(volume_counts(self.cluster)[pods] * (signs > 0))
        near_limit = inexact & (self._headroom(data)[nodes] < arriving)
        forks = {k: self.fork(data, state, data.pod, int(nodes[k])) for k in near_limit.nonzero()[0].tolist()}
        replayed = near_limit[positions]
        for j, k, sign in zip(
            pods[replayed].tolist(), positions[replayed].tolist(), signs[replayed].tolist(), strict=True
        ):
            if sign > 0:
                self.add(forks[k], j)
            else:
                self.remove(forks[k], j)
        verdicts[near_limit] = [self.check(fork) for fork in forks.values()]
        return verdicts

    def add(self, fork: _Fork, j: int) -> None:
        """Attach the volumes of pod j."""
        for volume, before in self._relevant_volumes(fork, j):
            fork.changed[volume.identity] = before + 1
            if not before and not attachments_of(self.cluster).has_attachment_on(volume, fork.node):
                fork.counts[volume.driver] += 1

    def remove(self, fork: _Fork, j: int) -> None:
        """Detach the volumes that only pod j used."""
        for volume, before in self._relevant_volumes(fork, j):
            fork.changed[volume.identity] = before - 1
            if before == 1 and not attachments_of(self.cluster).has_attachment_on(volume, fork.node):
                fork.counts[volume.driver] -= 1

    def _relevant_volumes(self, fork: _Fork, j: int) -> list[tuple[Attached, int]]:
        """Return pod j's volumes of the drivers that matter, with how many pods of the node use each."""
        attachments = attachments_of(self.cluster)
        return [
            (volume, fork.users(volume))
            for volume in attachments.limited_volumes(j)
            if volume.driver in fork.counts and attachments.counts_on(volume.plugin, fork.node)
        ]

    def check(self, fork: _Fork) -> int:
        """Return the node's verdict."""
        if fork.absent:
            return _ABSENT
        for driver, new in self._new_volumes(fork).items():
            if fork.counts[driver] + new > fork.limits[driver]:
                return _FULL
        return 0

    def _new_volumes(self, fork: _Fork) -> dict[str, int]:
        """Return how many volumes of each driver no pod of the node uses yet."""
        new = dict(fork.exclusive)
        for volume in fork.shared:
            if not fork.users(volume):
                new[volume.driver] = new.get(volume.driver, 0) + 1
        return new

    def shortfalls(self, fork: _Fork, verdict: int, state: State, i: int) -> tuple[Shortfall, ...]:
        """Return each driver's number of excess volumes, or the missing drivers."""
        if verdict == _ABSENT:
            return tuple(
                Shortfall(driver, f"the driver {driver} is not installed here", facts={"driver": driver})
                for driver in fork.absent
            )
        shortfalls: list[Shortfall] = []
        for driver, count in sorted(self._new_volumes(fork).items()):
            attached, limit = fork.counts[driver], fork.limits[driver]
            over = attached + count - limit
            if over > 0:
                text = f"{count} more volumes of {driver}, {attached} of {limit} attached: {over} too many"
                facts = {"driver": driver, "wanted": count, "attached": attached, "limit": limit}
                shortfalls.append(Shortfall(driver, text, over / count, facts))
        return tuple(shortfalls)

    def reason_keys(self, data: _Incoming, state: State, nodes: Ints) -> Ints:
        """Return a key for each node that lacks a driver, whose message names it; 0 for other nodes."""
        lacks_driver = self._lacks_driver(data.volumes)[nodes]
        if len(attachments_of(self.cluster).absent) == 1:  # all messages name the same driver
            return lacks_driver.astype(np.int64)
        return np.where(lacks_driver, nodes + 1, 0)

    def reasons(self, fork: _Fork, verdict: int) -> tuple[str, ...]:
        """Return the reason: the node is full, or a driver is missing."""
        return (REASON,) if verdict == _FULL else (ABSENT.format(driver=fork.absent[0]),)


@cached(Dependency.STRUCTURE, any_queue=True)
def _irregular_pods(cluster: Cluster) -> Ints:
    return attachments_of(cluster).volume_kinds.has_irregular.nonzero()[0]


@cached(Dependency.PODS, any_queue=True)
def _no_usage(cluster: Cluster) -> Ints:
    return np.zeros(len(cluster.pods), dtype=np.int64)
