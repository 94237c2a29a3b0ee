"""The shared variables of the independent Boolean model, and the only solver call of `check`.

The model is a relaxation of a round, written separately from the main solver, and confirms that no plan
places a pod. `pods` and `devices` add their constraints to a `BooleanModel`. A filter is *monotone* for a pod
if removing other pods can only help that pod to pass it.
"""

from __future__ import annotations

from functools import reduce
from math import gcd, lcm
from typing import TYPE_CHECKING, Literal

from ortools.sat.python import cp_model

from ....framework.cycle.runtime import framework_for
from ....framework.definitions import names
from ....framework.rules.eviction_limits import never_evict_mask
from ....framework.rules.preemptor_priority import min_preemptor_priority
from ....framework.state.state import State
from ....models.kubernetes.volumes import InTreeSources
from ....outcomes.default_limits import default_limits

if TYPE_CHECKING:
    from collections.abc import Iterable, Sequence
    from fractions import Fraction

    from ....framework.index.cluster import Cluster

type Linear = "cp_model.LinearExpr | int"

MAX_CHOICES = 100_000
"""Rounds with more pod-node or claim-device pairs are not checked."""

_MAX_ROW_WEIGHT = 2**30
"""A row is scaled down if the magnitudes of its coefficients add up to more."""

_MAX_DETERMINISTIC_TIME = 60.0
"""The limit on CP-SAT's deterministic time."""

# These filters are not modelled: the presence of other pods may help a pod pass them, so failing them in an
# emptied cluster proves nothing.
_NON_MONOTONE_FILTERS = frozenset({names.DYNAMIC_RESOURCES, names.POD_TOPOLOGY_SPREAD})
_DISKS = tuple(InTreeSources.model_fields)
_VOLUME_FILTERS = frozenset({names.VOLUME_BINDING, names.VOLUME_RESTRICTIONS, names.NODE_VOLUME_LIMITS})


class TooLarge(Exception):
    """A round with too many choices to check."""


