"""Choose the nodes of a plan that the next integer program may change, and the kind of that program.

There are five kinds:

- a *subset* gives a few nodes to CP-SAT (`node_subsets`), which suits nodes that hold many pods;
- *racks* does the same for whole domains of the nodes that serve mainly gangs;
- a *dive* (`pattern_program`) handles more nodes, but not exactly, and keeps each gang in its domain;
- an *anchored dive* also keeps the most valuable pods on their nodes, so it seldom loses in a higher tier;
- *slots* is a dive whose last nodes CP-SAT chooses again.

Dives take their nodes from one *pool*: those with shared devices, the others, or both. A `Portfolio` finds
out what gains. `move_gangs` branches on the domains of gangs instead (`gang_starts`).

A node's *waste* is the reduced cost of its pattern. The wastes of all nodes add up to most of the plan's gap,
so programs prefer wasteful nodes, and then those whose capacity is scarce.
"""

from __future__ import annotations

from functools import cached_property
from typing import TYPE_CHECKING, Final, NamedTuple

import numpy as np

from ...runtime.deadline import peek_clock
from .node_subsets import PlanRows, SubsetProgram
from .pattern_program import PatternProgram
from .rounding import counts_of, from_pairs, from_patterns, pairs_of
from .rules import classes_with_omitted_rules
from .tactics import LARGE_DIVE, Attempt, Portfolio, Tactic

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence

    from ...framework.definitions.arrays import Bools, Ints
    from ...runtime.deadline import Deadline
    from ..arrays.model import ArrayModel, Assignment
    from ..kernel.tables import FloatVector
    from .integer_programs import IntegerPrograms
    from .pattern_master import PatternMaster
    from .program import Program

# The nodes at first, the weight and the seconds of each kind that uses CP-SAT.
_SUBSET: Final = (6, 2.0, 0.025)
_RACKS: Final = (40, 2.0, 0.15)
_SLOTS: Final = (100, 2.0, 0.8)
# The nodes, the weight and the `intended_gain` of each size of dive. The pools share those weights.
_DIVES: Final = ((35, 1.5, 0.0), (60, 3.5, 3.0), (LARGE_DIVE, 0.8, 0.0), (100_000, 0.7, 0.0))
# The nodes and the weight of the programs in which gangs choose their domains by branching.
_BRANCHINGS: Final = ((100, 1.5), (300, 1.5), (100_000, 0.7))
# An anchored dive draws the least dual value of an anchored pod from this range.
_ANCHORING_PRICES: Final = (3.0, 30.0)
# Up to this many nodes of other domains take the pods that those gangs displace.
_MAX_OTHER_NODES: Final = 100
# The chance of freeing a node that wastes no capacity, relative to a node with average waste.
_FREE_AT_RANDOM: Final = 0.1
# That chance is multiplied by the node's value relative to the mean, up to a limit, plus the second number.
_MAX_SCARCITY: Final = 2.0
_AMPLE: Final = 0.1
# The same for a node that does not suit the chosen pod of a subset's first node.
_UNRELATED: Final = 1e-6
# The same for an absent pod that the LP does not place, relative to one that it places.
_ENTER_AT_RANDOM: Final = 0.05
# A node's chance falls by the factor e with this reduced cost of lowering its cost in the tier.
_PROMISING_PRICE: Final = 0.05
# Dives leave out the nodes that serve mainly gangs, unless they are more than this share of all.
_MAX_SEPARATE_SHARE: Final = 0.5
# They free the nodes of rigid pods only with this chance, if the others are at least the second share.
_UNRESTRICTED_CHANCE: Final = 0.2
_MIN_FLEXIBLE_SHARE: Final = 0.4


class Change(NamedTuple):
    """An assignment that is likely to be no worse, if any. `report` takes the cost that it really saves."""

    hint: Assignment | None
    report: Callable[[float], None] = lambda _: None


