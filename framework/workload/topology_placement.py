"""TopologyPlacement: one placement for each domain of the keys that constrain a group.

With several keys, each non-empty intersection of their domains is a placement. As in kube-scheduler, members
that are already on nodes restrict the group to their domain. The KEP does not specify that case.

A group's pods are its *members*. A *placement* is a candidate set of nodes for the group, such as one rack.

Sources: KEP-5732, "Candidate Placement Generation"; kube-scheduler plugins/topologyaware.
"""

from collections.abc import Sequence
from typing import TYPE_CHECKING, ClassVar

from ..definitions import names
from ..definitions.status import Code, Status
from ..index.caches import Dependency, cached
from ..rules.groups import NO_DOMAIN, pinned_domains
from .interfaces import PlacementGenerator
from .placement import Placement, PodGroupInfo, whole_cluster

if TYPE_CHECKING:
    from ..index.cluster import Cluster
    from ..state.state import State


class TopologyPlacement(PlacementGenerator):
    """The proposal's generator."""

    name: ClassVar[str] = names.TOPOLOGY_PLACEMENT

    def generate_placements(
        self, state: State, info: PodGroupInfo, parents: Sequence[Placement]
    ) -> Sequence[Placement] | Status:
        """Divide the parents by each key, domains in the order of their names."""
        placements = parents
        for key in info.group.topology_keys:
            pinned = self._pinned(state, info, key)
            if isinstance(pinned, Status):
                return pinned
            divided = [_divide(self.cluster, parent, key) for parent in placements]
            if pinned is None:
                placements = [part for parts in divided for part in parts.values()]
            else:
                placements = [parts[pinned] for parts in divided if pinned in parts]
        if not placements:
            return Status(Code.UNSCHEDULABLE, self.name, (self.no_placement_message(info),))
        return placements

    def no_placement_message(self, info: PodGroupInfo) -> str:
        """Report that there is no placement."""
        return f"no placement: no node has the labels {', '.join(info.group.topology_keys)}"

    def _pinned(self, state: State, info: PodGroupInfo, key: str) -> str | Status | None:
        """Return the domain that members occupy: None if none is placed, an error if it is not unique."""
        domains = self.cluster.group_domains(key)
        occupied = pinned_domains(self.cluster, state, info.group, key)
        if not occupied:
            return None
        if NO_DOMAIN in occupied:
            unlabelled = next(i for i in info.scheduled if domains.ids[state.node_of[i]] == NO_DOMAIN)
            fault = "empty" if self.cluster.domains(key).present[state.node_of[unlabelled]] else "no"
            pod = self.cluster.pods[unlabelled].key
            return self._domain_error(f"{fault} topology domain found for pod {pod}")
        values = sorted(domains.values[d] for d in occupied)
        if len(values) > 1:
            return self._domain_error(f"more than 1 domain found for pod group: {', '.join(values)}")
        return values[0]

    def _domain_error(self, why: str) -> Status:
        text = f"cannot determine domain for already scheduled pods: {why}"
        return Status(Code.ERROR, self.name, (text,))


class TopologyPlacementGenerator(TopologyPlacement):
    """The same generator under its name in kube-scheduler."""

    name: ClassVar[str] = names.TOPOLOGY_PLACEMENT_GENERATOR


def _divide(cluster: Cluster, parent: Placement, key: str) -> dict[str, Placement]:
    """Return the part of a placement in each domain, in the order of the domains' names.

    Most groups divide the whole cluster, so that result is shared.
    """
    return (
        _parts_of_cluster(cluster, key)
        if not parent.name and parent.nodes.all()
        else _parts(cluster, parent, key)
    )


@cached(Dependency.NODES, key=lambda cluster, key: key)
def _parts_of_cluster(cluster: Cluster, key: str) -> dict[str, Placement]:
    return _parts(cluster, whole_cluster(cluster), key)


def _parts(cluster: Cluster, parent: Placement, key: str) -> dict[str, Placement]:
    domains = cluster.group_domains(key)
    present = set(domains.ids[parent.nodes].tolist()) - {NO_DOMAIN}
    return {
        value: Placement(
            f"{parent.name}/{value}" if parent.name else value, parent.nodes & (domains.ids == d)
        )
        for value, d in sorted((domains.values[d], d) for d in present)
    }
