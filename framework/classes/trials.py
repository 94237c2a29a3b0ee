"""Call a user's plugin or tier on trial placements, to learn which fields of pods it reads.

Code may read a field only for some pods, on some nodes, or beside other pods. The trials therefore cover
each group of equivalent pods, on empty and on crowded nodes. Their results are discarded. A read that they
do not reach is assumed to tell replicas apart (`unreached`).
"""

import inspect
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from functools import cached_property
from types import MappingProxyType
from typing import TYPE_CHECKING, Final

import numpy as np

from ...models.checkpoints import checkpoint
from ...models.errors import ExtensionError, is_interrupt
from ...models.extensions import attributed
from ..definitions.status import Status
from ..plugins import FilterPlugin, Plugin, ScorePlugin, StaticFilter
from ..state.state import State
from .unreached import counting_unreached_reads
from .watched import IDENTITY, Path, watched

if TYPE_CHECKING:
    from ...models.kubernetes.config import PluginArgs
    from ...models.tiers import CustomTier
    from ..index.cluster import Cluster

_MAX_SINGLE_PODS: Final = 64  # of those without an equivalent, which matter only if they read other pods
_MAX_STEPS: Final = 100_000  # pods placed by the trials of one plugin or tier, unless one node needs more


class Trials:
    """The trials of one cluster, whose pods form `groups` that agree in everything but their identity.

    The cluster's caches are used, and must be discarded afterwards.
    """

    def __init__(self, cluster: "Cluster", groups: Sequence[Sequence[int]]) -> None:
        self._cluster = cluster
        replicas = [pods for pods in groups if len(pods) > 1]
        self._groups = [*replicas, *[pods for pods in groups if len(pods) == 1][:_MAX_SINGLE_PODS]]
        pending = frozenset(cluster.pending)
        self._subjects = [pods[0] for pods in self._groups if pods[0] in pending]
        # Two pods of each group, so that a rule about pairs of replicas is reached.
        self._neighbours = [pod for pods in self._groups for pod in pods[-2:] if pod in pending]

    def reads_of_plugin(self, factory: type[Plugin], args: "PluginArgs") -> set[Path]:
        """Return the paths that a filter or score plugin reads."""
        reads: set[Path] = set()
        view = watched(self._cluster.for_custom_plugins(), reads, {factory.__module__})
        with counting_unreached_reads(factory, reads), _reading_everything_on_failure(reads):
            plugin = factory(view, args)
            if isinstance(plugin, StaticFilter):
                for pods in self._groups:
                    checkpoint()
                    plugin.verdicts(pods[0])
            elif isinstance(plugin, FilterPlugin):
                self._try_filter(plugin, reads)
            if isinstance(plugin, ScorePlugin):
                self._try_score(plugin)
        return reads

    def reads_of_tier(self, tier: "CustomTier") -> set[Path]:
        """Return the paths that a tier's value function reads."""
        reads: set[Path] = set()
        cluster, value = self._cluster, attributed(tier.name, tier.value)
        view = watched(cluster, reads)
        with counting_unreached_reads(tier.value, reads), _reading_everything_on_failure(reads):
            for victims in (frozenset[int](), frozenset(cluster.bound)):
                value(view, MappingProxyType(self._crowded_placement), victims)
            for node in self._nodes(_MAX_STEPS // max(len(self._neighbours), cluster.n_nodes, 1)):
                checkpoint()
                value(view, MappingProxyType(dict.fromkeys(self._neighbours, node)), frozenset())
        return reads

    def _try_filter(self, plugin: FilterPlugin, reads: set[Path]) -> None:
        initial, crowded = self._state(plugin), self._state(plugin, is_crowded=True)
        n_subjects = max(len(self._subjects), 1)
        nodes = self._nodes(_MAX_STEPS // n_subjects // max(len(self._neighbours), self._cluster.n_nodes, 1))
        for position, i in enumerate(self._subjects):
            if IDENTITY in reads:
                return
            checkpoint()
            plugin.always_rejects(i)
            plugin.possible_nodes(i)
            for state in (crowded, initial):
                data = plugin.pre_filter(state, i)
                if is_active := data is not None and not isinstance(data, Status):
                    plugin.concerned(data)
                    plugin.filter_all(data, state, i)
            # Its own replicas come first, and then as many other pods as the limit allows.
            others = [*self._neighbours[2 * position :], *self._neighbours[: 2 * position]]
            for node in nodes if is_active else ():
                fork = plugin.fork(data, initial, i, node)
                for j in initial.pods_on(node):
                    plugin.remove(fork, j)
                plugin.check(fork)
                for j in others[: max(_MAX_STEPS // n_subjects, 2)]:
                    plugin.add(fork, j)
                    plugin.check(fork)

    def _try_score(self, plugin: ScorePlugin) -> None:
        state, nodes = self._state(plugin), np.arange(self._cluster.n_nodes)
        score = inspect.unwrap(type(plugin).score)  # without the checks of its results
        for i in self._subjects:
            checkpoint()
            try:
                data = plugin.pre_score(state, i, nodes)
                if data is not None and not isinstance(data, Status):
                    score(plugin, data, state, i, nodes)
            except Exception as error:  # it may rely on getting only feasible nodes
                if is_interrupt(error):
                    raise

    def _state(self, plugin: Plugin, *, is_crowded: bool = False) -> State:
        """Return a state that leads to the plugin's watched cluster."""
        state = State.initial(self._cluster)
        if is_crowded:
            claims, state.claims = state.claims, None  # these pods get no devices
            for pod, node in self._crowded_placement.items():
                state.place(pod, node)
            state.claims = claims
        state.cluster = plugin.cluster
        return state

    @cached_property
    def _crowded_placement(self) -> dict[int, int]:
        """A node for every pending pod, in pairs and regardless of all filters."""
        n_nodes = self._cluster.n_nodes
        return {pod: k // 2 % n_nodes for k, pod in enumerate(self._cluster.pending)} if n_nodes else {}

    def _nodes(self, count: int) -> list[int]:
        """Return from 1 to `count` nodes, starting with those that add labels, annotations or taints."""
        return self._nodes_by_novelty[: max(count, 1)]

    @cached_property
    def _nodes_by_novelty(self) -> list[int]:
        seen: set[tuple[str, str | None]] = set()
        novelty = []
        for node in self._cluster.nodes:
            metadata = node.metadata
            traits = {*metadata.labels.items(), *metadata.annotations.items()}
            traits |= {(taint.key, taint.value) for taint in node.spec.taints}
            novelty.append(len(traits - seen))
            seen |= traits
        return sorted(range(len(novelty)), key=lambda n: -novelty[n])


@contextmanager
def _reading_everything_on_failure(reads: set[Path]) -> Iterator[None]:
    """Assume the worst of code that fails in a trial. If it has a mistake, a real call reports that."""
    try:
        with np.errstate(all="ignore"):
            yield
    except ExtensionError:
        reads.add(IDENTITY)
