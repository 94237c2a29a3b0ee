"""Topology spread, pod affinity and host ports on copies of nodes, by a tally of pods in each domain."""

from __future__ import annotations

from collections import Counter, defaultdict
from contextlib import contextmanager
from dataclasses import dataclass
from functools import cache
from typing import TYPE_CHECKING, Final, NamedTuple

import numpy as np

from ...framework.definitions import names
from ...framework.rules.affinity import matches_all, required_affinity
from ...framework.rules.affinity_groups import term_matcher
from ...framework.rules.conflicts import conflicts
from ...framework.rules.node_domains import has_domain_per_node
from ...framework.rules.spread import count_matcher, eligible_nodes, group_key, hard_constraints

if TYPE_CHECKING:
    from collections.abc import Hashable, Iterator, Sequence

    from numpy.typing import NDArray

    from ...framework.definitions.arrays import Bools, Ints
    from ...framework.index.matchers import Matcher
    from ...framework.state.state import State

NodeCopy = tuple[int, int]
"""A node of the cluster, and which copy of it, counting from 0. An existing node is copy 0."""

TALLIED_FILTERS: Final = frozenset({names.POD_TOPOLOGY_SPREAD, names.INTER_POD_AFFINITY, names.NODE_PORTS})


@dataclass(eq=False)
class _Counter:
    """Describes how one constraint counts pods by domain.

    Attributes
    ----------
    domains, running : list of int
        For each node of the cluster: its domain (-1 for none), and its running pods that count.
    per_node : bool
        Whether each copy of a node is a domain of its own.
    """

    domains: list[int]
    running: list[int]
    per_node: bool

    def domain(self, node: NodeCopy) -> Hashable:
        n, _ = node
        return node if self.per_node else self.domains[n]


class _SkewLimit(NamedTuple):
    """A pod may join a domain only if the domain's count is at most `skew` above the minimum count.

    With fewer domains than `min_domains`, the minimum is taken as 0. Anti-affinity and host ports need a
    count of 0, so they have a `skew` of 0 and an infinite `min_domains`.
    """

    counter: _Counter
    skew: int
    min_domains: float


