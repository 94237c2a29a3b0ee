"""Look up a model's variables by class and node, and read solutions from their values.

The index uses arrays instead of the dictionaries of `encoders.Context`, because a large model has a million
(class, node) pairs and large-neighbourhood search queries them many times a second.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

import numpy as np

from ...encoders.devices.variables import device_variables
from ...framework.definitions.arrays import distinct
from .device_solution import read_devices
from .solution import Solution

if TYPE_CHECKING:
    from collections.abc import Mapping

    from ...encoders.context import Context
    from ...encoders.terms import Terms
    from ..backends.sparse_rows import Ints


class VariableIndex:
    """The count variables (pods of a class on a node) and eviction variables of a model.

    - `decision_variables`: all counts, and then all evictions; they determine the other variables.
    - `cls`, `node`: the class and node of each. Victim classes are numbered after the pod classes.
    - `nodes`: the nodes that can take a pending pod.
    """

    def __init__(self, context: Context) -> None:
        self._context = context
        self.problem = context.problem
        victims = [self.problem.victims[v] for v in context.evictions]
        pairs = [*context.counts, *((len(self.problem.classes) + v.index, v.node) for v in victims)]
        self.cls, self.node = np.array(pairs, dtype=np.int64).reshape(-1, 2).T
        variables = (*context.counts.values(), *context.evictions.values())
        self.decision_variables = np.array([variable.index for variable in variables], dtype=np.int64)
        # For the eviction of a member of a group that is evicted whole, that group; otherwise -1.
        self._unit = np.array(
            [-1] * len(context.counts) + [-1 if v.unit is None else v.unit for v in victims]
        )
        self.nodes = distinct(self.node[: len(context.counts)])
        # The linear expression of each tier: its variables, coefficients and constant.
        self._goals = {
            goal.name: (
                np.array([v.index for v in goal.terms.variables], dtype=np.int64),
                np.array(goal.terms.coefficients, dtype=np.int64),
                goal.terms.constant,
            )
            for goal in context.goals
        }

    def variables_on(self, nodes: Ints) -> tuple[Ints, Ints]:
        """Return the decision variables of some nodes, and the node of each.

        If a group is evicted whole, the evictions of its members on other nodes are included.
        """
        is_chosen = np.isin(self.node, nodes)
        is_chosen |= np.isin(self._unit, self._unit[is_chosen & (self._unit >= 0)])
        return self.decision_variables[is_chosen], self.node[is_chosen]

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
        decisions = np.column_stack((self.cls, self.node, x[self.decision_variables]))
        used, n_classes = decisions[decisions[:, 2] > 0].tolist(), len(self.problem.classes)
        counts = {(cls, node): count for cls, node, count in used if cls < n_classes}

        def value(terms: Terms) -> int:
            pairs = zip(terms.variables, terms.coefficients, strict=True)
            return sum(int(x[variable.index]) * c for variable, c in pairs) + terms.constant

        devices = device_variables(self._context)
        return Solution(
            counts=counts,
            evictions={cls - n_classes: count for cls, _, count in used if cls >= n_classes},
            goals={
                name: int(x[columns] @ coefficients) + constant
                for name, (columns, coefficients, constant) in self._goals.items()
            },
            devices=None if devices is None else read_devices(devices, value, counts),
        )
