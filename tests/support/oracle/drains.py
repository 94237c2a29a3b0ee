"""Decide whether a tiny cluster can be drained by trying every order, without a solver.

The search tries every next step from each state, and visits each state once. The steps are:

    evict       a pod leaves a cordoned node, if its PodDisruptionBudgets allow that
    bind        the replacement of an evicted pod goes to a node that is not cordoned
    cordon      in a rolling drain, the next node is cordoned
    uncordon    in a rolling drain, an emptied node counts as drained and accepts pods again

Pods that are terminating in the input count as gone.
"""

from typing import NamedTuple

from kubestow.framework.build import build_cluster
from kubestow.framework.cycle.runtime import framework_for
from kubestow.framework.rules.movable import movable
from kubestow.framework.state.state import State
from kubestow.models.lifecycle.replacements import with_replacements
from kubestow.models.moves import MoveOptions
from kubestow.outcomes.measures.group_rules import nodes_for_member


class _Position(NamedTuple):
    """Where one of the pods that have to move is."""

    node: int  # its current node, or its last one if it is evicted
    is_evicted: bool = False  # it has left, and its replacement is not bound yet
    is_replaced: bool = False  # the replacement stands for it, no longer the original pod


class _DrainState(NamedTuple):
    positions: tuple[_Position, ...]  # in the order of `DrainOracle.originals`
    cordoned: frozenset[int]
    drained: frozenset[int]  # emptied and uncordoned again

    def with_position(self, k, position):
        return self._replace(positions=(*self.positions[:k], position, *self.positions[k + 1 :]))

    def occupied_nodes(self):
        return {position.node for position in self.positions if not position.is_evicted}


class DrainOracle:
    """Searches all orders of the steps that drain the named `nodes`.

    `rolling` is the number of nodes that may be cordoned at a time. If it is None, all are cordoned at the
    start and stay cordoned.
    """

    def __init__(self, snapshot, nodes, rolling):
        before = build_cluster(snapshot)
        self.nodes = frozenset(before.node_index[name] for name in nodes)
        self.is_rolling, self.nodes_at_a_time = bool(rolling), rolling
        movability = movable(before, MoveOptions())
        self.has_blocking_pod = any(before.pods[i].initial_node in self.nodes for i in movability.blocking())
        to_move = [i for i in movability.pods if before.pods[i].initial_node in self.nodes]
        extended = with_replacements(snapshot, [before.pods[i].key for i in to_move])
        self.cluster = build_cluster(extended.snapshot)
        index = self.cluster.pod_index
        self.replacement_by_pod = {index[old]: index[new] for old, new in extended.replacement.items()}
        self.originals = sorted(self.replacement_by_pod)

    def possible(self):
        """Whether some order empties the nodes without violating a budget or leaving a pod pending."""
        if self.has_blocking_pod:
            return False
        start = _DrainState(
            positions=tuple(_Position(self.cluster.pods[i].initial_node) for i in self.originals),
            cordoned=frozenset() if self.is_rolling else self.nodes,
            drained=frozenset(),
        )
        stack, seen = [start], set()
        while stack:
            drain = stack.pop()
            if drain in seen:
                continue
            seen.add(drain)
            if self._is_finished(drain):
                return True
            stack.extend(self._after_pod_steps(drain))
            if self.is_rolling:
                stack.extend(self._after_node_steps(drain))
        return False

    def _is_finished(self, drain):
        if any(position.is_evicted for position in drain.positions):
            return False
        if self.is_rolling:
            return drain.drained == self.nodes
        return self.nodes.isdisjoint(drain.occupied_nodes())

    def _after_pod_steps(self, drain):
        """Yield the state after each possible binding or eviction."""
        state = self._framework_state(drain.positions)
        for k, original in enumerate(self.originals):
            position = drain.positions[k]
            if position.is_evicted:
                for n in range(self.cluster.n_nodes):
                    if n not in drain.cordoned and self._accepts(state, self.replacement_by_pod[original], n):
                        yield drain.with_position(k, _Position(n, is_replaced=True))
            elif position.node in drain.cordoned:
                after_eviction = drain.with_position(k, position._replace(is_evicted=True))
                if self._budgets_hold(after_eviction.positions):
                    yield after_eviction

    def _after_node_steps(self, drain):
        """Yield the state after uncordoning an empty node, or after cordoning one more."""
        for n in drain.cordoned - drain.occupied_nodes():
            yield drain._replace(cordoned=drain.cordoned - {n}, drained=drain.drained | {n})
        if len(drain.cordoned) < self.nodes_at_a_time:
            for n in self.nodes - drain.cordoned - drain.drained:
                yield drain._replace(cordoned=drain.cordoned | {n})

    def _framework_state(self, positions):
        """Build the state that the filters read, for these positions of the pods."""
        cluster = self.cluster
        state = State(cluster)
        for i in cluster.bound:
            if i not in self.replacement_by_pod and not cluster.pods[i].terminating:
                state.place(i, cluster.pods[i].initial_node)
        for original, position in zip(self.originals, positions, strict=True):
            if not position.is_evicted:
                pod = self.replacement_by_pod[original] if position.is_replaced else original
                state.place(pod, position.node)
        return state

    def _accepts(self, state, pod, node):
        """Whether a pod passes the filters, and the topology rules of its pod group, on a node."""
        passes = framework_for(self.cluster, pod).filter_node(state, pod, node).ok
        return passes and nodes_for_member(self.cluster, state, pod)[node]

    def _budgets_hold(self, positions):
        """Whether every budget allows the pods that are currently evicted to be down together."""
        evicted = [
            self.cluster.pods[original]
            for original, position in zip(self.originals, positions, strict=True)
            if position.is_evicted
        ]
        for budget in self.cluster.snapshot.pod_disruption_budgets:
            covered = [
                info
                for info in evicted
                if info.namespace == budget.namespace and budget.spec.selector.matches(info.labels)
            ]
            if len(covered) > budget.status.disruptions_allowed:
                return False
        return True
