"""Replay a script of events and scheduling attempts (a `Timeline`) through the scheduling queue.

The output records the queue's contents after every step, for comparison with kube-scheduler's.

Each step's `op` selects a method of `_Replay`. The queue also does periodic work: a *tick* ends backoffs, and
a *flush* retries pods that have waited too long (`periodic`).
"""

from collections.abc import Callable, Iterator
from typing import Any, Final

from ...models.errors import InputError
from ...models.inputs.recordings import Step, Timeline
from ...models.kubernetes.features import FeatureGates
from ...models.kubernetes.kube_version import DEFAULT_KUBE_VERSION, KubeVersion
from ...models.kubernetes.pod import Pod
from ..definitions.releases import release_of
from ..definitions.workload_cycles import PROPOSAL
from ..events.objects import ObjectStore
from .clock import VirtualClock, from_seconds, to_seconds
from .handlers import EventHandlers
from .periodic import work_until
from .queued_pod import QueuedPod
from .scheduling_queue import SchedulingQueue

_OUTPUT_FIELDS: Final = frozenset(
    {
        "active",
        "backoff",
        "unschedulable",
        "gated",
        "inFlight",
        "backoffExpiration",
        "counts",
        "events",
        "popped",
        "poppedFrom",
        "poppedWith",
    }
)
"""The output fields of a step; they are ignored in the input."""


def replay(
    timeline: Timeline, gates: FeatureGates | None = None, version: KubeVersion = DEFAULT_KUBE_VERSION
) -> dict[str, Any]:
    """Run a script.

    Ticks and flushes run automatically, before the steps with the same time. They are recorded if they change
    something or the script lists them.

    Parameters
    ----------
    timeline : Timeline
    gates : FeatureGates, optional
        All on by default.
    version : KubeVersion
        The release whose plugins register events.

    Returns
    -------
    dict
        The script with the queue's own state in each entry of `trace`.

    Raises
    ------
    InputError
        If a step asks for something impossible, such as the failure of a pod that is not in flight.
    """
    run = _Replay(timeline, gates or FeatureGates(), version)
    return {**timeline.raw, "trace": list(run.steps())}


class _Replay:
    """One run of a script. Each operation returns the output fields that it adds to its step."""

    def __init__(self, timeline: Timeline, gates: FeatureGates, version: KubeVersion) -> None:
        self._timeline = timeline
        self._queue = SchedulingQueue(
            ObjectStore(timeline.objects),
            VirtualClock(),
            configuration=timeline.configuration,
            gates=gates,
            version=version,
            start=timeline.start,
        )
        # From 1.36 on, popping a pod also pops the rest of its group. Earlier releases, whose workload cycle
        # is `PROPOSAL`, pop one pod at a time.
        cycle = release_of(version).workload_cycle
        self._pops_whole_groups = gates.enabled("GenericWorkload") and cycle is not PROPOSAL
        self._handlers = EventHandlers(self._queue)
        self._popped: dict[str, QueuedPod] = {}
        self._operations: dict[str, Callable[[Step], dict[str, Any]]] = {
            "event": self._event,
            "pop": self._pop,
            "fail": self._fail,
            "bound": self._bound,
            "activate": self._activate,
            "wait": lambda step: {},
        }

    def steps(self) -> Iterator[dict[str, Any]]:
        """Run the steps, and yield a trace entry for each, and for periodic work that has an effect."""
        recorded_work: set[tuple[int, str]] = set()  # the time and kind of periodic work in the trace
        for number, step in enumerate(self._timeline.steps, start=1):
            time = from_seconds(step.at)
            before = self._queue_contents()
            for when, name in work_until(self._queue, time):
                after = self._queue_contents()
                if after != before and (when, name) not in recorded_work:
                    yield {"at": to_seconds(when), "op": name, "auto": True, **after}
                    recorded_work.add((when, name))
                before = after
            if step.periodic:
                if (time, step.op) not in recorded_work:
                    yield {**_input_fields(step), **self._queue_contents()}
                    recorded_work.add((time, step.op))
                continue
            try:
                output = self._operations[step.op](step)
            except InputError as error:
                place = f"{self._timeline.name}: step {number}"
                raise InputError(self._timeline.file, place, error.field, error.message) from None
            yield {**_input_fields(step), **output, **self._queue_contents()}

    def _event(self, step: Step) -> dict[str, Any]:
        occurrences = self._handlers.change(step.old, step.new)
        return {"events": [str(occurrence.event) for occurrence in occurrences]}

    def _pop(self, step: Step) -> dict[str, Any]:
        popped = self._queue.pop()
        if popped is None:
            return {"poppedFrom": "nothing"}
        other_members = self._queue.pull_group(popped.item) if self._pops_whole_groups else []
        self._popped.update((item.key, item) for item in (popped.item, *other_members))
        output = {"popped": popped.item.key, "poppedFrom": "backoff" if popped.early else "active"}
        return {**output, "poppedWith": _keys(other_members)} if other_members else output

    def _take_popped(self, step: Step) -> QueuedPod:
        item = self._popped.pop(step.pod, None)
        if item is None:
            raise InputError("", "", "pod", f"{step.pod} is not in flight")
        return item

    def _fail(self, step: Step) -> dict[str, Any]:
        self._queue.fail(self._take_popped(step), step.plugins, step.pending)  # both are plugin names
        return {}

    def _bound(self, step: Step) -> dict[str, Any]:
        self._queue.done(self._take_popped(step))
        return {}

    def _activate(self, step: Step) -> dict[str, Any]:
        pod = self._queue.objects.get(Pod, step.pod)
        if pod is not None:
            self._queue.activate([pod])
        return {}

    def _queue_contents(self) -> dict[str, Any]:
        queue = self._queue
        active, backoff, unschedulable = queue.active, queue.backoff, queue.unschedulable
        return {
            "active": _keys(active),
            "backoff": _keys(backoff),
            "unschedulable": _keys(unschedulable),
            "gated": sorted(f"{item.key}:{item.gating_plugin}" for item in unschedulable if item.gated),
            "inFlight": _keys(queue.in_flight) if queue.hints_enabled else [],
            "backoffExpiration": {item.key: to_seconds(queue.expiration(item)) for item in backoff},
            "counts": {
                item.key: [item.attempts, item.unschedulable_count, item.consecutive_errors]
                for item in sorted((*active, *backoff, *unschedulable), key=lambda item: item.key)
            },
        }


def _keys(items: list[QueuedPod]) -> list[str]:
    return sorted(item.key for item in items)


def _input_fields(step: Step) -> dict[str, Any]:
    return {name: value for name, value in step.raw.items() if name not in _OUTPUT_FIELDS}
