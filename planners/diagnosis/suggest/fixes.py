"""Find fixes for the causes in the summary of `explain`.

`suggest` proves that a best plan places a pod after a change. A cluster runs kube-scheduler, though, so a
suggestion is a *fix* only if kube-scheduler's algorithm then places more of the cause's pods, and no fewer
of the others, and if the rollouts of their workloads complete. If the time is too short for `suggest`'s
search, that algorithm tries its first candidates.
"""

from __future__ import annotations

from contextlib import suppress
from dataclasses import replace
from fractions import Fraction
from itertools import islice
from typing import TYPE_CHECKING, Final, NamedTuple

from ....instances.what_if.apply import apply_changes
from ....models.conditions import open_gaps
from ....models.eviction_limits import EvictionLimits
from ....models.inputs.step_costs import TERMINATING, StepCosts
from ....models.lifecycle.owners import owner_key
from ....models.pending import Fix
from ....solver.api import solve_greedy_round
from ....solver.deadline import OutOfTime
from .extensions import candidates
from .kubectl import kubectl_lines
from .question import SMALL_NODES, SuggestQuestion, menu_of, subjects_of
from .rollout_trial import rolling_owners, try_suggestion
from .suggest_options import SuggestOptions
from .trial import StepTrial, TrialOutcome, TrialRunner

if TYPE_CHECKING:
    from collections.abc import Hashable, Iterable, Iterator, Sequence

    from ....framework.index.podinfo import PodInfo
    from ....models.pending import PendingCause
    from ....models.plan import Plan
    from ....models.plan_model import VerdictCondition
    from ....models.progress import ProgressListener
    from ....solver.deadline import Deadline
    from ....solver.options import SolveOptions
    from ....solver.plans.outcome import SolvedRound
    from ..why.reasons import Subject

_MAX_CAUSES: Final = 10
_MAX_REPLICAS: Final = 100
_SEARCH_ROUNDS: Final = 24
"""In a large cluster, a cause is searched only if its share of the time is this many greedy rounds."""
_CHECK_ROUNDS: Final = 4
"""The greedy rounds that are kept for checking the search's suggestions."""
_TRY_ROUNDS: Final = 1.5
"""The time to apply and check one change, in greedy rounds. Listing the candidates takes about as long."""
_MAX_TRIES: Final = 2
# No new node helps a pod that is too large or tied to its node, so its request may fall further than usual.
_COSTS_BY_KIND: Final = {
    "size": StepCosts(request=Fraction(1, 10_000)),
    "pinned": StepCosts(request=Fraction(1, 10)),
}


class _Placing(NamedTuple):
    """A change that places pods. It `is_confirmed` if no rollout follows, or if all are known to complete."""

    fix: Fix
    is_confirmed: bool


def with_fixes(
    greedy: SolvedRound,
    causes: Sequence[PendingCause],
    options: SolveOptions,
    deadline: Deadline,
    watch: ProgressListener,
) -> tuple[tuple[PendingCause, ...], bool]:
    """Return the causes, the largest with their fixes as time allows, and whether Ctrl-C ended the search."""
    snapshot, causes = greedy.cluster.snapshot, list(causes)
    options = replace(options, limits=EvictionLimits(), prefer="none")  # the snapshot has the limits
    round_seconds = greedy.plan.stats.wall_seconds
    cutoff = deadline.reserving(_CHECK_ROUNDS * round_seconds)
    positions = [
        k
        for k, cause in enumerate(causes[:_MAX_CAUSES])
        if cause.kind not in ("order", "terminating") or _overdue(cause)
    ]
    for examined, k in enumerate(positions):
        if deadline.remaining <= 2 * _TRY_ROUNDS * round_seconds:
            break
        cause = causes[k]
        subject = with_replicas(greedy, cause.pods)
        wanted = SuggestOptions(costs=_COSTS_BY_KIND.get(cause.kind, StepCosts()))
        question = SuggestQuestion(snapshot, greedy, subject, (), wanted, options, apply_changes, cutoff)
        seconds = cutoff.remaining / (len(positions) - examined)
        is_hurried = greedy.cluster.n_nodes > SMALL_NODES and seconds < _SEARCH_ROUNDS * round_seconds
        if is_hurried or _overdue(cause):
            changes = list(islice(_placing(question, None, cause, deadline), 1))
        elif question.run(max(seconds, 2 * _CHECK_ROUNDS * round_seconds), watch):
            return tuple(causes), True
        else:
            changes = list(_placing(question, question.results.helpful_trials, cause, deadline))
        fixes = _minimal([each.fix for each in changes if each.is_confirmed])
        if fixes or (question.results.complete and not question.results.helpful_trials):
            causes[k] = cause.model_copy(update={"fixes": fixes})
        elif changes:
            causes[k] = cause.model_copy(update={"unconfirmed": changes[0].fix})
    return tuple(causes), False


