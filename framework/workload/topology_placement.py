"""TopologyPlacement: one placement for each domain of the keys that constrain a group.

With several keys, each non-empty intersection of their domains is a placement. As in kube-scheduler, members
that are already on nodes restrict the group to their domain. The KEP does not specify that case.

A group's pods are its *members*. A *placement* is a candidate set of nodes for the group, such as one rack.

Sources: KEP-5732, "Candidate Placement Generation"; kube-scheduler plugins/topologyaware.
"""

from collections.abc import Sequence
from typing import TYPE_CHECKING, ClassVar

from ..definitions import names
from ..definitions.domains import Domains
from ..definitions.status import Code, Status
from ..rules.groups import NO_DOMAIN, pinned_domains
from .interfaces import PlacementGenerator
from .placement import Placement, PodGroupInfo

if TYPE_CHECKING:
    from ..state.state import State


class TopologyPlacement(PlacementGenerator):
    """The proposal's generator."""

    name: ClassVar[str] = names.TOPOLOGY_PLACEMENT

    def generate_placements(
        self, state: "State", info: PodGroupInfo, parents: Sequence[Placement]
    ) -> Sequence[Placement] | Status:
        """Divide the parents by each key, domains in the order of their names."""
        placements = parents
        for key in info.group.topology_keys:
            pinned = self._pinned(state, info, key)
            if isinstance(pinned, Status):
                return pinned
            domains = self.cluster.domains(key)
            numbers = {domains.numbers[pinned]} if pinned is not None else None
            placements = [part for parent in placements for part in _divide(parent, domains, numbers)]
        if not placements:
            return Status(Code.UNSCHEDULABLE, self.name, (self.no_placement_message(info),))
        return placements

    def no_placement_message(self, info: PodGroupInfo) -> str:
        """Report that there is no placement."""
        return f"no placement: no node has the labels {', '.join(info.group.topology_keys)}"

    def _pinned(self, state: "State", info: PodGroupInfo, key: str) -> str | Status | None:
        """Return the domain that members occupy: None if none is placed, an error if it is not unique."""
        domains = self.cluster.domains(key)
        occupied = pinned_domains(self.cluster, state, info.group, key)
        if not occupied:
            return None
        if NO_DOMAIN in occupied:
            unlabelled = next(i for i in info.scheduled if domains.ids[state.node_of[i]] == NO_DOMAIN)
            return self._domain_error(f"no topology domain found for pod {self.cluster.pods[unlabelled].key}")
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


def _divide(parent: Placement, domains: Domains, numbers: set[int] | None) -> list[Placement]:
    """Return the parts of a placement that lie in a domain, in the order of the domains' names."""
    present = {int(d) for d in domains.ids[parent.nodes] if d != NO_DOMAIN}
    if numbers is not None:
        present &= numbers
    return [
        Placement(
            f"{parent.name}/{domains.values[d]}" if parent.name else domains.values[d],
            parent.nodes & (domains.ids == d),
        )
        for d in sorted(present, key=domains.values.__getitem__)
    ]
