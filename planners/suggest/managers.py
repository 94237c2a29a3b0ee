"""Find what owns, queues or pauses the object of a change, and so may ignore, undo or refuse it."""

from __future__ import annotations

from functools import cached_property
from typing import TYPE_CHECKING

from ...framework.index.group_names import group_name
from ...models.inputs.changes import Patch, ScaleWorkload
from ...models.kubernetes import kueue_keys
from ...models.kubernetes.annotations import NEEDS_ADMISSION, VPA_UPDATES
from ...models.kubernetes.pod import Pod
from ...models.kubernetes.pod_creators import PodCreator
from ...models.kubernetes.scheduling import CompositePodGroup, PodGroup
from ...models.lifecycle.owners import Owners, is_built_in, workloads_in
from ...models.pending import Manager
from .gang_fields import resized_source
from .templates import CONTAINERS, is_paused, owner_of

if TYPE_CHECKING:
    from ...models.inputs.changes import Change
    from ...models.kubernetes.meta import KubeObject, OwnerReference
    from ...models.snapshot import Snapshot


class Managers:
    """Finds the managers of a snapshot's objects."""

    def __init__(self, snapshot: Snapshot) -> None:
        self._snapshot, self._owners = snapshot, Owners(snapshot)

    @cached_property
    def objects(self) -> dict[str, KubeObject]:
        """The objects that may have a manager, by `KIND/KEY`. A translated group hides its source."""
        snapshot = self._snapshot
        groups = (*snapshot.workloads, *snapshot.pod_groups, *snapshot.composite_pod_groups)
        others = (*snapshot.custom_resources, *workloads_in(snapshot), *snapshot.pod_disruption_budgets)
        return {f"{item.kind}/{item.key}": item for item in (*others, *groups, *snapshot.pods)}

    def of_change(self, change: Change) -> Manager | None:
        """Return the manager of the object that a user would edit for a change."""
        snapshot = self._snapshot
        if isinstance(change, ScaleWorkload):
            autoscaler = snapshot.autoscalers.get(change.workload.replace("/", " ", 1))
            return self.of(autoscaler or self.objects[change.workload])
        if not isinstance(change, Patch) or (item := self.objects.get(change.target)) is None:
            return None
        if isinstance(item, Pod):
            if VPA_UPDATES in item.metadata.annotations and change.merge["spec"].keys() & CONTAINERS:
                return Manager(object=self._top(item), reason="autoscaled")
            return self._of_pod(item)
        if isinstance(item, PodGroup | CompositePodGroup) and item.spec.translated_from:
            if source := resized_source(snapshot, change):
                return self.of(source.item)
            owned = (pod for pod in snapshot.pods if pod.metadata.owner_references)
            members = (pod for pod in owned if (name := group_name(pod)) and name.key == item.key)
            reason = "owned" if item.spec.translated_from == "Job" else "queued"
            return Manager.model_validate({"object": self._top(next(members, item)), "reason": reason})
        return self.of(item)

    def of(self, item: KubeObject) -> Manager | None:
        """Return an object's manager. Any owner reference counts, not only a controller's."""
        if item.metadata.owner_references:
            return Manager(object=self._top(item), reason="owned")
        if kueue_keys.QUEUE in item.metadata.labels:
            return Manager(object=self._top(item), reason="queued")
        if (isinstance(item, PodCreator) and item.spec.suspend) or is_paused(item):
            return Manager(object=self._top(item), reason="paused")
        return None

    def _of_pod(self, pod: Pod) -> Manager | None:
        """Return the manager of a pod's template. An absent built-in workload is taken to have none."""
        if kueue_keys.QUEUE in pod.metadata.labels or NEEDS_ADMISSION in pod.metadata.annotations:
            return Manager(object=self._top(pod), reason="queued")
        if owner := owner_of(self._snapshot, pod):
            return self.of(owner.workload if is_built_in(owner.workload) else pod)
        return None if (controller := pod.metadata.controller) and is_built_in(controller) else self.of(pod)

    def owner_name(self, item: KubeObject, reference: OwnerReference) -> str:
        """Return `Kind key` for an object's owner.

        A reference does not say whether its kind is cluster-scoped, so an unknown owner gets no namespace.
        """
        key = f"{item.namespace}/{reference.name}"
        is_core = "." not in reference.api_version and reference.kind not in ("Node", "Namespace")
        is_known = is_core or self._owners.kinds.row(reference.kind, reference.api_version)
        is_namespaced = item.namespace and (is_known or f"{reference.kind}/{key}" in self.objects)
        return f"{reference.kind} {key if is_namespaced else reference.name}"

    def _top(self, item: KubeObject) -> str:
        """Name the topmost owner of an object, which the input may lack, or else the object."""
        item = self._owners.top(item) or item
        chain = [f"{item.kind} {item.key}"]
        while references := item.metadata.owner_references:
            chain.append(name := self.owner_name(item, item.metadata.controller or references[0]))
            if name in chain[:-1] or (owner := self.objects.get(name.replace(" ", "/", 1))) is None:
                break
            item = owner
        return chain[-1]
