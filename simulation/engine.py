"""Runs a scenario: the components of a simulated cluster on one virtual clock.

`Simulation` connects the controllers, the kubelets, the autoscaler and a scheduler to one `World`. Its loop
jumps from one due time to the next. At each, it runs the scheduling queue's periodic work and the callbacks
on the `Agenda`, and then lets the scheduler pop a pod. The scenario's events are callbacks too.
"""

from collections.abc import Callable
from typing import Protocol

from ..framework.queue.clock import SECOND
from ..framework.queue.periodic import do, next_work
from ..models.inputs.scenario import (
    Action,
    Arrivals,
    Cordon,
    Delete,
    Drain,
    JobTable,
    Put,
    Scale,
    Scenario,
    Stock,
    Zone,
)
from ..models.kubernetes.custom import CustomResource
from ..models.kubernetes.meta import KubeObject
from ..models.kubernetes.node import Node
from ..models.kubernetes.pod import Pod
from ..runtime.memory import bulk_allocation
from .agenda import EARLY, NORMAL
from .arrivals import ArrivalStreams
from .autoscaler import Autoscaler
from .claims import ClaimController
from .controllers import Controllers
from .disruptions import Disruptions
from .drains import Drains
from .effects import Effects
from .gangs import TranslatedGangs
from .greedy import GreedyScheduler
from .job_runner import JobRunner
from .kubelet import Kubelet
from .pod_groups import PodGroups
from .record import Record
from .run_length import RunLength
from .tier_samples import TierSamples
from .world import World

_EVENTS_PER_REPORT = 256


class Scheduler(Protocol):
    """A component that takes pods from the queue."""

    def wake(self) -> None:
        """Check the queue; called whenever something may have changed there."""


SchedulerFactory = Callable[[Effects], Scheduler]


