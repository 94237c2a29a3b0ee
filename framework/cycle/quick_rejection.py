"""Find the nodes on which preemption cannot help, for many nodes at once.

Such a node rejects the preemptor, with or without nominated pods, even after all lower-priority pods are
removed. Its preemption dry run can be skipped. This module covers every filter except NodeResourcesFit;
`dry_runs.screen` checks resources before it calls here.

A *relevant* pod is one that matters to a filter other than NodeResourcesFit, and a *nominee* is a pod that is
nominated to a node. In array shapes, K counts the nodes of a call and M the pods that leave them.
"""

from typing import TYPE_CHECKING, Final

import numpy as np

from ..definitions.arrays import Bools, Ints
from ..plugins.node_resources_fit import NodeResourcesFit
from .node_filter import NO_CHANGES, UNKNOWN, verdicts_after

if TYPE_CHECKING:
    from ..state.state import State
    from .filter_result import FilterResult
    from .nominated_pods import RelevantPods

_NONE: Final[Ints] = np.zeros(0, dtype=np.int64)


def rejected_after_removal(
    result: "FilterResult",
    state: "State",
    i: int,
    nodes: Ints,
    relevant: "RelevantPods | None",
    leaving: Ints,
    positions: Ints,
    ignored_filters: tuple[str, ...] = (),
) -> tuple[Bools, bool]:
    """Return the nodes on which a filter other than NodeResourcesFit rejects pod i after some pods leave.

    Parameters
    ----------
    result : FilterResult
        The verdicts of pod i in this state.
    state : State
    i : int
        The preemptor.
    nodes : int64[K]
        Ascending.
    relevant : RelevantPods or None
        The pods that matter to other filters than NodeResourcesFit.
    leaving, positions : int64[M]
        The pods that leave, and the position of each pod's node in `nodes`.
    ignored_filters : tuple of str
        Further filters to ignore; `relevant` must ignore them too.

    Returns
    -------
    failed : bool[K]
    exact : bool
        Whether the nodes that are not in `failed` are certain to pass. If false, this is certain only for
        the nodes from which no pod leaves.
    """
    # The preemptor must pass both without and with the nominated pods.
    passes = [NO_CHANGES.plus(leaving, positions, -1)]
    nominees, nominee_positions = relevant_nominees(state, i, nodes, relevant)
    if nominees.size:
        passes.append(passes[0].plus(nominees, nominee_positions, 1))
    failed = np.zeros(len(nodes), dtype=np.bool_)
    exact = True
    for plugin, data in result.cycle_state.active_filters:
        if isinstance(plugin, NodeResourcesFit) or plugin.name in ignored_filters:
            continue
        if relevant is None or plugin.name not in relevant.filters or not passes[-1].pods.size:
            failed |= ~plugin.passing(data, state, i)[nodes]
            continue
        for changes in passes:
            verdicts = verdicts_after(plugin, data, state, i, nodes, changes)
            failed |= verdicts > 0
            exact = exact and UNKNOWN not in verdicts
    return failed, exact


def relevant_nominees(
    state: "State", i: int, nodes: Ints, relevant: "RelevantPods | None"
) -> tuple[Ints, Ints]:
    """List the relevant nominated pods that pod i must allow for, with their nodes' positions."""
    if relevant is None or not state.nominated:
        return _NONE, _NONE
    return pods_with_node_positions(*relevant.competitors(state, i), nodes)


def pods_with_node_positions(pods: Ints, pod_nodes: Ints, nodes: Ints) -> tuple[Ints, Ints]:
    """Return the `pods` whose node is in `nodes` (ascending), and each such node's position in `nodes`."""
    positions = nodes.searchsorted(pod_nodes)
    is_included = nodes.take(positions, mode="clip") == pod_nodes
    return pods[is_included], positions[is_included]
