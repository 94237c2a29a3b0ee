"""Simulate the DaemonSet controller, which runs one pod on every eligible node.

A node is eligible if the template names no other node, its labels satisfy the template's nodeSelector and
required affinity, and its hard taints are tolerated. A running pod stays if only a NoSchedule taint was
added. Free capacity is ignored: the pod is created, and stays pending until it fits or can preempt. Each pod
is pinned by an affinity to its node's name, which replaces the template's terms.

Source: kubernetes pkg/controller/daemon/daemon_controller.go, util/daemonset_util.go.
"""

from typing import Final

from ..models.inputs.scenario import Put, Scenario
from ..models.kubernetes.controllers import DaemonSet
from ..models.kubernetes.meta import KubeObject
from ..models.kubernetes.node import Node
from ..models.kubernetes.pod import Pod
from ..models.lifecycle.daemon_sets import daemon_spec, daemons_on, eligibility
from ..models.lifecycle.daemons import target_node
from ..models.lifecycle.rollouts import daemon_set_pace
from .disruptions import Disruptions
from .owned_pods import OwnedPods, WorkloadKey
from .world import World

_KIND: Final = "DaemonSet"


class Daemons:
    """The DaemonSet controller.

    Parameters
    ----------
    world : World
    disruptions : Disruptions
        Used to delete pods.
    """

    def __init__(self, world: World, disruptions: Disruptions) -> None:
        self._world = world
        self._disruptions = disruptions
        self._owned_pods = OwnedPods(world, {_KIND: DaemonSet})
        self._pods_by_node: dict[tuple[WorkloadKey, str], dict[str, None]] = {}
        self._dirty_sets: dict[WorkloadKey, None] = {}
        self._rolling: dict[str, None] = {}  # the sets that may have outdated pods
        self._dirty_nodes: dict[str, None] = {}
        world.listeners.add(self._changed, "Pod", owned=True)  # only pods that have an owner
        world.listeners.add(self._changed, "DaemonSet")
        # Node changes are ignored until there is a DaemonSet.
        self._node_subscription = world.listeners.add(
            self._changed, "Node", asleep=not _has_daemon_sets(world.scenario)
        )

    def of(self, node: Node) -> list[Pod]:
        """Return the pods that the current DaemonSets would put on a node, one each."""
        sets = self._world.objects.all(DaemonSet)
        return [
            self._world.factory.with_admission_changes(pod)
            for pod in daemons_on(node, sets, self._world.gates)
        ]

    # -- work queue ------------------------------------------------------------

    def _changed(self, old: KubeObject | None, new: KubeObject | None) -> None:
        """Record the DaemonSets and nodes that a change affects, and schedule their reconciliation."""
        item = new if new is not None else old
        if isinstance(item, Pod):
            self._pod_changed(item, old, new)
        elif isinstance(item, DaemonSet):
            self._world.listeners.wake(self._node_subscription)
            if new is None:
                self._owned_pods.deleted(item)
            elif isinstance(old, DaemonSet):
                self._owned_pods.edited(old, item)
                self._rolling[item.key] = None
            self._dirty_sets[item.kind, item.key] = None
            self._world.agenda.once(self._run)
        elif isinstance(item, Node):
            self._dirty_nodes[item.name] = None
            self._world.agenda.once(self._run)

    def _pod_changed(self, pod: Pod, old: KubeObject | None, new: KubeObject | None) -> None:
        """If the pod belongs to a DaemonSet, record its change and have its node reconciled."""
        is_update = old is not None and new is not None
        if is_update and not (pod.is_terminal or self._rolling):
            return  # it still counts as its node's pod, so there is nothing to create or delete
        set_key = self._owned_pods.parent(pod)
        if set_key is None:
            return
        self._owned_pods.record_change(set_key, old, new)
        node = target_node(pod)
        pod_keys = self._pods_by_node.setdefault((set_key, node), {})
        if new is not None:
            pod_keys[pod.key] = None
        else:
            pod_keys.pop(pod.key, None)
        self._dirty_nodes[node] = None
        if self._daemon_set(set_key) is None:  # the pod may be an orphan
            self._dirty_sets[set_key] = None
        self._world.agenda.once(self._run)

    def _daemon_set(self, set_key: WorkloadKey) -> DaemonSet | None:
        _kind, key = set_key
        return self._world.objects.get(DaemonSet, key)

    def _run(self) -> None:
        """Reconcile the changed DaemonSets on all nodes, and all DaemonSets on the changed nodes."""
        sets, self._dirty_sets = self._dirty_sets, {}
        nodes, self._dirty_nodes = self._dirty_nodes, {}
        world = self._world
        for key in sets:
            item = self._daemon_set(key)
            if item is None:
                for pod in self._owned_pods.orphans(key):
                    self._disruptions.delete(pod)
            else:
                for node in world.objects.all(Node):
                    self._reconcile(item, node)
        for item in world.objects.all(DaemonSet):
            for name in nodes:
                current_node = world.node(name)
                if current_node is not None:
                    self._reconcile(item, current_node)
                else:
                    self._delete_unbound(item, name)
            if item.key in self._rolling:
                self._roll_out(item)

    def _roll_out(self, item: DaemonSet) -> None:
        """Replace as many outdated pods as the set's pace allows. Unready ones do not have to wait."""
        owned, pods = self._owned_pods, self._owned_pods.pods(item)
        outdated = {target_node(pod): pod for pod in pods if owned.is_due(item, pod)}
        updated = {target_node(pod): pod for pod in pods if not owned.is_due(item, pod)}
        if not outdated:
            del self._rolling[item.key]
        limit, surges = daemon_set_pace(item, len(outdated | updated))
        waiting = len({target_node(pod) for pod in pods if not owned.is_ready(pod)})
        for name, pod in outdated.items():
            if not owned.is_ready(pod) or (name in updated and owned.is_ready(updated[name])):
                self._disruptions.delete(pod)
            elif name not in updated and waiting < limit and (node := self._world.node(name)):
                waiting += 1
                if surges:
                    self._create(item, node)
                else:
                    self._disruptions.delete(pod)

    # -- one set on one node ------------------------------------------------------------

    def _pods(self, item: DaemonSet, node: str) -> list[Pod]:
        """Return a set's pods on a node, or meant for it."""
        pod_keys = self._pods_by_node.get(((item.kind, item.key), node), {})
        return [pod for pod in self._owned_pods.pods(item, pod_keys) if not pod.is_terminal]

    def _reconcile(self, item: DaemonSet, node: Node) -> None:
        """Create a set's missing pod on a node, or delete the pods that should not be there."""
        should_schedule, should_keep = eligibility(item, node, self._world.gates)
        pods = self._pods(item, node.name)
        if should_schedule and not pods:
            self._create(item, node)
        if should_keep:  # a rollout removes the outdated ones
            pods = [pod for pod in pods if not self._owned_pods.is_due(item, pod)]
        # If there are several, keep one, preferably a bound pod that is not terminating.
        best_first = sorted(pods, key=lambda pod: (not pod.spec.node_name, pod.is_terminating))
        for pod in best_first[1:] if should_keep else best_first:
            self._disruptions.delete(pod)

    def _create(self, item: DaemonSet, node: Node) -> None:
        spec = daemon_spec(item, node)
        update = {"affinity": spec.affinity, "tolerations": spec.tolerations}
        self._owned_pods.create(item, item.spec.template, self._owned_pods.next_name(item), spec=update)

    def _delete_unbound(self, item: DaemonSet, node: str) -> None:
        """Delete the pending pods of a removed node; its bound pods are deleted with the node."""
        for pod in self._pods(item, node):
            if not pod.spec.node_name:
                self._disruptions.delete(pod)


def _has_daemon_sets(scenario: Scenario) -> bool:
    """Whether a scenario has DaemonSets, or will have some."""
    puts = (event.action.objects for event in scenario.events if isinstance(event.action, Put))
    added = (item for objects in puts for item in objects)
    return bool(scenario.snapshot.daemon_sets) or any(isinstance(item, DaemonSet) for item in added)
