"""Notes of a result: warnings about the input, and the solver's notes on each plan."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, TypeVar

from ..models.plan import Plan
from ..models.plan_model import DocumentModel, PlanModel, versioned
from ..solver.failures import so_far

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Mapping

D = TypeVar("D", bound=DocumentModel)


def noted(document: D, notes: Iterable[str]) -> D:
    """Return a document with the input's notes, then its own and those of every plan in it."""
    merged = dict.fromkeys((*notes, *document.notes, *_plan_notes(document), *so_far()))
    return document.model_copy(update={"notes": tuple(merged)})


def noted_dict(document: Mapping[str, Any], notes: Iterable[str]) -> dict[str, Any]:
    """Add the input's notes and the format version to a document that has no model."""
    merged = list(dict.fromkeys((*notes, *document.get("notes", ()), *so_far())))
    return versioned(document) | ({"notes": merged} if merged else {})


def _plan_notes(value: object) -> Iterator[str]:
    if isinstance(value, Plan):
        yield from value.notes
    elif isinstance(value, PlanModel | tuple):
        for item in value if isinstance(value, tuple) else vars(value).values():
            yield from _plan_notes(item)
