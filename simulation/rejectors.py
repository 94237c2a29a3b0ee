"""The plugins whose events retry a pod that is held back by its group or by a plan."""

from collections.abc import Iterable
from typing import Final

from ..framework.cycle.runtime import framework_for
from ..framework.definitions import names
from ..framework.index.cluster import Cluster
from ..framework.plugins.base import Scope
from ..framework.rules.groups import Group, group_of
from ..framework.state.state import State

CAPACITY_PLUGINS: Final = (names.NODE_RESOURCES_FIT,)
"""What a pod awaits although no filter rejects it; otherwise it would back off as after an error."""


def possible_rejectors(cluster: Cluster, state: State, pods: Iterable[int]) -> frozenset[str]:
    """Return the filters that reject one of the pods on some node, or could once other pods are placed."""
    plugins: set[str] = set()
    for i in {cluster.pods[i].cls: i for i in pods}.values():
        result = framework_for(cluster, i).filter_all(state, i, nominated=True)
        plugins.update(result.plugins)
        plugins.update(p.name for p, _ in result.cycle_state.active_filters if p.scope is not Scope.NODE)
    return frozenset(plugins)


def group_rejectors(
    cluster: Cluster, state: State, members: Iterable[int], unit: Group | None = None
) -> frozenset[str]:
    """Return the plugins whose events may let a group fit, in whichever placement and order it was tried.

    `unit` is needed if the cluster has no groups.
    """
    pods = list(members)
    plugins = set(possible_rejectors(cluster, state, pods))
    if cluster.gates.enabled(names.GANG_SCHEDULING):
        plugins.add(names.GANG_SCHEDULING)  # its `minCount` may drop
    groups = (group_of(cluster, i) or unit for i in pods)
    if any(group is not None and (group.topology_keys or group.parent) for group in groups):
        plugins.add(names.TOPOLOGY_PLACEMENT)
    return frozenset(plugins)
