"""Check the nodes and zones that a scenario's events name: one that can never exist is a typo."""

import re
from collections.abc import Sequence

from ...models.inputs.scenario import Autoscaler, Cordon, Drain, Put, TimedEvent, Zone
from ...models.kubernetes.node import Node
from ...models.snapshot import Snapshot
from ..parsing.field_reader import Section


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
        ordered = re.fullmatch(r"(.+)-\d+", action.node)
        if ordered is None or ordered[1] not in groups:
            field = "drain" if isinstance(action, Drain) else "cordon" if action.on else "uncordon"
            raise section.error(
                field, f"there is no node {action.node!r} in the cluster, and no event adds it"
            )
