"""Pods on nodes that may be overloaded for a while.

A `Layout` enforces topology spread, pod affinity and host ports at every step, and `solver.kernel` removes
the overload. Other constraints are left to the filters that turn a placement into a plan.
"""

from __future__ import annotations

from functools import cached_property
from itertools import islice
from typing import TYPE_CHECKING, Final

import numpy as np

from ...framework.rules.affinity import matches_incoming, required_affinity
from ...framework.rules.affinity_groups import term_matcher
from ...solver.bounds.capacities import capacities_of
from ...solver.kernel import loops
from ...solver.kernel.arrays import MOVABLE, PINNED, STEPS, Arrays, build_arrays, freedom_of, with_regions
from ...solver.kernel.compiler import load_loops
from ...solver.local.building import usable_nodes
from ...solver.local.construction import usable_capacity_lost
from ...solver.local.coupling import rules_by_pod
from ...solver.local.items import OUT, Item, Region, Tie
from ...solver.local.layout import BitField, Layout
from ...solver.local.ties import Affinity, affinity_ties
from ...solver.work import MOVE, STEP, charge

if TYPE_CHECKING:
    from collections.abc import Collection, Iterable

    from ...encoders.problem import PodClass, Problem
    from ...framework.vocabulary.arrays import Bools, Ints
    from ...solver.bounds.safe_bounds import Floats
    from ...solver.deadline import Deadline

# Admitting nodes that are tried for one pod.
_TRIES: Final = 8
# Pods up to which loading the compiled loops does not pay, and the factor by which they get more patience.
_FEW_PODS: Final = 150
_COMPILED_PATIENCE: Final = 20
# Running pods that one repair may move, if any.
_DISPLACED: Final = 24


