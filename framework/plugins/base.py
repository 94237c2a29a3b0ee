"""Base classes of scheduler plugins.

A plugin is created once per profile and keeps no cycle state. PreFilter and PreScore return data that the
framework passes to the other methods. A *fork* is the mutable part of that data for one node, updated as pods
are added or removed for nominations and preemption dry runs.

`i` is the pod being scheduled, `j` another pod and `n` a node, all as indices into the `Cluster`. In array
shapes, N counts all nodes, K a subset of them and P the pods. A *class* is a set of equivalent pods.

A filter works in two ways, which must agree: `filter_all` evaluates all nodes at once, and `fork`, `add`,
`remove` and `check` evaluate one node. Both give a *verdict*, a small integer that is 0 if the node passes.
Methods with a default implementation are optional, and most of them only enable faster paths.
"""

from __future__ import annotations  # so that users can inspect the signatures

from collections.abc import Hashable
from enum import Enum
from typing import TYPE_CHECKING, Any, ClassVar, Final, NamedTuple

import numpy as np
from numpy.typing import NDArray

from ...models.kubernetes.config import PluginArgs
from ..definitions.arrays import Bools, Ints
from ..definitions.status import Code, Status
from ..index.shortfalls import Shortfall

if TYPE_CHECKING:
    from ..index.cluster import Cluster
    from ..state.state import State

Verdicts = NDArray[np.uint8]
"""A plugin's verdict for each node: an index into `FilterPlugin.codes`, with 0 for success."""

Nodes = Ints | slice
"""Node indices, or `slice(None)` for all nodes."""

MAX_NODE_SCORE: Final = 100


class Scope(Enum):
    """The state that a plugin's result for a node depends on, besides the pod class and the Node.

    This covers verdicts and raw scores; normalisation may depend on other nodes. Unless the scope is
    CLUSTER, the result of `pre_score` must not depend on which nodes are passed to it.
    """

    NODE = 0
    """Nothing: it never changes."""
    PODS = 1
    """The pods of that node."""
    CLUSTER = 2
    """Pods on any node, and their bound resources."""


class NodeCapacity(NamedTuple):
    """A filter that, on some nodes, passes exactly if a sum over the node's pods is within a limit.

    Attributes
    ----------
    nodes : bool[N]
        The nodes on which the filter behaves like this, whichever pods are removed.
    usage : int64[P]
        How much each pod takes; not negative. Preemptors share results if this is the same object.
    spare : int64[N]
        The amount left after adding the incoming pod and the nominated pods; negative if they do not fit.
    verdict : int
        The filter's verdict where they do not fit; 0 if it varies.
    """

    nodes: Bools
    usage: Ints
    spare: Ints
    verdict: int = 0


class Plugin:
    """A plugin of one profile."""

    name: ClassVar[str]
    scope: ClassVar[Scope] = Scope.CLUSTER

    def __init__(self, cluster: Cluster, args: PluginArgs) -> None:
        self.cluster = cluster

    def depends_only_on_load(self, data: Any) -> bool:
        """Whether the result depends only on `data` and a node's allocatable and requested resources.

        If so, results are cached. A built-in plugin's cache key is `id(data)`, so that classes with the same
        data share results; the plugin must therefore keep `data` alive. A custom plugin's cache key is the
        pod's class, so its results may also depend on the pod.
        """
        return False

    def update_taints(self, nodes: Ints) -> None:
        """Update cached results in place after hard taints or cordons of some nodes (int64[K]) change."""


