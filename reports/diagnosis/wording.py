"""Put the facts of a finished document into words. Planners state only facts, and no code reads the words."""

from __future__ import annotations

import shlex
from functools import cache
from typing import TYPE_CHECKING, Any, Final, get_args

from pydantic import BaseModel

from ...models.inputs.step_costs import ROLLOUT, TOLERATION
from ...models.pending import PendingCause, first_names
from .rules import EXCLUDES, ONE_OBSTACLE, RULES, SPECIAL_VALUES

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence

    from ...diagnosis.causes.facts import RootCause
    from ...models.pending import Fact, Fix
    from ...models.results.suggest import Suggestion


_RULE_BY_KIND: Final = {TOLERATION: "taint", ROLLOUT: "short-group"}
"""For some kinds of steps, the rule whose remedy they carry out."""


def worded[T](part: T) -> T:
    """Return a document, or a part of one, with the sentence and remedy of each fact. Stored words stay."""
    value: Any = part
    if isinstance(part, tuple):
        value = tuple(map(worded, part))
    elif isinstance(part, BaseModel) and (update := _words(part)):
        value = part.model_copy(update=update)
    return value  # type: ignore[no-any-return]


def _sentence_field(model: type) -> str | None:
    return getattr(model, "sentence_field", None)


def _words(part: Any) -> dict[str, Any]:
    if (field := _sentence_field(type(part))) is None:
        old = {name: getattr(part, name) for name in _fields_with_facts(part.__class__)}
        return {name: new for name in old if (new := worded(old[name])) != old[name]}
    if part.fact is None or getattr(part, field):
        return {}
    from ...models.results.suggest import Suggestions

    if isinstance(part, Suggestions) and part.suggestions:  # only what no step does
        covered = {"node-issue", *_covered_rules(part.suggestions)}
        return {"remedy": remedy_of(part.fact, lambda each: each.rule in covered)}
    if isinstance(part, PendingCause) and (part.fixes is not None or part.unconfirmed):
        covered = _covered_rules((*(part.fixes or ()), *filter(None, [part.unconfirmed])))
        remedy = remedy_of(part.fact, lambda each: bool(each.values.get("cordoned")) or each.rule in covered)
        return {field: text_of(part.fact), "remedy": remedy or None}
    return {field: text_of(part.fact), "remedy": remedy_of(part.fact) or part.remedy}


def _covered_rules(changes: Sequence[Fix | Suggestion]) -> set[str]:
    """Return the rules whose remedies some changes make more exact."""
    steps = [step for change in changes for step in change.steps]
    covered = {_RULE_BY_KIND[step.kind] for step in steps if step.kind in _RULE_BY_KIND}
    if any(step.supplies for step in steps) or any(change.evicted for change in changes):
        covered |= {"min-domains", "guarded", "selected-label"}
    return covered


@cache
def _fields_with_facts(model: type[BaseModel], outer: tuple[type, ...] = ()) -> list[str]:
    """Return the fields of a model that can lead to a fact, so that a plan's placements are not visited."""

    def leads_to_fact(annotation: Any) -> bool:
        if not (isinstance(annotation, type) and issubclass(annotation, BaseModel)):
            return any(map(leads_to_fact, get_args(annotation)))
        is_new = annotation not in outer
        return _sentence_field(annotation) is not None or (
            is_new and bool(_fields_with_facts(annotation, (*outer, model)))
        )

    return [name for name, field in model.model_fields.items() if leads_to_fact(field.annotation)]


def root_cause_document(cause: RootCause) -> dict[str, str]:
    """Return the `rootCause` of an answer about one pod or group."""
    document = {"kind": cause.kind, "rule": cause.fact.rule, "text": text_of(cause.fact)}
    return document | ({"remedy": remedy} if (remedy := remedy_of(cause.fact)) else {})


def text_of(fact: Fact) -> str:
    """Return a fact as a clause that can follow a count of pods."""
    template, fields = RULES[fact.rule][0], _fields(fact)
    if any(each.rule == "further-cause" for each in fact.also):
        template = template.replace(EXCLUDES, ONE_OBSTACLE)
    text = template.format_map(fields)
    if fact.scope and fact.objects and "{objects}" not in template:  # the nodes of that scope
        text += f": {fields['objects']}"
    return text if "{also}" in template else "; ".join(filter(None, (text, fields["also"])))


def remedy_of(fact: Fact, is_tried: Callable[[Fact], bool] = lambda _: False) -> str:
    """Return the remedies of a fact and its further ones, except those that a search has tried."""
    remedies = (RULES[each.rule][1].format_map(_fields(each)) for each in fact.tree() if not is_tried(each))
    return "; ".join(dict.fromkeys(filter(None, remedies)))


def _fields(fact: Fact) -> dict[str, str]:
    count = int(fact.values.get("count", len(fact.objects)))
    # Each object of `devices` is the whole request of some of the pods.
    objects = first_names(fact.objects, count, ", or for " if fact.rule == "devices" else ", ")
    return {
        **{name: SPECIAL_VALUES.get((name, value), str(value)) for name, value in fact.values.items()},
        "objects": objects,
        "some": "one or more of " if count > 1 else "",
        "pdbs": f"one or more of the PDBs {objects}" if count > 1 else f"PDB {objects}",
        "quoted": shlex.quote(fact.objects[0]) if fact.objects else "",
        "are": "are" if count > 1 else "is",
        "do": "do" if count > 1 else "does",
        "scope": text_of(fact.scope) if fact.scope else "eligible nodes",
        "also": "; ".join(filter(None, map(text_of, fact.also))),
    }
