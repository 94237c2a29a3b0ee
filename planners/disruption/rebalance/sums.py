"""The aggregate relaxation of rebalancing and consolidation, without a variable per class and node.

Free nodes. For each resource r and each set S of nodes to which some pods are confined:

    Σ_{n in S} room_r(n)·(1 − free[n]) >= the least demand of those pods

where room_r(n) is the free capacity of n once all movable pods have left. Further rows count whole pods,
devices, volumes and pods that exclude each other. Freeing a node moves all its pods. The goal `pack` uses the
same rows for the nodes without a fixed pod.

Admission. Admitted pods fit in the total free capacity, and those beyond what fits now need moves.

The goal `spread` is bounded by `evenness`.
"""

from __future__ import annotations

from collections import Counter
from functools import cached_property
from typing import TYPE_CHECKING, Final

import numpy as np
from ortools.sat.python import cp_model

from ....encoders.linear import add_at_most
from ....encoders.moves import leavers_of, waiting
from ....encoders.terms import Goal, Terms
from ....framework.definitions import names
from ....framework.rules.spread import hard_constraints
from ....models import tiers
from ....models.kubernetes.node import HOSTNAME
from ....solver.arrays.capacities import capacities_of
from ....solver.backends.sparse_rows import rows_of
from ....solver.bounds.lp_relaxation import point, relaxed
from ....solver.bounds.sums import Sums
from ...packing.exclusion import exclusive_classes
from .evenness import least_squares
from .spread_floors import node_limits, spread_floors

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Mapping

    from ....encoders.problem import PodClass, Problem
    from ....framework.definitions.arrays import Bools, Ints
    from ....solver.deadline import Deadline

#: The most node sets that confine classes: the set of all nodes, then those with the most pods.
_MOST_SETS: Final = 40
# Time that a linear relaxation gets even after the deadline.
_LP_SECONDS: Final = 1.0
# Rounded rows for each dimension.
_ROUNDINGS: Final = 3
# The weight, in moves, of the most expensive node in `relaxed`.
_GAIN_WEIGHT: Final = 10**6


