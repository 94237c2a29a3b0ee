"""Patterns as columns of an integer program, with *slots* in place of their pods.

A slot takes any pod that is no larger than the one for which the pattern was generated. So a pattern stands
for many, and the program need not find patterns whose classes add up exactly. Slots of one size in one
*cell*, such as a zone, are a *kind*. A *filling* column counts the pods of one variable in one kind:

    patterns of a node type <= its free nodes
    fillings of a kind <= the slots of that kind in the chosen patterns

The fillings carry the pods' coefficients, such as those of spread. A pod's node rules, such as anti-affinity
by hostname, are part of its size. So any pod of a filling can take any slot of its kind.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

import numpy as np

from ...runtime.checkpoints import with_checkpoints
from ..device_model.parts import selector_key
from ..kernel.search_state import NO_PRIORITY, NONE
from .columns import Columns, distinct_pairs, unit_columns

if TYPE_CHECKING:
    from collections.abc import Hashable

    from ...framework.definitions.arrays import Bools, Ints
    from ..device_model.model import DeviceModel
    from ..kernel.tables import FloatMatrix, FloatVector
    from .matrix import MatrixBuilder
    from .program import Program

# A pod whose rows tell more domains apart stays in its patterns.
_MAX_DOMAINS: Final = 8
# The variables of other sizes that may fill a kind of slot: those with the highest dual values.
_MAX_SUBSTITUTES: Final = 3
# Among dual values that differ by about this, the choice is random.
_COST_NOISE: Final = 0.02


def _device_sizes(devices: DeviceModel) -> FloatMatrix:
    """Describe each shape by its copies of each kind of part, and by the totals of one copy."""
    kinds: dict[Hashable, int] = {}
    kind_of = [kinds.setdefault(tuple(map(selector_key, p.alternatives)), len(kinds)) for p in devices.parts]
    copies = np.zeros((len(devices.shapes), len(kinds)))
    for row, shape in zip(copies, devices.shapes, strict=True):
        for demand in shape:
            row[kind_of[demand.part]] += demand.copies
    return np.hstack((copies, devices.sizes / copies.max(axis=1, initial=1, keepdims=True)))


class SlotSizes:
    """The size of each pending variable, and the cell of each node type."""

    def __init__(self, program: Program) -> None:
        n_pending, bins = program.n_pending, program.bins
        first_row, key = program.terms.values[: program.terms.start[n_pending]].T
        variable = np.arange(n_pending).repeat(np.diff(program.terms.start[: n_pending + 1]))
        is_coupling = first_row < program.first_capacity_row
        self.has_slots: Bools = (np.arange(len(program.upper)) < n_pending) & (program.supporter == NONE)
        self.has_slots[program.supporter[program.supporter != NONE]] = False
        self.has_slots[variable[is_coupling & (program.domain.max(axis=1) >= _MAX_DOMAINS)[key]]] = False
        keys = np.union1d(key[is_coupling & self.has_slots[variable]], [0])
        self.cell: Ints = np.unique(program.domain[keys].T, axis=0, return_inverse=True)[1].ravel()
        numbers = {b"": 0}
        links = np.split(program.rules.values, program.rules.start[1 : n_pending + 1])[:-1]
        self.rule_set = np.array([numbers.setdefault(each.tobytes(), len(numbers)) for each in links])
        # A pod that may not preempt counts as larger, since a slot may rely on evictions.
        table = np.column_stack(
            (program.demand, _device_sizes(program.devices)[bins.shape], program.priority == NO_PRIORITY)
        )
        self.demand = table[:n_pending]
        table = np.column_stack((self.demand, self.rule_set, program.region, bins.shape[:n_pending]))
        size_of = np.unique(table, axis=0, return_inverse=True)[1]
        self.size_of: Ints = size_of.ravel()


class SlotColumns:
    """Adds some patterns to a matrix. `n_nodes` is by node type, and `n_pods` by pending variable."""

    def __init__(
        self,
        matrix: MatrixBuilder,
        program: Program,
        prices: FloatVector,
        sizes: SlotSizes,
        patterns: Columns,
        n_nodes: Ints,
        n_pods: Ints,
        random: np.random.Generator,
    ) -> None:
        self._program, self._prices, self._sizes, self._random = program, prices, sizes, random
        self._patterns = patterns = self._distinct(patterns)
        variables, counts = patterns.pattern.T
        owner = np.arange(len(patterns.block)).repeat(patterns.length)
        is_slot = sizes.has_slots[variables] & (counts > 0)
        without_slots = patterns._replace(pattern=np.column_stack((variables, counts * ~is_slot)))
        self._columns = matrix.add_columns(without_slots, n_nodes[patterns.node_type])
        matrix.add_entries(matrix.add_rows(n_nodes)[patterns.node_type], self._columns, 1)
        self._kinds, kind = np.unique(self._kind_codes(patterns)[is_slot], return_inverse=True)
        rows = matrix.add_rows(np.zeros(len(self._kinds)))
        matrix.add_entries(rows[kind], self._columns[owner[is_slot]], -counts[is_slot])
        self._fillings = self._list_fillings(
            kind, variables[is_slot], patterns.node_type[owner[is_slot]], n_pods
        )
        kind, variables, node_types = self._fillings.T
        self._filling_columns = matrix.add_columns(unit_columns(variables, node_types), n_pods[variables])
        matrix.add_entries(rows[kind], self._filling_columns, 1)
        matrix.add_entries(matrix.add_rows(n_pods)[variables], self._filling_columns, 1)

    def _kind_codes(self, patterns: Columns) -> Ints:
        """Return a number for the kind of slot of each entry; for any other entry, -1 minus its variable."""
        program, sizes, variables = self._program, self._sizes, patterns.pattern[:, 0]
        pending = np.minimum(variables, program.n_pending - 1)
        codes = sizes.size_of[pending] * program.n_types + sizes.cell[patterns.node_type].repeat(
            patterns.length
        )
        return np.where(sizes.has_slots[variables], codes, -1 - variables)

    def _distinct(self, patterns: Columns) -> Columns:
        """Keep the first of the patterns that differ only in the pods of their slots, by a random hash."""
        codes, number = np.unique(self._kind_codes(patterns), return_inverse=True)
        terms = self._random.integers(2**40, size=len(codes))[number] * patterns.pattern[:, 1]
        hashes = patterns.node_type.copy()
        np.add.at(hashes, np.arange(len(hashes)).repeat(patterns.length), terms)
        return patterns.select(np.sort(np.unique(hashes, return_index=True)[1]))

    def _list_fillings(self, kinds: Ints, variables: Ints, node_types: Ints, n_pods: Ints) -> Ints:
        """Return triples (kind, variable, one of the kind's node types), given those of all slots."""
        program, sizes = self._program, self._sizes
        pods = np.flatnonzero(sizes.has_slots[: program.n_pending] & (n_pods > 0))
        demand, size_of, rule_set = sizes.demand[pods], sizes.size_of[pods], sizes.rule_set[pods]
        costs = {}  # of the pods, by cell
        order, fillings = kinds.argsort(kind="stable"), []
        for kind, slots in with_checkpoints(enumerate(np.split(order, np.bincount(kinds).cumsum())[:-1])):
            fits = np.asarray(program.allowed[:, node_types[slots]].all(axis=1))[program.region[pods]]
            fits &= (demand <= sizes.demand[variables[slots[0]]]).all(axis=1)
            fits &= (rule_set == 0) | (rule_set == sizes.rule_set[variables[slots[0]]])
            others = np.flatnonzero(fits & (size_of != sizes.size_of[variables[slots[0]]]))
            if (cell := sizes.cell[node_types[slots[0]]]) not in costs:
                costs[cell] = unit_columns(pods, np.full_like(pods, node_types[slots[0]])).costs(
                    program, self._prices
                )
            noise = self._random.normal(0, _COST_NOISE, len(others))
            fits[others[(costs[cell][others] + noise).argsort()[_MAX_SUBSTITUTES:]]] = False
            fillings += [(kind, variable, node_types[slots[0]]) for variable in pods[fits].tolist()]
        return np.array(fillings, dtype=np.int64).reshape(-1, 3)

    def chosen(self, values: Ints) -> Columns:
        """Return the patterns of a solution, one for each node that changes, with pods in their slots."""
        patterns = self._patterns.select(np.arange(len(self._columns)).repeat(values[self._columns]))
        nodes = np.arange(len(patterns.block)).repeat(patterns.length)
        variables, counts = patterns.pattern.T
        codes, nodes, variables = (
            each.repeat(counts) for each in (self._kind_codes(patterns), nodes, variables)
        )
        # The k-th pod of a kind takes its k-th slot. The fillings are sorted by kind.
        kinds, pods, _ = self._fillings.repeat(values[self._filling_columns], axis=0).T
        order, ranks = codes.argsort(kind="stable"), np.arange(len(kinds)) - kinds.searchsorted(kinds)
        slots = order[codes[order].searchsorted(self._kinds[kinds]) + ranks]
        is_used = codes < 0
        variables[slots], is_used[slots] = pods, True
        nodes, variables, counts = distinct_pairs(
            nodes[is_used], variables[is_used], len(self._program.upper)
        )
        lengths = np.bincount(nodes, minlength=len(patterns.block))
        return patterns._replace(length=lengths, pattern=np.column_stack((variables, counts)))
