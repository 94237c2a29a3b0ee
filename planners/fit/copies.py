"""Count how many copies of a pod or gang fit into a cluster: the proven maximum, and greedy's number.

The copies are added to the round, at a priority level of their own (`models.inputs.template`), so the answer
is the number of pods scheduled at that level. The round must have more copies than fit, so their number is
doubled for as long as all are placed. *Greedy* is kube-scheduler's algorithm. See docs/provision.md.

If gang membership affects no filter, the members are first counted as *ungrouped* pods, without their gang.
That search is faster, and gives a bound and a starting plan for the gangs (`fit_gangs`).
"""

from __future__ import annotations

from collections import Counter
from dataclasses import dataclass, field, replace
from typing import TYPE_CHECKING, Final, NamedTuple

import numpy as np

from ...comparison.harm.notes import harm_notes
from ...diagnosis.causes.facts import fact
from ...diagnosis.causes.grouping import grouped
from ...diagnosis.causes.guards import guard_causes
from ...diagnosis.causes.retry import Retry
from ...diagnosis.causes.root_cause import root_cause
from ...framework.build import build_cluster
from ...framework.cycle.runtime import framework_for
from ...framework.index.node_selection import required_mask
from ...framework.rules.supported import require_supported
from ...framework.rules.tolerations import tolerated_mask
from ...framework.runs.quota_causes import quotas_after
from ...framework.state.state import State
from ...models import tiers
from ...models.errors import Unreplayed, is_interrupt
from ...models.results.fit import Fit, FitNode, Fitting
from ...outcomes.assumptions import of_fit
from ...outcomes.measures.group_preferences import fitting_copies
from ...outcomes.node_conditions import target_conditions
from ...runtime.deadline import monotonic, peek_clock
from ...runtime.progress import ignore_progress
from ...runtime.timetable import Timetable, is_quick
from ...solver.api import solve_both_rounds
from ...solver.baseline import greedy_outcome
from .gangs import can_ungroup, solve_ungrouped

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable

    from ...framework.index.cluster import Cluster
    from ...models.eviction_limits import EvictionLimits
    from ...models.inputs.template import RoundWithCopies, Template
    from ...models.pending import PendingCause
    from ...models.plan import Plan
    from ...models.snapshot import Snapshot
    from ...outcomes.outcome import SolvedRound
    from ...runtime.progress import ProgressListener
    from ...solver.options import ProgressCallback, SolveOptions
    from .gangs import UngroupedResult

#: The number of copies in the first round that is tried.
FIRST_COPIES: Final = 16

#: The most pods that all copies together may have: the supported size of a Kubernetes cluster.
MAX_PODS: Final = 150_000

# A round with gangs first gets only this share of the time, and the rest only if that proves nothing. The
# solver counts pods, not gangs: with gangs of 4 and 8 pods placed, a bound of 11 already proves that 2 gangs
# are the most, but the solver would spend all its time on lowering that bound to 8.
_GANG_SHARE: Final = 0.1

# The search with ungrouped pods gets this share of the remaining time.
_UNGROUPED_SHARE: Final = 0.5

# The pods of the copies that greedy tries first, as a share of the cluster's pods.
_FIRST_TRIAL_SHARE: Final = 1 / 8

# The copies are doubled up to this many pods, however short the time limit is.
_MIN_PODS: Final = 256

# In a round, a copy costs as much time as so many running pods.
_COPY_COST: Final = 6

# A solved round takes at least so many times as long as greedy alone.
_ROUND_COST: Final = 2

# The time limit, in seconds, of a search that starts after the deadline.
_INSTANT: Final = 1e-6


@dataclass(frozen=True, kw_only=True)
class FitOptions:
    """A fit request.

    Attributes
    ----------
    most : int or None
        The number of copies at which to stop; None for as many as fit.
    evict : bool
        Whether pods may be evicted, within the limits of the search.
    ignore_pending : bool
        Whether pending pods are ignored.
    """

    most: int | None = None
    evict: bool = False
    ignore_pending: bool = False


class _SolvedCopies(NamedTuple):
    """A round with copies, the optimal and greedy plans for it, and a summary of the optimal one."""

    round_: RoundWithCopies
    optimal: SolvedRound
    greedy: SolvedRound
    fitting: Fitting
    interrupted: bool


