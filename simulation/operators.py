"""Simulate the controllers that are not built in, or not in the input, from the table of kinds.

As in the planners, a deleted pod is replaced by a copy, and the pods that restart with it are deleted too.
"""

from collections import defaultdict
from typing import TYPE_CHECKING

from ..models.kubernetes.kinds import qualified_kind
from ..models.kubernetes.meta import KubeObject, ObjectMeta
from ..models.kubernetes.pod import Pod
from ..models.lifecycle.daemons import belongs_to_node
from ..models.lifecycle.owners import owner_key
from ..models.lifecycle.restarts import restart_scope, restarts_among
from .agenda import LATE
from .disruptions import Disruptions, is_deletion
from .owned_pods import OwnedPods, WorkloadKey, template_of
from .world import World

if TYPE_CHECKING:
    from ..models.kubernetes.custom import CustomResource


class Operators:
    """Replaces and restarts pods. `resources` has the current custom resources, by kind and key."""

    def __init__(self, world: World, disruptions: Disruptions, owned: OwnedPods) -> None:
        self._world = world
        self._disruptions = disruptions
        self._owned = owned
        self.resources: dict[tuple[str, str], CustomResource] = {
            (qualified_kind(item), item.key): item for item in world.scenario.snapshot.custom_resources
        }
        self.ended: set[WorkloadKey] = set()  # workloads that were deleted or have failed
        self._pods_by_scope: dict[str, dict[str, Pod]] = defaultdict(dict)
        self._restarting: set[str] = set()

    def pod_changed(self, old: Pod | None, new: Pod | None) -> None:
        """Handle the change of a pod that has an owner."""
        owners = self._world.owners
        if old is not None:
            if is_deletion(old, new):
                self._restart_others(old)
            self._pods_by_scope.get(restart_scope(owners, old), {}).pop(old.key, None)
            vacates_place = new is None or not (new.is_terminal or owners.holds_place(new))
            if vacates_place and owners.holds_place(old) and owners.of(old) is None:
                self._world.agenda.after(0, self._replace, LATE, old)
        if new is not None and (scope := restart_scope(owners, new)):
            self._pods_by_scope[scope][new.key] = new

    def _restart_others(self, pod: Pod) -> None:
        """Delete the pods that go with a deleted one."""
        world, scopes = self._world, self._pods_by_scope
        peers = {**scopes.get(restart_scope(world.owners, pod), {}), **scopes.get(pod.key, {})}
        if not peers or pod.key in self._restarting:
            self._restarting.discard(pod.key)
            return
        restarts = restarts_among((peers | {pod.key: pod}).values(), world.owners, self.resources.values())
        if pod.key in restarts.ends_job:
            self.ended.add(owner_key(pod))
        for key in peers if pod.key in restarts.ends_job else restarts.restarted_with.get(pod.key, ()):
            if key != pod.key:
                self._restarting.add(key)
                world.agenda.after(0, self._disruptions.delete, LATE, peers[key])

    def _replace(self, pod: Pod) -> None:
        """Create a copy of a pod. A controller that waits for its end reuses its name."""
        world, reference = self._world, pod.metadata.controller
        row = world.owners.kinds.controller_row(pod)
        if reference is None or belongs_to_node(pod) or row.stops_with_node or owner_key(pod) in self.ended:
            return
        meta = ObjectMeta(name=reference.name, namespace=pod.namespace, uid=reference.uid)
        owner = KubeObject(api_version=reference.api_version, kind=reference.kind, metadata=meta)
        name = pod.name if row.replaces == "after-termination" else self._owned.next_name(owner)
        if world.pod(f"{pod.namespace}/{name}") is None and not self._owned.create(
            owner, template_of(pod), name
        ):
            world.agenda.after(world.delays.retry, self._replace, LATE, pod)
