"""Find fixes for the causes in the summary of `explain`.

They come from the search of `suggest`, run with kube-scheduler's algorithm, and pass their `confirmation`. If
the time is too short for that search, its first candidates are tried.
"""

from __future__ import annotations

from dataclasses import replace
from itertools import islice
from typing import TYPE_CHECKING, Final

from ...diagnosis.causes.summary import SMALL_NODES
from ...diagnosis.conflicts import Conflicts
from ...diagnosis.why.placeable import options_for_step
from ...framework.rules.preemptor_priority import is_leaving
from ...models.eviction_limits import EvictionLimits
from ...models.fix_ranking import concession_of, destroys
from ...models.inputs.step_costs import ADD_NODE, TERMINATING
from ...models.lifecycle.owners import Owners, owner_key
from ...models.lifecycle.pod_removal import without_pods
from ...models.pending import Fix
from ...runtime.interruption import Interruption
from ...solver.api import solve_greedy_round
from .confirmation import TRY_ROUNDS, Confirmation
from .extensions import candidates
from .question import SuggestQuestion, fact_without_fix, menu_of, subjects_of
from .suggest_options import SuggestOptions

if TYPE_CHECKING:
    from collections.abc import Hashable, Iterable, Sequence

    from ...diagnosis.why.reasons.base import Subject
    from ...framework.index.podinfo import PodInfo
    from ...models.pending import PendingCause
    from ...outcomes.outcome import SolvedRound
    from ...runtime.deadline import Deadline
    from ...runtime.progress import ProgressListener
    from ...solver.options import SolveOptions
    from .step import Step

_MAX_CAUSES: Final = 10
_MAX_REPLICAS: Final = 100
_SEARCH_ROUNDS: Final = 24
"""With less time for a cause than this many greedy rounds, a large or crowded round tries likely changes."""
_COUNTING_ROUNDS: Final = 3
"""Counting a conflict needs the time of this many."""
_CHECK_ROUNDS: Final = 4
"""The greedy rounds that are kept for checking the search's suggestions."""
_MAX_TRIES: Final = 2
_CONFLICT_SHARE: Final = 1 / 3
"""The largest share of the time for the conflicts."""


def with_fixes(
    greedy: SolvedRound,
    causes: Sequence[PendingCause],
    options: SolveOptions,
    deadline: Deadline,
    search_end: Deadline,
    watch: ProgressListener,
) -> tuple[tuple[PendingCause, ...], bool]:
    """Return the causes, the largest with their fixes as time allows, and whether Ctrl-C ended the search.

    After `search_end`, conflicts are only counted, and only likely changes are tried.
    """
    conflicts = Conflicts(greedy, causes)
    options = replace(options, limits=EvictionLimits(), prefer="none")  # the snapshot has the limits
    round_seconds, is_large = greedy.plan.stats.wall_seconds, greedy.cluster.n_nodes > SMALL_NODES
    cutoff = deadline.reserving(_CHECK_ROUNDS * round_seconds)
    end, cutoff = cutoff.fraction(_CONFLICT_SHARE), min(cutoff, search_end)
    with Interruption() as interruption:
        for key in conflicts.pods():
            if end.expired or end.remaining <= _COUNTING_ROUNDS * round_seconds:
                break
            counts = cutoff.expired or (is_large and end.remaining < _SEARCH_ROUNDS * round_seconds)
            until = end if counts else min(end, cutoff.fraction(0.5))  # a hard class leaves time for others
            conflicts.find(key, options_for_step(options, until), until, counting_only=counts)
    causes = conflicts.causes(divides_all=True)
    if interruption.occurred:
        return tuple(causes), True
    positions = [
        k
        for k, cause in enumerate(causes[:_MAX_CAUSES])
        if cause.kind not in ("order", "terminating") or _overdue(cause)
    ]
    if positions and deadline.remaining > 3 * TRY_ROUNDS * round_seconds:
        greedy = _after_terminations(greedy)
    snapshot, placed = greedy.cluster.snapshot, greedy.plan.placed()
    for examined, k in enumerate(positions):
        if deadline.remaining <= 2 * TRY_ROUNDS * round_seconds:
            break
        cause = causes[k]
        if not (pods := [key for key in cause.pods if key not in placed]):
            continue
        subject = with_replicas(greedy, pods)
        wanted = SuggestOptions(less_important_may_wait=True, by_greedy=True).for_cause(cause.kind)
        confirmation = Confirmation(lambda: greedy, frozenset(pods), deadline)
        question = SuggestQuestion(snapshot, greedy, subject, (), wanted, options, cutoff, confirmation)
        if subject.whole or len(subject.representatives) == 1:  # then the conflict holds for all its pods
            question.results.core = tuple(conflicts.before_plan.get(pods[0], ()))
        seconds = cutoff.remaining / (len(positions) - examined)
        is_hurried = (is_large or search_end < deadline) and seconds < _SEARCH_ROUNDS * round_seconds
        changes = _likely_fix(question, cause, confirmation) if is_hurried or _overdue(cause) else []
        if not (changes or _overdue(cause) or (is_hurried and is_large)):
            if question.run(max(seconds, 2 * _CHECK_ROUNDS * round_seconds), watch):
                return tuple(causes), True
            changes = [
                question.tried.get(each)
                or Fix(subject=subject.name, steps=question.inputs.on_workloads(each.steps), places=0)
                for each in question.ranked()
                if each.steps
            ]
        fixes = tuple(each for each in changes if each.works and not each.manager)
        is_answered = fixes or (question.results.complete and not question.results.helpful_trials)
        update = {
            "fact": cause.fact if changes or not cause.fact else fact_without_fix(cause.kind, cause.fact),
            "fixes": fixes if is_answered else None,
            "unconfirmed": _worth_checking(changes, fixes),
            "unconfirmed_first": True if changes and changes[0].works and changes[0].manager else None,
        }
        causes[k] = cause.model_copy(update=update)
    return tuple(causes), False