class _PricedPlan:
    """A plan's pattern on each node, as seen by a master."""

    def __init__(self, programs: IntegerPrograms, master: PatternMaster, plan: Assignment) -> None:
        self._programs, self.master, self.plan = programs, master, plan
        self.patterns = master.patterns_of(*counts_of(programs.model, master.program, plan))
        self.waste = np.maximum(master.reduced_costs(self.patterns), 0)

    def weights(self, power: float = 1) -> FloatVector:
        """Return the chance that each node is freed."""
        waste, values = self.waste**power, self.master.node_values[self.master.program.type_of_node]
        scarcity = np.minimum(values / max(values.mean(), 1e-9), _MAX_SCARCITY)
        return np.asarray(waste / max(waste.mean(), 1e-9) + _FREE_AT_RANDOM * (scarcity + _AMPLE))

    @cached_property
    def pairs(self) -> Ints:
        """A pair (variable, node) for each new pod and eviction."""
        return pairs_of(self.patterns, np.arange(len(self.waste)))

    @cached_property
    def promise(self) -> FloatVector:
        """The chance that each node is chosen to lower the cost, such as by keeping a victim."""
        return np.exp(-self.master.saving_prices(self.patterns) / _PROMISING_PRICE)

    @cached_property
    def rows(self) -> PlanRows:
        minima = self._programs.minima
        return PlanRows(minima.with_evictions(self.master), self.patterns, minima)


def _whole_units(unit: Ints, nodes: Ints, count: int) -> Bools:
    """Return a mask of about `count` nodes: the units, such as racks, of the first of some `nodes`."""
    units, first, sizes = np.unique(unit[nodes], return_index=True, return_counts=True)
    order = first.argsort()
    return np.isin(unit, units[order][sizes[order].cumsum() - sizes[order] < count])


