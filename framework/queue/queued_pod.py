"""A pod in the queue, with the queue's bookkeeping for it.

Source: kube-scheduler 1.34.1 framework/types.go (QueuedPodInfo).
"""

from collections.abc import Hashable, Sequence
from dataclasses import dataclass, field
from typing import NamedTuple

from ...models.kubernetes.pod import Pod
from ..events.changes import identity


class Verdict:
    """The outcome of a failed attempt, which equivalent pods or groups share (`backlog`)."""

    __slots__ = ()


@dataclass(slots=True, eq=False)
class Group:
    """Unschedulable pods that every event affects equally.

    While it has `pods`, by key, it is in the index `siblings` under `key` (`UnschedulablePods`).
    """

    gating_plugin: str
    priority: int
    key: Hashable
    siblings: dict[Hashable, Group] = field(repr=False)
    pods: dict[str, QueuedPod] = field(default_factory=dict)


@dataclass(slots=True, eq=False)
class QueuedPod:
    """A pod that waits to be scheduled, or is being scheduled.

    Attributes
    ----------
    pod : Pod
        Its newest version.
    timestamp : int
        When it last came back into the queue (nanoseconds).
    sequence : int
        Increases with every requeue, and breaks ties between equal timestamps.
    attempts : int
    unschedulable_count : int
        The number of attempts that a plugin rejected.
    consecutive_errors : int
        Attempts in a row that ended in an internal error.
    initial_attempt : int or None
        When it first could be tried.
    unschedulable_plugins, pending_plugins : set of str
        The plugins that rejected the last attempt; those that answered Pending are in the second.
    gating_plugin : str
        The plugin whose PreEnqueue rejects it; empty if there is none.
    was_flushed : bool
        Whether the periodic flush, not an event, caused its next or current attempt.
    expiration : int or None
        The cached end of its backoff.
    traits : dict
        For each plugin, the cached pod fields that its hints read (`HintPlugin.traits`).
    traits_of : Pod or None
        The version of the pod that `traits` describe.
    groups : list of Group
        Those that it is in, one for each rejector.
    key : str
        `namespace/name`; like `uid`, `scheduler` and `priority`, it is the same for all versions of the pod.
    uid : str
        Distinguishes it from a later pod of the same name.
    scheduler : str
        The name of its profile.
    """

    pod: Pod
    timestamp: int
    sequence: int
    attempts: int = 0
    unschedulable_count: int = 0
    consecutive_errors: int = 0
    initial_attempt: int | None = None
    unschedulable_plugins: set[str] = field(default_factory=set)
    pending_plugins: set[str] = field(default_factory=set)
    gating_plugin: str = ""
    expiration: int | None = None
    traits: dict[str, Hashable] = field(default_factory=dict)
    traits_of: Pod | None = None
    was_flushed: bool = False
    groups: list[Group] = field(default_factory=list)
    key: str = field(init=False)
    uid: str = field(init=False)
    scheduler: str = field(init=False)
    priority: int = field(init=False)

    def __post_init__(self) -> None:
        self.key = self.pod.key
        self.uid = identity(self.pod)
        self.scheduler = self.pod.spec.scheduler_name
        self.priority = self.pod.priority

    @property
    def gated(self) -> bool:
        """Whether a PreEnqueue plugin keeps it out."""
        return bool(self.gating_plugin)

    @property
    def rejectors(self) -> set[str]:
        """All plugins that rejected it, with any status."""
        return self.unschedulable_plugins | self.pending_plugins

    @property
    def rank(self) -> tuple[int, int, int]:
        """The queue's sort key: descending priority, then the time at which it was last queued."""
        return (-self.pod.priority, self.timestamp, self.sequence)


class Unit(NamedTuple):
    """A pod or the members of a group, with their verdict if they are in the backlog."""

    items: Sequence[QueuedPod]
    verdict: Verdict | None = None
