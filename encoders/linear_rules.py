"""Read the plain linear rows that some encoders write, so that a search without CP-SAT can keep them too.

A row is *plain* if it always applies, placements only use up its limit, and evictions only add to it.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Final, NamedTuple

import numpy as np

from ..models.extensions import ACTIVE
from ..runtime.checkpoints import with_checkpoints
from . import ENCODERS, encode

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from ..framework.definitions.arrays import Ints
    from .context import Context
    from .family import Family
    from .problem import Problem

# Creating more variables only to read an encoder's rows would delay the search too much.
_MAX_VARIABLES: Final = 200_000
# A larger limit stands for none.
_MAX_LIMIT: Final = 2**31


class PlainRow(NamedTuple):
    """`Σ amount · placed - Σ amount · evicted <= limit`, with a class, a node and an amount for each term.

    The victim classes are numbered after the pod classes.
    """

    classes: Ints
    nodes: Ints
    amounts: Ints
    limit: int


def custom_rows(problem: Problem) -> list[PlainRow]:
    """Run the encoders of custom constraints, which also reports their mistakes."""
    names = {extension.name for extension in ACTIVE if extension.kind == "constraint"}
    families = [family for family in ENCODERS if family.name in names]
    # They may use the variables of devices.
    return problem.memo(
        "custom rows", lambda: plain_rows(problem, families, with_others=bool(problem.devices))
    )


def plain_rows(problem: Problem, families: Sequence[Family], *, with_others: bool = False) -> list[PlainRow]:
    """Return the plain rows of some families; none if the round is too large."""
    names = {family.name for family in families if family.applies(problem)}
    if not names or sum(int(cls.mask.sum()) for cls in problem.classes) > _MAX_VARIABLES:
        return []
    ctx = encode(problem, families=ENCODERS if with_others else families)
    return list(_read(ctx, [row for name, rows in ctx.rows_by_rule if name in names for row in rows]))


def _read(ctx: Context, rows: Sequence[int]) -> Iterator[PlainRow]:
    problem = ctx.problem
    terms = np.zeros((len(ctx.model.proto.variables), 3), dtype=np.int64)  # class, node and sign
    for (cls, node), variable in with_checkpoints(ctx.counts.items(), 1):
        terms[variable.index] = cls, node, 1
    for victim in problem.victims:
        terms[ctx.evictions[victim.index].index] = len(problem.classes) + victim.index, victim.node, -1
    for number in with_checkpoints(rows):
        constraint = ctx.model.proto.constraints[number]
        if len(constraint.enforcement_literal) or not constraint.has_linear():
            continue
        variables, domain = list(constraint.linear.vars), list(constraint.linear.domain)
        if not (variables and domain) or min(variables) < 0 or len(set(variables)) < len(variables):
            continue
        classes, nodes, signs = terms[variables].T
        amounts = np.array(list(constraint.linear.coeffs)) * signs
        for side, limit in (amounts, domain[-1]), (-amounts, -domain[0]):
            if signs.all() and side.min() >= 0 and 0 <= limit < _MAX_LIMIT:
                yield PlainRow(classes, nodes, side, limit)
