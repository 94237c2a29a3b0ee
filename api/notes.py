"""Attach notes and conditions to result documents.

A *note* is a warning about the input or the search. A *condition* names something in the input that kubestow
does not model, and the pods whose verdict it could change.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, TypeVar

from ..models.conditions import conditions_of
from ..models.plan import Plan
from ..models.plan_model import DocumentModel, PlanModel, VerdictCondition, versioned
from ..solver.failures import collected_notes

if TYPE_CHECKING:
    from collections.abc import Collection, Iterable, Iterator, Mapping

    from ..models.snapshot import Snapshot

D = TypeVar("D", bound=DocumentModel)


def with_notes_and_conditions(
    document: D, notes: Iterable[str], conditions: Iterable[VerdictCondition] = ()
) -> D:
    """Merge notes and conditions into a document, together with those of every plan in it."""
    plans = [part for part in _parts(document) if isinstance(part, Plan)]
    merged = dict.fromkeys(
        (*notes, *document.notes, *(n for plan in plans for n in plan.notes), *collected_notes())
    )
    pods: dict[str, dict[str, None]] = {}
    for item in (*conditions, *document.conditions, *(c for plan in plans for c in plan.conditions)):
        pods.setdefault(item.cause, {}).update(dict.fromkeys(item.pods))
    joined = tuple(VerdictCondition(cause=cause, pods=tuple(keys)) for cause, keys in pods.items())
    return document.model_copy(update={"notes": tuple(merged), "conditions": joined})


def dict_with_notes(
    document: Mapping[str, Any], notes: Iterable[str], conditions: Iterable[VerdictCondition] = ()
) -> dict[str, Any]:
    """Add the input's notes, conditions and the format version to a document that has no model."""
    parts = {
        "notes": list(dict.fromkeys((*notes, *document.get("notes", ()), *collected_notes()))),
        "conditions": [item.model_dump(mode="json") for item in conditions],
    }
    return versioned(document) | {name: part for name, part in parts.items() if part}


def conditions_on(
    snapshot: Snapshot, keys: Collection[str] | None = None, *, placed: bool | None = None
) -> tuple[VerdictCondition, ...]:
    """Return the conditions on one verdict for some pods, by default the pending ones."""
    pods = (
        pod
        for pod in snapshot.pods
        if (not (pod.spec.node_name or pod.is_terminal) if keys is None else pod.key in keys)
    )
    return conditions_of(snapshot, ((pod, placed) for pod in pods))


def conditions_in(document: DocumentModel, snapshot: Snapshot) -> tuple[VerdictCondition, ...]:
    """Return the conditions on the pods that an answer moves, binds, leaves pending or is about."""
    keys: set[str] = set()
    for part in _parts(document):
        if type(part).__name__ not in ("UnmovedPod", "Unmovable"):
            fields = vars(part)
            named = (fields.get("pod"), fields.get("pods"), fields.get("waiting"))
            keys.update(key for value in named for key in (value if isinstance(value, tuple) else (value,)))
    return conditions_on(snapshot, keys)


def _parts(value: object) -> Iterator[PlanModel]:
    """Yield the models in a document, but not those inside plans."""
    if isinstance(value, PlanModel):
        yield value
    if isinstance(value, PlanModel | tuple) and not isinstance(value, Plan):
        for item in value if isinstance(value, tuple) else vars(value).values():
            yield from _parts(item)
