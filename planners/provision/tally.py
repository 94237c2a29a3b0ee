"""First-fit decreasing for the autoscaler's estimator (`estimate`), with its own tally of pods by domain.

Running kube-scheduler's filters would need a new cluster for each added node. This packer copies the nodes of
the `OfferSample` instead, which has a template node for each offer. A *purchase* (`Counts`) is the number of
copies for each offer.

In this module, `c` is a class of equivalent pending pods, `i` is a pod, `n` is a node of the sample, and a
*carrier* is a pod that has a constraint in its spec.

It handles capacities, static filters, topology spread, pod affinity and host ports. If pods have no other
constraints, its result equals that of kube-scheduler's filters.
"""

from __future__ import annotations

from collections import Counter, defaultdict, deque
from dataclasses import dataclass
from functools import cache, partial
from itertools import groupby
from operator import le, sub
from typing import TYPE_CHECKING, NamedTuple

import numpy as np

from ...encoders.topology_spread import spread_groups
from ...framework.definitions import names
from ...framework.rules.affinity import matches_all, required_affinity
from ...framework.rules.spread import hard_constraints
from ...framework.runs.quota_causes import over_quota
from ...runtime.checkpoints import checkpoint
from ..packing.aggregate.dimensions import capacity_tables
from ..packing.exclusion import conflicts
from .order import ExpansionOption, sorted_for_first_fit

if TYPE_CHECKING:
    from collections.abc import Hashable, Sequence

    from ...framework.definitions.arrays import Ints
    from .order import Placed, PurchaseLimits
    from .sample import OfferSample
    from .trial import Counts, ProvisioningProblem

NodeCopy = tuple[int, int]
"""A node of the sample, and which copy of it. An existing node is copy 0. `Placed` maps pod keys to these."""


