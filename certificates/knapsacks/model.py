"""The verifier's view of a round: classes of pending pods, possible victims, capacities and tier costs.

Array shapes use K for classes, N for nodes, P for pods and D for capacity dimensions.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from functools import cache
from typing import TYPE_CHECKING, Final

import numpy as np

from ...framework.cycle.runtime import framework_for
from ...framework.rules.budgets import budgets
from ...framework.rules.eviction_limits import never_evict_mask
from ...framework.rules.eviction_units import eviction_units, preemptor_nodes
from ...framework.rules.groups import group_of
from ...framework.rules.preemptor_priority import min_preemptor_priority
from ...framework.rules.queue_preemption import pods_with_queue_class
from ...framework.rules.rights import is_held
from ...framework.rules.spread import hard_constraints, nodes_with_keys
from ...framework.rules.victim_levels import charged_level
from ...models import tiers
from ...models.certificate import NODE_RELAXATION, NODES_WITH_CARDS
from ...outcomes.default_limits import default_limits
from ...outcomes.measures.weights import weights_of
from ...outcomes.rights.obstacles import never_needed_mask
from .capacities import node_dimensions
from .cards import Cards

if TYPE_CHECKING:
    from collections.abc import Callable, Collection, Hashable, Mapping

    from ...framework.definitions.arrays import Bools, Ints
    from ...framework.index.cluster import Cluster
    from ...models.kubernetes.label_selectors import CompiledSelector

EvictionWay = tuple[str, ...]
"""One way to evict a pod, as the names of the *rows* (linear inequalities) that count the eviction.

Each tier is a row, and so is each limit on evictions. A pod has up to two ways, within its
PodDisruptionBudgets (PDBs) and in violation of them:

    ("maxEvictions", "evicted[priority=9,victim=0]", "pdb[default/web]")
    ("maxEvictions", "evicted[priority=9,victim=0]", "maxViolations", "violations[priority=9]")

