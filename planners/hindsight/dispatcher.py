"""Replay a schedule in a simulation: one job in each cycle, in the order of the planned starts.

A job is popped as soon as it is next and the real filters accept all its pods on their planned nodes.
"""

from __future__ import annotations

from collections import deque
from typing import TYPE_CHECKING, Final, NamedTuple

from ...framework.cycle.runtime import framework_for
from ...models.errors import InternalError
from ...models.kubernetes.meta import Condition
from ...simulation.agenda import NORMAL
from ...simulation.groups import GroupScheduler
from .jobs import topology_keys

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ...framework.queue.queued_pod import QueuedPod
    from ...models.kubernetes.pod import Pod
    from ...simulation.effects import Effects

_SCHEDULED: Final = Condition(type="PodGroupScheduled", status="True", reason="Scheduled")


class PlannedJob(NamedTuple):
    """A job's position in the ledger, and the node of each of its pods."""

    number: int
    nodes: Sequence[str]


class Dispatcher:
    """A simulated scheduler that follows a plan."""

    def __init__(self, plan: Sequence[PlannedJob], effects: Effects) -> None:
        self._plan = deque(plan)
        self._effects = effects
        self._world = effects.world
        self._groups = GroupScheduler(effects)
        self._is_busy = False

    def wake(self) -> None:
        """Start the cycle of the next job, if it has arrived and fits."""
        world, records = self._world, self._world.jobs.records
        if self._is_busy or not self._plan or self._plan[0].number >= len(records):
            return
        number, nodes = self._plan[0]
        pods = list(records[number].pods.values())
        if not self._fits(pods, nodes):
            if not world.jobs.n_placed:
                raise InternalError(
                    f"hindsight: the filters reject the planned nodes of {records[number].name}"
                )
            return
        self._plan.popleft()
        self._is_busy = True
        world.jobs.expect_change(world.delays.cycle)
        items = [item for pod in pods if (item := world.queue.pull(pod.key))]
        world.agenda.after(world.delays.cycle, self._bind, NORMAL, items, nodes)

    def _fits(self, pods: Sequence[Pod], nodes: Sequence[str]) -> bool:
        index = self._world.index
        cluster, live_state = index.current()
        state, numbers = live_state.copy(), [cluster.node_index[node] for node in nodes]
        for pod, n in zip(pods, numbers, strict=True):
            i = index.index_of(pod.key)
            if not framework_for(cluster, i).filter_node(state, i, n).ok:
                return False
            state.place(i, n)
        domains = (cluster.group_domains(key).ids[numbers] for key in topology_keys(self._world, pods[0]))
        return all(0 <= ids.min() == ids.max() for ids in domains)

    def _bind(self, items: Sequence[QueuedPod], nodes: Sequence[str]) -> None:
        self._is_busy = False
        for item, node in zip(items, nodes, strict=True):
            self._effects.bind(item, node)
        if (name := self._groups.name(items[0].pod)) is not None:
            self._groups.write_condition(name, _SCHEDULED, [item.pod for item in items])
