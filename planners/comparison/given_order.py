"""Find an order of evictions and bindings that produces an external scheduler's placements."""

from __future__ import annotations

from typing import TYPE_CHECKING

from ...framework.dra.index import claim_keys
from ...framework.rules.budgets import budgets_of
from ...framework.rules.eviction_limits import never_evict_mask
from ...framework.rules.eviction_units import unit_group
from ...framework.state.moves import Bind, Leave, Mark, Move
from ...framework.state.state import State
from ...solver.plans.apply import apply_moves, deallocate, fits
from ...solver.plans.preemptors import may_preempt

if TYPE_CHECKING:
    from collections.abc import Collection, Mapping

    from ...framework.dra.allocation import Allocation
    from ...framework.index.cluster import Cluster


class GivenOrder:
    """A greedy order: evict the victims, then bind the pods in the given order.

    Rejected pods are retried until no more can be bound.

    Attributes
    ----------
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
        self._bind()
        if self.unbound_placements:
            self.moves += self._release(self.state)
            self._bind()

    def preempt(self, *, may_evict_running: bool) -> set[int]:
        """Bind stuck pods by evicting terminating pods, and running ones if allowed; return the victims."""
        victims: set[int] = set()
        for pod in sorted(self.unbound_placements, key=lambda i: -self._cluster.pods[i].priority):
            if pod in self.unbound_placements and (needed := self._victims(pod, victims, may_evict_running)):
                victims.update(needed)
                self.moves += self._evict(self.state, needed) + self._release(self.state)
                self._try(pod)
            elif pod in self.unbound_placements:
                self._try(pod)
        return victims

    def _victims(self, pod: int, earlier_victims: set[int], may_evict_running: bool) -> set[int]:
        """Return the victims that kube-scheduler would choose for a pod on its given node.

        All candidates are removed, and then reprieved one by one, starting with those that violate a PDB.
        """
        cluster, pods, node = self._cluster, self._cluster.pods, self.unbound_placements[pod]
        never_evict = never_evict_mask(cluster)
        candidates = [
            v
            for v in self.state.pods_on(node)
            if pods[v].initial_node == node and may_preempt(cluster, pod, v)
            if pods[v].terminating or (may_evict_running and (never_evict is None or not never_evict[v]))
        ]
        candidates.sort(key=lambda v: (-pods[v].priority, pods[v].start))
        disruptions_left: dict[int, int] = {}
        violating = set()
        for v in (*earlier_victims, *candidates):
            for budget in budgets_of(cluster, v):
                disruptions_left.setdefault(budget.index, budget.allowed)
                disruptions_left[budget.index] -= budget.charges(cluster, v)
                if disruptions_left[budget.index] < 0:
                    violating.add(v)
        # Victims whose PDB this pod lacks the priority to violate (KEP-4664) are reprieved first.
        guarded = {
            v
            for v in violating
            if (guard := pods[v].min_priority_to_violate_pdb) is not None and guard > pods[pod].priority
        }
        candidates.sort(key=lambda v: (pods[v].terminating, v not in guarded, v not in violating))
        groups = {v: unit_group(cluster, v) if cluster.release.whole_groups else None for v in candidates}
        # The sets of pods that are evicted together: single pods, or groups that are evicted whole.
        units = [{v} if group is None else set(group.evicted_together) for v, group in groups.items()]

        def suffice(victims: set[int]) -> bool:
            state = self.state.copy()
            self._evict(state, victims)
            self._release(state)
            return fits(cluster, state, pod, node, self._devices)

        needed = set[int]().union(*units)
        if not needed or not suffice(needed):
            return set()
        for unit in units:
            if suffice(needed - unit):
                needed -= unit
        return needed

    def _evict(self, state: State, victims: Collection[int]) -> list[Move]:
        present = sorted(v for v in victims if state.node_of[v] >= 0)
        moves: list[Move] = [*(Mark(v) for v in present if not state.terminating[v]), *map(Leave, present)]
        apply_moves(self._cluster, state, moves)
        return moves

    def _release(self, state: State) -> list[Move]:
        """Deallocate all idle ResourceClaims."""
        return deallocate(self._cluster, state, range(len(claim_keys(self._cluster))))

    def _bind(self) -> None:
        """Bind stuck pods until a whole pass binds none."""
        while sum(self._try(pod) for pod in list(self.unbound_placements)):
            pass

    def _try(self, pod: int) -> bool:
        """Bind a stuck pod if its node accepts it now; return whether it was bound."""
        if not fits(self._cluster, self.state, pod, self.unbound_placements[pod], self._devices):
            return False
        self.moves.append(Bind(pod, self.unbound_placements.pop(pod)))
        apply_moves(self._cluster, self.state, self.moves[-1:], self._devices)
        return True
