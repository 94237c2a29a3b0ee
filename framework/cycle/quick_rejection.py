"""Filter many nodes at once as if all pods of lower priority had left, as a preemption dry run first does.

A node that still rejects the preemptor needs no dry run. This module covers every filter except
NodeResourcesFit, for which `DryRunInputs.shortages` gives the result.

A pod is *relevant* to a filter if it can change a verdict. N counts the nodes, and M some pods.
"""

from typing import TYPE_CHECKING

import numpy as np

from ..definitions.arrays import Bools, Ints
from ..plugins.base import Verdicts
from .nominated_pods import NO_PODS, verdicts_after

if TYPE_CHECKING:
    from ..state.state import State
    from .filter_result import FilterRun
    from .runtime import Framework


def verdicts_without_victims(
    framework: Framework, state: State, i: int, run: FilterRun, nodes: Bools
) -> tuple[Verdicts, Ints]:
    """Repeat a filter's run for pod i without the pods of lower priority.

    Returns
    -------
    verdicts : uint8[N]
        Valid on the `nodes` (bool[N]); some may be `UNKNOWN`.
    leaving : int64[M]
        The relevant pods that leave these nodes.
    """
    plugin, data, verdicts = run.plugin, run.data, run.verdicts
    if plugin.skips_rejected_nodes:  # it has not run on these nodes; see `has_verdicts_in_bulk`
        return plugin.filter_passed(data, state, i, nodes), NO_PODS
    relevant = framework.relevant_pods(plugin, data, i)
    if relevant is None or not (lower := relevant.below(state.cluster.pods[i].priority)).size:
        return verdicts, NO_PODS
    hosts = state.node_of[lower]
    leaving = lower[(nodes.take(hosts) & (hosts >= 0)).nonzero()[0]]
    if not leaving.size:
        return verdicts, NO_PODS
    nominees, targets = NO_PODS, NO_PODS
    if run.with_nominees:
        nominees, targets = state.nominations.competitors_among(i, relevant.selection)
        is_affected = np.isin(targets, state.node_of[leaving], kind="table")
        nominees, targets = nominees[is_affected], targets[is_affected]
    return verdicts_after(plugin, data, state, i, verdicts, (nominees, targets), leaving), leaving
