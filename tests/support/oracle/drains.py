"""Decide whether a tiny cluster can be drained by trying every order, without a solver.

A state records whether each pod is on a node, or evicted and not yet rebound. Pods that are terminating in
the input count as gone. The search tries every next step from each state, and visits each state once.
"""

from kubestow.framework.build import build_cluster
from kubestow.framework.cycle.runtime import framework_for
from kubestow.framework.planning.measures.group_rules import nodes_for_member
from kubestow.framework.rules.movable import movable
from kubestow.framework.state.state import State
from kubestow.models.lifecycle.replacements import with_replacements
from kubestow.models.moves import MoveOptions


class DrainOracle:
    """Searches all orders of the steps of one drain.

    A state is (positions, cordoned nodes, drained nodes). A pod's position is (node, evicted, moved).
    """

    def __init__(self, snapshot, nodes, rolling):
        before = build_cluster(snapshot)
        self.rolling, self.nodes = rolling, frozenset(before.node_index[name] for name in nodes)
        movability = movable(before, MoveOptions())
        self.blocked = any(before.pods[i].initial_node in self.nodes for i in movability.blocking())
        to_move = [i for i in movability.pods if before.pods[i].initial_node in self.nodes]
        added = with_replacements(snapshot, [before.pods[i].key for i in to_move])
        self.cluster = build_cluster(added.snapshot)
        index = self.cluster.pod_index
        self.replacement = {index[old]: index[new] for old, new in added.replacement.items()}
        self.originals = sorted(self.replacement)

    def possible(self):
        """Whether some order empties the nodes without violating a budget or leaving a pod pending."""
        if self.blocked:
            return False
        start = tuple((self.cluster.pods[old].initial_node, False, False) for old in self.originals)
        cordoned = frozenset() if self.rolling else self.nodes
        stack, seen = [(start, cordoned, frozenset())], set()
        while stack:
            drain_state = stack.pop()
            if drain_state in seen:
                continue
            seen.add(drain_state)
            if self._is_finished(*drain_state):
                return True
            stack.extend(self._successors(*drain_state))
        return False

    def _is_finished(self, positions, cordoned, drained):
        if any(evicted for _, evicted, _ in positions):
            return False
        if self.rolling:
            return drained == self.nodes
        return not any(node in self.nodes for node, _, _ in positions)

    def _successors(self, positions, cordoned, drained):
        state = self._state(positions)
        for k, old in enumerate(self.originals):
            node, evicted, moved = positions[k]
            if evicted:
                new = self.replacement[old]
                for n in range(self.cluster.n_nodes):
                    if n not in cordoned and self._accepts(state, new, n):
                        yield self._replaced(positions, k, (n, False, True)), cordoned, drained
            elif node in cordoned and self._budgets_hold(self._replaced(positions, k, (node, True, moved))):
                yield self._replaced(positions, k, (node, True, moved)), cordoned, drained
        if self.rolling:
            for n in cordoned:
                if not any(node == n and not evicted for node, evicted, _ in positions):
                    yield positions, cordoned - {n}, drained | {n}
            if len(cordoned) < self.rolling:
                for n in self.nodes - cordoned - drained:
                    yield positions, cordoned | {n}, drained

    @staticmethod
    def _replaced(positions, k, position):
        return (*positions[:k], position, *positions[k + 1 :])

    def _state(self, positions):
        """Build the framework's state for these positions of the pods."""
        cluster = self.cluster
        state = State(cluster)
        for i in cluster.bound:
            if i not in self.replacement and not cluster.pods[i].terminating:
                state.place(i, cluster.pods[i].initial_node)
        for old, (node, evicted, moved) in zip(self.originals, positions, strict=True):
            if not evicted:
                state.place(self.replacement[old] if moved else old, node)
        return state

    def _accepts(self, state, new, node):
        passes = framework_for(self.cluster, new).filter_node(state, new, node).ok
        return passes and nodes_for_member(self.cluster, state, new)[node]

    def _budgets_hold(self, positions):
        evicted = [
            self.cluster.pods[old]
            for old, position in zip(self.originals, positions, strict=True)
            if position[1]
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
