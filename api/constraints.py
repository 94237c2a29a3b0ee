"""Register custom constraints, tiers and plugins (docs/extend.md).

Each function builds an `Extension` whose `install` is a module-level function, so that a worker process that
receives it fills its own tables. The result is used in a `with` block, or as an operation's `extensions`.
"""

from __future__ import annotations

import inspect
import re
from contextlib import ExitStack, contextmanager
from dataclasses import replace
from functools import partial
from typing import TYPE_CHECKING, Final, Literal, cast

from ..encoders import ENCODERS
from ..encoders.custom import constraint_family, tier_family
from ..encoders.family import Family
from ..framework.definitions import names
from ..framework.definitions.default_plugins import FILTER, PLUGINS, PRE_FILTER, PRE_SCORE, SCORE
from ..framework.definitions.registry import PluginEntry
from ..framework.definitions.status import Code
from ..framework.hints.base import HintError, HintPlugin, Registration
from ..framework.hints.registry import CUSTOM_HINTS
from ..framework.plugins import FACTORIES, check_factories
from ..framework.plugins.base import FilterPlugin, Plugin, Scope, ScorePlugin, StaticFilter
from ..framework.workload.interfaces import (
    CUSTOM_PLACEMENT_PLUGINS,
    PlacementGenerator,
    PlacementPlugin,
    PlacementScorer,
    PlacementState,
)
from ..models import tiers
from ..models.errors import ExtensionError
from ..models.extensions import INHERITED, Extension, attributed, registered
from ..simulation.reserve import RESERVE_PLUGINS, ReservePlugin
from ..solver.failures import report
from .arguments import require_integer
from .extension_blocks import extension_block
from .hook_results import validated

if TYPE_CHECKING:
    from collections.abc import Callable, Hashable, Iterator, Mapping

    from ..encoders.context import Context
    from ..framework.index.cluster import Cluster
    from ..framework.index.podinfo import PodInfo
    from ..models.scoped import ScopedDict


# Hooks whose default raises NotImplementedError.
_REQUIRED_HOOKS: Final = ("pre_filter", "filter_all", "filter_nodes", "fork", "check", "reasons", "score")


@extension_block
def constraint(
    plugin: type[FilterPlugin],
    family: Family | None = None,
    *,
    hints: type[HintPlugin] | None = None,
    traits: Callable[[PodInfo], Hashable] | None = None,
) -> Iterator[None]:
    """Enforce a custom constraint for the duration of a `with` block.

    Parameters
    ----------
    plugin : type of FilterPlugin
        The filter. Its `name` must be unique and equal the family's.
    family : Family, optional
        The encoder, which adds the constraint to the model. A `StaticFilter` needs none.
    hints : type of HintPlugin, optional
        The events after which a simulation retries a rejected pod; by default, all.
    traits : callable, optional
        Returns all that the rule distinguishes of replicas, such as `lambda pod: ()` for nothing. Replicas
        with equal traits share a class, which is faster, and proofs rest on that. By default, a
        `StaticFilter` groups pods by their verdicts, and any other filter gives each pod its own class.

    Raises
    ------
    ValueError
        If the names differ or are already registered.
    """
    name = _plugin_name(plugin, FilterPlugin)
    if family is None and issubclass(plugin, StaticFilter):
        family = Family(name, lambda problem: False, lambda ctx: None)
    if not isinstance(family, Family):
        raise ExtensionError(f"constraint {name}: pass its Family; only a StaticFilter needs none")
    if name != family.name:
        raise ExtensionError(f"the filter {name} and the family {family.name} must have the same name")
    if Code.PENDING in plugin.codes:
        raise ExtensionError(f"constraint {name}: a filter cannot return PENDING; use ks.reserve_plugin")
    entry = PluginEntry(name, frozenset({PRE_FILTER, FILTER}), hints=False)
    install = partial(_install_plugin, f"constraint {name}", entry, plugin, family, hints)
    with registered(Extension("constraint", name, install, traits)):
        yield


@extension_block
def score_plugin(
    plugin: type[ScorePlugin],
    weight: int = 1,
    *,
    alone: bool = False,
    traits: Callable[[PodInfo], Hashable] | None = None,
) -> Iterator[None]:
    """Add a score plugin to the greedy scheduler's default plugins for the duration of a `with` block.

    Scores rank feasible nodes, so they change greedy's plan but not the optimal tier values.

    Parameters
    ----------
    alone : bool
        Whether to disable the built-in score plugins in every profile, so that they break none of its ties.
    traits : callable, optional
        As in `constraint`. Only a score that greedy caches by class, such as one with a `scope`, needs it.

    Raises
    ------
    ValueError
        If the plugin's name is taken.
    """
    name = _plugin_name(plugin, ScorePlugin)
    require_integer("weight", weight, 1)
    entry = PluginEntry(name, frozenset({PRE_SCORE, SCORE}), hints=False, weight=weight, alone=bool(alone))
    install = partial(_install_plugin, f"score plugin {name}", entry, plugin)
    with registered(Extension("score plugin", name, install, traits)):
        yield


