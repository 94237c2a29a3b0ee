"""For each pod, the nodes that pass the static filters: those that do not depend on other pods.

The other filters contribute a necessary condition that holds in every state (`FilterPlugin.possible_nodes`).
For example, a node that lacks a required CSI driver is ruled out, whatever pods it has.
"""

from collections.abc import Sequence
from typing import TYPE_CHECKING, cast

import numpy as np

from ..definitions.arrays import ArrayPool, Bools
from ..definitions.plugin_reads import reads_only_node_rules
from ..definitions.status import Status
from ..plugins.base import FilterPlugin, StaticFilter
from ..plugins.node_affinity import NodeAffinity
from .binding import Binding
from .node_rules import node_rules_key

if TYPE_CHECKING:
    from ..index.cluster import Cluster
    from ..state.state import State


class StaticMasks:
    """The feasible nodes of each pod class.

    Classes with equal node rules (`node_rules`) share the results of the filters that read only those.

    Parameters
    ----------
    cluster : Cluster
    binding : Binding
        The profile's Reserve and PreBind steps. A pod for which they always fail has no feasible node.
    order : sequence of FilterPlugin
        All plugins that run at PreFilter or Filter, in the order in which their data is prepared.
    filters, pre_filters : sequence of FilterPlugin
        The plugins that run at the two extension points.
    """

    def __init__(
        self,
        cluster: Cluster,
        binding: Binding,
        order: Sequence[FilterPlugin],
        filters: Sequence[FilterPlugin],
        pre_filters: Sequence[FilterPlugin],
    ) -> None:
        self._cluster = cluster
        self._binding = binding
        self._sharing = [p for p in order if reads_only_node_rules(p.name)]
        self._not_sharing = [
            p
            for p in order
            if p not in self._sharing
            and (isinstance(p, StaticFilter) or type(p).possible_nodes is not FilterPlugin.possible_nodes)
        ]
        self._filters = filters
        self._pre_filters = pre_filters
        self._rejectors = [
            p for p in pre_filters if type(p).always_rejects is not FilterPlugin.always_rejects
        ]
        self._masks: dict[int, Bools] = {}
        self._passed: dict[int, Bools] = {}  # by class, like `_masks`
        self._by_node_rules: dict[int, Bools] = {}
        self._pool = ArrayPool()

    def of(self, i: int) -> Bools:
        """Return the mask of nodes on which pod i passes; bool[N], shared."""
        info = self._cluster.pods[i]
        mask = self._masks.get(info.cls)
        if mask is None:
            if self._binding.can_never_bind(i) or any(plugin.always_rejects(i) for plugin in self._rejectors):
                mask = self._pool.shared(np.zeros(self._cluster.n_nodes, np.bool_))
            else:
                mask = self.passed(i)
            self._masks[info.cls] = mask
        return mask

    def forget(self) -> None:
        """Clear all masks, so that the filters run again."""
        self._masks.clear()
        self._passed.clear()
        self._by_node_rules.clear()
        self._pool = ArrayPool()

    def passed(self, i: int) -> Bools:
        """Return the nodes on which pod i passes, assuming that no plugin rejects it outright."""
        cls = self._cluster.pods[i].cls
        if (mask := self._passed.get(cls)) is None:
            key = node_rules_key(self._cluster, i)
            if (mask := self._by_node_rules.get(key)) is None:
                mask = self._by_node_rules[key] = self._pool.shared(self._passing(self._sharing, i))
            if self._not_sharing:
                mask = self._pool.shared(mask & self._passing(self._not_sharing, i))
            self._passed[cls] = mask
        return mask

    def _passing(self, plugins: Sequence[FilterPlugin], i: int) -> Bools:
        mask = np.ones(self._cluster.n_nodes, dtype=np.bool_)
        for plugin in plugins:
            if not isinstance(plugin, StaticFilter):
                possible = plugin.possible_nodes(i)
                if possible is not None and plugin in self._filters:
                    mask &= possible
                continue
            # A static filter ignores the state, and its data is a verdict for each node, where 0 passes.
            data = plugin.pre_filter(cast("State", None), i)
            if isinstance(data, Status):
                mask[:] = False
            elif data is not None and plugin in self._filters:
                mask &= data == 0
            if isinstance(plugin, NodeAffinity) and plugin in self._pre_filters:
                listed_nodes = plugin.nodes(i)  # the nodes that the affinity lists by name, if any
                if listed_nodes is not None:
                    mask &= listed_nodes
        return mask
