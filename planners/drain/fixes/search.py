"""Search for a few fixes of a drain, one obstacle after another.

Each proposal is tried on the whole drain. If that is still blocked, but by less, the search goes on from
there. The fixes are not proven to be the cheapest.
"""

from __future__ import annotations

from bisect import bisect_left
from contextlib import suppress
from dataclasses import replace
from functools import cache, partial
from typing import TYPE_CHECKING, Final

from ....instances.size_limits import MAX_PODS
from ....models.fix_ranking import OPTION, rank_of
from ....models.inputs.changes import AddNodes
from ....models.inputs.step_costs import ADD_NODE
from ....runtime.deadline import Deadline, OutOfTime, monotonic
from ....runtime.interruption import Interruption
from .attempt import Attempt, Proposal
from .proposals import for_closed_budgets, for_unmovable_pods, for_waiting
from .stuck import for_stranded_pods, stuck_round

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Iterator

    from ....models.pending import SuggestedStep
    from ....models.plan_model import VerdictCondition
    from ....models.results.drain import Drain, DrainFix
    from ....models.snapshot import Snapshot
    from ....runtime.progress import ProgressListener
    from ....runtime.timetable import Timetable
    from ....solver.options import SolveOptions
    from ...moves.task import DrainOptions

    ConditionsOf = Callable[[Attempt], tuple[VerdictCondition, ...]]

_MAX_FIXES: Final = 3
_MAX_ATTEMPTS: Final = 40
_TIME_SHARE: Final = 0.25
"""The largest share of the time limit, since the verdict is already known."""
_ATTEMPT_INDEXINGS: Final = 6
"""The time that must be left to start an attempt, in multiples of the time to index the drain."""


def with_drain_fixes(
    answer: Drain,
    snapshot: Snapshot,
    options: DrainOptions,
    search: SolveOptions,
    timetable: Timetable,
    watch: ProgressListener,
    conditions_of: ConditionsOf,
) -> Drain:
    """Return a blocked drain's answer with the fixes that are found in the remaining time.

    `conditions_of` returns all conditions of a successful attempt, of which the planner knows only some.
    """
    start = monotonic()
    deadline = min(timetable.before_output, Deadline.after(_TIME_SHARE * timetable.time_limit))
    fix_search = _FixSearch(
        search, deadline, _ATTEMPT_INDEXINGS * timetable.indexing_seconds, watch, conditions_of
    )
    has_finished = False
    with Interruption() as interruption, suppress(OutOfTime), deadline.enforced():
        fix_search.extend(Attempt(snapshot, options, answer))
        has_finished = True
    seconds = round(answer.stats.wall_seconds + monotonic() - start, 3)
    stats = answer.stats.model_copy(update={"wall_seconds": seconds, "interrupted": interruption.occurred})
    ranked = sorted(fix_search.fixes, key=lambda fix: rank_of(fix.steps, falls_short=fix.waits > 0))
    fixes = tuple(fix for fix in ranked if not fix.manager) if ranked or has_finished else None
    unconfirmed = tuple(fix for fix in ranked if fix.manager)
    return answer.model_copy(update={"fixes": fixes, "unconfirmed": unconfirmed, "stats": stats})


