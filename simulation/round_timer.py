"""Decide when a simulated scheduler plans a round: what `Turns` and `PeriodicRounds` have in common.

A round cannot have a new outcome until the cluster changes or a policy's alarm rings. Until then, a pod that
a plan has left pending is *settled*. It is *held* if no queueing hint knows why it waits, as under a user's
scheduler. Any change then causes a round that includes it.
"""

from __future__ import annotations

from abc import ABC, abstractmethod
from typing import TYPE_CHECKING, ClassVar, Protocol

from ..framework.queue.clock import SECOND
from .agenda import LATE

if TYPE_CHECKING:
    from collections.abc import Callable, Collection, Sequence

    from ..framework.queue.queued_pod import QueuedPod, Unit, Verdict
    from .effects import Effects
    from .groups import GroupScheduler


class Decisions(Protocol):
    """A round's plan. Pods are named by their keys."""

    @property
    def placed(self) -> Collection[str]:
        """The pods that it places."""

    @property
    def unblocked(self) -> Collection[str]:
        """The pods that it leaves pending although no filter rejects them."""

    @property
    def is_spent(self) -> bool:
        """Whether the rest of the plan cannot follow the part that is applied."""

    def prerequisites(self, keys: Collection[str]) -> Collection[str]:
        """Return the pods that it must bind no later than these."""

    def verdict(self, key: str) -> Verdict | None:
        """Return the verdict that a pending pod's unit shares with others, if the queue may repeat it."""


class Rounds(Protocol):
    """A scheduler that plans rounds."""

    def decide_without_round(self, item: QueuedPod) -> Callable[[], None] | None:
        """Return the end of a pod's attempt if it needs no plan."""

    def plan(self, units: Sequence[Unit]) -> Decisions:
        """Plan pods and groups, given in queue order."""

    def apply(self, popped: Sequence[QueuedPod]) -> bool:
        """Apply the plan to some popped pods, and return whether that has any effect."""

    def count(self, verdict: Verdict, n_attempts: int) -> None:
        """Count the attempts that the queue has ended with a verdict of the plan."""


class RoundTimer(ABC):
    """Pops pods from the queue, and has `rounds` decide. `plans_all_pods` is for a user's scheduler."""

    in_turns: ClassVar[bool]

    def __init__(
        self, effects: Effects, groups: GroupScheduler, rounds: Rounds, *, plans_all_pods: bool
    ) -> None:
        self._world = effects.world
        self._groups = groups
        self._rounds = rounds
        self._plans_all_pods = plans_all_pods
        self._held: set[str] = set()
        self._settled: dict[str, Collection[str]] = {}  # with the plugins whose events retry them
        self._seen_version = -1
        self._alarm: int | None = None

    @abstractmethod
    def wake(self) -> None:
        """Start or schedule a round if it may have a new outcome."""

    def set_alarm(self, seconds: float | None) -> None:
        """Count it as a change when some time has passed; this replaces any earlier alarm."""
        world = self._world
        shortest = max(world.delays.cycle if self.in_turns else 0, 1)
        time = None if seconds is None else world.clock.now + max(round(seconds * SECOND), shortest)
        if time is not None:
            world.jobs.last_change = time  # the run has not stalled until then
            if time != self._alarm:
                world.agenda.at(time, self._ring, LATE)
        self._alarm = time

    def _ring(self) -> None:
        if self._alarm == self._world.clock.now:
            self._seen_version = -1

    def _joins_any_round(self, item: QueuedPod) -> bool:
        """Whether a round plans a pod that no hint has woken."""
        # Pods that wait for victims or a driver, or back off after an error, keep their own timing.
        if item.gating_plugin or item.pending_plugins or item.pod.status.nominated_node_name:
            return False
        return item.key in self._held or (self._plans_all_pods and bool(item.unschedulable_plugins))

    def _reads_clock(self, item: QueuedPod) -> bool:
        index = self._world.index
        return index.has_custom_plugins or index.shapes.may_fall_back(item.pod)
