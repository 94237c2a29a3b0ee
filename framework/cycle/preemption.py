"""DefaultPreemption: evict lower-priority pods so that a pod fits.

On each rejected node on which preemption may help, remove all lower-priority pods. If the preemptor then
fits, reprieve as many as possible: first those whose eviction would violate a budget, then the others, each
by descending importance. The rest are victims. The node with the lowest cost wins.

`preempt` chooses the node, and `dry_run` finds the victims on one node. For speed, `preempt` evaluates most
nodes in bulk (`dry_runs`). A *candidate* is a node on which evictions make the preemptor fit, and a
*protected* pod has a lower priority but may not be evicted (`reprieve_order`).

Sources: kube-scheduler 1.34.1 framework/preemption/preemption.go,
plugins/defaultpreemption/default_preemption.go; KEP-4664 for the guard.

To *reprieve* a pod is to put it back on the node. A *budget* is a PodDisruptionBudget (PDB). A *unit* is a
pod, or a group of pods that can only be evicted together (`group_victims`).
"""

from collections import Counter
from collections.abc import Callable, Collection
from dataclasses import field
from functools import partial
from itertools import chain
from typing import TYPE_CHECKING, Final, cast

import numpy as np

from ...models.errors import InternalError
from ...models.lazy_dataclass import dataclass
from ..definitions import names
from ..definitions.arrays import Bools
from ..definitions.message import fit_error
from ..definitions.status import Code, Status
from ..rules.queue_preemption import preempts_by_priority
from .candidate_cost import Candidate
from .candidate_search import CandidateSearch
from .dry_runs import NO_VICTIMS, screen
from .failure_groups import failure_reasons
from .filter_result import FilterResult
from .group_victims import lower_units_on, nodes_with_atomic_groups
from .node_filter import NodeFilter
from .pdb_tracker import PdbTracker
from .reprieve_order import lowest_guard, protected, violating

if TYPE_CHECKING:
    from ...models.kubernetes.config import DefaultPreemptionArgs
    from ..index.cluster import Cluster
    from ..state.state import State
    from .runtime import Framework

NOT_HELPFUL: Final = Status(
    Code.UNRESOLVABLE, names.DEFAULT_PREEMPTION, ("Preemption is not helpful for scheduling",)
)
GUARDED: Final = "node(s) had pods guarded by allowDisruptionByPriorityGreaterThanOrEqual: {guard}"
"""The reason if the victims' PDBs may not be violated (KEP-4664); `guard` is the lowest priority that may."""
POLICY_NEVER_MESSAGE: Final = "not eligible due to preemptionPolicy=Never."
QUEUEING_SYSTEM_MESSAGE: Final = "left to the pod's queueing system."
WAITING_FOR_VICTIM_MESSAGE: Final = "not eligible due to a terminating pod on the nominated node."
EVICTION_LIMIT_MESSAGE: Final = "skipped: it would exceed the eviction limits."
NO_EVICTIONS: Final = "skipped: evictions are disabled."


@dataclass(slots=True)
class Preemption:
    """The outcome of one preemption attempt.

    Attributes
    ----------
    best : Candidate or None
        The node chosen.
    ineligible : str
        Why the pod may not preempt; it then keeps its nomination.
    limited : str
        Why eviction limits (`models.eviction_limits`) prevent the preemption.
    failed : dict
        The statuses computed so far for nodes that were tried and failed.
    tried : bool[N] or None
        The nodes that count as failed if there is no candidate. Preemption cannot help on the others.
    count_reasons : callable
        Counts the reasons of some of these nodes; valid until the state changes.
    explained : list of Status
        The statuses of the dry runs that `count_reasons` has made.
    """

    best: Candidate | None = None
    ineligible: str = ""
    limited: str = ""
    failed: dict[int, Status] = field(default_factory=dict)
    tried: Bools | None = None
    count_reasons: Callable[[Bools], Counter[str]] | None = None
    explained: list[Status] = field(default_factory=list)

    @property
    def is_guarded(self) -> bool:
        """Whether it failed, on some node because of a guard (KEP-4664); known after `message`."""
        statuses = (*self.failed.values(), *self.explained)
        return self.best is None and not self.limited and any(isinstance(each, Guarded) for each in statuses)

    def message(self, n_nodes: int) -> str:
        """Return why preemption cannot help this pod; empty if it can.

        Call this before the state changes.
        """
        if self.best is not None:
            return ""
        if self.ineligible:
            return f"preemption: {self.ineligible}"
        if self.limited:
            return f"preemption: {self.limited}"
        return f"preemption: {fit_error(n_nodes, self.reason_counts(n_nodes))}"

    def reason_counts(self, n_nodes: int) -> Counter[str]:
        """Count the nodes by the reasons for which preemption does not help; a count may be 0."""
        counts: Counter[str] = Counter()
        counts[NOT_HELPFUL.message] = n_nodes
        if self.tried is not None and self.count_reasons is not None:
            counts[NOT_HELPFUL.message] -= int(np.count_nonzero(self.tried))
            unexplained = self.tried.copy()
            for n, status in self.failed.items():
                unexplained[n] = False
                counts.update(status.reasons)
            counts.update(self.count_reasons(unexplained))
        return counts


