"""Select plugins by what they read of pods and nodes (`PluginEntry.reads`)."""

from .default_plugins import FILTER, PLUGINS, PRE_FILTER
from .registry import Reads


def reads_only_node_rules(name: str) -> bool:
    """Whether a filter treats pods with equal node rules alike."""
    return name in PLUGINS and PLUGINS[name].reads is Reads.NODE_RULES


def unrestricted_plugins() -> list[str]:
    """Return the plugins that may read any field, such as users' plugins."""
    return [name for name, entry in PLUGINS.items() if entry.reads is Reads.ANYTHING]


def has_unlisted_plugin() -> bool:
    """Whether a plugin may read any field."""
    return bool(unrestricted_plugins())


def has_unlisted_filter() -> bool:
    """Whether any field may decide where a pod fits."""
    return any(PLUGINS[name].points & {PRE_FILTER, FILTER} for name in unrestricted_plugins())
