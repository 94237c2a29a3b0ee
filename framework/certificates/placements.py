"""Compute an upper bound on the pods of each class that each node can hold.

The bound becomes the number of copies of an item in the node's knapsack. It assumes that all possible victims
may be evicted, and accounts for capacity, static filters, required affinity, pod groups and ceilings.

A *ceiling* is an anti-affinity term or a topology spread constraint, and its *carriers* are the pending pods
that have it. Each domain that receives a carrier must end with

    counted pods in the domain <= ceiling.limit + minimum.

For topology spread, the *minimum* is the lowest count of any domain, which rises as matching pods are placed.
For anti-affinity it is always 0.

Array shapes use K for classes of pending pods, N for nodes, P for pods and D for capacity dimensions.
"""

from __future__ import annotations

from collections import defaultdict
from functools import cache
from itertools import accumulate
from typing import TYPE_CHECKING, NamedTuple

import numpy as np

from ..rules.groups import groups
from ..rules.spread import hard_constraints, nodes_with_keys
from ..workload.composite_rules import joint_domains
from .knapsack import ConditionalLimits

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence

    from ..definitions.arrays import Ints
    from .affinity import Affinity
    from .ceilings import Ceiling
    from .model import NodeModel

# The entries of `copies` that are read in the time of one state of a knapsack.
_ENTRIES_PER_WORK = 64


class Occupancy(NamedTuple):
    """The running pods that count toward a ceiling, and the range of its minimum over all domains."""

    initial_minimum: int
    """The minimum count over all domains before any pod is placed."""
    max_minimum: int
    """An upper bound on the minimum at the time when the last carrier is bound."""
    running: Ints
    """The number of counted running pods in each domain."""


