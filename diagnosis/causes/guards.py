"""Find the rule without which a pod would preempt: a guarded PDB (KEP-4664), or a limit on evictions."""

from __future__ import annotations

from collections import Counter, defaultdict
from typing import TYPE_CHECKING, Final

import numpy as np

from ...framework.cycle.pdb_tracker import PdbTracker
from ...framework.cycle.reprieve_order import lowest_guard, protected
from ...framework.cycle.runtime import framework_for
from ...framework.definitions.rights import FOR_DEVICE
from ...framework.rules.budgets import budgets, charged_budgets
from ...framework.rules.eviction_budgets import eviction_budgets
from ...framework.rules.groups import group_of
from ...framework.rules.rights import is_held, reach_of
from ...models.pending import NoPreemption
from ...outcomes.default_limits import default_limits, may_do_harm
from .facts import fact
from .gangs import may_start

if TYPE_CHECKING:
    from collections.abc import Mapping

    from ...framework.definitions.arrays import Bools, Ints
    from ...framework.state.state import State
    from ...models.pending import Fact
    from .facts import RootCause

_PREEMPTION_MAY_HELP: Final = ("capacity", "pinned", "constraint", "gang")
# Each priority takes a pass over the running pods, and each group one over its members.
_MAX_PRIORITIES: Final = 10
_MAX_GROUPS: Final = 10


class Guards:
    """The guards in the last state of a round, whose evictions have used up part of the PDBs."""

    def __init__(self, state: State) -> None:
        cluster = state.cluster
        self._state, self._tracker = state, PdbTracker(cluster)
        alive = [j for j in cluster.bound if not cluster.pods[j].terminating]
        victims = {j for j in alive if state.node_of[j] < 0 or state.terminating[j]}
        self._running = [j for j in alive if j not in victims]
        self._evicted = victims
        self._allowed: dict[frozenset[int], frozenset[int]] = {}
        self._tracker.charge(victims)
        self._tracker.count_evictions(sorted(victims))
        self._by_priority: dict[tuple[int, int], frozenset[int]] = {}
        self._guarded_by_priority: dict[int, tuple[frozenset[int], Ints, Ints]] = {}
        self._groups: set[int] = set()
        self._states: dict[frozenset[int], State] = {}

    def against(self, i: int) -> NoPreemption | None:
        """Return the guarded pods, if pod i fits once they leave too, and not otherwise."""
        cluster = self._state.cluster
        info = cluster.pods[i]
        if info.pod.spec.preemption_policy == "Never" or info.pod.spec.queueing:
            return None
        if not self._may_examine(info.priority):
            return None
        victims = self._victims(info.priority, info.priority)
        with_guarded, guarded, their_nodes = self._guarded(info.priority)
        kept = guarded[self._nodes(with_guarded, i)[their_nodes]].tolist() if len(guarded) else []
        if not kept or not self._tracker.within_limits(kept[:1]) or self._nodes(victims, i).any():
            return None
        charged = {b for j in kept for b in self._tracker.budgets_to_charge(j)}
        return NoPreemption(
            reason="guarded",
            priority=info.priority,
            victims=tuple(cluster.pods[j].key for j in kept),
            budgets=tuple(budgets(cluster)[b].key for b in sorted(charged)),
            guard=lowest_guard(cluster, kept),
        )

    def limit_against(self, i: int, *, lacks_devices: bool) -> Fact | None:
        """Return the user's limit that keeps pod i from a preemption after which it would fit."""
        cluster, limits = self._state.cluster, self._tracker.limits
        info = cluster.pods[i]
        if limits is None or not info.preempts or not self._may_examine(info.priority):
            return None
        victims = self._victims(info.priority, info.priority)
        if not victims or not (nodes := self._nodes(victims, i)).any():
            return None
        if is_held(cluster) and (right := reach_of(cluster, i).right or (lacks_devices and FOR_DEVICE)):
            return fact("extra-right", right=right.name)
        if limits.evictions is not None and limits.evictions <= 0:
            return fact("eviction-limit", count=cluster.snapshot.limits.evictions or 0)
        if limits.violations is None or limits.violations > 0:
            return None
        exhausted = {j: [b for b in charged_budgets(cluster, j) if limits.remaining[b] <= 0] for j in victims}
        if self._nodes(frozenset(j for j in victims if not exhausted[j]), i).any():
            return None
        blocking = {b for j in victims if nodes[cluster.pods[j].initial_node] for b in exhausted[j]}
        keys = (budgets(cluster)[b].key for b in sorted(blocking))
        return (
            fact("violation-limit", *keys, count=cluster.snapshot.limits.violations or 0)
            if blocking
            else None
        )

    def default_limit_against(self, i: int) -> Fact | None:
        """Return the PDBs or protected pods without which pod i would fit by a preemption."""
        cluster = self._state.cluster
        info, limits = cluster.pods[i], default_limits(cluster)
        if not info.preempts or not self._may_examine(info.priority):
            return None
        victims = self._victims(info.priority, info.priority)
        allowed = self._within_default_limits(victims)
        if (
            allowed == victims
            or not (nodes := self._nodes(victims, i)).any()
            or self._nodes(allowed, i).any()
        ):
            return None
        spared = [j for j in sorted(victims - allowed) if nodes[cluster.pods[j].initial_node]]
        spared = spared or sorted(victims - allowed)
        protected_pods = [j for j in spared if limits.protects(j)]
        # Blame the PDBs unless the pod needs the place of a protected pod in any case.
        if protected_pods and not self._nodes(victims.difference(protected_pods), i).any():
            return fact("protected-pod", *(cluster.pods[j].key for j in protected_pods))
        caps = {cap for j in spared if not limits.protects(j) for cap in limits.caps_of(j)}
        return fact("default-limit", *(eviction_budgets(cluster)[cap].key for cap in sorted(caps)))

    def _within_default_limits(self, victims: frozenset[int]) -> frozenset[int]:
        """Return the victims that one more preemption may have. On each node, the largest go first."""
        if victims not in self._allowed:
            cluster = self._state.cluster
            limits, allowed = default_limits(cluster), []
            spent = Counter(cap for j in self._evicted for cap in limits.caps_of(j))
            on_node: Counter[tuple[int, int]] = Counter()
            for j in sorted(victims, key=lambda j: (cluster.pods[j].usage, j), reverse=True):
                caps, node = limits.caps_of(j), cluster.pods[j].initial_node
                if not limits.protects(j) and all(spent[b] + on_node[node, b] < limits.caps[b] for b in caps):
                    allowed.append(j)
                    on_node.update((node, b) for b in caps)
            self._allowed[victims] = frozenset(allowed)
        return self._allowed[victims]

    def _may_examine(self, priority: int) -> bool:
        return len({priority, *(each for each, _ in self._by_priority)}) <= _MAX_PRIORITIES

    def _guarded(self, priority: int) -> tuple[frozenset[int], Ints, Ints]:
        """Return a priority's victims if it passed all guards, the guarded ones of those, and their nodes."""
        if priority not in self._guarded_by_priority:
            victims = self._victims(priority, priority)
            guarded = sorted(self._victims(priority, np.iinfo(np.int32).max) - victims)
            pods = np.array(guarded, dtype=np.int64)
            nodes = self._state.node_of[pods].astype(np.int64)
            self._guarded_by_priority[priority] = victims.union(guarded), pods, nodes
        return self._guarded_by_priority[priority]

    def _victims(self, priority: int, guard: int) -> frozenset[int]:
        """Return the running pods below a priority that a preemptor may evict, if it passes a guard."""
        if (priority, guard) not in self._by_priority:
            cluster = self._state.cluster
            lower = [j for j in self._running if cluster.pods[j].priority < priority]
            lower.sort(key=lambda j: -cluster.pods[j].priority)
            kept = protected(cluster, self._state, lower, guard, self._tracker)
            self._by_priority[priority, guard] = frozenset(lower) - kept
        return self._by_priority[priority, guard]

    def _nodes(self, victims: frozenset[int], i: int) -> Bools:
        """Return the nodes that take pod i once some pods have left; none unless its group can start."""
        if victims not in self._states:
            self._states[victims] = self._state.copy()
            for j in victims:
                self._states[victims].remove(j)
        state, cluster = self._states[victims], self._state.cluster
        nodes = np.zeros(cluster.n_nodes, dtype=np.bool_)
        nodes[framework_for(cluster, i).bindable(state, i)] = True
        if not nodes.any() or (group := group_of(cluster, i)) is None:
            return nodes
        if len(self._groups) < _MAX_GROUPS:
            self._groups.add(group.index)
        return nodes & (group.index in self._groups and may_start(state, i, nodes))


