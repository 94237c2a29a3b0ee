"""DefaultPreemption: evict lower-priority pods so that a pod fits.

On each rejected node on which preemption may help, remove all lower-priority pods. If the preemptor then
fits, reprieve as many as possible: first those whose eviction would violate a budget, then the others, each
by descending importance. The rest are victims. The node with the lowest cost wins.

Sources: kube-scheduler 1.34.1 framework/preemption/preemption.go,
plugins/defaultpreemption/default_preemption.go; KEP-4664 for the guard.
"""

from collections import Counter
from collections.abc import Callable, Collection
from dataclasses import dataclass, field
from functools import partial
from typing import TYPE_CHECKING, Final, cast

import numpy as np

from ...models.errors import InternalError
from ..definitions import names
from ..definitions.arrays import Bools, Ints
from ..definitions.message import fit_error
from ..definitions.status import Code, Status
from ..rules.queue_preemption import preempts_by_priority
from .budget_ledger import Ledger
from .candidate_cost import Candidate, CandidateCost, cost_of
from .dry_runs import DryRuns, screen
from .failure_groups import failure_keys
from .filter_result import FilterResult
from .group_victims import nodes_with_whole_groups, units_of
from .node_filter import NodeFilter
from .reprieve_order import protected, violating

if TYPE_CHECKING:
    from ...models.kubernetes.config import DefaultPreemptionArgs
    from ..index.cluster import Cluster
    from ..state.state import State
    from .runtime import Framework

