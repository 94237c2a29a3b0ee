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
from functools import cached_property, lru_cache
from itertools import accumulate
from typing import TYPE_CHECKING

import numpy as np

from ...framework.rules.groups import groups
from ...framework.workload.composite_rules import joint_domains
from .affinity import shares_domain
from .knapsack import ConditionalLimits
from .partition import UNLISTED, Partition

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence

    from ...framework.definitions.arrays import Ints
    from .affinity import Affinity
    from .ceilings import Ceiling
    from .model import NodeModel

# The entries of `copies` that are read in the time of one state of a knapsack.
_ENTRIES_PER_WORK = 64
# The number of distinct limits by node that are kept. Those of constraints over zones recur often.
_MAX_CACHED_LIMITS = 1024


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
    minimum_ranges : dict
        For each ceiling, the minimum before any pod is placed, and an upper bound on the minimum at the time
        when the last carrier is bound.
    spare : dict
        By ceiling and then by domain or `UNLISTED`, how many more counted pods are allowed besides those that
        cannot be evicted. The number is negative if a domain is already above the ceiling.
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
        self.minimum_ranges = {ceiling: self._minimum_range(ceiling) for ceiling in ceilings}
        self.spare = {ceiling: self._spare(ceiling) for ceiling in ceilings}
        self._apply_ceilings()
        self._apply_affinity(spend)
        self._apply_groups()
        self.placeable = self.copies.max(axis=1, initial=0).astype(np.int64)
        for cls in np.flatnonzero(self.placeable < model.sizes).tolist():  # no single node holds these
            self.placeable[cls] = min(self.copies[cls].sum(), model.sizes[cls])

    def rules(self, node: int, pods: Ints) -> ConditionalLimits:
        """Return the ceilings that limit combinations of items in a node's knapsack.

        `pods` has one pod for each item: a victim, or the first pod of a class. A ceiling that involves only
        one item is omitted, because `copies` already enforces it.
        """
        carriers: dict[Ceiling, list[int]] = defaultdict(list)
        counted: dict[Ceiling, list[int]] = defaultdict(list)
        for item, pod in enumerate(pods.tolist()):
            for ceiling in self._carried.get(pod, ()):
                carriers[ceiling].append(item)
            for ceiling in self._counting.get(pod, ()):
                counted[ceiling].append(item)
        shared = [
            ceiling
            for ceiling, items in carriers.items()
            if counted[ceiling]
            and len({*items, *counted[ceiling]}) > 1
            and ceiling.partition.domain[node] >= 0
        ]
        counts, carries = np.zeros((2, len(pods), len(shared)), dtype=np.int64)
        spare = np.zeros(len(shared), dtype=np.int64)
        for rule, ceiling in enumerate(shared):
            counts[counted[ceiling], rule] = 1
            carries[carriers[ceiling], rule] = 1
            by_domain = self.spare[ceiling]
            spare[rule] = by_domain.get(ceiling.partition.domain.item(node), by_domain[UNLISTED])
        return ConditionalLimits(counts, carries, spare)

    @cached_property
    def _carried(self) -> dict[int, list[Ceiling]]:
        """The ceilings that each class carries, by its first pod."""
        by_pod = defaultdict(list)
        for ceiling in self.ceilings:
            for cls in ceiling.carriers:
                by_pod[self._model.classes[cls][0]].append(ceiling)
        return by_pod

    @cached_property
    def _counting(self) -> dict[int, list[Ceiling]]:
        """The ceilings that count each running pod, and each class by its first pod."""
        by_pod = defaultdict(list)
        for ceiling in self.ceilings:
            for pod in (*(self._model.classes[cls][0] for cls in ceiling.counted), *ceiling.running):
                by_pod[pod].append(ceiling)
        return by_pod

    def _spare(self, ceiling: Ceiling) -> dict[int, int]:
        _, max_minimum = self.minimum_ranges[ceiling]
        spare = {UNLISTED: ceiling.limit + max_minimum}
        for pod, domain in ceiling.running.items():
            if not self.is_victim[pod]:
                spare[domain] = spare.get(domain, spare[UNLISTED]) - 1
        return spare

    def _fitting(self, free: Ints) -> Ints:
        """Return how many pods of each class fit on each node by capacity and static filters alone."""
        model, sizes = self._model, self._model.sizes.tolist()
        dtype = np.min_scalar_type(-max(sizes, default=1) - 1)
        copies: Ints = np.empty((len(sizes), len(free)), dtype=dtype)
        rows = list(copies)
        for classes, mask in model.static_groups:
            copies[classes] = (mask * sizes[classes[0]]).astype(dtype)
        for available, demand in zip(free.T.copy(), model.demand.T, strict=True):
            classes_by_amount = defaultdict(list)
            for cls in np.flatnonzero(demand > 0).tolist():
                classes_by_amount[demand.item(cls)].append(cls)
            for amount, classes in classes_by_amount.items():
                size = max(sizes[cls] for cls in classes)
                # For a single pod, a comparison is several times faster than a division.
                fitting = np.minimum(available // amount, size) if size > 1 else available >= amount
                fitting = fitting.astype(dtype)
                for cls in classes:
                    np.minimum(rows[cls], fitting, out=rows[cls])
        if assumed := model.assumed_limits:
            for row, pods in zip(rows, model.classes, strict=True):
                distinct = {id(assumed[pod]): assumed[pod] for pod in pods}  # equivalent pods share one array
                row[:] = np.minimum(row, sum(distinct.values()))
        return copies

    def _minimum_range(self, ceiling: Ceiling) -> tuple[int, int]:
        """Return a ceiling's entry of `minimum_ranges`.

        Victims count toward the minimum, because they may be evicted after the last binding. The minimum
        rises most if new pods fill the domains with the lowest counts first.
        """
        # `raising_classes` are the pending classes that count toward the minimum. It is None if the minimum
        # is always 0: for anti-affinity, and for topology spread with fewer domains than minDomains.
        if ceiling.raising_classes is None:
            return 0, 0
        sizes = [len(self._model.classes[cls]) for cls in ceiling.raising_classes]
        # A carrier is filtered before it is bound, so it does not count itself.
        max_earlier_pods = sum(sizes) - ceiling.counts_every_carrier  # placed before the last carrier
        if max_earlier_pods < len(ceiling.partition.nodes) - len(ceiling.running):
            return 0, 0  # some domain stays empty
        running = dict.fromkeys(ceiling.partition.nodes, 0)
        for domain in ceiling.running.values():
            running[domain] += 1
        # For each k, the minimum is at most the mean count of the k lowest domains if they got all these
        # pods. With counts 0, 1 and 9 and 3 pods, the means are 3, 2 and 4, so the minimum is at most 2.
        totals = list(accumulate(sorted(running.values())))
        lowest_mean = min((total + max_earlier_pods) // k for k, total in enumerate(totals, 1))
        if ceiling.highest_minimum is not None:
            lowest_mean = min(lowest_mean, ceiling.highest_minimum)
        max_counts = np.array([*running.values()])  # if each domain got every such pod that it can hold
        reachable = totals[0]
        for cls, size in zip(ceiling.raising_classes, sizes, strict=True):
            if reachable >= lowest_mean:
                break
            max_counts += size * (ceiling.partition.maxima(self.copies[cls]) > 0)
            reachable = max_counts.item(max_counts.argmin())
        return totals[0], min(lowest_mean, reachable)

    def _apply_ceilings(self) -> None:
        """Limit the `copies` of the ceilings' carriers."""
        unlimited = int(np.iinfo(self.copies.dtype).max)

        @lru_cache(_MAX_CACHED_LIMITS)
        def max_carriers(
            partition: Partition, spare: frozenset[tuple[int, int]], *, is_counted: bool
        ) -> Ints:
            if is_counted:  # each pod uses up one of the spare places
                limits = {domain: min(max(places, 0), unlimited) for domain, places in spare}
            else:  # any number fits, unless the domain is above the ceiling already
                limits = {domain: 0 if places < 0 else unlimited for domain, places in spare}
            return partition.on_nodes(limits, outside=unlimited, dtype=self.copies.dtype)

        for ceiling, by_domain in self.spare.items():
            counted, spare, min_spare = (
                set(ceiling.counted),
                frozenset(by_domain.items()),
                min(by_domain.values()),
            )
            for cls in ceiling.carriers:
                if min_spare < (len(self._model.classes[cls]) if cls in counted else 0):
                    row = self.copies[cls]
                    np.minimum(
                        row, max_carriers(ceiling.partition, spare, is_counted=cls in counted), out=row
                    )

    def _apply_affinity(self, spend: Callable[[int], None]) -> None:
        """Exclude the nodes on which a class's required affinity cannot be satisfied.

        Unless a pod matches its own terms, it needs a domain that has or may receive a matching pod. A chain
        of affinities can take one pass for each link, so `spend` receives the work and may stop it.
        """
        total = None
        while self.affinities and total != (
            total := np.count_nonzero(self.copies)
        ):  # a match may lose nodes too
            for _, carriers, matching, domain, is_satisfied in self.affinities:
                spend(1 + (len(carriers) + len(matching)) * len(domain) // _ENTRIES_PER_WORK)
                may_receive_match = shares_domain(domain, np.flatnonzero(self.copies[matching].any(axis=0)))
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
