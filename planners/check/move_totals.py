"""Recount the summary and the tiers of a plan of moves from its replayed steps."""

from __future__ import annotations

from collections import Counter
from functools import cached_property
from itertools import compress, pairwise
from typing import TYPE_CHECKING

import numpy as np

from ...framework.state.state import State
from ...models import tiers
from ...models.plan_model import FormerRule
from ...outcomes.apply import new_allocations
from ...outcomes.measures.preferences import PREFERENCE_VALUES, occupied_nodes, occupying_pods
from ...outcomes.measures.replicas import doubled_replicas
from ...outcomes.measures.skew import total_excess
from ...outcomes.measures.soft_tiers import SOFT_MEASURES, FinalState
from ...outcomes.moves.ready_replicas import ReadyReplicas
from ..moves.move_answers import move_cluster_for_steps
from ..moves.replay import replay
from .answers import Finding
from .recounted import compared

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator

    from ...models.results.consolidation import ConsolidationPlan
    from ...models.results.rebalance import Rebalance, Rebalancing
    from ...models.snapshot import Snapshot


class ReplayedMoves:
    """A plan's steps and their final state. Raises `ReplayFailure` if a step is invalid.

    Attributes
    ----------
    placed : dict
        The final node of each replacement and newly scheduled pod.
    """

    def __init__(self, snapshot: Snapshot, plan: Rebalancing | ConsolidationPlan, *, admit: bool) -> None:
        move_cluster = move_cluster_for_steps(snapshot, plan.steps)
        self.end = replay(move_cluster, plan.steps, admit=admit)
        self.cluster = cluster = move_cluster.cluster
        self.start = State.initial(cluster)
        self.placed = {
            cluster.pod_index[step.bind]: cluster.node_index[step.node]
            for step in plan.steps
            if step.bind and step.node
        }
        self._plan = plan
        self._original = move_cluster.original_by_replacement
        self.moved = [self._original[i] for i in self.placed if i in self._original]

    @cached_property
    def pending(self) -> list[int]:
        """The pending pods of the input."""
        return [i for i in self.cluster.pending if i not in self._original]

    def n_outages(self, moved: Iterable[str]) -> int:
        """Count the pods among these that are the only ready replica of their workload."""
        pods = [self.cluster.pod_index[key] for key in moved if key in self.cluster.pod_index]
        return len(ReadyReplicas(self.cluster, {i: i for i in pods}).only_replicas)

    def empty_nodes(self, state: State) -> set[str]:
        """Return the nodes that no pod keeps in use."""
        occupied = occupied_nodes(self.cluster, state, np.flatnonzero(state.node_of >= 0))
        return set(compress(self.cluster.node_names, ~occupied))

    def check_summary(self) -> Iterator[Finding]:
        """Compare the plan's moves, bindings and batches with its steps."""
        pods, names, plan = self.cluster.pods, self.cluster.node_names, self._plan
        moves, bindings = [], []
        for i, node in self.placed.items():
            if i in self._original:
                old = pods[self._original[i]]
                moves.append((old.key, names[old.initial_node], pods[i].key, names[node]))
            else:
                bindings.append((pods[i].key, names[node]))
        stated = sorted((move.pod, move.source, move.replacement, move.target) for move in plan.moves)
        are_same = stated == sorted(moves) and not any(move.waits for move in plan.moves)
        yield Finding("moves match the steps", are_same, "derived from the steps")
        are_same = sorted((item.pod, item.node) for item in plan.bindings) == sorted(bindings)
        yield Finding("bindings match the steps", are_same, "derived from the steps")
        evicts = [False, *(bool(step.mark or step.leave) for step in plan.steps)]
        yield compared("batches", plan.batches, sum(now and not before for before, now in pairwise(evicts)))

    def measure(self, name: str) -> int | None:
        """Return the value of a tier; None if it needs more than the steps and the input."""
        cluster, end, placed = self.cluster, self.end, self.placed
        if tiers.kind_of(name) == "scheduled":
            levels = Counter(cluster.pods[i].priority for i in placed if i not in self._original)
            return sum(n for level, n in levels.items() if tiers.scheduled(level) == name)
        if name in PREFERENCE_VALUES:
            return PREFERENCE_VALUES[name][1](cluster, end, placed)
        if name in SOFT_MEASURES:
            final = FinalState(cluster, end, placed, new_allocations(self.start, end))
            return SOFT_MEASURES[name].value(final)
        match name:
            case tiers.OUTAGES:
                return self.n_outages(self.cluster.pods[i].key for i in self.moved)
            case tiers.MOVES:
                return len(self.moved)
            case tiers.MOVED_MEMORY:
                return sum(int(cluster.usage[i][cluster.resources.index("memory")]) for i in self.moved)
            case tiers.DOUBLED_REPLICAS:
                return doubled_replicas(cluster, end)
            case tiers.SKEW:
                return total_excess(cluster, end)
        return None