class Simulation:
    """One run of a scenario.

    Parameters
    ----------
    scenario : Scenario
    scheduler : callable
        Makes the scheduler; kube-scheduler's loop by default.
    runner : callable
        Makes the component that submits jobs.
    """

    def __init__(
        self,
        scenario: Scenario,
        scheduler: SchedulerFactory = GreedyScheduler,
        runner: Callable[[World, Disruptions], JobRunner] = JobRunner,
    ) -> None:
        self.scenario = scenario
        self.world = World(scenario)
        self.disruptions = Disruptions(self.world)
        self._controllers = Controllers(self.world, self.disruptions, PodGroups(self.world))
        self._gangs = TranslatedGangs(self.world, self._controllers, self.disruptions)
        self._kubelet = Kubelet(self.world, self.disruptions)
        self._drains = Drains(self.world, self.disruptions)
        effects = Effects(self.world, self.disruptions, ClaimController(self.world))
        self._scheduler = scheduler(effects)
        self._autoscaler = (
            Autoscaler(self.world, scenario.autoscaler) if scenario.autoscaler is not None else None
        )
        self._streams = ArrivalStreams(self.world, runner(self.world, self.disruptions))
        self.tier_samples = TierSamples(self.world)
        self.events = 0
        self.on_end: Callable[[Simulation], None] | None = None

    @property
    def record(self) -> Record:
        """The record of the run."""
        return self.world.record

    def run(
        self, progress: Callable[[float], None] | None = None, events_per_report: int = _EVENTS_PER_REPORT
    ) -> Record:
        """Run to the end.

        Parameters
        ----------
        progress : callable, optional
            Called after every `events_per_report` events with the virtual time, in seconds.
        """
        # Reference cycles are rare, and each collection takes time proportional to all pods created.
        with bulk_allocation():
            return self._run(progress, events_per_report)

    def _run(self, progress: Callable[[float], None] | None, events_per_report: int) -> Record:
        """Run the event loop until the scenario ends."""
        self._begin()
        world, duration = self.world, self.scenario.duration
        length = RunLength(world)
        length.update()
        clock, agenda, queue = world.clock, world.agenda, world.queue
        while True:
            # Advance to the agenda's next callback or the queue's next periodic work, whichever is earlier.
            periodic = next_work(queue)  # (time, name), or None
            time = agenda.next_time
            if periodic is not None and (time is None or periodic[0] < time):
                time = periodic[0]
            if time is None or length.ends_before(time):
                break
            if time > clock.now:
                self.tier_samples.take_before(time)
                clock.now = time
            self.events += 1
            while periodic is not None and periodic[0] <= clock.now:
                do(queue, periodic[1])
                periodic = next_work(queue)
            agenda.run_due()
            length.update()
            self._wake()
            if progress is not None and self.events % events_per_report == 0:
                progress(min(clock.now, duration) / SECOND)
        end = length.finish()
        self.tier_samples.take_before(end + 1)
        clock.now = end
        if self.on_end is not None:
            self.on_end(self)
        return self.record

    def _begin(self) -> None:
        world = self.world
        world.start()
        self.tier_samples.start()
        self._gangs.start()
        if self._autoscaler is not None:
            self._autoscaler.start()
        if self.scenario.warm_up:
            world.agenda.at(self.scenario.warm_up, world.record.end_warm_up, EARLY)
        for event in self.scenario.events:
            world.agenda.at(event.at, self._apply_action, NORMAL, event.action)
        world.agenda.run_due()
        self._wake()

    def _wake(self) -> None:
        """Let the components react to the changes of this instant."""
        if self._autoscaler is not None:
            self._autoscaler.wake()
        self._scheduler.wake()

    # -- the scenario's events ------------------------------------------------------------

    def _apply_action(self, action: Action) -> None:
        world = self.world
        match action:
            case Put(objects):
                for item in objects:
                    self._put(item)
            case Delete(kind, key):
                self._delete(kind, key)
            case Scale(kind, key, replicas):
                if not self._gangs.scale(kind, key, replicas):
                    self._controllers.scale(kind, key, replicas)
            case Cordon(node, on):
                self._drains.cordon(node, on=on)
            case Drain(node):
                self._drains.drain(node)
            case Zone(label, value, unreachable):
                world.record.write("ZoneDown" if unreachable else "ZoneUp", key=label, value=value)
                self._kubelet.set_unreachable(label, value, unreachable=unreachable)
            case Stock(group, out):
                world.record.write("SoldOut" if out else "InStock", group=group)
                if self._autoscaler is not None:
                    self._autoscaler.set_stock(group, out=out)
            case Arrivals() | JobTable():
                self._streams.start(action)

    def _put(self, item: KubeObject) -> None:
        """Add an object or replace its stored version, as `kubectl apply` does."""
        if isinstance(item, CustomResource):
            self._gangs.put(item)
            return
        old = self.world.objects.get(type(item), item.key)
        if isinstance(item, Pod) and isinstance(old, Pod):
            # A user's change replaces the spec; additions by other components are kept.
            guard = "allow_disruption_by_priority_greater_than_or_equal"
            retained = ("node_name", "priority", "preemption_policy", guard)
            spec = item.spec.model_copy(update={name: getattr(old.spec, name) for name in retained})
            meta = {"labels": item.metadata.labels, "annotations": item.metadata.annotations}
            new = old.model_copy(update={"spec": spec, "metadata": old.metadata.model_copy(update=meta)})
            self.world.change(old, new)
            return
        self.world.put(item)

    def _delete(self, kind: str, key: str) -> None:
        """Delete an object through the component that is responsible for its kind."""
        from ..models.kubernetes.kinds import KINDS

        model = KINDS.get(kind)
        stored = self.world.objects.get(model, key) if model and issubclass(model, KubeObject) else None
        if stored is None:
            if not self._gangs.delete(kind, key):
                self.world.record.write("Skipped", what=f"delete {kind} {key}: not found")
        elif isinstance(stored, Pod):
            self.disruptions.delete(stored)
        elif isinstance(stored, Node):
            self.world.change(stored, None)
        else:
            self._controllers.delete(stored)
