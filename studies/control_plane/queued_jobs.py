"""Let a program admit a round's Kueue Workloads: prepare their objects, and read the cluster afterwards."""

from __future__ import annotations

import time
from contextlib import suppress
from dataclasses import replace
from datetime import UTC, datetime, timedelta
from typing import TYPE_CHECKING, Final

from ...instances.dump import plural_of
from ...instances.inputs.later_pods import later_pods
from ...instances.inputs.placements import observed_placements
from ...instances.manifests import snapshot_of
from ...instances.written import identity_of
from ...models.kubernetes.kinds import find_kind
from ...models.kubernetes.kueue import GROUP, KueueWorkload
from ...models.kubernetes.meta import KubeObject
from ...models.kubernetes.queueing import UNQUEUED
from .client import Refused
from .manifests import Skipped
from .round_objects import DEFINITION
from .stand_ins import key_of

if TYPE_CHECKING:
    from collections.abc import Iterator

    from ...models.inputs.placements import Placements
    from ...models.snapshot import Snapshot
    from .client import Manifest
    from .round_objects import RoundObjects
    from .store import Store

_MAX_AGES: Final = 30
"""The most distinct ages that Workloads get. Timestamps have whole seconds, so each costs a second."""
_DUMPED_KINDS: Final = ("Node", "PriorityClass", "Job", "Topology", "ResourceFlavor")
"""With pods and Workloads, these show which job has which nodes."""


