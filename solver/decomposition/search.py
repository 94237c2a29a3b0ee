"""Search a round, split into independent parts if possible, and add up their results and bounds.

`search_round` is the entry point. If there are several parts, `_PartSearches` runs them on an engine and
combines the results. *Greedy* is kube-scheduler's plan. The rest of this text shows why adding up is exact.

Let X_k be the admissible plans of part k (`solver.decomposition.components`), and X their product: the plans
of the round. Let v(x) be the costs of plan x, tier by tier. Every tier is a sum over the parts, plus a
constant c that is the empty plan's value:

    v(x) = c + Σ_k v_k(x_k)

**Values.** Addition keeps the lexicographic order of vectors: a < b implies a + d < b + d. If x*_k is best in
X_k, then v_k(x*_k) <= v_k(x_k) for each k, and adding these up gives v(x*) <= v(x) for every x in X. So the
union of the parts' best plans is optimal in all tiers. Likewise, if each part's plan is no worse than
greedy's in that part, the union is no worse than greedy's plan.

**PDB violations.** These add up too: if a PDB can be exceeded, all its possible victims are in one part.

**Bounds.** A tier's bound holds for the plans that are no worse in the higher tiers. Such a plan can be worse
in one part only if it is better in another. So a part's bound applies for as long as all other parts are at
their bounds in the higher tiers; after that, its unconditional bound does. The sum of these is a bound.
"""

from __future__ import annotations

from collections import defaultdict
from contextlib import suppress
from dataclasses import replace
from functools import partial
from math import sqrt
from typing import TYPE_CHECKING, Any

from ...models.errors import InternalError
from ...models.lazy_dataclass import dataclass
from ...models.search_methods import NODE_RELAXATION
from ...models.tiers import FALLBACK
from ...outcomes.bound import Bound, Source
from ...outcomes.default_limits import with_fixed_limits
from ...outcomes.objective import evaluate_outcome
from ...outcomes.outcome import Outcome
from ...outcomes.trivial_bounds import trivial_bound
from ...runtime.deadline import Deadline, OutOfTime, monotonic, peek_clock
from ...runtime.progress import ProgressListener, ignore_progress
from .. import failures
from ..engines.base import Lost
from ..engines.engine import engine_for
from ..engines.shared_round import SharedRound
from ..kernel.compiler import prepare_search
from ..search.array_search import bound_open_tiers, new_relaxation
from ..search.audit import Audit
from ..search.incumbent import Incumbent
from ..search.params import default_params
from ..search.result import RoundResult, build_with_grace, result_without_search
from ..search.state import Tally, decisions, statistics_of
from ..search.tier_search import RoundSearch
from .components import Part, find_parts, merged
from .outcomes import restrict, unite
from .part_search import PartTask, search_part, with_admissibility_in_part
from .records import PartTiers, added_up, total, totals

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping, Sequence

    from ...encoders.problem import Problem
    from ...framework.index.cluster import Cluster
    from ..options import Progress, ProgressCallback, SolveOptions
    from ..search.late_baseline import LateBaseline

# A part's *weight* is its number of (class, node) pairs. Parts that are lighter than this are merged.
MIN_PART_WEIGHT = 200
# So are parts with less than 1 / MAX_PARTS of the total weight.
MAX_PARTS = 32

# Share of the time for bounding the whole round, if the bounds of its parts do not add up.
_BOUNDING_SHARE = 0.07


