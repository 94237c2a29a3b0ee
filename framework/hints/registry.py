"""The registry of queueing hints, and the map from each event to the plugins that registered it.

Source: kube-scheduler 1.34.1 scheduler.go (buildQueueingHintMap).
"""

from collections.abc import Mapping, Sequence
from typing import Final

from ...models.kubernetes.features import FeatureGates
from ...models.scoped import ScopedDict
from ..definitions.default_plugins import PLUGINS
from ..definitions.profile import Profile
from ..definitions.registry import PluginEntry, by_name, check_matches
from ..events.events import ANY_EVENT, NODE_TAINT, Action, ClusterEvent, Resource, matches
from ..events.objects import ObjectStore
from .base import HintPlugin, Registration
from .default_preemption import DefaultPreemption
from .dynamic_resources import DynamicResources
from .gang_scheduling import GangScheduling
from .inter_pod_affinity import InterPodAffinity
from .node_affinity import NodeAffinity
from .node_declared_features import NodeDeclaredFeatures
from .node_name import NodeName
from .node_ports import NodePorts
from .node_resources_fit import NodeResourcesFit
from .node_unschedulable import NodeUnschedulable
from .node_volume_limits import NodeVolumeLimits
from .scheduling_gates import SchedulingGates
from .spread_fallback import FallbackSpread
from .taint_toleration import TaintToleration
from .topology_placement import TopologyPlacement
from .volume_binding import VolumeBinding
from .volume_restrictions import VolumeRestrictions
from .volume_zone import VolumeZone

HINT_PLUGINS: Final[dict[str, type[HintPlugin]]] = by_name(
    "HINT_PLUGINS",
    (
        SchedulingGates,
        NodeUnschedulable,
        NodeName,
        TaintToleration,
        NodeAffinity,
        NodePorts,
        NodeResourcesFit,
        VolumeRestrictions,
        NodeVolumeLimits,
        VolumeBinding,
        VolumeZone,
        FallbackSpread,
        InterPodAffinity,
        DynamicResources,
        DefaultPreemption,
        NodeDeclaredFeatures,
    ),
)
"""The in-tree plugins that register events, in the order of the default profile."""


GROUP_HINTS: Final[dict[str, type[HintPlugin]]] = by_name("GROUP_HINTS", (GangScheduling,))
"""Pod group plugins, which every profile has if GenericWorkload and the plugin's own gate are on.

TopologyPlacementGenerator registers no events, so every event requeues the pods it rejects.
"""

CUSTOM_HINTS: Final[ScopedDict[type[HintPlugin]]] = ScopedDict()
"""The hints of users' constraints and placement plugins."""


def check_hints(plugins: Mapping[str, PluginEntry], hints: Mapping[str, type[HintPlugin]]) -> None:
    """Check that exactly the plugins whose entries declare hints have them.

    Raises
    ------
    RegistryError
        If a plugin's registration is incomplete.
    """
    check_matches("HINT_PLUGINS", hints, (e.name for e in plugins.values() if e.hints), "has hints=True")


check_hints(PLUGINS, HINT_PLUGINS)


def registrations(plugin: HintPlugin, *, hints: bool = True) -> tuple[Registration, ...]:
    """Return a plugin's registered events, including those that the scheduler adds.

    Parameters
    ----------
    plugin : HintPlugin
    hints : bool
        The gate SchedulerQueueingHints. If it is off, no function is called, and a plugin registered for
        added nodes is also registered for label and taint changes, because the node pre-check may have
        filtered out the addition.
    """
    declared = plugin.events_to_register()
    waits_for_nodes = any(_is_node_event(item, Action.ADD) for item in declared)
    if not hints:
        return tuple(
            Registration(_widened(item.event) if waits_for_nodes else item.event) for item in declared
        )
    if waits_for_nodes and not any(_is_node_event(item, Action.UPDATE_NODE_TAINT) for item in declared):
        return (*declared, Registration(NODE_TAINT, None, automatic=True))
    return declared


def _is_node_event(item: Registration, action: Action) -> bool:
    return item.event.resource is Resource.NODE and bool(item.event.action & action)


def _widened(event: ClusterEvent) -> ClusterEvent:
    if event.resource is not Resource.NODE:
        return event
    return ClusterEvent(event.resource, event.action | Action.UPDATE_NODE_LABEL | Action.UPDATE_NODE_TAINT)


class HintMap:
    """The registrations of all plugins of a profile.

    Parameters
    ----------
    profile : Profile
    objects : ObjectStore
        The objects that the plugins' listers see.
    gates : FeatureGates
    plugins : mapping, optional
        Hints by plugin that replace upstream's.
    """

    def __init__(
        self,
        profile: Profile,
        objects: ObjectStore,
        gates: FeatureGates,
        plugins: Mapping[str, type[HintPlugin]] = HINT_PLUGINS,
    ) -> None:
        self._hints_enabled = gates.enabled("SchedulerQueueingHints")
        self._plugins: dict[str, HintPlugin] = {}
        self._registered: dict[str, tuple[Registration, ...]] = {}
        self._matching: dict[ClusterEvent, tuple[tuple[str, Registration], ...]] = {}
        enabled = {name for point in profile.points.values() for name in point}
        for name in PLUGINS:
            if name in enabled and name in plugins:
                self._add(plugins[name](objects, gates, profile.args(name)))
        if gates.enabled("GenericWorkload"):
            for name, model in GROUP_HINTS.items():
                if gates.enabled(name):
                    self._add(model(objects, gates, profile.args(name)))
            self._add(TopologyPlacement(objects, gates, profile.args(TopologyPlacement.name)))
        for name, model in CUSTOM_HINTS.items():
            self._add(model(objects, gates, profile.args(name)))

    def _add(self, plugin: HintPlugin) -> None:
        self._plugins[plugin.name] = plugin
        self._registered[plugin.name] = registrations(plugin, hints=self._hints_enabled)

    def add_wildcard_plugin(self, plugin: str) -> bool:
        """Add a plugin that registers no events, and so reacts to all of them.

        Returns
        -------
        bool
            Whether that changes anything.
        """
        if plugin in self._registered:
            return False
        self._registered[plugin] = (Registration(ANY_EVENT),)
        self._matching.clear()
        return True

    def matching(self, event: ClusterEvent) -> Sequence[tuple[str, Registration]]:
        """Return the plugins that wait for an event, in the profile's order, with their registrations."""
        matching = self._matching.get(event)
        if matching is None:
            matching = tuple(
                (name, item)
                for name, items in self._registered.items()
                for item in items
                if matches(item.event, event)
            )
            self._matching[event] = matching
        return matching

    def is_registered(self, plugin: str, event: ClusterEvent) -> bool:
        """Whether a plugin registered an event."""
        return any(matches(item.event, event) for item in self._registered.get(plugin, ()))

    def registers(self, event: ClusterEvent) -> bool:
        """Whether any plugin registered this event for its own resource; wildcards do not count."""
        return any(
            item.event.resource is event.resource and matches(item.event, event)
            for items in self._registered.values()
            for item in items
        )

    def plugin(self, name: str) -> HintPlugin | None:
        """Return a plugin's hints; None for one that has none."""
        return self._plugins.get(name)
