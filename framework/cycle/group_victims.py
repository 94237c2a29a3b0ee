"""Pod groups that preemption evicts as a whole, which kube-scheduler supports from 1.37.

A group with disruptionMode `all`, or the topmost composite group with that mode, is a single victim (a
`VictimUnit`), whether the preemptor is a pod or a group. Its priority is the maximum of its own and its
pods'. Evicting it removes all its bound pods, even those that free no needed capacity. Reprieving it puts all
its pods on the node back together. If the preemptor is a pod, filters still see only the candidate node.

Source: KEP-5710, "Workload-aware preemption"; KEP-6012, "Integration with workload-aware preemption".
"""

from collections.abc import Iterable
from datetime import datetime
from typing import TYPE_CHECKING

import numpy as np

from ...models.lazy_dataclass import dataclass
from ..definitions.arrays import Bools, Ints
from ..index.caches import Dependency, cached
from ..rules.composites import Composite
from ..rules.eviction_units import eviction_unit_of
from ..rules.groups import Group, group_of
from .importance import importance_of, ranks_as_group

if TYPE_CHECKING:
    from ..index.cluster import Cluster
    from ..state.state import State


@dataclass(frozen=True, slots=True, eq=False)
class VictimUnit:
    """Pods that leave together or stay together.

    Attributes
    ----------
    pods : tuple of int
        The pods, which may be on different nodes.
    priority : int
    grouped : bool
        Whether it ranks as a group.
    start : datetime
        When the unit started.
    ranks_as_tree : bool
        Whether it is a tree of groups, which ranks above single groups.
    """

    pods: tuple[int, ...]
    priority: int
    grouped: bool
    start: datetime
    ranks_as_tree: bool = False

    @property
    def type_rank(self) -> int:
        """The importance of its type: 0 for a pod, 1 for a group and 2 for a tree."""
        return self.grouped + self.ranks_as_tree

    @property
    def rank(self) -> tuple[int, int, int, datetime]:
        """The sort key of a unit, most important first."""
        return (-self.priority, -self.type_rank, -len(self.pods) if self.grouped else 0, self.start)


def nodes_with_atomic_groups(cluster: Cluster, state: State) -> Bools | None:
    """Return the nodes with pods that are evicted with their groups, bool[N]; None without such groups."""
    members = _members(cluster)
    if not len(members):
        return None
    mask: Bools = np.zeros(cluster.n_nodes, dtype=np.bool_)
    nodes = state.node_of[members]
    mask[nodes[nodes >= 0]] = True
    return mask


def units_of(cluster: Cluster, state: State, pods: Iterable[int]) -> list[VictimUnit]:
    """Return the victim units of some running pods, the most important first.

    The unit of a group that is evicted as a whole also contains its pods on other nodes.
    """
    atomic_groups: dict[int, Group] = {}
    units: list[VictimUnit] = []
    for j in pods:
        group = _atomic_group(cluster, j)
        if group is None:
            info = cluster.pods[j]
            units.append(
                VictimUnit((j,), info.priority, grouped=ranks_as_group(cluster, j), start=info.start)
            )
        else:
            atomic_groups[group.index] = group
    units += [_unit(cluster, state, group) for group in atomic_groups.values()]
    return sorted(units, key=lambda unit: unit.rank)


def lower_units_on(state: State, n: int, priority: int) -> dict[tuple[int, ...], list[int]]:
    """Map the pods of each unit below a priority to those of them on node n, the most important first."""
    cluster, pods = state.cluster, state.cluster.pods
    members = _members(cluster)
    if not len(members) or n not in state.node_of[members]:  # the same result, faster
        lower = [j for j in state.pods_on(n) if pods[j].priority < priority]
        return {(j,): [j] for j in sorted(lower, key=importance_of(cluster).ranks.item)}
    units = (unit.pods for unit in units_of(cluster, state, state.pods_on(n)) if unit.priority < priority)
    return {unit: [j for j in unit if state.node_of[j] == n] for unit in units}


def _unit(cluster: Cluster, state: State, group: Group) -> VictimUnit:
    pods = tuple(j for j in group.members if state.node_of[j] >= 0)
    infos = [cluster.pods[j] for j in pods]
    group_priorities = [] if group.priority is None else [group.priority]
    priority = max((*group_priorities, *(info.priority for info in infos)))
    start = min(info.start for info in infos)
    return VictimUnit(pods, priority, grouped=True, start=start, ranks_as_tree=isinstance(group, Composite))


def _atomic_group(cluster: Cluster, j: int) -> Group | None:
    """Return the group that pod j is evicted with, None if it is evicted by itself."""
    if not cluster.release.whole_groups:
        return None
    group = group_of(cluster, j)
    return None if group is None else eviction_unit_of(cluster, group)


@cached(Dependency.STRUCTURE)
def _members(cluster: Cluster) -> Ints:
    """Return all pods that belong to a group that is evicted as a whole."""
    members = [p.index for p in cluster.pods_with_rare_fields if _atomic_group(cluster, p.index) is not None]
    return np.array(members, dtype=np.int64)
