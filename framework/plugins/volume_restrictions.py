"""VolumeRestrictions: disk conflicts on a node, and ReadWriteOncePod claims.

As upstream, a ReadWriteOncePod claim in use counts once however many pods use it, and AddPod and RemovePod
compare claim names without their namespaces.

`base` describes the methods. `i` is the pod being scheduled and `n` a node. A *verdict* is 0 if the node
passes, and otherwise selects a reason. A *fork* is the filter's data for one node, on which preemption adds
and removes other pods (`j`).

Source: kube-scheduler 1.34.1 plugins/volumerestrictions.
"""

from typing import TYPE_CHECKING, ClassVar, Final

import numpy as np

from ...models.lazy_dataclass import dataclass
from ..definitions import names
from ..definitions.arrays import Bools
from ..definitions.status import Code, Status
from ..index.shortfalls import Shortfall, format_pod_names
from ..volumes.claims import not_found
from ..volumes.disks import Disk, conflict
from ..volumes.pod_volumes import NOTHING, uses_of, with_volumes
from ..volumes.storage import storage_of
from .base import FilterPlugin, Verdicts

if TYPE_CHECKING:
    from ..state.state import State

REASON_DISK: Final = "node(s) had no available disk"
_EXCLUSIVE: Final = "PersistentVolumeClaim with ReadWriteOncePod access mode"
REASON_IN_USE: Final = f"node(s) unavailable due to {_EXCLUSIVE} already in-use by another pod"

# The filter's verdicts: a pod on the node has a conflicting disk, or a ReadWriteOncePod claim is in use.
_DISK: Final = 1
_IN_USE: Final = 2


@dataclass(slots=True, eq=False)
class _VolumeConflicts:
    """PreFilter's data: the pod's disks, and the `names` of its ReadWriteOncePod claims.

    `in_use` counts those claims that another pod uses, and `disk_conflicts` the conflicting pods by node.
    """

    disks: tuple[Disk, ...]
    names: frozenset[str]
    in_use: int
    disk_conflicts: dict[int, int]


@dataclass(slots=True, eq=False)
class _Fork:
    conflicts: _VolumeConflicts
    node: int
    disk_conflicts: int
    in_use: int


class VolumeRestrictions(FilterPlugin):
    """Rejects nodes with a conflicting disk, and pods whose exclusive claim is in use."""

    name: ClassVar[str] = names.VOLUME_RESTRICTIONS
    fixed_reasons: ClassVar[bool] = True
    codes: ClassVar[tuple[Code, ...]] = (Code.SUCCESS, Code.UNSCHEDULABLE, Code.UNSCHEDULABLE)

    def is_state_independent(self, i: int) -> bool:
        """Whether the pod has neither a disk nor a ReadWriteOncePod claim."""
        if (uses := uses_of(self.cluster).of(i)) is NOTHING:
            return True
        claims = (storage_of(self.cluster).claims.get(use.key) for use in uses.named_claims)
        return not uses.disks and all(c and "ReadWriteOncePod" not in c.spec.access_modes for c in claims)

    def pre_filter(self, state: State, i: int) -> _VolumeConflicts | Status | None:
        """Find conflicting pods; skip a pod without disks whose exclusive claims are unused."""
        uses = uses_of(self.cluster).of(i)
        volumes = state.volumes
        if volumes is None or not (uses.disks or uses.claims):
            return None
        claims = storage_of(self.cluster).claims
        exclusive: set[str] = set()
        in_use = 0
        for use in dict.fromkeys(uses.named_claims):
            claim = claims.get(use.key)
            if claim is None:
                return Status(Code.UNRESOLVABLE, self.name, (not_found(use.name),))
            if "ReadWriteOncePod" in claim.spec.access_modes:
                exclusive.add(use.name)
                if volumes.users.get(use.key, 0) > 0:
                    in_use += 1
        if not uses.disks and not in_use:
            return None
        disk_conflicts: dict[int, int] = {}
        if uses.disks:
            for j, n in volumes.disks.items():
                if conflict(uses.disks, uses_of(self.cluster).of(j).disks):
                    disk_conflicts[n] = disk_conflicts.get(n, 0) + 1
        return _VolumeConflicts(uses.disks, frozenset(exclusive), in_use, disk_conflicts)

    def always_rejects(self, i: int) -> bool:
        """Whether a claim of the pod does not exist."""
        claims = storage_of(self.cluster).claims
        return any(use.key not in claims for use in uses_of(self.cluster).of(i).named_claims)

    def filter_all(self, data: _VolumeConflicts, state: State, i: int) -> Verdicts:
        """Return every node's verdict."""
        verdicts: Verdicts = np.full(self.cluster.n_nodes, _IN_USE if data.in_use > 0 else 0, dtype=np.uint8)
        verdicts[[n for n, count in data.disk_conflicts.items() if count]] = _DISK
        return verdicts

    def fork(self, data: _VolumeConflicts, state: State, i: int, n: int) -> _Fork:
        """Return the conflicts on the node, and those of the claims."""
        return _Fork(data, n, data.disk_conflicts.get(n, 0), data.in_use)

    def concerned(self, data: _VolumeConflicts) -> Bools:
        """Return which pods have volumes."""
        return with_volumes(self.cluster)

    def add(self, fork: _Fork, j: int) -> None:
        """Count pod j."""
        self._change(fork, j, 1)

    def remove(self, fork: _Fork, j: int) -> None:
        """Stop counting pod j."""
        self._change(fork, j, -1)

    def _change(self, fork: _Fork, j: int, by: int) -> None:
        volumes = uses_of(self.cluster).of(j)
        if conflict(fork.conflicts.disks, volumes.disks):
            fork.disk_conflicts += by
        fork.in_use += by * sum(use.name in fork.conflicts.names for use in volumes.named_claims)

    def check(self, fork: _Fork) -> int:
        """Filter the node, disks first."""
        if fork.disk_conflicts:
            return _DISK
        return _IN_USE if fork.in_use > 0 else 0

    def shortfalls(self, fork: _Fork, verdict: int, state: State, i: int) -> tuple[Shortfall, ...]:
        """Name the pods that have the disks, or the claims that others use."""
        cluster, uses = self.cluster, uses_of(self.cluster)
        if verdict == _DISK:
            holders_on_node = [
                j for j in state.pods_on(fork.node) if conflict(fork.conflicts.disks, uses.of(j).disks)
            ]
            facts = {"pods": [cluster.pods[j].key for j in holders_on_node]}
            return (
                Shortfall(
                    "disk",
                    f"a disk of the pod is held by {format_pod_names(cluster, holders_on_node)}",
                    facts=facts,
                ),
            )
        claim_keys = dict.fromkeys(u.key for u in uses.of(i).named_claims if u.name in fork.conflicts.names)
        shortfalls = []
        for key in claim_keys:
            holders = [j for j in uses.users.get(key, ()) if state.node_of[j] >= 0]
            if holders:
                text = f"claim {key} is held by {format_pod_names(cluster, holders)}"
                shortfalls.append(Shortfall(key, text, facts={"claim": key}))
        return tuple(shortfalls)

    def reasons(self, fork: _Fork, verdict: int) -> tuple[str, ...]:
        """Return the reason for a verdict."""
        return (REASON_DISK if verdict == _DISK else REASON_IN_USE,)
