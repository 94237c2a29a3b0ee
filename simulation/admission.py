"""Simulate the API server's admission of new pods and pod groups: priorities, uids and creation times."""

from collections.abc import Callable, Iterable
from dataclasses import dataclass
from datetime import datetime
from typing import Any, Final

from ..framework.events.objects import ObjectStore
from ..models.kubernetes.admission import PriorityClasses, admit
from ..models.kubernetes.base import KubeModel
from ..models.kubernetes.pod import Pod, PodSpec
from ..models.kubernetes.scheduling import CompositePodGroup, PodGroup, PriorityClass

_MAX_CACHED_SPECS: Final = 1024


@dataclass(frozen=True, slots=True)
class _AdmittedPod:
    """A cache entry: a pod as it was submitted, and as it is stored.

    The caches are keyed by `id`. Holding `source` keeps Python from reusing that id for another object.
    """

    source: Pod
    stored: Pod


class Admission:
    """Admits pods and groups: resolves their priorities, and sets their uids and creation times.

    Parameters
    ----------
    name : str
        The scenario's name, for messages.
    objects : ObjectStore
        The store in which PriorityClasses are looked up.
    now : callable
        Returns the current virtual time.
    """

    def __init__(self, name: str, objects: ObjectStore, now: Callable[[], datetime]) -> None:
        self._name = name
        self._objects = objects
        self._now = now
        self._classes: PriorityClasses | None = None
        self._uid_count = 0
        # By the `id` of a pod's spec, which is all that admission depends on.
        self._by_spec: dict[int, _AdmittedPod] = {}
        # By the `id` of a template pod: the stored form that `arrival` copies.
        self._prototypes: dict[int, _AdmittedPod] = {}

    def forget_classes(self) -> None:
        """Record that a PriorityClass was added, changed or deleted, so cached priorities are stale."""
        self._classes = None
        self._by_spec.clear()
        self._prototypes.clear()

    def _priorities(self) -> PriorityClasses:
        if self._classes is None:
            self._classes = PriorityClasses(self._objects.all(PriorityClass))
        return self._classes

    def group(self, item: PodGroup) -> PodGroup:
        """Return a new group as it is stored."""
        return admit(item, self._priorities(), self._name)

    def composite(self, item: CompositePodGroup) -> CompositePodGroup:
        """Return a new composite group as it is stored."""
        return admit(item, self._priorities(), self._name)

    def pod(self, pod: Pod, meta: dict[str, Any] | None = None) -> Pod:
        """Return a new pod as it is stored, with the metadata fields in `meta` overridden.

        Raises
        ------
        InputError
            If its PriorityClass does not exist.
        """
        spec = self._admitted_spec(pod)
        meta = dict(meta or {})
        metadata = pod.metadata
        if not metadata.uid:
            name = meta.get("name", metadata.name)
            meta["uid"] = self._uid(f"{metadata.namespace}/{name}")
        if metadata.creation_timestamp is None:
            meta["creation_timestamp"] = self._now()
        update: dict[str, Any] = {"metadata": metadata.model_copy(update=meta)} if meta else {}
        return pod.model_copy(update=update | {"spec": spec})

    def arrival(self, template: Pod, name: str, key: str, annotations: dict[str, str]) -> Pod:
        """Return a new pod created from a template, as it is stored. This is a faster form of `pod`.

        Parameters
        ----------
        template : Pod
        name : str
        key : str
            `namespace/name` of the pod.
        annotations : dict

        Raises
        ------
        InputError
            As for `pod`.
        """
        prototype = self._prototypes.get(id(template))
        if prototype is None:
            prototype = self._prototype(template)
        meta: dict[str, Any] = {"name": name, "annotations": annotations}
        if not template.metadata.uid:
            meta["uid"] = self._uid(key)
        if template.metadata.creation_timestamp is None:
            meta["creation_timestamp"] = self._now()
        stored = prototype.stored
        metadata = stored.metadata.model_copy(update=meta)
        vars(metadata)["key"] = key  # fills the cached property
        return stored.model_copy(update={"metadata": metadata})

    def _prototype(self, template: Pod) -> _AdmittedPod:
        """Return the fields that all pods of a template share."""
        stored = template.model_copy(update={"spec": self._admitted_spec(template)})
        # A model records the names of its explicitly set fields. Marking these in advance lets all copies
        # share that set, which saves memory.
        meta = _with_fields_set(stored.metadata, ("name", "annotations", "uid", "creation_timestamp"))
        status = _with_fields_set(stored.status, ("conditions", "phase", "start_time"))
        stored = stored.model_copy(update={"metadata": meta, "status": status})
        if len(self._prototypes) >= _MAX_CACHED_SPECS:
            self._prototypes.clear()
        entry = self._prototypes[id(template)] = _AdmittedPod(template, stored)
        return entry

    def _uid(self, key: str) -> str:
        """Return a uid that no other pod has."""
        self._uid_count += 1
        return f"{key}#{self._uid_count}"

    def _admitted_spec(self, pod: Pod) -> PodSpec:
        """Return a pod's spec after admission; the same spec object gives the same result object.

        Pods of one template thereby share one admitted spec, which makes their equivalence cheap to detect.
        """
        classes = self._priorities()
        admitted = self._by_spec.get(id(pod.spec))
        if admitted is None:
            if len(self._by_spec) >= _MAX_CACHED_SPECS:
                self._by_spec.clear()
            stored = pod.model_copy(update={"spec": admit(pod, classes, self._name).spec})
            admitted = self._by_spec[id(pod.spec)] = _AdmittedPod(pod, stored)
        return admitted.stored.spec


def _with_fields_set[M: KubeModel](part: M, names: Iterable[str]) -> M:
    """Return a part of an object with some fields marked as explicitly set, regardless of their values."""
    return part.model_copy(update={name: getattr(part, name) for name in names})
