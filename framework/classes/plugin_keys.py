"""Keys that differ for pods which a user's extension may tell apart. They are exact or declared.

- An extension with `traits` keeps together the *replicas*, pods with equal owners and specs, of equal traits.
- A static filter is asked about each pod, and pods with equal verdicts stay together.
- Any other filter, and a score that greedy caches by class, keeps all pods apart.
- A tier changes no verdict, so it splits only the classes of the model (`encoders.tier_costs`).

A built-in plugin whose registry entry does not restrict its reads is treated in the same way.
"""

from collections.abc import Hashable, Iterator, Mapping
from contextlib import suppress
from copy import copy
from inspect import unwrap
from typing import TYPE_CHECKING, Final

from ...models.errors import ExtensionError
from ...models.extensions import ACTIVE, Extension, attributed
from ...models.kubernetes.pod import Pod
from ...runtime.checkpoints import with_checkpoints
from ..definitions.plugin_reads import unrestricted_plugins
from ..definitions.status import Status
from ..plugins import FACTORIES
from ..plugins.base import FilterPlugin, Plugin, Scope, ScorePlugin, StaticFilter

if TYPE_CHECKING:
    from ..index.cluster import Cluster

# Above this many pairs of a running pod and a node, keeping those pods apart costs less than their verdicts.
_MAX_RUNNING_PAIRS: Final = 5_000_000
# A static filter that overrides one of these is not described by its `verdicts`.
_DECIDING_HOOKS: Final = ("pre_filter", "filter_all", "fork", "check", "possible_nodes", "always_rejects")


def plugin_keys(cluster: Cluster) -> list[Hashable] | None:
    """Return a key for each pod of a cluster that has its built-in classes; None if they need no split.

    It also sets `cluster.unmerged_by`.
    """
    ignored = "tier" if cluster.snapshot.ignores_custom_tiers else None
    declaring = [each for each in ACTIVE if each.traits and each.kind != ignored]
    declared = {each.name for each in declaring if each.kind in ("constraint", "score plugin")}
    factories = [
        FACTORIES[name] for name in unrestricted_plugins() if name in FACTORIES and name not in declared
    ]
    if not (factories or declaring) or not cluster.profiles:
        return None
    if opaque := tuple(factory.name for factory in factories if _needs_single_pods(factory)):
        cluster.unmerged_by = opaque
        return list(range(len(cluster.pods)))
    scratch = copy(cluster)
    scratch.caches = {}  # their content depends on the classes
    view = scratch.for_custom_plugins()
    columns = [list(_verdict_keys(each, view)) for each in factories if issubclass(each, StaticFilter)]
    if declaring:
        whole_pods = _WholePodKeys(cluster.first_replica)
        columns.append([whole_pods.of(info.index, info.pod) for info in cluster.pods])
        columns += (_trait_keys(each, view) for each in declaring)
    return list(zip(*columns, strict=True)) or None


def _needs_single_pods(factory: type[Plugin]) -> bool:
    """Whether a class shares results of a plugin that cannot be compared for all pods in advance."""
    if issubclass(factory, FilterPlugin) and not issubclass(factory, StaticFilter):
        return True
    if issubclass(factory, StaticFilter) and any(
        unwrap(getattr(factory, hook)) is not getattr(StaticFilter, hook) for hook in _DECIDING_HOOKS
    ):
        return True
    return issubclass(factory, ScorePlugin) and (
        factory.scope is not Scope.CLUSTER or factory.may_prefer is not ScorePlugin.may_prefer
    )


def _trait_keys(extension: Extension, cluster: Cluster) -> list[Hashable]:
    assert extension.traits is not None
    keys = list(map(attributed(str(extension), extension.traits), cluster.pods))
    try:
        hash(tuple(keys))
    except TypeError as error:
        raise ExtensionError(f"{extension}: traits returned an {error}; return a tuple or a number") from None
    return keys


def _verdict_keys(factory: type[StaticFilter], cluster: Cluster) -> Iterator[Hashable]:
    """Yield a number for each pod, which is shared only by pods with equal verdicts."""
    plugins = {name: factory(cluster, each.args(factory.name)) for name, each in cluster.profiles.items()}
    default = next(iter(plugins.values()))
    asks_running = len(cluster.bound) * cluster.n_nodes <= _MAX_RUNNING_PAIRS
    numbers: dict[Hashable, int] = {}
    for info in with_checkpoints(cluster.pods, 1):
        key: Hashable = info.index
        if asks_running or info.initial_node < 0:
            with suppress(ExtensionError):  # it is reported if the round needs this pod's verdicts
                verdicts = plugins.get(info.scheduler, default).verdicts(info.index)
                key = (
                    repr(verdicts) if verdicts is None or isinstance(verdicts, Status) else verdicts.tobytes()
                )
        yield numbers.setdefault(key, len(numbers))


class _WholePodKeys:
    """Keys that differ if pods differ in their owners or specs, apart from generated names and their node."""

    def __init__(self, first_replica: Mapping[int, int]) -> None:
        self._first_replica = first_replica
        self._numbers: dict[str, int] = {}
        self._number_by_replica: dict[int, int] = {}

    def of(self, index: int, pod: Pod) -> Hashable:
        """Return the key of the pod with this index. Its class covers the content of its claims."""
        first = self._first_replica.get(index, index)
        if (number := self._number_by_replica.get(first)) is None:
            text = pod.spec.model_dump_json(exclude={"node_name", "volumes", "resource_claims"})
            text += repr(pod.metadata.owner_references)
            number = self._number_by_replica[first] = self._numbers.setdefault(text, len(self._numbers))
        volumes = (
            item.model_dump_json(exclude={"name", "persistent_volume_claim"}) for item in pod.spec.volumes
        )
        return number, *volumes
