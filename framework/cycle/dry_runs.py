"""Vectorised preemption dry runs for nodes on which reprieving is arithmetic.

A node is *plain* for a preemptor if at most one potential victim affects a filter other than
NodeResourcesFit, and none is guarded or protected or has two budgets. If the other filters reject the
preemptor beside that one pod, it is a *forced* victim. Every other pod is reprieved if the preemptor still
fits. The result equals that of `preemption.dry_run`, which handles all other nodes except *hopeless* ones:
those that reject the pod even without any potential victim.
"""

from typing import TYPE_CHECKING, Final

import numpy as np

from ..plugins.node_resources_fit import NodeResourcesFit, Wanted
from ..vocabulary.arrays import Bools, Ints
from .candidate_cost import CandidateCost
from .importance import importance_of
from .quick_rejection import hopeless, located
from .room_runs import Attempt
from .whole_groups import nodes_with_whole_groups

if TYPE_CHECKING:
    from ..state.state import State
    from .budget_ledger import Ledger
    from .filter_result import FilterResult
    from .runtime import Framework

_NONE: Final[Ints] = np.zeros(0, dtype=np.int64)


class DryRuns:
    """The dry runs of one preemptor on the plain ones among some nodes.

    Parameters
    ----------
    framework : Framework
        Of the preemptor's profile.
    state : State
    i : int
        The preemptor.
    result : FilterResult
        Its verdicts in this state.
    ledger : Ledger
    nodes : int64[K]
        Ascending, at least one; an eviction may help there.

    Attributes
    ----------
    judged : bool[K]
        The nodes that are plain or hopeless.
    helps : bool[K]
        The plain nodes that are candidates.
    violations : int64[K]
        How many of a candidate's victims break a budget.
    """

    __slots__ = ("_nodes", "_runs", "helps", "judged", "violations")

    def __init__(
        self,
        framework: "Framework",
        state: "State",
        i: int,
        result: "FilterResult",
        ledger: "Ledger",
        nodes: Ints,
    ) -> None:
        self._nodes = nodes
        self.judged: Bools = np.zeros(len(nodes), dtype=np.bool_)
        self.helps: Bools = np.zeros(len(nodes), dtype=np.bool_)
        self.violations: Ints = np.zeros(len(nodes), dtype=np.int64)
        wanted = _wanted(result)
        if wanted is None:
            return
        failed, special, forced = _by_other_filters(framework, state, i, result, nodes)
        self.judged = failed
        if failed.all():
            return
        attempt = Attempt(state, i, ledger, wanted)
        runs = self._runs = framework.room_runs.of(attempt, forcing=bool((forced >= 0).any()))
        runs.learn(attempt, nodes[~failed], forced[~failed])
        fits = runs.fits[nodes] & ~failed
        self.helps = fits & runs.evicts[nodes] & ~special
        # A pod that fits without a victim was rejected for no reason: the dry run of one node reports that.
        self.judged = ~fits | self.helps
        self.violations = runs.costs[0, nodes] * self.helps

    def least(self, places: Ints) -> tuple[CandidateCost, int]:
        """Return the least cost among some places that help (at least one), and which place it is."""
        costs = self._runs.costs[:, self._nodes[places]]
        best = np.lexsort(costs[::-1])[0]
        return CandidateCost(*costs[:, best].tolist()), int(places[best])


def _wanted(result: "FilterResult") -> Wanted | None:
    """Return the preemptor's requests; None if its dry runs depend on more than capacity."""
    cycle = result.cycle
    if cycle.rejected is not None or any(plugin.in_turn for plugin, _ in cycle.entries):
        return None
    for plugin, data in cycle.entries:
        if isinstance(plugin, NodeResourcesFit):
            wanted: Wanted = data
            exact = plugin.cluster.dtype is not object and not any(wanted.served)
            return wanted if exact else None
    return None


def _by_other_filters(
    framework: "Framework", state: "State", i: int, result: "FilterResult", nodes: Ints
) -> tuple[Bools, Bools, Ints]:
    """Judge some nodes by all filters but NodeResourcesFit.

    Returns
    -------
    failed : bool[K]
        The hopeless nodes.
    special : bool[K]
        The nodes that are not plain because of these filters or because of whole groups.
    forced : int64[K]
        The forced victim of each node, -1 for none.
    """
    cluster, matters = framework.cluster, framework.matters(result.cycle)
    pods = at = _NONE
    if matters is not None:
        lower = matters.pods[importance_of(cluster).priorities[matters.pods] < cluster.pods[i].priority]
        pods, at = located(lower, state.node_of[lower].astype(np.int64), nodes)
    failed, exact = hopeless(result, state, i, nodes, matters, pods, at)
    crowd = np.bincount(at, minlength=len(nodes))
    special = crowd > (1 if exact else 0)
    whole = nodes_with_whole_groups(cluster, state)
    if whole is not None:
        special |= whole[nodes]
        failed &= ~whole[nodes] | (crowd == 0)  # a pod that satisfies an affinity may stay with its group
    forced = np.full(len(nodes), -1, dtype=np.int64)
    single = ~(failed | special)[at]
    if single.any():
        single &= hopeless(result, state, i, nodes, matters, _NONE, _NONE)[0][at]
        forced[at[single]] = pods[single]
    return failed, special, forced
