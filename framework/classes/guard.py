"""Stop an operation when a user's code could tell apart the pods of a class.

Filters, scores, encoders and tiers read pods through stand-ins (`watched`). If a call reads only fields
in which each pod agrees with its whole class, it would return the same for any other pods of those classes,
so cached verdicts, cuts and bounds hold for all of them. After any other read its result is discarded, and
`ClassesTooCoarse` makes the operation start again (`models.pod_reads`).
"""

import inspect
from collections import defaultdict
from collections.abc import Callable
from copy import copy
from functools import lru_cache, wraps
from typing import TYPE_CHECKING, Any, Final, TypeVar, cast

from ...models.errors import ExtensionError
from ...models.pod_reads import IDENTITY, ClassesTooCoarse, Path
from ..definitions import names
from ..definitions.plugin_reads import unrestricted_plugins
from ..index.caches import Dependency, cached
from ..index.real_names import overlay
from ..plugins.base import FilterPlugin, Plugin, ScorePlugin, StaticFilter
from ..state.state import State
from .watched import PathValues, Watch

if TYPE_CHECKING:
    from ...models.kubernetes.config import PluginArgs
    from ..index.cluster import Cluster

T = TypeVar("T")

_MESSAGE_HOOKS: Final = ("explain", "reasons")


class _Guard:
    """Compares each field that is read of a pod with that of the other pods of its label class.

    The classes of pending pods and of victims are parts of label classes.
    """

    def __init__(self, cluster: "Cluster") -> None:
        self._pods = cluster.pods
        self._members: dict[int, list[int]] = defaultdict(list)
        for info in cluster.pods:
            self._members[info.label_class].append(info.index)
        self._known = cluster.known_reads or frozenset()
        self._compared: set[tuple[int | None, Path]] = set()
        self._missed: set[Path] = set()
        self.watch = Watch(cluster.for_custom_plugins(), self._compare)

    def _compare(self, i: int | None, path: Path) -> None:
        label_class = None if i is None else self._pods[i].label_class
        if path in self._known or path in self._missed or (label_class, path) in self._compared:
            return
        values = PathValues([path])
        for members in self._members.values() if label_class is None else [self._members[label_class]]:
            if len(members) > 1 and len({values.of(self._pods[j]) for j in members}) > 1:
                self._missed.add(path)
        self._compared.add((label_class, path))

    def call(self, function: Callable[..., T], *arguments: object) -> T:
        """Call a user's code. A read does not raise by itself, because that code could catch the error."""
        try:
            result = function(*arguments)
        except ClassesTooCoarse:
            raise
        except ExtensionError as error:
            # The classes or the stand-ins may be the cause. A mistake recurs without them.
            raise too_coarse(str(error), self._missed or {IDENTITY}) from error
        if self._missed:
            field = ".".join(min(self._missed))
            raise too_coarse(
                f"a plugin or tier reads {field}, in which pods of one class differ", self._missed
            )
        return result


def too_coarse(message: str, paths: set[Path]) -> ClassesTooCoarse:
    """Return the error that restarts the operation with classes that are split by `paths`."""
    error = ClassesTooCoarse(message)
    error.paths = frozenset(paths)
    return error


@cached(Dependency.STRUCTURE, any_queue=True)
def _guard(cluster: "Cluster") -> _Guard:
    return _Guard(cluster)


@cached(Dependency.STRUCTURE)
def _view(cluster: "Cluster", module: str, is_score: bool) -> "Cluster":
    # A score proves nothing, and commonly sums over the queue.
    return _guard(cluster).watch.view(cluster, module, watches_queue=not is_score)


def call_guarded(cluster: "Cluster", function: Callable[["Cluster"], T]) -> T:
    """Call a function with the cluster that users' code may read."""
    if cluster.known_reads is None:
        return function(cluster.for_custom_plugins())
    return _guard(cluster).call(function, _view(cluster, "", False))


def needs_guard(factory: type[Plugin]) -> bool:
    """Whether an unrestricted plugin has results that cannot be compared for all pods in advance."""
    return issubclass(factory, ScorePlugin) or not issubclass(factory, StaticFilter)


def create_plugin(factory: type[Plugin], cluster: "Cluster", args: "PluginArgs") -> Plugin:
    """Return a plugin for a cluster, which is guarded if it may read any field."""
    if cluster.known_reads is None or factory.name not in unrestricted_plugins() or not needs_guard(factory):
        return factory(cluster if factory.name in names.BUILT_IN else cluster.for_custom_plugins(), args)
    guarded, guard = _with_guarded_hooks(cast("type", factory)), _guard(cluster)
    view = _view(cluster, factory.__module__, not issubclass(factory, FilterPlugin))
    plugin = guarded.__new__(guarded)
    vars(plugin)["_guarded_by"] = guard, view, cluster  # the constructor may call a hook
    guard.call(guarded.__init__, plugin, view, args)
    return plugin


@lru_cache(maxsize=64)
def _with_guarded_hooks(factory: type[Plugin]) -> type[Plugin]:
    hooks = {}
    for base in (each for each in factory.__mro__ if each.__module__ == Plugin.__module__):
        for name in vars(base).keys() - {"__init__"}:
            hook = inspect.getattr_static(factory, name)
            # The defaults stay as they are, because the framework tests whether they are overridden.
            if inspect.isfunction(hook) and hook.__module__ != Plugin.__module__:
                hooks[name] = _message_hook(hook) if name in _MESSAGE_HOOKS else _guarded_hook(hook)
    return type(factory.__name__, (factory,), hooks)


def _guarded_hook(hook: Callable[..., T]) -> Callable[..., T]:
    @wraps(hook)
    def call(plugin: Plugin, *arguments: Any, **keywords: Any) -> Any:
        guard, view, _ = vars(plugin)["_guarded_by"]
        seen = [overlay(each, cluster=view) if type(each) is State else each for each in arguments]
        return guard.call(lambda: hook(plugin, *seen, **keywords))

    return call


def _message_hook(hook: Callable[..., T]) -> Callable[..., T]:
    """Let a message name a pod without splitting its class, on a copy that caches nothing for verdicts."""
    guarded = _guarded_hook(hook)

    @wraps(hook)
    def call(plugin: Plugin, *arguments: Any, **keywords: Any) -> T:
        if not any(isinstance(value, dict | list | set) for value in vars(plugin).values()):
            plugin = copy(plugin)
            *_, cluster = vars(plugin)["_guarded_by"]
            plugin.cluster = cluster.for_custom_plugins()
        return guarded(plugin, *arguments, **keywords)

    return call
