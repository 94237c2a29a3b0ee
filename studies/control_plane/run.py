"""What all runs on a control plane share: loading the cluster, and reading the decisions."""

from __future__ import annotations

import time
from abc import ABC, abstractmethod
from typing import TYPE_CHECKING, Any, Final

from ...models.inputs.placements import Placements
from ...models.kubernetes.resource_api import ResourceClaim
from . import stand_ins
from .stand_ins import key_of

if TYPE_CHECKING:
    from collections.abc import Collection, Iterator
    from contextlib import ExitStack

    from ...models.snapshot import Snapshot
    from ..process_group import ProcessGroup
    from .binary import Binary
    from .client import Manifest
    from .round_objects import RoundObjects
    from .store import Store

_GRACE: Final = {"gracePeriodSeconds": 3600}
_UNFINISHED: Final = "?fieldSelector=status.phase!%3DSucceeded,status.phase!%3DFailed"


class Run(ABC):
    """One start of a scheduler."""

    def __init__(
        self, store: Store, group: ProcessGroup, binary: Binary, snapshot: Snapshot, objects: RoundObjects
    ) -> None:
        self._store, self._group, self._binary, self._snapshot = store, group, binary, snapshot
        self._objects = objects
        self._running = [pod for pod in snapshot.pods if pod.spec.node_name and not pod.is_terminal]
        self._has_unbound_claims = any(not c.spec.volume_name for c in snapshot.persistent_volume_claims)
        self._pods: list[Manifest] = []
        self._last_state: object = None
        self._changed_at = self._decided_at = 0.0

    @abstractmethod
    def start(self, stack: ExitStack, folder: str | None) -> None:
        """Create the objects, and start the scheduler in a folder."""

    @abstractmethod
    def schedule(self, timeout: float) -> float:
        """Let the scheduler work until it is quiet, and return the seconds until its last decision."""

    def _load_cluster(self) -> None:
        """Create all objects except claims and the pods of the round."""
        store, objects = self._store, self._objects
        store.define(objects.definitions)
        store.keep_only(objects.cluster)
        store.put_namespaces(objects.namespaces)
        store.create(objects.cluster)
        for pod in self._running:
            if pod.is_terminating:
                store.api.call("DELETE", f"{store.collection('v1', 'Pod', pod.namespace)}/{pod.name}", _GRACE)

    def _bind_volumes(self) -> None:
        if self._has_unbound_claims:
            stand_ins.bind_volumes(self._store)

    def _read_pods(self) -> bool:
        """List the pods, and return whether one was bound, deleted or first tried since the last call."""
        self._pods = self._store.objects("v1", "Pod", _UNFINISHED)
        state = [
            (key_of(pod), pod["spec"].get("nodeName"), "deletionTimestamp" in pod["metadata"], was_tried(pod))
            for pod in self._pods
        ]
        has_changed = state != self._last_state
        if has_changed:
            self._last_state, self._changed_at = state, time.monotonic()
            self._decided_at = self._changed_at
        return has_changed

    def _reason(self, pod: Manifest) -> str:
        """Return why a pod is pending."""
        conditions = (c for c in pod["status"].get("conditions", ()) if c["type"] == "PodScheduled")
        return next((c.get("message") or c.get("reason", "") for c in conditions), "")

    def _crash_evidence(self) -> list[str]:
        """Return the signs that a process has failed, although the scheduler's command has not."""
        return [f"its log reports a crash: {line}"] if (line := self._group.crash_line()) else []

    def _bug_notes(self, pending: Collection[str]) -> list[str]:
        """Return the scheduler's known bugs that may have left some pods pending."""
        return []

    def placements(self, source: str) -> Placements:
        """Return the decisions. The bindings are in the order in which the server stored them."""
        pods = sorted(self._pods, key=lambda pod: int(pod["metadata"]["resourceVersion"]))
        node_of = {key_of(pod): pod["spec"].get("nodeName") for pod in pods}
        unbound = {pod.key for pod in self._snapshot.pods if not pod.spec.node_name}
        nodes = {key: node for key, node in node_of.items() if node and key in unbound}
        reasons = {key_of(pod): self._reason(pod) for pod in pods if "nodeName" not in pod["spec"]}
        if evidence := "; ".join(self._crash_evidence()):
            reasons = {
                key: f"{reason or 'no message from the scheduler'}; {evidence}"
                for key, reason in reasons.items()
            }
        # One example stands for all objects of a kind.
        by_kind = {identity[:2]: note for identity, note in reversed(self._store.notes.items())}
        notes = [*self._objects.notes, *sorted(by_kind.values())]
        notes += [evidence] if self._group.crash_line() else []
        notes += self._bug_notes(reasons.keys())
        return Placements(
            source,
            nodes,
            evicted=frozenset(pod.key for pod in self._running if pod.key not in node_of),
            allocations=tuple(self._allocations(nodes)),
            notes=tuple(f"{source}: {note}" for note in notes),
            reasons={key: reason for key, reason in reasons.items() if reason},
            log=self._group.excerpt(),
        )

    def _allocations(self, nodes: dict[str, str]) -> Iterator[dict[str, Any]]:
        """Yield the devices of the claims that the scheduler has allocated, as in `Plan.allocations`."""
        before = {claim.key: claim.status.allocation for claim in self._snapshot.resource_claims}
        for manifest in self._store.objects("resource.k8s.io/v1", "ResourceClaim") if before else ():
            claim = ResourceClaim.model_validate(manifest)
            users = (nodes.get(f"{claim.namespace}/{user.name}") for user in claim.status.reserved_for)
            allocation, node = claim.status.allocation, next(filter(None, users), None)
            if allocation and node and before.get(claim.key, allocation) != allocation:
                devices = [result.to_manifest() for result in allocation.devices.results]
                yield {"claim": claim.key, "node": node, "devices": devices}


def was_tried(pod: Manifest) -> bool:
    """Whether a pod has a condition; a pending pod is created without any."""
    return bool(pod["status"].get("conditions"))
