"""The generated columns of the master problem, stored as parallel arrays.

A column is a *pattern* on one node type: some variables, each with a count. It belongs to a *block*, whose
columns' weights add up to a constant. In the pattern form a block is a node type, and in the linear form it
is a pending variable (see `master`).
"""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple

import numpy as np

from ..kernel.tables import group_by, ranges

if TYPE_CHECKING:
    from ...framework.definitions.arrays import Ints
    from ..kernel.tables import FloatVector
    from .program import Program


class Columns(NamedTuple):
    """Some columns. All arrays but `pattern` have one entry for each.

    Attributes
    ----------
    weight : float array
        Its value in the master's solution.
    age : int array
        The number of rounds for which it has had no weight.
    length : int array
        Its number of rows in `pattern`.
    pattern : int array with two columns
        The rows of (variable, count) of all columns, one column after another.
    """

    block: Ints
    node_type: Ints
    weight: FloatVector
    age: Ints
    length: Ints
    pattern: Ints

    @classmethod
    def of(
        cls, block: Ints, node_type: Ints, weight: float | Ints | FloatVector, length: Ints, pattern: Ints
    ) -> Columns:
        """Return new columns."""
        return cls(block, node_type, np.zeros(len(block)) + weight, np.zeros_like(block), length, pattern)

    @classmethod
    def none(cls) -> Columns:
        """Return no columns."""
        empty = np.zeros(0, dtype=np.int64)
        return cls.of(empty, empty, 0, empty, np.zeros((0, 2), dtype=np.int64))

    def select(self, columns: Ints) -> Columns:
        """Return a copy of some columns, in the given order."""
        start = np.cumsum(self.length) - self.length
        pattern = self.pattern[ranges(start[columns], self.length[columns])]
        return Columns._make([*(field[columns] for field in self[:-1]), pattern])

    def joined(self, other: Columns) -> Columns:
        """Return the columns of both."""
        return Columns._make(map(np.concatenate, zip(self, other, strict=True)))

    def entries(self, program: Program) -> tuple[Ints, Ints, FloatVector]:
        """Return the column, row and coefficient of each entry. A row may recur within a column."""
        counts = np.diff(program.terms.start)[self.pattern[:, 0]]
        terms = ranges(program.terms.start[self.pattern[:, 0]], counts)
        column = np.arange(len(self.block)).repeat(self.length).repeat(counts)
        # A term's row is its first row plus the node type's domain. The domain -1 means that it has none.
        offsets = program.domain[program.terms.values[terms, 1], self.node_type[column]]
        amounts = program.coefficients[terms] * self.pattern[:, 1].repeat(counts) * (offsets >= 0)
        return column, program.terms.values[terms, 0].astype(np.int64) + np.maximum(offsets, 0), amounts


def node_patterns(program: Program, placements: Ints, evictions: Ints) -> Columns:
    """Return a plan's pattern for each node, from rows of (variable, node) and evictions by victim class."""
    victims = np.flatnonzero(evictions)
    homes = program.nodes.values[program.nodes.start[program.node_type[len(program.classes) + victims]]]
    # Encode each pair of a node and a variable as one number, to count equal pairs.
    keys, counts = np.unique(placements[:, 1] * len(program.upper) + placements[:, 0], return_counts=True)
    nodes, variables = np.divmod(keys, len(program.upper))
    rows = np.append(variables, len(program.classes) + victims), np.append(counts, evictions[victims])
    by_node = group_by(np.append(nodes, homes), np.column_stack(rows), len(program.type_of))
    return Columns.of(
        program.type_of, program.type_of, 1, np.diff(by_node.start), by_node.values.astype(np.int64)
    )


def pod_columns(program: Program, placements: Ints, absent: Ints, optional: Ints) -> Columns:
    """Return a plan in the linear form; the `optional` variables also get a column for their absent pods."""
    # Encode each pair of a variable and a node type as one number, to count equal pairs.
    keys = placements[:, 0] * len(program.capacity) + program.type_of[placements[:, 1]]
    keys, counts = np.unique(keys, return_counts=True)
    blocks, types = np.divmod(keys, len(program.capacity))
    variables = np.append(blocks, program.first_absent + optional)
    types = np.append(types, np.zeros_like(optional))
    ones = np.ones_like(variables)
    weights = np.append(counts, absent[optional])
    return Columns.of(np.append(blocks, optional), types, weights, ones, np.column_stack((variables, ones)))