class QueuedJobs:
    """The Workloads of one run."""

    def __init__(self, store: Store, snapshot: Snapshot, objects: RoundObjects) -> None:
        self._store, self._snapshot, self._objects = store, snapshot, objects
        self._version = ""
        self._workloads: list[Manifest] = []

    def missing_definitions(self) -> Iterator[Manifest]:
        """Yield a definition without a schema for each of Kueue's kinds that lacks one."""
        versions: dict[str, set[str]] = {}
        for entry in (*self._objects.cluster, *self._objects.workloads):
            group, _, version = entry.manifest["apiVersion"].rpartition("/")
            if group == GROUP:
                for kind in (entry.manifest["kind"], "Workload"):
                    versions.setdefault(kind, set()).add(version)
        defined = {identity_of(each)[3] for each in self._objects.definitions}
        for kind, names in versions.items():
            if f"{plural_of(kind)}.{GROUP}" not in defined:
                yield _definition(kind, sorted(names))

    def create_workloads(self) -> None:
        """Create the Workloads after their owners, so that they keep their order of age."""
        ages = {
            item.key: item.metadata.creation_timestamp or self._snapshot.now
            for item in self._snapshot.custom_resources
            if isinstance(item, KueueWorkload)
        }
        ranks = {age: rank for rank, age in enumerate(sorted(set(ages.values())))}
        if len(ranks) > _MAX_AGES:
            self._objects.notes.append(f"the Workloads' {len(ranks)} ages are merged into {_MAX_AGES}")
        step_of = {key: ranks[age] * _MAX_AGES // len(ranks) for key, age in ages.items()}
        last_step, delay = 0, datetime.now(UTC).replace(microsecond=0) - self._snapshot.now
        for entry in sorted(self._objects.workloads, key=lambda each: step_of.get(key_of(each.manifest), 0)):
            if (step := step_of.get(key_of(entry.manifest), 0)) != last_step:
                time.sleep(1 - time.time() % 1)
                last_step = step
            self._add_template_defaults(entry.manifest)
            _postpone_conditions(entry.manifest, delay)
            admission = (entry.manifest.get("status") or {}).pop("admission", None)
            self._store.create([entry])
            if admission:
                self._admit(entry.manifest, admission)

    def _admit(self, workload: Manifest, admission: Manifest) -> None:
        """Write an admission under Kueue's field manager, which could not withdraw that of another."""
        body = {key: workload[key] for key in ("apiVersion", "kind")}
        body |= {"metadata": {"name": workload["metadata"]["name"]}, "status": {"admission": admission}}
        path = self._store.path_of(workload)
        path += "/status" if self._store.api.has(f"{path}/status") else ""
        try:
            self._store.api.call("PATCH", f"{path}?fieldManager=kueue-admission", body, "apply")
        except Refused as error:
            raise Skipped(
                f"the server refuses the admission of Workload {key_of(workload)}: {error}"
            ) from None

    def _add_template_defaults(self, workload: Manifest) -> None:
        """Complete trimmed templates as the server does a Job's. Kueue replaces a Workload that differs."""
        if not any(owner.get("kind") == "Job" for owner in workload["metadata"].get("ownerReferences") or ()):
            return
        path = self._store.collection("v1", "PodTemplate", "default") + "?dryRun=All"
        for pod_set in workload["spec"]["podSets"]:
            body = {"metadata": {"name": "defaults"}, "template": pod_set["template"]}
            with suppress(Refused):
                pod_set["template"]["spec"] = self._store.api.call("POST", path, body)["template"]["spec"]

    def read(self) -> object:
        """List the Workloads, and return a value that changes with each admission and eviction."""
        api = self._store.api
        if not self._version and api.has(f"/apis/{GROUP}"):
            self._version = api.call("GET", f"/apis/{GROUP}")["preferredVersion"]["groupVersion"]
        if self._version:
            with suppress(Refused):  # the program may be replacing their definition
                self._workloads = api.call("GET", f"/apis/{self._version}/workloads")["items"]
        return [(key_of(item), item.get("status", {}).get("admission")) for item in self._workloads]

    def placements(self, of_pods: Placements, pods: list[Manifest]) -> Placements:
        """Score the cluster as a later dump. `of_pods` has the decisions on the instance's own pods."""
        loaded = (
            entry.manifest for entry in self._objects.cluster if entry.manifest["kind"] in _DUMPED_KINDS
        )
        after = snapshot_of([*loaded, *self._workloads, *pods], name=of_pods.source)
        observed = observed_placements(self._snapshot, after)
        reasons = {
            key: of_pods.reasons.get(pod.key) or (pod.spec.queueing or UNQUEUED).status
            for key, pod in later_pods(self._snapshot, after).items()
            if key not in observed.nodes
        }
        return replace(
            observed,
            nodes={key: node for key, node in of_pods.nodes.items() if key in observed.nodes}
            | dict(observed.nodes),
            allocations=of_pods.allocations,
            notes=(*of_pods.notes, *observed.notes),
            reasons={key: reason for key, reason in reasons.items() if reason},
            log=of_pods.log,
        )


def _postpone_conditions(workload: Manifest, delay: timedelta) -> None:
    """Keep the age that conditions had in the dump, so that no timeout has run out since."""
    for condition in (workload.get("status") or {}).get("conditions") or ():
        with suppress(KeyError, TypeError, ValueError, OverflowError):
            moment = datetime.fromisoformat(condition["lastTransitionTime"]) + delay
            condition["lastTransitionTime"] = moment.isoformat()


def _definition(kind: str, versions: list[str]) -> Manifest:
    model = find_kind(kind, f"{GROUP}/{versions[0]}")
    schema = {"openAPIV3Schema": {"type": "object", "x-kubernetes-preserve-unknown-fields": True}}
    common = {"served": True, "schema": schema, "subresources": {"status": {}}}
    return {
        "apiVersion": "apiextensions.k8s.io/v1",
        "kind": DEFINITION,
        "metadata": {"name": f"{plural_of(kind)}.{GROUP}"},
        "spec": {
            "group": GROUP,
            "names": {"kind": kind, "plural": plural_of(kind)},
            "scope": "Namespaced"
            if model and issubclass(model, KubeObject) and model.namespaced
            else "Cluster",
            "versions": [{"name": name, "storage": name == versions[-1], **common} for name in versions],
        },
    }