NOT_HELPFUL: Final = Status(
    Code.UNRESOLVABLE, names.DEFAULT_PREEMPTION, ("Preemption is not helpful for scheduling",)
)
NO_VICTIMS: Final = Status(
    Code.UNRESOLVABLE, names.DEFAULT_PREEMPTION, ("No preemption victims found for incoming pod",)
)
GUARDED: Final = "node(s) had pods guarded by allowDisruptionByPriorityGreaterThanOrEqual: {guard}"
"""Why less important pods stay all the same (KEP-4664): the lowest of the guards that are not reached."""
NEVER: Final = "not eligible due to preemptionPolicy=Never."
QUEUED: Final = "left to the pod's queueing system."
WAITING: Final = "not eligible due to a terminating pod on the nominated node."
LIMITED: Final = "skipped: it would exceed the eviction limits."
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
    judged : bool[N]
        Failed nodes whose status is not yet computed. Preemption cannot help on the remaining nodes.
    retry : callable
        Computes the status of such a node; valid until the state changes.
    keys : callable
        Returns a key for each of some such nodes; those with equal keys have equal statuses.
    """

    best: Candidate | None = None
    ineligible: str = ""
    limited: str = ""
    failed: dict[int, Status] = field(default_factory=dict)
    judged: Bools | None = None
    retry: Callable[[int], Candidate | Status] | None = None
    keys: Callable[[Ints], Ints] | None = None

    def message(self, n_nodes: int) -> str:
        """Return why preemption cannot help this pod; empty if it can.

        Ask before the state changes.
        """
        if self.best is not None:
            return ""
        if self.ineligible:
            return f"preemption: {self.ineligible}"
        if self.limited:
            return f"preemption: {self.limited}"
        statuses = Counter(self.failed.values())
        if self.retry is not None and self.keys is not None and self.judged is not None and self.judged.any():
            nodes = self.judged.nonzero()[0]
            _, first, sizes = np.unique(self.keys(nodes), return_index=True, return_counts=True)
            for n, size in zip(nodes[first].tolist(), sizes.tolist(), strict=True):
                status = self.retry(n)
                assert isinstance(status, Status)  # dry runs on many nodes at once agree with those on one
                statuses[status] += size
        statuses[NOT_HELPFUL] += n_nodes - statuses.total()
        return f"preemption: {fit_error(n_nodes, +statuses)}"


def preempt(
    framework: "Framework", state: "State", i: int, result: FilterResult, ledger: Ledger
) -> Preemption:
    """Look for the node where pod i costs the least.

    Parameters
    ----------
    framework : Framework
        Of the pod's profile.
    state : State
        Not changed.
    i : int
        The preemptor.
    result : FilterResult
        Its verdicts in this state.
    ledger : Ledger
        The budgets; not changed.
    """
    cluster = framework.cluster
    ineligible = _ineligible(cluster, state, i, result)
    if ineligible:
        return Preemption(ineligible=ineligible)
    if cluster.snapshot.limits.evictions == 0:
        return Preemption(limited=NO_EVICTIONS)
    retry = partial(dry_run, framework, state, i, result=result, ledger=ledger)
    judged: Bools = np.zeros(cluster.n_nodes, dtype=np.bool_)
    outcome = Preemption(
        judged=judged, retry=retry, keys=partial(failure_keys, framework, state, i, result, ledger)
    )
    args = cast("DefaultPreemptionArgs", framework.profile.args(names.DEFAULT_PREEMPTION))
    potential = np.flatnonzero(result.codes == Code.UNSCHEDULABLE.value)
    if (
        cluster.pods[i].priority <= cluster.lowest_priority
        and nodes_with_whole_groups(cluster, state) is None
    ):
        judged[potential], outcome.keys = True, np.zeros_like  # no node has a victim
        return outcome
    screening = screen(framework, state, i, result, ledger, potential)
    judged[potential[screening.hopeless]] = True
    promising = np.flatnonzero(~screening.hopeless)
    wanted = max(
        cluster.n_nodes * args.min_candidate_nodes_percentage // 100, args.min_candidate_nodes_absolute
    )
    size = wanted + wanted // 8  # nodes at once: often enough, and not many more than that
    best: tuple[CandidateCost, Candidate | int] | None = None
    found, clean = 0, False
    for start in range(0, len(promising), size):
        places = promising[start : start + size]
        nodes = potential[places]
        together = DryRuns(framework, state, i, result, ledger, nodes, screening.at(places))
        helps = together.helps.copy()
        broken = together.violations.copy()
        for place in np.flatnonzero(~together.judged).tolist():
            if _enough(helps[:place], broken[:place], found, clean=clean, wanted=wanted) is not None:
                break
            tried = retry(int(nodes[place]))
            if isinstance(tried, Status):
                outcome.failed[int(nodes[place])] = tried
                continue
            helps[place], broken[place] = True, tried.violations
            cost = cost_of(cluster, tried)
            if best is None or cost < best[0]:
                best = cost, tried
        end = _enough(helps, broken, found, clean=clean, wanted=wanted)
        mine = np.flatnonzero(together.helps[:end])
        if mine.size:
            cost, place = together.least(mine)
            if best is None or cost < best[0]:
                best = cost, int(nodes[place])
        if end is not None:
            break
        judged[nodes[together.judged & ~together.helps]] = True
        found += int(helps.sum())
        clean |= bool((broken[helps] == 0).any())
    if best is not None:
        chosen = retry(best[1]) if isinstance(best[1], int) else best[1]
        assert isinstance(chosen, Candidate)  # dry runs on many nodes at once agree with those on one
        if ledger.within_limits(chosen.victims):
            outcome.best = chosen
        else:
            outcome.limited = LIMITED
    return outcome


def _enough(helps: Bools, broken: Ints, found: int, *, clean: bool, wanted: int) -> int | None:
    """Return after how many of some nodes there are enough candidates, one without violations among them.

    Parameters
    ----------
    helps : bool[K]
    broken : int64[K]
        How many budgets each candidate's victims break.
    found : int
        How many candidates there are already; `clean` says whether one of them is without violations.
    """
    if found + len(helps) < wanted:
        return None
    done = clean | np.logical_or.accumulate(helps & (broken == 0))
    done &= found + np.cumsum(helps) >= wanted
    return int(done.argmax()) + 1 if done.any() else None


def _ineligible(cluster: "Cluster", state: "State", i: int, result: FilterResult) -> str:
    """Return why pod i may not preempt; empty if it may."""
    info = cluster.pods[i]
    if not info.preempts:
        return NEVER
    if not preempts_by_priority(cluster, i):
        return QUEUED
    node = state.nominated.get(i)
    if node is None or result.codes[node] == Code.UNRESOLVABLE:
        return ""
    pods = cluster.pods
    waiting = any(
        pods[j].priority < info.priority
        and state.terminating[j]
        and (pods[j].preempted or not pods[j].terminating)
        for j in state.pods_on(node)
    )
    return WAITING if waiting else ""


def dry_run(
    framework: "Framework", state: "State", i: int, n: int, result: FilterResult, ledger: Ledger
) -> Candidate | Status:
    """Find the victims on one node; a status if no eviction there helps."""
    whole = nodes_with_whole_groups(framework.cluster, state)
    if whole is not None and whole[n]:
        return _dry_run_of_units(framework, state, i, n, result, ledger)
    pods = framework.cluster.pods
    priority = pods[i].priority
    lower = [j for j in state.pods_on(n) if pods[j].priority < priority]
    if not lower:
        return NO_VICTIMS
    node = NodeFilter(framework.cluster, state, result.cycle, n)
    nominated = state.nominations.beside(i, n)
    for j in lower:
        node.remove(j)
    status = node.run(nominated)
    if not status.ok:
        return status
    lower.sort(key=lambda j: (-pods[j].priority, pods[j].start))
    kept = protected(framework.cluster, state, lower, priority, ledger)
    if kept:
        for j in kept:
            node.add(j)
        if not node.passes(nominated):
            return guarded_by(framework.cluster, kept)
        lower = [j for j in lower if j not in kept]
    breaking = violating(framework.cluster, state, lower, priority, ledger)
    victims: list[int] = []
    violations = 0
    for j in (*(j for j in lower if j in breaking), *(j for j in lower if j not in breaking)):
        node.add(j)
        if not node.passes(nominated):
            node.remove(j)
            victims.append(j)
            violations += j in breaking
    if not victims:
        # With all pods back the node is as it was when Filter rejected it.
        raise InternalError(f"{pods[i].key}: node {framework.cluster.node_names[n]} passes without a victim")
    victims.sort(key=lambda j: (-pods[j].priority, pods[j].start))
    return Candidate(n, tuple(victims), violations)


def _dry_run_of_units(
    framework: "Framework", state: "State", i: int, n: int, result: FilterResult, ledger: Ledger
) -> Candidate | Status:
    """Find the victims on a node with a pod that is evicted with its group, as `dry_run` does."""
    cluster, pods = framework.cluster, framework.cluster.pods
    priority = pods[i].priority
    every = [unit for unit in units_of(cluster, state, state.pods_on(n)) if unit.priority < priority]
    if not every:
        return NO_VICTIMS
    kept = protected(cluster, state, [j for unit in every for j in unit.pods], priority, ledger)
    lower = [unit for unit in every if kept.isdisjoint(unit.pods)]
    node = NodeFilter(cluster, state, result.cycle, n)
    nominated = state.nominations.beside(i, n)
    here = {unit: [j for j in unit.pods if state.node_of[j] == n] for unit in every}
    for j in (j for unit in every for j in here[unit]):
        node.remove(j)
    status = node.run(nominated)
    if not status.ok:
        return status
    for j in (j for unit in every if unit not in lower for j in here[unit]):
        node.add(j)
    if kept and not node.passes(nominated):
        return guarded_by(cluster, kept)
    breaking = violating(cluster, state, [j for unit in lower for j in unit.pods], priority, ledger)
    victims: list[int] = []
    for unit in sorted(lower, key=lambda unit: breaking.isdisjoint(unit.pods)):
        for j in here[unit]:
            node.add(j)
        if not node.passes(nominated):
            for j in here[unit]:
                node.remove(j)
            victims += unit.pods
    victims.sort(key=lambda j: (-pods[j].priority, pods[j].start))
    return Candidate(n, tuple(victims), len(breaking.intersection(victims)))


def guarded_by(cluster: "Cluster", kept: Collection[int]) -> Status:
    """Return why no eviction helps where pods that are guarded, or spared by a limit, have to stay."""
    guard = min((guard for j in kept if (guard := cluster.pods[j].guard) is not None), default=None)
    if guard is None:
        return NOT_HELPFUL
    return Status(Code.UNRESOLVABLE, names.DEFAULT_PREEMPTION, (GUARDED.format(guard=guard),))