Under the default limits, both ways also count in the cap of each PDB, such as "disruption[default/web]".
"""

_FREE_OF_CHARGE: Final[EvictionWay] = ()
"""The way that counts in no row."""


class NodeModel:
    """The facts that hold in every admissible plan of a round.

    Attributes
    ----------
    classes : list of list of int
        Equivalent pending pods. The first pod names the class.
    sizes, demand : int64[K], int64[K, D]
        The number of pods in each class, and the demand of one of them.
    static_groups : list of (list of int, bool[N])
        Classes of equal size, and the nodes that pass their static filters and have their spread keys.
    initial_nodes : int64[P]
        The node of each running pod.
    evictable : bool[P]
        The running pods that some pending pod could preempt or, if they are terminating, wait for.
    free, amounts : int64[N, D], int64[P, D]
        Each node's free capacity, and each pod's demand or the amount that its eviction releases.
    n_resources : int
        The number of the first dimensions, which are pod slots and resources.
    cards : Cards
        The shared devices; none before version 7.
    gains : dict
        By maximised tier and then by class, the amount that placing one pod adds to the tier.
    evictions : dict
        The possible victims, grouped by the ways in which they can be evicted.
    limits : dict
        The most evictions that each of the rows `pdb[…]`, `disruption[…]`, `maxEvictions` and
        `maxViolations` allows, by name; never negative.
    assumed_limits : mapping
        See `NodeVerifier.assuming`; otherwise empty.
    """

    def __init__(self, cluster: Cluster, version: int = NODE_RELAXATION) -> None:
        self.cluster, self.version = cluster, version
        self.assumed_limits: Mapping[int, Ints] = {}
        self.initial_nodes = np.array([info.initial_node for info in cluster.pods], dtype=np.int64)
        masks = {pod: framework_for(cluster, pod).static_mask(pod) for pod in cluster.pending}
        self.evictable = _evictable(cluster, masks, self.initial_nodes)
        dimensions = node_dimensions(cluster, self.evictable, version)
        self.free = np.stack([each.free for each in dimensions], axis=1)
        self.amounts = np.stack([each.amount for each in dimensions], axis=1)
        keys = self._class_keys(masks)
        self.cards = cards = Cards(cluster, keys.__getitem__ if version >= NODES_WITH_CARDS else None)
        classes: dict[Hashable, list[int]] = defaultdict(list)
        for pod, key in keys.items():
            classes[key, cards.request_of.item(pod), cards.leader_of.get(pod)].append(pod)
        self.classes = list(classes.values())
        self.n_resources = sum(each.name in ("pods", *cluster.resources) for each in dimensions)
        self.class_of = {pod: cls for cls, pods in enumerate(self.classes) for pod in pods}
        self.sizes = np.array([len(pods) for pods in self.classes], dtype=np.int64)
        self.demand = self.amounts[[pods[0] for pods in self.classes]]
        self.static_groups = self._static_groups(masks)
        self.gains = self._gains()
        self.evictions = self._evictions()
        limits = {f"pdb[{budget.key}]": budget.allowed for budget in budgets(cluster)}
        defaults = default_limits(cluster)
        limits |= {defaults.row_name(index): cap for index, cap in enumerate(defaults.caps)}
        overall = {
            "maxEvictions": cluster.snapshot.limits.evictions,
            "maxViolations": cluster.snapshot.limits.violations,
        }
        self.limits = limits | {name: limit for name, limit in overall.items() if limit is not None}
        # The running pods and the first pod of each class, grouped by labels that no selector tells apart.
        self._by_labels: dict[int, list[int]] = defaultdict(list)
        for pod in (*cluster.bound, *(pods[0] for pods in self.classes)):
            self._by_labels[cluster.pods[pod].label_class].append(pod)

    def select(
        self,
        namespaces: frozenset[str] | None,
        selector: CompiledSelector | None,
        matches: Callable[[int], bool],
    ) -> tuple[list[int], list[int]]:
        """Return the classes and the running pods that a selector selects and that pass `matches`.

        `matches` is called for one pod of each set of pods with equivalent labels.
        """
        labels = () if selector is None else self.cluster.matchers.select(namespaces, selector)
        groups = (self._by_labels[label] for label in labels if label in self._by_labels)
        pods = [pod for group in groups if matches(group[0]) for pod in group]
        classes = [self.class_of[pod] for pod in pods if pod in self.class_of]
        return classes, [pod for pod in pods if pod not in self.class_of]

    def possible_evictions(self, zero_tiers: Collection[str]) -> dict[tuple[EvictionWay, ...], list[int]]:
        """Return the `evictions` without the ways that count in a row whose limit is 0.

        `zero_tiers` names the tiers whose value must be 0. A pod that has no way left is omitted.
        """
        forbidden = {*zero_tiers, *(name for name, limit in self.limits.items() if limit == 0)}
        ways_of = {}
        for ways, pods in self.evictions.items():
            if usable := tuple(way for way in ways if forbidden.isdisjoint(way)):
                ways_of.update(dict.fromkeys(pods, usable))
        # A group that is evicted whole must stay if one of its members must.
        for group in eviction_units(self.cluster):
            if not all(pod in ways_of for pod in group.evicted_together):
                for pod in group.evicted_together:
                    ways_of.pop(pod, None)
        result = defaultdict(list)
        for pod, ways in ways_of.items():
            result[ways].append(pod)
        return result

    def _class_keys(self, masks: dict[int, Bools]) -> dict[int, Hashable]:
        """Return equal keys for the pending pods that no tier, and no constraint but cards, tells apart."""
        cluster, weights = self.cluster, weights_of(self.cluster).of_pod
        keys: dict[int, Hashable] = {}
        numbers: dict[bytes, int] = {}
        distinct = {id(mask): mask for mask in masks.values()}
        mask_numbers = {
            key: numbers.setdefault(mask.tobytes(), len(numbers)) for key, mask in distinct.items()
        }
        for pod, mask in masks.items():
            info, group = cluster.pods[pod], group_of(cluster, pod)
            objective = (
                info.priority,
                weights.get(pod),
                pod in cluster.protected_pods,
                group and group.index,
            )
            keys[pod] = info.certificate_class, objective, self.amounts[pod].tobytes(), mask_numbers[id(mask)]
        return keys

    def _static_groups(self, masks: dict[int, Bools]) -> list[tuple[list[int], Bools]]:
        groups: dict[tuple[int, int, int], tuple[list[int], Bools]] = {}
        for cls, pods in enumerate(self.classes):
            has_keys = nodes_with_keys(self.cluster, hard_constraints(self.cluster, pods[0]))
            key = len(pods), id(masks[pods[0]]), id(has_keys)  # both masks are shared
            if key not in groups:
                groups[key] = [], masks[pods[0]] & has_keys
            groups[key][0].append(cls)
        return list(groups.values())

    def _gains(self) -> dict[str, Counter[int]]:
        cluster, weights = self.cluster, weights_of(self.cluster)
        gains: dict[str, Counter[int]] = defaultdict(
            Counter, {gang.tier: Counter() for gang in weights.gangs}
        )
        for cls, (pod, *_) in enumerate(self.classes):
            priority = cluster.pods[pod].priority
            for tier, gain in (
                (tiers.KEPT, int(pod in cluster.protected_pods)),
                (tiers.weight(priority), weights.of_pod.get(pod, 0)),
                (tiers.scheduled(priority), 1),
            ):
                if gain:
                    gains[tier][cls] = gain
        return dict(gains)

    def _evictions(self) -> dict[tuple[EvictionWay, ...], list[int]]:
        """Group the evictable pods by the ways to evict them; a way lists the rows that it counts in.

        An eviction either uses up the pod's PDBs or counts as a violation. It counts in the tiers of its
        *level*, which is the lowest priority of pending pods that may evict the pod in this way.
        """
        cluster, every_budget, defaults = self.cluster, budgets(self.cluster), default_limits(self.cluster)
        equivalent = defaultdict(list)
        result: dict[tuple[EvictionWay, ...], list[int]] = defaultdict(list)
        for pod in np.flatnonzero(self.evictable).tolist():
            info = cluster.pods[pod]
            rows = tuple(defaults.violable_budgets(pod)), tuple(defaults.caps_of(pod))
            equivalent[info.terminating, info.priority, info.min_priority_to_violate_pdb, rows].append(pod)
        for (terminating, priority, min_priority_to_violate, (charged, caps)), pods in equivalent.items():
            level = charged_level(cluster.levels, priority)
            # A terminating pod leaves anyway. A pod has no level if no priority of the round is above its
            # own, in which case a preemptor can at most wait for it.
            if terminating or level is None:
                result[(_FREE_OF_CHARGE,)] += pods
                continue
            pdbs = (f"pdb[{every_budget[budget].key}]" for budget in charged)
            limits = "maxEvictions", *map(defaults.row_name, caps)
            ways = [(*limits, tiers.evicted(level, priority), *pdbs)]
            violation_level = (
                charged_level(cluster.levels, priority, min_priority_to_violate) if charged else None
            )
            if violation_level is not None:
                violation = ("maxViolations", tiers.violations(violation_level))
                ways.append((*limits, tiers.evicted(violation_level, priority), *violation))
            result[tuple(ways)] += pods
        return result


def _evictable(cluster: Cluster, masks: dict[int, Bools], initial_nodes: Ints) -> Bools:
    """Return which pods some pending pod could preempt or, if they are terminating, wait for.

    `masks` maps each pending pod to the nodes that pass its static filters.
    """
    max_preemptor_priority = np.full(cluster.n_nodes, -(2**40))  # below every priority
    # Equivalent pods share one mask object, so keying by its `id` handles each priority and mask only once.
    preemptors = {
        (cluster.pods[i].priority, id(mask)): mask for i, mask in masks.items() if cluster.pods[i].preempts
    }
    for (priority, _), mask in preemptors.items():
        np.maximum(max_preemptor_priority, priority, out=max_preemptor_priority, where=mask)
    running = np.array(cluster.bound, dtype=np.int64)
    highest = np.zeros(len(cluster.pods), dtype=np.int64)
    highest[running] = max_preemptor_priority[initial_nodes[running]]
    # Only these pods can be preempted from other nodes than their own.
    unit_members = (pod for unit in eviction_units(cluster) for pod in unit.evicted_together)
    highest_on = cache(lambda nodes: max_preemptor_priority[list(nodes)].max())
    for pod in {*pods_with_queue_class(cluster), *unit_members}.intersection(cluster.bound):
        highest[pod] = highest_on(preemptor_nodes(cluster, pod))
    evictable = np.zeros(len(cluster.pods), dtype=np.bool_)
    evictable[running] = highest[running] >= [min_preemptor_priority(cluster, pod) for pod in cluster.bound]
    if is_held(cluster):
        evictable &= ~never_needed_mask(cluster)
    evictable[list(filter(default_limits(cluster).forbids, np.flatnonzero(evictable).tolist()))] = False
    never_evict = never_evict_mask(cluster)
    return evictable if never_evict is None else evictable & ~never_evict