@dataclass(kw_only=True)
class _CopySolver:
    """Solves rounds with a given number of copies, within one time limit.

    Attributes
    ----------
    start : float
        The time at which `search.time_limit` began.
    copy_limits : tuple
        The most copies that the user asks for (None for no limit), and the most that the API server admits.
    """

    snapshot: Snapshot
    template: Template
    search: SolveOptions
    start: float
    copy_limits: tuple[int | None, ...]
    progress: ProgressCallback | None
    listener: ProgressListener
    _ungrouped_by_copies: dict[int, UngroupedResult] = field(default_factory=dict, init=False)

    def solve(self, n_copies: int, share: float) -> _SolvedCopies:
        """Solve the round with `n_copies`. It gets a `share` of the time left after the ungrouped search."""
        round_ = self.template.add_copies(self.snapshot, n_copies)
        ungrouped = self._solve_ungrouped(round_, n_copies)
        warm_start = None if ungrouped is None else ungrouped.gang_outcome
        # After Ctrl-C the gangs get no time to search, but their warm start must still become a plan.
        was_interrupted = ungrouped is not None and ungrouped.plan.stats.interrupted
        options = self._with_time_share(0 if was_interrupted else share)
        optimal, greedy = solve_both_rounds(
            round_.snapshot, options, self.progress, watch=self.listener, known=warm_start
        )
        may_add_copies = n_copies not in self.copy_limits
        fitting = _fitting(optimal.plan, round_, self.template, ungrouped, may_add_copies=may_add_copies)
        interrupted = was_interrupted or optimal.plan.stats.interrupted
        return _SolvedCopies(round_, optimal, greedy, fitting, interrupted)

    def _solve_ungrouped(self, round_: RoundWithCopies, n_copies: int) -> UngroupedResult | None:
        """Solve a round with ungrouped pods, once for each size; None if its gangs cannot be ungrouped."""
        if n_copies not in self._ungrouped_by_copies and can_ungroup(self.template, self.search):
            options = self._with_time_share(_UNGROUPED_SHARE)
            self._ungrouped_by_copies[n_copies] = solve_ungrouped(
                self.snapshot, self.template, round_, options, self.progress, self.listener
            )
        return self._ungrouped_by_copies.get(n_copies)

    def _with_time_share(self, share: float) -> SolveOptions:
        remaining = self.search.time_limit - (monotonic() - self.start)
        return replace(self.search, time_limit=max(share * remaining, _INSTANT))


def fit(
    snapshot: Snapshot,
    template: Template,
    request: FitOptions,
    search: SolveOptions,
    progress: ProgressCallback | None = None,
    *,
    watch: ProgressListener = ignore_progress,
    waited: float = 0.0,
) -> Fit:
    """Find the most copies of a template that fit in addition to a snapshot's pods.

    Parameters
    ----------
    search : SolveOptions
        `time_limit` is for everything.
    waited : float
        Seconds spent loading the input.

    Raises
    ------
    KubestowError
        If the round needs an unsupported feature.
    """
    timetable = Timetable(search.time_limit)
    start = timetable.start
    # How many copies the API server would admit, for example under a ResourceQuota, and why no more.
    admitted, rejection = template.admissible_copies(snapshot)
    if request.ignore_pending:
        snapshot = replace(snapshot, pods=tuple(pod for pod in snapshot.pods if pod.spec.node_name))
    eviction_limits = search.limits if request.evict else replace(search.limits, evictions=0)
    search = replace(search, limits=eviction_limits, outer_time_limit=search.time_limit)
    max_copies = MAX_PODS // template.size if request.most is None else request.most
    max_copies = min(max_copies, admitted)
    solver = _CopySolver(
        snapshot=snapshot,
        template=template,
        search=search,
        start=start,
        copy_limits=(request.most, admitted),  # not `MAX_PODS`, since reaching that proves no maximum
        progress=progress,
        listener=watch,
    )
    first_share = _GANG_SHARE if template.size > 1 else 1.0
    with timetable:
        n_copies = _beyond_greedy(snapshot, template, max_copies, eviction_limits, watch, timetable)
        timetable.end_stage("choosing the number of copies")
        solved = _solve_until_proven(solver.solve, n_copies, max_copies, first_share, timetable)
    round_, optimal_round, greedy, fitting, interrupted = solved
    optimal = optimal_round.plan
    harm = tuple(harm_notes(optimal_round, greedy, deadline=timetable.end))
    time_notes = timetable.notes("greedy", "solving the round") if search.work_limit is None else ()
    stats = optimal.stats.model_copy(
        update={
            "wall_seconds": round(waited + monotonic() - start, 3),
            "interrupted": interrupted,
        },
    )
    return Fit(
        instance=snapshot.name,
        template=template.key,
        pods_per_copy=template.size,
        waiting="ignored" if request.ignore_pending else "first",
        evict=request.evict,
        tried=len(round_.copies),
        enough=fitting.copies == request.most,
        rejected=rejection if fitting.copies == admitted else None,
        quotas=_quotas(optimal, round_, fitting),
        cause=_cause(optimal_round, fitting, may_evict=request.evict),
        conditions=target_conditions(
            replace(snapshot, pods=()), ((template.key, item.node) for item in fitting.nodes)
        ),
        optimal=fitting,
        greedy=_fitting(greedy.plan, round_, template, may_add_copies=True),
        limits=optimal.limits,
        notes=(*harm, *time_notes),
        assumptions=tuple(of_fit(snapshot, template.pod, evict=request.evict)),
        stats=stats,
    )