class MoveSums(Sums):
    """The aggregate relaxation of one problem.

    Parameters
    ----------
    copies : mapping, optional
        Empty nodes that each represent several equal nodes. Their `free` variable counts the unused ones.
    pending : bool
        Whether to admit only plans that place every pending pod that has a feasible node.

    Attributes
    ----------
    goals : dict
        The tiers that they speak of.
    free : dict
        Node -> whether it is free; for goals of nodes.
    """

    def __init__(
        self, problem: Problem, copies: Mapping[int, int] | None = None, *, pending: bool = False
    ) -> None:
        assert problem.mobility is not None
        self._problem, self._mobility = problem, problem.mobility
        self._pending, self._copies = pending, np.ones(problem.cluster.n_nodes, dtype=object)
        for node, count in (copies or {}).items():
            self._copies[node] = count
        self._certain = ~np.isin(np.arange(len(self._copies)), list(copies or ()))
        self.model = cp_model.CpModel()
        self.goals: dict[str, Goal] = {}
        self.free: dict[int, cp_model.IntVar] = {}
        self._admitted: dict[int, tuple[cp_model.IntVar, int]] = {}
        asking = problem.asking(names.NODE_RESOURCES_FIT, problem.classes)
        self._asking = {c.index for c in asking if c.bounded}
        if self._mobility.goal == "admit":
            self._admit()
        elif self._mobility.goal in ("free-nodes", "cheapest"):
            self._free_nodes(self._mobility.kept)
        elif self._mobility.goal == "pack":
            self._nodes_in_use()

    def bound(self, name: str, fixed: Iterable[tuple[str, int]], solver: cp_model.CpSolver) -> int | None:
        """See `Sums`."""
        if self._mobility.goal != "spread" or self._mobility.waiting:
            fixed = list(fixed)
            bound = super().bound(name, fixed, solver)
            return self._linear_bound(name, fixed) if bound is None and name in self.goals else bound
        if name == "spread":
            return self._least_squares[-1]
        if name == tiers.MOVES:
            wanted = dict(fixed)["spread"]
            return next((m for m, least in enumerate(self._least_squares) if least <= wanted), None)
        return None

    def _linear_bound(self, name: str, fixed: Iterable[tuple[str, int]]) -> int | None:
        goal, model = self.goals[name], self.model.clone()
        self.hold(fixed, model)
        rows, sign = rows_of(model), 1 if goal.sense == "min" else -1
        cost = np.zeros_like(rows.low)
        cost[[v.index for v in goal.terms.variables]] = goal.terms.coefficients
        least = relaxed(rows, sign * cost, _LP_SECONDS)
        return None if least is None else sign * least + goal.terms.constant

    @cached_property
    def _least_squares(self) -> list[int]:
        return least_squares(self._problem, self._mobility.limit)

    def freest(
        self, deadline: Deadline, fixed: Iterable[tuple[str, int]] = (), keep: Iterable[int] = ()
    ) -> list[int]:
        """Return the nodes that the linear relaxation frees completely."""
        return [node for node, value in self.relaxed(deadline, fixed, keep).items() if value >= 1]

    def relaxed(
        self, deadline: Deadline, fixed: Iterable[tuple[str, int]] = (), keep: Iterable[int] = ()
    ) -> dict[int, float]:
        """Solve the linear relaxation for the first tier and then the moves; return the values of `free`."""
        model = self._guide.clone()
        self.hold(fixed, model)
        rows, goal = (
            rows_of(model),
            self.goals.get(tiers.PRICE) or self.goals.get("pack") or self.goals[tiers.FREE_NODES],
        )
        rows.high[[self.free[node].index for node in keep]] = 0
        cost, moves = np.zeros_like(rows.low), self.goals[tiers.MOVES].terms
        gains = np.abs(goal.terms.coefficients)
        cost[[v.index for v in goal.terms.variables]] = -_GAIN_WEIGHT * (gains / gains.max(initial=1))
        cost[[v.index for v in moves.variables]] += np.array(moves.coefficients, dtype=np.int64)
        values = point(rows, cost, max(deadline.remaining, _LP_SECONDS))
        return {} if values is None else {n: round(values[v.index], 6) for n, v in self.free.items()}

    # -- free nodes --

    def _nodes_in_use(self) -> None:
        problem = self._problem
        fixed = np.bincount(
            problem.state.node_of[list(problem.fixed_pods)], minlength=problem.cluster.n_nodes
        )
        self._free_nodes(fixed > 0)
        del self.goals[tiers.FREE_NODES]
        used = Terms(constant=problem.cluster.n_nodes)
        for literal in self.free.values():
            used.add(literal, 1, -1)
        self.goals["pack"] = Goal("pack", "min", used, used.low, used.high)

    def _free_nodes(self, kept: Bools) -> None:
        problem, mobility = self._problem, self._mobility
        here = np.zeros(problem.cluster.n_nodes, dtype=np.int64)
        for v in problem.victims:
            here[v.node] += v.size
        for node in np.flatnonzero(~kept).tolist():
            self.free[node] = self.model.new_int_var(0, self._copies[node], f"free[{node}]")
        for nodes, most in mobility.floors:
            extra = sum(self._copies[n] - 1 for n in nodes)
            self.model.add(sum(self.free.get(n, 0) for n in nodes) <= max(most + extra, 0))
        for limit in mobility.retry_limits:
            homes = problem.state.node_of[limit.pods].tolist()
            self.model.add(sum(self.free[n] for n in homes if n in self.free) <= limit.retries)
        for quota in mobility.rules.allowances.quotas:
            added = ((int(problem.state.node_of[i]), amount) for i, amount in quota.growth.items())
            self.model.add(sum(amount * self.free[n] for n, amount in added if n in self.free) <= quota.free)
        self._add_sets(self.model, self._loads(within_domains=False))
        for supply, taken, _ in self._counted_capacities():
            self._row(self.model, supply > 0, supply, taken)
        for supply, taken in node_limits(problem, self._certain):
            self._row(self.model, supply > 0, supply, taken)
        self._add_conflicts()
        gone, count, paid = Terms(), Terms(), Terms()
        for node, literal in self.free.items():
            gone.add(literal, 1, int(here[node]))
            count.add(literal, self._copies[node])
            if mobility.prices is not None:
                paid.add(literal, self._copies[node], -int(mobility.prices[node]))
        if mobility.most is not None:
            self.model.add(gone.expression() <= mobility.most)
        if mobility.prices is not None:
            paid.constant = int(mobility.prices @ self._copies)
            self.goals[tiers.PRICE] = Goal(tiers.PRICE, "min", paid, paid.low, paid.high)
        self.goals[tiers.FREE_NODES] = Goal(tiers.FREE_NODES, "max", count, 0, count.high)
        self.goals[tiers.MOVES] = Goal(tiers.MOVES, "min", gone, 0, gone.high)

    def _counted_capacities(self) -> Iterator[tuple[Ints, int, Ints]]:
        """Yield the supply by node, the demand of all running pods, and the demand of one pod by class.

        Each dimension of `capacities_of` comes as it is, and in whole multiples of the requests for which
        rounding down leaves the least slack.
        """
        problem = self._problem
        if not problem.fits_in_64_bits:
            return
        capacities, victims = capacities_of(problem), problem.victims
        class_of = {v.index: index for index, each in leavers_of(problem).items() for v in each}
        sizes = np.array([v.size for v in victims], dtype=np.int64)
        pending = np.array([waiting(problem, cls) for cls in problem.classes], dtype=np.int64)
        supplies = np.maximum(capacities.free, 0).T
        np.add.at(supplies, [v.node for v in victims], capacities.release * sizes[:, None])
        usages = np.minimum(capacities.release, capacities.demand[[class_of[v.index] for v in victims]])
        for supply, usage, demand in zip(supplies.T, usages.T, capacities.demand.T, strict=True):
            load = {
                unit: (usage // unit @ sizes + demand // unit @ pending) / max((supply // unit).sum(), 1)
                for unit in np.unique(demand[demand > 0]).tolist()
            }
            for unit in {1, *sorted(load, key=load.__getitem__)[-_ROUNDINGS:]}:
                yield supply // unit, int(usage // unit @ sizes), demand // unit

    def _add_conflicts(self) -> None:
        """Add that pods which exclude each other from a node need as many nodes as they have now."""
        problem, units, leavers = self._problem, self._problem.cluster.unit_of, leavers_of(self._problem)
        for classes, members, keyed in exclusive_classes(problem):
            homes = np.zeros((len(classes), len(keyed)), dtype=np.bool_)
            for row, cls in zip(homes, classes, strict=True):
                row[[v.node for v in leavers.get(cls.index, ()) if members[units[v.pod]]]] = True
            masks = homes | [cls.mask for cls in classes]
            sets = {mask.tobytes(): mask for mask in np.vstack((masks.any(axis=0), masks))}
            for inside in list(sets.values())[:_MOST_SETS]:  # each with the pods that are confined to it
                if keyed[inside].all():
                    needed = homes[~(masks & ~inside).any(axis=1)].any(axis=0).sum()
                    self._row(self.model, inside, inside.astype(np.int64), int(needed))

    @cached_property
    def capacity(self) -> Ints:
        """Each node's capacity for movable pods, by resource and then in slots; (R + 1, N)."""
        problem = self._problem
        free = np.vstack((problem.free_now, problem.slots_now[np.newaxis])).astype(object)
        capacity: Ints = np.maximum(free, 0)
        for v in problem.victims:
            capacity[:-1, v.node] += v.usage * v.size
            capacity[-1, v.node] += v.size
        return capacity

    @cached_property
    def _guide(self) -> cp_model.CpModel:
        """The model if pods with topology spread stay in their domains: more realistic, but no bound."""
        model = self.model.clone()
        self._add_sets(model, self._loads(within_domains=True))
        return model

    def _loads(self, *, within_domains: bool) -> Iterator[tuple[Bools, Ints]]:
        """Yield the nodes that some pods can end on, and the least that these pods take; (R + 1,)."""
        problem, cluster = self._problem, self._problem.cluster
        floors = {} if within_domains else spread_floors(problem, self._certain)
        for cls in problem.classes:
            victims, inside = leavers_of(problem).get(cls.index, ()), cls.mask.copy()
            inside[[v.node for v in victims]] = True
            keys = [c.topology_key for c in hard_constraints(cluster, cls.pod) if c.topology_key != HOSTNAME]
            ids = cluster.domains(keys[0]).ids if keys and within_domains else None
            for v in victims:
                yield (
                    inside if ids is None else inside & (ids == ids[v.node]),
                    self._least(cls, v.usage) * v.size,
                )
            if cls.index in floors:
                least = np.min([self._least(cls, v.usage) for v in victims], axis=0)
                for domain, count in floors[cls.index]:
                    yield inside & domain, least * count
                    yield inside, -least * count  # counted above
            if self._pending and cls.mask.any():
                yield inside, self._least(cls, cls.request) * waiting(problem, cls)

    def _add_sets(self, model: cp_model.CpModel, loads: Iterable[tuple[Bools, Ints]]) -> None:
        """Add the capacity rows of all nodes, and of the node sets to which most pods are confined."""
        totals = {b"\x01" * len(self._copies): np.zeros(len(self.capacity), dtype=object)}
        for inside, load in loads:
            totals[inside.tobytes()] = totals.get(inside.tobytes(), 0) + load
        masks = np.array([np.frombuffer(key, dtype=np.bool_) for key in totals])
        amounts = np.array(list(totals.values()))
        for inside in (masks[0], *masks[1:][np.argsort(-amounts[1:, -1], kind="stable")[:_MOST_SETS]]):
            for capacity, taken in zip(
                self.capacity, amounts[~(masks & ~inside).any(axis=1)].sum(axis=0), strict=True
            ):
                self._row(model, inside, capacity, taken)

    def _least(self, cls: PodClass, usage: Ints) -> Ints:
        """The least usage of one pod, whether it stays or moves; (R + 1,)."""
        fixed = cls.index in self._asking
        asked = cls.request if fixed else np.zeros_like(cls.request)
        if cls.served:
            asked = asked.copy()
            asked[list(cls.served)] = 0
        return np.append(np.minimum(asked, usage).astype(object), int(fixed))

    def _row(self, model: cp_model.CpModel, inside: Bools, capacity: Ints, taken: int) -> None:
        """Add one resource's row: the nodes that are not freed must hold all remaining usage."""
        nodes = [n for n in np.flatnonzero(inside & (capacity > 0)).tolist() if n in self.free]
        spare = int(capacity[inside] @ self._copies[inside]) - int(taken)
        variables = [self.free[n] for n in nodes]
        add_at_most(model, [int(capacity[n]) for n in nodes], variables, self._copies[nodes].tolist(), spare)

    # -- admitted pods --

    def _admit(self) -> None:
        problem = self._problem
        admitted = self._admitted
        for cls in problem.classes:
            most = min(waiting(problem, cls), int(cls.limit.sum()))
            if most > 0:
                admitted[cls.index] = self.model.new_int_var(0, most, f"A[{cls.index}]"), most
        capacity = np.maximum(np.vstack((problem.free_now, problem.slots_now[np.newaxis])), 0)
        total = capacity.astype(object).sum(axis=1)
        for index, victims in leavers_of(problem).items():
            for v in victims:
                whole = np.append(v.usage.astype(object), 1)
                total = total + (whole - self._least(problem.classes[index], v.usage)) * v.size
        for r, most_free in enumerate(total):
            pairs = [
                (*admitted[i], self._asked(problem.classes[i], r)) for i in admitted if i in self._asking
            ]
            add_at_most(
                self.model,
                [asked for _, _, asked in pairs],
                [variable for variable, _, _ in pairs],
                [most for _, most, _ in pairs],
                int(most_free),
            )
        variables, uppers = [v for v, _ in admitted.values()], [most for _, most in admitted.values()]
        for supply, taken, demand in self._counted_capacities():
            add_at_most(
                self.model, demand[list(admitted)].tolist(), variables, uppers, int(supply.sum()) - taken
            )
        self._moves_of_admission()
        for level in problem.levels:
            came = Terms()
            for index, (variable, most) in admitted.items():
                if problem.classes[index].priority == level:
                    came.add(variable, most)
            self.goals[tiers.scheduled(level)] = Goal(tiers.scheduled(level), "max", came, 0, came.high)

    def _moves_of_admission(self) -> None:
        """Bound the moves: admitting more pods than fit now requires moving others.

        On a node that now fits at most P pods of the smallest request, limited by resource r, a departing pod
        frees space for at most its usage of r divided by that request, rounded up.
        """
        problem = self._problem
        coming = [problem.classes[index] for index in self._admitted]
        if not coming or any(cls.index not in self._asking for cls in coming):
            return
        least = np.min([[*(self._asked(c, r) for r in range(len(c.request))), 1] for c in coming], axis=0)
        reached = np.logical_or.reduce([cls.mask for cls in coming])
        free = np.maximum(np.vstack((problem.free_now, problem.slots_now[np.newaxis])), 0)
        asked = np.flatnonzero(least > 0)
        rooms = (free[asked] // least[asked, np.newaxis]).astype(np.int64)
        total, movers = 0, Counter[int]()
        for node in np.flatnonzero(reached).tolist():
            scarcest = int(rooms[:, node].argmin())
            total += int(rooms[scarcest, node])
            r = int(asked[scarcest])
            for v in problem.victims_on.get(node, ()):
                used = 1 if r == len(v.usage) else int(v.usage[r])
                movers[-(-used // int(least[r]))] += v.size
        gone, came = Terms(), Terms()
        for more, number in sorted(movers.items()):
            variable = self.model.new_int_var(0, number, f"M[{more}]")
            gone.add(variable, number)
            came.add(variable, number, -more)
        for variable, most in self._admitted.values():
            came.add(variable, most)
        add_at_most(self.model, came.coefficients, came.variables, came.uppers, total)
        if self._mobility.most is not None:
            self.model.add(gone.expression() <= self._mobility.most)
        self.goals[tiers.MOVES] = Goal(tiers.MOVES, "min", gone, 0, gone.high)

    def _asked(self, cls: PodClass, r: int) -> int:
        if r == len(cls.request):
            return 1
        return 0 if r in cls.served else int(cls.request[r])