@extension_block
def placement_plugin(
    plugin: type[PlacementPlugin],
    weight: int | None = None,
    *,
    hints: type[HintPlugin] | None = None,
    traits: Callable[[PodInfo], Hashable] | None = None,
) -> Iterator[None]:
    """Add a plugin to greedy's cycle for pod groups (KEP-5732) for the duration of a `with` block.

    Parameters
    ----------
    plugin : type
        A subclass of one or more of `PlacementGenerator`, `PlacementState` and `PlacementScorer`.
    weight : int, optional
        The weight of its scores; by default the class's. A profile's `placementScore` overrides it.
    hints, traits : optional
        As in `constraint`.
    """
    name = _plugin_name(plugin, PlacementGenerator, PlacementState, PlacementScorer)
    if weight is not None:
        require_integer("weight", weight, 1)
    with registered(
        Extension("placement plugin", name, partial(_install_placement, plugin, weight, hints), traits)
    ):
        yield


@extension_block
def reserve_plugin(
    plugin: type[ReservePlugin],
    *,
    hints: type[HintPlugin] | None = None,
    traits: Callable[[PodInfo], Hashable] | None = None,
) -> Iterator[None]:
    """Add a Reserve plugin to every simulated scheduler for the duration of a `with` block.

    A single round takes no time, so it calls no such plugin. The keywords are as in `constraint`.
    """
    name = _plugin_name(plugin, ReservePlugin)
    with registered(Extension("reserve plugin", name, partial(_install_reserve, plugin, hints), traits)):
        yield


@extension_block
def tier(
    name: str,
    sense: Literal["max", "min"],
    value: Callable[[Cluster, Mapping[int, int], frozenset[int]], int],
    encode: Callable[[Context], object] | None = None,
    *,
    before: str | None = None,
    traits: Callable[[PodInfo], Hashable] | None = None,
) -> Iterator[None]:
    """Add a tier to the objective of a round for the duration of a `with` block.

    Parameters
    ----------
    value : callable
        Returns a plan's integer value from the cluster, the node of each newly placed pod, and the victims.
    encode : callable, optional
        Returns the same value as `Terms` or a linear CP-SAT expression. Without it, the tier has no bound.
    before : str, optional
        The tier that this one precedes, or `scheduled`, `violations` or `evicted` for the first tier of that
        kind. By default it comes last.
    traits : callable, optional
        As in `constraint`. By default, a linear tier groups pods by their costs, and any other tier with an
        encoder gives each pod its own class.
    """
    if not isinstance(name, str) or not re.fullmatch(r"[A-Za-z][\w.-]*", name):
        raise ExtensionError(f"tier {name!r}: its name must be one word, such as onSpot")
    is_taken = tiers.sense_of(name) and f"tier {name}" not in INHERITED
    if is_taken or name in (*tiers.LEVEL_KINDS, *tiers.PREFERENCES, *names.BUILT_IN):
        raise ExtensionError(f"tier {name}: the name is taken; choose another")
    if sense not in ("max", "min"):
        raise ExtensionError(f"tier {name}: sense must be max or min, not {sense!r}")
    if not callable(value) or not all(each is None or callable(each) for each in (encode, traits)):
        raise ExtensionError(f"tier {name}: value, encode and traits must be functions")
    positions = (*tiers.LEVEL_KINDS, *tiers.BELOW_LEVELS, *tiers.CUSTOM_TIERS)
    if before not in (None, *positions) and not tiers.level_tier(str(before)):
        raise ExtensionError(
            f"tier {name}: before: unknown tier {before!r}; choose from {', '.join(positions)}, "
            f"or a full name such as {tiers.scheduled(0)}"
        )
    custom = tiers.CustomTier(name, sense, value, encode, before, traits)
    with registered(Extension("tier", name, partial(_install_tier, custom), traits)):
        yield


def _plugin_name(plugin: object, *bases: type) -> str:
    """Return the name of a plugin class, which must derive from one of `bases` and be complete."""
    if not (isinstance(plugin, type) and issubclass(plugin, bases)):
        raise ExtensionError(f"{plugin!r}: must be a subclass of {' or '.join(b.__name__ for b in bases)}")
    name = getattr(plugin, "name", None)
    if not isinstance(name, str) or not name:
        raise ExtensionError(f"{plugin.__name__}: set the class attribute `name`")
    if missing := sorted(getattr(plugin, "__abstractmethods__", ())):
        raise ExtensionError(f"{name}: implement {', '.join(missing)}")
    return name


