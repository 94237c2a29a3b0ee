"""Pods on nodes that may be overloaded for a while.

The compiled local search (`solver.kernel`) enforces topology spread, pod affinity and host ports at every
step, and removes the overload. Other constraints are left to the filters that turn a placement into a plan.
"""

from __future__ import annotations

from functools import cached_property
from typing import TYPE_CHECKING, Final

import numpy as np

from ...framework.rules.affinity import required_affinity
from ...framework.rules.affinity_groups import term_matcher
from ...solver.arrays.capacities import capacities_of
from ...solver.arrays.counters import Rule
from ...solver.arrays.model import OUT
from ...solver.deadline import Deadline
from ...solver.kernel import search
from ...solver.kernel.compiler import load_kernel
from ...solver.kernel.search_state import STEPS
from ...solver.local.state import Items, build_state, copy_state, set_free_capacity, usable_nodes
from ...solver.work import MOVE, STEP, charge
from .priced_model import base_model

if TYPE_CHECKING:
    from numpy.typing import ArrayLike

    from ...encoders.problem import PodClass, Problem
    from ...framework.definitions.arrays import Bools, Ints
    from ...solver.bounds.safe_bounds import Floats
    from ...solver.kernel.search_state import SearchArrays

# Admitting nodes that are tried for one pod.
_TRIES: Final = 8
# Pods up to which loading the compiled kernel does not pay, and the factor by which they get more patience.
_FEW_PODS: Final = 150
_COMPILED_PATIENCE: Final = 20
# Slightly above 1, so that equal losses go to the emptier node.
_WORST_FIT: Final = 1.02
_PLENTY: Final = 1e30


