"""The variables of the aggregate relaxation: the nodes in use, and the placed pods of each class.

That relaxation is an integer program that compares total capacity with total demand, instead of assigning
pods to nodes. Array shapes use N for the nodes of the problem and C for classes of equivalent pods.
"""

from __future__ import annotations

from copy import copy
from typing import TYPE_CHECKING

import numpy as np
from ortools.sat.python import cp_model

from ....encoders.linear import add_at_most
from ....encoders.terms import Terms

if TYPE_CHECKING:
    from collections.abc import Mapping

    from ....framework.definitions.arrays import Bools, Ints
    from ..priced_model import OptionalNodes


class Variables:
    """A CP-SAT model with its variables.

    Parameters
    ----------
    choice : OptionalNodes
        The nodes of the problem that plans may use (`choice.nodes`), and those that every plan uses.
    offers : mapping
        Node that can be bought -> the most copies of it.

    Attributes
    ----------
    copies : int64[N]
        How many equal nodes each node of the problem represents; 0 if it is not part of the choice.
    existing : bool[N]
        The nodes of the choice that need not be bought.
    always_in_use : bool[N]
        The nodes that are in use in every plan.
    optional : int array
        The nodes of the choice that a plan may leave unused.
    used : dict
        Optional node -> the variable for the number of its copies in use.
    max_placed : int64[C]
        The upper bound of each variable in `placed`.
    placed : dict
        Class -> the variable for the number of its pending pods that are placed.
    """

    def __init__(self, choice: OptionalNodes, offers: Mapping[int, int], max_placed: Ints) -> None:
        self.model = cp_model.CpModel()
        self.max_placed = max_placed
        n_nodes = len(choice.prices)
        self.always_in_use = np.zeros(n_nodes, dtype=np.bool_)
        self.always_in_use[choice.nodes] = choice.always_in_use  # which is parallel to `choice.nodes`
        self.copies = np.zeros_like(choice.prices)
        self.copies[choice.nodes] = 1
        self.copies[list(offers)] = list(offers.values())
        self.existing = (self.copies > 0) & ~np.isin(np.arange(n_nodes), list(offers))
        self.optional = np.flatnonzero((self.copies > 0) & ~self.always_in_use)
        self.used = {
            n: self.model.new_int_var(0, int(self.copies[n]), f"used[{n}]") for n in self.optional.tolist()
        }
        self.placed = {
            c: self.model.new_int_var(0, pods, f"placed[{c}]")
            for c, pods in enumerate(max_placed.tolist())
            if pods
        }
        # Sets of optional nodes are bit masks. By set: how many of its copies the rows so far keep in use.
        self._min_in_use: dict[int, int] = {}
        self._with_many_copies = _bits(self.copies[self.optional] > 1)

    def cloned(self) -> Variables:
        """Return the same variables in a copy of the model."""
        clone = copy(self)
        clone.model = self.model.clone()
        clone._min_in_use = dict(self._min_in_use)  # noqa: SLF001
        return clone

    def node_terms(self, weights: Ints) -> Terms:
        """Return the total weight of the nodes in use, given the weight of each node."""
        nodes = self.optional[weights[self.optional] != 0]
        constant = int(weights[self.always_in_use] @ self.copies[self.always_in_use])
        variables = [self.used[n] for n in nodes.tolist()]
        return Terms(variables, weights[nodes].tolist(), self.copies[nodes].tolist(), constant)

    def placed_terms(self, classes: Ints, weights: Ints) -> Terms:
        """Return the total weight of the placed pods of some classes."""
        variables = [self.placed[c] for c in classes.tolist()]
        return Terms(variables, weights.tolist(), self.max_placed[classes].tolist())

    def add_covering_row(self, load: Terms, supply: Ints) -> None:
        """Add the row: load <= Σ_n supply[n]·(copies of node n in use).

        It is omitted if the nodes that must be in use supply the highest possible load. For example, three
        replicas that exclude each other need no row if an earlier one requires a hundred of their nodes.
        """
        fixed, optional = int(supply[self.always_in_use].sum()), supply[self.optional]
        if load.high <= fixed:
            return
        if len(amounts := optional[optional > 0]):
            nodes = _bits(optional > 0)
            if fixed + int(amounts.min()) * self._copies_required_among(nodes) >= load.high:
                return
            if (required := (load.low - fixed) // int(amounts.max())) > self._min_in_use.get(nodes, 0):
                self._min_in_use[nodes] = required
        self.add_at_most(self.node_terms(-supply).extend(load), 0)

    def _copies_required_among(self, nodes: int) -> int:
        """Return a number of copies of some nodes that the rows so far keep in use."""
        counts = (
            required - outside.bit_count()
            for others, required in self._min_in_use.items()
            if not (outside := others & ~nodes) & self._with_many_copies
        )
        return max(0, max(counts, default=0))

    def add_at_most(self, terms: Terms, limit: int) -> None:
        """Add an upper limit on an expression."""
        add_at_most(self.model, terms.coefficients, terms.variables, terms.uppers, limit - terms.constant)


def _bits(mask: Bools) -> int:
    return int.from_bytes(np.packbits(mask).tobytes())
