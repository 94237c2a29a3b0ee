"""The relaxation behind certificates of versions 1, 2 and 5.

Nodes are partitioned into at most `MAX_POOLS` pools, and variables count the placed and evicted pods in each
pool. Every admissible plan satisfies the rows, which are the linear inequalities of a `Program`.

A *victim* is a running pod that some pending pod could preempt. Its eviction is charged to a *level*, the
priority of the pods that it serves (`framework.rules.victim_levels`).

A certificate names the *version* of the rows that it refers to:

1. Every victim needs a preemptor of higher priority.
2. A preemptor may also wait for a terminating pod of any priority, and pods are classified only by the labels
   that selectors read. This is `POOL_RELAXATION_VERSION`.
5. Pools and victims also follow pod groups, for the rows of `group_rows`. Only this version is written.

This shares no code with the solver, so that an error in the solver cannot be in these rows too. Array shapes
use N for nodes, P for pods and D for capacity dimensions.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Final

import numpy as np

from ...framework.cycle.runtime import framework_for
from ...framework.rules.budgets import budgets, budgets_of
from ...framework.rules.composites import composites
from ...framework.rules.eviction_limits import never_evict_mask
from ...framework.rules.eviction_units import eviction_units, preemptor_nodes
from ...framework.rules.groups import Group, groups
from ...framework.rules.preemptor_priority import min_preemptor_priority
from ...framework.rules.spread import hard_constraints
from ...framework.rules.victim_levels import charged_level
from ...framework.workload.composite_rules import joint_domains
from ...models import tiers
from ...models.certificate import POOL_RELAXATION_VERSION, POOLS_WITH_GROUPS
from ...outcomes.default_limits import default_limits
from ...outcomes.measures.weights import weights_of
from ...runtime.checkpoints import with_checkpoints
from ..knapsacks.dimensions import dimensions
from .program import Program, Row

if TYPE_CHECKING:
    from collections.abc import Hashable, Iterable

    from ...framework.definitions.arrays import Bools, Ints
    from ...framework.index.cluster import Cluster

MAX_POOLS: Final = 32


@dataclass(eq=False)
class PendingClass:
    """Equivalent pending pods.

    `limit[n]` is the most of them that node n can take. `variables` maps each pool that can take any to the
    variable that counts those placed in it.
    """

    pods: list[int]
    limit: Ints
    variables: dict[int, int] = field(default_factory=dict)

    @property
    def pod(self) -> int:
        """A representative member."""
        return self.pods[0]


def all_groups(cluster: Cluster) -> list[Group]:
    """Return the PodGroups and the CompositePodGroups, each after its children."""
    return [
        *groups(cluster),
        *(each for root in composites(cluster) for each in root.composites_in_subtree()),
    ]


def _label_classes(cluster: Cluster, version: int) -> list[Hashable]:
    """Return each pod's label class. Version 1 also separates pods by labels that no selector reads."""
    if version == 1:
        return [(info.namespace, frozenset(info.labels.items())) for info in cluster.pods]
    return [info.certificate_label_class for info in cluster.pods]