class Placement:
    """The node of each pending or movable pod, with undo. Pods are numbered by their position in `pods`.

    Attributes
    ----------
    pods, kind, origin, node : int64[P]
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
        capacities, rules = capacities_of(problem), rules_by_pod(problem, 1)
        pairs = [(pod, cls.index) for cls in problem.classes for pod in cls.pods]
        self.pods, self.kind = np.array(pairs, dtype=np.int64).T.copy()
        ties = [(tie, pods) for tie, pods in affinity_ties(problem) if _is_followed(problem, tie)]
        tied = {pod for tie, pods in ties for pod in (tie.carriers if isinstance(tie, Affinity) else pods)}
        self.allowed = np.array([_allowed(problem, cls, tied) for cls in problem.classes])
        self.follows = np.isin(self.pods, list(tied))
        self.demand = capacities.demand[self.kind].T.astype(float, order="C")
        self.free = np.maximum(capacities.free, 0).astype(float)
        self.origin = np.full(len(pairs), OUT)
        self.open = np.ones(problem.cluster.n_nodes, dtype=np.bool_)
        self.pinned = np.zeros(len(pairs), dtype=np.bool_)
        self.log: list[tuple[int, int]] = []
        anywhere = Region(list(range(len(self.open))), self.open.tobytes())

        def item(pod: int) -> Item:
            return Item(pod, 0, 0, 0.0, 0, anywhere, OUT, 0, rules.get(pod))

        # A pod that stays counts for the constraints of other pods, but its own are not checked again.
        self._arriving = [item(problem.classes[c].pod) for _, c in pairs]
        self._staying: dict[int, Item] = {}
        self._usage = self.demand.copy()
        position = {pod: p for p, (pod, _) in enumerate(pairs)}
        by_pod = dict(zip(self.pods.tolist(), self._arriving, strict=True))
        if problem.mobility is not None:
            for pod, v in {pod: each for each in problem.victims for pod in each.pods}.items():
                p = position[problem.mobility.successors[pod]]
                self.origin[p], self._usage[:, p] = v.node, capacities.release[v.index]
                self._staying[p] = by_pod[pod] = item(v.pod)
        for tie, pods in ties:
            for pod in pods & by_pod.keys():
                by_pod[pod].join(tie)
        self._seed, self._freedom = seed, np.minimum(list(map(freedom_of, self._arriving)), MOVABLE)
        items = [*self._arriving, *self._staying.values()]
        self._layout = Layout(items, [0] * len(self.open), [0.0] * len(self.open), 0, BitField(0, 0, 1))
        self.node, self.capacity = self.origin.copy(), self.free.copy()
        for p, staying in self._staying.items():
            self._layout.put(staying, int(self.origin[p]))
            self.capacity[:, self.origin[p]] += self._usage[:, p]
        self._layout.commit()
        self._scale = np.count_nonzero(self.demand, axis=1) / self.demand.sum(axis=1)
        self.size = self._scale @ self.demand

    @property
    def moved(self) -> Bools:
        """The running pods that have left their node."""
        return np.asarray((self.origin != OUT) & (self.node != self.origin))

    def assign(self, changes: dict[int, int], *, check: bool = True) -> bool:
        """Give pods new nodes, regardless of capacity, unless that breaks a constraint between pods."""
        layout, before = self._layout, [(p, int(self.node[p])) for p in changes]
        for p, node in before:
            if node != OUT:
                layout.take(self._item(p, node))
        valid = True
        for p, node in changes.items():
            if node != OUT:
                valid = valid and not layout.repels(self._item(p, node), node)
                layout.put(self._item(p, node), node)
        if valid := not check or (valid and layout.consistent(vacant_nodes=True)):
            self.log += before
            for p, old in before:
                self.node[p] = changes[p]
                for node, sign in ((old, 1), (changes[p], -1)):
                    if node != OUT:
                        amounts = self._usage if node == self.origin[p] else self.demand
                        self.free[:, node] += sign * amounts[:, p]
        else:
            layout.undo()
        layout.commit()
        return valid

    def undo(self) -> None:
        """Revert the changes in the log."""
        self.assign(dict(reversed(self.log)), check=False)
        self.log.clear()

    def admitting(self, p: int, nodes: Iterable[int], count: int) -> list[int]:
        """Return the first few of some nodes that the constraints between pods allow for a pod."""
        layout, item = self._layout, self._arriving[p]
        charge(2 * MOVE)
        if item.rules is None:
            return list(islice(nodes, count))
        if self.node[p] != OUT:
            layout.take(self._item(p, int(self.node[p])))
        found = list(islice((n for n in nodes if layout.fits(item, n)), count))
        layout.undo()
        return found

    def insert(self, p: int, remaining: Floats) -> bool:
        """Put a pod on the open node that best suits the `remaining` demand, or that it overloads least."""
        nodes = np.flatnonzero(self.open & self.allowed[self.kind[p]])
        free, demand = self.free.take(nodes, axis=1), self.demand[:, p]
        overload = self._scale @ np.maximum(demand[:, None] - free, 0)
        ranked = nodes[np.lexsort((usable_capacity_lost(free, demand, remaining), overload))]
        return any(self.assign({p: node}) for node in self.admitting(p, ranked.tolist(), _TRIES))

    def repair(self, patience: int, deadline: Deadline, *, displace: bool = False) -> bool:
        """Relocate and swap pods until no node is overloaded; give up after `patience` steps without a gain.

        Pods that are still on their original node move only with `displace`.
        """
        if self.free.min(initial=0) >= 0:
            return True
        s, pods = self._arrays, len(self.pods)
        compiled = load_loops(deadline) if pods > _FEW_PODS else None
        if compiled is None and deadline.expired:
            return False
        run, before = compiled or loops.run, int(s.tally[STEPS])
        run(s, loops.ASSIGN, self.node, 0, 0, 0)
        s.free[:], s.open[:] = self.free.T, self.open
        s.freedom[:pods] = np.where(self.pinned, PINNED, self._freedom)
        patience = patience * _COMPILED_PATIENCE if compiled else patience // 4
        repaired = run(s, loops.REPAIR, self.node, 0, patience, _DISPLACED * displace)
        charge(MOVE + STEP * int(s.tally[STEPS] - before))
        changed = np.flatnonzero(s.node[:pods] != self.node).tolist()
        return bool(repaired) and self.assign({p: int(s.node[p]) for p in changed}, check=False)

    @cached_property
    def _arrays(self) -> Arrays:
        """The state of the compiled loops, built once the caller has restricted `allowed`."""
        layout, staying = self._layout, list(self._staying)
        saved, need = layout.save(), np.hstack((self.demand, self._usage[:, staying]))
        layout.restore([OUT] * len(saved))
        s = build_arrays(layout, _table(need), _table(self.free), 1)
        layout.restore(saved)
        s.origin[staying], s.original[staying] = self.origin[staying], range(len(self.pods), len(saved))
        return with_regions(s, self.allowed, np.append(self.kind, self.kind[staying]), self._seed)

    def _item(self, p: int, node: int) -> Item:
        return self._staying[p] if node == self.origin[p] else self._arriving[p]


def _table(amounts: Floats) -> Ints:
    return np.array(amounts.T, dtype=np.int64, order="C")


def _is_followed(problem: Problem, tie: Tie) -> bool:
    """Whether to count an affinity. Replicas that attract each other can move one by one within a domain."""
    if problem.mobility is None or not isinstance(tie, Affinity):
        return problem.mobility is None
    cluster, pods = problem.cluster, (cls.pod for cls in problem.classes if cls.pod in tie.carriers)
    return not any(all(matches_incoming(cluster, t, i) for t in required_affinity(cluster, i)) for i in pods)


def _allowed(problem: Problem, cls: PodClass, tied: Collection[int]) -> Bools:
    """Return the nodes of a class; without a tie, within any domains that satisfy its pod affinity now."""
    cluster, mask = problem.cluster, usable_nodes(problem, cls)
    terms = () if cls.pod in tied else required_affinity(cluster, cls.pod)
    for term in terms:
        domains, matcher = cluster.domains(term.topology_key), term_matcher(cluster, *terms)
        if matcher is not None and (matches := problem.state.tally(matcher, domains.bins)).any():
            mask &= domains.to_nodes(matches) > 0
    return np.asarray(mask)
