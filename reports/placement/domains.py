"""Group the final placement of a plan by the topology domains of a node label, for the diagram.

A *domain* is the set of nodes with one value of that label, the *topology key*: a zone or rack, for example.
In a `Cluster`, `n`, `i` and `r` are the indices of a node, a pod and a resource.
"""

from __future__ import annotations

import re
from collections import Counter, defaultdict
from typing import TYPE_CHECKING, Final

from ...framework.rules.groups import Group, group_of, groups
from ...models.errors import InputError
from ...models.kubernetes.node import HOSTNAME, ZONE
from ...models.topology import (
    Amount,
    PodState,
    Topology,
    TopologyDevice,
    TopologyDomain,
    TopologyGroup,
    TopologyNode,
    TopologyPod,
)
from .devices import locate_devices

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Mapping

    from ...framework.index.cluster import Cluster
    from ...framework.state.state import State
    from ...models.plan import Plan
    from ...outcomes.outcome import SolvedRound

FALLBACK_KEYS: Final = (ZONE, "topology.kubernetes.io/region")
STANDARD_RESOURCES: Final = frozenset({"cpu", "memory", "ephemeral-storage"})


def topology(solved: SolvedRound, key: str | None = None) -> Topology:
    """Return the contents of each domain after a round.

    Parameters
    ----------
    solved : SolvedRound
        The result of either scheduler.
    key : str, optional
        The node label that defines the domains; by default `default_topology_key`.

    Raises
    ------
    InputError
        For a key that no node has.
    """
    cluster = solved.cluster
    if key is not None and not cluster.domains(key).size:
        available = ", ".join(sorted({label for node in cluster.nodes for label in node.metadata.labels}))
        raise InputError(
            cluster.snapshot.name, "", "", f"no node has the label {key}; available: {available or 'none'}"
        )
    key = key or default_topology_key(cluster)
    return _TopologyBuilder(cluster, solved.end, solved.plan, key).topology()


def default_topology_key(cluster: Cluster) -> str | None:
    """Return the most relevant topology key; None if no label divides the nodes.

    The order of preference is: keys required by pod groups with pending members, keys they prefer, keys that
    select devices, keys in pending pods' spread or affinity, zones, regions. Ties go to the key that is named
    most often, then to the one with the most domains.
    """
    for keys in _key_counts_by_preference(cluster):
        usable = {
            key: number for key, number in keys.items() if key != HOSTNAME and cluster.domains(key).size
        }
        if usable:
            return min(usable, key=lambda key: (-usable[key], -cluster.domains(key).size, key))
    return next((key for key in FALLBACK_KEYS if cluster.domains(key).size), None)


def _key_counts_by_preference(cluster: Cluster) -> Iterator[Counter[str]]:
    """Yield how often each topology key is used, for each kind of use from most to least relevant."""
    pending_groups = [group for group in groups(cluster) if group.pending]
    yield Counter(key for group in pending_groups for key in group.topology_keys)
    yield Counter(key for group in pending_groups for key in group.preferred_keys)
    selectors = [item.spec.node_selector for item in cluster.snapshot.resource_slices]
    terms = [term for selector in selectors if selector for term in selector.node_selector_terms]
    yield Counter(requirement.key for term in terms for requirement in term.match_expressions)
    pods = [cluster.pods[i] for i in cluster.pending]
    spread = [c.topology_key for info in pods for c in info.pod.spec.topology_spread_constraints]
    affinity = [
        term.topology_key
        for info in pods
        for term in (*info.terms.required_affinity, *info.terms.required_anti_affinity)
    ]
    yield Counter((*spread, *affinity))


