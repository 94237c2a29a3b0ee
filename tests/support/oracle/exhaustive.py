"""Exhaustive search over the admissible plans of a tiny round: the reference for optimality.

The search is depth first over these steps, and visits each state once:

    bind (class, node)     a pod of the class passes every filter on the node, with any device allocation
                           that its claims could get there (`allotments`)
    mark v                 a running pod starts terminating: it keeps its resources, but no longer counts
                           for topology spread
    leave v                a terminating pod disappears, and now needs a preemptor
    deallocate c           a claim that is unreserved, or reserved for one pending pod, loses its devices

A class is a set of interchangeable pending pods.

A state is a plan if no pod is marked and every victim has a preemptor. A preemptor is bound to the victim's
node after the victim left, has a strictly higher priority, and is allowed to preempt. There are three
special cases:

- A gang member is a preemptor only if the victim left before the gang's first member was bound.
- For a group that is evicted whole, the preemptor may be on the node of any member.
- Priority is ignored if the victim is terminating in the input and is not stuck.

Eviction limits (`models.eviction_limits`) apply directly: protected pods stay, and a branch ends when it has
too many victims. `rights` has the rules of a round that is held to kube-scheduler's preemptions.
The search uses only the framework's state and filters, and `valuation`, which also checks
the rules of pod groups. It uses no encoder and no order search.

Three reductions keep it fast without losing the optimum:

- A pod may leave only if some possible preemptor can fit its node.
- A branch is pruned if placing every remaining pod without further evictions would not beat the best plan.
- Mark and leave are one step for a pod that no spread constraint counts.
"""

from collections import Counter
from dataclasses import dataclass

import numpy as np

from kubestow.framework.cycle.runtime import framework_for
from kubestow.framework.dra.extended import device_backed_resources, nodes_with_allocatable
from kubestow.framework.dra.index import claim_keys
from kubestow.framework.rules.groups import group_of
from kubestow.framework.rules.spread import constraints_of, spread_matches
from kubestow.framework.state.moves import Bind, Deallocate, Leave, Mark
from kubestow.framework.state.state import State
from support.oracle.allotments import AllocationEnumerator
from support.oracle.exhaustive_devices import Devices
from support.oracle.group_valuation import nodes_of_preemptors
from support.oracle.tree_valuation import Trees
from support.oracle.valuation import eviction_level, tiers_of, weight_of

PRESENT, MARKED, NEEDS_PREEMPTOR, PREEMPTED = range(4)
"""The status of a possible victim. The last two mean that it has left."""


@dataclass(frozen=True)
class BestPlan:
    """The best plan: tiers (name -> (sense, value)), steps, devices by claim, and states visited."""

    tiers: dict
    moves: tuple
    allocations: dict
    states: int


def costs(tiers):
    """The vector to compare by: lexicographically smaller is better."""
    return tuple(-value if sense == "max" else value for sense, value in tiers.values())


def best_plan(cluster, prefer="none", *, by_class=True):
    """Search all admissible plans of a round.

    `prefer` adds a last tier. If `by_class` is false, equivalent pods are not treated as interchangeable.
    """
    search = _PlanSearch(cluster, prefer, by_class)
    search.visit()
    return BestPlan(search.best_tiers, search.best_moves, search.best_allocations, len(search.seen))


def all_tiers(cluster):
    """Return the tiers of every admissible plan of a round."""
    search = _Enumeration(cluster)
    search.visit()
    return search.plans


def _leaves_by_itself(cluster, victim):
    """Whether a pod is terminating, at most five minutes late, on a node that is ready and reachable."""
    info = cluster.pods[victim]
    if not info.terminating:
        return False
    node = cluster.nodes[info.initial_node]
    ready = {item.type: item.status for item in node.status.conditions}.get("Ready", "True")
    taints = {taint.key for taint in node.spec.taints}
    down = taints & {"node.kubernetes.io/unreachable", "node.kubernetes.io/not-ready"}
    seconds_late = (cluster.snapshot.now - info.pod.metadata.deletion_timestamp).total_seconds()
    return ready == "True" and not down and seconds_late <= 300


