"""The generated columns of the master problem, stored as parallel arrays.

A column is a *pattern* on one node type: some variables, each with a count. It belongs to a *block*, whose
columns' weights add up to a constant. In the pattern form a block is a node type, and in the linear form it
is a pending variable (see `master`).
"""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple

import numpy as np

from ..kernel.tables import concatenated_ranges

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
        Its number of entries in `pattern`.
    pattern : int array with two columns
        The pairs (variable, count) of all columns, one column after another.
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
        """Return columns of age 0. A single `weight` applies to all of them."""
        return cls(block, node_type, np.zeros(len(block)) + weight, np.zeros_like(block), length, pattern)

    def select(self, columns: Ints) -> Columns:
        """Return a copy of some columns, in the given order."""
        start = np.cumsum(self.length) - self.length
        pattern = self.pattern[concatenated_ranges(start[columns], self.length[columns])]
        return Columns._make([*(field[columns] for field in self[:-1]), pattern])

    def joined(self, other: Columns) -> Columns:
        """Return the columns of both."""
        return Columns._make(map(np.concatenate, zip(self, other, strict=True)))

    def costs(self, program: Program, prices: FloatVector) -> FloatVector:
        """Return the cost of each column at some dual values."""
        column, rows, amounts = self.entries(program)
        return np.asarray(np.bincount(column, prices[rows] * amounts, len(self.block)), dtype=float)

    def entries(self, program: Program) -> tuple[Ints, Ints, FloatVector]:
        """Return the column, row and coefficient of each LP matrix entry. A row may recur within a column."""
        variables, counts = self.pattern.T
        # A variable has a list of *terms*, its coefficients in the program's rows. Each gives one entry.
        n_terms = np.diff(program.terms.start)[variables]
        terms = concatenated_ranges(program.terms.start[variables], n_terms)
        column = np.arange(len(self.block)).repeat(self.length).repeat(n_terms)
        first_row, key = program.terms.values[terms].T
        # A term may stand for one row in each zone, say. Its row is then its first row plus the number of
        # the node type's zone. A node type outside all zones has the domain -1, and the term has no effect.
        domain = program.domain[key, self.node_type[column]]
        amounts = np.where(domain >= 0, program.coefficients[terms] * counts.repeat(n_terms), 0.0)
        return column, first_row.astype(np.int64) + np.maximum(domain, 0), amounts


def unit_columns(variables: Ints, node_types: Ints) -> Columns:
    """Return a pattern with a single unit of each variable."""
    ones = np.ones_like(variables)
    return Columns.of(node_types, node_types, 0, ones, np.column_stack((variables, ones)))


def distinct_pairs(major: Ints, minor: Ints, n_minor: int) -> tuple[Ints, Ints, Ints]:
    """Return the distinct pairs of two arrays in order, and how often each occurs; `minor < n_minor`."""
    codes, counts = np.unique(major * n_minor + minor, return_counts=True)
    return codes // n_minor, codes % n_minor, counts
