"""Translate the gangs of Kueue, Volcano, KAI and coscheduling into pod groups as jobs and pods arrive.

Queued jobs are admitted at once. Custom resources stay out of the object store, where their kinds would
collide with the native Job, Workload and PodGroup.

The *translator*, `Scenario.translate`, takes a snapshot and the objects that have just arrived. It returns
the snapshot with native pod groups for the gangs, and with the pods of the new jobs.
"""

from dataclasses import replace

from ..models.kubernetes.custom import CustomResource
from ..models.kubernetes.custom_workloads import CustomWorkload
from ..models.kubernetes.kinds import qualified_kind
from ..models.kubernetes.meta import KubeObject
from ..models.kubernetes.pod import Pod
from ..models.kubernetes.scheduling import CompositePodGroup, PodGroup
from ..models.lifecycle.gang_marks import has_gang_marks, needs_cards
from ..models.lifecycle.owners import as_pod_owner, owner_key, with_spec
from ..models.lifecycle.scaling import surplus_units
from ..models.notes import Note
from ..models.snapshot import Snapshot
from .agenda import EARLY
from .controllers import Controllers
from .disruptions import Disruptions
from .job_order import JobOrder, has_simulated_order
from .snapshots import snapshot_of_store
from .world import World


class TranslatedGangs:
    """Runs the scenario's translator after each arrival, before the scheduler tries the new pods."""

    def __init__(self, world: World, controllers: Controllers, disruptions: Disruptions) -> None:
        self._world = world
        self._controllers = controllers
        self._disruptions = disruptions
        start = world.scenario.snapshot
        self._custom = controllers.operators.resources
        self._groups = _translated_groups(start)
        self._deleted_groups: dict[str, PodGroup] = {}
        self._initial_notes = {Note.of(note).uncounted for note in start.notes}
        self._arrived: list[KubeObject] = []
        self._is_scheduled = False
        self._orders: dict[tuple[str, str], JobOrder] = {}

    def start(self) -> None:
        """Follow arrivals from now on; the initial cluster is translated already."""
        if self._world.scenario.translate is not None:
            self._world.listeners.add(self._changed, "Pod", "Job", "Node")
            for item in self._custom.values():
                self._follow_order(item)
            for pod in self._world.objects.all(Pod) if self._orders else ():
                self._advance_order(None, pod)

    def put(self, item: CustomResource) -> None:
        """Add or replace a custom resource."""
        self._custom[qualified_kind(item), item.key] = item
        self._controllers.operators.ended.discard((item.kind, item.key))
        if workload := as_pod_owner(item, self._world.owners.kinds):
            self._world.change(self._world.owners.workloads.get((item.kind, item.key)), workload)
        self._follow_order(item)
        self._changed(None, item)

    def scale(self, kind: str, key: str, units: int) -> bool:
        """Set the number of units of an operator's workload; return whether there is such a workload."""
        world = self._world
        old = next((item for item in self._custom.values() if (item.kind, item.key) == (kind, key)), None)
        if (
            not isinstance(old, CustomWorkload)
            or not world.owners.kinds.row_of(old).units
            or old.metadata.controller
        ):
            return False
        new = self._custom[qualified_kind(old), key] = with_spec(old, units=units)
        surplus, scaled_sets = surplus_units(world.owners, new, world.objects.all(Pod))
        for item in scaled_sets:
            world.put(item)
        self._controllers.operators.unwanted.update(pod.key for pod in surplus)
        for pod in surplus:
            self._disruptions.delete(pod)
        self._translate(with_spec(new, first_new_unit=old.spec.units))
        return True

    def delete(self, kind: str, key: str) -> bool:
        """Delete a custom resource with the pods that it owns; return whether there was one."""
        matches = [name for name, item in self._custom.items() if (item.kind, item.key) == (kind, key)]
        if matches:
            if workload := as_pod_owner(self._custom.pop(matches[0]), self._world.owners.kinds):
                self._controllers.delete(workload)
            self._controllers.operators.ended.add((kind, key))
            for pod in [pod for pod in self._world.objects.all(Pod) if owner_key(pod) == (kind, key)]:
                self._disruptions.delete(pod)
        return bool(matches)

    def _changed(self, old: KubeObject | None, new: KubeObject | None) -> None:
        """Collect newly added objects, and schedule one translation for all that arrive at this instant."""
        if old is None and new is not None and (not isinstance(new, Pod) or self._is_translated(new)):
            self._schedule_translation()
            self._arrived.append(new)
        if self._orders and isinstance(old, Pod | None) and isinstance(new, Pod | None):
            self._advance_order(old, new)

    def _is_translated(self, pod: Pod) -> bool:
        return _may_be_member(pod) or needs_cards(pod, self._world.scenario.snapshot)

    def _schedule_translation(self) -> None:
        if not self._is_scheduled:
            self._is_scheduled = True
            self._world.agenda.after(0, self._translate, EARLY)

    def _follow_order(self, item: CustomResource) -> None:
        """Start to follow a JobSet's progress. One that is replaced while it has pods keeps its progress."""
        name = item.kind, item.key
        if name in self._orders and not self._orders[name].pod_count:
            del self._orders[name]
        if isinstance(item, CustomWorkload) and has_simulated_order(item):
            self._orders.setdefault(name, JobOrder(item))

    def _advance_order(self, old: Pod | None, new: Pod | None) -> None:
        order = self._orders.get(owner_key(pod)) if (pod := new or old) else None
        if order and order.pod_changed(old, new):
            self._schedule_translation()

    def _translate(self, *scaled: CustomWorkload) -> None:
        """Translate the new and the `scaled` objects, and store the resulting groups and pods."""
        world, scenario = self._world, self._world.scenario
        if scenario.translate is None:
            return
        starting = {
            (qualified_kind(workload), workload.key): workload
            for name, order in self._orders.items()
            if name not in self._controllers.operators.ended and (workload := order.starting())
        }
        starting.update(((qualified_kind(item), item.key), item) for item in scaled)
        self._is_scheduled = True  # the pods that it stores need no further translation
        self._arrived += starting.values()
        snapshot = snapshot_of_store(
            world.objects,
            scenario.snapshot,
            world.now,
            # New pods must also avoid the names of terminating ones.
            pods=tuple(
                pod for pod in world.objects.all(Pod) if pod.is_terminating or self._is_translated(pod)
            ),
            custom_resources=tuple((self._custom | starting).values()),
            notes=(),
        )
        # A replacement names its predecessor's group. The translator regroups it only if it sees that group.
        groups = {group.key: group for group in snapshot.pod_groups}
        for pod in snapshot.pods:
            named = pod.spec.scheduling_group
            if named and (deleted := self._deleted_groups.get(f"{pod.namespace}/{named.pod_group_name}")):
                groups.setdefault(deleted.key, deleted)
        translated = scenario.translate(replace(snapshot, pod_groups=tuple(groups.values())), self._arrived)
        # Translation may also change nodes, and it creates the claims of new pods.
        for item in (
            *translated.nodes,
            *translated.persistent_volume_claims,
            *translated.resource_slices,
            *translated.resource_claim_templates,
            *translated.resource_claims,
        ):
            old = world.objects.get(type(item), item.key)
            if item is not old and item != old:
                world.put(item)
        old_groups = self._groups
        self._groups = _translated_groups(translated)
        # Groups are stored before their pods, and deleted only after the pods are updated.
        for name, group in self._groups.items():
            if name not in old_groups or old_groups[name].spec != group.spec:
                world.put(group)
        self._update_pods(translated)
        for (model, key), group in old_groups.items():
            if (model, key) not in self._groups:
                world.change(old=world.objects.get(model, key), new=None)  # deletes it
                if isinstance(group, PodGroup):
                    self._deleted_groups[key] = group
        for text in (Note.of(note).uncounted for note in translated.notes):
            if text not in self._initial_notes:
                world.record.note(text)
        self._arrived = []
        self._is_scheduled = False

    def _update_pods(self, translated: Snapshot) -> None:
        """Store the translated pods that are new, or whose scheduling gates changed.

        For other pods only the group is updated, so that the translator's restrictions are not added twice.
        """
        world = self._world
        new = {item.key for item in self._arrived if isinstance(item, Pod)}
        changed = []
        for pod in translated.pods:
            old = world.pod(pod.key)
            if old is None or pod.key in new or old.spec.scheduling_gates != pod.spec.scheduling_gates:
                changed.append(pod)
            elif old.spec.scheduling_group != pod.spec.scheduling_group:
                changed.append(with_spec(old, scheduling_group=pod.spec.scheduling_group))
        for pod in changed:
            world.put(pod)
            if not pod.spec.node_name:
                world.enqueue_again(pod.key)


def _may_be_member(pod: Pod) -> bool:
    """Whether a pod may belong to a gang: by a label or annotation, its group, its scheduler or its Job."""
    return (
        has_gang_marks(pod)
        or pod.spec.scheduling_group is not None
        or pod.spec.scheduler_name != "default-scheduler"
        or owner_key(pod)[0] == "Job"
    )


def _translated_groups(
    snapshot: Snapshot,
) -> dict[tuple[type[KubeObject], str], PodGroup | CompositePodGroup]:
    """Return the groups that the translator has made, by model class and key."""
    groups: list[PodGroup | CompositePodGroup] = [*snapshot.composite_pod_groups, *snapshot.pod_groups]
    return {(type(group), group.key): group for group in groups if group.spec.translated_from}