def has_other_pods_or_nodes(answer: Rebalance, optimal: ReplayedMoves) -> bool:
    """Whether the input has another number of running pods than an answer, or an empty node that it lacks."""
    cluster = optimal.cluster
    if occupying_pods(cluster)[list(cluster.bound)].sum() != answer.movable + len(answer.unmovable):
        return True
    listed = {*answer.already_empty, *(each.node for each in answer.protected)}
    idle = optimal.empty_nodes(optimal.start) & optimal.empty_nodes(optimal.end)
    return answer.goal in ("free-nodes", "cheapest", "pack") and not listed.issuperset(idle)


def check_rebalance_totals(
    answer: Rebalance, plan: Rebalancing, replayed: ReplayedMoves, *, input_changed: bool
) -> Iterator[Finding]:
    """Recount the freed nodes, the tiers and the limit on moves of one plan of `rebalance`."""
    protected = {each.node for each in answer.protected}
    free = replayed.empty_nodes(replayed.end) - protected
    freed = free - replayed.empty_nodes(replayed.start)
    yield compared("the freed nodes", sorted(plan.freed), sorted(freed), input_changed=input_changed)
    if plan is answer.optimal and answer.already_empty:
        listed = sorted(answer.already_empty)
        yield compared(
            "the nodes that are already empty", listed, sorted(free - freed), input_changed=input_changed
        )
    if answer.max_moves is not None and plan is answer.optimal:
        yield Finding("the moves are within maxMoves", len(replayed.moved) <= answer.max_moves, "counted")
    levels = {replayed.cluster.pods[i].priority for i in replayed.pending}
    goal_tiers = {
        "admit": [tiers.scheduled(level) for level in sorted(levels, reverse=True)],
        "free-nodes": [tiers.FREE_NODES] if answer.price_unit is None else [tiers.PRICE, tiers.FREE_NODES],
        "cheapest": [tiers.PRICE],
    }
    required = [*goal_tiers.get(answer.goal, [answer.goal]), tiers.MOVES]
    optional = {name for name, tier in SOFT_MEASURES.items() if tier.in_moves and answer.goal == "admit"}
    optional |= {tiers.OUTAGES, tiers.DOUBLED_REPLICAS}
    tie_breakers = {tiers.MOVED_MEMORY, *PREFERENCE_VALUES}
    names = [tier.name for tier in plan.tiers if tier.name not in optional]
    names = [name for k, name in enumerate(names) if k < len(required) or name not in tie_breakers]
    yield compared("the tiers are those of the goal", names, required, input_changed=input_changed)
    for tier in plan.tiers:
        claim, value = f"{tier.name} is {tier.value}", replayed.measure(tier.name)
        if tier.name == tiers.FREE_NODES:
            value = len(free)
        elif tier.name == tiers.PRICE and answer.premises:
            value = sum(price for node, price in answer.premises.prices.items() if node not in free)
        if value is None:
            yield Finding(claim, None, "the answer does not record what it is counted from")
        else:
            may_differ = tier.name == "pack" and FormerRule.PACK_COUNTS_ALL_PODS in answer.former_rules
            is_of_steps = tier.name == tiers.MOVES or tiers.kind_of(tier.name) == "scheduled"
            yield compared(
                claim, tier.value, value, input_changed=may_differ or (input_changed and not is_of_steps)
            )
