"""Count the nodes by the reason for which a preemption dry run fails there, without a dry run on each.

A dry run removes all lower-priority pods and runs the filters, first with the nominated pods and then without
them. Its status is that of the first filter that rejects the preemptor, or else names the guard of the
pods that may not leave.
"""

from collections import Counter
from collections.abc import Callable
from typing import TYPE_CHECKING

import numpy as np

from ..definitions.arrays import Bools, representatives
from ..definitions.status import Status
from .dry_runs import NO_VICTIMS, has_verdicts_in_bulk, inputs_of
from .filter_result import FilterResult, FilterRun
from .group_victims import nodes_with_atomic_groups
from .nominated_pods import UNKNOWN
from .quick_rejection import verdicts_without_victims

if TYPE_CHECKING:
    from ..state.state import State
    from .pdb_tracker import PdbTracker
    from .runtime import Framework


def failure_reasons(
    framework: Framework,
    state: State,
    i: int,
    result: FilterResult,
    pdb_tracker: PdbTracker,
    dry_run_on: Callable[[int], Status],
    nodes: Bools,
) -> Counter[str]:
    """Count the reasons for which preemption fails on `nodes` (bool[N]); a count may be 0."""
    counts: Counter[str] = Counter()
    unexplained = nodes.copy()
    inputs = inputs_of(framework, state, i, pdb_tracker)
    if inputs is not None and has_verdicts_in_bulk(result.cycle_state):
        if (has_atomic_group := nodes_with_atomic_groups(state.cluster, state)) is not None:
            nodes = nodes & ~has_atomic_group
        without_victims = nodes & ~inputs.victims.has_pods
        counts[NO_VICTIMS.message] = int(np.count_nonzero(without_victims))
        unexplained ^= without_victims
        passed = nodes ^ without_victims
        for run in result.runs[len(result.static.runs) :]:  # preemption is not tried where those reject
            if not np.count_nonzero(passed):
                break
            if run.shortages:
                repeated = FilterRun(
                    run.plugin, run.data, run.verdicts, shortages=(left := inputs.shortages())
                )
                rejected = left.union & passed
                passed ^= rejected
            else:
                verdicts, leaving = verdicts_without_victims(framework, state, i, run, passed)
                if not np.count_nonzero(rejected := np.logical_and(verdicts, passed)):
                    continue
                repeated = run._replace(verdicts=verdicts)
                passed ^= rejected
                if leaving.size:
                    rejected &= verdicts != UNKNOWN
            repeated.count_reasons(state, i, rejected, dry_run_on, counts)
            unexplained ^= rejected
        # The preemptor fits on the remaining nodes without all these pods, so protected ones keep it out.
        if (guarded := passed.nonzero()[0]).size:
            inputs.victims.prepare(state, pdb_tracker, guarded)
            for position, count in representatives(inputs.victims.guards[guarded]):
                counts.update(dict.fromkeys(dry_run_on(guarded.item(position)).reasons, count))
            unexplained ^= passed
    for n in unexplained.nonzero()[0].tolist():
        counts.update(dry_run_on(n).reasons)
    return counts