class PlacementLimits:
    """The placement limits of all nodes, valid for every plan that evicts no pod outside `victims`.

    Attributes
    ----------
    capacity : int64[N, D]
        Each node's free capacity once all its victims are evicted, which is the capacity of its knapsack.
    copies : int[K, N]
        The maximum number of pods of each class on each node, in the smallest signed type that holds them.
    placeable : int64[K]
        The maximum number of pods of each class on all nodes together.
    is_victim : bool[P]
        Whether each pod is one of `victims`.
    """

    def __init__(
        self,
        model: NodeModel,
        ceilings: Sequence[Ceiling],
        affinities: Sequence[Affinity],
        victims: Ints,
        spend: Callable[[int], None],
    ) -> None:
        self._model, self.victims = model, victims
        self.affinities = affinities
        self.is_victim = np.zeros(len(model.initial_nodes), dtype=np.bool_)
        self.is_victim[victims] = True
        released = np.zeros_like(model.free)
        np.add.at(released, model.initial_nodes[victims], model.amounts[victims])
        # `free` is negative on an overcommitted node. All its victims may still stay, so they must fit its
        # knapsack. A new pod, however, fits only into capacity that is really free after the evictions.
        self.capacity = np.maximum(model.free, 0) + released
        self.copies = self._fitting(np.maximum(model.free + released, 0))
        self.ceilings = ceilings
        self._minimum_ranges = {ceiling: self._minimum_range(ceiling) for ceiling in ceilings}
        # By pod: the ceilings that it carries, and those that count it. A class is listed by its first pod.
        self._carried: dict[int, list[Ceiling]] = defaultdict(list)
        self._counting: dict[int, list[Ceiling]] = defaultdict(list)
        for ceiling in ceilings:
            self._apply_ceiling(ceiling)
        self._apply_affinity(spend)
        self._apply_groups()
        self.placeable = np.minimum(self.copies.sum(axis=1), model.sizes)

    def rules(self, node: int, pods: Sequence[int]) -> ConditionalLimits:
        """Return the ceilings that limit combinations of items in a node's knapsack.

        `pods` has one pod for each item: a victim, or the first pod of a class. A ceiling that involves only
        one item is omitted, because `copies` already enforces it.
        """
        carriers: dict[Ceiling, list[int]] = defaultdict(list)
        counted: dict[Ceiling, list[int]] = defaultdict(list)
        for item, pod in enumerate(pods):
            for ceiling in self._carried.get(pod, ()):
                carriers[ceiling].append(item)
            for ceiling in self._counting.get(pod, ()):
                counted[ceiling].append(item)
        shared = [
            ceiling
            for ceiling, items in carriers.items()
            if counted[ceiling] and len({*items, *counted[ceiling]}) > 1 and ceiling.domain[node] >= 0
        ]
        counts, carries = np.zeros((2, len(pods), len(shared)), dtype=np.int64)
        for rule, ceiling in enumerate(shared):
            counts[counted[ceiling], rule] = 1
            carries[carriers[ceiling], rule] = 1
        spare = [self.spare(ceiling)[ceiling.domain[node]] for ceiling in shared]
        return ConditionalLimits(counts, carries, np.array(spare, dtype=np.int64))

    def spare(self, ceiling: Ceiling) -> Ints:
        """Return how many more counted pods each domain allows, besides those that cannot be evicted.

        The number is negative if a domain is already above the ceiling.
        """
        staying = [pod for pod in ceiling.running if not self.is_victim[pod]]
        _, max_minimum = self._minimum_ranges[ceiling]
        return ceiling.limit + max_minimum - self._by_domain(ceiling, staying)

    def occupancy(self, ceiling: Ceiling) -> Occupancy:
        """Count a ceiling's running pods. This is not stored, because its domains may be all the nodes."""
        return Occupancy(*self._minimum_ranges[ceiling], self._by_domain(ceiling, ceiling.running))

    def _by_domain(self, ceiling: Ceiling, running_pods: list[int]) -> Ints:
        return ceiling.by_domain(self._model.initial_nodes[running_pods])

    def _fitting(self, free: Ints) -> Ints:
        """Return how many pods of each class fit on each node by capacity and static filters alone."""
        model = self._model
        max_size = int(model.sizes.max(initial=1))
        copies: Ints = np.zeros((len(model.classes), len(free)), dtype=np.min_scalar_type(-max_size - 1))
        by_dimension = free.T.copy()
        for cls, (demand, size) in enumerate(zip(model.demand.tolist(), model.sizes.tolist(), strict=True)):
            constraints = hard_constraints(model.cluster, model.classes[cls][0])
            fitting = model.masks[cls] & nodes_with_keys(model.cluster, constraints)
            if size > 1:
                fitting = fitting * size
            for available, amount in zip(by_dimension, demand, strict=True):
                if amount > 0:  # for a single pod, masks are several times faster
                    fitting = (
                        np.minimum(fitting, available // amount)
                        if size > 1
                        else fitting & (available >= amount)
                    )
            if assumed := model.assumed_limits:  # equivalent pods share one array
                distinct = {id(assumed[pod]): assumed[pod] for pod in model.classes[cls]}
                fitting = np.minimum(fitting, sum(distinct.values()))
            copies[cls] = fitting
        return copies

    def _minimum_range(self, ceiling: Ceiling) -> tuple[int, int]:
        """Return a ceiling's `Occupancy.initial_minimum` and `max_minimum`.

        Victims count toward the minimum, because they may be evicted after the last binding. The minimum
        rises most if new pods fill the domains with the lowest counts first.
        """
        # `raising_classes` are the pending classes that count toward the minimum. It is None if the minimum
        # is always 0: for anti-affinity, and for topology spread with fewer domains than minDomains.
        if ceiling.raising_classes is None:
            return 0, 0
        sizes, exists = self._model.sizes[ceiling.raising_classes].tolist(), ceiling.existing_domains
        # A carrier is filtered before it is bound, so it does not count itself.
        max_earlier_pods = sum(sizes) - ceiling.counts_every_carrier  # placed before the last carrier
        if max_earlier_pods < np.count_nonzero(exists) - len(ceiling.running):
            return 0, 0  # some domain stays empty
        running = self._by_domain(ceiling, ceiling.running)[exists]
        # For each k, the minimum is at most the mean count of the k lowest domains if they got all these
        # pods. With counts 0, 1 and 9 and 3 pods, the means are 3, 2 and 4, so the minimum is at most 2.
        totals = list(accumulate(sorted(running.tolist())))
        lowest_mean = min((total + max_earlier_pods) // k for k, total in enumerate(totals, 1))
        max_counts = running  # each domain's count if it got every such pod that it can hold
        for cls, size in zip(ceiling.raising_classes, sizes, strict=True):
            if max_counts.min() >= lowest_mean:
                break
            has_feasible_node = ceiling.by_domain((self.copies[cls] > 0).nonzero()[0])[exists] > 0
            max_counts = max_counts + size * has_feasible_node
        return totals[0], min(lowest_mean, int(max_counts.min()))

    def _apply_ceiling(self, ceiling: Ceiling) -> None:
        """Limit the `copies` of the ceiling's carriers, and record the pods that it involves."""
        classes, counted = self._model.classes, set(ceiling.counted)
        spare, most = self.spare(ceiling), np.iinfo(self.copies.dtype).max
        spare[-1] = most  # the ceiling does not limit the nodes that are in no domain
        min_spare = spare.item(spare.argmin())
        on_nodes = cache(lambda: spare.clip(0, most).astype(self.copies.dtype).take(ceiling.domain))
        for cls in ceiling.carriers:
            if cls in counted and min_spare < len(classes[cls]):  # each pod uses up one of the spare places
                np.minimum(self.copies[cls], on_nodes(), out=self.copies[cls])
            elif min_spare < 0:  # any number fits, unless the domain is above the ceiling already
                self.copies[cls, spare[ceiling.domain] < 0] = 0
            self._carried[classes[cls][0]].append(ceiling)
        counted_victims = [pod for pod in ceiling.running if self.is_victim[pod]]
        for pod in (*(classes[cls][0] for cls in counted), *counted_victims):
            self._counting[pod].append(ceiling)

    def _apply_affinity(self, spend: Callable[[int], None]) -> None:
        """Exclude the nodes on which a class's required affinity cannot be satisfied.

        Unless a pod matches its own terms, it needs a domain that has or may receive a matching pod. A chain
        of affinities can take one pass for each link, so `spend` receives the work and may stop it.
        """
        total = None
        while self.affinities and total != (total := self.copies.sum()):  # a match may lose nodes too
            for _, carriers, matching, domain, is_satisfied in self.affinities:
                spend(1 + (len(carriers) + len(matching)) * len(domain) // _ENTRIES_PER_WORK)
                may_receive_match = np.isin(domain, domain[self.copies[matching].any(axis=0)])
                self.copies[carriers] *= (domain >= 0) & (is_satisfied | may_receive_match)

    def _apply_groups(self) -> None:
        """Exclude the topology domains that cannot hold a pod group's quorum."""
        model = self._model
        for group in groups(model.cluster):
            classes = sorted({model.class_of[pod] for pod in group.pending if pod in model.class_of})
            if not classes:
                continue
            if group.waiting_reason is not None:  # it cannot start at all, for example for lack of members
                self.copies[classes] = 0
            elif group.is_constrained:
                domain_of = joint_domains(model.cluster, group)  # -1 for a node in no domain
                # By domain and class. The extra last row collects the nodes of the domain -1.
                slots = np.zeros((domain_of.max() + 2, len(classes)), dtype=np.int64)
                np.add.at(slots, domain_of, self.copies[classes].T)
                max_members = np.minimum(slots, model.sizes[classes]).sum(axis=1) + len(group.running)
                can_start = (max_members >= group.quorum)[domain_of] & (domain_of >= 0)
                self.copies[classes] *= can_start