class BooleanModel:
    """The CP-SAT model with its placement and eviction variables.

    Attributes
    ----------
    cluster : Cluster
    model : CpModel
    victims : list of int
        The running pods that may be evicted.
    placement : dict
        For each (pod, node), whether the pod is bound there. Pairs that a filter always rejects are omitted.
    evicted : dict
        For each victim, whether it is evicted.
    start, state_without_victims : State
        The initial state, and the state after evicting all victims and releasing all idle claims.
    """

    def __init__(self, cluster: Cluster) -> None:
        self.cluster = cluster
        self.model = cp_model.CpModel()
        self.start = State.initial(cluster)
        self.victims = _victims(cluster)
        self.state_without_victims = self._state_without_victims()
        self.placement: dict[tuple[int, int], cp_model.IntVar] = {}
        for i in cluster.pending:
            choices = [self._new_placement_variable(f"{i} on {n}", (i, n)) for n in self._candidate_nodes(i)]
            self.model.add_at_most_one(choices)
        self.evicted = {v: self.model.new_bool_var(f"{v} leaves") for v in self.victims}

    def placed(self, pods: Iterable[int], nodes: Iterable[int] | None = None) -> Linear:
        """Return an expression for how many of `pods` are bound to one of `nodes`, by default any node."""
        candidates = range(self.cluster.n_nodes) if nodes is None else list(nodes)
        return sum(self.placement[i, n] for i in pods for n in candidates if (i, n) in self.placement)

    def nodes_of(self, i: int) -> list[int]:
        """Return the nodes to which pod i may be bound."""
        return [n for n in range(self.cluster.n_nodes) if (i, n) in self.placement]

    def at_most(self, terms: Sequence[tuple[Fraction | int, Linear]], limit: Fraction | int) -> None:
        """Add the row `Σ coefficient·expression <= limit`, for non-negative expressions.

        Fractions are scaled to integers. Coefficients that are too large for CP-SAT's presolve
        (google/or-tools#5293) are scaled down; rounding makes the row weaker, never invalid.
        """
        scale = reduce(lcm, (value.denominator for value in (limit, *(number for number, _ in terms))), 1)
        coefficients = [int(number * scale) for number, _ in terms]
        divisor = max(reduce(gcd, coefficients, 0), 1)
        row_weight = sum(map(abs, coefficients))
        divisor = max(divisor, -(-row_weight // _MAX_ROW_WEIGHT))  # rounded up
        row = sum(number // divisor * term for number, (_, term) in zip(coefficients, terms, strict=True))
        self.model.add(row <= int(limit * scale) // divisor)

    def solve(self, *, minimise: Sequence[Linear]) -> cp_model.CpSolver | Literal[False] | None:
        """Solve the model, with the sum of the expressions in `minimise` as its objective.

        Only feasibility matters for the check. The objective selects a simple solution, which the caller is
        more likely to turn into a valid plan.

        Returns
        -------
        CpSolver, False or None
            The solver that holds a solution; False if there is no solution; None if time ran out first.
        """
        from ....solver.backends.cpsat import cp_solver

        self.model.minimize(sum(minimise))
        solver = cp_solver()
        solver.parameters.max_deterministic_time = _MAX_DETERMINISTIC_TIME
        status = solver.solve(self.model)
        if status in (cp_model.OPTIMAL, cp_model.FEASIBLE):
            return solver
        return False if status == cp_model.INFEASIBLE else None

    # -- where pods may go --

    def _new_placement_variable(self, name: str, key: tuple[int, int]) -> cp_model.IntVar:
        if len(self.placement) >= MAX_CHOICES:
            raise TooLarge
        self.placement[key] = self.model.new_bool_var(name)
        return self.placement[key]

    def _state_without_victims(self) -> State:
        state = self.start.copy()
        for v in self.victims:
            state.remove(v)
        if state.claims is not None:
            for key in [key for key in state.claims.allocations if state.claims.is_idle(key)]:
                state.claims.deallocate(key)
        return state

    def _candidate_nodes(self, i: int) -> list[int]:
        """Return the nodes on which pod i passes the monotone filters once all victims are evicted."""
        skipped = self._non_monotone_filters(i)
        cycle = framework_for(self.cluster, i).pre_filter(self.state_without_victims, i)
        all_nodes = list(range(self.cluster.n_nodes))
        if cycle.rejected is not None:
            return all_nodes if cycle.rejected.plugin in skipped else []
        passing = [n for n in all_nodes if cycle.excluded_nodes is None or not cycle.excluded_nodes[n]]
        for plugin, data in cycle.active_filters:
            if plugin.name not in skipped:
                verdicts = {
                    n: plugin.check_exactly(plugin.fork(data, self.state_without_victims, i, n))
                    for n in passing
                }
                passing = [n for n, rejection_reason in verdicts.items() if not rejection_reason]
        return passing

    def _non_monotone_filters(self, i: int) -> frozenset[str]:
        """Return the filters that pod i might pass only because another pod is present."""
        info = self.cluster.pods[i]
        skipped = _NON_MONOTONE_FILTERS
        if info.terms.required_affinity:
            skipped |= {names.INTER_POD_AFFINITY}
        if _shares_volumes(self.cluster, i):
            skipped |= _VOLUME_FILTERS
        return skipped


def _victims(cluster: Cluster) -> list[int]:
    """Return the running pods that some pending pod has the priority to preempt."""
    pods, never_evict = cluster.pods, never_evict_mask(cluster)
    max_priority = max((pods[i].priority for i in cluster.pending if pods[i].preempts), default=None)
    if max_priority is None:
        return []
    outranked = (v for v in cluster.bound if min_preemptor_priority(cluster, v) <= max_priority)
    removable = (v for v in outranked if not default_limits(cluster).protects(v))
    return [v for v in removable if never_evict is None or not never_evict[v]]


def _shares_volumes(cluster: Cluster, i: int) -> bool:
    """Whether pod i may share a volume with another pod, through a claim or an inline disk."""
    claims = _volume_claims(cluster, i)
    disks = (getattr(volume, source) for volume in cluster.pods[i].pod.spec.volumes for source in _DISKS)
    others = (j for j in range(len(cluster.pods)) if j != i)
    return any(disk is not None for disk in disks) or (
        bool(claims) and any(claims & _volume_claims(cluster, j) for j in others)
    )


def _volume_claims(cluster: Cluster, i: int) -> frozenset[tuple[str, str]]:
    info = cluster.pods[i]
    sources = (volume.persistent_volume_claim for volume in info.pod.spec.volumes)
    return frozenset((info.namespace, item.claim_name) for item in sources if item is not None)
