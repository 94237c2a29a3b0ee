"""Read a scenario's hand-written events, and check the nodes and zones that they name."""

from __future__ import annotations

import re
from typing import TYPE_CHECKING, Final

from ...models.inputs.scenario import (
    Action,
    Autoscaler,
    Cordon,
    Delete,
    Drain,
    Put,
    Scale,
    Stock,
    TimedEvent,
    Zone,
)
from ...models.kubernetes.admission import SYSTEM_CLASSES
from ...models.kubernetes.custom_workloads import CustomWorkload
from ...models.kubernetes.kinds import KINDS, OPERATOR_KINDS
from ...models.kubernetes.meta import KubeObject
from ...models.kubernetes.node import ZONE, Node
from ...models.kubernetes.scheduling import PriorityClass
from ...models.kubernetes.workload_kinds import KindTable
from ...models.lifecycle.owners import as_pod_owner
from ..parsing.one_object import object_in
from ..size_limits import MAX_NODES, MAX_PODS, desired_pods
from ..traces.openb import DRIVER, GPU_MILLI
from ..what_if.references import has_kind_prefix
from .job_fit import EmptyCluster
from .job_tables import TableContext, read_job_table
from .streams import expected_pods, read_arrivals

if TYPE_CHECKING:
    from collections.abc import Sequence
    from pathlib import Path

    from ...models.snapshot import Snapshot
    from ..parsing.field_reader import Section


_ACTIONS: Final = (
    "add",
    "delete",
    "scale",
    "cordon",
    "uncordon",
    "drain",
    "zoneDown",
    "zoneUp",
    "soldOut",
    "inStock",
    "arrivals",
    "jobs",
)


def read_events(
    sections: Sequence[Section],
    autoscaler: Autoscaler | None,
    snapshot: Snapshot,
    folder: Path,
    *,
    is_open_ended: bool,
    group_by: Sequence[str],
    frame: object,
) -> tuple[list[TimedEvent], list[str]]:
    """Return the events of a cluster, and notes on them. The last arguments are as in `TableContext`."""
    node_groups = autoscaler.groups if autoscaler is not None else ()
    groups = {group.name for group in node_groups}
    kinds, pod_keys = KindTable(snapshot.custom_resources), {pod.key for pod in snapshot.pods}
    actions = [_action(section, groups, kinds, pod_keys) for section in sections]
    added = [item for action in actions if isinstance(action, Put) for item in action.objects]
    classes = (*SYSTEM_CLASSES, *snapshot.priority_classes, *added)
    nodes = [item for item in (*snapshot.nodes, *added) if isinstance(item, Node)]
    nodes += (group.template for group in node_groups for _ in range(min(group.max_size, MAX_NODES)))
    drivers = {item.spec.driver for item in snapshot.resource_slices}
    with_cards = {item.spec.node_name for item in snapshot.resource_slices if item.spec.driver == DRIVER}
    context = TableContext(
        folder,
        {item.name for item in classes if isinstance(item, PriorityClass)},
        EmptyCluster(nodes if None in actions else (), is_fixed=not (groups or drivers - {DRIVER})),
        is_open_ended,
        group_by,
        frame,
        has_cards=bool(with_cards)
        and all(node.name in with_cards for node in nodes if GPU_MILLI in node.status.allocatable),
    )
    events, n_pods = [], 0.0
    for section, action in zip(sections, actions, strict=True):
        action = action or read_job_table(section.section("jobs"), context)
        events.append(TimedEvent(section.duration("at"), action))
        section.close()
        if (n_pods := n_pods + expected_pods(action)) > MAX_PODS:
            message = f"would bring the streams of jobs to {n_pods:,.0f} pods; the limit is {MAX_PODS}"
            raise section.error("jobs" if section.has("jobs") else "arrivals.rate", message)
    return events, context.notes


def _action(section: Section, groups: set[str], kinds: KindTable, pod_keys: set[str]) -> Action | None:
    """Read an event; None for a job table, which needs the objects that the other events add."""
    names = [name for name in _ACTIONS if section.has(name)]
    if len(names) != 1:
        choices = ", ".join(_ACTIONS)
        raise section.error("", f"must specify exactly one event of {choices}; found {len(names)}")
    match name := names[0]:
        case "add":
            return _put(section, kinds)
        case "delete":
            text = section.text(name)
            if text in pod_keys or (re.fullmatch(r"[a-z0-9-]+/[^/ ]+", text) and not has_kind_prefix(text)):
                return Delete("Pod", text)
            return Delete(*_reference(section, name, (*_MODELS, *kinds.scalable_kinds())))
        case "scale":
            return _scale(section, kinds)
        case "cordon" | "uncordon":
            return Cordon(section.text(name), on=name == "cordon")
        case "drain":
            return Drain(section.text(name))
        case "zoneDown" | "zoneUp":
            return Zone(section.text("key", ZONE), section.text(name), unreachable=name == "zoneDown")
        case "soldOut" | "inStock":
            return _stock(section, name, groups, out=name == "soldOut")
        case "arrivals":
            return read_arrivals(section.section(name))
    return None


