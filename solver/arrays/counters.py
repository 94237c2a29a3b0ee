"""Topology spread, pod affinity, anti-affinity and host ports as counters per topology domain.

A pod that has a constraint is its *carrier*, and a pod that the constraint selects is *matching*. A counter
counts the matching pods in each domain, and restricts that count in every domain that contains a carrier.

Classes are numbered as in the array model: pending classes first, then victim classes. A *fixed* pod is a
running pod that no plan evicts.
"""

from __future__ import annotations

from collections import defaultdict
from dataclasses import replace
from enum import IntEnum
from functools import partial
from itertools import compress
from typing import TYPE_CHECKING, Final, NamedTuple

import numpy as np

from ...encoders.topology_spread import spread_groups
from ...encoders.volume_binding import open_claims
from ...framework.definitions import names
from ...framework.index.ports import HostPort, conflict
from ...framework.rules.affinity import (
    existing_term_matches,
    matches_all,
    required_affinity,
    required_anti_affinity,
)
from ...framework.rules.spread import fallen_back_constraints, hard_constraints
from ...framework.volumes.unbound_volumes import unbound_volumes_of
from ...models.lazy_dataclass import dataclass
from ...runtime.checkpoints import with_checkpoints
from .capacities import classes_with_volumes
from .exclusive_terms import merged_terms

if TYPE_CHECKING:
    from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence

    from numpy.typing import NDArray

    from ...encoders.problem import Matching, PodClass, Problem, VictimClass
    from ...framework.definitions.arrays import Ints
    from ...framework.index.affinity import AffinityTerm
    from ...framework.index.podinfo import PodInfo
    from ...framework.rules.spread import SpreadConstraint

CLUSTER_KEY, NODE_KEY = range(2)
"""Two built-in topology keys: the whole cluster as one domain, and each node as its own domain."""

_NO_NODES: Final = np.zeros(0, dtype=np.int64)


class Rule(IntEnum):
    """What a counter requires."""

    CEILING = 0
    """A domain with a carrier has at most `limit` matching pods."""
    SPREAD = 1
    """A domain with a carrier has at most `limit` more matching pods than the domain with the fewest."""
    AFFINITY = 2
    """A domain with a carrier has more than `limit` matching pods."""
    COLOCATION = 3
    """All matching pods are in one domain."""
    REPULSION = 4
    """A preference: each carrier costs if its domain has more than `limit` matching pods."""
    PAIRS = 5
    """A preference: each carrier costs once for every matching pod of its domain beyond `limit`."""
    SEPARATION = 6
    """A preference: it costs once if all matching pods are in one domain."""


@dataclass(slots=True)
class DomainCounter:
    """One constraint between pods. Do not modify it.

    Attributes
    ----------
    key : int
        The number of its topology key in `TopologyKeys`.
    carriers, matching : sequence of int
        Classes of pending pods and victims.
    nodes_of_fixed_pods : int64[K]
        The node of each matching pod that runs in every plan.
    spread : bool
        Whether it comes from a topology spread constraint.
    soft : bool
        Whether exceeding it costs in the fallback tier.
    necessary : bool
        Whether the scheduler enforces it in every order of binding. Only such counters may enter a bound.
    source : AffinityTerm or SpreadConstraint or None
        The anti-affinity term or the spread constraint that its carriers have; None for a merged term.
    late : collection of int
        Matching pending classes that are bound after the carriers of their domain. They raise the minimum of
        a spread constraint, but do not count against its limit.
    weights : mapping, optional
        For a ceiling of local search, how often one pod of each matching class counts.
    highest_minimum : int, optional
        For topology spread, a bound on the minimum in every order of binding.
    """

    rule: Rule
    key: int
    limit: int
    carriers: Sequence[int]
    matching: Sequence[int]
    nodes_of_fixed_pods: Ints
    spread: bool = False
    soft: bool = False
    necessary: bool = True
    source: AffinityTerm | SpreadConstraint | None = None
    late: Collection[int] = ()
    weights: Mapping[int, int] | None = None
    highest_minimum: int | None = None


