"""Look up a model's variables by class and node, and read solutions from their values.

The index uses arrays instead of the dictionaries of `encoders.Context`, because a large model has a million
(class, node) pairs and large-neighbourhood search queries them many times a second.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

import numpy as np

from ...encoders.devices.variables import device_variables
from ..backends.sparse_rows import row_entry_positions
from .device_solution import read_devices
from .solution import Solution

if TYPE_CHECKING:
    from collections.abc import Mapping

    from ortools.sat.python import cp_model

    from ...encoders.context import Context
    from ...encoders.terms import Terms
    from ..backends.sparse_rows import Ints


class VariableIndex:
    """The count variables (pods of a class on a node) and eviction variables of a model.

    - `counts`, `cls`, `node`: each count's variable, class and node.
    - `evictions`, `victim`, `victim_node`: each eviction's variable, victim class and node.
    - `decision_variables`: all counts and evictions; they determine the other variables.
    - `nodes`: the nodes that can take a pending pod.
    """

    def __init__(self, context: Context) -> None:
        self._context = context
        self.problem = context.problem
        pairs = np.array(list(context.counts), dtype=np.int64).reshape(-1, 2)
        self.cls, self.node = pairs[:, 0], pairs[:, 1]
        self.counts = _indices(context.counts)
        self.victim = np.array(list(context.evictions), dtype=np.int64)
        victims = self.problem.victims
        self.victim_node = np.array([victims[v].node for v in self.victim.tolist()], dtype=np.int64)
        self.evictions = _indices(context.evictions)
        units = [victims[v].unit for v in self.victim.tolist()]
        # The evictions (as positions in `evictions`) of groups that are evicted whole, and the group of each.
        self._in_unit = np.array([k for k, unit in enumerate(units) if unit is not None], dtype=np.int64)
        self._unit = np.array([unit for unit in units if unit is not None], dtype=np.int64)
        self.decision_variables = np.concatenate((self.counts, self.evictions))
        variable_nodes = np.concatenate((self.node, self.victim_node))
        # The variables of node n are `_by_node[_start[n] : _start[n + 1]]`.
        order = np.argsort(variable_nodes, kind="stable")
        self._start = np.searchsorted(variable_nodes[order], np.arange(self.problem.cluster.n_nodes + 1))
        self._by_node = self.decision_variables[order]
        self.nodes = np.unique(self.node)
        size = len(context.model.proto.variables)
        self._node_of, self._class_of = np.full(size, -1), np.full(size, -1)
        self._node_of[self.decision_variables] = variable_nodes
        self._class_of[self.decision_variables] = np.concatenate(
            (self.cls, len(self.problem.classes) + self.victim)
        )
        # The encoder creates the count variables class by class, so `cls` is sorted.
        self._first = np.searchsorted(self.cls, np.arange(len(self.problem.classes) + 1))
        # The linear expression of each tier: its variables, coefficients and constant.
        self._goals = {
            goal.name: (
                np.array([v.index for v in goal.terms.variables], dtype=np.int64),
                np.array(goal.terms.coefficients, dtype=np.int64),
                goal.terms.constant,
            )
            for goal in context.goals
        }

    def variables_on(self, nodes: Ints) -> Ints:
        """Return the count and eviction variables of some nodes."""
        return self._by_node[row_entry_positions(self._start, nodes)[0]]

    def unit_evictions(self, nodes: Ints) -> tuple[Ints, Ints]:
        """Find the groups that are evicted whole and have a member on `nodes`.

        Return the eviction variables of all their members, on any node, and the node of each.
        """
        units = self._unit[np.isin(self.victim_node[self._in_unit], nodes)]
        positions = self._in_unit[np.isin(self._unit, units)]
        return self.evictions[positions], self.victim_node[positions]

    def nodes_with(self, cls: int, x: Ints) -> Ints:
        """Return the nodes on which the variable values `x` place pods of a class."""
        positions = slice(self._first[cls], self._first[cls + 1])
        return self.node[positions][x[self.counts[positions]] > 0]

    def node_of(self, variables: Ints) -> Ints:
        """Return the node of each count or eviction variable, and -1 for other variables."""
        nodes = np.append(self._node_of, -1)  # the last entry is for variables that were added later
        return nodes[np.minimum(variables, len(self._node_of))]

    def class_of(self, variables: Ints) -> Ints:
        """Return the class of each decision variable; victim classes are numbered after the pod classes."""
        return self._class_of[variables]

    def values(self, counts: Mapping[tuple[int, int], int], evictions: Mapping[int, int], size: int) -> Ints:
        """Return a vector of `size` variables with a plan's counts and evictions, and zero elsewhere."""
        x = np.zeros(size, dtype=np.int64)
        for key, count in counts.items():
            x[self._context.counts[key].index] = count
        for victim, count in evictions.items():
            x[self._context.evictions[victim].index] = count
        return x

    def solution(self, x: Ints) -> Solution:
        """Read a solution from the values of all variables."""
        placed, evicted = np.flatnonzero(x[self.counts]), np.flatnonzero(x[self.evictions])
        keys = zip(self.cls[placed].tolist(), self.node[placed].tolist(), strict=True)
        counts = dict(zip(keys, x[self.counts[placed]].tolist(), strict=True))

        def value(terms: Terms) -> int:
            pairs = zip(terms.variables, terms.coefficients, strict=True)
            return sum(int(x[variable.index]) * c for variable, c in pairs) + terms.constant

        devices = device_variables(self._context)
        return Solution(
            counts=counts,
            evictions=dict(
                zip(self.victim[evicted].tolist(), x[self.evictions[evicted]].tolist(), strict=True)
            ),
            goals={
                name: int(x[columns] @ coefficients) + constant
                for name, (columns, coefficients, constant) in self._goals.items()
            },
            devices=None if devices is None else read_devices(devices, value, counts),
        )


def _indices(variables: Mapping[Any, cp_model.IntVar]) -> Ints:
    return np.fromiter((v.index for v in variables.values()), dtype=np.int64, count=len(variables))
