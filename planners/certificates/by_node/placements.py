"""How many pods of each class each node can take, given the running pods that may leave."""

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
from .knapsack import Rules

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ....framework.definitions.arrays import Ints
    from .ceilings import Ceiling
    from .model import NodeModel


class Occupancy(NamedTuple):
    """A ceiling's minimum lies between `low` and `high`. By domain: its running pods, and those that stay."""

    low: int
    high: int
    running: Ints
    staying: Ints


class Placements:
    """The limits of all nodes, for the plans that evict only `victims`.

    Attributes
    ----------
    capacity : int64[N, D]
        Free capacity once all victims have left. On an overcommitted node, they may all stay too.
    copies : int64[K, N]
    placeable : int64[K]
    is_victim : bool[P]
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
        self._carried: dict[int, list[Ceiling]] = defaultdict(list)
        self._counting: dict[int, list[Ceiling]] = defaultdict(list)  # by victim, or by a class's first pod
        for ceiling in ceilings:
            self._apply_ceiling(ceiling)
        self._apply_affinity()
        self._apply_groups()
        self.placeable = np.minimum(self.copies.sum(axis=1), model.sizes)

    def rules(self, node: int, pods: Sequence[int]) -> Rules:
        """Return the ceilings that `copies` does not settle among some victims and first pods of classes."""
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
            counts[counted[ceiling], rule] = carries[carriers[ceiling], rule] = 1
        spare = [self.spare(ceiling)[ceiling.domain[node]] for ceiling in shared]
        return Rules(counts, carries, np.array(spare, dtype=np.int64))

    def spare(self, ceiling: Ceiling) -> Ints:
        """Return how many counted pods each domain allows besides those that stay; it may be negative."""
        occupancy = self.occupancy[ceiling]
        return ceiling.limit + occupancy.high - occupancy.staying

    def _fitting(self, free: Ints) -> Ints:
        model = self._model
        copies = np.zeros(model.masks.shape, dtype=np.int64)
        fitting: dict[bytes, Ints] = {}
        for cls, demand in enumerate(model.demand):
            if (key := demand.tobytes()) not in fitting:
                fitting[key] = (free[:, demand > 0] // demand[demand > 0]).min(axis=1, initial=2**31)
            keyed = nodes_with_keys(model.cluster, hard_constraints(model.cluster, model.classes[cls][0]))
            copies[cls] = np.minimum(fitting[key], model.sizes[cls]) * (model.masks[cls] & keyed)
        return copies

    def _occupancy(self, ceiling: Ceiling) -> Occupancy:
        """The minimum counts victims, which may leave late. New pods at best fill the lowest domains."""
        model, pods = self._model, np.array(ceiling.running, dtype=np.int64)
        running = ceiling.by_domain(model.initial_nodes[pods])
        staying = ceiling.by_domain(model.initial_nodes[pods[~self.is_victim[pods]]])
        if ceiling.raising is None:
            return Occupancy(0, 0, running, staying)
        exists, reachable = ceiling.by_domain(np.arange(len(ceiling.domain))) > 0, running.copy()
        for cls in ceiling.raising:
            reachable += model.sizes[cls] * (ceiling.by_domain(np.flatnonzero(self.copies[cls])) > 0)
        # A carrier that counts is judged before it is bound.
        earlier = model.sizes[ceiling.raising].sum() - (len(ceiling.counted) == len(ceiling.carriers))
        lowest = np.sort(running[exists])
        level = ((np.cumsum(lowest) + earlier) // np.arange(1, len(lowest) + 1)).min()
        return Occupancy(int(lowest[0]), int(min(level, reachable[exists].min())), running, staying)

    def _apply_ceiling(self, ceiling: Ceiling) -> None:
        classes, counted = self._model.classes, set(ceiling.counted)
        spare, inside = self.spare(ceiling)[ceiling.domain], ceiling.domain >= 0
        for cls in ceiling.carriers:
            copies = self.copies[cls]
            allowed = np.clip(spare, 0, copies) if cls in counted else copies * (spare >= 0)
            self.copies[cls] = np.where(inside, allowed, copies)
            self._carried[classes[cls][0]].append(ceiling)
        for pod in (
            *(classes[cls][0] for cls in counted),
            *(p for p in ceiling.running if self.is_victim[p]),
        ):
            self._counting[pod].append(ceiling)

    def _apply_affinity(self) -> None:
        """A pod that does not match its own terms needs a domain that may hold a pod which does."""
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
        """A pod group needs one domain that holds its quorum."""
        model = self._model
        for group in groups(model.cluster):
            classes = sorted({model.class_of[pod] for pod in group.pending if pod in model.class_of})
            if classes and (group.constrained or group.waits is not None):
                domain = joint_domains(model.cluster, group) + 1
                slots = np.zeros((domain.max() + 1, len(classes)), dtype=np.int64)
                np.add.at(slots, domain, self.copies[classes].T)
                members = np.minimum(slots, model.sizes[classes]).sum(axis=1) + len(group.running)
                self.copies[classes] *= (
                    (members >= group.quorum)[domain] & (domain > 0) & (group.waits is None)
                )