class _PlanSearch:
    """The depth-first search. Each step changes the attributes, calls `visit`, and undoes its changes."""

    def __init__(self, cluster, prefer, by_class):
        self.cluster = cluster
        self.prefer = prefer

        # The current branch.
        self.state = State.initial(cluster)
        self.moves = []
        self.placed = {}  # the node of each newly bound pod
        self.allocations = {}  # the new allocations, by claim key

        self.devices = Devices(cluster, self.state)
        self.enumerator = AllocationEnumerator(cluster)
        self.seen = set()
        self.feasible_nodes_cache = {}
        self.allotments_cache = {}

        # By running pod v.
        self.leaving_by_themselves = {v for v in cluster.bound if _leaves_by_itself(cluster, v)}
        self.preemptor_nodes = {v: nodes_of_preemptors(cluster, v) for v in cluster.bound}

        # By class c.
        self.classes = self._classes(by_class)
        self.gang_of_class = [self._gang(pods[0]) for pods in self.classes]
        self.n_pending = [len(pods) for pods in self.classes]
        self.n_placed_on_node = [[0] * cluster.n_nodes for _ in self.classes]
        self.reachable_nodes = self._reachable_nodes()

        # By position k in `victims`, the running pods that some plan might evict.
        self.victims = [v for v in cluster.bound if self._has_preemptor(v) and not self._is_protected(v)]
        self.status = [PRESENT] * len(self.victims)
        # The gangs that already had a bound member when the victim left. They cannot be its preemptor.
        self.gangs_started_before = [frozenset()] * len(self.victims)
        self.needs_separate_mark = [self._counts_for_spread(v) for v in self.victims]
        self.eviction_levels = [eviction_level(cluster, v) for v in self.victims]

        # The best plan so far, which at first is to do nothing.
        self.best_tiers = tiers_of(cluster, {}, (), prefer)
        self.best_costs = costs(self.best_tiers)
        self.best_moves, self.best_allocations = (), {}
        self.tier_names = list(self.best_tiers)

    # -- facts about the round --

    def _classes(self, by_class):
        """Return the pods of each class. Without `by_class`, each pod is a class of its own."""
        pods_by_key = {}
        for i in self.cluster.pending:
            if not self._waits_for_group(i):
                key = self._equivalence_key(i) if by_class else i
                pods_by_key.setdefault(key, []).append(i)
        return list(pods_by_key.values())

    def _equivalence_key(self, i):
        """Return a key that is equal for interchangeable pods."""
        # Test rounds that weigh pods by an annotation call it "worth".
        weight = self.cluster.pods[i].pod.metadata.annotations.get("worth")
        return self.devices.equivalence_key(i), weight

    def _reachable_nodes(self):
        """Return, for each class, a mask of the nodes that it fits once all possible victims are gone."""
        cluster = self.cluster
        masks = [framework_for(cluster, pods[0]).static_mask(pods[0]) for pods in self.classes]
        free_capacity = cluster.allocatable - self.state.requested
        for v in cluster.bound:
            info = cluster.pods[v]
            if any(
                mask[n] and self._may_preempt(pods[0], v)
                for pods, mask in zip(self.classes, masks, strict=True)
                for n in self.preemptor_nodes[v]
            ):
                free_capacity[:, info.initial_node] += cluster.usage[v]
        reachable = []
        for pods, mask in zip(self.classes, masks, strict=True):
            request = np.array(self._filtered_request(pods[0])).reshape(-1, 1)
            fits = (request <= free_capacity) | (request == 0)
            for name in device_backed_resources(cluster, pods[0]):
                # On nodes that lack this extended resource, devices may provide it.
                fits[cluster.resource_index[name]] |= ~nodes_with_allocatable(cluster, name)
            reachable.append(mask & fits.all(axis=0))
        return reachable

    def _filtered_request(self, pod):
        """Return the part of a pod's request that its profile's resource filter checks."""
        cluster, profile = self.cluster, self.cluster.profile(pod)
        if "NodeResourcesFit" not in profile.points["filter"]:
            return [0] * len(cluster.resources)
        args = profile.args("NodeResourcesFit")
        ignored = {
            name
            for name in cluster.resources
            if name in args.ignored_resources or name.split("/")[0] in args.ignored_resource_groups
        }
        amounts = zip(cluster.resources, cluster.pods[pod].request, strict=True)
        # Only extended resources, whose names have a slash, can be ignored.
        return [0 if name in ignored and "/" in name else amount for name, amount in amounts]

    def _waits_for_group(self, pod):
        """Whether a pod's group is incomplete or invalid, so that no plan can schedule the pod."""
        group = group_of(self.cluster, pod)
        return group is not None and group.waiting_reason is not None

    def _gang(self, pod):
        """Return a pod's all-or-nothing unit: its gang, or the topmost gang of its tree."""
        group = group_of(self.cluster, pod)
        if group is None:
            return None
        topmost = Trees(self.cluster.snapshot).topmost_gang(group.key)
        return topmost or (group.index if group.min_count is not None else None)

    def _may_preempt(self, pod, victim):
        preemptor = self.cluster.pods[pod]
        outranks = preemptor.priority > self.cluster.pods[victim].priority
        return (
            preemptor.preempts
            and (outranks or victim in self.leaving_by_themselves)
            and self._queues_allow(pod, victim)
        )

    def _queues_allow(self, pod, victim):
        """Whether the policies of a queueing system, such as Kueue, let a pod preempt a victim.

        A victim in a `victim_class` needs a preemptor that lists this class. Any other victim must be
        below the preemptor's `evicts_below`, if it has one.
        """
        queueing, target = self.cluster.pods[pod].pod.spec.queueing, self.cluster.pods[victim]
        if target.terminating:
            return True
        if target.pod.spec.queueing and target.pod.spec.queueing.victim_class:
            return queueing is not None and target.pod.spec.queueing.victim_class in queueing.preempts
        return queueing is None or target.priority < queueing.evicts_below

    def _has_preemptor(self, victim, started_gangs=frozenset()):
        """Whether a pending pod could be a victim's preemptor; members of `started_gangs` cannot."""
        return any(
            self.n_pending[c] > 0
            and any(self.reachable_nodes[c][n] for n in self.preemptor_nodes[victim])
            and self._may_preempt(pods[0], victim)
            and self.gang_of_class[c] not in started_gangs
            for c, pods in enumerate(self.classes)
        )

    def _is_protected(self, victim):
        """Whether an eviction limit protects a pod. Pods that are already terminating are not protected."""
        info, limits = self.cluster.pods[victim], self.cluster.snapshot.limits
        matches_selector = any(pods.matches(info.namespace, info.labels) for pods in limits.never)
        return matches_selector and not info.terminating

    def _exceeds_eviction_limit(self):
        """Whether more pods have been marked or removed than the eviction limit allows."""
        limit = self.cluster.snapshot.limits.evictions
        pods = self.cluster.pods
        evicted = sum(
            status != PRESENT and not pods[v].terminating
            for v, status in zip(self.victims, self.status, strict=True)
        )
        return limit is not None and evicted > limit

    def _gangs_with_bound_member(self):
        """Return the gangs that have started: those of which this branch has bound a member."""
        bound = (
            g
            for g, pods, remaining in zip(self.gang_of_class, self.classes, self.n_pending, strict=True)
            if remaining < len(pods)
        )
        return frozenset(g for g in bound if g is not None)

    def _counts_for_spread(self, victim):
        """Whether a spread constraint of some pending pod counts this victim."""
        return any(
            spread_matches(self.cluster, constraint, pods[0], victim)
            for pods in self.classes
            for constraint in constraints_of(self.cluster, pods[0])
        )

    # -- the search --

    def visit(self):
        """Visit this state and all its successors."""
        state_key = (
            tuple(map(tuple, self.n_placed_on_node)),
            tuple(self.status),
            tuple(self.gangs_started_before),
            self._volumes_and_devices(),
        )
        if state_key in self.seen:
            return
        self.seen.add(state_key)
        if self._exceeds_eviction_limit() or self._has_stranded_victim() or not self._can_improve():
            return
        if MARKED not in self.status and NEEDS_PREEMPTOR not in self.status:
            self._record_plan()
        for c, pods in enumerate(self.classes):
            if self.n_pending[c]:
                pod = pods[-self.n_pending[c]]  # the first that is not placed yet
                for n in self._feasible_nodes(c, pod):
                    for new_allocations in self._allotments(pod, n):
                        self._bind(c, pod, n, new_allocations)
        started = self._gangs_with_bound_member()
        for k, v in enumerate(self.victims):
            if self.status[k] in (PRESENT, MARKED) and self._has_preemptor(v, started):
                self._advance_victim(k, v)
        for claim in self.devices.idle_claims(self.state):
            self._deallocate(claim)

    def _volumes_and_devices(self):
        """Return the current volume bindings and device allocations as a hashable value."""
        return self.devices.state_key(self.state, self.placed, self.allocations)

    def _feasible_nodes(self, c, pod):
        """Return the nodes on which a pod passes every filter in the current state."""
        # Filters do not distinguish the two statuses of a victim that has left.
        statuses = tuple(NEEDS_PREEMPTOR if status == PREEMPTED else status for status in self.status)
        key = (c, tuple(map(tuple, self.n_placed_on_node)), statuses, self._volumes_and_devices())
        if key not in self.feasible_nodes_cache:
            check = framework_for(self.cluster, pod).filter_node
            nodes = range(self.cluster.n_nodes)
            self.feasible_nodes_cache[key] = [n for n in nodes if check(self.state, pod, n).ok]
        return self.feasible_nodes_cache[key]

    def _allotments(self, pod, n):
        """Return the possible device allocations of a pod on a node, cached by the devices in use."""
        key = (pod, n, self.devices.allocated_devices(self.state))
        if key not in self.allotments_cache:
            self.allotments_cache[key] = self.enumerator.allotments(self.state, pod, n)
        return self.allotments_cache[key]

    def _bind(self, c, pod, n, new_allocations):
        """Bind a pod of class c to node n, where it becomes the preemptor of every victim that it can."""
        saved_status = list(self.status)
        self.state.place(pod, n, new_allocations)
        self.n_pending[c] -= 1
        self.n_placed_on_node[c][n] += 1
        self.placed[pod] = n
        self.allocations |= new_allocations
        self.moves.append(Bind(pod, n))
        for k, v in enumerate(self.victims):
            if (
                self.status[k] == NEEDS_PREEMPTOR
                and n in self.preemptor_nodes[v]
                and self._may_preempt(pod, v)
                and self.gang_of_class[c] not in self.gangs_started_before[k]
            ):
                self.status[k] = PREEMPTED
        self.visit()
        self.status = saved_status
        self.moves.pop()
        del self.placed[pod]
        for key in new_allocations:
            del self.allocations[key]
        self.n_placed_on_node[c][n] -= 1
        self.n_pending[c] += 1
        self.state.take_back(pod)

    def _advance_victim(self, k, v):
        """Mark a victim or let it leave. Do both at once if no spread constraint counts it."""
        status, started = self.status[k], self.gangs_started_before[k]
        n_moves, before = len(self.moves), self.state
        self.state = before.copy()
        terminating = bool(self.state.terminating[v])
        if not terminating:
            self.state.mark_terminating(v)
            self.moves.append(Mark(v))
        if terminating or not self.needs_separate_mark[k]:
            self.state.remove(v)
            self.moves.append(Leave(v))
            self.status[k], self.gangs_started_before[k] = NEEDS_PREEMPTOR, self._gangs_with_bound_member()
        else:
            self.status[k] = MARKED
        self.visit()
        del self.moves[n_moves:]
        self.state = before
        self.status[k], self.gangs_started_before[k] = status, started

    def _deallocate(self, claim):
        before = self.state
        self.state = before.copy()
        self.state.deallocate(claim)
        self.moves.append(Deallocate(claim_keys(self.cluster).index(claim)))
        self.visit()
        self.moves.pop()
        self.state = before

    # -- pruning and objective values --

    def _has_stranded_victim(self):
        """Whether a victim is leaving or has left, but no pending pod can become its preemptor."""
        for k, v in enumerate(self.victims):
            if self.status[k] == MARKED:
                started_gangs = self._gangs_with_bound_member()
            elif self.status[k] == NEEDS_PREEMPTOR:
                started_gangs = self.gangs_started_before[k]
            else:
                continue
            if not self._has_preemptor(v, started_gangs):
                return True
        return False

    def _can_improve(self):
        """Whether placing all remaining pods without another eviction would beat the best plan."""
        pods = self.cluster.pods
        max_placed = Counter(pods[i].priority for i in self.placed)
        for c, members in enumerate(self.classes):
            if self.reachable_nodes[c].any():
                max_placed[pods[members[0]].priority] += self.n_pending[c]
        min_evicted = Counter(
            (self.eviction_levels[k], pods[v].priority)
            for k, v in enumerate(self.victims)
            if self.status[k] != PRESENT and not pods[v].terminating
        )
        # A lower bound on the cost of each tier. Tiers that are left out have the bound 0.
        optimistic = {f"scheduled[priority={level}]": -count for level, count in max_placed.items()}
        optimistic |= {
            f"evicted[priority={level},victim={priority}]": count
            for (level, priority), count in min_evicted.items()
        }
        if self.cluster.snapshot.weight_by:
            placeable = [
                i for c, members in enumerate(self.classes) if self.reachable_nodes[c].any() for i in members
            ]
            optimistic |= {
                f"weight[priority={p}]": -weight_of(self.cluster, placeable, p) for p in self.cluster.levels
            }
        # The final score is unknown, so assume that it is very high.
        optimistic["scores"] = -(10**9)
        return tuple(optimistic.get(name, 0) for name in self.tier_names) < self.best_costs

    def _evicted(self):
        return {v for k, v in enumerate(self.victims) if self.status[k] == PREEMPTED}

    def _tiers(self):
        """Return the tiers of the current plan, or None if it breaks a guard or a rule of a pod group."""
        return tiers_of(self.cluster, self.placed, self._evicted(), self.prefer, self.allocations)

    def _record_plan(self):
        tiers = self._tiers()
        if tiers is not None and costs(tiers) < self.best_costs:
            self.best_tiers, self.best_costs = tiers, costs(tiers)
            self.best_moves, self.best_allocations = tuple(self.moves), dict(self.allocations)


class _Enumeration(_PlanSearch):
    """A search that collects every admissible plan instead of pruning by cost."""

    def __init__(self, cluster):
        super().__init__(cluster, "none", by_class=True)
        self.plans = [self.best_tiers]

    def _can_improve(self):
        return True

    def _record_plan(self):
        if (tiers := self._tiers()) is not None:
            self.plans.append(tiers)
