"""Group the nodes whose preemption dry runs fail for the same reason.

The message of an unschedulable pod counts the nodes by the reason why preemption does not help there. With
these groups, one dry run per group is enough to write that message.

Nodes are grouped by an integer *key* that packs the rejecting filter, its *verdict* (0 passes, any other
value is a reason) and the details that its message depends on. Pod i is the preemptor, and a pod is
*relevant* if it matters to a filter other than NodeResourcesFit. A key has one of two layouts:

                        | bytes 2 and up             | byte 1  | byte 0
    most filters        | `FilterPlugin.reason_keys` | verdict | filter number, from 1
    NodeResourcesFit    | bit mask of shortages (`_shortages`) | filter number, from 1

Arrays of capacity have a row for each resource that pod i requests, and a last row for pod slots.
"""

from typing import TYPE_CHECKING, Any, Final, NamedTuple

import numpy as np

from ..definitions.arrays import Bools, Ints
from ..plugins.node_resources_fit import NodeResourcesFit
from .capacity_dry_runs import DryRunInputs, spare_capacity
from .dry_runs import relevant_victims, requests_of
from .group_victims import nodes_with_atomic_groups
from .quick_rejection import relevant_nominees

if TYPE_CHECKING:
    from ..plugins.base import FilterPlugin
    from ..state.state import State
    from .filter_result import FilterResult
    from .pdb_tracker import PdbTracker
    from .runtime import Framework

_MAX_RESOURCES = 30
"""The largest number of requested resources whose shortages fit in the bits of a key."""

_BYTE: Final = 256
"""Multiplying a key by this frees its lowest byte for one more value."""

_POD_SLOTS: Final = -1
_NO_VICTIMS_KEY: Final = 0
_UNKNOWN: Final = -1


class _PodChanges(NamedTuple):
    """Pods that leave (sign -1) or arrive (sign 1), and the index of each one's node in `nodes`."""

    pods: Ints
    positions: Ints
    signs: Ints


_NONE: Final[Ints] = np.zeros(0, dtype=np.int64)
_NO_CHANGES: Final = _PodChanges(_NONE, _NONE, _NONE)


def failure_keys(
    framework: "Framework",
    state: "State",
    i: int,
    result: "FilterResult",
    pdb_tracker: "PdbTracker",
    nodes: Ints,
) -> Ints:
    """Return a key for each of the sorted `nodes` that rejected the pod. Equal keys mean equal statuses.

    A dry run removes all lower-priority pods and runs the filters, first with the nominated pods and then
    without them. Its status is that of the first filter that rejects the preemptor. If that filter cannot be
    determined for all nodes at once, the node gets a unique key.
    """
    keys: Ints = ~nodes  # negative and unique, until a node's reason is known
    requests = requests_of(result)
    if requests is None or len(requests.rows) > _MAX_RESOURCES:  # None: capacity cannot be checked in bulk
        return keys
    inputs = DryRunInputs(
        state, i, pdb_tracker, requests, framework.potential_victims.of(state, i, pdb_tracker)
    )
    # If a group's pods can only be evicted together, their nodes keep their unique keys.
    has_atomic_group = nodes_with_atomic_groups(state.cluster, state)
    undecided: Bools = (
        np.ones(len(nodes), dtype=np.bool_) if has_atomic_group is None else ~has_atomic_group[nodes]
    )
    n_victims = inputs.victims.usage[_POD_SLOTS, nodes]  # each victim uses one pod slot
    no_victims = undecided & (n_victims == 0)
    keys[no_victims] = _NO_VICTIMS_KEY
    undecided &= ~no_victims
    relevant = framework.relevant_pods(result.cycle_state)
    victims, victim_positions = relevant_victims(state, i, nodes, relevant)
    nominees, nominee_positions = relevant_nominees(state, i, nodes, relevant)
    without_nominees = _PodChanges(victims, victim_positions, np.full(len(victims), -1))
    with_nominees = _PodChanges(
        pods=np.concatenate((victims, nominees)),
        positions=np.concatenate((victim_positions, nominee_positions)),
        signs=np.concatenate((without_nominees.signs, np.full(len(nominees), 1))),
    )
    for nominated in (True, False):
        changes = with_nominees if nominated else without_nominees
        for filter_number, (plugin, data) in enumerate(result.cycle_state.active_filters, 1):
            if not undecided.any():
                return keys
            if isinstance(plugin, NodeResourcesFit):
                reasons = _shortages(inputs, nodes, nominated=nominated)
            else:
                is_affected = relevant is not None and plugin.name in relevant.filters
                reasons = _reasons(inputs, plugin, data, nodes, changes if is_affected else _NO_CHANGES)
            failed = undecided & (reasons > 0)
            keys[failed] = reasons[failed] * _BYTE + filter_number
            undecided &= reasons == 0  # a node with an unknown reason keeps its unique key
    return keys


def _shortages(inputs: DryRunInputs, nodes: Ints, *, nominated: bool) -> Ints:
    """Return a bit mask of each node's shortages without its lower-priority pods; 0 if there are none."""
    requests = inputs.requests
    short = spare_capacity(inputs, inputs.victims.usage, nodes, nominated=nominated) < 0
    # The allocatable amounts of the requested resources only.
    allocatable = inputs.state.cluster.allocatable[requests.row_index][:, nodes]
    short_of_resource = short[:-1]  # without the row of pod slots
    # A request above the node's whole allocatable changes the status to UnschedulableAndUnresolvable.
    oversized = (short_of_resource & (requests.demand > allocatable)).any(axis=0)
    # Bit 0 is `oversized`, and bit r + 1 is row r of `short`.
    bit_of_row = 2 << np.arange(len(short))  # 2, 4, 8, ...
    bits: Ints = bit_of_row @ short + oversized
    return bits


def _reasons(
    inputs: DryRunInputs, plugin: "FilterPlugin", data: Any, nodes: Ints, changes: _PodChanges
) -> Ints:
    """Return a key for one filter's status on each node after the changes: 0 if it passes, or `_UNKNOWN`."""
    unknown_positions = _NONE
    verdicts = plugin.filter_after_changes(data, nodes, *changes) if changes.pods.size else None
    if verdicts is None:
        # Nothing changes, or the filter cannot evaluate changes in bulk. Its current verdicts then hold for
        # the nodes without a change.
        verdicts = plugin.filter_all(data, inputs.state, inputs.i)[nodes]
        unknown_positions = changes.positions
    reasons: Ints = verdicts.astype(np.int64)
    failed = reasons.nonzero()[0]
    if failed.size:  # the lowest byte is the verdict, and the rest distinguishes its messages
        reasons[failed] += plugin.reason_keys(data, inputs.state, nodes[failed]) * _BYTE
    reasons[unknown_positions] = _UNKNOWN
    return reasons
