"""Read the results that commands have stored. Only this module knows how releases differ in them.

A result does not name its release, so `upgrade` infers from its fields which former rules may apply to it,
and lists them as `formerRules`. An added field needs no entry here if its default means "not recorded".
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import TYPE_CHECKING, Any, Final

from ..models.errors import InputError
from ..models.plan_model import FormerRule, check_version
from .parsing.documents import single_document
from .parsing.files import read_file

if TYPE_CHECKING:
    from collections.abc import Iterator
    from pathlib import Path

# The fields that hold a plan, or an object with one.
_NESTED: Final = ("optimal", "greedy", "equalRights", "given", "withoutEvictions", "plan")

_REWORDED: Final = {
    "has devices that only some nodes reach": "is allocated devices on specific nodes",
    "does not tolerate every taint of devices": "does not tolerate some device taints",
    "evictions against a budget": "PodDisruptionBudget violations",
    "that asks for nothing": "with no requirements",
    "which no profile of the configuration has": "which matches no scheduler profile",
    "of which no member is tried": "which is not ready for scheduling",
    "a pod takes one of its node's slots": "the node's pod limit",
    "is a disk that is named directly": "is an inline disk",
    "is reached from some nodes only": "is restricted to specific nodes",
    "nodes attach so many volumes of driver": "volume attachment limit of driver",
    " and no more": "",
    "it is being deleted and still holds what it had": "resources held by terminating pods",
    "they are being deleted and still hold what they had": "resources held by terminating pods",
}
"""Maps phrases in the rule texts of version 0.1 to today's."""


def read_result(path: str | Path, expected: str, hint: str = "") -> tuple[str, dict[str, Any]]:
    """Return the name and the upgraded document of a JSON or YAML file; `-` is standard input.

    Raises
    ------
    InputError
        If the file does not hold one result. The message names the `expected` one, and ends with `hint`.
    """
    file, content = read_file(path, "one document")
    try:
        document = single_document(file, content, expected)
        if not isinstance(document, dict):
            raise InputError(file, "", "", f"is not {expected}")
        if {"apiVersion", "kind"} <= document.keys():
            raise InputError(file, "", "", f"is a Kubernetes object, not {expected}")
    except InputError as error:
        raise InputError(file, "", "", f"{error.message}; {hint}" if hint else error.message) from None
    return file, upgrade(file, document)


def upgrade(file: str, document: Mapping[str, Any]) -> dict[str, Any]:
    """Return a copy of a result in which it and its plans list their `formerRules`, if they have any.

    Each rule of a core gets its `currentText`. Values that a file itself gives for these fields are ignored.
    Malformed parts are left for the validation of the document.

    Raises
    ------
    InputError
        If this release cannot read the format version.
    """
    check_version(file, document)
    return _with_rules(document, sorted(_former_rules(document)))


def _former_rules(document: Mapping[str, Any]) -> Iterator[FormerRule]:
    plan = document.get("optimal") or document.get("plan") or document
    tiers = _objects(plan, "tiers")
    # Since 0.4, tiers state their kind of proof, and `pack` ignores DaemonSet and terminating pods.
    if any(tier.get("name") == "pack" for tier in tiers) and not any(tier.get("proof") for tier in tiers):
        yield FormerRule.PACK_COUNTS_ALL_PODS
    # Since 0.6, comparisons have greedy's variants, and count a running pod under its job's priority.
    if document.get("running") and not document.get("greedyVariants"):
        yield FormerRule.RUNNING_BY_POD_PRIORITY
    # Since 0.5, rules have keys. Both changes came in 0.3, but no field tells its answers from those of 0.2.
    if any(not row.get("key") for row in _objects(document, "core")):
        yield FormerRule.CLASSES_BY_ALL_LABELS
        yield FormerRule.CORE_OMITS_PREEMPTION_POLICY


def _with_rules(part: Mapping[str, Any], rules: list[FormerRule]) -> dict[str, Any]:
    upgraded = {key: value for key, value in part.items() if key not in ("formerRules", "former_rules")}
    if rules:
        upgraded["formerRules"] = rules
    for field in _NESTED:
        if isinstance(part.get(field), Mapping):
            upgraded[field] = _with_rules(part[field], rules)
    if rows := _objects(part, "core"):
        upgraded["core"] = [{**row, "currentText": _current_text(str(row.get("text")))} for row in rows]
    if cores := _objects(part, "otherCores"):
        upgraded["otherCores"] = [_with_rules(core, rules) for core in cores]
    return upgraded


def _objects(part: object, field: str) -> list[Mapping[str, Any]]:
    """Return a field's list of objects; empty if it has any other value."""
    items = part.get(field) if isinstance(part, Mapping) else None
    is_valid = isinstance(items, list | tuple) and all(isinstance(item, Mapping) for item in items)
    return list(items) if items and is_valid else []


def _current_text(text: str) -> str:
    for old, new in _REWORDED.items():
        text = text.replace(old, new)
    return text