class FilterPlugin(Plugin):
    """A plugin that rejects nodes.

    `codes[v]` is the status code of verdict v. Set `skips_rejected_nodes` if the filter is expensive enough
    to skip nodes that an earlier filter rejected.
    """

    skips_rejected_nodes: ClassVar[bool] = False
    fixed_reasons: ClassVar[bool] = False
    """Whether a verdict has the same messages on every node."""

    codes: ClassVar[tuple[Code, ...]] = (Code.SUCCESS, Code.UNRESOLVABLE)

    # -- Required --

    def pre_filter(self, state: State, i: int) -> Any:
        """Run PreFilter for pod i: None skips the plugin, and a `Status` rejects the pod on all nodes.

        Any other result is passed to the other methods as `data`.
        """
        raise NotImplementedError

    def filter_all(self, data: Any, state: State, i: int) -> Verdicts:
        """Return every node's verdict; read-only uint8[N]."""
        raise NotImplementedError

    def fork(self, data: Any, state: State, i: int, n: int) -> Any:
        """Return an independent copy of the state needed to filter node n."""
        raise NotImplementedError

    def check(self, fork: Any) -> int:
        """Return the verdict for the fork's node."""
        raise NotImplementedError

    def reasons(self, fork: Any, verdict: int) -> tuple[str, ...]:
        """Return the messages for this verdict on the fork's node."""
        raise NotImplementedError

    # -- Required if the pods on a node affect its verdict --

    def add(self, fork: Any, j: int) -> None:
        """Add pod j to the fork's node."""

    def remove(self, fork: Any, j: int) -> None:
        """Remove pod j from the fork's node."""

    def concerned(self, data: Any) -> Ints | Bools | None:
        """Return the pods whose addition or removal can change a verdict; None for none.

        They are given by number, in any order and possibly repeated, or as a mask (bool[P]).
        """
        return None

    # -- Optional: more exact checks and explanations --

    def check_exactly(self, fork: Any) -> int:
        """Return the verdict that the rules imply, regardless of upstream's search order.

        It differs from `check` if upstream's search misses solutions that its rules allow.
        """
        return self.check(fork)

    def possible_nodes(self, i: int) -> Bools | None:
        """Return the nodes that may accept pod i in some state of the round; None for all."""
        return None

    def always_rejects(self, i: int) -> bool:
        """Whether PreFilter rejects pod i in every state of the round."""
        return False

    def shortfalls(self, fork: Any, verdict: int, state: State, i: int) -> tuple[Shortfall, ...]:
        """Return details of pod i's unmet needs on the fork's node; by default, none beyond `reasons`."""
        return ()

    # -- Optional: faster paths --

    def is_state_independent(self, i: int) -> bool:
        """Whether PreFilter's result is the same for all pods of pod i's class in every state."""
        return self.scope is Scope.NODE

    def passing(self, data: Any, state: State, i: int) -> Bools:
        """Return which nodes pass; read-only bool[N]."""
        passes: Bools = self.filter_all(data, state, i) == 0
        return passes

    def filter_passed(self, data: Any, state: State, i: int, passed: Bools) -> Verdicts:
        """Filter the nodes that passed all earlier filters; verdicts of other nodes are ignored."""
        return self.filter_all(data, state, i)

    def reason_keys(self, data: Any, state: State, nodes: Ints) -> Ints:
        """Return a key for each of some nodes; nodes with equal keys and verdicts have equal `reasons`."""
        return np.zeros_like(nodes) if self.fixed_reasons else nodes

    def as_capacity(self, data: Any, state: State, i: int) -> NodeCapacity | None:
        """Describe the filter as a resource, which speeds up preemption; None if it is not like one."""
        return None

    def filter_after_changes(self, data: Any, nodes: Ints, pods: Ints, at: Ints, by: Ints) -> Verdicts | None:
        """Filter nodes in bulk after adding and removing pods; None if each needs its own fork.

        Parameters
        ----------
        data
        nodes : int64[K]
        pods, at, by : int64[M]
            The pods, each one's position in `nodes`, and 1 to add or -1 to remove it.

        Returns
        -------
        uint8[K] or None
            The verdicts that `check` would return for forks with the same changes. `reason_keys` is called
            without the changes, so nodes with equal keys and verdicts must have equal `reasons` after
            the changes too.
        """
        return None

    # -- Derived from the methods above --

    @property
    def depends_on_pods(self) -> bool:
        """Whether adding or removing pods can change a fork."""
        return type(self).add is not FilterPlugin.add or type(self).remove is not FilterPlugin.remove

    def status(self, fork: Any, verdict: int) -> Status:
        """Return the status of a nonzero verdict."""
        return Status(self.codes[verdict], self.name, self.reasons(fork, verdict))


class LocalFilter(FilterPlugin):
    """A filter that depends only on one node and its pods."""

    scope: ClassVar[Scope] = Scope.PODS

    def filter_nodes(self, data: Any, state: State, i: int, nodes: Nodes) -> Verdicts:
        """Return the verdicts of some nodes; uint8[len(nodes)]."""
        raise NotImplementedError

    def filter_all(self, data: Any, state: State, i: int) -> Verdicts:
        """Return every node's verdict."""
        return self.filter_nodes(data, state, i, slice(None))


