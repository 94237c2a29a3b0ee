"""Decide which nodes each integer program of a relaxation covers, and keep what earlier ones have learnt.

The node types fall into *pools* that need different programs: those on which gangs choose a domain, those
with shared devices, and the others. `improve` takes the pools in turn (`pattern_program`), and adapts the
number of nodes to what CP-SAT can finish. `move_gangs` frees a few domains (`gang_starts`), and `branch`
gives bounds (`integer_form`).

`costs` are a plan's costs, down to the tier that is being solved.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from dataclasses import dataclass, field
from functools import cached_property
from typing import TYPE_CHECKING, Final

import numpy as np

from .gang_starts import GangStarts
from .integer_form import IntegerForm, count_pairs
from .master import dot
from .pattern_program import PatternProgram, patterns_of_counts
from .rounding import counts_of, from_patterns
from .rules import classes_with_omitted_rules
from .slots import SlotSizes
from .spread_minima import SpreadMinima

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ...framework.definitions.arrays import Bools, Ints
    from ...runtime.deadline import Deadline
    from ..arrays.model import ArrayModel, Assignment
    from ..kernel.tables import FloatVector
    from .columns import Columns
    from .master import Cut
    from .pattern_master import PatternMaster
    from .program import Program

# The nodes that a pool's successive programs free, at least.
_FREE_NODES: Final = (300, 150, 0, 100_000, 450, 0, 0)
# The range of the nodes on which gangs choose their domains by branching.
_BRANCHED_NODES: Final = (30, 110)
# Up to this many nodes of other domains take the pods that those gangs displace.
_MAX_OTHER_NODES: Final = 100
# The chance of freeing a node that wastes no capacity, relative to a node with average waste.
_FREE_AT_RANDOM: Final = 0.3
# A node serves mainly gangs if they are this share of the variables that may use it.
_MIN_GANG_SHARE: Final = 0.15
# Dives leave those nodes out, unless they are more than this share of all.
_MAX_SEPARATE_SHARE: Final = 0.5
# The nodes of rigid pods are freed only in one of this many turns, if the others are at least this share.
_UNRESTRICTED_TURN: Final = 5
_MIN_FLEXIBLE_SHARE: Final = 0.4
# Branching closes a gap up to this size, or one of which the gangs cause at least this share.
_SMALL_GAP: Final = 6
_MIN_GANG_GAP: Final = 0.25
# The turns that a pool skips after a program on all its nodes.
_REST_WHEN_SOLVED: Final = 2
# The nodes that CP-SAT gets at first, and at least.
_FIRST_NODES: Final = 100
_MIN_NODES: Final = 12
# The factor on that number after a finished program, and after one without any result.
_GROWTH: Final = 1.4
_SHRINKAGE: Final = 0.5
# The seconds for CP-SAT on one program.
_SECONDS: Final = 1.0
# The programs that only dive, for each time that CP-SAT has failed, as it does if nodes hold many pods.
_SKIPS: Final = 3
# The iterations of column generation for a cut, and the work on one knapsack.
_CUT_ITERATIONS: Final = 8
_CUT_EFFORT: Final = 30_000
# They end once the LP is this close to its bound.
_CUT_TOLERANCE: Final = 0.2
# The latest dual values of a tier that give cuts for it.
_MAX_CUTS: Final = 4


@dataclass(eq=False)
class _Pool:
    """Some node types. `turns` counts its programs, by the costs above the tier."""

    types: Bools
    has_gangs: bool = False
    n_exact: dict[int, int] = field(default_factory=dict)  # by tier
    n_skipped: int = 0  # the next programs without CP-SAT
    nodes_per_second: float = 1e9  # in its last dive
    n_failures: int = 0  # how often CP-SAT has run out of time without a solution
    turns: Counter[tuple[int, ...]] = field(default_factory=Counter)

    def exact_nodes(self, tier: int) -> int:
        """Return how many nodes CP-SAT gets next. A tier is seldom easier than those above it."""
        above = (self.n_exact[k] for k in range(tier) if k in self.n_exact)
        return self.n_exact.get(tier) or min([_FIRST_NODES, *above])


def _gang_domains(model: ArrayModel, program: Program) -> Ints:
    """Number the domains of the node types that serve mainly gangs; the others get -1."""
    domain, is_member = np.full(program.n_types, -1), np.zeros(program.n_pending, dtype=np.bool_)
    variable_of = {cls: variable for variable, classes in enumerate(program.classes) for cls in classes}
    labels = [label for label in program.row_labels if label.kind == "members"]
    for label in sorted(labels, key=lambda label: model.keys.sizes[label.key]):  # the finest key wins
        is_member[variable := variable_of[label.subject[0]]] = True
        types = program.allowed[program.region[variable]]
        domain[types] = label.key * len(program.type_of_node) + program.domain[label.key, types]
    surplus = np.bincount(program.region, is_member - _MIN_GANG_SHARE, len(program.allowed))
    return np.where(np.einsum("r,rt->t", surplus, program.allowed) >= 0, domain, -1)


def _whole_units(unit: Ints, nodes: Ints, count: int) -> Bools:
    """Return a mask of about `count` nodes: the units, such as racks, of the first of some `nodes`."""
    units, first, sizes = np.unique(unit[nodes], return_index=True, return_counts=True)
    order = first.argsort()
    return np.isin(unit, units[order][sizes[order].cumsum() - sizes[order] < count])


class IntegerPrograms:
    """The integer programs of one relaxation. Each call gets a `master` that it does not change."""

    def __init__(self, model: ArrayModel, program: Program, seed: int) -> None:
        self._model, self._program, self._random = model, program, np.random.default_rng(seed)
        self._prices: dict[int, list[FloatVector]] = defaultdict(list)  # by tier, for its cuts
        self.has_gangs = any(label.kind == "members" for label in program.row_labels)
        self._gang_domain = _gang_domains(model, program)
        self.gang_share = float((self._gang_domain >= 0)[program.type_of_node].mean())  # of the nodes
        self._branched = (self._gang_domain >= 0) | (self._gang_domain.max() < 0)

    @cached_property
    def _minima(self) -> SpreadMinima:
        return SpreadMinima(self._model, self._program)

    @cached_property
    def _sizes(self) -> SlotSizes:
        return SlotSizes(self._program)

    @cached_property
    def _pools(self) -> list[_Pool]:
        bins, has_gangs = self._program.bins, self._gang_domain >= 0
        has_cards = np.asarray(bins.card_capacity.any(axis=1))
        is_dived = ~has_gangs | (self.gang_share > _MAX_SEPARATE_SHARE)
        masks = {mask.tobytes(): mask for mask in (has_cards, ~has_cards & is_dived, has_cards | is_dived)}
        pools = [_Pool(has_gangs, has_gangs=True), *map(_Pool, masks.values())]
        return [pool for pool in pools if pool.types.any()]

    def _seed(self) -> int:
        return int(self._random.integers(2**31))

    def _patterns(self, master: PatternMaster, plan: Assignment) -> Columns:
        return master.patterns_of(*counts_of(self._model, self._program, plan))

    def improve(
        self,
        master: PatternMaster,
        costs: Sequence[int],
        plan: Assignment,
        pinned: set[int],
        seconds: float,
        deadline: Deadline,
    ) -> Assignment | None:
        """Solve the next pool's program; return an assignment that it takes for cheaper than the plan.

        `pinned` has the classes that local search would put back on their nodes. A dive frees no more nodes
        than the pool's last one would have taken about `seconds` for.
        """
        given = tuple(costs[:-1])
        pool = min(self._pools, key=lambda pool: pool.turns[given])
        turn = pool.turns[given]
        pool.turns[given] += 1
        patterns = self._patterns(master, plan)
        nodes = self._by_waste(master, patterns)
        nodes = nodes[pool.types[patterns.node_type[nodes]]]
        closed: list[int] = []
        if not pool.has_gangs and turn % _UNRESTRICTED_TURN < _UNRESTRICTED_TURN - 1:
            nodes, closed = self._without_pods(nodes, plan, self._rigid_classes | pinned)
        n_exact = min(pool.exact_nodes(master.tier), len(nodes))
        n_dived = int(min(_FREE_NODES[turn % len(_FREE_NODES)], seconds * pool.nodes_per_second))
        n_free = n_exact if pool.has_gangs else max(n_exact, n_dived)
        types = self._program.type_of_node
        units = self._gang_domain[types] if pool.has_gangs else np.arange(len(types))
        is_free = _whole_units(units, nodes, n_free)
        starts = self.starts if self.has_gangs and not pool.has_gangs else None
        program = PatternProgram(
            master, patterns, is_free, costs[-1] - 1, self._minima, self._random, closed, starts
        )
        if pool.has_gangs:
            solution, is_complete = program.solve_directly(min(_SECONDS, deadline.remaining))
        else:
            exact_seconds = 0.0 if pool.n_skipped > 0 else _SECONDS
            solution, is_complete = program.solve(self._sizes, n_exact, exact_seconds, deadline)
            pool.n_skipped -= 1
            pool.nodes_per_second = program.nodes_per_second or pool.nodes_per_second
        if is_complete is False:
            pool.n_failures += 1
            pool.n_skipped = _SKIPS * pool.n_failures
            pool.turns[given] += pool.n_failures * pool.has_gangs
        elif pool.has_gangs and solution is not None:
            pool.n_failures = 0
        if is_complete is not None:
            factor = _GROWTH if is_complete else _SHRINKAGE
            pool.n_exact[master.tier] = max(int(n_exact * factor), _MIN_NODES)
        if is_complete and n_exact == len(nodes):
            pool.turns[given] += _REST_WHEN_SOLVED
        return None if solution is None else from_patterns(self._model, master, solution, plan, is_free)

    @cached_property
    def starts(self) -> GangStarts:
        """The variables that choose the domains of gangs."""
        return GangStarts(self._model, self._program)

    def move_gangs(
        self, master: PatternMaster, costs: Sequence[int], plan: Assignment, deadline: Deadline
    ) -> Assignment | None:
        """Choose the gangs and patterns of a few domains again; return an assignment that may be cheaper."""
        patterns, domains = self._patterns(master, plan), self._program.domain[self.starts.finest_key]
        nodes = self._by_waste(master, patterns)
        nodes = nodes[self.starts.usable_types(master)[patterns.node_type[nodes]]]
        n_free = int(self._random.integers(*_BRANCHED_NODES))
        is_free = _whole_units(domains[self._program.type_of_node], nodes, n_free)
        is_free[self._by_waste(master, patterns)[: self._random.integers(_MAX_OTHER_NODES)]] = True
        program = PatternProgram(master, patterns, is_free, costs[-1] - 1, self._minima, self._random)
        if not program.choose_domains(self.starts, deadline):
            return None
        solution, _ = program.solve(self._sizes, _MIN_NODES, 0.0, deadline)
        return None if solution is None else from_patterns(self._model, master, solution, plan, is_free)

    @cached_property
    def _rigid_classes(self) -> set[int]:
        """The pods that the LP would move in ways that no plan can: it omits some gangs and some rules."""
        members = {cls for counter in self._model.gangs.counters for cls in counter.matching}
        labels = self._program.row_labels
        members.difference_update(*(label.subject for label in labels if label.kind == "members"))
        return classes_with_omitted_rules(self._model) | members

    def _without_pods(self, nodes: Ints, plan: Assignment, classes: set[int]) -> tuple[Ints, list[int]]:
        """Return the nodes that have no pod of some classes, and their variables; unless too few remain."""
        variables = [j for j, members in enumerate(self._program.classes) if not classes.isdisjoint(members)]
        items = self._model.items_of(sorted(classes.union(*(self._program.classes[j] for j in variables))))
        others = nodes[~np.isin(nodes, plan.nodes[items])]
        return (others, variables) if len(others) >= _MIN_FLEXIBLE_SHARE * len(nodes) else (nodes, [])

    def _by_waste(self, master: PatternMaster, plan: Columns) -> Ints:
        """Return the nodes in a random order, in which those with wasteful patterns tend to come first."""
        waste = np.maximum(master.reduced_costs(plan), 0)
        # Dividing by exponential variates and sorting draws a weighted sample without replacement.
        weights = waste / max(waste.mean(), 1e-9) + _FREE_AT_RANDOM
        return np.argsort(-weights / self._random.exponential(size=len(waste)))

    def size(self, upper: Ints) -> int:
        """Return about the number of columns for `branch`, given the variables' upper bounds."""
        return count_pairs(self._program, upper, self._branched)

    def branch(
        self,
        master: PatternMaster,
        costs: Sequence[int],
        plan: Assignment,
        seconds: float,
        deadline: Deadline,
    ) -> tuple[int | None, Assignment | None, bool]:
        """Return a bound, an assignment that may be cheaper, and whether more `seconds` would not help."""
        types, patterns, cuts = self._branched, self._patterns(master, plan), []
        is_outside = ~types[patterns.node_type]
        if is_outside.any():
            program = PatternProgram(master, patterns, is_outside, costs[-1], self._minima, self._random)
            self._find_prices(master, program.master, deadline)
            gap = costs[-1] - master.objective
            if gap > _SMALL_GAP and program.master.cost - master.objective < _MIN_GANG_GAP * gap:
                return None, None, True
            cuts = self._cuts(master, deadline)
        form = IntegerForm(master.tier_program, costs, types, cuts)
        bound, counts, is_complete = form.solve(min(seconds, deadline.remaining), self._seed())
        if counts is None:
            return bound, None, is_complete
        outside = patterns.select(np.flatnonzero(is_outside))
        joined = patterns_of_counts(master, counts, types).joined(outside)
        solution: Columns | None = joined
        if is_outside.any():  # complete it, which also gives a cut for the next turn
            program = PatternProgram(
                master, joined, ~types[joined.node_type], costs[-1] - 1, self._minima, self._random
            )
            self._find_prices(master, program.master, deadline)
            solution, _ = program.solve(
                self._sizes, self._pools[-1].exact_nodes(master.tier), _SECONDS, deadline
            )
        return bound, solution and from_patterns(self._model, master, solution, plan, is_outside), is_complete

    def _find_prices(self, whole: PatternMaster, outside: PatternMaster, deadline: Deadline) -> None:
        """Solve the LP of the nodes that `branch` leaves out, and keep its best dual values."""
        best_value, best_prices = -np.inf, whole.prices.copy()
        for _ in range(_CUT_ITERATIONS):
            outside.approach_optimum(_CUT_EFFORT // 6, self._random, deadline)
            if (cut := outside.cut(outside.prices.copy(), _CUT_EFFORT, deadline)) is None:
                return
            value = cut.by_type.sum() + cut.by_variable.sum() - dot(cut.prices, outside.row_limits)
            value += self._program.unavoidable_cost[whole.tier]
            if value > best_value:
                best_value, best_prices = value, cut.prices
            if outside.cost + outside.violation < best_value + _CUT_TOLERANCE:
                break
        self._prices[whole.tier] = [*self._prices[whole.tier][1 - _MAX_CUTS :], best_prices]

    def _cuts(self, master: PatternMaster, deadline: Deadline) -> list[Cut]:
        """Return the cuts of the master's dual values, of those found for its tier, and of those above."""
        above = [prices for tier in range(master.tier) for prices in self._prices[tier][-2:]]
        outside = master.copy()
        outside.multiplicity[self._branched] = 0
        outside.solve_restricted(1)
        cuts = [
            outside.cut(prices, _CUT_EFFORT, deadline)
            for prices in (master.prices, *self._prices[master.tier], *above)
        ]
        return [cut for cut in cuts if cut is not None]
