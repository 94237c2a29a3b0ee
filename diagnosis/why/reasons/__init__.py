"""List the rules (reasons) that may keep a pod pending, and remove any of them from a round.

There is one module for each kind of rule. The order of `_MODULES` matters: the search for a core drops
earlier reasons first, so that of two explanations the more informative one remains, such as a resource
shortage.
"""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

from . import capacity, custom, devices, evictions, flavors, nodes, pods, queue, quotas, volumes

if TYPE_CHECKING:
    from collections.abc import Iterable

    from ....models.snapshot import Snapshot
    from .base import Reason, Subject


_MODULES = (evictions, custom, volumes, pods, devices, nodes, capacity, quotas, queue)


def reasons_of(subject: Subject) -> list[Reason]:
    """Return all rules of the round that apply to the pods, each once."""
    # The same rule in the specs of several of the subject's pods is one reason, so its key omits the pod. A
    # rule of other, running pods keeps its owner; it is recognised by the entry `pods` in its facts.
    by_identity: dict[tuple[str, str, str], Reason] = {}
    for module in _MODULES:
        for reason in module.reasons(subject):
            is_pod_rule = reason.object.startswith("Pod ") and reason.field.startswith("spec.")
            owner = "" if is_pod_rule and "pods" not in reason.facts else reason.object
            key = owner, reason.field, reason.text
            by_identity[key] = _merged(by_identity[key], reason) if key in by_identity else reason
    return flavors.attributed(subject, by_identity.values())


def _merged(one: Reason, other: Reason) -> Reason:
    """Merge the same rule of two pods into one reason, which lifts it for both."""
    return replace(one, lift=lambda snapshot: other.lift(one.lift(snapshot)))


def lifted(snapshot: Snapshot, reasons: Iterable[Reason]) -> Snapshot:
    """Return the round in which none of the reasons holds."""
    for reason in reasons:
        snapshot = reason.lift(snapshot)
    return snapshot
