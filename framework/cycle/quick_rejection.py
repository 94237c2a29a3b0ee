"""Find the nodes on which preemption cannot help, for many nodes at once.

Such a node rejects the preemptor, with or without nominated pods, even after all lower-priority pods are
removed. Its preemption dry run can be skipped. This module covers every filter except NodeResourcesFit;
`dry_runs.screen` checks resources before it calls here.

A *relevant* pod is one that matters to a filter other than NodeResourcesFit, and a *nominee* is a pod that is
nominated to a node. In array shapes, K counts the nodes of a call and M the pods that leave them.
"""

from typing import TYPE_CHECKING, Any, Final

import numpy as np

from ..definitions.arrays import Bools, Ints
from ..plugins.node_resources_fit import NodeResourcesFit

if TYPE_CHECKING:
    from ..plugins.base import FilterPlugin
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
    # A change is (pods, their nodes' positions, signs): -1 removes a pod and 1 adds it. The preemptor must
    # pass after each change, that is, both without and with the nominated pods.
    removals = np.full(len(leaving), -1, dtype=np.int64)
    changes = [(leaving, positions, removals)]
    nominees, nominee_positions = relevant_nominees(state, i, nodes, relevant)
    if nominees.size:
        changed_pods = np.concatenate((leaving, nominees))
        changed_positions = np.concatenate((positions, nominee_positions))
        signs = np.concatenate((removals, np.ones(len(nominees), dtype=np.int64)))
        changes.append((changed_pods, changed_positions, signs))
    has_changes = leaving.size or nominees.size
    affected_filters = relevant.filters if relevant is not None and has_changes else frozenset()
    failed = np.zeros(len(nodes), dtype=np.bool_)
    exact = True
    for plugin, data in result.cycle_state.active_filters:
        if isinstance(plugin, NodeResourcesFit) or plugin.name in ignored_filters:
            continue
        if plugin.name not in affected_filters:  # the changes cannot alter its verdicts
            failed |= ~plugin.passing(data, state, i)[nodes]
            continue
        results = [plugin.filter_after_changes(data, nodes, *change) for change in changes]
        for verdicts in results:
            if verdicts is not None:
                failed |= verdicts != 0
        if any(verdicts is None for verdicts in results):
            # The filter cannot evaluate a change in bulk, so only nodes that no pod leaves are decided.
            exact = False
            no_pod_leaves = np.bincount(positions, minlength=len(nodes)) == 0
            failed |= no_pod_leaves & ~plugin.passing(data, state, i)[nodes]
            # Those that pass so far must also pass with their nominees, which takes a check of each node.
            has_nominees = np.bincount(nominee_positions, minlength=len(nodes)) > 0
            for k in np.flatnonzero(no_pod_leaves & has_nominees & ~failed).tolist():
                failed[k] = _rejects_with_nominees(plugin, data, state, i, int(nodes[k]))
    return failed, exact


def _rejects_with_nominees(plugin: "FilterPlugin", data: Any, state: "State", i: int, n: int) -> bool:
    """Whether a filter rejects pod i once the nominees of equal or higher priority are on node n."""
    fork = plugin.fork(data, state, i, n)
    for j in state.nominations.competitors_on(i, n).pods:
        plugin.add(fork, j)
    return plugin.check(fork) != 0


def relevant_nominees(
    state: "State", i: int, nodes: Ints, relevant: "RelevantPods | None"
) -> tuple[Ints, Ints]:
    """List the relevant nominated pods that pod i must allow for, with their nodes' positions."""
    if relevant is None or not state.nominated:
        return _NONE, _NONE
    return pods_with_node_positions(*state.nominations.competitors_among(i, relevant.pods), nodes)


def pods_with_node_positions(pods: Ints, pod_nodes: Ints, nodes: Ints) -> tuple[Ints, Ints]:
    """Return the `pods` whose node is in `nodes` (ascending), and each such node's position in `nodes`."""
    positions = nodes.searchsorted(pod_nodes)
    is_included = nodes.take(positions, mode="clip") == pod_nodes
    return pods[is_included], positions[is_included]
