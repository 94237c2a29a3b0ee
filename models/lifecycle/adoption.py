"""Find the workload that adopts a bare pod, which is one without a controller.

A Job selects its own uid, and a Deployment adopts only through its ReplicaSets, which select their hash.

Source: kubernetes pkg/controller/controller_ref_manager.go.
"""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
from functools import cached_property

from ..kubernetes import controllers
from ..kubernetes.annotations import ADOPTED
from ..kubernetes.label_index import SelectorIndex
from ..kubernetes.label_selectors import CompiledSelector, LabelSelector
from ..kubernetes.pod import Pod
from . import revisions
from .owners import Owners, is_active, is_built_in, owned_by, with_metadata
from .surplus import ordinal_of


class Adopters:
    """Matches bare pods with the workloads of `owners`, and with `others` that the input only implies."""

    def __init__(self, owners: Owners, others: Sequence[controllers.PodOwner] = ()) -> None:
        self._owners, self._others = owners, others

    @cached_property
    def _index(self) -> SelectorIndex[controllers.PodOwner]:
        workloads = (*self._owners.workloads.values(), *self._others)
        return SelectorIndex(
            ((item.namespace,), selector, item) for item in workloads if (selector := self.selector(item))
        )

    def selector(self, item: controllers.PodOwner) -> CompiledSelector | None:
        """Return the selector of the pods that a workload adopts; None if it adopts none."""
        if (
            isinstance(item, controllers.Job | controllers.Deployment)
            or item.metadata.deletion_timestamp
            or not item.spec.template
        ):
            return None
        if not is_built_in(item):  # its selector is only inferred, and an operator need not adopt pods
            return None
        selector, labels = item.spec.selector, item.spec.template.metadata.labels
        if isinstance(selector, Mapping):
            selector = LabelSelector(match_labels=selector or labels)
        if selector and (label := self._owners.kinds.controller_row(item).revision_label):
            required = {**selector.match_labels, label: labels.get(label, "")}
            selector = LabelSelector(match_labels=required, match_expressions=selector.match_expressions)
        return selector.compiled if selector else None

    def adopted(self, pod: Pod) -> Pod:
        """Return a pod with a reference to the workload that adopts it, or else the same object."""
        if pod.metadata.controller is None and is_active(pod):
            for item in self._index.matching(pod.namespace, pod.metadata.labels):
                if (
                    not isinstance(item, controllers.StatefulSet)
                    or pod.name == f"{item.name}-{ordinal_of(pod)}"
                ):
                    references = (*pod.metadata.owner_references, *owned_by(item, "", {}).owner_references)
                    annotations = {**pod.metadata.annotations, ADOPTED: "true"}
                    return with_metadata(pod, owner_references=references, annotations=annotations)
        return pod


def is_adopted(pod: Pod) -> bool:
    """Whether a pod was adopted, and so shows nothing about the pods that its workload creates."""
    return ADOPTED in pod.metadata.annotations


def adopted_pods(owners: Owners, pods: Collection[Pod]) -> dict[str, Pod]:
    """Return those of a cluster's pods that a workload adopts, by key and with their new owner."""
    bare = [pod for pod in pods if pod.metadata.controller is None] if owners.workloads else []
    # A missing ReplicaSet adopts too, but only a pod with a hash label.
    labels = {label for pod in bare for label in pod.metadata.labels}
    deployments = {
        key: item
        for key, item in owners.workloads.items()
        if isinstance(item, controllers.Deployment) and owners.revision_label(item) in labels
    }
    owned = owners.dependents(pods if deployments else ())
    sets = [
        each
        for key, item in deployments.items()
        for each in revisions.missing_replica_sets(owners, item, owned[key])
    ]
    adopters = Adopters(owners, sets)
    return {pod.key: adopted for pod in bare if (adopted := adopters.adopted(pod)) is not pod}
