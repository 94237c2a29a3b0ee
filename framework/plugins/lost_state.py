"""Substitutes for plugins that a profile enables at Filter or Score, but disables at PreFilter or PreScore.

Most such plugins cannot find their cycle state, so the attempt ends in an error as soon as they are called
(`LostFilter`, `LostScore`). The others recompute the state. They then reject each node in cases where their
PreFilter would have rejected the pod (`NodeByNode`).

`base.StaticFilter` describes the methods. `i` is the pod being scheduled and `n` a node. A *verdict* is 0 if
the node passes, and otherwise selects a reason.

Source: kube-scheduler 1.34.1 plugins/*, and framework/runtime/framework.go for the texts around the errors.
"""

from typing import TYPE_CHECKING, Any, ClassVar, Final

import numpy as np

from ...models.kubernetes.config import PluginArgs
from ..definitions import names
from ..definitions.arrays import Ints
from ..definitions.default_plugins import PRE_FILTER
from ..definitions.status import Code, Status
from ..index.shortfalls import Shortfall
from .base import Plugin, Scope, ScorePlugin, StaticFilter, Verdicts
from .node_affinity import NodeAffinity

if TYPE_CHECKING:
    from ..index.cluster import Cluster
    from ..state.state import State


_UNWRAPPED_ERRORS: Final = frozenset({names.VOLUME_BINDING, names.DYNAMIC_RESOURCES})
"""These plugins report the cycle state's error unchanged."""

_VERBS: Final = {names.TAINT_TOLERATION: "failed to read", names.INTER_POD_AFFINITY: "failed to read"}
"""The prefix of a scorer's message, if it is not `error reading`."""

NOT_FOUND: Final = "not found"


class LostFilter(StaticFilter):
    """A filter without its PreFilter: any node that reaches it ends the attempt in an error."""

    codes: ClassVar[tuple[Code, ...]] = (Code.SUCCESS, Code.ERROR)

    def __init__(self, cluster: Cluster, name: str) -> None:
        super().__init__(cluster, PluginArgs())
        self.name = name  # type: ignore[misc]  # it stands for a plugin
        self._everywhere: Verdicts = np.ones(cluster.n_nodes, dtype=np.uint8)

    def verdicts(self, i: int) -> Verdicts:
        """Fail on every node."""
        return self._everywhere

    def explain(self, i: int, n: int, verdict: int) -> tuple[str, ...]:
        """Report the missing state."""
        if self.name in _UNWRAPPED_ERRORS:
            return (NOT_FOUND,)
        return (f'error reading "PreFilter{self.name}" from cycleState: {NOT_FOUND}',)


class NodeByNode(StaticFilter):
    """A filter that recomputes its PreFilter state, and rejects each node instead of the pod."""

    def __init__(self, plugin: StaticFilter) -> None:
        super().__init__(plugin.cluster, PluginArgs())
        self.name = plugin.name  # type: ignore[misc]  # it stands for the plugin
        self.codes = plugin.codes  # type: ignore[misc]
        self._plugin = plugin

    def verdicts(self, i: int) -> Verdicts | None:
        """Filter every node; all get the same verdict if PreFilter would reject the pod."""
        result = self._plugin.verdicts(i)
        return np.ones(self.cluster.n_nodes, dtype=np.uint8) if isinstance(result, Status) else result

    def explain(self, i: int, n: int, verdict: int) -> tuple[str, ...]:
        """Return the plugin's status for the node, or for the pod."""
        result = self._plugin.verdicts(i)
        # NodeAffinity detects conflicting terms only in PreFilter, so its Filter reports a plain mismatch.
        if isinstance(result, Status) and not isinstance(self._plugin, NodeAffinity):
            return result.reasons
        return self._plugin.explain(i, n, verdict)

    def node_shortfalls(self, i: int, n: int, verdict: int) -> tuple[Shortfall, ...]:
        """Return the plugin's details for the node."""
        result = self._plugin.verdicts(i)
        return () if isinstance(result, Status) else self._plugin.node_shortfalls(i, n, verdict)


class LostScore(ScorePlugin):
    """A scorer without its PreScore: the attempt fails with an error if several nodes are feasible."""

    scope: ClassVar[Scope] = Scope.NODE

    def __init__(self, cluster: Cluster, name: str) -> None:
        super().__init__(cluster, PluginArgs())
        self.name = name  # type: ignore[misc]  # it stands for a plugin

    def pre_score(self, state: State, i: int, nodes: Ints) -> Any:
        """Fail."""
        verb = _VERBS.get(self.name, "error reading")
        text = f'{verb} "PreScore{self.name}" from cycleState: {NOT_FOUND}'
        text = f'running Score plugins: plugin "{self.name}" failed with: {text}'
        return Status(Code.ERROR, self.name, (text,))


def without_pre_filter(cluster: Cluster, plugin: Plugin, *, lost: bool) -> Plugin:
    """Return the substitute for a filter whose PreFilter is disabled.

    `lost` is whether the plugin needs PreFilter's state and cannot recompute it.
    """
    if lost:
        return LostFilter(cluster, plugin.name)
    has_pre_filter = PRE_FILTER in cluster.release.plugins[plugin.name].points
    return NodeByNode(plugin) if has_pre_filter and isinstance(plugin, StaticFilter) else plugin
