"""The steps of rebalancing's local search: admit pending pods, free nodes, and cancel moves.

`local_method` chooses among them. `reinsertion` has what they share, and defines the terms.

A node is *in use* if it may hold pods, and then costs its price. To *close* a node is to free it, and to
*open* it is to put it back in use. `NodeExchange` proposes nodes to close and open.
"""

from __future__ import annotations

from itertools import takewhile
from typing import TYPE_CHECKING, Final, NamedTuple

import numpy as np

from ...models import tiers
from ...outcomes.packing import tightest_node
from ...solver.arrays.model import OUT
from ..packing.node_exchange import Exchange, Layout
from .reinsertion import PATIENCE, Checkpoint, Insertion, Reinsertion, escalation
from .starts import try_moving

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from ...framework.definitions.arrays import Bools, Ints
    from ...runtime.deadline import Deadline

# The effort of the first placement.
_FIRST_EFFORT: Final = 4
# The share of the time for the first placement in which it retries the nodes that `_close_most` has reopened.
_RETRY_SHARE: Final = 0.1
# How often `_best_start` may ask for nodes to free. It asks again if a cohort cannot leave a suggested node.
_MAX_STARTS: Final = 4
# The patience of the repair after a pod returns to its node, at effort 0.
_RETURN_PATIENCE: Final = 256
# After `_repack`, pods first return with this patience, until a pass saves only this share of their moves.
_EASY_RETURN_PATIENCE: Final = 16
_MIN_EASY_SHARE: Final = 0.05
# The chance that returning one pod restores its whole origin: all its pods return, and all others leave.
_WHOLE_NODE_SHARE: Final = 0.2


class _Start(NamedTuple):
    """A starting point: the nodes in use, and each pod's new node, or `OUT` if it does not move."""

    in_use: Bools
    targets: Ints

    @property
    def n_moves(self) -> int:
        return int((self.targets != OUT).sum())