def _put(section: Section, kinds: KindTable) -> Action:
    objects: list[KubeObject] = []
    for index, raw in enumerate(section.list_of("add")):
        item = object_in(section, raw, f"add[{index}]", kinds)
        if not isinstance(item, KubeObject):
            raise section.error(
                f"add[{index}]", "the scheduler configuration cannot change during a simulation"
            )
        if (size := desired_pods(as_pod_owner(item, kinds) or item)) > MAX_PODS:
            raise section.error(f"add[{index}]", f"would have {size} pods; the limit is {MAX_PODS}")
        objects.append(item)
    return Put(tuple(objects))


def _scale(section: Section, kinds: KindTable) -> Action:
    kind, key = _reference(section, "scale", (*kinds.scalable_kinds(), *kinds.kinds_with_units()))
    replicas = section.integer("replicas")
    if replicas > MAX_PODS:
        raise section.error("replicas", f"must be at most {MAX_PODS}, not {replicas}")
    return Scale(kind, key, replicas)


def _stock(section: Section, field: str, groups: set[str], *, out: bool) -> Action:
    name = section.text(field)
    if name not in groups:
        choices = ", ".join(sorted(groups)) or "none"
        raise section.error(field, f"there is no node group {name!r}; available: {choices}")
    return Stock(name, out=out)


def _reference(section: Section, field: str, kinds: Sequence[str]) -> tuple[str, str]:
    text = section.text(field)
    kind, _, key = text.partition(" ")
    key = key.strip()
    if kind in _MODELS and kind not in kinds:
        raise section.error(field, f"is for {', '.join(kinds)}, not for a {kind}")
    model = _MODELS.get(kind, CustomWorkload if kind in kinds else None)
    if model is None or not issubclass(model, KubeObject) or not key:
        raise section.error(field, f"must name an object (such as {kinds[0]} default/web), not {text!r}")
    if model.namespaced and "/" not in key:
        key = f"default/{key}"
    return kind, key


_MODELS: Final = dict(KINDS) | {kind: CustomWorkload for kind, _ in OPERATOR_KINDS if kind not in KINDS}


def check_event_targets(
    sections: Sequence[Section],
    events: Sequence[TimedEvent],
    snapshot: Snapshot,
    autoscaler: Autoscaler | None,
) -> None:
    """Reject events about nodes or zones that are neither in the cluster nor added later.

    Parameters
    ----------
    sections : sequence of Section
        The sections that define the events.
    events : sequence of TimedEvent
        In the order of the sections.
    snapshot : Snapshot
    autoscaler : Autoscaler or None
        Its groups number their nodes.

    Raises
    ------
    InputError
        For the first of them.
    """
    puts = [event.action for event in events if isinstance(event.action, Put)]
    groups = {group.name: group.template for group in autoscaler.groups} if autoscaler is not None else {}
    nodes = [*snapshot.nodes, *(item for put in puts for item in put.objects if isinstance(item, Node))]
    node_names = {node.name for node in nodes}
    labels = {pair for node in (*nodes, *groups.values()) for pair in node.metadata.labels.items()}
    for section, event in zip(sections, events, strict=True):
        action = event.action
        if isinstance(action, Zone) and (action.key, action.value) not in labels:
            field = "zoneDown" if action.unreachable else "zoneUp"
            label = f"{action.key}={action.value}"
            raise section.error(field, f"no initial or added node has the label {label}")
        if not isinstance(action, (Cordon, Drain)) or action.node in node_names:
            continue
        numbered = re.fullmatch(r"(.+)-\d+", action.node)  # the autoscaler names its nodes <group>-<number>
        if numbered is None or numbered[1] not in groups:
            field = "drain"
            if isinstance(action, Cordon):
                field = "cordon" if action.on else "uncordon"
            raise section.error(
                field, f"there is no node {action.node!r} in the cluster, and no event adds it"
            )
