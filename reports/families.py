"""Tables of generator families and their parameters."""

from __future__ import annotations

from typing import TYPE_CHECKING

from rich.console import Group, RenderableType
from rich.text import Text

from .layout import section

if TYPE_CHECKING:
    from collections.abc import Collection

    from ..models.inputs.generator import GeneratorFamily


def families_report(families: Collection[GeneratorFamily]) -> RenderableType:
    """Return the list of families."""
    rows = [(family.name, family.title) for family in families]
    return Group(*section("Generator families", ("name", "title"), rows, most=len(rows))[1:])


def parameters_report(family: GeneratorFamily) -> RenderableType:
    """Return the parameters of a family."""
    rows = [
        (
            parameter.name,
            str(parameter.default),
            parameter.values,
            parameter.unit or "\N{EN DASH}",
            parameter.description,
        )
        for parameter in family.parameters
    ]
    columns = ("name", "default", "values", "unit", "description")
    return Group(
        Text.assemble((family.name, "bold"), ": ", family.title),
        *section("Parameters (--set NAME=VALUE)", columns, rows, most=len(rows)),
    )