class TopologyKeys:
    """Numbers the distinct partitions of the nodes into domains; each is called a *key*.

    `domains[key]` is the domain of each node, counted from zero, or -1 if the node is in none. `sizes[key]`
    is the number of domains.
    """

    def __init__(self, n_nodes: int) -> None:
        self.domains: list[NDArray[np.int32]] = []
        self.sizes: list[int] = []
        self._per_node: list[bool] = []
        self._numbers: dict[bytes, int] = {}
        for domains in (np.zeros(n_nodes, dtype=np.int32), np.arange(n_nodes, dtype=np.int32)):
            self._append(domains)
            self._numbers[domains.tobytes()] = len(self.domains) - 1

    def number(self, ids: NDArray[np.integer]) -> int:
        """Return the key of a partition, adding it if it is new. `ids` has each node's domain, or -1."""
        ids = np.asarray(ids, dtype=np.int32)
        raw = ids.tobytes()
        if raw not in self._numbers:
            domains = np.full(len(ids), -1, dtype=np.int32)
            domains[ids >= 0] = np.unique(ids[ids >= 0], return_inverse=True)[1]
            self._numbers[raw] = len(self.domains)
            self._append(domains)
        return self._numbers[raw]

    def is_per_node(self, key: int) -> bool:
        """Whether no domain of a key has two nodes."""
        return self._per_node[key]

    def _append(self, domains: NDArray[np.int32]) -> None:
        self.domains.append(domains)
        self.sizes.append(int(domains.max(initial=-1)) + 1)
        self._per_node.append(self.sizes[-1] == int((domains >= 0).sum()))


def build_counters(problem: Problem, keys: TopologyKeys) -> list[DomainCounter]:
    """Return the counters of a round, in time linear in the matches of its selectors."""
    builder = _CounterBuilder(problem, keys)
    return [*builder.anti_affinity(), *builder.host_ports(), *builder.spread(), *builder.affinity()]


def follower_counters(problem: Problem, leaders: Mapping[int, int]) -> Iterator[DomainCounter]:
    """Keep the pods that use one claim on the node of their leader; see `device_model.model`."""
    for followers, leader in leaders.items():
        assert problem.devices is not None
        necessary = problem.classes[leader].pod in problem.devices.exchangeable_leaders
        yield DomainCounter(Rule.AFFINITY, NODE_KEY, 0, [followers], [leader], _NO_NODES, necessary=necessary)


def shared_volume_counters(problem: Problem) -> Iterator[DomainCounter]:
    """Keep the users of a claim on one node if its volume must be provisioned; the first selects the node."""
    users: dict[str, set[int]] = defaultdict(set)
    for cls in with_checkpoints(classes_with_volumes(problem)):
        for claim in (claim for claim in open_claims(problem, cls) if claim.shared):
            if not unbound_volumes_of(problem.cluster).matching_volumes_by_group(claim.requirements):
                users[claim.key].add(cls.index)
    for classes in users.values():
        yield DomainCounter(Rule.COLOCATION, NODE_KEY, 0, (), sorted(classes), _NO_NODES, necessary=False)


class _Pods(NamedTuple):
    """Some pending classes, victim classes and fixed pods."""

    classes: list[PodClass]
    victims: list[VictimClass]
    fixed: list[int]


