"""The Reserve extension point for users' plugins, with the status Pending (KEP-4247).

Source: kube-scheduler 1.34.1 framework/runtime/framework.go (RunReservePluginsReserve).
"""

from __future__ import annotations

from abc import ABC, abstractmethod
from typing import TYPE_CHECKING, ClassVar, Final

from ..framework.definitions.status import Code, Status
from ..framework.queue.clock import SECOND
from ..models.errors import ExtensionError
from ..models.lifecycle.owners import with_metadata
from ..models.scoped import ScopedDict

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence
    from datetime import datetime

    from ..models.kubernetes.meta import KubeObject
    from ..models.kubernetes.node import Node
    from ..models.kubernetes.pod import Pod
    from .world import World


class ReservePlugin(ABC):
    """A plugin that is asked before each binding. An instance lasts for one run, so it may keep state."""

    name: ClassVar[str]

    def __init__(self, world: World) -> None:
        self._world = world

    @abstractmethod
    def reserve(self, pod: Pod, node: Node) -> Status | None:
        """Return None to let the pod bind, or a `Status` to requeue it.

        After `Code.PENDING`, an event that the plugin's hints accept retries the pod without a backoff.
        """

    def unreserve(self, pod: Pod, node: Node) -> None:  # noqa: B027 (optional)
        """Undo `reserve` after any plugin refused the pod, or another member of its group."""

    @property
    def now(self) -> datetime:
        """The simulated time."""
        return self._world.now

    def annotate(self, item: KubeObject, annotations: Mapping[str, str], after: float = 0) -> None:
        """Add annotations to an object `after` some seconds, as an external component would."""
        world, added = self._world, dict(annotations)
        if after < 0:
            raise ValueError("`after` must not be negative")

        def update() -> None:
            old = world.objects.get(type(item), item.key)
            if old is not None and old.metadata.uid == item.metadata.uid:
                world.change(old, with_metadata(old, annotations={**old.metadata.annotations, **added}))

        world.agenda.after(round(after * SECOND), update)


RESERVE_PLUGINS: Final[ScopedDict[type[ReservePlugin]]] = ScopedDict()
"""The plugins of `kubestow.reserve_plugin`, in the order in which they are called."""


class Reservations:
    """Calls the users' Reserve plugins in one simulation."""

    def __init__(self, world: World) -> None:
        self._world = world
        self._plugins = [plugin(world) for plugin in RESERVE_PLUGINS.values()]

    def refusals(self, bindings: Sequence[tuple[str, str]]) -> dict[str, Status]:
        """Reserve a node for each of some pods that bind together; return the refusals by pod.

        If there are any, all of the pods are unreserved.
        """
        if not self._plugins:
            return {}
        objects = ((self._world.pod(key), self._world.node(name)) for key, name in bindings)
        targets = [(pod, node) for pod, node in objects if pod is not None and node is not None]
        refusals = {pod.key: status for pod, node in targets if (status := self._reserve(pod, node))}
        for pod, node in reversed(targets) if refusals else ():
            for plugin in reversed(self._enabled_for(pod)):
                plugin.unreserve(pod, node)
        return refusals

    def _reserve(self, pod: Pod, node: Node) -> Status | None:
        for plugin in self._enabled_for(pod):
            status = plugin.reserve(pod, node)
            if not isinstance(status, Status | None):
                raise ExtensionError(f"reserve plugin {plugin.name}: reserve must return a Status or None")
            if status is not None and status.code not in (Code.SUCCESS, Code.SKIP):
                return Status(status.code, plugin.name, status.reasons)
        return None

    def _enabled_for(self, pod: Pod) -> list[ReservePlugin]:
        configured = self._world.index.profiles[pod.spec.scheduler_name].configured.plugins
        return [plugin for plugin in self._plugins if configured.runs(plugin.name, configured.reserve)]
