"""Composable edits of a snapshot, with which `explain --why` removes rules and `suggest` relaxes them.

An *edit* returns a changed copy of a value. For example, this one removes a gate from some pods:

    on_specs(keys, "scheduling_gates", dropping(name="example.com/hold"))
"""

from __future__ import annotations

from collections.abc import Callable, Container, Mapping
from dataclasses import replace
from functools import reduce
from typing import Any, Final

from pydantic import BaseModel

Edit = Callable[[Any], Any]
CONTAINERS: Final = "containers|init_containers"
SPREAD: Final = "topology_spread_constraints"
TOPOLOGY: Final = "scheduling_constraints.topology"
REQUIRED: Final = "required_during_scheduling_ignored_during_execution"


def at(path: str, change: Edit, **match: object) -> Edit:
    """Apply `change` at a dotted path of each object that has the attribute values in `match`.

    On the way, a tuple stands for each of its items, None is skipped, and `a|b` means both fields.
    """
    fields, _, rest = path.partition(".")
    inner = at(rest, change) if rest else change

    def apply(item: Any) -> Any:
        if isinstance(item, tuple):
            return tuple(map(apply, item))
        if item is None or not _matches(item, match):
            return item
        update = {name: inner(getattr(item, name)) for name in fields.split("|")}
        return item.model_copy(update=update) if isinstance(item, BaseModel) else replace(item, **update)

    return apply


def _matches(item: object, match: Mapping[str, object]) -> bool:
    return all(getattr(item, name) == value for name, value in match.items())


def in_turn(*edits: Edit) -> Edit:
    """Apply edits one after another."""
    return lambda value: reduce(lambda result, edit: edit(result), edits, value)


def set_to(value: object) -> Edit:
    """Replace a value."""
    return lambda _: value


def adding(item: object) -> Edit:
    """Append an item to a tuple."""
    return lambda items: (*items, item)


def dropping(*unwanted: object, **match: object) -> Edit:
    """Remove from a tuple the given items, or else those with the attribute values in `match`."""
    return lambda items: tuple(i for i in items if not (_matches(i, match) if match else i in unwanted))


def on_item(change: Edit, **match: object) -> Edit:
    """Edit the items of a tuple that have the attribute values in `match`."""
    return lambda items: tuple(change(item) if _matches(item, match) else item for item in items)


def dropping_keys(*keys: str) -> Edit:
    """Remove keys from a mapping."""
    return lambda mapping: {key: value for key, value in mapping.items() if key not in keys}


def on_pods(keys: Container[str], change: Edit) -> Edit:
    """Edit some pods of a snapshot."""
    return at("pods", lambda pods: tuple(change(pod) if pod.key in keys else pod for pod in pods))


def on_specs(keys: Container[str], path: str, change: Edit) -> Edit:
    """Edit a path in the specs of some pods of a snapshot."""
    return on_pods(keys, at(f"spec.{path}", change))


def on_group(key: str, change: Edit) -> Edit:
    """Edit a group's spec, which belongs to a PodGroup, a CompositePodGroup or a template of a Workload."""
    # The key of a template's group starts with the Workload's key and the template's name.
    namespace, name, template, *_ = *key.split("/"), None
    in_template = at("spec.pod_group_templates", on_item(change, name=template), key=f"{namespace}/{name}")
    return in_turn(
        at("pod_groups|composite_pod_groups", at("spec", change, key=key)), at("workloads", in_template)
    )
