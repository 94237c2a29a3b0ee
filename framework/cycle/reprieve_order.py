"""Classify a node's potential victims by their PodDisruptionBudgets (PDBs).

*Protected* pods may not be evicted at all. *Violating* pods may be evicted, but that would violate a PDB, so
preemption tries to keep them first. A pod is *guarded* against a preemptor whose priority is below the pod's
allowDisruptionByPriorityGreaterThanOrEqual; such a preemptor may not violate the pod's PDBs.

In the functions below, `lower` lists the pods of lower priority than the preemptor, the most important first,
and `priority` is the preemptor's.

Sources: kube-scheduler 1.34.1 plugins/defaultpreemption/default_preemption.go (filterPodsWithPDBViolation);
KEP-4664 for the guard.
"""

from collections.abc import Collection, Sequence
from typing import TYPE_CHECKING

from ..index.caches import Dependency, cached
from ..rules.eviction_limits import never_evict_mask
from ..rules.queue_preemption import pods_with_queue_class, queue_class_of

if TYPE_CHECKING:
    from ..index.cluster import Cluster
    from ..state.state import State
    from .pdb_tracker import PdbTracker


@cached(Dependency.PODS, any_queue=True)
def _has_guards(cluster: Cluster) -> bool:
    return any(info.min_priority_to_violate_pdb is not None for info in cluster.pods)


def depends_on_terminating(cluster: Cluster) -> bool:
    """Whether marking a pod as terminating can change the results of `protected` and `violating`."""
    return _has_guards(cluster) or never_evict_mask(cluster) is not None


def _guarded(cluster: Cluster, state: State, lower: Sequence[int], priority: int) -> list[int]:
    """Return the pods whose budgets a preemptor of this priority may not break (KEP-4664)."""
    if not _has_guards(cluster):
        return []
    guards, terminating = cluster.guards.data, state.terminating.data
    # A pod that terminates already is not evicted again.
    return [j for j in lower if priority < guards[j] and not terminating[j]]


def exempt(cluster: Cluster, state: State, lower: Sequence[int]) -> set[int]:
    """Return the pods that are exempt from eviction, or that only a queueing system may preempt."""
    pods: set[int] = set()
    if (never_evict := never_evict_mask(cluster)) is not None:
        pods.update(j for j in lower if never_evict[j] and not state.terminating[j])
    if pods_with_queue_class(cluster):
        pods.update(j for j in lower if queue_class_of(cluster, j))
    return pods


def protected(
    cluster: Cluster, state: State, lower: Sequence[int], priority: int, pdb_tracker: PdbTracker
) -> frozenset[int]:
    """Return the pods that must stay: guarded pods whose PDBs are exhausted, and `exempt` pods.

    From the least important up, a guarded pod may be evicted only while each of its budgets has allowance
    left after the earlier potential victims.
    """
    protected_pods = exempt(cluster, state, lower)
    guarded = set(_guarded(cluster, state, lower, priority))
    used: dict[int, int] = {}
    terminating, allowed = state.terminating.data, pdb_tracker.allowed
    for j in reversed(lower) if guarded else ():
        if terminating[j] or j in protected_pods:
            continue
        charges = pdb_tracker.budgets_to_charge(j)
        if j in guarded and [b for b in charges if used.get(b, 0) >= allowed[b]]:
            protected_pods.add(j)
            continue
        for b in charges:
            used[b] = used.get(b, 0) + 1
    return frozenset(protected_pods)


def lowest_guard(cluster: Cluster, pods: Collection[int]) -> int | None:
    """Return the lowest priority that may violate the PDBs of one of some pods; None if none is guarded."""
    guards = (cluster.pods[j].min_priority_to_violate_pdb for j in pods)
    return min((priority for priority in guards if priority is not None), default=None)


def violating(
    cluster: Cluster, state: State, lower: Sequence[int], priority: int, pdb_tracker: PdbTracker
) -> frozenset[int]:
    """Return the pods whose eviction would violate a PDB if all of `lower` were evicted in order.

    Guarded pods are charged first, because only unguarded pods may violate a budget.
    """
    if not pdb_tracker.allowed:
        return frozenset()
    guarded = set(_guarded(cluster, state, lower, priority))
    used: dict[int, int] = {}
    violating_pods: set[int] = set()
    guarded_first = sorted(lower, key=lambda j: j not in guarded) if guarded else lower
    for j in guarded_first:
        for b in pdb_tracker.budgets_to_charge(j):
            used[b] = used.get(b, 0) + 1
            if used[b] > pdb_tracker.allowed[b]:
                violating_pods.add(j)
    return frozenset(violating_pods)
