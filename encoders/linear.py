"""Add linear constraints (rows) with large coefficients exactly, within CP-SAT's safe range.

CP-SAT 9.15 can drop the enforcement of a row whose Boolean coefficients add up past 2**31
(google/or-tools#5293), and sums past 2**63 are invalid. Memory in bytes reaches the first limit at 2 GiB. A
row is divided by the gcd of its coefficients (the right side rounds down, which is exact for integers); if it
is still too large, each coefficient is split into high and low digits, 2^k·hi + lo. The row then becomes two
rows that are linked by an integer carry c:

    Σ lo·x <= C_lo + 2^k·c      and      Σ hi·x + c <= C_hi

There is an integer c for both exactly if Σ (2^k·hi + lo)·x <= 2^k·C_hi + C_lo.
"""

from __future__ import annotations

from math import gcd
from operator import mul
from typing import TYPE_CHECKING

from ..runtime.checkpoints import checkpoint

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ortools.sat.python import cp_model

LIMIT = 2**31  # the range of a row's left side must be below this
# The extremes of int64, which CP-SAT reads as "no bound".
LOWEST = -(2**63)
HIGHEST = 2**63 - 1


def add_row(
    model: cp_model.CpModel,
    coefficients: Sequence[int],
    variables: Sequence[cp_model.IntVar],
    low: int,
    high: int,
    *,
    when: cp_model.IntVar | None = None,
    name: str = "",
) -> None:
    """Add ``low <= Σ coefficients·variables <= high``, enforced by literal `when` if given.

    The row is written into the protobuf: for wide rows that is ten times faster than building an expression.
    """
    columns = [v.index for v in variables]
    if len(set(columns)) < len(columns):
        merged: dict[int, int] = {}
        for column, coefficient in zip(columns, coefficients, strict=True):
            merged[column] = merged.get(column, 0) + coefficient
        columns, coefficients = list(merged), list(merged.values())
    row = model.proto.constraints.add()
    linear = row.linear
    linear.vars.extend(columns)
    linear.coeffs.extend(coefficients)
    linear.domain.extend((low, high))
    if when is not None:
        row.enforcement_literal.append(when.index)
    if name:
        row.name = name
    checkpoint(2 + len(columns) // 8)


def add_at_most(
    model: cp_model.CpModel,
    coefficients: Sequence[int],
    variables: Sequence[cp_model.IntVar],
    uppers: Sequence[int],
    bound: int,
    *,
    when: cp_model.IntVar | None = None,
    name: str = "",
) -> None:
    """Add ``Σ coefficients·variables <= bound``, enforced by literal `when` if given.

    Parameters
    ----------
    coefficients : sequence of int
        Any size, any sign.
    uppers : sequence of int
        Upper limit of each variable; every variable starts at 0.

    Raises
    ------
    ValueError
        If the row must be split, but `uppers` add up to 2**30 or more. Only coefficients can be split.
    """
    checkpoint(1 + len(variables) // 8)
    highest = sum(term for term in map(mul, coefficients, uppers) if term > 0)
    if highest <= bound:  # the row always holds
        return
    if not all(coefficients) or not all(uppers):
        nonzero = [k for k, (c, s) in enumerate(zip(coefficients, uppers, strict=True)) if c and s]
        coefficients = [coefficients[k] for k in nonzero]
        variables = [variables[k] for k in nonzero]
        uppers = [uppers[k] for k in nonzero]
    divisor = gcd(*coefficients) or 1
    if divisor > 1:
        coefficients = [c // divisor for c in coefficients]
        bound //= divisor
    extremes = list(map(mul, coefficients, uppers))
    lowest = sum(r for r in extremes if r < 0)
    value_range = sum(extremes) - 2 * lowest  # the highest sum minus the lowest
    if value_range < LIMIT:
        # Past the lowest sum the row is infeasible; clamping keeps its right side inside the safe range.
        add_row(model, coefficients, variables, LOWEST, max(bound, lowest - 1), when=when, name=name)
        return
    count = sum(uppers)
    if count >= LIMIT // 2:  # even in base 2, the carry's term alone would reach LIMIT
        raise ValueError(f"row {name!r}: its variables' upper limits add up to {count}; use coarser units")
    # With count·base <= 2**29, the range of the low row, including the carry, is below LIMIT.
    bits = max(1, 29 - count.bit_length())
    base = 1 << bits
    low = [c % base for c in coefficients]
    high = [c // base for c in coefficients]
    # Low digits and variables are not negative, so the smallest sufficient carry lies in [0, count].
    carry = model.new_int_var(0, count, f"carry[{name}]")
    columns = [*variables, carry]
    uppers = [*uppers, count]
    add_at_most(model, [*low, -base], columns, uppers, bound % base, when=when, name=f"{name}.low")
    add_at_most(model, [*high, 1], columns, uppers, bound // base, when=when, name=f"{name}.high")
