"""Which plugins may read any label or annotation.

Pods form classes, and nodes form shapes, by the labels that the listed plugins read: those that the input's
selectors and topology keys name. With any other plugin, every label and annotation counts, which is slower.
"""

from typing import Final

from . import names
from .default_plugins import FILTER, PLUGINS, PRE_FILTER

READ_ONLY_SELECTED_LABELS: Final = frozenset(
    {
        names.SCHEDULING_GATES,
        names.PRIORITY_SORT,
        names.NODE_UNSCHEDULABLE,
        names.NODE_NAME,
        names.TAINT_TOLERATION,
        names.NODE_AFFINITY,
        names.NODE_PORTS,
        names.NODE_RESOURCES_FIT,
        names.VOLUME_RESTRICTIONS,
        names.NODE_VOLUME_LIMITS,
        names.VOLUME_BINDING,
        names.VOLUME_ZONE,
        names.POD_TOPOLOGY_SPREAD,
        names.INTER_POD_AFFINITY,
        names.DYNAMIC_RESOURCES,
        names.DEFAULT_PREEMPTION,
        names.BALANCED_ALLOCATION,
        names.IMAGE_LOCALITY,
        names.DEFAULT_BINDER,
        names.NODE_DECLARED_FEATURES,
    }
)
"""The plugins that read no annotation, and only the labels in `LabelUsage` and `keys_read_by_rules`."""


def has_unlisted_plugin() -> bool:
    """Whether a plugin may read any label or annotation."""
    return not READ_ONLY_SELECTED_LABELS.issuperset(PLUGINS)


def has_unlisted_filter() -> bool:
    """Whether any label or annotation may decide where a pod fits."""
    unlisted = PLUGINS.keys() - READ_ONLY_SELECTED_LABELS
    return any(PLUGINS[name].points & {PRE_FILTER, FILTER} for name in unlisted)
