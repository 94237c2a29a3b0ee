"""Put new workloads that name no queue in their namespace's LocalQueue `default`, as Kueue's webhooks do.

Source: kubernetes-sigs/kueue pkg/controller/jobframework/defaults.go.
"""

from dataclasses import replace
from functools import cached_property
from typing import Final

from ...models.kubernetes import kueue_keys
from ...models.kubernetes.controllers import Deployment, Job, StatefulSet
from ...models.kubernetes.custom_workloads import CustomWorkload
from ...models.kubernetes.kueue_queues import LocalQueue
from ...models.kubernetes.meta import KubeObject
from ...models.kubernetes.pod import Pod
from ...models.lifecycle.owners import Owners, owner_key, with_metadata
from ...models.snapshot import Snapshot
from .translation import annotation_or_label

_UNMANAGED_NAMESPACES: Final = ("kube-system", "kueue-system")


class DefaultQueues:
    """The default LocalQueues of a snapshot."""

    def __init__(self, snapshot: Snapshot) -> None:
        self._snapshot = snapshot
        self._namespaces = {
            item.namespace
            for item in snapshot.custom_resources
            if isinstance(item, LocalQueue) and item.name == kueue_keys.DEFAULT_QUEUE
        }.difference(_UNMANAGED_NAMESPACES)

    def applied(self) -> Snapshot:
        """Return the snapshot with a queue label on each new workload that gets one."""
        snapshot = self._snapshot
        if not self._namespaces:
            return snapshot
        return replace(
            snapshot,
            pods=tuple(map(self.queued, snapshot.pods)),
            jobs=tuple(map(self.queued, snapshot.jobs)),
            deployments=tuple(map(self.queued, snapshot.deployments)),
            stateful_sets=tuple(map(self.queued, snapshot.stateful_sets)),
            custom_resources=tuple(map(self.queued, snapshot.custom_resources)),
        )

    def queued[Object: KubeObject](self, item: Object) -> Object:
        """Label an object if it is a workload that was never submitted; others have passed the webhook."""
        meta = item.metadata
        if item.namespace not in self._namespaces or meta.uid or meta.controller:
            return item
        is_workload = isinstance(item, Pod | Job | Deployment | StatefulSet | CustomWorkload)
        return self.labelled(item) if is_workload and (item.kind, item.key) not in self._running else item

    def labelled[Object: KubeObject](self, item: Object) -> Object:
        """Label an object with its namespace's default queue, unless it names a queue."""
        if item.namespace not in self._namespaces or annotation_or_label(item, kueue_keys.QUEUE):
            return item
        labels = item.metadata.labels | {kueue_keys.QUEUE: kueue_keys.DEFAULT_QUEUE}
        return with_metadata(item, labels=labels)

    @cached_property
    def _running(self) -> set[tuple[str, str]]:
        """The kinds and keys of the running pods and their controllers."""
        owners = Owners(self._snapshot)
        pods = (pod for pod in self._snapshot.pods if pod.spec.node_name)
        objects = (item for pod in pods for item in (pod, owners.of(pod)) if item)
        return {key for item in objects for key in ((item.kind, item.key), owner_key(item))}