class StaticFilter(FilterPlugin):
    """A filter that depends only on the pod spec and the Nodes; its data is the array of verdicts."""

    scope: ClassVar[Scope] = Scope.NODE

    def __init__(self, cluster: Cluster, args: PluginArgs) -> None:
        super().__init__(cluster, args)
        self._by_class: dict[int, Verdicts | Status | None] = {}

    def verdicts(self, i: int) -> Verdicts | Status | None:
        """Return every node's verdict for pod i; None skips the plugin, and a `Status` rejects the pod."""
        raise NotImplementedError

    def explain(self, i: int, n: int, verdict: int) -> tuple[str, ...]:
        """Return the messages for this verdict on node n."""
        raise NotImplementedError

    def pre_filter(self, state: State, i: int) -> Any:
        """Return the verdicts, cached by pod class."""
        cls = self.cluster.pods[i].cls_ignoring_claims  # static filters do not read ResourceClaims
        if cls not in self._by_class:
            self._by_class[cls] = self.verdicts(i)
        return self._by_class[cls]

    def filter_all(self, data: Any, state: State, i: int) -> Verdicts:
        """Return the verdicts."""
        verdicts: Verdicts = data
        return verdicts

    def fork(self, data: Any, state: State, i: int, n: int) -> Any:
        """Return the node's verdict, with the pod and the node to explain it."""
        return (int(data[n]), i, n)

    def check(self, fork: Any) -> int:
        """Return the node's verdict."""
        verdict, _, _ = fork
        return int(verdict)

    def reasons(self, fork: Any, verdict: int) -> tuple[str, ...]:
        """Return the messages for the verdict."""
        _, i, n = fork
        return self.explain(i, n, verdict)

    def node_shortfalls(self, i: int, n: int, verdict: int) -> tuple[Shortfall, ...]:
        """Return details of pod i's unmet needs on node n, given its verdict."""
        return ()

    def shortfalls(self, fork: Any, verdict: int, state: State, i: int) -> tuple[Shortfall, ...]:
        """Return details of the pod's unmet needs."""
        _, _, n = fork
        return self.node_shortfalls(i, n, verdict)


class DomainFilter(FilterPlugin):
    """A built-in filter whose PreFilter counts pods in all topology domains, and never rejects a pod."""

    def node_rejection(self, state: State, i: int, n: int) -> Status | None:
        """Return the status that PreFilter and `check` give node n, or None if it passes.

        It reads only the counts that this node needs.
        """
        raise NotImplementedError


class ScorePlugin(Plugin):
    """A plugin that ranks feasible nodes."""

    @property
    def scores(self) -> bool:
        """Whether the plugin produces scores in this cluster."""
        return True

    @property
    def is_relative(self) -> bool:
        """Whether a node's score depends on the other feasible nodes."""
        return self.scope is Scope.CLUSTER or type(self).normalize is not ScorePlugin.normalize

    def score_key(self, i: int) -> Hashable:
        """Return a key that is equal for pods with equal scores on every node; used in `Scope.NODE` only."""
        return self.cluster.pods[i].cls

    def may_prefer(self, i: int) -> bool:
        """Whether scores for pod i's class may differ between nodes in some state of the round."""
        return True

    def pre_score(self, state: State, i: int, nodes: Ints) -> Any:
        """Run PreScore on the feasible nodes: None skips the plugin, and a `Status` ends the cycle."""
        return ()

    def score(self, data: Any, state: State, i: int, nodes: Ints) -> Ints:
        """Return the raw score of each of `nodes`; only `normalize` can make use of fractions."""
        raise NotImplementedError

    def normalize(self, data: Any, scores: Ints) -> Ints:
        """Scale raw scores to 0..100."""
        return scores


def default_normalize(scores: Ints, *, reverse: bool = False) -> Ints:
    """Scale so that the highest score becomes 100; reversed, so that it becomes 0.

    Source: plugins/helper/normalize_score.go.
    """
    highest = scores.max(initial=0)  # a user's raw scores may be fractional
    if highest == 0:
        return np.full_like(scores, MAX_NODE_SCORE) if reverse else scores
    scaled: Ints = scores * MAX_NODE_SCORE // highest
    return MAX_NODE_SCORE - scaled if reverse else scaled
