"""The simulated cluster: its objects, its time, and the listeners to its changes.

Every component reads and changes the cluster through `World`. A change updates the object store and the
scheduling queue, marks the scheduler's index as outdated, is recorded, and is then passed to the listeners.

`change` handles any change. `create`, `bind`, `run` and `finish` are faster paths for the frequent changes of
a pod. In all of them, `EventHandlers` updates the store and the queue.
"""

from collections.abc import Iterable, Iterator
from contextlib import suppress
from dataclasses import replace
from datetime import datetime, timedelta
from typing import Any, Final

from ..framework.events.changes import identity
from ..framework.events.objects import ObjectStore
from ..framework.queue.clock import VirtualClock
from ..framework.queue.handlers import EventHandlers
from ..framework.queue.scheduling_queue import SchedulingQueue
from ..models.errors import InputError
from ..models.inputs.scenario import Scenario
from ..models.kubernetes.admission_policies import LimitRange, RuntimeClass
from ..models.kubernetes.controllers import OWNER_MODELS, Job, PodOwner
from ..models.kubernetes.meta import Condition, KubeObject
from ..models.kubernetes.node import Node
from ..models.kubernetes.pod import Pod, PodSpec
from ..models.kubernetes.scheduling import CompositePodGroup, PodGroup
from ..models.lifecycle.owners import Owners, is_built_in
from ..models.lifecycle.pod_factory import PodFactory
from .admission import Admission
from .agenda import Agenda
from .index_updater import IndexUpdater, PodChange
from .job_ledger import JobLedger
from .listeners import GONE, ON_NODE, WAITING, Listeners
from .record import Record
from .snapshots import objects_of
from .usage import Usage

_MAX_BOUND_SPECS: Final = 2**14


