"""Evaluate a hint case: whether one change to the cluster requeues a pod that one plugin rejected.

A `HintCase` holds a pending pod, the plugin that rejected it, and an object's old and new version. `judge`
derives the scheduler's events from that change, and runs the plugin's queueing hints on each.
"""

from dataclasses import dataclass
from typing import Any

from ...models.errors import InputError
from ...models.inputs.recordings import HintCase
from ...models.kubernetes.features import FeatureGates
from ...models.kubernetes.kube_version import DEFAULT_KUBE_VERSION, KubeVersion
from ...models.kubernetes.node import Node
from ...models.kubernetes.pod import Pod
from ..definitions.profile import Profile, profiles_of
from ..definitions.releases import release_of
from ..events.changes import Occurrence, identity, occurrences
from ..events.events import ClusterEvent
from ..events.objects import ObjectStore
from ..events.time_event import time_event
from .base import QueueingHint, ask
from .registry import HintMap


@dataclass(frozen=True, slots=True)
class EventVerdict:
    """A plugin's verdict on one event of a change.

    Attributes
    ----------
    event : ClusterEvent
    offered : bool
        Whether the queue evaluates the event for this pod.
    registered : bool
        Whether, in addition, the plugin is registered for it.
    automatic : bool
        Whether the scheduler added that registration.
    answer : QueueingHint
    failed : bool
        Whether the hint failed, which counts as Queue.
    """

    event: ClusterEvent
    offered: bool
    registered: bool
    automatic: bool
    answer: QueueingHint
    failed: bool


@dataclass(frozen=True, slots=True)
class Verdict:
    """The effect of a change on a pending pod that one plugin rejected."""

    events: tuple[EventVerdict, ...]

    @property
    def registered(self) -> bool:
        """Whether the plugin is registered for any of the events evaluated for the pod."""
        return any(item.registered for item in self.events)

    @property
    def queue(self) -> bool:
        """Whether the pod is to be tried again."""
        return any(item.answer.queue for item in self.events)

    def document(self) -> dict[str, Any]:
        """Return the verdict as JSON data, in upstream's spelling."""
        return {
            "events": [str(item.event) for item in self.events],
            "registered": self.registered,
            "hint": "Queue" if self.queue else "QueueSkip",
        }


NOT_OFFERED = QueueingHint(False, "the queue does not run hints for this pod")
NOT_REGISTERED = QueueingHint(False, "the plugin is not registered for this event")


def judge(
    case: HintCase, gates: FeatureGates | None = None, version: KubeVersion = DEFAULT_KUBE_VERSION
) -> Verdict:
    """Return the verdict on each event of a change, and so whether the pod is requeued.

    If the pod itself changed, the hint is evaluated for its new version.

    Parameters
    ----------
    case : HintCase
        The pod, the change and the rejecting plugin, which must be in the pod's profile.
    gates : FeatureGates, optional
        All on by default.
    version : KubeVersion
        The release whose plugins register events.
    """
    gates = (gates or FeatureGates()).known_to(version)
    pod, old, new = case.pod, case.old, case.new
    store = ObjectStore(case.objects)
    store.apply(old, new)
    if isinstance(new, Pod) and identity(new) == identity(pod):
        pod = new
    hints = HintMap(_profile(case, gates, version), store, gates)
    emitted = occurrences(old, new, gates) if case.time is None else (time_event(case.time),)
    return Verdict(tuple(_judge_event(hints, case.plugin, pod, occurrence) for occurrence in emitted))


def _judge_event(hints: HintMap, plugin: str, pod: Pod, occurrence: Occurrence) -> EventVerdict:
    """Run a plugin's hints for one event until one of them answers Queue."""
    registrations = hints.matching(occurrence.event)
    # The scheduler always watches pods and nodes, and other kinds only if a plugin registers the event.
    is_watched = bool(registrations) or isinstance(occurrence.old or occurrence.new, (Pod, Node))
    if not (is_watched and occurrence.is_evaluated_for(pod)):
        return EventVerdict(
            occurrence.event,
            offered=False,
            registered=False,
            automatic=False,
            answer=NOT_OFFERED,
            failed=False,
        )

    matched = [
        item
        for name, item in registrations
        if name == plugin and (item.concerns is None or item.concerns(pod))
    ]
    answer = NOT_REGISTERED
    failed = False
    for item in matched:
        answer, failed = ask(item.function, pod, occurrence.old, occurrence.new)
        if answer.queue:
            break
    return EventVerdict(
        occurrence.event,
        offered=True,
        registered=bool(matched),
        automatic=bool(matched) and all(item.automatic for item in matched),
        answer=answer,
        failed=failed,
    )


def _profile(case: HintCase, gates: FeatureGates, version: KubeVersion) -> Profile:
    """Return the pending pod's profile; without a configuration, all pods use the default one."""
    profiles = profiles_of(case.configuration, release_of(version), gates)
    if case.configuration is None:
        [profile] = profiles.values()
        return profile
    name = case.pod.spec.scheduler_name
    if name not in profiles:
        text = f"unknown profile {name!r}; choose from {', '.join(profiles)}"
        raise InputError("", f"case {case.name}", "pod.spec.schedulerName", text)
    return profiles[name]