class _FixSearch:
    """A depth-first search that collects `fixes`. It raises `OutOfTime` if a further attempt does not fit."""

    def __init__(
        self,
        search: SolveOptions,
        deadline: Deadline,
        attempt_seconds: float,
        watch: ProgressListener,
        conditions_of: ConditionsOf,
    ) -> None:
        self._search, self._deadline, self._watch = search, deadline, watch
        self._attempt_seconds = attempt_seconds
        self._conditions_of = conditions_of
        self._n_attempts = 0
        self._stuck = cache(partial(stuck_round, deadline=deadline))
        self.fixes: list[DrainFix] = []

    def extend(self, attempt: Attempt) -> None:
        """Try the proposals for an attempt's first kind of obstacle, then go on from those that lift it."""
        self._require_time()
        unfinished = []
        for following in self._following(attempt):
            if following.succeeds:
                fix = following.fix(self._conditions_of(following))
                self.fixes = [*(each for each in self.fixes if not _supersedes(fix, each)), fix]
            else:
                unfinished.append(following)
        for following in sorted(unfinished, key=self._distance) if _strands_pods(attempt) else unfinished:
            if self._is_wanted(following.steps):
                self.extend(following)

    def _following(self, attempt: Attempt) -> Iterator[Attempt]:
        """Yield the attempts that succeed, or that get further than this one."""
        obstacles = attempt.answer.obstacles
        if any(each.kind == "unmovable" for each in obstacles):
            yield from self._tried(attempt, for_unmovable_pods(attempt))
        elif closed := [each for each in obstacles if each.kind == "budget"]:
            yield from self._tried(attempt, for_closed_budgets(attempt, closed))
        else:
            yield from self._with_fewer_stranded(attempt)
            yield from self._tried(attempt, for_waiting(attempt))

    def _with_fewer_stranded(self, attempt: Attempt) -> Iterator[Attempt]:
        for proposal in for_stranded_pods(attempt, self._stuck(attempt)):
            # The last place is kept for a fix that changes no workload.
            if len(self.fixes) < _MAX_FIXES - 1 or proposal.steps[0].kind == ADD_NODE:
                tried = self._tried(attempt, [proposal])
                yield from (each for each in tried if self._distance(each) < self._distance(attempt))

    def _tried(self, attempt: Attempt, proposals: Iterable[Proposal]) -> Iterator[Attempt]:
        edited = set(map(_edit_of, attempt.steps))
        for proposal in proposals:
            is_new = edited.isdisjoint(map(_edit_of, proposal.steps))
            if is_new and self._is_wanted((*attempt.steps, *proposal.steps)):
                adds_nodes = proposal.steps[0].kind == ADD_NODE
                if following := (self._with_enough_nodes if adds_nodes else self._after)(attempt, proposal):
                    yield following

    def _is_wanted(self, steps: Iterable[SuggestedStep]) -> bool:
        """Whether the search goes on, and no fix so far has only kinds of these steps."""
        kinds = set(map(_kind_of, steps))
        return (
            len(self.fixes) < _MAX_FIXES
            and self._n_attempts < _MAX_ATTEMPTS
            and not any(kinds.issuperset(map(_kind_of, fix.steps)) for fix in self.fixes)
        )

    def _with_enough_nodes(self, attempt: Attempt, one_node: Proposal) -> Attempt | None:
        """Double the new nodes while that helps, and then bisect for the fewest that help as much."""
        [step], [change] = one_node.steps, one_node.changes
        assert isinstance(change, AddNodes)

        @cache
        def with_nodes(count: int) -> Attempt | None:
            return self._after(attempt, Proposal((step,) * count, (replace(change, count=count),)))

        def distance(count: int) -> int:
            return self._distance(with_nodes(count) or attempt)

        count = 1
        while 0 < distance(count) < self._distance(attempt) and distance(2 * count) < distance(count):
            count *= 2
        counts = range(count // 2 + 1, count + 1)
        return with_nodes(counts[bisect_left(counts, True, key=lambda n: distance(n) <= distance(count))])

    def _distance(self, attempt: Attempt) -> int:
        """Measure how far a drain is from succeeding; 0 only if it does."""
        if attempt.succeeds:
            return 0
        answer = attempt.answer
        # A rolling drain that is stuck at a later node has come further, however many pods that strands.
        n_nodes = len(answer.nodes) - len(answer.in_name_order.emptied) if answer.rolling else 0
        return 1 + n_nodes * MAX_PODS + len(self._stuck(attempt).plan.unschedulable)

    def _after(self, attempt: Attempt, proposal: Proposal) -> Attempt | None:
        self._require_time()
        self._n_attempts += 1
        self._watch("trying fixes: drains", self._n_attempts)
        return attempt.after(proposal, self._search, self._deadline)

    def _require_time(self) -> None:
        if self._deadline.remaining <= self._attempt_seconds:
            raise OutOfTime


def _strands_pods(attempt: Attempt) -> bool:
    """Whether all pods may move, so that only their placement is in the way."""
    return all(each.kind in ("room", "order") for each in attempt.answer.obstacles)


def _supersedes(fix: DrainFix, other: DrainFix) -> bool:
    """Whether a fix moves the same pods as another, with only some of its steps."""
    return set(fix.steps) < set(other.steps) and fix.staying == other.staying


def _kind_of(step: SuggestedStep) -> object:
    """Each option is a kind of its own."""
    return step if step.kind == OPTION else step.kind


def _edit_of(step: SuggestedStep) -> object:
    return _kind_of(step), step.object
