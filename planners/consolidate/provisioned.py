"""The method through which consolidation gets purchases from the search of `provision`.

It chooses some existing nodes to remove, and asks for the cheapest new nodes for their pods and the pending
ones. That ignores the rules for moves, so the answer is only the start of a search for moves.
"""

from __future__ import annotations

from dataclasses import replace
from random import Random
from typing import TYPE_CHECKING, Final

import numpy as np

from ...models.lifecycle.node_factory import cordoned
from ...models.lifecycle.pod_removal import without_pods
from ...runtime.deadline import Deadline, uninterrupted
from ...solver.search.scheduler import Method
from ..provision.search import search
from ..rebalance.decoding import end_of
from ..rebalance.value import freed_nodes

if TYPE_CHECKING:
    from ..provision.joint_search import JointModel
    from ..provision.trial import ProvisioningProblem
    from .state import ConsolidationState

# The share of the remaining time for one answer. The first gets more if most pods are pending.
_SHARE: Final = 0.35
_MAX_FIRST_SHARE: Final = 0.9
# The search for moves that follows gets this share of the remaining time.
_MOVES_SHARE: Final = 0.15
# A turn builds about this many rounds.
_TRIALS_PER_TURN: Final = 6
# The most nodes by which a random set differs from those that the best plan removes.
_MAX_CHANGED_NODES: Final = 4
# It gives up after this many sets without a better plan, plus as many as it had tried before the last one.
_PATIENCE: Final = 5


class Provisioning(Method):
    """Buys for the pending pods alone, then with the nodes that the best plan removes, then similar sets.

    `pending_share` is the share of pending pods among all that a plan may bind.
    """

    name = "provisioning"
    state: ConsolidationState

    def __init__(self, state: ConsolidationState, joint: JointModel) -> None:
        super().__init__(state)
        self._joint_model = joint
        self._tried: set[frozenset[str]] = set()
        self._last_best, self._max_sets = state.best, _PATIENCE
        self._random = Random(state.options.seed)
        cluster, mobility = state.problem.cluster, state.problem.mobility
        assert mobility is not None
        self._pods_on: dict[str, list[str]] = {
            cluster.node_names[node]: [] for node in np.flatnonzero(~mobility.cannot_be_freed)
        }
        for i in mobility.replacement_by_pod:
            self._pods_on.get(cluster.node_names[cluster.pods[i].initial_node], []).append(
                cluster.pods[i].key
            )
        n_pending = len(state.request.provisioning.pending)
        self.pending_share = n_pending / max(n_pending + len(mobility.replacement_by_pod), 1)

    def applies(self, tier: int) -> bool:
        """Whether there is time for a turn. It works on the placed pods and the price at once."""
        state, provisioning = self.state, self.state.request.provisioning
        has_time = state.deadline.remaining > _TRIALS_PER_TURN * state.trial_seconds
        is_first_open = tier <= len(provisioning.levels) and not any(state.gaps()[:tier])
        return has_time and is_first_open and bool(provisioning.catalogue.offers)

    def is_urgent(self, tier: int) -> bool:
        """Whether it has had no turn. A small master problem goes first."""
        return not self._tried and not self._joint_model.is_urgent(tier)

    def first_budget(self, tier: int) -> float:
        """Return a large share of the time, because the search restarts in each turn."""
        return _SHARE * self.state.options.time_limit

    def run(self, tier: int, deadline: Deadline) -> bool:
        """Buy nodes for one set, and search the moves; return whether another set is worth trying."""
        state, removed = self.state, self._next_removal()
        if state.best is not self._last_best:
            self._last_best, self._max_sets = state.best, 2 * len(self._tried) + _PATIENCE
        if removed in self._tried or len(self._tried) >= self._max_sets:
            return False
        share = _SHARE if self._tried else max(_SHARE, _MAX_FIRST_SHARE * self.pending_share)
        self._tried.add(removed)
        deadline = state.deadline.reserving(2 * state.trial_seconds).fraction(share)
        with uninterrupted():
            state.announce_search("new nodes in place of removed ones")
            result = search(self._problem_without(removed), None, deadline, lambda _: None, steered=True)
        state.interrupted |= result.interrupted
        node_of = result.best.plan.placed()
        targets = {step.bind: node_of[step.bind] for step in result.best.plan.steps if step.bind}
        seconds = 0 if state.interrupted else _MOVES_SHARE * state.deadline.remaining
        state.solve_purchase(result.best.counts, seconds, targets)
        return True

    def _next_removal(self) -> frozenset[str]:
        if self.pending_share and not self._tried:
            return frozenset()
        best = self.state.best
        round_ = best.purchase_round.move_round
        end = end_of(best.purchase_round.problem, best.outcome)
        freed = np.flatnonzero(freed_nodes(round_.cluster, round_.mobility, end))
        removed = frozenset(round_.cluster.node_names[node] for node in freed)
        if removed not in self._tried:
            return removed
        count = min(self._random.randint(1, _MAX_CHANGED_NODES), len(self._pods_on))
        return removed.symmetric_difference(self._random.sample(list(self._pods_on), count))

    def _problem_without(self, removed: frozenset[str]) -> ProvisioningProblem:
        """Make the pods of some nodes pending. The nodes stay, cordoned, as domains during the moves."""
        request = self.state.request
        snapshot = request.provisioning.snapshot
        snapshot = without_pods(snapshot, (), [key for name in removed for key in self._pods_on[name]])
        nodes = tuple(cordoned(node) if node.name in removed else node for node in snapshot.nodes)
        return request.provisioning.on(replace(snapshot, nodes=nodes))