def _minimal(fixes: Sequence[Fix]) -> tuple[Fix, ...]:
    """Sort fixes by cost, and omit those that have come to include another for the sake of their rollout."""
    minimal = (fix for fix in fixes if not any(set(other.steps) < set(fix.steps) for other in fixes))
    return tuple(sorted(minimal, key=lambda fix: sum(step.cost for step in fix.steps)))


def _overdue(cause: PendingCause) -> set[str]:
    """Return the stuck pods for which a cause's pods wait, as steps name them."""
    facts = cause.fact.also if cause.fact else ()
    return {f"Pod {key}" for each in facts if each.rule == "overdue" for key in each.objects}


def with_replicas(greedy: SolvedRound, keys: Sequence[str]) -> Subject:
    """Return the first of some pending pods with its gang, or else with its replicas or equal bare pods."""
    [(subject, _)] = subjects_of(greedy, keys[:1])
    cluster = greedy.cluster
    if subject.group or subject.whole:
        return subject

    def template(info: PodInfo) -> Hashable:
        return owner_key(info.pod) if info.pod.metadata.controller else (info.namespace, info.cls)

    pods = (cluster.pods[cluster.pod_index[key]] for key in keys)
    replicas = (each.index for each in pods if template(each) == template(subject.infos[0]))
    return replace(subject, pods=tuple(islice(replicas, _MAX_REPLICAS)))


def _likeliest(runner: TrialRunner, before: SolvedRound, cause: PendingCause) -> Iterator[StepTrial]:
    """Yield the cheapest changes of the subject itself with which it passes the filters, then the others."""
    stuck = _overdue(cause)
    deletions = tuple(step for step in runner.menu.steps if step.kind == TERMINATING and step.object in stuck)
    sets = [deletions] if deletions else candidates(runner.inputs, runner.menu, before)
    for steps in sorted(sets, key=lambda steps: not steps[0].subject_only)[:_MAX_TRIES]:
        yield StepTrial(steps, TrialOutcome.OPEN, frozenset(), runner.change_set(steps))


def _placing(
    question: SuggestQuestion, trials: Iterable[StepTrial] | None, cause: PendingCause, deadline: Deadline
) -> Iterator[_Placing]:
    """Yield those trials, by default the `_likeliest`, after which kube-scheduler places more pods."""
    before, pods, inputs = question.before.plan, set(cause.pods), question.inputs
    menu = question.menu or menu_of(inputs)
    runner = TrialRunner(inputs, menu, question.solve_options, apply_changes, deadline, deadline)
    workloads = rolling_owners(inputs.owners, (info.pod for info in question.subject.infos))
    for trial in _likeliest(runner, question.before, cause) if trials is None else trials:
        if deadline.remaining <= _TRY_ROUNDS * before.stats.wall_seconds:
            return
        if not trial.steps or (changed := runner.validated_round(trial.changes)) is None:
            continue
        after = solve_greedy_round(changed, like=question.before.cluster).plan
        waiting = {each.pod for each in after.unschedulable}
        places = len(pods - waiting)
        if not places or len(waiting) > len(before.unschedulable) - places:
            continue
        rollouts = None
        if workloads and deadline.remaining > _TRY_ROUNDS * before.stats.wall_seconds:
            with suppress(OutOfTime), deadline.enforced():
                rollouts = try_suggestion(question.snapshot, trial.changes, workloads, trial.steps)
        steps = (*trial.steps, *(rollouts.further if rollouts else ()))
        evicted = {each.pod for each in after.evictions} - {each.pod for each in before.evictions}
        fix = Fix(
            subject=question.subject.name,
            steps=inputs.on_workloads(steps),
            places=places,
            evicted=tuple(sorted(evicted)),
            kubectl=kubectl_lines(question.snapshot, runner.change_set(steps)),
            partial=bool(open_gaps(question.snapshot, "pods")),
            stalls=rollouts.stalls if rollouts else (),
            conditions=_added_conditions(before, after),
        )
        yield _Placing(fix, not (rollouts.stalls if rollouts else workloads))


def _added_conditions(before: Plan, after: Plan) -> tuple[VerdictCondition, ...]:
    """Return the conditions that are new after a change, or that concern further pods."""
    known = {each.cause: set(each.pods) for each in before.conditions}
    return tuple(
        each for each in after.conditions if each.cause not in known or set(each.pods) - known[each.cause]
    )
