"""Keys that differ for pods which a user's plugin or tier may tell apart.

- A static filter is asked about each pod, and pods with equal verdicts stay together.
- Any other filter, and any tier, keeps pods apart by their owners and their whole spec. Replicas also part
  once the code reads a field in which they differ, such as the name (`guard`), or answers differently for
  them (`permutations`).
- A score plugin keeps pods apart by the fields that it reads.

A built-in plugin whose registry entry does not restrict its reads is treated in the same way.
"""

from collections.abc import Hashable, Iterator, Mapping
from copy import copy
from typing import TYPE_CHECKING, Final, cast

from ...models.checkpoints import with_checkpoints
from ...models.errors import ExtensionError
from ...models.extensions import attributed
from ...models.kubernetes.pod import Pod
from ...models.pod_reads import IDENTITY, KNOWN_READS, Path
from ...models.tiers import CUSTOM_TIERS
from ..definitions.plugin_reads import unrestricted_plugins
from ..definitions.status import Status
from ..plugins import FACTORIES, FilterPlugin, StaticFilter
from .guard import needs_guard
from .opaque_index import IndexWatch, OpaqueIndex
from .watched import PathValues, Watch

if TYPE_CHECKING:
    from ..index.cluster import Cluster

# Above this many pairs of a pending pod and a node, a static filter is asked only about the pods that differ
# in a field that it reads, unless it uses their indices as data. The replay still asks about each.
_MAX_PAIRS: Final = 5_000_000


def plugin_keys(cluster: "Cluster") -> list[Hashable] | None:
    """Return a key for each pod of a cluster that has its built-in classes; None without such code.

    It sets `cluster.known_reads` if the keys hold only while that code reads no further field.
    """
    factories = [FACTORIES[name] for name in unrestricted_plugins() if name in FACTORIES]
    tiers = [] if cluster.snapshot.ignores_custom_tiers else list(CUSTOM_TIERS.values())
    if not (factories or tiers) or not cluster.profiles:
        return None
    whole_pods = _WholePodKeys(cluster.first_replica)
    whole_keys = [whole_pods.of(info.index, info.pod) for info in cluster.pods]
    filters = [factory for factory in factories if issubclass(factory, FilterPlugin)]
    static_filters = [factory for factory in filters if issubclass(factory, StaticFilter)]
    columns = [list(_verdict_keys(factory, cluster, whole_keys)) for factory in static_filters]
    if tiers or static_filters != filters:
        columns.append(whole_keys)
    for tier in tiers:
        if tier.traits is not None:
            columns.append(list(map(attributed(f"tier {tier.name}", tier.traits), cluster.pods)))
    if any(map(needs_guard, factories)) or any(tier.needs_guard for tier in tiers):
        paths = KNOWN_READS.get()
        if paths is None or IDENTITY in paths:
            return list(range(len(cluster.pods)))
        cluster.known_reads = paths
        columns.append(list(map(PathValues(paths).of, cluster.pods)))
    return list(zip(*columns, strict=True))


def _verdict_keys(
    factory: type[StaticFilter], cluster: "Cluster", whole_keys: list[Hashable]
) -> Iterator[Hashable]:
    """Yield a key of each pod's verdicts. Pods that agree in all fields read so far may share a call."""
    scratch = copy(cluster)
    scratch.caches = {}  # their content depends on the classes
    reads: set[Path] = set()
    pending = frozenset(cluster.pending)
    asks_each = len(pending) * cluster.n_nodes <= _MAX_PAIRS
    watch_type = Watch if asks_each else IndexWatch
    watch = watch_type(scratch.for_custom_plugins(), lambda _, path: reads.add(path))
    view = watch.view(scratch, factory.__module__)
    try:
        plugin = factory(view, next(iter(cluster.profiles.values())).args(factory.name))
    except ExtensionError:  # it recurs without the stand-ins, if it is a mistake
        yield from range(len(cluster.pods))
        return
    numbers: dict[Hashable, int] = {}
    number_by_fields: dict[Hashable, int] = {}
    values, n_reads = PathValues(()), 0
    for info in with_checkpoints(cluster.pods, 1):
        if len(reads) > n_reads:
            values, n_reads = PathValues(reads), len(reads)
            number_by_fields.clear()
        i = info.index
        fields = i if asks_each and i in pending else (info.cls, whole_keys[i], values.of(info))
        if fields not in number_by_fields:
            if not asks_each and i in pending:
                asks_each = _uses_index(plugin, i)
            number_by_fields[fields] = numbers.setdefault(_verdicts_of(plugin, i, reads), len(numbers))
        yield number_by_fields[fields]


def _uses_index(plugin: StaticFilter, i: int) -> bool:
    """Whether a filter needs pod i's index for more than looking the pod up."""
    index = OpaqueIndex(i)
    try:
        plugin.verdicts(cast("int", index))
    except (ExtensionError, TypeError):
        return True
    return index.is_used


def _verdicts_of(plugin: StaticFilter, i: int, reads: set[Path]) -> Hashable:
    try:
        verdicts = plugin.verdicts(i)
    except ExtensionError:
        reads.add(IDENTITY)
        return i  # the error is reported if the round needs this pod's verdicts
    if verdicts is None or isinstance(verdicts, Status):
        return repr(verdicts)
    return verdicts.tobytes()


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
