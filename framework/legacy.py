"""The plugin table of earlier releases, reached through `_aliases.py`."""

from typing import Final, NamedTuple

from .definitions.default_plugins import PLUGINS
from .plugins import FACTORIES, Plugin


class DefaultPlugin(NamedTuple):
    """An in-tree plugin; `factory` is None if it neither filters nor scores."""

    name: str
    factory: type[Plugin] | None
    weight: int


DEFAULT_PLUGINS: Final = tuple(
    DefaultPlugin(name, FACTORIES.get(name), entry.weight) for name, entry in PLUGINS.items()
)
