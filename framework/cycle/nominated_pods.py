"""The pods that matter to a filter, and its verdicts once some of them have arrived or left.

A pod must pass each filter both with and without the nominated pods, and preemption tests it without the pods
of lower priority. Few of these pods are *relevant* to a filter other than NodeResourcesFit, so it runs again
only on their nodes.

A *verdict* is a filter's result for a node: 0 passes, and any other value is a reason. N counts all nodes,
and M some pods.

Source: kube-scheduler 1.34.1 framework/runtime/framework.go (RunFilterPluginsWithNominatedPods).
"""

from typing import TYPE_CHECKING, Any, Final

import numpy as np

from ..definitions.arrays import Bools, Ints, distinct
from ..plugins.base import FilterPlugin, Verdicts

if TYPE_CHECKING:
    from ..state.state import State

UNKNOWN: Final = 255
"""In place of a verdict: only a dry run on the node can tell."""

NO_PODS: Final[Ints] = np.zeros(0, dtype=np.int64)

_FEW_CHANGES: Final = 6
"""Up to this many pods, changing a fork of each node is faster than evaluating the changes in bulk."""


class RelevantPods:
    """The pods that matter to one filter, from the result of its method `concerned`.

    Attributes
    ----------
    pods : int64[M]
        Each pod once.
    selection : int64[M] or bool[P]
        The same, as a mask if the filter gave one. It does so for many pods.
    """

    __slots__ = ("_lower", "_priorities", "concerned", "pods", "selection")

    def __init__(self, concerned: Ints | Bools, priorities: Ints) -> None:
        self.concerned = concerned  # holding it keeps its id valid as a cache key
        is_mask = concerned.dtype == np.bool_
        self.pods = concerned.nonzero()[0] if is_mask else distinct(concerned.astype(np.int64, copy=False))
        self.selection = concerned if is_mask else self.pods
        self._priorities = priorities
        self._lower: tuple[int | None, Ints] = None, NO_PODS

    @property
    def nbytes(self) -> int:
        """The most memory that it holds."""
        return self.concerned.nbytes + 2 * self.pods.nbytes

    def below(self, priority: int) -> Ints:
        """Return those of a lower priority; shared."""
        if self._lower[0] != priority:
            self._lower = priority, self.pods[self._priorities[self.pods] < priority]
        return self._lower[1]


def verdicts_after(
    plugin: FilterPlugin,
    data: Any,
    state: State,
    i: int,
    verdicts: Verdicts,
    nominees: tuple[Ints, Ints] = (NO_PODS, NO_PODS),
    leaving: Ints = NO_PODS,
) -> Verdicts:
    """Return a copy of a filter's verdicts, in which those of the nodes with changes are replaced.

    If many pods leave and the filter cannot evaluate changes in bulk, their nodes are `UNKNOWN`.

    Parameters
    ----------
    verdicts : uint8[N]
    nominees : (int64[M], int64[M])
        The pods that arrive, and their nodes.
    leaving : int64[M]
        The running pods that leave.
    """
    pods, hosts = nominees
    signs = np.full(len(leaving) + len(pods), 1)
    if leaving.size:
        signs[: len(leaving)] = -1
        pods, hosts = np.concatenate((leaving, pods)), np.concatenate((state.node_of[leaving], hosts))
    verdicts = verdicts.copy()
    if len(pods) > _FEW_CHANGES:
        has_change = np.zeros(len(verdicts), dtype=np.bool_)
        has_change[hosts] = True
        nodes, position_of = has_change.nonzero()[0], np.empty(len(verdicts), dtype=np.int64)
        position_of[nodes] = np.arange(len(nodes))
        positions = position_of[hosts]
        if (in_bulk := plugin.filter_after_changes(data, nodes, pods, positions, signs)) is not None:
            verdicts[nodes] = in_bulk
            return verdicts
        verdicts[hosts[: len(leaving)]] = UNKNOWN
        is_known = verdicts[hosts] != UNKNOWN
        pods, hosts, signs = pods[is_known], hosts[is_known], signs[is_known]
    forks: dict[int, Any] = {}
    for j, n, sign in zip(pods.tolist(), hosts.tolist(), signs.tolist(), strict=True):
        if n not in forks:
            forks[n] = plugin.fork(data, state, i, n)
        (plugin.add if sign > 0 else plugin.remove)(forks[n], j)
    for n, fork in forks.items():
        verdicts[n] = plugin.check(fork)
    return verdicts