@dataclass(eq=False)
class _Counter:
    """Describes how one constraint counts pods by domain. `FirstFitPacker` holds the tally.

    Attributes
    ----------
    domains, running : list of int
        For each node of the sample: its domain (-1 for none), and its running pods that count.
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


class FirstFitPacker:
    """Fills the nodes of one growing purchase. Each call of `place_on_nodes` continues from the last."""

    def __init__(
        self, provisioning: ProvisioningProblem, sample: OfferSample, limits: PurchaseLimits
    ) -> None:
        self._provisioning = provisioning
        self._sample = sample
        self._limits = limits
        problem, cluster = sample.problem, sample.problem.cluster
        self._capacity, self._demand = capacity_tables(problem)
        self._allowed = np.array([cls.mask for cls in problem.classes])
        self._class_of = {i: cls.index for cls in problem.classes for i in cls.pods}
        self._demand_by_pod = np.zeros((len(self._capacity), len(cluster.pods)), self._demand.dtype)
        self._demand_by_pod[:, list(self._class_of)] = self._demand[list(self._class_of.values())].T
        self._priorities = np.array([pod.priority for pod in cluster.pods])
        # By class: the counters that count its pods, and the limits that they must respect.
        self._counters_of_class: dict[int, list[_Counter]] = defaultdict(list)
        self._skew_limits: dict[int, list[_SkewLimit]] = defaultdict(list)
        # By class: the counters of its affinity terms, and whether it matches them itself.
        self._affinities: dict[int, tuple[list[_Counter], bool]] = {}
        self._add_spread()
        self._add_conflicts()
        self._add_affinities()
        counters = [counter for of_class, _ in self._affinities.values() for counter in of_class]
        counters += (limit.counter for of_class in self._skew_limits.values() for limit in of_class)
        # By counter: the pods in each domain that has any.
        self._tally: dict[_Counter, dict[Hashable, int]] = {counter: defaultdict(int) for counter in counters}
        self._counting_on: dict[int, list[_Counter]] = defaultdict(list)  # by node: they count a running pod
        for counter in self._tally:
            for n in np.flatnonzero(counter.running).tolist():
                if counter.domains[n] >= 0:
                    self._counting_on[n].append(counter)
        self._copies: Counter[int] = Counter()  # of each offer's node, so far
        self._n_domains: dict[_Counter, int] = {}  # a cache, valid until `_copies` changes
        self._free: dict[NodeCopy, Ints] = {}
        self._existing = sample.existing
        self._offered = frozenset(sample.nodes.tolist())
        self._existing_domains = cache(self._domains_of_existing_nodes)
        size = cluster.allocatable.astype(float)
        self._existing_size, self._offer_sizes = size[:, self._existing].sum(axis=1), size[:, sample.nodes]
        without_quota = over_quota(
            cluster, problem.state, (i for i in cluster.pending if i in self._class_of)
        )
        self._pending = sorted(self._class_of.keys() - without_quota)

    def _add_spread(self) -> None:
        """Add the counters of hard topology spread."""
        for group in spread_groups(self._sample.problem, hard_constraints):
            rule = group.constraint
            domains = np.where(group.eligible, group.domain_of, -1)
            counter = _Counter(
                domains.tolist(),
                group.matching.fixed.tolist(),
                self._sample.has_domain_per_node(rule.topology_key),
            )
            for cls in group.matching.classes:
                self._counters_of_class[cls.index].append(counter)
            for cls in group.carriers:
                self._allowed[cls.index] &= group.domain_of >= 0
                counts_itself = cls.index in group.self_matching_indices
                skew = rule.max_skew - 1 if counts_itself else rule.max_skew
                self._skew_limits[cls.index].append(_SkewLimit(counter, skew, rule.min_domains))

    def _add_conflicts(self) -> None:
        """Add the counters of required anti-affinity and host ports."""
        problem, cluster = self._sample.problem, self._sample.problem.cluster
        # A *count class* is a set of pods that selectors cannot tell apart.
        count_class_of_class = cluster.count_class_of[[cls.pod for cls in problem.classes]]
        running = np.array(problem.fixed_pods, dtype=int)
        count_class_of_running = cluster.count_class_of[running]
        node_of_running = problem.state.node_of[running]
        # `carriers` and `matching` are masks by count class.
        for key, domain_of, carriers, matching in conflicts(problem):
            # A conflict works both ways: each side avoids the domains that hold a pod of the other.
            for is_counted, must_avoid in ((carriers, matching), (matching, carriers)):
                avoiding_classes = np.flatnonzero(must_avoid[count_class_of_class]).tolist()
                if not avoiding_classes:
                    continue
                nodes_of_counted = node_of_running[is_counted[count_class_of_running]]
                running_by_node = np.bincount(nodes_of_counted, minlength=len(domain_of))
                counter = _Counter(
                    domain_of.tolist(), running_by_node.tolist(), self._sample.has_domain_per_node(key)
                )
                for c in np.flatnonzero(is_counted[count_class_of_class]).tolist():
                    self._counters_of_class[c].append(counter)
                for c in avoiding_classes:
                    self._skew_limits[c].append(_SkewLimit(counter, skew=0, min_domains=np.inf))

    def _add_affinities(self) -> None:
        """Add the counters of required pod affinity."""
        problem, cluster = self._sample.problem, self._sample.problem.cluster
        for cls in problem.classes_filtered_by(names.INTER_POD_AFFINITY, problem.classes):
            if terms := required_affinity(cluster, cls.pod):
                matched = problem.select_by_labels(
                    partial(matches_all, cluster, terms), among=terms[0].selector
                )
                counters = []
                for key in dict.fromkeys(term.topology_key for term in terms):
                    domain_of = cluster.domains(key).ids
                    self._allowed[cls.index] &= domain_of >= 0
                    counters.append(
                        _Counter(
                            domain_of.tolist(), matched.fixed.tolist(), self._sample.has_domain_per_node(key)
                        )
                    )
                for other in matched.classes:
                    self._counters_of_class[other.index] += counters
                self._affinities[cls.index] = counters, cls in matched.classes

    def place_on_nodes(self, purchase: Counts, placed: Placed) -> tuple[Placed, list[str]]:
        """Place each pod on the first node by name that takes it; return all placements and unplaced pods.

        `placed` has the placements that the last call returned, plus those of the `expansion_option` that the
        caller has chosen since. This call adds that option's pods to the tally.
        """
        cluster = self._sample.problem.cluster
        nodes = self._nodes_in_name_order(purchase)
        for node in nodes:
            if node not in self._free:
                self._free[node] = self._add_node(node)
        free = np.array([self._free[node] for node in nodes]).reshape(len(nodes), len(self._capacity))
        self._free = dict(zip(nodes, free, strict=True))  # views of the rows of `free`
        allowed = self._allowed[:, [n for n, _ in nodes]]
        placements = dict(placed)
        for i in self._pending:  # count the pods that the caller has placed
            chosen = placed.get(cluster.pods[i].key)
            if chosen is not None and chosen in self._free:
                self._place_pod(self._class_of[i], chosen, self._free[chosen])
        unplaced = self._sorted([i for i in self._pending if cluster.pods[i].key not in placed], purchase)
        for c, run in groupby(unplaced.tolist(), self._class_of.__getitem__):
            demand = self._demand[c]
            candidates = np.flatnonzero(allowed[c])
            for row in np.flatnonzero(demand > 0):
                candidates = candidates[free[candidates, row] >= demand[row]]
            fitting = candidates.tolist()
            for i in run:
                if (k := next((k for k in fitting if self._admits(c, nodes[k])), None)) is None:
                    break
                self._place_pod(c, nodes[k], free[k])
                placements[cluster.pods[i].key] = nodes[k]
                if (free[k] < demand).any():
                    fitting.remove(k)
        self._pending = [i for i in self._pending if cluster.pods[i].key not in placements]
        return placements, [cluster.pods[i].key for i in self._pending]

    def _nodes_in_name_order(self, purchase: Counts) -> list[NodeCopy]:
        """Return the existing nodes and those of a purchase, sorted by name."""
        existing_names = self._sample.problem.cluster.node_names
        by_name = {existing_names[n]: (n, 0) for n in self._existing.tolist()}
        names_by_offer = self._provisioning.new_node_names(purchase)
        for n, new_names in zip(self._sample.nodes.tolist(), names_by_offer, strict=True):
            by_name.update((name, (n, copy)) for copy, name in enumerate(new_names))
        return [by_name[name] for name in sorted(by_name)]

    def expansion_option(self, offer: int, purchase: Counts, placed: Placed) -> ExpansionOption | None:
        """Fill new nodes of an offer as long as each takes a pod; None if the first takes none.

        The packer's state does not change. `placed` is ignored, since `place_on_nodes` has counted it.
        """
        cluster = self._sample.problem.cluster
        n = int(self._sample.nodes[offer])
        saved_tally, saved_copies = self._tally, self._copies.copy()
        self._tally = {counter: by_domain.copy() for counter, by_domain in saved_tally.items()}
        # Consecutive pods of one class stay together in the estimator's order, so only the first is sorted.
        accepted = self._allowed[:, n] & (self._demand <= self._capacity[:, n]).all(axis=1)
        by_class = groupby(self._pending, self._class_of.__getitem__)
        runs = {run[0]: run for run in (deque(pods) for c, pods in by_class if accepted[c])}
        grown = purchase
        placements: dict[int, NodeCopy] = {}
        while runs and (larger := self._limits.with_one_node([offer], grown)) != grown:
            checkpoint(len(runs))
            node = n, grown[offer]
            if not (placed_pods := self._fill(node, runs, self._sorted(np.fromiter(runs, np.int64), larger))):
                break
            placements.update(dict.fromkeys(placed_pods, node))
            grown = larger
        self._tally, self._copies, self._n_domains = saved_tally, saved_copies, {}
        new_nodes = grown[offer] - purchase[offer]
        if not new_nodes:
            return None
        pods = {cluster.pods[i].key: node for i, node in placements.items()}
        return ExpansionOption(offer, grown, new_nodes, pods, self._waste(n, new_nodes, list(placements)))

    def _fill(self, node: NodeCopy, runs: dict[int, deque[int]], queue: Ints) -> list[int]:
        """Add a new node, and return the pods that it takes from some `runs`, which are removed from these.

        A run has pods of one class, under the index of its first one. `queue` has these indices in order.
        """
        free, placed_pods = self._add_node(node).tolist(), []
        while len(queue := queue[(free >= self._demand_by_pod.take(queue, axis=1).T).all(axis=1)]):
            for first in queue.tolist():
                queue, c, run = queue[1:], self._class_of[first], runs[first]
                demand = self._demand[c].tolist()
                if not all(map(le, demand, free)):
                    break  # the node is nearly full, so most of the queue no longer fits
                while run and all(map(le, demand, free)):
                    counter = self._counter_over_limit(c, node)
                    if counter is not None and not counter.per_node:
                        run.clear()  # further copies share the domain, and no other domain gains pods
                    if counter is not None or not self._meets_affinity(c, node):
                        break
                    free = list(map(sub, free, demand))
                    self._count_pod(c, node)
                    placed_pods.append(run.popleft())
                if not run:
                    del runs[first]
        return placed_pods

    def _waste(self, n: int, copies: int, pods: list[int]) -> float:
        """Return the share of CPU plus that of memory that is unused on copies of node n with these pods."""
        problem, cluster = self._sample.problem, self._sample.problem.cluster
        # The first two resources are CPU and memory. A new node already runs its DaemonSet pods.
        requested = copies * problem.state.requested[:2, n] + cluster.usage[pods, :2].sum(axis=0)
        allocatable = copies * cluster.allocatable[:2, n]
        waste: float = sum(
            1 - used / total for used, total in zip(requested, allocatable, strict=True) if total
        )
        return waste

    def node_names(self, purchase: Counts, placed: Placed) -> dict[str, str]:
        """Return the name of each placed pod's node."""
        existing = self._sample.problem.cluster.node_names
        new = dict(zip(self._sample.nodes.tolist(), self._provisioning.new_node_names(purchase), strict=True))
        return {pod: new[n][copy] if n in new else existing[n] for pod, (n, copy) in placed.items()}

    def _add_node(self, node: NodeCopy) -> Ints:
        """Count the running pods of a node, and return its free capacity."""
        n, _ = node
        if n in self._offered:
            self._copies[n] += 1
            self._n_domains.clear()
        for counter in self._counting_on[n]:
            self._tally[counter][counter.domain(node)] += counter.running[n]
        return self._capacity[:, n].copy()

    def _place_pod(self, c: int, node: NodeCopy, free: Ints) -> None:
        """Place a pod of class c: reduce the node's `free` capacity in place, and update the tally."""
        free -= self._demand[c]
        self._count_pod(c, node)

    def _count_pod(self, c: int, node: NodeCopy) -> None:
        n, _ = node
        for counter in self._counters_of_class[c]:
            if counter.domains[n] >= 0:
                self._tally[counter][counter.domain(node)] += 1

    def _admits(self, c: int, node: NodeCopy) -> bool:
        """Whether spread, anti-affinity, host ports and affinity allow a pod of class c on a node."""
        return self._counter_over_limit(c, node) is None and self._meets_affinity(c, node)

    def _counter_over_limit(self, c: int, node: NodeCopy) -> _Counter | None:
        """Return a counter whose `_SkewLimit` keeps a pod of class c off a node."""
        for counter, skew, min_domains in self._skew_limits[c]:
            count = self._tally[counter].get(counter.domain(node), 0)
            # A count up to `skew` passes whatever the minimum is, which is slow to find.
            if count > skew and count - self._minimum(counter, min_domains) > skew:
                return counter
        return None

    def _meets_affinity(self, c: int, node: NodeCopy) -> bool:
        counters, self_matching = self._affinities.get(c, ((), False))
        if not counters or all(self._tally[counter].get(counter.domain(node), 0) for counter in counters):
            return True
        # A pod that matches its own terms may be the first such pod.
        return self_matching and not any(any(self._tally[counter].values()) for counter in counters)

    def _minimum(self, counter: _Counter, min_domains: float) -> int:
        """Return the count of the emptiest domain, or 0 if there are fewer than `min_domains`."""
        occupied = self._tally[counter]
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
        domains = [d for n in self._existing.tolist() if (d := counter.domains[n]) >= 0]
        return len(domains), set() if counter.per_node else set(domains)

    def _sorted(self, pods: Sequence[int] | Ints, purchase: Counts) -> Ints:
        """Sort pods in the estimator's order."""
        cluster, chosen = self._sample.problem.cluster, np.array(pods, dtype=np.int64)
        total = self._existing_size + self._offer_sizes @ purchase
        return sorted_for_first_fit(
            chosen, self._priorities[chosen], cluster.usage.take(chosen, axis=0).astype(float), total
        )
