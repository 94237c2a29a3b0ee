"""Find the system that has imposed a rule on the subject, if its owner has not written it."""

from __future__ import annotations

from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from .....models.imposed_rules import ImposedRule
    from .base import Reason, Subject


def origin_of(subject: Subject, reason: Reason) -> str:
    """Return the origin of a rule that is imposed, wholly or in part; empty for any other."""
    imposed = subject.cluster.snapshot.imposed_rules
    rules = (rule for info in subject.representatives for rule in imposed.get(info.key, ()))
    return next((rule.origin for rule in rules if rule.kind == reason.kind and _includes(reason, rule)), "")


def _includes(reason: Reason, rule: ImposedRule) -> bool:
    if rule.kind in ("podAffinity", "podAntiAffinity"):
        return bool(reason.source.topology_key == rule.key)
    if "key" not in reason.facts:  # a whole node affinity
        return True
    return (reason.facts["key"], reason.facts.get("operator", "")) == (rule.key, rule.operator)
