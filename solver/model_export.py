"""Write the model of one tier, with the higher tiers fixed, as a CP-SAT proto or as free-format MPS.

A *tier* is one term of the lexicographic objective. The higher tiers are fixed at the solved plan's values.
"""

from __future__ import annotations

import re
from itertools import takewhile
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import TYPE_CHECKING

import numpy as np

from ..encoders.build import build_problem
from ..encoders.linear import HIGHEST, LOWEST
from ..models.errors import KubestowError
from ..models.tiers import CUSTOM_TIERS
from .bounds.lp_relaxation import linearise, row_origins
from .model.families import name_rows
from .model.round_model import RoundModel

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator

    from ..outcomes.outcome import SolvedRound
    from .options import SolveOptions


def require_format(path: str) -> None:
    """Raise KubestowError unless a file name selects a format."""
    if Path(path).suffix not in (".mps", ".pb", ".pbtxt"):
        raise KubestowError(f"{path}: unknown model format; use .mps, .pb or .pbtxt")


def exported(solved: SolvedRound, options: SolveOptions, tier: str | None, path: str) -> bytes:
    """Return the content of a model file. `tier` defaults to the first tier that has variables."""
    model = RoundModel(build_problem(solved.cluster), options)
    values = {t.name: t.value for t in solved.plan.tiers if t.name in model.goals}
    names = list(values)
    if not names:
        raise KubestowError(f"{path}: the round has no pending pod, and so no model")
    tier = tier or names[0]
    if tier not in names:
        raise KubestowError(f"the model has no tier {tier!r}; choose one of {', '.join(names)}")
    for above in takewhile(lambda each: each.name != tier, solved.plan.tiers):
        if above.name in CUSTOM_TIERS and above.name not in model.goals:
            raise KubestowError(f"{path}: tier {above.name} precedes {tier} but has no encoder; give it one")
    name_rows(model.context)
    cp = model.context.model
    goal = model.goals[tier]
    for k, name in enumerate(names[: names.index(tier)], start=1):
        model.require_at_least_as_good({each: values[each] for each in names[:k]})
        cp.proto.constraints[model.constraints - 1].name = name  # the constraint that was just added
    if path.endswith(".mps"):
        if rules := model.context.nonlinear_rules:
            raise KubestowError(
                f"{path}: {', '.join(rules)} is not linear, as MPS requires; use .pb or .pbtxt"
            )
        return "".join(f"{line}\n" for line in _mps(model, tier)).encode()
    (cp.maximize if goal.sense == "max" else cp.minimize)(goal.terms.expression())
    with TemporaryDirectory() as folder:
        file = Path(folder, f"model{Path(path).suffix}")
        if not cp.export_to_file(str(file)):  # OR-Tools serialises only to files
            raise KubestowError(
                f"{path}: cannot be written: the temporary copy in {Path(folder).parent} is incomplete; "
                "free space there, or set TMPDIR"
            )
        return file.read_bytes()


def _mps(model: RoundModel, tier: str) -> Iterator[str]:
    """Yield the lines of an MPS file.

    Conditional constraints become big-M rows, which are exact for integers.
    """
    proto = model.context.model.proto
    goal = model.goals[tier]
    rows = linearise(model.rows)
    # A conjunction becomes one row for each literal; any other constraint becomes one row.
    row_names = [
        c.name for c in proto.constraints for _ in (c.bool_and.literals if c.has_bool_and() else [0])
    ]
    names = _unique(row_names[r] or "row" for r in np.concatenate(row_origins(model.rows)))
    variables = _unique(variable.name or "x" for variable in proto.variables)
    # Each row is `low <= expression <= high`; LOWEST and HIGHEST mean that a side is unbounded.
    sides = list(zip(names, rows.row_lower.tolist(), rows.row_upper.tolist(), strict=True))
    yield from (f"NAME {tier}", "OBJSENSE", f"    {goal.sense.upper()}", "ROWS", " N objective")
    yield from (f" {'G' if high == HIGHEST else 'L'} {name}" for name, _, high in sides)
    yield from ("COLUMNS", " MARKER 'MARKER' 'INTORG'")
    columns = rows.terms.transposed(len(variables))
    cost = model.cost(tier)  # for minimisation, so it is negated again if the tier is maximised
    for x, variable in enumerate(variables):
        yield f" {variable} objective {-cost[x] if goal.sense == 'max' else cost[x]}"
        yield from (f" {variable} {names[r]} {a}" for r, a in zip(*columns.of(x), strict=True) if a)
    # MPS stores the objective's constant as a negated right-hand side.
    yield from (" MARKER 'MARKER' 'INTEND'", "RHS", f" rhs objective {-goal.terms.constant}")
    yield from (f" rhs {name} {low if high == HIGHEST else high}" for name, low, high in sides)
    yield "RANGES"
    yield from (
        f" range {name} {high - low}" for name, low, high in sides if low != LOWEST and high != HIGHEST
    )
    yield "BOUNDS"
    for variable, low, high in zip(variables, rows.variable_lower, rows.variable_upper, strict=True):
        yield from (f" LO bound {variable} {low}", f" UP bound {variable} {high}")
    yield "ENDATA"


def _unique(names: Iterable[str]) -> list[str]:
    """Return the names as distinct, valid MPS identifiers."""
    unique: dict[str, None] = {}
    for name in names:
        # Keep printable ASCII except spaces and `~`, and leave room for a suffix within 255 characters.
        safe = re.sub(r"[^!-}]", "_", name)[:240]
        unique[f"{safe}~{len(unique)}" if safe in unique else safe] = None
    return list(unique)
