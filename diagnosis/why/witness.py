"""Construct a plan that places some pods with kube-scheduler's cycles, without the solver.

Every plan found here is replayed before it is used, and finding none proves nothing.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from ...framework.rules.eviction_limits import never_evict_mask
from ...framework.rules.preemptor_priority import min_preemptor_priority
from ...framework.state.state import State
from ...outcomes.default_limits import default_limits
from ...outcomes.moves.batches import remove_pod
from ...outcomes.outcome import Outcome
from ...solver.steering.run import Guide, SteeredRun

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from ...framework.index.cluster import Cluster


def heuristic_plans(cluster: Cluster, pods: Sequence[int]) -> Iterator[Outcome]:
    """Yield the outcome of the pods' cycles, and then that of cycles before which all victims have left.

    The second serves the groups that do not preempt in their release. It evicts only the pods whose capacity
    is taken, sparing the most important first.
    """
    run = SteeredRun(cluster, Guide({}))
    run.complete(pods)
    yield run.outcome()
    if len(pods) == 1 or not (victims := _possible_victims(cluster, pods)):
        return
    run = SteeredRun(cluster, Guide({}))
    for v in victims:
        run.state.remove(v)
    run.complete(pods)
    free, used_nodes = cluster.allocatable - run.state.requested, set(run.placed.values())
    evicted = []
    for info in sorted((cluster.pods[v] for v in victims), key=lambda info: -info.priority):
        node, usage = info.initial_node, cluster.usage[info.index]
        if node in used_nodes and (free[:, node] < usage).any():
            evicted.append(info.index)
        else:
            free[:, node] -= usage
    initial = State.initial(cluster)
    evictions = [step for v in evicted for step in remove_pod(initial, v)]
    yield Outcome.without_roles([*evictions, *run.moves], run.outcome().allocations)


def _possible_victims(cluster: Cluster, preemptors: Sequence[int]) -> list[int]:
    """Return the running pods that some preemptor may evict, even if their PodDisruptionBudgets are used up.

    A pod's *guard* is the priority needed to violate its budget. Pods whose guard exceeds every preemptor's
    priority are therefore omitted, unless they are terminating.
    """
    pods, never_evict = cluster.pods, never_evict_mask(cluster)
    priority = max(pods[i].priority for i in preemptors)
    return [
        v
        for v in cluster.bound
        if min_preemptor_priority(cluster, v) <= priority
        and (never_evict is None or not never_evict[v])
        and not default_limits(cluster).forbids(v)
        and (
            (guard := pods[v].min_priority_to_violate_pdb) is None or guard <= priority or pods[v].terminating
        )
    ]