class Tally:
    """Gives the verdicts of the `TALLIED_FILTERS` while pods and copies of templates are added.

    Parameters
    ----------
    pods : sequence of int
        One pod of each of the C classes.
    existing, templates : int array
        Nodes of the cluster. Any others are ignored.

    Attributes
    ----------
    has_topology_keys : bool[C, N]
        Whether a node has the labels that the rules of a class require.
    """

    def __init__(self, state: State, pods: Sequence[int], existing: Ints, templates: Ints) -> None:
        self._state, self._pods, self._existing, self._templates = state, pods, existing.tolist(), templates
        self._count_classes = state.cluster.count_class_of[list(pods)]
        self.has_topology_keys: Bools = np.ones((len(pods), state.cluster.n_nodes), dtype=np.bool_)
        # By counter: the pods in each domain that has any.
        self._counts: dict[_Counter, dict[Hashable, int]] = {}
        self._counting_on: dict[int, list[_Counter]] = defaultdict(list)  # by node: they count a running pod
        # By class: the counters that count its pods, and the limits that they must respect.
        self._counters_of_class: dict[int, list[_Counter]] = defaultdict(list)
        self._skew_limits: dict[int, list[_SkewLimit]] = defaultdict(list)
        # By class: the counters of its affinity terms, and whether it matches them itself.
        self._affinities: dict[int, tuple[list[_Counter], bool]] = {}
        self._copies: Counter[int] = Counter()  # of each template, so far
        self._n_domains: dict[_Counter, int] = {}  # a cache, valid until `_copies` changes
        self._existing_domains = cache(self._domains_of_existing_nodes)
        self._add_spread()
        self._add_conflicts()
        self._add_affinities()
        for n in self._existing:
            self._count_running_pods((n, 0))

    def _new_counter(
        self, key: str, domains: NDArray[np.int32], running: Ints, classes: Ints | Bools
    ) -> _Counter:
        """Add a counter of the pods that run on each node, and of the classes whose entry is not zero."""
        per_node = has_domain_per_node(self._state.cluster, key, self._templates)
        counter = _Counter(domains.tolist(), running.tolist(), per_node)
        self._counts[counter] = defaultdict(int)
        for n in np.flatnonzero((running > 0) & (domains >= 0)).tolist():
            self._counting_on[n].append(counter)
        for c in np.flatnonzero(classes).tolist():
            self._counters_of_class[c].append(counter)
        return counter

    def _matches(self, matcher: Matcher | None, *, alive: bool) -> tuple[Ints, Ints]:
        """Return the running pods of each node that a matcher counts, and the weight of each class."""
        matcher = matcher or self._state.cluster.matchers.sum_of(())  # this matches no pod
        return self._state.counts(matcher, alive=alive), matcher.weights_of(self._count_classes)

    def _add_spread(self) -> None:
        """Add the counters of hard topology spread."""
        cluster = self._state.cluster
        counters: dict[Hashable, _Counter] = {}
        for c, i in enumerate(self._pods):
            for rule in hard_constraints(cluster, i):
                domain_of = cluster.domains(rule.topology_key).ids
                self.has_topology_keys[c] &= domain_of >= 0
                if (key := group_key(cluster, i, rule)) not in counters:
                    domains = np.where(eligible_nodes(cluster, i, rule), domain_of, -1)
                    matches = self._matches(count_matcher(cluster, rule), alive=True)
                    counters[key] = self._new_counter(rule.topology_key, domains, *matches)
                counts_itself = rule.self_match and rule.counting_selector is not None
                skew = rule.max_skew - 1 if counts_itself else rule.max_skew
                self._skew_limits[c].append(_SkewLimit(counters[key], skew, rule.min_domains))

    def _add_conflicts(self) -> None:
        """Add the counters of required anti-affinity and host ports."""
        cluster = self._state.cluster
        running = np.flatnonzero(self._state.node_of >= 0)
        count_class_of_running = cluster.count_class_of[running]
        for key, domain_of, has_rule, is_repelled in conflicts(cluster, self._pods):
            # A conflict works both ways: each side avoids the domains that hold a pod of the other.
            for is_counted, must_avoid in ((has_rule, is_repelled), (is_repelled, has_rule)):
                if avoiding_classes := np.flatnonzero(must_avoid[self._count_classes]).tolist():
                    nodes = self._state.node_of[running[is_counted[count_class_of_running]]]
                    by_node = np.bincount(nodes, minlength=len(domain_of))
                    counter = self._new_counter(key, domain_of, by_node, is_counted[self._count_classes])
                    for c in avoiding_classes:
                        self._skew_limits[c].append(_SkewLimit(counter, skew=0, min_domains=np.inf))

    def _add_affinities(self) -> None:
        """Add the counters of required pod affinity."""
        cluster = self._state.cluster
        for c, i in enumerate(self._pods):
            terms = required_affinity(cluster, i)
            if terms and cluster.profile(i).filters(names.INTER_POD_AFFINITY):
                matches = self._matches(term_matcher(cluster, *terms), alive=False)
                counters = []
                for key in dict.fromkeys(term.topology_key for term in terms):
                    domain_of = cluster.domains(key).ids
                    self.has_topology_keys[c] &= domain_of >= 0
                    counters.append(self._new_counter(key, domain_of, *matches))
                self._affinities[c] = counters, matches_all(cluster, terms, i)

    @contextmanager
    def trial(self) -> Iterator[None]:
        """Undo the changes that are made within a `with` block."""
        counts, copies = self._counts, self._copies.copy()
        self._counts = {counter: by_domain.copy() for counter, by_domain in counts.items()}
        try:
            yield
        finally:
            self._counts, self._copies, self._n_domains = counts, copies, {}

    def add_copy(self, template: int) -> NodeCopy:
        """Add a new node with the DaemonSet pods of its template."""
        node = template, self._copies[template]
        self._copies[template] += 1
        self._n_domains.clear()
        self._count_running_pods(node)
        return node

    def _count_running_pods(self, node: NodeCopy) -> None:
        n, _ = node
        for counter in self._counting_on[n]:
            self._counts[counter][counter.domain(node)] += counter.running[n]

    def add_pod(self, c: int, node: NodeCopy) -> None:
        """Count a pod of class c on a node."""
        n, _ = node
        for counter in self._counters_of_class[c]:
            if counter.domains[n] >= 0:
                self._counts[counter][counter.domain(node)] += 1

    def admits(self, c: int, node: NodeCopy) -> bool:
        """Whether a pod of class c may go to a node that has its topology keys."""
        return self._counter_over_limit(c, node) is None and self._meets_affinity(c, node)

    def rejects_further_copies(self, c: int, node: NodeCopy) -> bool:
        """Whether class c exceeds a limit in a domain that all copies of a node share."""
        counter = self._counter_over_limit(c, node)
        return counter is not None and not counter.per_node

    def _counter_over_limit(self, c: int, node: NodeCopy) -> _Counter | None:
        """Return a counter whose `_SkewLimit` keeps a pod of class c off a node."""
        for counter, skew, min_domains in self._skew_limits[c]:
            count = self._counts[counter].get(counter.domain(node), 0)
            # A count up to `skew` passes whatever the minimum is, which is slow to find.
            if count > skew and count - self._minimum(counter, min_domains) > skew:
                return counter
        return None

    def _meets_affinity(self, c: int, node: NodeCopy) -> bool:
        counters, self_matching = self._affinities.get(c, ((), False))
        if not counters or all(self._counts[counter].get(counter.domain(node), 0) for counter in counters):
            return True
        # A pod that matches its own terms may be the first such pod.
        return self_matching and not any(self._counts[counter] for counter in counters)

    def _minimum(self, counter: _Counter, min_domains: float) -> int:
        """Return the count of the emptiest domain, or 0 if there are fewer than `min_domains`."""
        occupied = self._counts[counter]
        if len(occupied) < min_domains:  # so some domain is empty, or there are too few
            return 0
        if counter not in self._n_domains:
            n_nodes, domains = self._existing_domains(counter)
            new_nodes = [n for n in self._copies if counter.domains[n] >= 0]
            self._n_domains[counter] = (
                n_nodes + sum(self._copies[n] for n in new_nodes)
                if counter.per_node
                else len(domains) + len({counter.domains[n] for n in new_nodes} - domains)
            )
        return min(occupied.values()) if len(occupied) >= self._n_domains[counter] else 0

    def _domains_of_existing_nodes(self, counter: _Counter) -> tuple[int, set[int]]:
        """Return how many existing nodes have a domain, and their domains unless each is its own."""
        domains = [d for n in self._existing if (d := counter.domains[n]) >= 0]
        return len(domains), set() if counter.per_node else set(domains)
