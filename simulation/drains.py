"""Draining a node: cordon it, then evict its pods, retrying if a budget refuses.

Source: kubectl drain.
"""

from ..framework.events.changes import identity
from ..models.lifecycle.daemons import belongs_to_node
from ..models.lifecycle.node_factory import cordoned
from .agenda import NORMAL
from .disruptions import Disruptions, EvictionResponse
from .world import World


class Drains:
    """Drains under way.

    Parameters
    ----------
    world : World
    disruptions : Disruptions
    """

    def __init__(self, world: World, disruptions: Disruptions) -> None:
        self._world = world
        self._disruptions = disruptions

    def cordon(self, name: str, *, on: bool) -> None:
        """Make a node unschedulable, or schedulable again."""
        node = self._world.node(name)
        if node is None:
            self._world.record.write("Skipped", what=f"cordon {name}: there is no such node")
        elif node.spec.unschedulable != on:
            self._world.change(node, cordoned(node, on=on))

    def drain(self, name: str) -> None:
        """Cordon a node and start to evict its pods; DaemonSet and static pods stay."""
        self.cordon(name, on=True)
        for pod in list(self._world.objects.pods_on(name).values()):
            if not belongs_to_node(pod):
                self._evict(pod.key, identity(pod), name)

    def _evict(self, key: str, uid: str, name: str) -> None:
        pod, node = self._world.pod(key, uid), self._world.node(name)
        if pod is None or pod.is_terminating or node is None or not node.spec.unschedulable:
            return
        response = self._disruptions.evict(pod)
        if response is EvictionResponse.OK:
            self._world.record.evictions += 1
            self._world.record.write("PodEvicted", pod=key, node=name, by="drain", violates=False)
        else:
            self._world.record.write("EvictionRefused", pod=key, by="drain", code=response.value)
            self._world.agenda.after(self._world.delays.retry, self._evict, NORMAL, key, uid, name)
