"""The inputs of `kubestow hints` (one change and a pending pod) and `kubestow queue` (a script).

Objects are neither defaulted nor validated, because hints must also handle malformed selectors.
"""

from collections.abc import Mapping
from dataclasses import dataclass
from datetime import datetime
from typing import Any, Literal

from ..kubernetes.config import KubeSchedulerConfiguration
from ..kubernetes.meta import KubeObject
from ..kubernetes.pod import Pod

Operation = Literal["event", "pop", "fail", "bound", "activate", "wait", "tick", "flush", "time"]


@dataclass(frozen=True, slots=True)
class HintCase:
    """A case for `kubestow hints`, which tests whether a change requeues a pod.

    Attributes
    ----------
    name : str
        The case's `id`.
    plugin : str
        The only plugin that rejected the pod.
    pod : Pod
        The pending pod.
    old, new : KubeObject or None
        The object that changes; both are None for a kind that is not read.
    objects : tuple of KubeObject
        The rest of the cluster.
    time : datetime or None
        The current time, for a time event.
    configuration : KubeSchedulerConfiguration or None
        Profiles, if `objects` has one.
    """

    name: str
    plugin: str
    pod: Pod
    old: KubeObject | None
    new: KubeObject | None
    objects: tuple[KubeObject, ...] = ()
    time: datetime | None = None
    configuration: KubeSchedulerConfiguration | None = None


@dataclass(frozen=True, slots=True)
class Step:
    """One entry of a script.

    Attributes
    ----------
    at : float
        Seconds since the start.
    op : str
    raw : mapping
        The entry as written.
    old, new : KubeObject or None
        For an `event`, the object before and after it.
    pod : str
        For `fail`, `bound` and `activate`, the pod as `namespace/name`.
    plugins, pending : tuple of str
        The plugins that ended the attempt, for `fail`.
    """

    at: float
    op: Operation
    raw: Mapping[str, Any]
    old: KubeObject | None = None
    new: KubeObject | None = None
    pod: str = ""
    plugins: tuple[str, ...] = ()
    pending: tuple[str, ...] = ()

    @property
    def periodic(self) -> bool:
        """Whether the queue triggers this step on a timer."""
        return self.op in ("tick", "flush", "time")


@dataclass(frozen=True, slots=True)
class Timeline:
    """A script for the queue.

    Attributes
    ----------
    file : str
        The source file.
    name, what : str
        Its name and description.
    objects : tuple of KubeObject
        The cluster at the start.
    start : datetime
        The initial time.
    configuration : KubeSchedulerConfiguration or None
        Profiles and backoffs, if `objects` has one.
    steps : tuple of Step
    raw : mapping
        The script as written.
    """

    file: str
    name: str
    what: str
    objects: tuple[KubeObject, ...]
    start: datetime
    configuration: KubeSchedulerConfiguration | None
    steps: tuple[Step, ...]
    raw: Mapping[str, Any]

    def pods(self) -> tuple[Pod, ...]:
        """Return every version of a pod in the script's objects and events, in order."""
        changes = (item for step in self.steps for item in (step.old, step.new))
        return tuple(item for item in (*self.objects, *changes) if isinstance(item, Pod))