def _with_attribution[T](label: str, plugin: type[T], **attributes: object) -> type[T]:
    """Return a subclass whose hooks report their exceptions under `label`."""
    for base in plugin.__mro__:
        if base.__module__.startswith(("kubestow.framework.", "kubestow.simulation.")):
            for name, default in vars(base).items():
                hook = inspect.getattr_static(plugin, name)
                # Optional hooks stay as they are, because the framework tests whether they are overridden.
                if inspect.isfunction(hook) and (hook is not default or name in _REQUIRED_HOOKS):
                    attributes[name] = attributed(label, validated(name, hook))
    return cast("type[T]", type(plugin.__name__, (plugin,), attributes))


@contextmanager
def _listed[T](table: ScopedDict[T], name: str, entry: T) -> Iterator[None]:
    if name in table or name in names.BUILT_IN:
        raise ExtensionError(f"a plugin named {name} is already registered")
    with table.including(name, entry):
        yield


@contextmanager
def _install_plugin(
    label: str,
    entry: PluginEntry,
    plugin: type[Plugin],
    family: Family | None = None,
    hints: type[HintPlugin] | None = None,
) -> Iterator[None]:
    with ExitStack() as stack:
        stack.enter_context(_listed(PLUGINS, entry.name, entry))
        stack.enter_context(_listed(FACTORIES, entry.name, _with_attribution(label, plugin)))
        if family is not None:
            stack.enter_context(
                ENCODERS.including(
                    constraint_family(
                        family,
                        is_local=plugin.scope is not Scope.CLUSTER,
                        is_static=plugin.scope is Scope.NODE,
                    )
                )
            )
        stack.enter_context(_install_hints(label, entry.name, hints))
        check_factories(PLUGINS, FACTORIES)
        yield


@contextmanager
def _install_tier(custom: tiers.CustomTier) -> Iterator[None]:
    with _listed(tiers.CUSTOM_TIERS, custom.name, custom), ENCODERS.including(tier_family(custom)):
        yield


@contextmanager
def _install_placement(
    plugin: type[PlacementPlugin], weight: int | None, hints: type[HintPlugin] | None
) -> Iterator[None]:
    label = f"placement plugin {plugin.name}"
    weighted = _with_attribution(label, plugin, weight=weight or getattr(plugin, "weight", 1))
    with _listed(CUSTOM_PLACEMENT_PLUGINS, plugin.name, weighted), _install_hints(label, plugin.name, hints):
        yield


@contextmanager
def _install_reserve(plugin: type[ReservePlugin], hints: type[HintPlugin] | None) -> Iterator[None]:
    label = f"reserve plugin {plugin.name}"
    with (
        _listed(RESERVE_PLUGINS, plugin.name, _with_attribution(label, plugin)),
        _install_hints(label, plugin.name, hints),
    ):
        yield


@contextmanager
def _install_hints(label: str, name: str, hints: type[HintPlugin] | None) -> Iterator[None]:
    if hints is None:
        yield
        return
    if not (isinstance(hints, type) and issubclass(hints, HintPlugin)):
        raise ExtensionError(f"{label}: hints must be a subclass of HintPlugin")

    def events_to_register(self: HintPlugin) -> tuple[Registration, ...]:
        try:
            events = tuple(hints.events_to_register(self))
        except ExtensionError as error:
            raise ExtensionError(f"{label}: {error}") from None
        if not all(isinstance(event, Registration) for event in events):
            raise ExtensionError(f"{label}: events_to_register must return results of ks.on")
        return tuple(
            replace(event, function=partial(_noting_failure, label, event.function))
            if event.function
            else event
            for event in events
        )

    members: dict[str, object] = {"name": name, "events_to_register": events_to_register}
    if hints.traits is HintPlugin.traits:
        members["traits"] = lambda self, pod: pod.key
    with _listed(CUSTOM_HINTS, name, _with_attribution(label, type(hints.__name__, (hints,), members))):
        yield


def _noting_failure[T](label: str, hint: Callable[..., T], *arguments: object) -> T:
    """Call a hint function. Its note omits the error's text, which may differ for every pod."""
    try:
        return hint(*arguments)
    except HintError as error:
        cause: BaseException = error
        while cause.__cause__:
            cause = cause.__cause__
        report([f"{label}: a hint function raised {type(cause).__name__}, so the pod was retried"])
        raise