def search_round(
    cluster: Cluster,
    greedy: Outcome,
    options: SolveOptions,
    progress: ProgressCallback | None,
    start: float,
    *,
    min_weight: int | None = None,
    listener: ProgressListener = ignore_progress,
    warm_start: Outcome | None = None,
    baseline: LateBaseline | None = None,
    audit: Audit | None = None,
) -> RoundResult:
    """Search a round, split into parts if several reach the weight `min_weight` (default `MIN_PART_WEIGHT`).

    `greedy` is the starting plan, and is repaired if it is inadmissible. `start` is the round's start on the
    monotonic clock. `warm_start` is the plan of a similar round. The round is not split if the
    `baseline` is still running. `audit` is the caller's, if that checks the answer.
    """
    deadline = Deadline(start + options.time_limit)
    try:
        problem = (
            build_with_grace(cluster, start, deadline, listener) if baseline is None else baseline.problem
        )
    except OutOfTime:
        return result_without_search(cluster, greedy, options.prefer)
    parts: Sequence[Part] = ()
    # After the deadline, one pass over the whole round is cheaper than splitting it.
    if not (deadline.expired or baseline or _leaves_nothing_to_gain(problem, greedy, options.prefer)):
        with suppress(OutOfTime), deadline.enforced():
            parts = find_parts(problem, options.prefer)
        weight = sum(part.weight for part in parts)
        if min_weight is None:  # each part's search first passes over all running pods
            min_weight = MIN_PART_WEIGHT * max(1, len(cluster.bound) // 100)
        parts = merged(parts, max(min_weight, weight // MAX_PARTS))
    if len(parts) < 2:
        search = RoundSearch(
            problem, options, progress, start, listener=listener, baseline=baseline, audit=audit
        )
        return replace(search.run([greedy], warm_start), problem=problem)
    if decisions(problem) > default_params().small_model:
        prepare_search(deadline)
    audit = audit or Audit(cluster, options)
    return _PartSearches(problem, greedy, options, progress, start, warm_start, audit).search(parts)


def _leaves_nothing_to_gain(problem: Problem, outcome: Outcome, prefer: str) -> bool:
    """Whether an outcome places every placeable pod at no cost, so that splitting the round cannot pay."""
    placeable = sum(cls.placeable for cls in problem.classes)
    if prefer != "none" or outcome.victims or not outcome.admissible or len(outcome.placed) < placeable:
        return False
    return not evaluate_outcome(problem.cluster, outcome, prefer).by_name()[FALLBACK]


@dataclass
class _PartSearches:
    """The search of a round by parts."""

    _problem: Problem
    _greedy: Outcome
    _options: SolveOptions
    _progress: ProgressCallback | None
    _start: float
    _warm_start: Outcome | None
    _audit: Audit

    def __post_init__(self) -> None:
        self._cluster, options = self._problem.cluster, self._options
        self._bounding_seconds = _BOUNDING_SHARE * options.time_limit
        self._deadline = Deadline(self._start + options.time_limit).reserving(self._bounding_seconds)
        self._empty_plan = evaluate_outcome(self._cluster, Outcome(), options.prefer)
        self._start_times: dict[int, float] = {}
        self._reports: dict[tuple[str, str], dict[int, int]] = defaultdict(dict)  # by tier, field and part

    def search(self, parts: Sequence[Part]) -> RoundResult:
        """Search the parts and combine their results."""
        shared = SharedRound(with_fixed_limits(self._cluster), self._options, [self._cluster])
        results: dict[int, RoundResult] = {}
        interrupted = False
        try:
            with engine_for(self._options, len(parts)) as engine:
                tasks = self._tasks(parts, engine.slots, results)
                for number, answer in engine.run(
                    search_part, shared, tasks, partial(self._show_progress, len(parts))
                ):
                    if isinstance(answer, Lost):
                        results[number] = self._unsearched(parts[number])
                        with failures.containing_errors():  # which makes it a note, or fatal
                            raise answer.error
                    else:
                        results[number], errors, audit_seconds = answer
                        failures.report(errors)
                        self._audit.seconds -= audit_seconds / engine.slots
        except KeyboardInterrupt:
            interrupted = True
        interrupted |= len(results) < len(parts) or any(result.interrupted for result in results.values())
        return self._combine(
            [results.get(k) or self._unsearched(part) for k, part in enumerate(parts)], interrupted
        )

    def _tasks(
        self, parts: Sequence[Part], slots: int, results: Mapping[int, RoundResult]
    ) -> Iterator[PartTask]:
        """Yield the parts, the smallest first: time that these do not need is left for the others.

        The engine asks for a task when one of its `slots` is free. `results` grows meanwhile.
        """
        workers = self._options.workers
        total_weight = sum(part.weight + 1 for part in parts)
        # Time is shared by the square root of the weight, because even a small part has fixed costs.
        time_weights = [sqrt(part.weight + 1) for part in parts]
        for number, part in enumerate(parts):
            if any(result.interrupted for result in results.values()):
                return
            remaining = self._deadline.remaining
            if number + slots >= len(parts):  # no other part will need this slot
                seconds = remaining
            else:  # the parts that have not started share the remaining time of all slots
                share = remaining * slots * time_weights[number] / sum(time_weights[number:])
                seconds = min(remaining, share)
            # Parts that run together share the workers equally, but a heavy part gets more.
            n_concurrent = min(slots, len(parts) - len(results))
            workers_by_weight = round(workers * part.weight / total_weight)
            self._start_times[number] = monotonic() - self._start
            yield PartTask(
                pods=part.pods,
                candidate=restrict(self._cluster, self._greedy, part),
                seconds=seconds,
                workers=max(1, workers // n_concurrent, workers_by_weight),
                warm_start=self._warm_start and restrict(self._cluster, self._warm_start, part),
            )

    def _unsearched(self, part: Part) -> RoundResult:
        """Return the result of a part without a search."""
        cluster = self._cluster.with_queue(part.pods)
        candidate = with_admissibility_in_part(cluster, restrict(self._cluster, self._greedy, part))
        return result_without_search(cluster, candidate, self._options.prefer)

    def _show_progress(self, n_parts: int, part: int, progress: Progress) -> None:
        """Report a tier's totals over the parts; each is None until every part has reported it."""
        sums: dict[str, Any] = {}
        for field in ("incumbent", "bound"):
            reports = self._reports[progress.tier, field]
            if (amount := getattr(progress, field)) is not None:
                reports[part] = amount
            base = self._empty_plan.by_name()[progress.tier]
            sums[field] = total(base, reports.values()) if len(reports) == n_parts else None
        if self._progress is not None:
            self._progress(replace(progress, seconds=peek_clock() - self._start, **sums))

    def _combine(self, results: Sequence[RoundResult], interrupted: bool) -> RoundResult:
        """Unite the parts' plans and add up their bounds. If a gap remains, try to bound the whole round."""
        best = unite([result.best for result in results])
        valuation = evaluate_outcome(self._cluster, best, self._options.prefer)
        sums = {}
        parts = [
            PartTiers(
                r.valuation.by_name(), {name: b.value for name, b in r.bounds.items()}, r.trivial_bounds
            )
            for r in results
        ]
        for k, (name, value, bound) in enumerate(totals(self._empty_plan.tiers, parts)):
            if value != valuation.tiers[k].value:
                message = (
                    f"{name}: the components add up to {value}, the round has {valuation.tiers[k].value}"
                )
                raise InternalError(message, {"parts": [part.values for part in parts]})
            is_unchecked = any(r.bounds[name].is_unchecked for r in results if name in r.bounds)
            sums[name] = Bound(name, bound, Source.COMPONENTS, valuation.costs[:k], is_unchecked=is_unchecked)
        incumbent = Incumbent.inheriting(self._cluster, best, valuation, sums)
        is_open = any(incumbent.bound(tier.name) != tier.value for tier in valuation.tiers)
        if is_open and not interrupted and self._options.uses(NODE_RELAXATION):
            # Use the time that was reserved for bounding the round as a whole.
            deadline = max(self._deadline, Deadline.after(0)).extended_by(self._bounding_seconds)
            with failures.containing_errors(), suppress(OutOfTime), deadline.enforced():
                if relaxation := new_relaxation(self._problem, self._options.seed, deadline):
                    self._audit.relaxation = relaxation
                    bound_open_tiers(relaxation, incumbent, deadline)
        tallies: dict[str, Tally] = defaultdict(Tally)
        for method in (method for result in results for method in result.methods):
            tallies[method.name].add(method)
        points = [
            (round(self._start_times[k] + point.seconds, 3), k, point)
            for k, result in enumerate(results)
            for point in result.points
        ]
        return RoundResult(
            best,
            valuation,
            bounds=incumbent.bounds(),
            trivial_bounds={name: trivial_bound(self._cluster, name) for name in sums},
            variables=sum(result.variables for result in results),
            constraints=sum(result.constraints for result in results),
            interrupted=interrupted,
            points=tuple(added_up(self._empty_plan.tiers, list(map(self._initial_tiers, results)), points)),
            methods=statistics_of(tallies),
            problem=self._problem,
        )

    def _initial_tiers(self, part: RoundResult) -> PartTiers:
        """Return a part's first tiers: its earliest points, unless only the empty plan was valid."""
        values = part.valuation.by_name() | {point.tier: point.value for point in reversed(part.points)}
        if part.points and not self._greedy.admissible:
            values = self._empty_plan.by_name()
        return PartTiers(values, dict(part.trivial_bounds), part.trivial_bounds)
