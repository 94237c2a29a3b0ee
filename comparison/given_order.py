"""Find an order of evictions and bindings that produces an external scheduler's placements."""

from __future__ import annotations

from typing import TYPE_CHECKING

from ..framework.cycle.importance import importance_of
from ..framework.cycle.pdb_tracker import PdbTracker
from ..framework.cycle.reprieve_order import protected, violating
from ..framework.dra.index import claim_keys
from ..framework.rules.eviction_limits import never_evict_mask
from ..framework.rules.eviction_units import unit_group
from ..framework.rules.queue_preemption import queue_class_of
from ..framework.state.moves import Bind, Leave, Mark, Move
from ..framework.state.state import State
from ..outcomes.apply import apply_moves, deallocate, fits
from ..outcomes.preemptors import may_preempt

if TYPE_CHECKING:
    from collections.abc import Collection, Mapping

    from ..framework.dra.allocation import Allocation
    from ..framework.index.cluster import Cluster


class GivenOrder:
    """A greedy order: evict the victims, then bind the pods in the given order.

    The constructor builds the order, retrying rejected pods until no more can be bound. If some remain,
    `evict_for_unbound` can extend it.

    Parameters
    ----------
    placed : mapping
        The node of each pod to bind.
    victims : collection of int
        The running pods to evict first.
    devices : mapping
        The given allocation of each ResourceClaim.

    Attributes
    ----------
    moves : list of Move
        The order so far.
    state : State
        The state after those moves.
    unbound_placements : dict
        The node of each pod that could not be bound yet.
    """

    def __init__(
        self,
        cluster: Cluster,
        placed: Mapping[int, int],
        victims: Collection[int],
        devices: Mapping[str, Allocation],
    ) -> None:
        self._cluster, self._devices = cluster, devices
        self.state = State.initial(cluster)
        self.moves = self._evict(self.state, victims)
        self.unbound_placements = dict(placed)
        self._bind_all_possible()
        if self.unbound_placements:
            self.moves += self._release_idle_claims(self.state)
            self._bind_all_possible()

    def evict_for_unbound(self, *, may_evict_running: bool) -> set[int]:
        """Evict pods so that the unbound pods can be bound, and return those victims.

        Terminating pods are always candidates, and running ones only if `may_evict_running`.
        """
        victims: set[int] = set()
        for pod in sorted(self.unbound_placements, key=lambda i: -self._cluster.pods[i].priority):
            if needed := self._victims(pod, victims, may_evict_running=may_evict_running):
                victims.update(needed)
                self.moves += self._evict(self.state, needed) + self._release_idle_claims(self.state)
            # Try it even without victims of its own, because those of an earlier pod may suffice.
            self._try_to_bind(pod)
        return victims

    def _victims(self, pod: int, earlier_victims: set[int], *, may_evict_running: bool) -> set[int]:
        """Return the victims that kube-scheduler would choose for a pod on its given node.

        All candidates are removed. Each is then put back (*reprieved*) if the pod still fits, starting with
        those that violate a PDB. `earlier_victims` were evicted for other pods, and have used up part of the
        PDBs. The result is empty if the pod needs no victims, and also if evicting all would not help.
        """
        cluster, pods, node = self._cluster, self._cluster.pods, self.unbound_placements[pod]
        never_evict = never_evict_mask(cluster)
        candidates = [
            v
            for v in self.state.pods_on(node)
            if pods[v].initial_node == node and may_preempt(cluster, pod, v)
            if pods[v].terminating or (may_evict_running and (never_evict is None or not never_evict[v]))
        ]
        candidates.sort(key=importance_of(cluster).ranks.item)
        pdb_tracker, priority = PdbTracker(cluster), pods[pod].priority
        pdb_tracker.charge(earlier_victims)
        unqueued = [v for v in candidates if not queue_class_of(cluster, v)]  # queues may evict the others
        protected_pods = protected(cluster, self.state, unqueued, priority, pdb_tracker)
        unprotected = [v for v in candidates if v not in protected_pods]
        violating_pods = violating(cluster, self.state, unprotected, priority, pdb_tracker)
        # Another scheduler may evict protected pods, so they are only reprieved first. Terminating pods come
        # last, because they leave anyway. The sort is stable, so importance breaks ties.
        candidates.sort(key=lambda v: (pods[v].terminating, v not in protected_pods, v not in violating_pods))
        eviction_sets = [self._evicted_with(v) for v in candidates]

        def suffice(victims: set[int]) -> bool:
            state = self.state.copy()
            self._evict(state, victims)
            self._release_idle_claims(state)
            return fits(cluster, state, pod, node, self._devices)

        needed = set[int]().union(*eviction_sets)
        if not needed or not suffice(needed):
            return set()
        for reprieved in eviction_sets:
            if suffice(needed - reprieved):
                needed -= reprieved
        return needed

    def _evicted_with(self, victim: int) -> set[int]:
        """Return the victim, or all running members of its pod group if that can only be evicted whole."""
        release_evicts_whole_groups = self._cluster.release.whole_groups
        group = unit_group(self._cluster, victim) if release_evicts_whole_groups else None
        return {victim} if group is None else set(group.evicted_together)

    def _evict(self, state: State, victims: Collection[int]) -> list[Move]:
        present = sorted(v for v in victims if state.node_of[v] >= 0)
        moves: list[Move] = [*(Mark(v) for v in present if not state.terminating[v]), *map(Leave, present)]
        apply_moves(self._cluster, state, moves)
        return moves

    def _release_idle_claims(self, state: State) -> list[Move]:
        """Deallocate all idle ResourceClaims."""
        return deallocate(self._cluster, state, range(len(claim_keys(self._cluster))))

    def _bind_all_possible(self) -> None:
        """Try all unbound pods, again and again, until a whole pass binds none."""
        while True:
            newly_bound = [pod for pod in list(self.unbound_placements) if self._try_to_bind(pod)]
            if not newly_bound:
                return

    def _try_to_bind(self, pod: int) -> bool:
        """Bind a pod if its node accepts it now; return whether it was bound."""
        if not fits(self._cluster, self.state, pod, self.unbound_placements[pod], self._devices):
            return False
        self.moves.append(Bind(pod, self.unbound_placements.pop(pod)))
        apply_moves(self._cluster, self.state, self.moves[-1:], self._devices)
        return True