def preempt(
    framework: Framework,
    state: State,
    i: int,
    result: FilterResult,
    pdb_tracker: PdbTracker,
    skipped: Collection[int] = (),
) -> Preemption:
    """Find the node on which preemption for pod i has the lowest cost.

    Parameters
    ----------
    framework : Framework
        The framework of the pod's profile.
    state : State
        Not changed.
    i : int
        The preemptor.
    result : FilterResult
        The preemptor's filter results in this state.
    pdb_tracker : PdbTracker
        The current state of the PDBs; not changed.
    skipped : collection of int
        Nodes on which preemption is known not to help.
    """
    cluster = framework.cluster
    ineligible = _ineligible(cluster, state, i, result, skipped)
    if ineligible:
        return Preemption(ineligible=ineligible)
    if cluster.snapshot.limits.evictions == 0:
        return Preemption(limited=NO_EVICTIONS)
    potential = result.nodes_with(Code.UNSCHEDULABLE)
    if skipped:
        potential[list(skipped)] = False
    outcome = Preemption(tried=potential)
    if (
        cluster.pods[i].priority <= cluster.lowest_priority
        and nodes_with_atomic_groups(cluster, state) is None
    ):
        outcome.count_reasons = lambda nodes: Counter({NO_VICTIMS.message: int(np.count_nonzero(nodes))})
        return outcome
    dry_run_on = partial(dry_run, framework, state, i, result=result, pdb_tracker=pdb_tracker)
    status_on = partial(_failure, dry_run_on, outcome.explained)
    outcome.count_reasons = partial(failure_reasons, framework, state, i, result, pdb_tracker, status_on)
    screening = screen(framework, state, i, result, pdb_tracker, potential)
    if not np.count_nonzero(screening.promising):
        return outcome
    args = cast("DefaultPreemptionArgs", framework.profile.args(names.DEFAULT_PREEMPTION))
    min_candidates = max(
        int(np.count_nonzero(potential)) * args.min_candidate_nodes_percentage // 100,
        args.min_candidate_nodes_absolute,
    )
    if not min_candidates:
        # Upstream still tries every node, but keeps no candidate. Such nodes count as not helpful.
        promising = screening.promising.nonzero()[0].tolist()
        potential[[n for n in promising if isinstance(dry_run_on(n), Candidate)]] = False
        return outcome

    best = CandidateSearch(cluster, screening, dry_run_on, min_candidates, outcome.failed).run()
    if best is not None:
        if pdb_tracker.within_limits(best.victims):
            outcome.best = best
        else:
            outcome.limited = EVICTION_LIMIT_MESSAGE
    return outcome


def _failure(dry_run_on: Callable[[int], Candidate | Status], explained: list[Status], n: int) -> Status:
    status = dry_run_on(n)
    assert isinstance(status, Status)  # dry runs on many nodes at once agree with those on one
    explained.append(status)
    return status


def _ineligible(
    cluster: Cluster, state: State, i: int, result: FilterResult, skipped: Collection[int]
) -> str:
    """Return why pod i may not preempt; empty if it may."""
    info = cluster.pods[i]
    if not info.preempts:
        return POLICY_NEVER_MESSAGE
    if not preempts_by_priority(cluster, i):
        return QUEUEING_SYSTEM_MESSAGE
    node = state.nominated.get(i)
    if node is None or node in skipped or result.status(node).code == Code.UNRESOLVABLE:
        return ""
    pods = cluster.pods
    # Wait for victims that are still leaving: those of this round, and those preempted in the input.
    waiting = any(
        pods[j].priority < info.priority
        and state.terminating[j]
        and (pods[j].preempted or not pods[j].terminating)
        for j in state.pods_on(node)
    )
    return WAITING_FOR_VICTIM_MESSAGE if waiting else ""


def dry_run(
    framework: Framework, state: State, i: int, n: int, result: FilterResult, pdb_tracker: PdbTracker
) -> Candidate | Status:
    """Return the victims on node n, or a status if no eviction there helps."""
    cluster, pods = framework.cluster, framework.cluster.pods
    priority = pods[i].priority
    units = lower_units_on(state, n, priority)
    if not units:
        return NO_VICTIMS
    node = NodeFilter(cluster, state, result.cycle_state, n)
    nominated = state.nominations.competitors_on(i, n)
    node.remove(*chain.from_iterable(units.values()))
    status = node.run(nominated)
    if not status.ok:
        return status
    if protected_pods := protected(cluster, state, list(chain.from_iterable(units)), priority, pdb_tracker):
        for unit in [unit for unit in units if not protected_pods.isdisjoint(unit)]:
            node.add(*units.pop(unit))
        if not node.passes(nominated):
            return protected_victims_status(cluster, protected_pods)
    violating_pods = violating(cluster, state, list(chain.from_iterable(units)), priority, pdb_tracker)
    victims: list[int] = []
    for unit in sorted(units, key=violating_pods.isdisjoint):  # violating pods are reprieved first
        node.add(*units[unit])
        if not node.passes(nominated):
            node.remove(*units[unit])
            victims += unit
    if not victims:
        # With all pods back the node is as it was when Filter rejected it.
        raise InternalError(f"{pods[i].key}: node {cluster.node_names[n]} passes without a victim")
    victims.sort(key=lambda j: (-pods[j].priority, pods[j].start))
    return Candidate(n, tuple(victims), len(violating_pods.intersection(victims)))


@dataclass(frozen=True, slots=True)
class Guarded(Status):
    """The status of a node whose victims only the priority `guard` may evict."""

    guard: int = 0


def protected_victims_status(cluster: Cluster, protected_pods: Collection[int]) -> Status:
    """Return the status of a node on which preemption fails because `protected_pods` may not be evicted."""
    if (guard := lowest_guard(cluster, protected_pods)) is None:
        return NOT_HELPFUL
    return Guarded(Code.UNRESOLVABLE, names.DEFAULT_PREEMPTION, (GUARDED.format(guard=guard),), guard)
