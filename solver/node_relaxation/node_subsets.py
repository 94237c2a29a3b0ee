"""Let CP-SAT choose the pods and victims of a few nodes of a plan. The other nodes keep theirs.

The program has a column for each variable on each of those nodes, so it needs no patterns. Its size does not
depend on the round: it omits every variable and row that the nodes cannot change. Pods under rules that the
relaxation lacks stay where they are. Local search still repairs a solution, as it may not be a plan.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

import numpy as np

from ...runtime.work import ROUND, charge
from ..kernel.tables import concatenated_ranges
from .columns import unit_columns
from .direct_columns import add_requirements
from .matrix import MatrixBuilder

if TYPE_CHECKING:
    from ...framework.definitions.arrays import Bools, Ints
    from ..kernel.tables import FloatVector, Lists
    from .columns import Columns
    from .spread_minima import SpreadMinima
    from .tier_program import TierProgram

_TOLERANCE: Final = 1e-6
# In the objective: one unit of the tier, and as much waste on the sink.
_COST_SCALE: Final = 1_000
_WASTE_SCALE: Final = 300
# The least waste that is worth moving, in units of the tier.
_MIN_MOVED_WASTE: Final = 0.1
# The work of NumPy for one program, in rounds of column generation.
_ROUNDS: Final = 3
# Most programs are infeasible, which the LP soon shows. Cuts only slow them down.
_SETTINGS: Final = "cut_level: 0"


class PlanRows:
    """A plan as a solution of a tier's program. `patterns` has one for each node.

    Attributes
    ----------
    counts : int[J]
        The placements and evictions.
    values : float[J]
        The absent pods, and the least values of the auxiliary variables with which the rows hold. That
        is negative for a spread's minimum that the plan lowers, which then stays as it is.
    slack : float[R]
        By how much each row may rise; 0 for the tiers.
    """

    def __init__(self, tier_program: TierProgram, patterns: Columns, minima: SpreadMinima) -> None:
        self.tier_program, self.patterns = tier_program, patterns
        program, upper = tier_program.program, tier_program.upper
        _, rows, amounts = patterns.entries(program)
        slack = program.limit - np.bincount(rows, amounts, len(program.limit))
        self.counts = np.bincount(patterns.pattern[:, 0], patterns.pattern[:, 1], len(upper)).astype(np.int64)

        terms = slice(program.terms.start[program.first_auxiliary], None)
        variables, rows = tier_program.term_variable[terms], tier_program.row[terms]
        amounts, steps = program.coefficients[terms], program.denominator
        is_coupling = rows >= program.first_coupling_row
        self._terms = variables[is_coupling], rows[is_coupling]
        relieves = is_coupling & (amounts < 0)
        needed = np.zeros(len(upper))
        np.maximum.at(needed, variables[relieves], slack[rows[relieves]] / amounts[relieves])
        self.values: FloatVector = np.minimum(np.ceil(needed * steps - _TOLERANCE) / steps, upper)
        rises = minima.rises(tier_program, patterns)
        lowered = minima.variables[rises < 0]
        self.values[lowered] = rises[rises < 0] / steps[lowered]
        slack -= np.bincount(rows, amounts * self.values[variables], len(slack))
        slack[: program.first_coupling_row] = 0
        self.slack: FloatVector = slack.clip(min=0)

    def variables_in(self, rows: Bools) -> Ints:
        """Return the auxiliary variables, and those of absent pods, that have a term in some rows."""
        variables, their_rows = self._terms
        variables = np.unique(variables[rows[their_rows]])
        return variables[(self.tier_program.upper[variables] > 0) & (self.values[variables] >= 0)]


class SubsetProgram:
    """The cheaper solutions that differ from a `plan` only on some `nodes`.

    The pods of those nodes may move among them or leave, and the absent pods of the `entering` variables may
    come. The `is_frozen` variables keep their counts.
    """

    def __init__(self, plan: PlanRows, nodes: Ints, entering: Ints, is_frozen: Bools) -> None:
        charge(_ROUNDS * ROUND)
        self._tier_program, self._program = tier_program, program = (
            plan.tier_program,
            plan.tier_program.program,
        )
        self._nodes, self._types = nodes, program.type_of_node[nodes]
        self._matrix = matrix = MatrixBuilder(tier_program, plan.slack)

        # These tables are by variable and *place*, a position among the nodes.
        own = plan.patterns.select(nodes)
        _, victims = _entries(program.victims, self._types)
        listed = np.union1d(own.pattern[:, 0], np.append(entering, victims))
        current = np.zeros((len(listed), len(nodes)), dtype=np.int64)
        current[listed.searchsorted(own.pattern[:, 0]), np.arange(len(nodes)).repeat(own.length)] = (
            own.pattern[:, 1]
        )
        available = (tier_program.upper - plan.counts)[listed] + current.sum(axis=1)
        upper = np.maximum(self._upper(listed, available) * ~is_frozen[listed, None], current)

        index, self._place = upper.nonzero()
        self._variable, upper, current = listed[index], upper[upper > 0], current[upper > 0]
        patterns = unit_columns(self._variable, self._types[self._place])
        self._columns = columns = matrix.add_columns(patterns, upper, current=current)
        self._start = np.append(current, self._add_variables_of_no_node(plan))  # the plan, by column
        matrix.add_entries(matrix.add_rows(available)[index], columns, 1)
        frozen = np.flatnonzero(is_frozen[self._variable])
        matrix.add_entries(matrix.add_rows(-current[frozen]), columns[frozen], -1)
        self._add_capacities()
        self._add_node_rules(upper)
        add_requirements(matrix, tier_program, columns, self._variable, self._place, self._types, upper)

    def _upper(self, variables: Ints, available: Ints) -> Ints:
        """Return the most of some sorted variables on each node."""
        program, types = self._program, self._types
        pods, victims = np.split(variables, [variables.searchsorted(program.n_pending)])
        demand, capacity = program.demand[pods, None], self._tier_program.capacity[types]
        slots = np.where(demand > 0, capacity // np.maximum(demand, 1), np.inf).min(axis=2, initial=np.inf)
        is_allowed = np.vstack(
            (program.allowed[:, types][program.region[pods]], program.node_type[victims, None] == types)
        )
        upper = is_allowed * available[:, None]
        upper[: len(pods)] = np.minimum(upper[: len(pods)], slots)
        return np.asarray(upper)

    def _add_variables_of_no_node(self, plan: PlanRows) -> Ints:
        """Add those that share a row with the columns so far; return their columns' values in the plan."""
        program, variables = self._program, plan.variables_in(self._matrix.used_rows())
        steps, values = program.denominator[variables], plan.values[variables]
        patterns, upper = unit_columns(variables, program.node_type[variables]), self._tier_program.upper
        self._matrix.add_columns(patterns, upper[variables], denominator=steps, current=values)
        return np.rint(values * steps).astype(np.int64)

    def _add_capacities(self) -> None:
        """Add `placed - evicted <= free` for each node and dimension."""
        program, matrix = self._program, self._matrix
        totals = program.limit[program.first_capacity_row :].reshape(-1, program.n_types).T
        free = totals[self._types] / np.diff(program.nodes_by_type.start)[self._types, None]
        rows = matrix.add_rows(free.ravel()).reshape(free.shape)[self._place]
        signs = np.where(self._variable < program.n_pending, 1, -1)
        amounts = (program.demand[self._variable] * signs[:, None]).astype(np.int64)
        matrix.add_entries(rows.ravel(), self._columns.repeat(free.shape[1]), amounts.ravel())

    def _add_node_rules(self, upper: Ints) -> None:
        """Limit the matching pods on each node that gets a carrier of a rule.

        A *group* is a rule on a node that may get one, and has a Boolean column `has_carrier`:

            carriers <= their upper bound · has_carrier
            matching new pods - evictions <= spare if has_carrier, and else all of them
        """
        program, matrix, n_nodes = self._program, self._matrix, len(self._nodes)
        column, links = _entries(program.rules, self._variable)
        (rule, matches, carries), place = links.T, self._place[column]
        is_pod, codes = self._variable[column] < program.n_pending, rule * n_nodes + place
        applies = program.domain[program.rule_key[rule], self._types[place]] >= 0
        is_carrier = is_pod & (carries > 0) & applies
        groups = np.unique(codes[is_carrier])

        def by_group(codes: Ints, amounts: Ints) -> Ints:
            amounts = amounts * np.isin(codes, groups)
            return np.bincount(groups.searchsorted(codes), amounts, len(groups))[: len(groups)].astype(
                np.int64
            )

        fixed_place, fixed = _entries(self._tier_program.fixed_counts, self._types)
        n_running = by_group(fixed[:, 0] * n_nodes + fixed_place, fixed[:, 1])
        n_running += by_group(codes, matches * ~is_pod * program.upper[self._variable[column]])
        spare = program.rule_limit[groups // n_nodes] - n_running
        n_new = by_group(codes, matches * is_pod * upper[column])

        has_carrier, group = matrix.add_indicators(len(groups)), groups.searchsorted(codes)
        rows = matrix.add_rows(np.zeros(is_carrier.sum()))
        matrix.add_entries(rows, self._columns[column[is_carrier]], 1)
        matrix.add_entries(rows, has_carrier[group[is_carrier]], -upper[column[is_carrier]])
        rows, counted = matrix.add_rows(n_new), np.flatnonzero(matches * np.isin(codes, groups))
        matrix.add_entries(rows[group[counted]], self._columns[column[counted]], 2 * is_pod[counted] - 1)
        matrix.add_entries(rows, has_carrier, n_new - spare)

    def solve(
        self, prices: FloatVector, sink: int | None, seconds: float, random: np.random.Generator
    ) -> Ints | None:
        """Return a pair (variable, node) for each pod and eviction of a better solution, if it finds one.

        At the same cost, a solution is better if it moves waste, at some dual values, to the `sink`: a place.
        Waste that is gathered on one node is more likely to suffice for a later gain.
        """
        matrix = self._matrix.build()
        cost, min_gain = matrix.cost, 1
        if sink is not None:
            on_sink = np.flatnonzero(self._place == sink)
            patterns = unit_columns(self._variable[on_sink], self._types[self._place[on_sink]])
            cost, min_gain = _COST_SCALE * cost, round(_WASTE_SCALE * _MIN_MOVED_WASTE)
            cost[on_sink] -= np.rint(_WASTE_SCALE * patterns.costs(self._program, prices)).astype(np.int64)
        matrix = matrix.with_cost(cost, int(cost[: len(self._start)] @ self._start) - min_gain)
        gap = f" absolute_gap_limit: {0 if sink is None else _WASTE_SCALE}"
        _, values = matrix.solve(seconds, int(random.integers(2**31)), _SETTINGS + gap)
        if values is None:
            return None
        pairs = np.column_stack((self._variable, self._nodes[self._place]))
        return pairs.repeat(values[self._columns], axis=0)


def _entries(lists: Lists, owners: Ints) -> tuple[Ints, Ints]:
    """Return the entries of some owners' lists, and first the position of each entry's owner."""
    lengths = lists.start[owners + 1] - lists.start[owners]
    values = lists.values[concatenated_ranges(lists.start[owners], lengths)]
    return np.arange(len(owners)).repeat(lengths), values.astype(np.int64)