class Relaxation(Program):
    """Variables, costs, and the rows of capacity, PodDisruptionBudgets and gangs.

    Attributes
    ----------
    free, amounts : int64[N, D], int64[P, D]
        Each node's free capacity, and each pod's demand or the amount that its eviction releases.
    initial_nodes, pools : int64[P], int64[N]
        The node of each running pod, and the pool of each node.
    omits_victims : bool
        Whether this is version 1, and version 2 would have more victims because of terminating pods.
    eviction_variables : dict
        For each possible victim, the variables whose sum counts the evictions of it and its equivalents.
    """

    def __init__(self, cluster: Cluster, version: int = POOL_RELAXATION_VERSION) -> None:
        super().__init__()
        self.cluster = cluster
        self.follows_groups = version == POOLS_WITH_GROUPS
        capacities = dimensions(cluster)
        self.dimensions = [each.name for each in capacities]
        self.free = np.stack([each.free for each in capacities], axis=1)
        self.amounts = np.stack([each.amount for each in capacities], axis=1)
        self.initial_nodes = np.array([info.initial_node for info in cluster.pods], dtype=np.int64)
        self._label_classes = _label_classes(cluster, version)
        self.classes = self._pending_classes()
        victims = self._victims(version)
        is_outdated = version == 1
        self.omits_victims = is_outdated and victims != self._victims(POOL_RELAXATION_VERSION)
        self._limit_classes(victims)
        self.pools = self._pools()
        self.eviction_variables: dict[int, list[int]] = {}
        self._add_placements()
        self._add_evictions(victims)
        self._add_capacity()
        if not self.follows_groups:
            self._add_gangs()

    def placed(
        self, classes: Iterable[PendingClass], pools: Iterable[int] = range(MAX_POOLS), factor: int = 1
    ) -> dict[int, int]:
        """Return the terms that count the placed pods of some classes in some pools, times `factor`."""
        selected_pools = set(pools)
        return {x: factor for cls in classes for pool, x in cls.variables.items() if pool in selected_pools}

    def negated_eviction_terms(self, pods: Iterable[int]) -> dict[int, int]:
        """Return the terms that subtract the number of evictions of some pods and their equivalents."""
        return {x: -1 for pod in pods for x in self.eviction_variables.get(pod, ())}

    def _pending_classes(self) -> list[PendingClass]:
        cluster, weights = self.cluster, weights_of(self.cluster).of_pod
        by_key: dict[Hashable, PendingClass] = {}
        for i in with_checkpoints(cluster.pending):
            mask = framework_for(cluster, i).static_mask(i)
            # `certificate_class` is equal for pods that differ at most in their claims.
            pod_class = cluster.pods[i].certificate_class, self._label_classes[i]
            key = (pod_class, weights.get(i), self.amounts[i].tobytes(), mask.tobytes())
            if key not in by_key:
                by_key[key] = PendingClass([], mask.astype(np.int64))
            by_key[key].pods.append(i)
        return list(by_key.values())

    def _victims(self, version: int) -> list[int]:
        """Return the running pods that some pending pod could preempt."""
        cluster, pods = self.cluster, self.cluster.pods
        never_evict = never_evict_mask(cluster)
        max_preemptor_priority = np.full(cluster.n_nodes, -(2**40))  # below every priority
        for cls in self.classes:
            if pods[cls.pod].preempts:
                np.maximum(
                    max_preemptor_priority,
                    pods[cls.pod].priority,
                    out=max_preemptor_priority,
                    where=cls.limit > 0,
                )

        def needed_priority(v: int) -> int:
            return pods[v].priority + 1 if version == 1 else min_preemptor_priority(cluster, v)

        return [
            v
            for v in with_checkpoints(cluster.bound, 1)
            if (never_evict is None or not never_evict[v]) and not default_limits(cluster).forbids(v)
            if any(max_preemptor_priority[n] >= needed_priority(v) for n in preemptor_nodes(cluster, v))
        ]

    def _limit_classes(self, victims: list[int]) -> None:
        """Lower each class's limit on a node to the number of pods that fit once all victims are evicted.

        The limit is 0 for the members of a pod group that cannot be scheduled in this round.
        """
        max_free = self.free.copy()
        np.add.at(max_free, self.initial_nodes[victims], self.amounts[victims])
        blocked_pods = {
            i for group in groups(self.cluster) if group.waiting_reason is not None for i in group.pending
        }
        for cls in with_checkpoints(self.classes):
            if cls.pod in blocked_pods:
                cls.limit[:] = 0
                continue
            demand = self.amounts[cls.pod]
            fitting = (max_free[:, demand > 0] // demand[demand > 0]).min(axis=1, initial=len(cls.pods))
            cls.limit *= np.maximum(fitting, 0)

    def _pools(self) -> Ints:
        """Return the pool of each node.

        Any partition is valid. Start with one pool, and split the pools by each of `_weighted_partitions`,
        heaviest first. Skip a split that would give more than `MAX_POOLS`.
        """
        n_nodes = self.cluster.n_nodes
        if n_nodes <= MAX_POOLS:
            return np.arange(n_nodes)
        pools = np.zeros(n_nodes, dtype=np.int64)
        for partition, _ in with_checkpoints(self._weighted_partitions().most_common()):
            part_of_node = np.frombuffer(partition, np.int64)
            # Encode each node's pair (part, pool) as one number. The distinct pairs are the refined pools.
            distinct_pairs, refined = np.unique(part_of_node * MAX_POOLS + pools, return_inverse=True)
            if len(distinct_pairs) <= MAX_POOLS:
                pools = refined.astype(np.int64)
        return pools

    def _weighted_partitions(self) -> Counter[bytes]:
        """Return ways to partition the nodes, each with the number of pending pods to which it matters.

        A partition is an int64[N] array with the part of each node, converted to bytes to serve as a key.
        """
        cluster = self.cluster
        weights: Counter[bytes] = Counter()

        def add(part_of_node: Ints | Bools, weight: int) -> None:
            weights[part_of_node.astype(np.int64).tobytes()] += weight

        for cls in with_checkpoints(self.classes):
            add(cls.limit > 0, len(cls.pods))
            for constraint in hard_constraints(cluster, cls.pod):
                add(cluster.domains(constraint.topology_key).ids.astype(np.int64), len(cls.pods))
        for group in all_groups(cluster) if self.follows_groups else ():
            if group.topology_keys and group.pending:
                add(joint_domains(cluster, group), 2 * len(group.pending))
        # By the dimension that runs out first, among the first three: normally pod slots, CPU and memory.
        # This is a coarse form of the next partition, so it has a lower weight.
        total_demand = np.maximum(self.amounts[list(cluster.pending)].sum(axis=0), 1)
        scarcest_dimension = (self.free / total_demand)[:, :3].argmin(axis=1)
        add(scarcest_dimension, len(cluster.pending) // 4)
        # By free capacity: the nodes of one part have the same amount in every dimension.
        _, free_capacity_class = np.unique(self.free, axis=0, return_inverse=True)
        add(free_capacity_class, len(cluster.pending))
        return weights

    def _add_placements(self) -> None:
        """Add a variable for the placed pods of each class in each pool, and its costs."""
        weights = weights_of(self.cluster).of_pod
        for cls in with_checkpoints(self.classes):
            info = self.cluster.pods[cls.pod]
            limits = {
                pool: int(limit) for pool, limit in enumerate(np.bincount(self.pools, cls.limit)) if limit
            }
            variables = self.add_variables(
                f"placed[{info.key}]", max_total=len(cls.pods), uppers=limits.values()
            )
            cls.variables = dict(zip(limits, variables, strict=True))
            # Costs are minimised, so a placed pod has a negative cost in the tiers that are maximised.
            self.costs[tiers.scheduled(info.priority)].update(dict.fromkeys(variables, -1))
            if weight := weights.get(cls.pod):
                self.costs[tiers.weight(info.priority)].update(dict.fromkeys(variables, -weight))

    def _exceedable_budgets(self, victims: list[int]) -> dict[int, list[int]]:
        """Return the indices of each victim's PDBs, omitting PDBs that hold even if all victims leave."""
        cluster, all_budgets = self.cluster, budgets(self.cluster)
        charged = {
            v: [b.index for b in budgets_of(cluster, v) if b.charges(cluster, v)]
            for v in victims
            if not cluster.pods[v].terminating
        }
        victims_by_budget = Counter(b for indices in charged.values() for b in indices)
        return {
            v: [b for b in charged.get(v, ()) if victims_by_budget[b] > all_budgets[b].allowed]
            for v in victims
        }

    def _equivalent_victims(self, victims: list[int], charged: dict[int, list[int]]) -> list[list[int]]:
        """Group the victims that no row or cost can tell apart. `charged` has each victim's PDBs."""
        cluster, pods = self.cluster, self.cluster.pods
        # Victims' labels matter only if pending pods with the same labels have topology constraints, for
        # which `topology_rows` adds rows.
        coupled = {
            self._label_classes[k.pod]
            for k in self.classes
            if pods[k.pod].pod.spec.affinity or hard_constraints(cluster, k.pod)
        }
        equivalent: dict[Hashable, list[int]] = defaultdict(list)
        units = eviction_units(cluster) if self.follows_groups else ()
        unit_of = {v: unit.index for unit in units for v in unit.evicted_together}
        for v in victims:
            info = pods[v]
            cost = (
                info.priority,
                info.min_priority_to_violate_pdb,
                info.terminating,
                unit_of.get(v),
                tuple(default_limits(cluster).caps_of(v)),
                *charged[v],
            )
            labels = self._label_classes[v] if self._label_classes[v] in coupled else None
            equivalent[self.pools[info.initial_node], labels, cost, self.amounts[v].tobytes()].append(v)
        return list(equivalent.values())

    def _add_evictions(self, victims: list[int]) -> None:
        """Add variables for each set of equivalent victims, their costs, and the limits on evictions.

        One variable counts the evictions within the PDBs, and a second counts those that violate them.
        """
        cluster, pods, all_budgets = self.cluster, self.cluster.pods, budgets(self.cluster)
        charged, defaults = self._exceedable_budgets(victims), default_limits(cluster)
        consumption: dict[str, Counter[int]] = defaultdict(Counter)  # the terms of each limit on evictions
        for members in with_checkpoints(self._equivalent_victims(victims, charged)):
            info, size = pods[members[0]], len(members)
            member_budgets = [all_budgets[b] for b in charged[members[0]]]
            # None if no priority of the round is above the victim's, so that it can at most be waited for.
            level = charged_level(cluster.levels, info.priority)
            violation_level = None  # stays None if the victims have no PDB, or no pod may violate it
            if member_budgets:
                violation_level = charged_level(
                    cluster.levels, info.priority, info.min_priority_to_violate_pdb
                )
            max_within_budgets = min((b.allowed for b in member_budgets), default=size)
            uppers = [max_within_budgets] if violation_level is None else [max_within_budgets, size]
            variables = self.add_variables(f"evicted[{info.key}]", max_total=size, uppers=uppers)
            self.eviction_variables.update(dict.fromkeys(members, variables))
            if info.terminating or level is None:  # a preemptor only waits for it, which costs nothing
                continue
            for name in ("maxEvictions", *map(defaults.row_name, defaults.caps_of(members[0]))):
                consumption[name].update(variables)
            within_budgets = variables[0]
            self.costs[tiers.evicted(level, info.priority)][within_budgets] = 1
            for budget in member_budgets:
                consumption[f"pdb[{budget.key}]"][within_budgets] = 1
            if violation_level is not None:
                violating = variables[1]
                self.costs[tiers.violations(violation_level)][violating] = 1
                self.costs[tiers.evicted(violation_level, info.priority)][violating] = 1
                consumption["maxViolations"][violating] = 1
        limits = {
            "maxEvictions": cluster.snapshot.limits.evictions,
            "maxViolations": cluster.snapshot.limits.violations,
        }
        limits |= {f"pdb[{b.key}]": b.allowed for b in all_budgets}
        limits |= {defaults.row_name(index): cap for index, cap in enumerate(defaults.caps)}
        for name, terms in consumption.items():
            if (limit := limits[name]) is not None:
                self.rows[name] = Row(terms, limit)

    def _add_capacity(self) -> None:
        """Add a row for each dimension and pool.

        Each node's free capacity is first rounded down to a multiple of the amounts' greatest common divisor.
        That is valid because a node's usage changes only by such multiples. An overcommitted node counts as
        having 0 free, because a plan may leave it as it is.
        """
        victims = {x: v for v, variables in self.eviction_variables.items() for x in variables}
        for pool in np.unique(self.pools).tolist():
            # Both map a variable to one of the pods that it counts.
            incoming = {cls.variables[pool]: cls.pod for cls in self.classes if pool in cls.variables}
            outgoing = {x: v for x, v in victims.items() if self.pools[self.initial_nodes[v]] == pool}
            # By variable and dimension, the change in the pool's usage: positive for a placed pod, and
            # negative for an evicted one.
            signed = np.concatenate(
                (self.amounts[list(incoming.values())], -self.amounts[list(outgoing.values())])
            )
            for name, amounts, free in zip(
                self.dimensions, signed.T, self.free[self.pools == pool].T, strict=True
            ):
                if (amounts > 0).any():
                    usable = np.maximum(free - free % np.gcd.reduce(amounts), 0)
                    terms = dict(zip((*incoming, *outgoing), amounts.tolist(), strict=True))
                    self.rows[f"capacity[{name},pool={pool}]"] = Row(terms, sum(usable.tolist())).reduced()

    def _add_gangs(self) -> None:
        """Add rows that give each gang that has yet to start either minCount members or no new ones."""
        class_of = {i: cls for cls in self.classes for i in cls.pods}
        # The tier that counts a gang as a whole, if any, by the gang's first member.
        gang_tiers = {gang.members[0]: gang.tier for gang in weights_of(self.cluster).gangs}
        for group in groups(self.cluster):
            members = [i for i in group.pending if i in class_of]
            if members and (needed := (group.min_count or 0) - len(group.running)) > 0:
                [starts] = self.add_variables(f"starts[{group.key}]", max_total=1, uppers=[1])
                placed = self.placed(class_of[i] for i in members)
                # needed · starts <= placed members <= len(members) · starts
                self.rows[f"minCount[{group.key}]"] = Row({starts: needed, **dict.fromkeys(placed, -1)}, 0)
                self.rows[f"members[{group.key}]"] = Row({starts: -len(members), **placed}, 0)
                if members[0] in gang_tiers:
                    self.costs[gang_tiers[members[0]]][starts] = -1
