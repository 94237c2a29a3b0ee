"""Compute an upper bound on the pods of each class that each node can hold.

The bound assumes that all possible victims may be evicted. It accounts for capacity, static filters, required
affinity, pod groups and the ceilings of anti-affinity and topology spread (see `ceilings` for the terms
*ceiling* and *carrier*). It becomes the number of copies of an item in the node's knapsack.
"""

from __future__ import annotations

from collections import defaultdict
from functools import partial
from typing import TYPE_CHECKING, NamedTuple

import numpy as np

from ....framework.definitions import names
from ....framework.rules.affinity import matches_all, required_affinity
from ....framework.rules.groups import groups
from ....framework.rules.spread import hard_constraints, nodes_with_keys
from ....framework.workload.composite_rules import joint_domains
from .knapsack import ConditionalLimits

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ....framework.definitions.arrays import Ints
    from .ceilings import Ceiling
    from .model import NodeModel


class Occupancy(NamedTuple):
    """The running pods that count toward a ceiling, and the range of its minimum over all domains."""

    low: int
    """The minimum count over all domains before any pod is placed."""
    high: int
    """An upper bound on the minimum that the last carrier can see."""
    running: Ints
    """The number of counted running pods in each domain."""
    staying: Ints
    """The number of those that cannot be evicted."""


class Placements:
    """The placement limits of all nodes, valid for every plan that evicts no pod outside `victims`.

    Attributes
    ----------
    capacity : int64[N, D]
        Each node's free capacity without its victims. On an overcommitted node it is raised so that all
        victims can also stay.
    copies : int64[K, N]
        The maximum number of pods of each class on each node.
    placeable : int64[K]
        The maximum number of pods of each class on all nodes together.
    is_victim : bool[P]
        Whether each pod is one of `victims`.
    """

    def __init__(self, model: NodeModel, ceilings: Sequence[Ceiling], victims: Ints) -> None:
        self._model, self.victims = model, victims
        self.is_victim = np.zeros(len(model.initial_nodes), dtype=np.bool_)
        self.is_victim[victims] = True
        released = np.zeros_like(model.free)
        np.add.at(released, model.initial_nodes[victims], model.amounts[victims])
        self.capacity = np.maximum(model.free, 0) + released
        self.copies = self._fitting(np.maximum(model.free + released, 0))
        self.occupancy = {ceiling: self._occupancy(ceiling) for ceiling in ceilings}
        # By pod: the ceilings that it carries, and those that count it. A class is its first pod.
        self._carried: dict[int, list[Ceiling]] = defaultdict(list)
        self._counting: dict[int, list[Ceiling]] = defaultdict(list)
        for ceiling in ceilings:
            self._apply_ceiling(ceiling)
        self._apply_affinity()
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
        occupancy = self.occupancy[ceiling]
        return ceiling.limit + occupancy.high - occupancy.staying

    def _fitting(self, free: Ints) -> Ints:
        """Return how many pods of each class fit on each node by capacity and static filters alone."""
        model = self._model
        copies = np.zeros(model.masks.shape, dtype=np.int64)
        fitting: dict[bytes, Ints] = {}
        for cls, demand in enumerate(model.demand):
            if (key := demand.tobytes()) not in fitting:
                fitting[key] = (free[:, demand > 0] // demand[demand > 0]).min(axis=1, initial=2**31)
            constraints = hard_constraints(model.cluster, model.classes[cls][0])
            has_topology_keys = nodes_with_keys(model.cluster, constraints)
            copies[cls] = np.minimum(fitting[key], model.sizes[cls]) * (model.masks[cls] & has_topology_keys)
        return copies

    def _occupancy(self, ceiling: Ceiling) -> Occupancy:
        """Count a ceiling's running pods, and bound its minimum.

        Victims count toward the minimum, because they may be evicted after the last binding. The minimum
        rises most if new pods fill the domains with the lowest counts first.
        """
        model, pods = self._model, np.array(ceiling.running, dtype=np.int64)
        running = ceiling.by_domain(model.initial_nodes[pods])
        staying = ceiling.by_domain(model.initial_nodes[pods[~self.is_victim[pods]]])
        if ceiling.raising_classes is None:
            return Occupancy(0, 0, running, staying)
        exists = ceiling.existing_domains()
        max_counts = running.copy()
        for cls in ceiling.raising_classes:
            max_counts += model.sizes[cls] * (ceiling.by_domain(np.flatnonzero(self.copies[cls])) > 0)
        # A carrier is filtered before it is bound, so it does not count itself.
        max_earlier_pods = model.sizes[ceiling.raising_classes].sum()
        if ceiling.counts_every_carrier:
            max_earlier_pods -= 1
        # For each k, the minimum is at most the mean of the k lowest domains with all these pods in them.
        sorted_counts = np.sort(running[exists])
        means = (np.cumsum(sorted_counts) + max_earlier_pods) // np.arange(1, len(sorted_counts) + 1)
        high = min(means.min(), max_counts[exists].min())
        return Occupancy(int(sorted_counts[0]), int(high), running, staying)

    def _apply_ceiling(self, ceiling: Ceiling) -> None:
        """Limit the `copies` of the ceiling's carriers, and record the pods that it involves."""
        classes, counted = self._model.classes, set(ceiling.counted)
        spare, inside = self.spare(ceiling)[ceiling.domain], ceiling.domain >= 0
        for cls in ceiling.carriers:
            copies = self.copies[cls]
            allowed = np.clip(spare, 0, copies) if cls in counted else copies * (spare >= 0)
            self.copies[cls] = np.where(inside, allowed, copies)
            self._carried[classes[cls][0]].append(ceiling)
        counted_victims = [pod for pod in ceiling.running if self.is_victim[pod]]
        for pod in (*(classes[cls][0] for cls in counted), *counted_victims):
            self._counting[pod].append(ceiling)

    def _apply_affinity(self) -> None:
        """Exclude the nodes on which a class's required affinity cannot be satisfied.

        Unless a pod matches its own terms, it needs a domain that has or may receive a matching pod.
        """
        model, cluster = self._model, self._model.cluster
        for cls, (pod, *_) in enumerate(model.classes):
            terms = required_affinity(cluster, pod)
            if not (terms and cluster.profile(pod).filters(names.INTER_POD_AFFINITY)):
                continue
            matches = partial(matches_all, cluster, terms)
            classes, running = model.select(terms[0].namespaces, terms[0].selector, matches)
            hosts = (self.copies[classes].sum(axis=0) > 0) | matches(pod)
            hosts[model.initial_nodes[running]] = True
            for term in terms:
                domain = cluster.domains(term.topology_key).ids
                self.copies[cls] *= (domain >= 0) & np.isin(domain, domain[hosts])

    def _apply_groups(self) -> None:
        """Exclude the topology domains that cannot hold a pod group's quorum.

        A group that `waiting_reason`, for example for more members, cannot start anywhere.
        """
        model = self._model
        for group in groups(model.cluster):
            classes = sorted({model.class_of[pod] for pod in group.pending if pod in model.class_of})
            if classes and (group.is_constrained or group.waiting_reason is not None):
                domain = joint_domains(model.cluster, group) + 1  # 0 for a node in no domain
                slots = np.zeros((domain.max() + 1, len(classes)), dtype=np.int64)
                np.add.at(slots, domain, self.copies[classes].T)
                members = np.minimum(slots, model.sizes[classes]).sum(axis=1) + len(group.running)
                can_start = (members >= group.quorum)[domain] & (domain > 0)
                self.copies[classes] *= can_start & (group.waiting_reason is None)