class _CounterBuilder:
    """Builds the counters of a round; each public method yields those of one kind of constraint."""

    def __init__(self, problem: Problem, keys: TopologyKeys) -> None:
        self._problem, self._cluster, self._keys = problem, problem.cluster, keys
        self._label_keys: dict[str, int] = {}
        self._class_pods = np.array([c.pods[0] for c in problem.classes], dtype=np.int64)
        self._fixed_pods = problem.fixed_pod_array

    def _pods_with(self, field: Callable[[PodInfo], object]) -> _Pods:
        """Return the pods that have something which all pods of a count class share."""
        problem, cluster = self._problem, self._cluster
        by_count_class = [bool(field(cluster.pods[i])) for i in cluster.count_class_representatives]
        has_field = np.array(by_count_class, dtype=np.bool_)[cluster.count_class_of]
        return _Pods(
            list(compress(problem.classes, has_field[self._class_pods].tolist())),
            list(compress(problem.victims, has_field[problem.victim_table.pods].tolist())),
            self._fixed_pods[has_field[self._fixed_pods]].tolist(),
        )

    def _key(self, label: str) -> int:
        if label not in self._label_keys:
            self._label_keys[label] = self._keys.number(self._cluster.domains(label).ids)
        return self._label_keys[label]

    def _class_numbers(self, classes: Iterable[PodClass], victims: Iterable[VictimClass] = ()) -> list[int]:
        """Return the numbers of some pod classes and victim classes in the array model."""
        first_victim = len(self._problem.classes)
        return [c.index for c in classes] + [first_victim + v.index for v in victims]

    def _select(self, matches: Callable[[int], bool] | None, term: AffinityTerm) -> Matching:
        return self._problem.select_by_labels(matches, among=term.selector, namespaces=term.namespaces)

    def _classes_checked_by(self, plugin: str) -> set[int]:
        """Return the pod classes whose scheduler profile runs a filter plugin."""
        return {c.index for c in self._problem.classes_filtered_by(plugin, self._problem.classes)}

    def anti_affinity(self) -> Iterator[DomainCounter]:
        """Yield the counters of required anti-affinity, which applies in both directions.

        A pending carrier avoids all matching pods, and a matching pending pod avoids the running carriers.
        """
        cluster, filtered = self._cluster, self._classes_checked_by(names.INTER_POD_AFFINITY)
        # The carriers of each term: pending classes, victim classes, and the nodes of pods that stay.
        pending: dict[AffinityTerm, list[int]] = defaultdict(list)
        victims: dict[AffinityTerm, list[VictimClass]] = defaultdict(list)
        fixed: dict[AffinityTerm, list[int]] = defaultdict(list)
        with_term = self._pods_with(lambda info: info.terms.required_anti_affinity)
        for cls in with_term.classes:
            for term in dict.fromkeys(required_anti_affinity(cluster, cls.pod)):
                pending[term].append(cls.index)
        for victim in with_term.victims:
            for term in dict.fromkeys(required_anti_affinity(cluster, victim.pod)):
                victims[term].append(victim)
        for pod in with_term.fixed:
            for term in required_anti_affinity(cluster, pod):
                fixed[term].append(cluster.pods[pod].initial_node)
        terms = [term for term in {**pending, **victims, **fixed} if term.selector is not None]
        for term, originals in merged_terms(terms):
            matched = self._select(None, term)
            # kube-scheduler resolves a namespace selector differently in the term of a running pod.
            repelled = [
                c.index
                for c in matched.classes
                if c.index in filtered
                and (term.namespace_selector is None or existing_term_matches(cluster, term, c.pod))
            ]
            key = self._key(term.topology_key)
            running = {victim.index: victim for each in originals for victim in victims[each]}
            nodes = [node for each in originals for node in fixed[each]]
            if repelled and (running or nodes):
                yield self._avoiding_running_carriers(key, repelled, list(running.values()), nodes)
            if not (carriers := sorted({cls for each in originals for cls in pending[each]})):
                continue
            # It holds in every order of binding only if all pods on both sides are checked by the filter.
            necessary = len(repelled) == len(matched.classes) and filtered.issuperset(carriers)
            for counter in self._avoiding_matching_pods(key, carriers, matched):
                yield replace(counter, necessary=necessary, source=term if originals == [term] else None)

    def _avoiding_running_carriers(
        self, key: int, repelled: Sequence[int], victims: Sequence[VictimClass], fixed_nodes: Sequence[int]
    ) -> DomainCounter:
        """Keep the pending pods that a term matches out of the domains of its running carriers.

        A counter restricts only its own `carriers`, so the roles are swapped: the `repelled` pending classes
        become the counter's carriers, and the running pods that have the term become its matching pods.
        """
        return DomainCounter(
            Rule.CEILING,
            key,
            limit=0,
            carriers=repelled,
            matching=self._class_numbers((), victims),
            nodes_of_fixed_pods=np.array(fixed_nodes, dtype=np.int64),
        )

    def _avoiding_matching_pods(
        self, key: int, carriers: Sequence[int], matched: Matching
    ) -> Iterator[DomainCounter]:
        """Keep the pending carriers of a term out of the domains of the pods that it matches."""
        matching = self._class_numbers(matched.classes, matched.victims)
        if not matching and not len(matched.fixed_nodes):
            return
        matching_set = set(matching)
        # A carrier that matches its own term counts itself, so its limit is 1 instead of 0.
        carriers_by_limit = {
            0: [c for c in carriers if c not in matching_set],
            1: [c for c in carriers if c in matching_set],
        }
        for limit, classes in carriers_by_limit.items():
            if classes:
                yield DomainCounter(Rule.CEILING, key, limit, classes, matching, matched.fixed_nodes)

    def host_ports(self) -> Iterator[DomainCounter]:
        """Yield a counter for each host port of a pending pod, which allows one user of the port per node."""
        problem, pods, filtered = (
            self._problem,
            self._cluster.pods,
            self._classes_checked_by(names.NODE_PORTS),
        )
        with_ports = self._pods_with(lambda info: info.ports)
        if not with_ports.classes:
            return
        # By port: the pod and victim classes that use it, and the nodes on which fixed pods do.
        users: dict[HostPort, list[int]] = defaultdict(list)
        fixed: dict[HostPort, list[int]] = defaultdict(list)
        numbers = self._class_numbers(with_ports.classes, with_ports.victims)
        representatives = *(c.pod for c in with_ports.classes), *(v.pod for v in with_ports.victims)
        for k, pod in zip(numbers, representatives, strict=True):
            for port in sorted(pods[pod].ports):
                users[port].append(k)
        for pod in with_ports.fixed:
            for port in pods[pod].ports:
                fixed[port].append(pods[pod].initial_node)
        by_number: dict[int, list[HostPort]] = defaultdict(list)
        for port in {**users, **fixed}:
            by_number[port.port].append(port)
        for port, classes in list(users.items()):
            if carriers := [c for c in classes if c < len(problem.classes)]:
                clashing = [other for other in by_number[port.port] if conflict([port], [other])]
                matching = sorted({k for other in clashing for k in users[other]})
                nodes = np.unique(np.array([n for other in clashing for n in fixed[other]], dtype=np.int64))
                # Only the pending classes need the filter.
                necessary = filtered.issuperset(k for k in matching if k < len(problem.classes))
                yield DomainCounter(Rule.CEILING, NODE_KEY, 1, carriers, matching, nodes, necessary=necessary)

    def spread(self) -> Iterator[DomainCounter]:
        """Yield the counters of hard spread constraints, including those that became soft (KEP-3990)."""
        key_by_scope: dict[tuple[str, int], int] = {}
        for constraints, soft in ((hard_constraints, False), (fallen_back_constraints, True)):
            for group in spread_groups(self._problem, constraints):
                matched = group.matching
                scope = group.constraint.topology_key, id(group.eligible)  # equal masks are one object
                if (key := key_by_scope.get(scope)) is None:
                    key = key_by_scope[scope] = self._keys.number(
                        np.where(group.eligible, group.domain_of, -1)
                    )
                pods = len(matched.fixed_nodes) + sum([len(c.pods) for c in matched.classes])
                pods += sum([len(v.pods) for v in matched.victims])
                # With fewer pods than domains, some domain stays empty and the minimum is zero.
                from_zero = (
                    group.minimum_is_zero or pods < self._keys.sizes[key] or group.highest_minimum == 0
                )
                counter = DomainCounter(
                    Rule.CEILING if from_zero else Rule.SPREAD,
                    key,
                    group.constraint.max_skew,
                    self._class_numbers(group.carriers),
                    self._class_numbers(matched.classes, matched.victims),
                    matched.fixed_nodes,
                    spread=True,
                    soft=soft,
                    necessary=not soft,
                    source=group.constraint,
                    late=() if soft else self._fallen_back(matched.classes, group.carriers),
                    highest_minimum=group.highest_minimum,
                )
                yield counter
                if (
                    group.highest_minimum and not from_zero
                ):  # keeps local search to placements that have an order
                    limit = counter.limit + group.highest_minimum
                    yield replace(counter, rule=Rule.CEILING, limit=limit, necessary=False)

    def _fallen_back(self, matching: Sequence[PodClass], carriers: Sequence[PodClass]) -> Collection[int]:
        """Return the replicas that fell back beside carriers that did not, if a plan may bind them later."""
        if len(matching) <= len(carriers) or self._problem.mobility is not None:
            return ()
        own = set(self._class_numbers(carriers))
        if not own <= set(self._class_numbers(matching)) or len({cls.priority for cls in matching}) > 1:
            return ()
        return {cls.index for cls in matching if fallen_back_constraints(self._cluster, cls.pod)} - own

    def affinity(self) -> Iterator[DomainCounter]:
        """Yield the counters of required affinity.

        A carrier needs another matching pod in its domain. If only the carriers themselves match, the first
        may go anywhere and the others must join it.

        The counters do not let one carrier satisfy another, since that depends on the order of binding. If
        carriers match the terms, a counter is therefore stricter than the scheduler, and not `necessary`.
        """
        problem, cluster = self._problem, self._cluster
        by_terms: dict[tuple[AffinityTerm, ...], list[PodClass]] = defaultdict(list)
        with_terms = self._pods_with(lambda info: info.terms.required_affinity)
        for cls in problem.classes_filtered_by(names.INTER_POD_AFFINITY, with_terms.classes):
            by_terms[required_affinity(cluster, cls.pod)].append(cls)
        for terms, classes in by_terms.items():
            matched = self._select(partial(matches_all, cluster, terms), terms[0])
            carriers = self._class_numbers(classes)
            matching = self._class_numbers(matched.classes, matched.victims)
            others = sorted(set(matching).difference(carriers))
            for key in dict.fromkeys(self._key(term.topology_key) for term in terms):
                if matching and not others and not len(matched.fixed_nodes):
                    yield DomainCounter(
                        Rule.COLOCATION,
                        key,
                        limit=0,
                        carriers=(),
                        matching=carriers,
                        nodes_of_fixed_pods=_NO_NODES,
                        necessary=False,
                    )
                else:
                    necessary = len(others) == len(matching)  # no carrier can satisfy another
                    nodes = matched.fixed_nodes
                    yield DomainCounter(Rule.AFFINITY, key, 0, carriers, others, nodes, necessary=necessary)
