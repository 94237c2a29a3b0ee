"""Find the rules of the input that a stored answer of `explain --why` names."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from ...diagnosis.why.reasons import reasons_of

if TYPE_CHECKING:
    from collections.abc import Mapping

    from ...diagnosis.why.reasons.base import Reason, Subject


class StoredRules:
    """A subject's `rules`, including the parts of merged ones."""

    def __init__(self, subject: Subject) -> None:
        self._by_identity = {
            each.identity: each for rule in reasons_of(subject) for each in (*rule.merged_rules, rule)
        }
        self.rules = list(self._by_identity.values())
        self._by_key = {(rule.kind, rule.object, rule.field, rule.key): rule for rule in self.rules}
        # A row may name a rule of another system, such as Kueue, by its translation.
        self._by_identity |= {
            rule.translated_rule.identity: rule for rule in self.rules if rule.translated_rule
        }

    def find(self, row: Mapping[str, Any]) -> Reason | None:
        """Return the rule of a core's row. A row without a key is found by its text."""
        place, text = (row["kind"], row["object"], row["field"]), row["text"]
        key = row.get("key") or ""
        if (rule := self._by_key.get((*place, key.partition(".")[0]))) and rule.stored_key(text) == key:
            return rule
        return self._by_identity.get((*place, text)) or self._by_identity.get(
            (*place, row.get("currentText", text))
        )
