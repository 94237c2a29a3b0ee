"""Find the running gangs that a plan's evictions take below their `minCount`."""

from collections.abc import Collection
from typing import TYPE_CHECKING

from ...framework.index.caches import Dependency, cached
from ...framework.rules.groups import Group, groups

if TYPE_CHECKING:
    from ...framework.index.cluster import Cluster


@cached(Dependency.STRUCTURE)
def running_gangs(cluster: Cluster) -> dict[int, tuple[Group, list[int]]]:
    """Return, by index, each gang that has its quorum in the input, with its members that stay."""
    gangs = (
        (group, [i for i in group.running if not cluster.pods[i].terminating])
        for group in groups(cluster)
        if group.min_count is not None
    )
    return {group.index: (group, members) for group, members in gangs if len(members) >= group.quorum}


def broken_gangs(
    cluster: Cluster, placed: Collection[int], victims: Collection[int]
) -> list[tuple[Group, int]]:
    """Return each running gang that ends below its quorum, with the number of members that it has left."""
    remaining = (
        (group, sum(i not in victims for i in members) + sum(i in placed for i in group.pending))
        for group, members in (running_gangs(cluster).values() if victims else ())
    )
    return [(group, n_members) for group, n_members in remaining if n_members < group.quorum]
