"""Run a scheduler that is built on kube-scheduler's command.

While it waits for its leader lease, the pending pods are created, oldest first, so that its queue has them
all and in that order. It is quiet when every pod is bound, or waits for an event that will not come. Victims
end whenever it has nothing else to do, as if their grace period were longer than a pass through the queue.
"""

from __future__ import annotations

import time
from functools import cached_property, partial
from typing import TYPE_CHECKING, Final

import orjson

from ...models.kubernetes.upstream_bugs import BugInput, bug_notes
from ...runtime.output_file import write_file
from ..process_group import ProgramFailure
from . import stand_ins
from .binary import LEASE_NAMESPACE, connected, environment_for, max_backoff_seconds, profile_names
from .manifests import Skipped
from .queue_state import built_version, queue_state
from .round_objects import Entry
from .run import Run, was_tried
from .servers import START_UP_SECONDS, on_free_port

if TYPE_CHECKING:
    from collections.abc import Callable, Collection
    from contextlib import ExitStack

    from ..process_group import Child
    from .client import Client, Manifest
    from .queue_state import QueueState

_POLL_SECONDS: Final = 0.02
_SETTLING_SECONDS: Final = 0.1
"""Covers the API calls that the scheduler makes after it has updated its queue."""
_BINDING_SECONDS: Final = 2.0
"""Beyond the longest back-off, a scheduler that only repeats its attempts is quiet after this time."""
_FUTILE_ATTEMPTS: Final = 2
"""After this many attempts for each pending pod without a decision, the scheduler goes in circles."""


