"""`PodBuilder`, which builds a Pod with chained method calls."""

from __future__ import annotations

from copy import deepcopy
from dataclasses import dataclass, replace
from typing import TYPE_CHECKING, Any

from ...models.errors import KubestowError
from ...models.kubernetes.kinds import KINDS
from ...models.kubernetes.pod import Pod
from ..arguments import require_integer
from .making import build_object
from .placement import PlacementBuilder, fill_default_selectors
from .values import Document, ago

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Iterator

    from .placement import Labels


@dataclass(frozen=True, kw_only=True)
class PodBuilder(PlacementBuilder):
    """An immutable builder of a Pod."""

    copies: int = 0  # set by `times`; 0 builds one pod whose name has no index

    def _spec(self, **fields: Any) -> PodBuilder:
        return self.changed(lambda d: d["spec"].update(fields))

    def _container(self, change: Callable[[Document], object]) -> PodBuilder:
        return self.changed(lambda d: change(d["spec"]["containers"][0]))

    # -- metadata --

    def named(self, name: str) -> PodBuilder:
        """Set the name."""
        return self.changed(lambda d: d["metadata"].update(name=name))

    def label(self, labels: Labels = (), /, **more: str) -> PodBuilder:
        """Add labels."""
        return self.changed(lambda d: d["metadata"]["labels"].update({**dict(labels), **more}))

    def times(self, copies: int) -> PodBuilder:
        """Set the number of copies, named `name-0`, `name-1` and so on."""
        require_integer("times", copies, 1)
        return replace(self, copies=copies)

    def owned(self, owner: str = "ReplicaSet/web") -> PodBuilder:
        """Set the controller, as `KIND/NAME`."""
        kind, slash, name = owner.partition("/")
        if not slash:
            raise KubestowError(f"owner: must be KIND/NAME, such as ReplicaSet/web, not {owner!r}")
        api_version = KINDS[kind].model_fields["api_version"].default if kind in KINDS else "apps/v1"
        reference = {"apiVersion": api_version, "kind": kind, "name": name, "controller": True}
        return self.changed(lambda d: d["metadata"].update(ownerReferences=[reference]))

    def annotate(self, name: str, text: str) -> PodBuilder:
        """Add an annotation."""
        return self.changed(lambda d: d["metadata"].setdefault("annotations", {}).update({name: text}))

    # -- containers --

    def req(self, resources: Labels = (), /, **more: str) -> PodBuilder:
        """Request resources: ``req(cpu="1", memory="2Gi")``, ``req({"example.com/gpu": "1"})``."""
        requests = {**dict(resources), **more}
        return self._container(
            lambda c: c.setdefault("resources", {}).setdefault("requests", {}).update(requests)
        )

    def image(self, name: str) -> PodBuilder:
        """Set the container image."""
        return self._container(lambda c: c.update(image=name))

    def host_port(self, port: int, *, protocol: str = "TCP", ip: str | None = None) -> PodBuilder:
        """Add a host port."""
        entry = {"containerPort": port, "hostPort": port, "protocol": protocol, "hostIP": ip}
        return self._container(lambda c: c.setdefault("ports", []).append(entry))

    # -- volumes --

    def claim(self, *names: str) -> PodBuilder:
        """Use claims by name."""
        return self._volumes({"persistentVolumeClaim": {"claimName": name}} for name in names)

    def ephemeral(self, name: str) -> PodBuilder:
        """Add a generic ephemeral volume, whose claim is named `<pod>-<name>`."""
        return self._volumes([{"name": name, "ephemeral": {"volumeClaimTemplate": {"spec": {}}}}])

    def disk(self, name: str, *, read_only: bool = False) -> PodBuilder:
        """Add a GCE persistent disk."""
        return self._volumes([{"gcePersistentDisk": {"pdName": name, "readOnly": read_only}}])

    def volume(self, **source: Any) -> PodBuilder:
        """Add a volume from its manifest."""
        return self._volumes([source])

    def _volumes(self, sources: Iterable[Document]) -> PodBuilder:
        def add(doc: Document) -> None:
            volumes = doc["spec"].setdefault("volumes", [])
            for source in sources:
                volumes.append({"name": f"v{len(volumes)}"} | source)

        return self.changed(add)

    # -- priority and groups --

    def priority(self, value: int) -> PodBuilder:
        """Set the priority."""
        return self._spec(priority=value)

    def of_class(self, name: str) -> PodBuilder:
        """Set the PriorityClass (see `priority_class`)."""
        return self._spec(priorityClassName=name)

    def never(self) -> PodBuilder:
        """Set preemptionPolicy Never."""
        return self._spec(preemptionPolicy="Never")

    def guard(self, value: int) -> PodBuilder:
        """Set allowDisruptionByPriorityGreaterThanOrEqual (KEP-4664)."""
        return self._spec(allowDisruptionByPriorityGreaterThanOrEqual=value)

    def scheduler(self, name: str) -> PodBuilder:
        """Set `schedulerName`."""
        return self._spec(schedulerName=name)

    def member(self, group: str) -> PodBuilder:
        """Join a PodGroup."""
        return self._spec(schedulingGroup={"podGroupName": group})

    def replica(self, workload: str, group: str, replica: str = "") -> PodBuilder:
        """Join a pod group replica of a v1alpha1 Workload."""
        return self._spec(workloadRef={"name": workload, "podGroup": group, "podGroupReplicaKey": replica})

    def gated(self, name: str = "example.com/wait") -> PodBuilder:
        """Add a scheduling gate."""
        return self.changed(lambda d: d["spec"].setdefault("schedulingGates", []).append({"name": name}))

    # -- status --

    def on(self, name: str) -> PodBuilder:
        """Bind the pod to a node."""

        def run(doc: Document) -> None:
            doc["spec"]["nodeName"] = name
            doc["status"]["phase"] = "Running"

        return self.changed(run)

    def started(self, minutes: float) -> PodBuilder:
        """Set the start time, in minutes before the round."""
        return self.changed(lambda d: d["status"].update(startTime=ago(minutes)))

    def created(self, minutes: float) -> PodBuilder:
        """Set the creation time, in minutes before the round."""
        return self.changed(lambda d: d["metadata"].update(creationTimestamp=ago(minutes)))

    def terminating(self, *, minutes_ago: int = 0) -> PodBuilder:
        """Mark the pod as terminating, with a grace period that ended some minutes before the round."""
        return self.changed(lambda d: d["metadata"].update(deletionTimestamp=ago(minutes_ago)))

    def nominated(self, name: str) -> PodBuilder:
        """Set the nominated node."""
        return self.changed(lambda d: d["status"].update(nominatedNodeName=name))

    def condition(
        self, kind: str, status: str, *, reason: str | None = None, minutes: float = 5
    ) -> PodBuilder:
        """Add a condition with its age in minutes."""
        entry = {"type": kind, "status": status, "reason": reason, "lastTransitionTime": ago(minutes)}
        return self.changed(lambda d: d["status"].setdefault("conditions", []).append(entry))

    def unschedulable(self, minutes: float = 5) -> PodBuilder:
        """Mark the pod unschedulable, which meets the fallback criterion PreemptionFailed (KEP-3990)."""
        return self.condition("PodScheduled", "False", reason="Unschedulable", minutes=minutes)

    # -- building --

    def build(self) -> Pod:
        """Build the one pod."""
        doc = deepcopy(self.doc)
        # A spread or affinity rule that was given no selector matches the pod's own labels.
        own_labels = {"matchLabels": dict(doc["metadata"]["labels"])}
        fill_default_selectors(doc["spec"], own_labels)
        return build_object(Pod, doc)

    def build_all(self) -> Iterator[Pod]:
        """Build all the copies."""
        if not self.copies:
            yield self.build()
        name = self.doc["metadata"]["name"]
        yield from (self.named(f"{name}-{k}").build() for k in range(self.copies))


def pod(name: str, *, namespace: str = "default") -> PodBuilder:
    """Return a pod builder without resource requests."""
    return PodBuilder(
        doc={
            "metadata": {"name": name, "namespace": namespace, "labels": {}},
            "spec": {"containers": [{"name": "main"}]},
            "status": {},
        }
    )
