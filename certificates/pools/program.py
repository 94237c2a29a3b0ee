"""An integer program with named rows, and its Lagrangian bound in exact arithmetic.

`relaxation` fills it for certificates of pools. Variables are numbers, and a linear expression
(`terms`) maps variables to coefficients.
"""

from __future__ import annotations

import math
from collections import Counter, defaultdict
from fractions import Fraction
from typing import TYPE_CHECKING, NamedTuple

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping


class Row(NamedTuple):
    """The constraint `Σ coefficient·variable <= limit`."""

    terms: Mapping[int, int]
    limit: int

    def reduced(self) -> Row:
        """Divide by the greatest common divisor and round the limit down, which keeps integer solutions."""
        divisor = math.gcd(*self.terms.values()) or 1
        return Row({x: a // divisor for x, a in self.terms.items() if a}, self.limit // divisor)


class Program:
    """Integer variables, each between 0 and its `upper` limit, with named rows and costs.

    The variables are partitioned into *blocks*, and the sum of each block has a limit.

    Attributes
    ----------
    branchable_sums : dict
        Named sums of variables, on which the cases of a certificate may branch.
    costs : dict
        For each tier, the coefficients to minimise.
    """

    def __init__(self) -> None:
        self.upper: list[int] = []
        self.blocks: list[tuple[list[int], int]] = []
        self.branchable_sums: dict[str, list[int]] = {}
        self.rows: dict[str, Row] = {}
        self.costs: dict[str, Counter[int]] = defaultdict(Counter)

    def add_variables(self, name: str, *, max_total: int, uppers: Iterable[int]) -> list[int]:
        """Add a block with a variable for each limit in `uppers`, whose sum is at most `max_total`.

        A certificate may branch on that sum as `name`, and on the block's k-th variable as `name#k`.
        """
        first = len(self.upper)
        self.upper += [min(max_total, upper) for upper in uppers]
        variables = list(range(first, len(self.upper)))
        self.branchable_sums[name] = variables
        self.blocks.append((variables, max_total))
        if len(variables) > 1:
            self.branchable_sums.update({f"{name}#{k}": [x] for k, x in enumerate(variables)})
        return variables

    def limit_cost(self, tier: str, cost: int) -> None:
        """Restrict the program to plans whose cost in `tier` is at most `cost`."""
        terms = self.costs.get(tier, Counter())
        if cost == 0 and all(a > 0 for a in terms.values()):  # then each of its variables must be 0
            for x in terms:
                self.upper[x] = 0
        elif terms:
            self.rows[tier] = Row(terms, cost)

    def lower_bound(self, tier: str, multiplied: list[tuple[Row, Fraction]]) -> int:
        """Return a lower bound on a tier's cost. `multiplied` has rows with their non-negative multipliers.

        The bound is the minimum of `cost + Σ multiplier·(terms − limit)`, subject only to the limits of the
        variables and blocks. It is valid because no added term is positive in a plan that satisfies the rows.
        """
        scale = math.lcm(*(y.denominator for _, y in multiplied))
        reduced = [0] * len(self.upper)  # each variable's reduced cost, times the scale
        total = 0
        for row, y in ((Row(self.costs[tier], 0), Fraction(1)), *multiplied):
            factor = int(y * scale)
            total -= factor * row.limit
            for x, a in row.terms.items():
                reduced[x] += factor * a
        # Blocks are independent, and each is optimal if it is filled with its cheapest variables first.
        for variables, remaining in self.blocks:
            for x in sorted((x for x in variables if reduced[x] < 0), key=reduced.__getitem__):
                count = min(remaining, self.upper[x])
                total += count * reduced[x]
                remaining -= count
        step = math.gcd(*self.costs[tier].values()) or 1  # every cost is a multiple of it
        return -(-total // (scale * step)) * step  # rounded up
