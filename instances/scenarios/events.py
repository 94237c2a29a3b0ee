"""Read a scenario's hand-written events, and check the nodes and zones that they name."""

from __future__ import annotations

import re
from typing import TYPE_CHECKING, Final

from ...models.inputs.scenario import (
    SECOND,
    Action,
    Arrivals,
    ArrivalType,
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
from ...models.kubernetes.custom_workloads import CustomWorkload
from ...models.kubernetes.kinds import KINDS, OPERATOR_KINDS
from ...models.kubernetes.meta import KubeObject
from ...models.kubernetes.node import ZONE, Node
from ...models.kubernetes.pod import Pod
from ...models.kubernetes.workload_kinds import SCALABLE_KINDS
from ..parsing.one_object import object_in
from ..size_limits import MAX_PODS, desired_pods

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence

    from ...models.snapshot import Snapshot
    from ..parsing.field_reader import Section


def read_event(section: Section, groups: set[str]) -> TimedEvent:
    """Read an event; `groups` are the names of the autoscaler's groups."""
    at = section.duration("at")
    actions = [name for name in _ACTIONS if section.has(name)]
    if len(actions) != 1:
        choices = ", ".join(_ACTIONS)
        raise section.error("", f"must specify exactly one event of {choices}; found {len(actions)}")
    action = _ACTIONS[actions[0]](section, groups)
    section.close()
    return TimedEvent(at, action)


def _put(section: Section, groups: set[str]) -> Action:
    objects: list[KubeObject] = []
    for index, raw in enumerate(section.list_of("add")):
        item = object_in(section, raw, f"add[{index}]")
        if not isinstance(item, KubeObject):
            raise section.error(
                f"add[{index}]", "the scheduler configuration cannot change during a simulation"
            )
        if desired_pods(item) > MAX_PODS:
            raise section.error(
                f"add[{index}]", f"would have {desired_pods(item)} pods; the limit is {MAX_PODS}"
            )
        objects.append(item)
    return Put(tuple(objects))


def _delete(section: Section, groups: set[str]) -> Action:
    kind, key = _reference(section, "delete", tuple(_MODELS))
    return Delete(kind, key)


def _scale(section: Section, groups: set[str]) -> Action:
    kind, key = _reference(section, "scale", SCALABLE_KINDS)
    replicas = section.integer("replicas")
    if replicas > MAX_PODS:
        raise section.error("replicas", f"must be at most {MAX_PODS}, not {replicas}")
    return Scale(kind, key, replicas)


def _cordon(section: Section, groups: set[str]) -> Action:
    return Cordon(section.text("cordon"))


def _uncordon(section: Section, groups: set[str]) -> Action:
    return Cordon(section.text("uncordon"), on=False)


def _drain(section: Section, groups: set[str]) -> Action:
    return Drain(section.text("drain"))


def _zone_down(section: Section, groups: set[str]) -> Action:
    return Zone(section.text("key", ZONE), section.text("zoneDown"))


def _zone_up(section: Section, groups: set[str]) -> Action:
    return Zone(section.text("key", ZONE), section.text("zoneUp"), unreachable=False)


def _sold_out(section: Section, groups: set[str]) -> Action:
    return _stock(section, "soldOut", groups, out=True)


def _in_stock(section: Section, groups: set[str]) -> Action:
    return _stock(section, "inStock", groups, out=False)


def _stock(section: Section, field: str, groups: set[str], *, out: bool) -> Action:
    name = section.text(field)
    if name not in groups:
        choices = ", ".join(sorted(groups)) or "none"
        raise section.error(field, f"there is no node group {name!r}; available: {choices}")
    return Stock(name, out=out)


def _arrivals(section: Section, groups: set[str]) -> Action:
    inner = section.section("arrivals", required=True)
    kinds = []
    for each in inner.sections("pods"):
        raw = dict(each.mapping("pod"))
        raw = {"apiVersion": "v1", "kind": "Pod", **raw}
        item = object_in(each, raw, "pod")
        if not isinstance(item, Pod):
            raise each.error("pod", "must be a Pod")
        kinds.append(ArrivalType(item, each.number("weight", 1.0), each.duration("runsFor", 0)))
        if kinds[-1].weight <= 0:
            raise each.error("weight", "must be more than 0")
        each.close()
    arrivals = Arrivals(
        rate=inner.number("rate"),
        duration=inner.duration("for"),
        kinds=tuple(kinds),
        seed=inner.integer("seed", 0),
    )
    inner.close()
    if not arrivals.rate > 0:
        raise inner.error("rate", "must be more than 0 (pods a second)")
    expected = arrivals.rate * (arrivals.duration / SECOND)
    if not expected <= MAX_PODS:
        raise inner.error("rate", f"would create {expected:.4g} pods; the limit is {MAX_PODS}")
    if not kinds:
        raise inner.error("pods", "required")
    return arrivals


def _reference(section: Section, field: str, kinds: Sequence[str]) -> tuple[str, str]:
    text = section.text(field)
    kind, _, key = text.partition(" ")
    key = key.strip()
    if kind in _MODELS and kind not in kinds:
        raise section.error(field, f"is for {', '.join(kinds)}, not for a {kind}")
    model = _MODELS.get(kind)
    if model is None or not issubclass(model, KubeObject) or not key:
        raise section.error(field, f"must name an object (such as {kinds[0]} default/web), not {text!r}")
    if model.namespaced and "/" not in key:
        key = f"default/{key}"
    return kind, key


_MODELS: Final = KINDS | {kind: CustomWorkload for kind, _ in OPERATOR_KINDS if kind not in KINDS}
_ACTIONS: Final[dict[str, Callable[[Section, set[str]], Action]]] = {
    "add": _put,
    "delete": _delete,
    "scale": _scale,
    "cordon": _cordon,
    "uncordon": _uncordon,
    "drain": _drain,
    "zoneDown": _zone_down,
    "zoneUp": _zone_up,
    "soldOut": _sold_out,
    "inStock": _in_stock,
    "arrivals": _arrivals,
}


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