class PlanChanges:
    """The programs that improve the plans of one relaxation. Several threads may use it at once.

    Each call gets a `master` that it does not change, and the `costs` of a `plan` down to the master's tier.
    """

    def __init__(self, programs: IntegerPrograms) -> None:
        self._programs, self._random = programs, programs.random
        self._model: ArrayModel = programs.model
        self._program: Program = programs.program
        self._portfolio = Portfolio(self._tactics(), self._random)
        branchings = [
            Tactic("dive", np.ones(len(self._program.type_of_node), np.bool_), *each) for each in _BRANCHINGS
        ]
        self._branchings = Portfolio(branchings, self._random)
        self._priced: dict[int, _PricedPlan] = {}  # the latest of each tier

    def _tactics(self) -> list[Tactic]:
        types, programs = self._program.type_of_node, self._programs
        has_cards = np.asarray(self._program.bins.card_capacity.any(axis=1))[types]
        has_gangs = programs.gang_domain[types] >= 0
        is_dived = ~has_gangs | (programs.gang_share > _MAX_SEPARATE_SHARE)
        masks = {mask.tobytes(): mask for mask in (has_cards, ~has_cards & is_dived, has_cards | is_dived)}
        pools = [mask for mask in masks.values() if mask.any()]
        tactics = [Tactic("subset", np.ones_like(has_gangs), *_SUBSET)]
        if has_gangs.any():
            tactics.append(Tactic("racks", has_gangs, *_RACKS))
        for pool in pools:
            size, weight, seconds = _SLOTS
            # They go first, since one often attains the bound if nodes hold few pods.
            tactics.append(Tactic("slots", pool, size, weight / len(pools), seconds, seconds_per_node=0))
            for size, weight, gain in _DIVES:
                tactics.append(Tactic("dive", pool, size, weight / len(pools), intended_gain=gain))
                tactics.append(Tactic("anchored dive", pool, size, weight / len(pools), intended_gain=gain))
                if size >= pool.sum():
                    break
        return tactics

    def _price(self, master: PatternMaster, plan: Assignment) -> _PricedPlan:
        priced = self._priced.get(master.tier)
        if priced is None or priced.master is not master or priced.plan is not plan:
            self._priced[master.tier] = priced = _PricedPlan(self._programs, master, plan)
        return priced

    def _sample(self, weights: FloatVector) -> Ints:
        """Return the positions with a weight in a random order, in which heavy ones tend to come first."""
        # Dividing by exponential variates and sorting draws a weighted sample without replacement.
        order = np.argsort(-weights / self._random.exponential(size=len(weights)))
        return order[: np.count_nonzero(weights)]

    def improve(
        self,
        master: PatternMaster,
        costs: Sequence[int],
        plan: Assignment,
        pinned: set[int],
        seconds: float,
        deadline: Deadline,
        *,
        moves_waste: bool = True,
        max_rise: int = -1,
    ) -> Change:
        """Solve one program. A dive frees no more nodes than it can handle in about some `seconds`.

        `pinned` has the classes that local search would put back on their nodes. If it `moves_waste`, the
        result may cost as much as the plan (`SubsetProgram.solve`). A dive seeks a cost of at most the last
        of the `costs` plus `max_rise`, so the default asks for a gain.
        """
        start, attempt = peek_clock(), self._portfolio.choose(master.tier, seconds)
        priced, rigid = self._price(master, plan), list(self._rigid_classes | pinned)
        program_start, exact_seconds = peek_clock(), min(attempt.time_limit, deadline.remaining)
        if attempt.tactic.kind in {"subset", "racks"}:
            hint = self._solve_subset(attempt, priced, rigid, exact_seconds, moves_waste=moves_waste)
        else:
            hint = self._dive(attempt, priced, rigid, costs[-1], max_rise, exact_seconds, deadline)
        self._portfolio.resize(attempt, peek_clock() - program_start)
        return Change(hint, lambda saving: self._portfolio.record(attempt, peek_clock() - start, saving))

    def _solve_subset(
        self, attempt: Attempt, priced: _PricedPlan, rigid: list[int], seconds: float, *, moves_waste: bool
    ) -> Assignment | None:
        """Let CP-SAT change some nodes, to which as many classes of absent pods may come."""
        program, master, n_nodes = self._program, priced.master, attempt.n_nodes
        is_frozen = self._variables_of(rigid)
        if attempt.tactic.kind == "racks":
            order = self._sample(priced.weights() * attempt.tactic.pool)
            racks = self._programs.gang_domain[program.type_of_node]
            nodes = np.flatnonzero(_whole_units(racks, order, n_nodes))
        else:
            nodes = self._related_nodes(priced, is_frozen)[:n_nodes]
        types = np.bincount(program.type_of_node[nodes], minlength=program.n_types) > 0
        absent = (master.upper - priced.rows.counts)[: program.n_pending]
        weights = np.maximum(absent - master.free_values[program.first_absent :], 0) + _ENTER_AT_RANDOM
        may_enter = (absent > 0) & ~is_frozen[: program.n_pending] & program.may_use(types)
        entering = self._sample(weights * may_enter)[:n_nodes]
        if self._programs.has_gangs:
            entering = self._programs.starts.with_other_roles(entering)
        subset = SubsetProgram(priced.rows, nodes, entering, is_frozen)
        sink = int(priced.waste[nodes].argmax()) if moves_waste else None
        if (pairs := subset.solve(master.prices, sink, seconds, self._random)) is None:
            return None
        pairs = np.vstack((priced.pairs[~np.isin(priced.pairs[:, 1], nodes)], pairs))
        return from_pairs(self._model, program, master.is_relevant, pairs, priced.plan)

    def _related_nodes(self, priced: _PricedPlan, is_frozen: Bools) -> Ints:
        """Return a wasteful node and a promising one, and then others; mostly those that suit one pod."""
        program, weights = self._program, priced.weights(int(self._random.choice((1, 2))))
        first = self._sample(weights)[:1]
        pods = priced.patterns.select(first).pattern[:, 0]
        pods = pods[(pods < program.n_pending) & ~is_frozen[pods]]
        if not len(pods):
            is_type = np.arange(program.n_types) == program.type_of_node[first]
            pods = np.flatnonzero(program.may_use(is_type) & priced.master.is_relevant)
        region = program.region[self._random.choice(pods)] if len(pods) else None
        related = np.ones(len(weights)) if region is None else program.allowed[region, program.type_of_node]
        weights *= related + _UNRELATED
        first = np.union1d(first, self._sample(priced.promise * related)[:1])
        weights[first] = 0
        return np.append(first, self._sample(weights))

    def _dive(
        self,
        attempt: Attempt,
        priced: _PricedPlan,
        rigid: list[int],
        cost: int,
        max_rise: int,
        exact_seconds: float,
        deadline: Deadline,
    ) -> Assignment | None:
        programs, master, plan, n_nodes = self._programs, priced.master, priced.plan, attempt.n_nodes
        nodes, closed = self._without_rigid(
            self._sample(priced.weights() * attempt.tactic.pool), priced, rigid
        )
        # The first program with slots begins as a large dive, and so do half of the others.
        is_large = exact_seconds and (not attempt.tactic.sizes or self._random.integers(2))
        n_free = max(n_nodes, LARGE_DIVE) if is_large else n_nodes
        is_free = np.isin(np.arange(len(priced.waste)), nodes[:n_free])
        starts = programs.starts if programs.has_gangs else None
        program = PatternProgram(
            master, priced.patterns, is_free, cost + max_rise, programs.minima, self._random, closed, starts
        )
        if attempt.tactic.kind == "anchored dive":
            program.anchor_pods(self._anchoring_price())
        solution = program.solve(programs.sizes, n_nodes, exact_seconds, deadline)
        self._portfolio.record_promise(attempt, cost - program.lp_cost)
        return None if solution is None else from_patterns(self._model, master, solution, plan, is_free)

    def _anchoring_price(self) -> float:
        return float(np.exp(self._random.uniform(*np.log(_ANCHORING_PRICES))))

    def _without_rigid(self, nodes: Ints, priced: _PricedPlan, rigid: list[int]) -> tuple[Ints, list[int]]:
        """Return some nodes, usually without those of `rigid` pods, and then the variables of those pods."""
        if rigid and self._random.random() > _UNRESTRICTED_CHANCE:
            is_rigid, (variables, hosts) = self._variables_of(rigid), priced.pairs.T
            is_rigid[self._program.n_pending :] = False
            victims = [cls for cls in rigid if cls >= self._model.n_pod_classes]
            taken = np.append(hosts[is_rigid[variables]], priced.plan.nodes[self._model.items_of(victims)])
            if len(others := nodes[~np.isin(nodes, taken)]) >= _MIN_FLEXIBLE_SHARE * len(nodes):
                return others, np.flatnonzero(is_rigid).tolist()
        return nodes, []

    def move_gangs(
        self,
        master: PatternMaster,
        costs: Sequence[int],
        plan: Assignment,
        seconds: float,
        deadline: Deadline,
    ) -> Change:
        """Choose the gangs and patterns of as many domains again as it can handle in some `seconds`."""
        start, attempt = peek_clock(), self._branchings.choose(master.tier, seconds)
        programs, priced, types = self._programs, self._price(master, plan), self._program.type_of_node
        starts = programs.starts
        nodes = self._sample(priced.weights() * starts.usable_types(master)[types])
        is_free = _whole_units(self._program.domain[starts.finest_key][types], nodes, attempt.n_nodes)
        is_free[self._sample(priced.weights())[: self._random.integers(_MAX_OTHER_NODES)]] = True
        nodes, closed = self._without_rigid(np.flatnonzero(is_free), priced, list(self._rigid_classes))
        is_free = np.isin(np.arange(len(is_free)), nodes)
        program = PatternProgram(
            master, priced.patterns, is_free, costs[-1] - 1, programs.minima, self._random, closed
        )
        if self._random.integers(2):
            program.anchor_pods(self._anchoring_price())
        may_gain = program.choose_domains(starts, deadline)
        solution = program.solve(programs.sizes, 0, 0, deadline) if may_gain else None
        self._branchings.resize(attempt, peek_clock() - start)
        hint = from_patterns(self._model, master, solution, plan, is_free) if solution else None
        return Change(hint, lambda saving: self._branchings.record(attempt, peek_clock() - start, saving))

    @cached_property
    def _rigid_classes(self) -> set[int]:
        """The pods that the LP would move in ways that no plan can: it omits some gangs and some rules."""
        members = {cls for counter in self._model.gangs.counters for cls in counter.matching}
        labels = self._program.row_labels
        members.difference_update(*(label.subject for label in labels if label.kind == "members"))
        return classes_with_omitted_rules(self._model) | self._program.omitted_classes | members

    def _variables_of(self, classes: list[int]) -> Bools:
        """Return the variables of some classes of pods and victims."""
        return np.bincount(self._program.variable_of_class[classes], minlength=len(self._program.upper)) > 0