# `_close_most` tries every pod with these settings, the last two for shares of its remaining time.
_QUICK: Final = Insertion(1, extra_moves=0)
_PATIENT: Final = Insertion(PATIENCE // 8, extra_moves=0)
_PATIENT_SHARE: Final = 0.6
_MAKING_WAY: Final = Insertion(PATIENCE, extra_moves=2)
_MAKING_WAY_SHARE: Final = 0.7
# It then reopens a node for so many leftover pods, mostly their own, until that fails many times in a row.
_PODS_PER_REOPENING: Final = 64
_OWN_NODE_SHARE: Final = 0.7
_MAX_REOPENINGS: Final = 16
_REOPENING_SHARE: Final = 0.2  # of the remaining time, for the patient try after each reopening
_CLOSING_GRACE: Final = 2.0  # seconds after its deadline in which it still places pods


class MoveLocalSearch(Reinsertion):
    """The steps that improve a placement. A step that fails leaves it unchanged.

    The kernel does not know the rules of gangs, shared volumes and some devices. Running pods with such rules
    move only in `start`, through the filters, together with their cohort.
    """

    # -- starting points --

    def start(self, deadline: Deadline) -> None:
        """Start from the input: admit the pending pods, and free the nodes that the relaxation suggests."""
        closing: list[int] = []
        if not self._never_freed.all():
            in_use, cohort_targets = self._best_start(deadline.fraction(0.5))
            placement = self.placement
            placement.assign_despite_overload(np.where(cohort_targets == OUT, placement.node, cohort_targets))
            closing = np.flatnonzero(~in_use).tolist()
        self._place_fitting_pods(deadline.fraction(0.5))
        self.try_placing_pending(deadline.fraction(0.5) if closing else deadline, _FIRST_EFFORT)
        if closing and self._close_most(closing, deadline):
            closing = [node for node in closing if self._in_use[node]]
            deadline = deadline.fraction(_RETRY_SHARE)
        self._close_in_batches(closing, deadline)

    def load(self, nodes: Ints, in_use: Bools) -> None:
        """Continue from a plan, given the node of each pod and the nodes in use."""
        self.placement.assign_despite_overload(nodes)  # the filters accepted the plan, so trust its nodes
        self._in_use[:] = in_use

    def _best_start(self, deadline: Deadline) -> _Start:
        """Choose nodes to free among the relaxation's suggestions, with the moves of the cohorts on them."""
        blocked: list[int] = []  # suggested nodes that a cohort could not leave
        starts: list[_Start] = []
        for _ in range(_MAX_STARTS):
            suggested = self._relaxation.nodes_to_free(deadline, keep=blocked)
            start = self._start_without(suggested, deadline)
            starts.append(start)
            still_in_use = [node for node in suggested if start.in_use[node]]
            blocked += still_in_use
            if not still_in_use or deadline.expired:
                break
        # Take the cheapest start, and of those the one with the fewest moves.
        return min(starts, key=lambda start: (self.prices @ start.in_use, start.n_moves))

    def _start_without(self, nodes: Sequence[int], deadline: Deadline) -> _Start:
        """Return the start in which the cohorts' pods have left some nodes, as far as they can.

        If some pods of a cohort cannot leave alone, the whole cohort is tried. If that fails too, their nodes
        stay in use.
        """
        problem = self._problem
        state = problem.state.copy()
        origins = problem.state.node_of
        in_use = ~np.isin(np.arange(len(self._never_freed)), nodes)
        for cohort in self._cohorts:
            leaving = [pod for pod in cohort if not in_use[origins[pod]]]
            attempts = [leaving] if leaving == cohort else [leaving, cohort]
            steps = None
            for pods in attempts:
                if steps is None and not deadline.expired:
                    state, steps = try_moving(problem, state, pods, in_use, tightest_node)
            if steps is None:
                in_use[origins[leaving]] = True
        # `placement.pods` are the replacements, which have a node only if their pod has moved.
        return _Start(in_use, targets=np.asarray(state.node_of[self.placement.pods], dtype=np.int64))

    def _close_most(self, nodes: Sequence[int], deadline: Deadline) -> bool:
        """Close some nodes at once, and reopen them one by one for the pods that fit nowhere else.

        The relaxation leaves no spare capacity, so among thousands of pods a few are always left over.
        Return whether the result is valid and no worse; otherwise nothing changes.
        """
        placement, before = self.placement, self._checkpoint()
        end = deadline.extended_by(_CLOSING_GRACE)  # one pod without a node would undo everything
        self._in_use[nodes] = False
        placement.assign(np.where(np.isin(before.nodes, nodes), OUT, before.nodes))
        for rank, max_absent in enumerate(before.n_absent_by_rank):
            self._sweep(rank, before, _QUICK, end)
            share = deadline.fraction(_PATIENT_SHARE)
            self._sweep(rank, before, _PATIENT, share)
            # Pods that could stay may have to make way, as in a zone that only some of the others can leave.
            making_way = share if share.expired else deadline.fraction(_MAKING_WAY_SHARE)
            while self._sweep(rank, before, _MAKING_WAY, making_way):
                pass
            n_failures = 0
            while placement.n_absent_by_rank[rank] > max_absent and n_failures < _MAX_REOPENINGS:
                pods = self._displaced_pods(rank, before)
                opened = self._reopen_for(pods[: 1 + len(pods) // _PODS_PER_REOPENING], before.nodes, nodes)
                share = deadline.fraction(_REOPENING_SHARE)
                has_gained = self._sweep(rank, before, _PATIENT, share)
                if share.expired:  # a looser packing is better than none
                    has_gained |= self._sweep(rank, before, _QUICK, end)
                    has_gained = has_gained or self._sweep(rank, before, _PATIENT, end)
                n_failures = 0 if has_gained else n_failures + 1
                self._in_use[opened] = np.isin(opened, placement.node)
        return self._keep_or_restore(before)

    def _sweep(self, rank: int, before: Checkpoint, insertion: Insertion, deadline: Deadline) -> bool:
        """Try once to insert each displaced pod of a rank; return whether any entered."""
        placement, max_absent = self.placement, before.n_absent_by_rank[rank]
        pods, n_absent = self._displaced_pods(rank, before), placement.n_absent_by_rank[rank]
        if n_absent <= max_absent or not len(pods):
            return False
        nodes = placement.node.copy()
        patience, extra_moves = insertion
        placement.insert_each(
            pods, max_absent=max_absent, patience=patience, extra_moves=extra_moves, deadline=deadline
        )
        if extra_moves and not self._within_limits(self._in_use, placement.moved):
            placement.assign(nodes)
        return placement.n_absent_by_rank[rank] < n_absent

    def _reopen_for(self, pods: Ints, earlier_nodes: Ints, among: Sequence[int]) -> Ints:
        """Reopen a node for each pod, and return them: its earlier one, or any that accepts it."""
        candidates, opened = np.array(among, dtype=np.int64), []
        for node, cls in zip(earlier_nodes[pods], self.placement.pod_class[pods], strict=True):
            closed = candidates[~self._in_use[candidates] & self.placement.allowed[cls][candidates]]
            # Topology spread may send the pod to another zone, so its own node can be useless.
            takes_own = not self._in_use[node] and (not len(closed) or self.random.random() < _OWN_NODE_SHARE)
            if takes_own or len(closed):
                opened.append(node if takes_own else self.random.choice(closed))
                self._in_use[opened[-1]] = True
        return np.array(opened, dtype=np.int64)

    def _close_in_batches(self, nodes: Sequence[int], deadline: Deadline) -> None:
        """Close some nodes at once. If their pods do not all fit elsewhere, try each half of them."""
        pods = np.bincount(self.placement.node[self.placement.node != OUT], minlength=len(self._never_freed))
        # The nodes with the fewest pods per price come first.
        batches = [sorted(nodes, key=lambda node: int(pods[node]) / max(int(self.prices[node]), 1))]
        while nodes and batches and not deadline.expired:
            batch = batches.pop()
            if not self._exchange(batch, [], _FIRST_EFFORT, deadline.fraction(0.6)) and len(batch) > 1:
                half = len(batch) // 2
                batches += [batch[half:], batch[:half]]

    # -- pending pods --

    def _place_fitting_pods(self, deadline: Deadline) -> None:
        """Place the pending pods that need no move, the small ones first, in one step for each rank."""
        placement = self.placement
        for rank in range(1, len(placement.n_absent_by_rank)):
            if len(pods := self._absent_pods(rank)):
                before, pods = self._checkpoint(), pods[np.argsort(placement.size[pods], kind="stable")]
                placement.insert_each(
                    pods, max_absent=0, patience=PATIENCE // 8, extra_moves=0, deadline=deadline
                )
                self._keep_or_restore(before)

    def try_placing_pending(self, deadline: Deadline, effort: int | None = None) -> None:
        """Try once to place each absent pending pod, the small ones first."""
        placement = self.placement
        if effort is None:
            effort = self._next_effort()
        for rank in range(1, len(placement.n_absent_by_rank)):
            for insertion in escalation(effort):
                absent = self._absent_pods(rank)
                failed: set[int] = set()  # classes of equivalent pods, which are not tried again
                # Random factors on the sizes vary the order from one call to the next.
                noise = self.random.uniform(1, 1.5, len(self.model.class_size))[placement.pod_class[absent]]
                for position in absent[np.argsort(placement.size[absent] * noise, kind="stable")].tolist():
                    if deadline.expired:
                        return
                    if placement.node[position] != OUT or placement.pod_class[position] in failed:
                        continue
                    if not self._try_inserting(position, rank, insertion, deadline):
                        failed.add(placement.pod_class[position])

    @property
    def has_pods_to_place(self) -> bool:
        """Whether a pod that the kernel may place is absent."""
        return bool(((self.placement.node == OUT) & self.placement.kernel_may_move).any())

    def _try_inserting(self, position: int, rank: int, insertion: Insertion, deadline: Deadline) -> bool:
        """Insert a pending pod; return whether fewer pods of its rank are absent afterwards."""
        placement = self.placement
        before = self._checkpoint()
        self._in_use[:] = True  # placing a pod matters more than freeing a node, so it may go anywhere
        spare_moves = self._mobility.max_moves - placement.n_moves
        placement.insert(
            np.array([position]),
            max_absent=0,
            patience=insertion.patience,
            extra_moves=min(insertion.extra_moves, spare_moves),
            deadline=deadline,
        )
        # Close the nodes again, except those that now hold a pod.
        self._in_use[:] = before.in_use
        self._in_use[placement.node[placement.node != OUT]] = True
        is_kept = self._keep_or_restore(before)
        return is_kept and placement.n_absent_by_rank[rank] != before.n_absent_by_rank[rank]

    # -- nodes --

    @property
    def node_costs(self) -> tuple[int, int]:
        """The price of the nodes in use, and the `disruption`. Without prices, each node costs 1."""
        return int(self.prices @ self._in_use), self.disruption(self.n_outages, self.placement.n_moves)

    def layout(self) -> Layout:
        """Describe the placement to `NodeExchange`."""
        placement = self.placement
        nodes = np.flatnonzero(self._in_use)
        is_placed = placement.node != OUT
        closable = ~self._never_freed
        closable[placement.node[is_placed & ~placement.kernel_may_move]] = False
        return Layout(
            nodes=nodes,
            closable=closable[nodes],
            pod_class=placement.pod_class[is_placed],
            pod_position=np.searchsorted(nodes, placement.node[is_placed]),
            max_openable=np.where(self._in_use, 0, 1),  # each closed node can be opened once
            tie_costs=self._tie_costs(),
        )

    def _tie_costs(self) -> Ints:
        """Return the cost of using each node, which decides between sets of nodes of equal price.

        The cost is minus the `disruption` that using the node saves. Without outages, a node in use costs -3
        if 3 movable pods are still on it as in the input, and a closed node if 3 could return to it.
        """
        placement = self.placement
        is_running = (placement.origin != OUT) & placement.kernel_may_move
        is_on_origin = ~placement.moved
        could_return_if_opened = ~self._in_use[placement.origin]
        is_saved = is_running & (is_on_origin | could_return_if_opened)
        saved_replicas = self._only_replicas[is_saved[self._only_replicas]]
        tie_costs = -np.bincount(placement.origin[is_saved], minlength=len(self._in_use))
        np.subtract.at(tie_costs, placement.origin[saved_replicas], self._outage_weight)
        if {tiers.PRICE, tiers.FREE_NODES} <= set(self.names):
            # At equal price, one more free node is then worth any disruption.
            tie_costs += self.disruption(len(self._only_replicas) + 1, 0)
        return tie_costs

    def permits(self, layout: Layout, exchange: Exchange) -> bool:
        """Whether the limits allow the nodes after an exchange, and the moves off all closed nodes."""
        placement = self.placement
        in_use = self._in_use.copy()
        in_use[layout.nodes[exchange.closing]] = False
        in_use[exchange.opening] = True
        must_move = (placement.origin != OUT) & ~in_use[placement.origin]
        return self._within_limits(in_use, must_move)

    def attempt(self, layout: Layout, exchange: Exchange, failures: int, deadline: Deadline) -> bool:
        """Apply an exchange; keep the result and return True if it is no worse."""
        closing = layout.nodes[exchange.closing].tolist()
        return self._exchange(closing, exchange.opening, max(failures, self._next_effort()), deadline)

    def switch_nodes(self, usage_by_node: Mapping[int, float], deadline: Deadline) -> bool:
        """Try a solution of the relaxation; return whether it is no worse.

        `usage_by_node` has the nodes that may be freed: 0 to close one, and any other value to use it.
        """
        closing = [node for node, usage in usage_by_node.items() if usage == 0 and self._in_use[node]]
        opening = [node for node, usage in usage_by_node.items() if usage != 0 and not self._in_use[node]]
        return self._exchange(closing, opening, max(_FIRST_EFFORT, self._next_effort()), deadline)

    def _exchange(self, closing: list[int], opening: list[int], effort: int, deadline: Deadline) -> bool:
        """Empty the `closing` nodes and return pods to the `opening` ones; keep that if it is no worse."""
        placement = self.placement
        before = self._checkpoint()
        self._in_use[closing] = False
        self._in_use[opening] = True
        nodes = np.where(np.isin(before.nodes, closing), OUT, before.nodes)
        returning = np.isin(placement.origin, opening) & placement.kernel_may_move
        placement.assign(np.where(returning, placement.origin, nodes))
        # Cheaper nodes or fewer outages are worth any number of moves, but undoing those takes time.
        is_cheaper = self.prices @ self._in_use < self.prices @ before.in_use
        may_repack = is_cheaper or self.n_outages < before.n_outages
        with self._keeping_only_replicas([]):
            self._reinsert(before, effort // 2 if may_repack else effort, deadline)
            is_stuck = may_repack and not self._repack(before, effort, deadline)
        if is_stuck and is_cheaper and len(self._only_replicas):
            self._reinsert(before, effort // 2, deadline)
            self._repack(before, effort, deadline)
        return self._keep_or_restore(before)

    # -- moves --

    def try_returning_pods(self, deadline: Deadline) -> int:
        """Try once to put each moved pod, and each cohort, back on its origin if that is in use.

        Return the number of such pods outside cohorts, whether or not they returned.
        """
        placement = self.placement
        while self._has_needless_moves and not deadline.expired:
            self._has_needless_moves = self._return_easy_pods(deadline)
        effort, moved = self._next_effort(), self._returnable_pods()
        pod_sets = [[position] for position in moved]
        pod_sets += ([self.position[pod] for pod in cohort] for cohort in self._cohorts)
        for pods in pod_sets:
            if deadline.expired:
                break
            origins = placement.origin[pods]
            if (placement.node[pods] == origins).all() or not self._in_use[origins].all():
                continue
            with self._keeping_only_replicas(pods):
                self._try_returning(pods, effort, deadline)
        return len(moved)

    def try_returning_only_replicas(self, deadline: Deadline) -> int:
        """Try once to put each moved only replica back on its origin, however many other pods must move.

        They return in batches, which grow while they succeed. Return their number, as `try_returning_pods`.
        """
        only_replicas = set(self._only_replicas.tolist())
        waiting = [position for position in self._returnable_pods() if position in only_replicas]
        n_replicas, batch_size = len(waiting), 1
        while waiting and not deadline.expired:
            batch, waiting = waiting[:batch_size], waiting[batch_size:]
            has_returned = self._try_returning_together(batch, deadline)
            batch_size = 2 * batch_size if has_returned else max(batch_size // 2, 1)
        return n_replicas

    def _try_returning_together(self, replicas: list[int], deadline: Deadline) -> bool:
        """Put some only replicas back on their origins, and repack; keep that if it is no worse."""
        placement, before = self.placement, self._checkpoint()
        nodes, origins = before.nodes.copy(), placement.origin[replicas]
        nodes[replicas] = origins
        placement.assign(nodes)
        if placement.breaches > before.breaches:  # a repair removes only overload, so the newcomers leave
            is_newcomer = np.isin(nodes, origins) & (nodes != placement.origin) & placement.kernel_may_move
            placement.assign(np.where(is_newcomer, OUT, nodes))
        with self._keeping_only_replicas(replicas):
            may_succeed = placement.breaches <= before.breaches
            is_repacked = may_succeed and self._repack(before, self._next_effort(), deadline)
        if not is_repacked:
            placement.assign(before.nodes)
        return is_repacked and self._keep_or_restore(before)

    def _returnable_pods(self) -> list[int]:
        """Return the moved pods outside cohorts whose origin is in use, in random order."""
        placement = self.placement
        moved = np.flatnonzero(placement.moved & self._in_use[placement.origin] & placement.kernel_may_move)
        return list(self.random.permutation(moved).tolist())

    def _return_easy_pods(self, deadline: Deadline) -> bool:
        """Return each moved pod for which a very short repair suffices; say whether another pass may pay."""
        placement, n_moves, n_tried = self.placement, self.placement.n_moves, 0
        for position in takewhile(lambda _: not deadline.expired, self._returnable_pods()):
            before, n_tried = self._checkpoint(), n_tried + 1
            nodes = before.nodes.copy()
            nodes[position] = placement.origin[position]
            placement.assign(nodes)
            with self._keeping_only_replicas([position]):
                is_repaired = placement.repair(_EASY_RETURN_PATIENCE, extra_moves=0)
            if is_repaired:
                self._keep_or_restore(before)
            else:
                placement.assign(before.nodes)
        return n_moves - placement.n_moves > _MIN_EASY_SHARE * n_tried

    def _try_returning(self, positions: list[int], effort: int, deadline: Deadline) -> None:
        """Put some pods back on their origins, and repair the overload; keep that if it is no worse."""
        placement = self.placement
        origins = placement.origin[positions]
        before = self._checkpoint()
        nodes = before.nodes.copy()
        if len(positions) == 1 and self.random.random() < _WHOLE_NODE_SHARE:
            # Restore the pod's whole node: the pods that came to it leave, and all of its own return.
            (origin,) = origins
            belongs_there = placement.origin == origin
            moved_there = (nodes == origin) & ~belongs_there
            nodes[moved_there & placement.kernel_may_move] = OUT
            nodes[belongs_there & placement.kernel_may_move] = origin
        nodes[positions] = origins
        placement.assign(nodes)
        max_moves = self._mobility.max_moves if self.n_outages < before.n_outages else before.n_moves
        saved_moves = min(max_moves - placement.n_moves, before.n_moves - placement.n_moves + (4 << effort))
        # First try a quick repair that adds no move, and then a longer one that may spend the saved moves.
        is_repaired = placement.repair(_RETURN_PATIENCE, extra_moves=0)
        if not is_repaired:
            is_repaired = placement.repair(_RETURN_PATIENCE << effort, extra_moves=saved_moves)
        if is_repaired:
            self._reinsert(before, effort, deadline)
            self._keep_or_restore(before)
        else:
            placement.assign(before.nodes)
