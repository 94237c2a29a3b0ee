"""Find the rules of the input that a stored answer of `explain --why` names."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, Final

from ...diagnosis.why.reasons import reasons_of

if TYPE_CHECKING:
    from collections.abc import Mapping

    from ...diagnosis.why.reasons.base import Reason, Subject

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


class StoredRules:
    """A subject's `rules`, including the parts of merged ones."""

    def __init__(self, subject: Subject) -> None:
        self._by_identity = {
            each.identity: each for rule in reasons_of(subject) for each in (*rule.merged_rules, rule)
        }
        self.rules = list(self._by_identity.values())
        self._by_key = {(rule.kind, rule.object, rule.field, rule.key): rule for rule in self.rules}
        # Early answers name a rule of another system, such as Kueue, by its translation.
        self._by_identity |= {
            rule.translated_rule.identity: rule for rule in self.rules if rule.translated_rule
        }

    def find(self, row: Mapping[str, Any]) -> Reason | None:
        """Return the rule of a core's row. Rows up to 0.4 have no key, and are found by their text."""
        place, text = (row["kind"], row["object"], row["field"]), row["text"]
        key = row.get("key") or ""
        if (rule := self._by_key.get((*place, key.partition(".")[0]))) and rule.stored_key(text) == key:
            return rule
        return self._by_identity.get((*place, text)) or self._by_identity.get((*place, current_wording(text)))


def current_wording(text: str) -> str:
    """Return a stored rule text as `explain --why` writes it now."""
    for old, new in _REWORDED.items():
        text = text.replace(old, new)
    return text
