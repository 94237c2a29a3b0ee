"""Recognise quickly that a pod's cycle would fail, for callers that need no message.

A full cluster leaves thousands of pods pending, and greedy tries each of them in every pass. Most of them fit
on no node even without the pods of lower priority, which a few operations on masks can show.
"""

from typing import TYPE_CHECKING

import numpy as np

from ...models.extensions import ACTIVE
from ..dra.extended import device_backed_resources
from ..plugins.base import Scope
from .dry_runs import inputs_of

if TYPE_CHECKING:
    from ..state.state import State
    from .pdb_tracker import PdbTracker
    from .runtime import Framework


def is_hopeless(framework: Framework, state: State, i: int, pdb_tracker: PdbTracker) -> bool:
    """Whether pod i's cycle is certain to fail and to change nothing. False leaves that open."""
    cluster, info = framework.cluster, framework.cluster.pods[i]
    # PostFilter may deallocate a claim, and a failure may withdraw a nomination.
    if (
        (info.has_rare_fields and info.pod.spec.resource_claims)
        or device_backed_resources(cluster, i)
        or i in state.nominated
    ):
        return False
    if ACTIVE:
        return False
    if (inputs := inputs_of(framework, state, i, pdb_tracker)) is None:
        return False
    # A group that is evicted as a whole can only keep some of the lower-priority pods on their nodes.
    nodes = inputs.fitting(framework.statically_passing(i))
    if not np.count_nonzero(nodes):
        return True
    for plugin, data in framework.pre_filter(state, i).active_filters:
        if plugin.scope is Scope.NODE or plugin.skips_rejected_nodes or plugin is inputs.fit:
            continue
        # A pod must also pass without the nominated pods. A verdict to which no victim matters is final.
        relevant = framework.relevant_pods(plugin, data, i)
        if relevant is None or not relevant.below(info.priority).size:
            nodes &= plugin.passing(data, state, i)
    return not np.count_nonzero(nodes)
