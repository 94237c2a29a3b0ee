"""Which plugins may read any field of a pod or node.

Pods form classes, and nodes form shapes, by what the listed plugins read: the fields in `common_signature`,
and the labels that the input's selectors and topology keys name. With any other plugin, every label and
annotation counts, and with any other built-in filter, also a pod's owners and whole spec. That is slower,
but safe.
"""

from typing import Final

from ...models.extensions import ACTIVE
from . import names
from .default_plugins import FILTER, PLUGINS, PRE_FILTER

READ_ONLY_CLASS_FIELDS: Final = frozenset(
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
"""The plugins that read only what `signature`, `LabelUsage` and `keys_read_by_rules` cover."""


def has_unlisted_plugin() -> bool:
    """Whether a plugin may read any label or annotation."""
    return not READ_ONLY_CLASS_FIELDS.issuperset(PLUGINS)


def has_unlisted_filter(*, built_in: bool = False) -> bool:
    """Whether any field may decide where a pod fits. With `built_in`, users' filters do not count."""
    unlisted = PLUGINS.keys() - READ_ONLY_CLASS_FIELDS - {each.name for each in ACTIVE if built_in}
    return any(PLUGINS[name].points & {PRE_FILTER, FILTER} for name in unlisted)