def _after_terminations(greedy: SolvedRound) -> SolvedRound:
    """Return the round once the terminating pods that are not stuck have ended, as they will before a fix.

    The pods that are nominated to their nodes then run, and so are protected like any other.
    """
    cluster, snapshot = greedy.cluster, greedy.cluster.snapshot
    ending = (info for v in cluster.bound if (info := cluster.pods[v]).terminating)
    pods = [
        info.pod for info in ending if is_leaving(info.pod, cluster.nodes[info.initial_node], snapshot.now)
    ]
    if not pods:
        return greedy
    returning = {pod.key for pod in filter(Owners(snapshot).replaces_after_termination, pods)}
    after = without_pods(snapshot, {pod.key for pod in pods} - returning, returning)
    return solve_greedy_round(after, like=cluster)


def _worth_checking(changes: Iterable[Fix], fixes: Sequence[Fix]) -> Fix | None:
    """Return the first unconfirmed change; beside fixes, one that works, or gives up less without a stall."""
    for change in (each for each in changes if each not in fixes):
        if not fixes or change.works:
            return change
        if not change.stalls and concession_of(change.steps) < concession_of(fixes[0].steps):
            return change
    return None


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


def _likely_fix(question: SuggestQuestion, cause: PendingCause, confirmation: Confirmation) -> list[Fix]:
    """Return the first of a few likely changes after which kube-scheduler places more pods, if any.

    Changes of the nodes that the cause names, or of the subject itself, are tried first.
    """
    inputs, stuck = question.inputs, _overdue(cause)
    menu = question.menu = menu_of(inputs)
    deletions = tuple(step for step in menu.steps if step.kind == TERMINATING and step.object in stuck)
    sets = [deletions] if deletions else candidates(inputs, menu, question.before)
    if destroys(deletions):  # a repaired node ends its pods safely
        ending = {step.change for step in deletions}
        sets += filter(
            None, [tuple(step for step in menu.steps if any(each in ending for each in step.consequences))]
        )
    issues = (each for each in (cause.fact.tree() if cause.fact else ()) if each.rule == "node-issue")
    named = {f"Node {each.objects[0]}" for each in issues}

    def is_guess(steps: Sequence[Step]) -> bool:
        return not (steps[0].subject_only or (steps[0].object in named and steps[0].kind != ADD_NODE))

    for steps in sorted(sets, key=lambda steps: (destroys(steps), is_guess(steps)))[:_MAX_TRIES]:
        tried = confirmation.of(steps, inputs)
        if tried and (tried.places or tried.stalls):
            return [tried]
    return []
