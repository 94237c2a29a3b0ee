"""Groups of nodes whose preemption dry runs fail with the same status.

A pod's message counts the statuses of all nodes. One dry run for each group is enough for that.
"""

from typing import TYPE_CHECKING, Any

import numpy as np

from ..definitions.arrays import Bools, Ints
from ..plugins.node_resources_fit import NodeResourcesFit
from .capacity_dry_runs import Attempt, spare_capacity
from .dry_runs import lower_mattering, wanted_of
from .group_victims import nodes_with_whole_groups
from .quick_rejection import nominated_mattering

if TYPE_CHECKING:
    from ..plugins.base import FilterPlugin
    from ..state.state import State
    from .budget_ledger import Ledger
    from .filter_result import FilterResult
    from .runtime import Framework

_MAX_RESOURCES = 30
"""Shortages of more resources do not fit in a key."""


def failure_keys(
    framework: "Framework", state: "State", i: int, result: "FilterResult", ledger: "Ledger", nodes: Ints
) -> Ints:
    """Return a key for each of some ascending nodes whose dry runs fail; equal keys have equal statuses.

    A dry run removes all lower-priority pods, and ends with the first filter that rejects the preemptor with
    the nominated pods, or else without them. A node gets a key of its own if that is not known in bulk.
    """
    keys: Ints = ~nodes
    wanted = wanted_of(result)
    if wanted is None or len(wanted.rows) > _MAX_RESOURCES:
        return keys
    attempt = Attempt(state, i, ledger, wanted, framework.potential_victims.of(state, i, ledger))
    whole = nodes_with_whole_groups(state.cluster, state)
    undecided: Bools = np.ones(len(nodes), dtype=np.bool_) if whole is None else ~whole[nodes]
    no_victims = undecided & (attempt.victims.usage[-1, nodes] == 0)
    keys[no_victims] = 0
    undecided &= ~no_victims
    matters = framework.matters(result.cycle)
    leaving, coming = lower_mattering(state, i, nodes, matters), nominated_mattering(state, i, nodes, matters)
    pods, at = (np.concatenate(both) for both in zip(leaving, coming, strict=True))
    by = np.where(np.arange(len(pods)) < len(leaving[0]), -1, 1)
    for nominated in (True, False):
        size = len(pods) if nominated else len(leaving[0])
        for place, (plugin, data) in enumerate(result.cycle.entries, 1):
            if not undecided.any():
                return keys
            if isinstance(plugin, NodeResourcesFit):
                reasons = _shortages(attempt, nodes, nominated=nominated)
            else:
                changed = size if matters is not None and plugin.name in matters.filters else 0
                reasons = _reasons(attempt, plugin, data, nodes, (pods[:changed], at[:changed], by[:changed]))
            failed = undecided & (reasons > 0)
            keys[failed] = reasons[failed] * 256 + place
            undecided &= reasons == 0
    return keys


def _shortages(attempt: Attempt, nodes: Ints, *, nominated: bool) -> Ints:
    """Return a bit mask of each node's shortages without its lower-priority pods; 0 if there are none."""
    wanted = attempt.wanted
    short = spare_capacity(attempt, attempt.victims.usage, nodes, nominated=nominated) < 0
    oversized = (short[:-1] & (wanted.need > attempt.state.cluster.allocatable[wanted.at][:, nodes])).any(
        axis=0
    )
    bits: Ints = (2 << np.arange(len(short))) @ short + oversized
    return bits


def _reasons(
    attempt: Attempt, plugin: "FilterPlugin", data: Any, nodes: Ints, change: tuple[Ints, Ints, Ints]
) -> Ints:
    """Return a key of each node's status after a change (as in `judge_after`): 0 passes, -1 is unknown."""
    pods, at, _ = change
    after = plugin.judge_after(data, nodes, *change) if pods.size else None
    verdicts = plugin.filter_all(data, attempt.state, attempt.i)[nodes] if after is None else after
    reasons: Ints = verdicts.astype(np.int64)
    if (failed := reasons.nonzero()[0]).size:
        reasons[failed] += plugin.reason_keys(data, attempt.state, nodes[failed]) * 256
    if after is None:
        reasons[at] = -1
    return reasons
