"""Take the snapshot from which a round is planned."""

from __future__ import annotations

from datetime import timedelta
from functools import partial
from typing import TYPE_CHECKING

from ..framework.index.group_names import group_name
from ..models.kubernetes.annotations import QUEUE_POSITION
from ..models.kubernetes.kinds import object_model
from ..models.kubernetes.pod import Pod
from ..models.kubernetes.policy import PodDisruptionBudget
from ..models.kubernetes.scheduling import PodGroup
from ..models.lifecycle.owners import with_metadata, with_spec, with_status
from ..models.round_snapshot import RoundSnapshot
from ..models.snapshot import OBJECT_FIELDS

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping, Sequence

    from ..framework.queue.queued_pod import QueuedPod
    from ..models.kubernetes.node import Node
    from .effects import Effects


class RoundSnapshots:
    """With `in_turns`, pending pods state their turns, and the time is the end of the first."""

    def __init__(self, effects: Effects, *, in_turns: bool) -> None:
        self._world = world = effects.world
        self._disruptions = effects.disruptions
        self._in_turns = in_turns
        self._delay = timedelta(microseconds=world.delays.cycle // 1000 if in_turns else 0)
        self._has_groups = world.gates.enabled("GenericWorkload")
        self._stored = {
            name: world.objects.by_key(object_model(kind)) for kind, name in OBJECT_FIELDS.items()
        }
        del self._stored["pods"]

    def take(
        self, units: Iterable[Sequence[QueuedPod]], nodes: Sequence[Node] | None = None
    ) -> RoundSnapshot:
        """Return the snapshot of a round, on all nodes or on some."""
        world, objects = self._world, self._world.objects
        turns = {item.key: turn for turn, items in enumerate(units) for item in items}
        values: dict[str, object] = {name: tuple(stored.values()) for name, stored in self._stored.items()}
        values["pod_disruption_budgets"] = tuple(
            map(self._disruptions.budget, objects.by_key(PodDisruptionBudget))
        )
        values |= {"now": world.now + self._delay, "pending_keys": turns}
        if nodes is None:
            pods = tuple(objects.by_key(Pod).values())
            values["node_names"] = world.index.current()[0].node_index
        else:
            keys = (*turns, *(pod.key for node in nodes for pod in objects.pods_on(node.name).values()))
            pods = tuple(objects.by_key(Pod)[key] for key in sorted(keys, key=objects.position_of))
            groups = (
                objects.get(PodGroup, name.key) for name in dict.fromkeys(map(group_name, pods)) if name
            )
            values |= {"nodes": tuple(nodes), "pod_groups": tuple(filter(None, groups))}
        read_pods = partial(_pods_of_round, pods, turns, in_turns=self._in_turns, has_groups=self._has_groups)
        return RoundSnapshot.of(world.scenario.snapshot, read_pods, values)


def _pods_of_round(
    stored: Iterable[Pod], turns: Mapping[str, int], *, in_turns: bool, has_groups: bool
) -> tuple[Pod, ...]:
    """Omit the pending pods outside a round. Nominated ones reserve their capacity, as running pods."""

    def with_turn(pod: Pod) -> Pod:
        annotations = {**pod.metadata.annotations, QUEUE_POSITION: str(turns.get(pod.key, len(turns)))}
        return with_metadata(pod, annotations=annotations) if in_turns else pod

    pods: list[Pod] = []
    for pod in stored:
        nominated = pod.status.nominated_node_name
        if pod.spec.node_name:
            pods.append(pod)
        elif pod.key in turns:
            pods.append(with_turn(with_status(pod, nominated_node_name=None) if nominated else pod))
        elif nominated and not pod.is_terminating:
            pods.append(with_spec(pod, node_name=nominated))
        elif pod.spec.scheduling_gates and has_groups and group_name(pod) is not None:
            pods.append(with_turn(pod))  # it still counts as a member of its group
    return tuple(pods)