def _solve_until_proven(
    solve_copies: Callable[[int, float], _SolvedCopies],
    n_copies: int,
    max_copies: int,
    share: float,
    timetable: Timetable,
) -> _SolvedCopies:
    """Solve rounds until the maximum is proven or the time is up; return the last that was solved.

    `solve_copies` takes a number of copies and a share of the remaining time, at first `n_copies` and
    `share`. If all copies fit, their number is doubled. If an unproven round had a share below 1, it is
    solved again with all the time.
    """
    solved: _SolvedCopies | None = None
    while True:
        round_start = monotonic()
        try:
            solved = solve_copies(n_copies, share)
        except BaseException as error:
            # After Ctrl-C the previous round is the answer. `Unreplayed` is a second Ctrl-C, which aborts.
            if solved is None or isinstance(error, Unreplayed) or not is_interrupt(error):
                raise
            return solved._replace(interrupted=True)
        if solved.interrupted or solved.fitting.proven:
            return solved
        needs_more_copies = solved.fitting.copies >= n_copies and n_copies != max_copies
        # Twice the copies are expected to take twice as long.
        next_round_seconds = 2 * (monotonic() - round_start)
        if needs_more_copies and timetable.end.remaining >= next_round_seconds:
            n_copies = min(max_copies, 2 * n_copies)
        elif needs_more_copies:
            timetable.warn_unless_time_for(next_round_seconds)
            timetable.omit(f"try more than {n_copies} copies")
            return solved
        elif share < 1.0:
            share = 1.0
        else:
            return solved  # no time is left for another round


def _cause(solved: SolvedRound, fitting: Fitting, *, may_evict: bool) -> PendingCause | None:
    """Return the root cause that keeps the next copy pending."""
    if fitting.next is None:
        return None
    key = fitting.next.pod
    cluster, i = solved.cluster, solved.cluster.pod_index[key]
    state = solved.end.copy()
    cause = root_cause(cluster, state, i)
    if not may_evict and cause.kind in ("capacity", "pinned") and _could_preempt(solved, i):
        cause = cause.with_facts(fact("may-evict"))
    guarded = guard_causes(Retry(state), {i: cause}, with_defaults=True) if may_evict else {}
    return grouped(state, {i: cause} | guarded)[0]


def _could_preempt(solved: SolvedRound, i: int) -> bool:
    """Whether a node that pod i selects and tolerates has its resources once lower priorities are gone."""
    cluster, end = solved.cluster, solved.end
    spec, priority = cluster.pods[i].pod.spec, cluster.pods[i].priority
    lower = [j for j in cluster.bound if cluster.pods[j].priority < priority]
    if spec.preemption_policy == "Never" or not lower:
        return False
    victims = np.array(lower)[end.node_of[lower] >= 0]
    hosts = end.node_of[victims]
    free = (cluster.allocatable - end.requested).T
    np.add.at(free, hosts, cluster.usage[victims])
    fits = ((free >= cluster.usage[i]) | (cluster.usage[i] == 0)).all(axis=1)
    fits &= required_mask(cluster, spec.node_selector, spec.required_node_affinity)
    return bool((fits & tolerated_mask(cluster, spec.tolerations))[hosts].any())


def _quotas(plan: Plan, round_: RoundWithCopies, fitting: Fitting) -> tuple[str, ...]:
    """Describe the queue quotas that keep the next copy pending."""
    if fitting.next is None or not round_.snapshot.quotas:
        return ()
    evicted = [item.pod for item in plan.evictions]
    causes = quotas_after(build_cluster(round_.snapshot), plan.placed(), evicted, fitting.next.pod)
    return tuple(cause.document()["text"] for cause in causes)