class World:
    """The state that all simulated components share.

    Parameters
    ----------
    scenario : Scenario

    Attributes
    ----------
    clock : VirtualClock
    agenda : Agenda
    horizon : int
        Unless something changes, the run does not end before this time.
    objects : ObjectStore
    queue : SchedulingQueue
    index : IndexUpdater
        The scheduler's index of the cluster.
    record : Record
        The record of the run.
    jobs : JobLedger
    usage : Usage
    listeners : Listeners
        The components that are notified of changes.
    owners : Owners
        The current workloads.
    factory : PodFactory
        Applies the current LimitRanges and RuntimeClasses to new pods. It ignores ResourceQuotas.
    """

    def __init__(self, scenario: Scenario) -> None:
        self.scenario = scenario
        self.delays = scenario.delays
        self.gates = scenario.snapshot.feature_gates.known_to(scenario.snapshot.kube_version)
        self.clock = VirtualClock()
        self.agenda = Agenda(self.clock)
        self.horizon = 0
        self._n_other_changes = 0
        self.objects = ObjectStore()
        self.queue = SchedulingQueue(
            self.objects,
            self.clock,
            configuration=scenario.snapshot.configuration,
            gates=self.gates,
            version=scenario.snapshot.kube_version,
            start=scenario.snapshot.now,
        )
        self.index = IndexUpdater(self.objects, scenario.snapshot, lambda: self.now)
        self.record = Record(self.clock)
        self.listeners = Listeners()
        self.owners = Owners(scenario.snapshot.custom_resources)
        self.listeners.add(self.owners.record_change, *OWNER_MODELS)
        self._handlers = EventHandlers(self.queue)
        self._pods = self.objects.by_key(Pod)
        self._nodes = self.objects.by_key(Node)
        self.usage = Usage(self.clock, scenario.warm_up)
        self.jobs = JobLedger(self.clock, self.usage, self._nodes, scenario.warm_up)
        self.listeners.add(self.usage.changed, "Pod", "Node")
        self.listeners.add(self.jobs.pod_changed, "Pod")
        self._cached_time = (0, scenario.snapshot.now)  # a clock reading and its timestamp
        self._admission = Admission(scenario.name, self.objects, lambda: self.now)
        self.factory = PodFactory(replace(scenario.snapshot, resource_quotas=()))
        # (`id` of a spec, node) -> (that spec, kept so that its `id` stays valid, the spec with the node set)
        self._bound_specs: dict[tuple[int, str], tuple[PodSpec, PodSpec]] = {}

    def start(self) -> None:
        """Add the objects of the scenario's cluster, those that others refer to first."""
        for custom in list(self.owners.workloads.values()):
            self.change(None, custom)
        pods = []
        for item in objects_of(self.scenario.snapshot):
            if isinstance(item, Pod):
                pods.append(item)
            else:
                self.put(item)
        # Add running pods before pending ones.
        for pod in sorted(pods, key=lambda pod: not pod.spec.node_name):
            self.put(pod)

    @property
    def version(self) -> int:
        """A number that increases with every change of an object."""
        return self.objects.n_pod_changes + self._n_other_changes

    @property
    def now(self) -> datetime:
        """The current virtual time as a timestamp, to the microsecond."""
        moment, timestamp = self._cached_time
        if moment != self.clock.now:
            moment = self.clock.now
            timestamp = self.scenario.snapshot.now + timedelta(microseconds=moment // 1000)
            self._cached_time = (moment, timestamp)
        return timestamp

    # -- changes ------------------------------------------------------------

    def change(self, old: KubeObject | None, new: KubeObject | None) -> None:
        """Replace `old` by `new` and notify all listeners; None stands for an object that does not exist."""
        item = new if new is not None else old
        if item is None:
            return
        if isinstance(item, Pod):
            assert old is None or isinstance(old, Pod)
            self._change_pod(old, item if new is not None else None)
            return
        self._n_other_changes += 1
        if not isinstance(item, PodOwner) or is_built_in(item):  # only `owners` has the custom workloads
            self._handlers.change(old, new)
            self.index.record_change(old, new)
        if item.kind == "PriorityClass":
            self._admission.forget_classes()
        elif item.kind in ("LimitRange", "RuntimeClass"):
            policies = replace(
                self.scenario.snapshot,
                resource_quotas=(),
                limit_ranges=tuple(self.objects.all(LimitRange)),
                runtime_classes=tuple(self.objects.all(RuntimeClass)),
            )
            self.factory = PodFactory(policies)
        self.record.changed(old, new)
        for listener in self.listeners.of(item):
            listener(old, new)

    def _change_pod(self, old: Pod | None, new: Pod | None) -> None:
        self._handlers.change(old, new)
        if new is not None:
            item = new
            location = ON_NODE if new.spec.node_name else WAITING
        else:
            assert old is not None
            item = old
            location = GONE
        self.index.record_pod_change(item.metadata.key, PodChange.OTHER)
        self.record.pod_changed(old, new)
        for listener in self.listeners.of(item, location):
            listener(old, new)

    def put(self, item: KubeObject) -> None:
        """Add an object, or replace the one of its kind and key; a new pod is admitted."""
        old = self.objects.get(type(item), item.key)
        if isinstance(item, Pod) and old is None:
            item = self._admission.pod(item)
        elif isinstance(item, PodGroup) and old is None:
            item = self._admission.group(item)
        elif isinstance(item, CompositePodGroup) and old is None:
            item = self._admission.composite(item)
        elif isinstance(item, Job) and isinstance(old, Job):  # an edit keeps its progress
            item = item.model_copy(update={"status": old.status})
        if item is not old:
            self.change(old, item)

    def update_job(self, old: Job, new: Job) -> None:
        """Store a Job's new status. Listeners receive only the change of the pod that caused it."""
        self._handlers.change(old, new)
        self.owners.record_change(old, new)

    def as_admitted(self, templates: Iterable[Pod]) -> Iterator[Pod]:
        """Yield pod templates as they would be stored now, without those whose PriorityClass is missing."""
        for template in templates:
            with suppress(InputError):
                yield self._admission.pod(template)

    def create(self, template: Pod, name: str, annotations: dict[str, str]) -> None:
        """Add a copy of a template pod with an unused name and new annotations."""
        key = f"{template.metadata.namespace}/{name}"
        pod = self._admission.arrival(template, name, key, annotations)
        if pod.spec.node_name or pod.is_terminal:
            self._change_pod(None, pod)
            return
        self._handlers.pod_added(pod)
        self.index.record_pod_change(key, PodChange.CREATED)
        self.record.pod_created(pod)
        for listener in self.listeners.of(pod, WAITING):
            listener(None, pod)

    # -- pods ------------------------------------------------------------

    def pod(self, key: str, uid: str = "") -> Pod | None:
        """Return a pod's current version, None if it is gone; with a uid, only that pod matches."""
        pod = self._pods.get(key)
        if pod is None or not uid or pod.metadata.uid == uid:
            return pod  # the common case
        return pod if identity(pod) == uid else None

    def edit(
        self,
        pod: Pod,
        *,
        conditions: Iterable[Condition] = (),
        meta: dict[str, Any] | None = None,
        **status: Any,
    ) -> Pod:
        """Change a pod and return its new version; status values that it already has cause no change.

        `conditions` are added or replace those of their type. `meta` and `status` override fields of the
        metadata and the status.
        """
        before = pod.status
        merged = before.conditions
        for condition in conditions:
            merged = with_condition(merged, condition, self.now)
        if merged is not before.conditions:
            status["conditions"] = merged
        changes = {name: value for name, value in status.items() if getattr(before, name) != value}
        update: dict[str, Any] = {}
        if changes:
            update["status"] = before.model_copy(update=changes)
        if meta:
            update["metadata"] = pod.metadata.model_copy(update=meta)
        if not update:
            return pod
        new = pod.model_copy(update=update)
        self._change_pod(pod, new)
        return new

    def bind(self, pod: Pod, node: str, condition: Condition) -> None:
        """Bind a pending pod, set one of its conditions, and clear its nomination."""
        before = pod.status
        conditions = with_condition(before.conditions, condition, self.now)
        changes: dict[str, Any] = {}
        if conditions is not before.conditions:
            changes["conditions"] = conditions
        if before.nominated_node_name is not None:
            changes["nominated_node_name"] = None
        update: dict[str, Any] = {"spec": self._bound_spec(pod.spec, node)}
        if changes:
            update["status"] = before.model_copy(update=changes)
        new = pod.model_copy(update=update)
        self._handlers.pod_bound(pod, new)
        self.index.record_pod_change(new.metadata.key, PodChange.BOUND)
        self.record.pod_bound(pod, new)
        for listener in self.listeners.of(new, ON_NODE):
            listener(pod, new)

    def run(self, pod: Pod) -> None:
        """Start a pod that is on a node, unless it is already running."""
        before = pod.status
        changes: dict[str, Any] = {}
        if before.phase != "Running":
            changes["phase"] = "Running"
        if before.start_time is None:
            changes["start_time"] = self.now
        if changes:
            new = pod.model_copy(update={"status": before.model_copy(update=changes)})
            self._handlers.pod_updated(pod, new)
            self.index.record_pod_change(new.metadata.key, PodChange.STATUS_UPDATED)
            self.record.pod_status_changed(pod, new)
            for listener in self.listeners.of(new, ON_NODE):
                listener(pod, new)

    def finish(self, pod: Pod) -> None:
        """Mark a bound pod as succeeded, so that its controller counts it, and remove it."""
        if pod.metadata.owner_references or pod.spec.resource_claims:
            self.remove_pod(self.edit(pod, phase="Succeeded"))
            return
        # No component reacts to the phase of other pods, so one change is enough.
        self._handlers.pod_removed(pod)
        self.index.record_pod_change(pod.metadata.key, PodChange.DELETED)
        self.record.pod_finished(pod)
        for listener in self.listeners.of(pod, GONE):
            listener(pod, None)

    def _bound_spec(self, spec: PodSpec, node: str) -> PodSpec:
        """Return a spec with its node set; pods that shared a spec also share the bound one."""
        cached = self._bound_specs.get((id(spec), node))
        if cached is None:
            if len(self._bound_specs) >= _MAX_BOUND_SPECS:
                self._bound_specs.clear()
            cached = (spec, spec.model_copy(update={"node_name": node}))
            self._bound_specs[id(spec), node] = cached
        return cached[1]

    def enqueue_again(self, key: str) -> None:
        """Requeue a pending pod as if it were new, since the queue cannot handle an added gate or group."""
        pod = self._pods[key]
        self._handlers.change(pod, None)
        self._handlers.change(None, pod)

    def remove_pod(self, pod: Pod) -> None:
        """Remove a pod's object."""
        self._change_pod(pod, None)

    def node(self, name: str) -> Node | None:
        """Return a node, None if there is none of this name."""
        return self._nodes.get(name)


def with_condition(conditions: tuple[Condition, ...], new: Condition, now: datetime) -> tuple[Condition, ...]:
    """Return the conditions with one added or replaced; its transition time changes only with its status."""
    if not conditions:
        return (new.model_copy(update={"last_transition_time": now}),)
    for k, old in enumerate(conditions):
        if old.type == new.type:
            if (old.status, old.reason, old.message) == (new.status, new.reason, new.message):
                return conditions
            # Removing the scheduling gates counts as a transition, because KEP-3990's timeout starts at the
            # first real rejection.
            same = old.status == new.status and old.reason != "SchedulingGated"
            since = old.last_transition_time if same else now
            return (
                *conditions[:k],
                new.model_copy(update={"last_transition_time": since}),
                *conditions[k + 1 :],
            )
    return (*conditions, new.model_copy(update={"last_transition_time": now}))
