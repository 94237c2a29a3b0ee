"""kube-scheduler's in-tree plugins, one file each, under upstream's names.

`definitions.default_plugins.PLUGINS` defines their extension points, order and default weights. This module
has a factory for each one that filters or scores.
"""

from collections.abc import Mapping
from typing import Final

from ...models.scoped import ScopedDict
from ..definitions import registry
from ..definitions.default_plugins import FILTER, PLUGINS, PRE_FILTER, PRE_SCORE, SCORE
from ..definitions.registry import RegistryError, by_name, check_matches
from .base import FilterPlugin, Plugin, ScorePlugin
from .dynamic_resources import DynamicResources
from .image_locality import ImageLocality
from .inter_pod_affinity import InterPodAffinity
from .node_affinity import NodeAffinity
from .node_declared_features import NodeDeclaredFeatures
from .node_name import NodeName
from .node_ports import NodePorts
from .node_resources_balanced_allocation import NodeResourcesBalancedAllocation
from .node_resources_fit import NodeResourcesFit
from .node_unschedulable import NodeUnschedulable
from .node_volume_limits import NodeVolumeLimits
from .pod_topology_spread import PodTopologySpread
from .taint_toleration import TaintToleration
from .volume_binding import VolumeBinding
from .volume_restrictions import VolumeRestrictions
from .volume_zone import VolumeZone

_BUILT_IN: Final[dict[str, type[Plugin]]] = by_name(
    "FACTORIES",
    (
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
        PodTopologySpread,
        InterPodAffinity,
        DynamicResources,
        NodeResourcesBalancedAllocation,
        ImageLocality,
        NodeDeclaredFeatures,
    ),
)
FACTORIES: Final = ScopedDict(_BUILT_IN)
"""The plugin class of each entry that filters or scores."""


def check_factories(
    plugins: Mapping[str, registry.PluginEntry], factories: Mapping[str, type[Plugin]]
) -> None:
    """Check that each filter or score plugin has a factory that matches its extension points.

    Raises
    ------
    RegistryError
        For a plugin that is registered in part.
    """
    plugin_points = {PRE_FILTER, FILTER, PRE_SCORE, SCORE}
    required = [entry.name for entry in plugins.values() if plugin_points & entry.points]
    check_matches("FACTORIES", factories, required, "filters or scores")
    for name in required:
        factory, points = factories[name], plugins[name].points - plugins[name].idle
        if factory.name != name:
            raise RegistryError(f"FACTORIES: {name} creates a plugin named {factory.name}")
        for kind, kind_points, what in (
            (FilterPlugin, {PRE_FILTER, FILTER}, "filter"),
            (ScorePlugin, {PRE_SCORE, SCORE}, "score"),
        ):
            is_declared = bool(points & kind_points)
            if issubclass(factory, kind) != is_declared:
                can = "cannot" if is_declared else "can"
                claim = "it does" if is_declared else "it does not"
                raise RegistryError(f"FACTORIES: {name} {can} {what}, but its entry in PLUGINS says {claim}")
        if PRE_FILTER in points and FILTER not in plugins[name].points:
            raise RegistryError(f"PLUGINS: {name} would never reject a node; add FILTER to its entry")


check_factories(PLUGINS, FACTORIES)
