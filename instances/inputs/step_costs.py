"""Read the costs of `suggest`'s steps from a file (docs/explain.md has the format)."""

from __future__ import annotations

from fractions import Fraction
from typing import TYPE_CHECKING, Any, Final

from ...models.inputs.step_costs import DEFAULT_COSTS, NEVER, StepCosts
from ..parsing.documents import load_document
from ..parsing.field_reader import Section
from ..parsing.raw_objects import to_json_value

if TYPE_CHECKING:
    from pathlib import Path

_KIND: Final = "StepCosts"
_MAX_COST: Final = 1000
"""The highest cost of a step."""


def load_costs(path: str | Path) -> StepCosts:
    """Read a file of step costs and limits; omitted entries keep their defaults.

    Raises
    ------
    InputError
        If the file is invalid.
    """
    file, document = load_document(path, "step costs", "one cost file")
    top = Section(file, "", to_json_value(document))
    if top.text("kind", _KIND) != _KIND:
        raise top.error("kind", f"must be {_KIND}")
    top.text("apiVersion", "")
    costs = Section(file, "costs", top.mapping("costs"))
    cost_by_kind: dict[str, int] = {}
    for kind, default in DEFAULT_COSTS.items():
        cost = costs.parsed(kind, _cost, default)
        if cost != NEVER:
            cost_by_kind[kind] = cost
    costs.close()
    limits = Section(file, "limits", top.mapping("limits"))
    defaults = StepCosts()
    step_costs = StepCosts(
        costs=cost_by_kind,
        max_skew=limits.integer("maxSkew", defaults.max_skew),
        budget=limits.integer("budget", defaults.budget),  # the most disruptions to add to a PDB
        priority=limits.integer("priority", defaults.priority),  # the highest priority to suggest
        request=limits.parsed("request", _share, defaults.request),  # the least share of a request to keep
    )
    limits.close()
    top.close()
    return step_costs


def _cost(value: Any) -> Any:
    """Validate the cost of a kind of step: an integer, or `NEVER` to disable that kind."""
    if value == NEVER:
        return NEVER
    if isinstance(value, bool) or not isinstance(value, int) or not 1 <= value <= _MAX_COST:
        raise ValueError(f"must be an integer from 1 to {_MAX_COST}, or {NEVER}, not {value!r}")
    return value


def _share(value: Any) -> Fraction:
    text = value.removesuffix("%") if isinstance(value, str) and value.endswith("%") else ""
    if not (text.isascii() and text.isdecimal() and 1 <= int(text) <= 100):
        raise ValueError(f"must be a share from 1% to 100%, such as 50%, not {value!r}")
    return Fraction(int(text), 100)
