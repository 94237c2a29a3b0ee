"""Pods that share a ReadWriteOnce volume. kube-scheduler may separate them, but the attach then fails."""

from __future__ import annotations

from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Iterable

    from ..index.cluster import Cluster


def volume_sharers(cluster: Cluster) -> list[tuple[int, ...]]:
    """Return the sets of running pods that ReadWriteOnce claims tie to one node."""
    snapshot = cluster.snapshot
    modes = {volume.name: volume.spec.access_modes for volume in snapshot.persistent_volumes}
    users: dict[str, set[int]] = {
        claim.key: set()
        for claim in snapshot.persistent_volume_claims
        if set(modes.get(claim.spec.volume_name or "") or claim.spec.access_modes) == {"ReadWriteOnce"}
    }
    for info in (cluster.pods[i] for i in cluster.bound if users and not cluster.pods[i].terminating):
        for volume in info.pod.spec.volumes:
            if (source := volume.persistent_volume_claim) and (
                key := f"{info.namespace}/{source.claim_name}"
            ) in users:
                users[key].add(info.index)
    # A volume that is in use on several nodes evidently has no such limit.
    return merged_sets(
        pods
        for pods in users.values()
        if len(pods) > 1 and len({cluster.pods[i].initial_node for i in pods}) == 1
    )


def merged_sets(sets: Iterable[Iterable[int]]) -> list[tuple[int, ...]]:
    """Merge the sets that overlap."""
    set_of: dict[int, frozenset[int]] = {}
    for items in sets:
        union = frozenset[int]().union(*{set_of.get(i) or frozenset((i,)) for i in items})
        set_of.update(dict.fromkeys(union, union))
    return sorted(tuple(sorted(items)) for items in set(set_of.values()))