class BinaryRun(Run):
    """See the module."""

    _scheduler: Child
    _metrics: Client
    _n_ended = _fewest_ready = _attempts_at_change = 0
    _last_seen = (0, 0)

    @cached_property
    def _configuration(self) -> Manifest:
        return self._binary.configuration_for(self._snapshot)

    @cached_property
    def _profiles(self) -> list[str]:
        return profile_names(self._configuration)

    @cached_property
    def _lease(self) -> Manifest:
        """Each run has its own lease, which a late request of the previous scheduler cannot take."""
        return {
            "apiVersion": "coordination.k8s.io/v1",
            "kind": "Lease",
            "metadata": {"namespace": LEASE_NAMESPACE, "name": self._group.folder.name},
            "spec": {"holderIdentity": "kubestow", "leaseDurationSeconds": 86400},
        }

    def start(self, stack: ExitStack, folder: str | None) -> None:
        """See `Run`."""
        store, objects = self._store, self._objects
        names = {entry.manifest["spec"]["schedulerName"] for entry in objects.pending}
        if names and names.isdisjoint(self._profiles):
            raise Skipped(
                f"it has no profile {min(names)}, which the pending pods name; "
                f"to give them to {self._profiles[0]}, set --scheduler-name or the scheduler's schedulerName"
            )
        self._load_cluster()
        # A claim that names a pending pod needs that pod's uid.
        pending = {pod.name for pod in objects.queue}
        are_claims_late = any(pending.intersection(_pods_named_by(c.manifest)) for c in objects.claims)
        store.create([Entry(self._lease, is_required=True), *([] if are_claims_late else objects.claims)])
        on_free_port(partial(self._start_scheduler, stack, folder))
        store.create([*objects.pending, *objects.claims])
        self._read_pods()
        self._wait_for(self._has_all_pods, START_UP_SECONDS, "while filling its queue")
        if are_claims_late or any(pod.status.resource_claim_statuses for pod in objects.queue):
            time.sleep(_SETTLING_SECONDS)

    def _start_scheduler(self, stack: ExitStack, folder: str | None, port: int) -> None:
        """Start the scheduler, and wait until it has read the cluster."""
        store, group = self._store, self._group
        file = group.folder / "configuration.json"
        write_file(file, orjson.dumps(connected(self._configuration, store), default=str))
        gates, lease = self._binary.gates_for(self._snapshot), self._lease["metadata"]["name"]
        command = self._binary.command_for(store, port, file, gates, lease)
        environment = environment_for(store.admin_kubeconfig, group.folder)
        self._scheduler = group.start(command, cwd=folder, environment=environment)
        self._metrics = stack.enter_context(store.client(port).session())
        try:
            self._wait_for(lambda: self._metrics.has("/readyz"), START_UP_SECONDS, "while starting")
        except ProgramFailure as error:
            is_from_instance = self._binary.configuration is None and self._snapshot.configuration is not None
            if is_from_instance and "decoding" in str(error):
                raise Skipped(f"the scheduler refuses the instance's configuration: {error}") from None
            raise

    def _wait_for(self, condition: Callable[[], object], seconds: float, activity: str = "") -> None:
        self._group.wait_for(condition, self._scheduler, seconds, activity, interval=_POLL_SECONDS)

    def _unbound(self) -> list[Manifest]:
        """Return the pods that the scheduler has yet to bind."""
        specs = ((pod, pod["spec"]) for pod in self._pods)
        return [pod for pod, s in specs if "nodeName" not in s and s["schedulerName"] in self._profiles]

    def _has_all_pods(self) -> bool:
        queue = queue_state(self._metrics)
        return queue is not None and queue.ready + queue.parked >= len(self._unbound())

    def _reason(self, pod: Manifest) -> str:
        name = pod["spec"]["schedulerName"]
        return super()._reason(pod) if name in self._profiles else f"the scheduler has no profile {name}"

    def _bug_notes(self, pending: Collection[str]) -> list[str]:
        snapshot = self._snapshot
        keys = {
            f"{pod.namespace}/{name}"
            for pod in snapshot.pods
            if pod.key in pending
            for entries in (pod.spec.resource_claims, pod.status.resource_claim_statuses)
            for name in (entry.resource_claim_name for entry in entries)
        }
        claims = [claim.spec.devices for claim in snapshot.resource_claims if claim.key in keys]
        is_nominated = any(pod["status"].get("nominatedNodeName") for pod in self._unbound())
        has_pending_preemptor = is_nominated and self._n_ended > 0
        if not (claims or has_pending_preemptor):
            return []
        # A scheduler with its own version numbers is usually built for the server's release.
        version = built_version(self._metrics) or self._store.api.call("GET", "/version")["gitVersion"]
        given = BugInput(snapshot.resource_slices, snapshot.device_taint_rules, claims, has_pending_preemptor)
        return bug_notes(version, given)

    def schedule(self, timeout: float) -> float:
        """See `Run`."""
        self._store.api.call("DELETE", self._store.path_of(self._lease))
        start = self._changed_at = self._decided_at = time.monotonic()
        self._wait_for(self._is_quiet, timeout)
        return self._decided_at - start

    def _is_quiet(self) -> bool:
        """Look at the scheduler and the pods, and do what other components would do."""
        now, queue = time.monotonic(), queue_state(self._metrics)
        self._bind_volumes()
        if queue is None or (queue.ready and now - self._changed_at < 1):
            return False  # listing the pods would only slow it down
        self._note_progress(queue, now)
        unbound, victims = self._unbound(), stand_ins.leaving_pods(self._snapshot, self._pods)
        if not unbound and not victims:
            return True
        n_bound = sum("nodeName" in pod["spec"] for pod in self._pods)
        has_seen_all = (queue.added, queue.deleted) == (n_bound + self._n_ended, self._n_ended)
        is_parked = not queue.ready and queue.parked == len(unbound)
        n_tried = sum(map(was_tried, unbound))
        is_idle = is_parked and has_seen_all and n_tried >= queue.parked - queue.gated
        is_nominated = not victims and any(pod["status"].get("nominatedNodeName") for pod in unbound)
        # If it is not idle, a pod is retried for ever, or the metrics are another release's.
        patience = max_backoff_seconds(self._configuration) + _BINDING_SECONDS
        wait = _SETTLING_SECONDS if is_idle and not is_nominated else patience
        if not (is_parked or n_tried + queue.gated >= len(unbound)) or now - self._changed_at < wait:
            return False
        stand_ins.end_victims(self._store, self._snapshot, victims)
        self._n_ended += len(victims)
        return not victims

    def _note_progress(self, queue: QueueState, now: float) -> None:
        """Read the pods. A running cycle counts as progress however slow it is, and so do failed attempts."""
        if self._read_pods() or (queue.added, queue.deleted) != self._last_seen:
            self._last_seen, self._changed_at = (queue.added, queue.deleted), time.monotonic()
            self._fewest_ready, self._attempts_at_change = queue.ready, queue.attempts
            return
        n_unbound = len(self._unbound())
        is_in_cycle = queue.ready + queue.parked < n_unbound
        is_circling = queue.attempts - self._attempts_at_change >= _FUTILE_ATTEMPTS * n_unbound
        if queue.ready < self._fewest_ready or (is_in_cycle and not is_circling):
            self._fewest_ready, self._changed_at = min(queue.ready, self._fewest_ready), now


def _pods_named_by(claim: Manifest) -> list[str]:
    users = (claim.get("status") or {}).get("reservedFor") or ()
    return [each.get("name", "") for each in (*(claim["metadata"].get("ownerReferences") or ()), *users)]