def guard_causes(
    state: State, causes: Mapping[int, RootCause], *, is_optimal: bool = False
) -> dict[int, RootCause]:
    """Return a new cause for the pods that only a guard or a limit keeps from preempting.

    The default limits restrict only a plan that `is_optimal`.
    """
    cluster, classes = state.cluster, defaultdict(list)
    has_guards = lowest_guard(cluster, cluster.bound) is not None
    # Without any evictions, the question is what fits as it is.
    has_limits = cluster.snapshot.limits.has_user_limits and cluster.snapshot.limits.evictions != 0
    has_defaults = is_optimal and may_do_harm(cluster)
    if not (has_guards or has_limits or has_defaults):
        return {}
    for i, cause in causes.items():
        if cause.kind in _PREEMPTION_MAY_HELP:
            classes[cluster.pods[i].cls_ignoring_claims, id(cause)].append(i)
    guards, guarded = Guards(state), dict[int, "RootCause"]()
    for pods in sorted(classes.values(), key=len, reverse=True):
        cause, rule = causes[pods[0]], None
        if has_guards and (obstacle := guards.against(pods[0])):
            rule = fact("guarded", *obstacle.budgets, priority=obstacle.guard or 0)
        elif has_limits:
            rule = guards.limit_against(pods[0], lacks_devices=cause.fact.rule == "devices")
        if has_defaults and not rule:
            rule = guards.default_limit_against(pods[0])
        if rule:
            guarded |= dict.fromkeys(pods, cause._replace(fact=rule))
    return guarded
