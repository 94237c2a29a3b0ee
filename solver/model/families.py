"""Attribute a model's rows and variables to constraint families, and name the rows after their objects.

Only a model that a user sees needs this, so the encoders leave most rows unnamed.
"""

from __future__ import annotations

from collections import Counter
from typing import TYPE_CHECKING, Final, NamedTuple

from ...models.extensions import ACTIVE

if TYPE_CHECKING:
    from ...encoders.context import Context

#: The family of the placement and eviction variables, and of the rows that limit a class to its size.
DECISIONS: Final = "Decisions"
_VARIABLES_IN_NAME: Final = 2


class FamilySize(NamedTuple):
    """The `variables` that a constraint `family` adds to a model, and the names of its `rows`."""

    family: str
    variables: int
    rows: tuple[str, ...]


def name_rows(context: Context) -> list[FamilySize]:
    """Give each row of a new model a distinct name, and return the families that add anything.

    A row without a name is named after its family and its first variables. Rows that share a name get their
    variables too, and a number if that does not suffice.
    """
    proto, custom = context.model.proto, {extension.name for extension in ACTIVE}
    variable_names = [variable.name for variable in proto.variables]
    n_rows_by_name = Counter(row.name for row in proto.constraints)
    n_uses: Counter[str] = Counter()
    n_shared_rows = context.rows_by_rule[0][1].start if context.rows_by_rule else len(proto.constraints)
    n_variables = {DECISIONS: len(variable_names) - sum(context.n_variables_by_rule.values())}
    n_variables |= context.n_variables_by_rule
    names_by_family: dict[str, list[str]] = {}
    for family, indices in ((DECISIONS, range(n_shared_rows)), *context.rows_by_rule):
        names = names_by_family.setdefault(family, [])  # several encoders may serve one plugin
        for index in indices:
            row = proto.constraints[index]
            name = row.name
            if not name or n_rows_by_name[name] > 1:
                variables = [variable_names[k] or f"x{k}" for k in _variables_of(context, index)]
                more = ",..." if len(variables) > _VARIABLES_IN_NAME else ""
                objects = ",".join(variables[:_VARIABLES_IN_NAME]) + more
                name = f"{name}[{objects}]" if name else objects
            if not row.name or family in custom:
                name = f"{family}[{name}]"
            n_uses[name] += 1
            row.name = name if n_uses[name] == 1 else f"{name}#{n_uses[name]}"
            names.append(row.name)
    sizes = (FamilySize(family, n_variables[family], tuple(rows)) for family, rows in names_by_family.items())
    return [size for size in sizes if size.variables or size.rows]


def _variables_of(context: Context, index: int) -> list[int]:
    """Return the distinct variables of a row, starting with the literals that enforce it."""
    row = context.model.proto.constraints[index]
    references = list(row.enforcement_literal)
    if row.has_linear():
        references += row.linear.vars
    elif row.has_lin_max():
        references += (k for each in (row.lin_max.target, *row.lin_max.exprs) for k in each.vars)
    for kind in ("bool_or", "bool_and", "at_most_one", "exactly_one"):
        if getattr(row, f"has_{kind}")():  # reading another kind would turn the row into it
            references += getattr(row, kind).literals
    return list(dict.fromkeys(k if k >= 0 else -k - 1 for k in references))
