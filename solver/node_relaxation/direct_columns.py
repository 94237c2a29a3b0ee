"""Columns of an integer program that count each variable's pods on each node type, without patterns.

The nodes of a type share their capacity rows. Further rows give each eviction a pod that may preempt the
victim, and enforce affinity by node. Every plan is a solution, but not every solution is a plan.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

import numpy as np

from ...runtime.checkpoints import with_checkpoints
from ..kernel.search_state import NO_PRIORITY, NONE
from ..kernel.tables import concatenated_ranges, group_by
from .columns import unit_columns

if TYPE_CHECKING:
    from ...framework.definitions.arrays import Bools, Ints
    from .matrix import MatrixBuilder
    from .tier_program import TierProgram


class DirectColumns:
    """Adds the columns of some node types to a matrix. `n_pods` is by pending variable."""

    def __init__(self, matrix: MatrixBuilder, tier_program: TierProgram, types: Bools, n_pods: Ints) -> None:
        self._program, self._tier_program = tier_program.program, tier_program
        self._variable, self._node_type, upper = self._triples(types, n_pods).T
        patterns = unit_columns(self._variable, self._node_type)
        self._columns = matrix.add_columns(patterns, upper, uses_capacity=True)
        all_types = np.arange(self._program.n_types)
        add_requirements(
            matrix, tier_program, self._columns, self._variable, self._node_type, all_types, upper
        )

    def counts(self, values: Ints) -> Ints:
        """Return a solution's triples (variable, node type, count) that have a positive count."""
        counts = values[self._columns]
        return np.column_stack((self._variable, self._node_type, counts))[counts > 0]

    def _triples(self, is_included: Bools, n_pods: Ints) -> Ints:
        """Return (variable, node type, upper bound) for each column, the placements first."""
        program, upper = self._program, self._tier_program.upper
        capacity, fixed_counts = self._tier_program.capacity, self._tier_program.fixed_counts
        fixed_types = np.arange(program.n_types).repeat(np.diff(fixed_counts.start))
        fixed_rules, n_fixed = fixed_counts.values.T
        n_nodes = np.diff(program.nodes_by_type.start)  # by node type
        allowed, triples = program.allowed & is_included, []
        for variable in with_checkpoints(np.flatnonzero(n_pods * program.may_use(is_included)).tolist()):
            types, demand = np.flatnonzero(allowed[program.region[variable]]), program.demand[variable]
            per_node = (capacity[types][:, demand > 0] // demand[demand > 0]).min(
                axis=1, initial=n_pods[variable]
            )
            for rule, matches, carries in program.rules.at(variable):
                if matches and carries:  # the pod has the rule, and the rule counts it
                    applies = program.domain[program.rule_key[rule], types] >= 0
                    staying = np.bincount(fixed_types, n_fixed * (fixed_rules == rule), program.n_types)
                    spare = program.rule_limit[rule] - staying[types]
                    per_node = np.where(applies, np.minimum(per_node, spare), per_node)
            copies = np.minimum(per_node * n_nodes[types], n_pods[variable])
            triples.append(np.column_stack((np.full(len(types), variable), types, copies))[copies > 0])
        victims = np.arange(program.n_pending, program.first_auxiliary)
        victims = victims[(upper[victims] > 0) & is_included[program.node_type[victims]]]
        triples.append(np.column_stack((victims, program.node_type[victims], upper[victims])))
        return np.concatenate(triples).astype(np.int64)


def add_requirements(
    matrix: MatrixBuilder,
    tier_program: TierProgram,
    columns: Ints,
    variable: Ints,
    place: Ints,
    types: Ints,
    upper: Ints,
) -> None:
    """Add the rows `column <= upper · Σ required columns` in the same *place*, a node or a node type.

    An eviction requires a new pod that may preempt the victim. A pod with affinity by node requires its
    *supporter*, the pending pod that satisfies the affinity, unless a running pod does. `types` is by place,
    and the other arrays are by column.
    """
    program = tier_program.program
    # For a placement, the pod's priority; for an eviction, the lowest priority that may preempt.
    priority = tier_program.priorities[variable]
    supporter, is_placement = program.supporter[variable], variable < program.n_pending
    running_pods_suffice = program.allowed[program.region_without_supporter[variable], types[place]]
    needs_supporter = (supporter != NONE) & ~running_pods_suffice
    needing = np.flatnonzero(np.where(is_placement, needs_supporter, priority != NO_PRIORITY))
    rows = matrix.add_rows(np.zeros(len(needing)))
    matrix.add_entries(rows, columns[needing], 1)
    # Pair each of those columns with every placement in its place.
    start, placements = group_by(place[is_placement], np.flatnonzero(is_placement), len(types))
    lengths = np.diff(start)[place[needing]]
    other = placements[concatenated_ranges(start[place[needing]], lengths)]
    own, rows = needing.repeat(lengths), rows.repeat(lengths)
    helps = np.where(is_placement[own], variable[other] == supporter[own], priority[other] >= priority[own])
    matrix.add_entries(rows[helps], columns[other[helps]], -upper[own[helps]])
