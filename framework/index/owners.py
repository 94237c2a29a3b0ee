"""The label selector of a pod's default spread constraints, derived from its Services and its controller.

Source: kube-scheduler 1.34.1 plugins/helper/spread.go.
"""

from collections.abc import Mapping
from typing import Any, Final

from ...models.kubernetes.label_index import SelectorIndex
from ...models.kubernetes.label_selectors import CompiledSelector, compile_requirements, requirement
from ...models.kubernetes.meta import OwnerReference
from ...models.snapshot import Snapshot

_CONTROLLERS: Final = {
    ("v1", "ReplicationController"),
    ("apps/v1", "ReplicaSet"),
    ("apps/v1", "StatefulSet"),
}
_EMPTY: Final = CompiledSelector()


class DefaultSelectors:
    """Looks up the services and the controller of a pod.

    The result combines the selectors of all Services that select the pod with that of its controlling
    ReplicationController, ReplicaSet or StatefulSet. A Job's pod or a bare pod that no Service selects gets
    an empty selector, and therefore no default constraint.
    """

    def __init__(self, snapshot: Snapshot) -> None:
        self._services: dict[str, list[dict[str, str]]] = {}
        for service in snapshot.services:
            if service.spec.selector:
                self._services.setdefault(service.namespace, []).append(service.spec.selector)
        self._owners: dict[tuple[str, str, str, str], Any] = {
            (owner.api_version, owner.kind, owner.namespace, owner.name): owner.spec.selector
            for owners in (snapshot.replica_sets, snapshot.stateful_sets, snapshot.replication_controllers)
            for owner in owners
        }
        self._index: SelectorIndex[dict[str, str]] | None = None
        self._merged: dict[tuple[object, ...], CompiledSelector] = {}

    def selects_equally(self, other: DefaultSelectors) -> bool:
        """Whether both give every pod the same selector."""
        return (self._services, self._owners) == (other._services, other._owners)

    def select(
        self, namespace: str, labels: Mapping[str, str], controller: OwnerReference | None
    ) -> CompiledSelector:
        """Return the merged selector of a pod with these labels and this controller; empty for none."""
        if not (self._owners or namespace in self._services):
            return _EMPTY
        pairs: dict[str, str] = {}
        for selector in self._service_index().matching(namespace, labels):
            pairs.update(selector)
        extra: CompiledSelector | None = None
        if controller is not None and (controller.api_version, controller.kind) in _CONTROLLERS:
            owner_selector = self._owners.get(
                (controller.api_version, controller.kind, namespace, controller.name)
            )
            if isinstance(owner_selector, dict):
                pairs.update(owner_selector)
            elif owner_selector is not None:
                extra = owner_selector.compiled
        key = (extra, *pairs.items())
        if key not in self._merged:
            self._merged[key] = _selector_of(pairs).and_also(*(extra.requirements if extra else ()))
        return self._merged[key]

    def _service_index(self) -> SelectorIndex[dict[str, str]]:
        if self._index is None:
            self._index = SelectorIndex(
                ((namespace,), _selector_of(pairs), pairs)
                for namespace, selectors in self._services.items()
                for pairs in selectors
            )
        return self._index


def _selector_of(pairs: Mapping[str, str]) -> CompiledSelector:
    return compile_requirements(tuple(requirement(key, "In", (value,)) for key, value in pairs.items()))
