"""Register custom constraints and score plugins.

A constraint is a filter, used by greedy and the replay, and an encoder, used by the model. See docs/python.md
for an example.
"""

from __future__ import annotations

from contextlib import contextmanager
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Iterator

    from ..encoders.family import Family
    from ..framework.plugins.base import FilterPlugin, ScorePlugin


@contextmanager
def constraint(plugin: type[FilterPlugin], family: Family) -> Iterator[None]:
    """Enforce a custom constraint for the duration of a `with` block.

    Parameters
    ----------
    plugin : type of FilterPlugin
        The filter. Its `name` must be unique and equal the family's.
    family : Family
        The encoder, which adds the constraint to the model.

    Raises
    ------
    ValueError
        If the names differ or are already registered.
    """
    from ..framework.definitions.default_plugins import FILTER, PRE_FILTER
    from ..framework.definitions.registry import PluginEntry
    from ..solver.extensions import Extension, registered

    name = plugin.name
    if name != family.name:
        raise ValueError(f"the filter {name} and the family {family.name} must have the same name")
    entry = PluginEntry(name, frozenset({PRE_FILTER, FILTER}), hints=False)
    with registered(Extension(entry, plugin, family)):
        yield


@contextmanager
def score_plugin(plugin: type[ScorePlugin], weight: int = 1) -> Iterator[None]:
    """Add a score plugin to the greedy scheduler's default plugins for the duration of a `with` block.

    Scores rank feasible nodes, so they change greedy's plan but not the optimal tier values.

    Raises
    ------
    ValueError
        If the plugin's name is taken.
    """
    from ..framework.definitions.default_plugins import PRE_SCORE, SCORE
    from ..framework.definitions.registry import PluginEntry
    from ..solver.extensions import Extension, registered
    from .arguments import require_integer

    require_integer("weight", weight, 1)
    entry = PluginEntry(plugin.name, frozenset({PRE_SCORE, SCORE}), hints=False, weight=weight)
    with registered(Extension(entry, plugin)):
        yield