class Placement:
    """The node of each pending or movable pod, with undo. Pods are numbered by their position in `pods`.

    Attributes
    ----------
    pods, pod_class, origin, node : int64[P]
        The pending pod or replacement, its class, its node in the input and its node now, or `OUT`.
    allowed : bool[C, N]
    demand, free : float[D, P], float[D, N]
    open : bool[N]
        Nodes that may receive pods.
    pinned, follows : bool[P]
        Pods that `repair` leaves alone, and pods that need another pod in their domain.
    log : list of (int, int)
        Changed pods with their previous nodes.
    """

    def __init__(self, problem: Problem, seed: int) -> None:
        self.problem, self.random = problem, np.random.default_rng(seed)
        self._model = model = base_model(problem)
        count = int(model.first_item[model.n_pending])
        self.pods, self.pod_class = model.pods[:count], model.item_class[:count]
        # Replicas that attract each other can move one by one within their domain, so they need no counter.
        self._counters = [c for c in model.counters if c.rule < Rule.AFFINITY or c.necessary]
        followers = {k for c in self._counters if c.rule >= Rule.AFFINITY for k in c.carriers or c.matching}
        masks = zip(problem.classes, usable_nodes(model), strict=True)
        self.allowed = np.array(
            [m if c.index in followers else _near_matches(problem, c, m) for c, m in masks]
        )
        self.follows = np.isin(self.pod_class, list(followers))
        self.demand = model.demand[self.pod_class].T.astype(float, order="C")
        self.free = np.maximum(capacities_of(problem).free, 0).astype(float)
        self.origin, self._home_class = np.full(count, OUT), self.pod_class.copy()
        self.open = np.ones(problem.cluster.n_nodes, dtype=np.bool_)
        self.pinned = np.zeros(count, dtype=np.bool_)
        self.log: list[tuple[int, int]] = []
        assert problem.mobility is not None
        position = {pod: p for p, pod in enumerate(self.pods.tolist())}
        moving = [position[problem.mobility.successors[pod]] for pod in model.pods[count:].tolist()]
        self._home_class[moving] = model.item_class[count:]
        self.origin[moving] = model.home[self._home_class[moving]]
        self._usage = model.demand[self._home_class].T.astype(float, order="C")
        self.node, self.capacity, running = self.origin.copy(), self.free.copy(), self.origin != OUT
        np.add.at(self.capacity.T, self.origin[running], self._usage.T[running])
        self._scale = np.count_nonzero(self.demand, axis=1) / np.maximum(self.demand.sum(axis=1), 1)
        self.size, self._seed = self._scale @ self.demand, seed
        self._linked = np.isin(
            self.pod_class, [k for c in self._counters for k in (*c.carriers, *c.matching)]
        )
        self._compiled = load_kernel(search, Deadline.after(1.0)) if count > _FEW_PODS else None
        self._restricted = False

    @property
    def moved(self) -> Bools:
        """The running pods that have left their node."""
        return np.asarray((self.origin != OUT) & (self.node != self.origin))

    def assign(self, changes: dict[int, int], *, check: bool = True) -> bool:
        """Give pods new nodes, regardless of capacity, unless that breaks a constraint between pods."""
        state, pods = self._state, np.array(list(changes), dtype=np.int64)
        state.target[pods, 0] = list(changes.values())
        if not self._run(search.TRY_ASSIGN if check else search.ASSIGN, pods):
            return False
        for p, new in changes.items():
            old, self.node[p] = int(self.node[p]), new
            self.log.append((p, old))
            for node, sign in ((old, 1), (new, -1)):
                if node != OUT:
                    self.free[:, node] += (
                        sign * (self._usage if node == self.origin[p] else self.demand)[:, p]
                    )
        return True

    def undo(self) -> None:
        """Revert the changes in the log."""
        self.assign(dict(reversed(self.log)), check=False)
        self.log.clear()

    def admitting(self, p: int, nodes: ArrayLike, count: int) -> list[int]:
        """Return the first few of some nodes that the constraints between pods allow for a pod."""
        charge(2 * MOVE)
        candidates = np.array(nodes, dtype=np.int64)
        count = self._run(search.ADMIT, candidates, p, 0, count) if self._linked[p] else count
        admitted: list[int] = candidates[:count].tolist()
        return admitted

    def insert(self, p: int, remaining: Floats) -> bool:
        """Put a pod on the open node that best suits the `remaining` demand, or that it overloads least."""
        nodes = np.flatnonzero(self.open & self.allowed[self.pod_class[p]])
        free, demand = self.free.take(nodes, axis=1), self.demand[:, p]
        overload = self._scale @ np.maximum(demand[:, None] - free, 0)
        ranked = nodes[np.lexsort((_usable_capacity_lost(free, demand, remaining), overload))]
        return any(self.assign({p: node}) for node in self.admitting(p, ranked, _TRIES))

    def repair(self, patience: int, deadline: Deadline, *, displace: int = 0) -> bool:
        """Relocate and swap pods until no node is overloaded; give up after `patience` steps without a gain.

        At most `displace` pods that are still on their original node may move.
        """
        if self.free.min(initial=0) >= 0:
            return True
        if self._compiled is None and len(self.pods) > _FEW_PODS:
            self._compiled = load_kernel(search, deadline)
        if self._compiled is None and deadline.expired:
            return False
        if not self._restricted:  # by now the caller has restricted `allowed`
            self._restricted = True
            self.__dict__.pop("_state", None)
        state = self._state
        set_free_capacity(state, self.free.T)
        state.open[:], state.movable[:], before = self.open, ~self.pinned, int(state.scalars[STEPS])
        patience = patience * _COMPILED_PATIENCE if self._compiled else patience // 4
        repaired = self._run(search.REPAIR, self.node, 0, patience, displace)
        charge(MOVE + STEP * int(state.scalars[STEPS] - before))
        changed = np.flatnonzero(state.node != self.node).tolist()
        return bool(repaired) and self.assign({p: int(state.node[p]) for p in changed}, check=False)

    def _run(self, task: int, items: Ints, first: int = 0, second: int = 0, third: int = 0) -> int:
        return (self._compiled or search.run_task)(self._state, task, items, first, second, third)

    @cached_property
    def _state(self) -> SearchArrays:
        """The kernel's copy of the placement. A pod at its origin counts for others, but is not checked."""
        kernel, items = (
            self._compiled or search.run_task,
            Items(self._home_class, self.pod_class, self.origin),
        )
        state = copy_state(
            build_state(self._model, items, list(self.allowed), self._counters, kernel), self._seed
        )
        state.target[:, 0] = self.node
        kernel(state, search.ASSIGN, np.arange(len(self.node)), 0, 0, 0)
        return state


def _usable_capacity_lost(free: Floats, demand: Floats, remaining: Floats) -> Floats:
    """Rate nodes for a pod; lower is better, and infinite if it does not fit. `free` has shape (D, nodes).

    A node's usable capacity is the share of the remaining demand that its scarcest dimension can hold. Losing
    little of it keeps one dimension from stranding another.
    """
    requested = np.flatnonzero(demand)
    scale = np.maximum(remaining[requested, None], 1)
    shares = free[requested] / scale
    shares_after = (shares - demand[requested, None] / scale).min(axis=0, initial=_PLENTY)
    return np.where(
        shares_after >= 0, shares.min(axis=0, initial=_PLENTY) - _WORST_FIT * shares_after, np.inf
    )


def _near_matches(problem: Problem, cls: PodClass, mask: Bools) -> Bools:
    """Restrict some nodes to the domains that satisfy a class's pod affinity now, if there are any."""
    cluster = problem.cluster
    terms = required_affinity(cluster, cls.pod)
    for term in terms:
        domains, matcher = cluster.domains(term.topology_key), term_matcher(cluster, *terms)
        if matcher is not None and (matches := problem.state.tally(matcher, domains.bins)).any():
            mask = mask & (domains.to_nodes(matches) > 0)
    return mask