def _beyond_greedy(
    snapshot: Snapshot,
    template: Template,
    max_copies: int,
    eviction_limits: EvictionLimits,
    listener: ProgressListener,
    timetable: Timetable,
) -> int:
    """Return a number of copies that greedy cannot place, unless time is short or it is `max_copies`."""
    # Each trial indexes and schedules the whole cluster, so fewer copies than these would save little.
    n_copies = max(FIRST_COPIES, int(_FIRST_TRIAL_SHARE * len(snapshot.pods)) // template.size)
    while n_copies < max_copies:
        start = monotonic()
        round_ = template.add_copies(replace(snapshot, limits=eviction_limits), n_copies)
        cluster = build_cluster(round_.snapshot, listener)
        n_placed = _placed_by_greedy(round_, cluster, listener, timetable, start)
        if n_placed < n_copies:
            # The optimum may place more, and a large cluster has no time for another round.
            return min(FIRST_COPIES << (2 * n_placed // FIRST_COPIES).bit_length(), n_copies)
        seconds = monotonic() - start
        if not is_quick(seconds) and template.size == 1:
            # Doubling would be slow, so go straight beyond the free capacity if there is time for that round.
            n_beyond = min(_copies_by_capacity(round_, cluster) + FIRST_COPIES, max_copies)
            growth = 1 + _COPY_COST * (n_beyond - n_copies) / (len(snapshot.pods) + _COPY_COST * n_copies)
            if (
                n_beyond > n_copies + FIRST_COPIES
                and timetable.end.remaining >= _ROUND_COST * growth * seconds
            ):
                return n_beyond
        may_stop = n_copies * template.size >= _MIN_PODS
        if may_stop and timetable.end.remaining < (1 + _ROUND_COST) * 2 * seconds:  # greedy, then the round
            return n_copies
        n_copies *= 2
    return max_copies


def _copies_by_capacity(round_: RoundWithCopies, cluster: Cluster) -> int:
    """Estimate the copies of a single pod that fit, from the free resources of the nodes that accept it."""
    i = cluster.pod_index[next(iter(round_.copy_of))]
    copies = fitting_copies(State.initial(cluster), cluster.pods[i].usage)
    return int(copies[framework_for(cluster, i).static_mask(i)].sum())


def _placed_by_greedy(
    round_: RoundWithCopies,
    cluster: Cluster,
    listener: ProgressListener,
    timetable: Timetable,
    start: float,
) -> int:
    """Count the copies that greedy places. Warn if there is no time to do that again in the solved round."""
    require_supported(cluster)
    outcome, _ = greedy_outcome(cluster, listener=listener)
    timetable.warn_unless_time_for(peek_clock() - start)
    return _copies((cluster.pods[i].key for i in outcome.placed), round_)


def _copies(placed: Iterable[str], round_: RoundWithCopies) -> int:
    """Count the copies among some placed pods. A copy of a gang is placed whole or not at all."""
    return len({round_.copy_of[pod] for pod in placed if pod in round_.copy_of})


def _fitting(
    plan: Plan,
    round_: RoundWithCopies,
    template: Template,
    ungrouped: UngroupedResult | None = None,
    *,
    may_add_copies: bool,
) -> Fitting:
    """Summarise a plan's copies. `may_add_copies` means that a later round could have more copies."""
    n_placed, n_copies = _copies(plan.placed(), round_), len(round_.copies)
    bound = None
    if plan.scheduler == "optimal":
        bounds = (_bound(plan, template), None if ungrouped is None else ungrouped.max_gangs(plan, template))
        bound = min((upper_bound for upper_bound in bounds if upper_bound is not None), default=None)
        # A bound equal to the number of copies in the round says nothing about a round with more.
        if may_add_copies and bound == n_copies:
            bound = None
    pods_by_node = Counter(node for pod, node in plan.placed().items() if pod in round_.copy_of)
    unscheduled = (pod for pod in plan.unschedulable if pod.pod in round_.copy_of)
    plans = (plan,) if ungrouped is None else (plan, ungrouped.plan)
    is_unchecked = any(tier.checked is False for each in plans for tier in each.tiers)
    return Fitting(
        copies=n_placed,
        bound=bound,
        proven=n_placed == bound,
        waiting_scheduled=sum(pod not in round_.copy_of for pod in plan.placed()),
        nodes=tuple(FitNode(node=node, pods=pods) for node, pods in sorted(pods_by_node.items())),
        evictions=plan.evictions,
        next=next(unscheduled, None),
        checked=False if is_unchecked and n_placed == bound else None,
    )


def _bound(plan: Plan, template: Template) -> int | None:
    """Return an upper bound on the copies, with the higher levels fixed; None if unknown.

    If the copies form no level of the round, none of them is queued, for example because of a gate.
    """
    if tiers.scheduled(template.level) not in {tier.name for tier in plan.tiers}:
        return 0
    for tier in plan.tiers:
        if tier.name == tiers.scheduled(template.level):
            return None if tier.bound is None else tier.bound // template.size
        if not tier.proven:
            break
    return None