class _TopologyBuilder:
    """Builds the `Topology` of a plan's final state for one topology key."""

    def __init__(self, cluster: Cluster, state: State, plan: Plan, key: str | None) -> None:
        self._cluster = cluster
        self._state = state
        self._key = key
        self._newly_placed = frozenset(cluster.pod_index[pod] for pod in plan.placed())
        self._evicted: dict[int, list[int]] = defaultdict(list)
        for eviction in plan.evictions:
            pod = cluster.pod_index[eviction.pod]
            self._evicted[cluster.node_index[eviction.node]].append(pod)

    def topology(self) -> Topology:
        cluster = self._cluster
        node_domains = [self._domain(n) for n in range(cluster.n_nodes)]
        devices = locate_devices(cluster, self._state, node_domains)
        members: dict[str | None, list[int]] = {}
        for n, domain in enumerate(node_domains):
            members.setdefault(domain, []).append(n)
        resources = self._resources()
        domains = [
            TopologyDomain(
                domain=domain,
                within=self._common_labels(members[domain]),
                nodes=tuple(
                    self._node(n, resources, devices.by_node.get(n, ()))
                    for n in sorted(members[domain], key=lambda n: natural_sort_key(cluster.node_names[n]))
                ),
                devices=devices.by_domain.get(domain, ()),
            )
            for domain in sorted(members, key=lambda domain: (domain is None, natural_sort_key(domain or "")))
        ]
        pod_groups = [self._group(group, node_domains) for group in groups(cluster)]
        return Topology(
            key=self._key,
            domains=tuple(domains),
            devices=devices.cross_domain,
            groups=tuple(group for group in pod_groups if group.standing or group.waiting),
        )

    def _domain(self, n: int) -> str | None:
        return None if self._key is None else self._cluster.nodes[n].metadata.labels.get(self._key)

    def _common_labels(self, nodes: Iterable[int]) -> dict[str, str]:
        """Return the pod groups' other topology labels that have one value on all these nodes."""
        keys = dict.fromkeys(
            key for group in groups(self._cluster) for key in (*group.topology_keys, *group.preferred_keys)
        )
        common_labels: dict[str, str] = {}
        labels: list[Mapping[str, str]] = [self._cluster.nodes[n].metadata.labels for n in nodes]
        for key in keys:
            value, *other_values = {node_labels.get(key) for node_labels in labels}
            if key not in (self._key, HOSTNAME) and not other_values and value is not None:
                common_labels[key] = value
        return common_labels

    def _resources(self) -> list[int]:
        """Return CPU and the extended resources that some pending pod requests."""
        cluster = self._cluster
        pending_requests = cluster.usage[list(cluster.pending)].sum(axis=0) if cluster.pending else None
        return [
            r
            for r, name in enumerate(cluster.resources)
            if name == "cpu"
            or (
                name not in STANDARD_RESOURCES
                and pending_requests is not None
                and pending_requests[r] > 0
                and cluster.allocatable[r].any()
            )
        ]

    def _node(self, n: int, resources: list[int], devices: tuple[TopologyDevice, ...]) -> TopologyNode:
        cluster, state = self._cluster, self._state
        pods_on_node = [
            self._pod(i, "placed" if i in self._newly_placed else "running") for i in sorted(state.pods_on(n))
        ]
        return TopologyNode(
            node=cluster.node_names[n],
            amounts=tuple(
                Amount(
                    resource=cluster.resources[r],
                    requested=int(state.requested[r][n]),
                    allocatable=int(cluster.allocatable[r][n]),
                )
                for r in resources
            ),
            pods=(*pods_on_node, *(self._pod(i, "evicted") for i in self._evicted.get(n, ()))),
            devices=devices,
        )

    def _pod(self, i: int, state: PodState) -> TopologyPod:
        group = group_of(self._cluster, i)
        return TopologyPod(
            pod=self._cluster.pods[i].key, state=state, pod_group=None if group is None else group.key
        )

    def _group(self, group: Group, node_domains: list[str | None]) -> TopologyGroup:
        member_nodes = [n for i in group.members if (n := int(self._state.node_of[i])) >= 0]
        domains = {node_domains[n] for n in member_nodes}
        return TopologyGroup(
            pod_group=group.key,
            placed=sum(i in self._newly_placed for i in group.members),
            waiting=len(group.pending) + len(group.gated),
            standing=len(member_nodes),
            min_count=group.min_count,
            domains=tuple(
                sorted(domains, key=lambda domain: (domain is None, natural_sort_key(domain or "")))
            ),
        )


def natural_sort_key(name: str) -> list[tuple[int, str]]:
    """Sort `r2` before `r10`."""
    return [(int(part), "") if part.isdigit() else (-1, part) for part in re.split(r"(\d+)", name)]
