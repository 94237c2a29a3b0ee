"""Replace the priorities of generated pods by PriorityClasses, so that an API server accepts them."""

from __future__ import annotations

from typing import Any

from .objects import (
    manifest,
)

Manifest = dict[str, Any]


def with_priority_classes(objects: list[Manifest]) -> list[Manifest]:
    """Return the objects with a PriorityClass for each pod priority, listed first.

    The Priority admission plugin rejects a pod whose `spec.priority` differs from that of its class; a pod
    without a class has priority 0.
    """
    converted = []
    priorities = set()
    for item in objects:
        priority = item.get("spec", {}).get("priority") if item["kind"] == "Pod" else None
        if priority is None:
            converted.append(item)
            continue
        spec = {key: value for key, value in item["spec"].items() if key != "priority"}
        if priority:
            priorities.add(priority)
            spec["priorityClassName"] = _name(priority)
        converted.append({**item, "spec": spec})
    classes = (manifest("PriorityClass", _name(value), value=value) for value in sorted(priorities))
    return [*classes, *converted]


def _name(priority: int) -> str:
    return f"priority-{priority}"
