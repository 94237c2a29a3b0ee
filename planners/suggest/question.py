"""The entry point of `suggest`: find the best changes that would place a pod or pod group.

The method has five stages (docs/explain.md):

1. Solve the unchanged round. A change may not harm the pods that its best plan places or keeps running.
2. Build the menu of steps for the pod or group.
3. Find a blocking core, as `explain --why` does. Every set of steps that helps must affect it.
4. Search for the cheapest sets of steps after which a best plan places the pod or group.
5. Try each set with kube-scheduler's algorithm, and rank them (`models.fix_ranking`).

The pod or group is the *subject*, and a *step* is one elementary change with a cost. A *trial* tests one set
of steps. Only one of several equivalent unscheduled pods is examined.
"""

from __future__ import annotations

from dataclasses import dataclass, field, replace
from functools import cache, partial
from itertools import chain
from math import inf
from typing import TYPE_CHECKING, Final

from ...comparison.harm.notes import harm_notes, victim_notes
from ...comparison.harm.preemptions import Preemptions
from ...diagnosis.causes.facts import fact
from ...diagnosis.causes.summary import SMALL_NODES
from ...diagnosis.why.placeable import options_for_step
from ...diagnosis.why.proven_core import core_of
from ...diagnosis.why.subjects import cause_of, find_subject, group_subject, unplaced_group, unplaced_subject
from ...framework.build import build_cluster
from ...framework.rules.composites import job_of, leaves_of
from ...instances.other_schedulers.translate import retranslated
from ...models.conditions import conditions_of
from ...models.eviction_limits import EvictionLimits
from ...models.fix_ranking import MANAGED_COST
from ...models.results.suggest import SuggestDocument, Suggestion, Suggestions
from ...outcomes.assumptions import of_suggestions, template_conditions
from ...outcomes.default_limits import fixed_limits, limits_of
from ...outcomes.node_conditions import target_conditions
from ...runtime.deadline import NEVER, Deadline, monotonic
from ...runtime.interruption import Interruption
from ...runtime.progress import ignore_progress
from ...runtime.timetable import at_least_quick
from ...solver.api import solve_greedy_round, solve_round
from ...solver.unchecked_proofs import note_unchecked
from .blocking import steps_affecting
from .change_sets import change_set_of, changed_fields
from .cluster_steps import cluster_steps, node_group_names
from .confirmation import Confirmation
from .destruction import TemplateEdits
from .extensions import candidates, quick_trial
from .fewest_moves import FewestMoves
from .group_steps import group_steps, priority_steps
from .kubectl import kubectl_lines
from .move_steps import move_steps
from .pod_steps import pod_steps
from .quota_steps import quota_steps
from .requests import request_steps
from .search import StepSetSearch, SuggestResults
from .step import Menu, Step, StepInputs, levels_of
from .trial import TrialRunner
from .workload_steps import recreate_steps, resume_steps, rollout_steps

if TYPE_CHECKING:
    from collections.abc import Container, Iterable, Iterator, Sequence

    from ...diagnosis.why.reasons.base import Subject
    from ...models.fix_ranking import Rank
    from ...models.pending import CauseKind, Fact, Fix
    from ...models.plan import Eviction
    from ...models.results.suggest import SuggestAnswer
    from ...models.snapshot import Snapshot
    from ...outcomes.outcome import SolvedRound
    from ...runtime.progress import ProgressListener
    from ...solver.options import ProgressCallback, SolveOptions
    from .suggest_options import SuggestOptions
    from .trial import StepTrial

_FIRST_ROUND_SHARE: Final = 0.4
"""The share of the time for the best plan of the unchanged round."""
_SCREENING_SHARE: Final = 0.5
"""The largest share of the remaining time for counting proofs, before any trial in a large round."""
_CORE_SHARE: Final = 0.15
"""The share of a subject's time for finding a blocking core."""
_MIN_ROUNDS: Final = 20
"""In a large cluster, quick trials come first unless there is time to solve the whole round this often."""
_MAX_GREEDY_TRIALS: Final = 25
"""Failures of kube-scheduler's algorithm may each rule out one set only, so their number needs a limit."""


def suggest(
    snapshot: Snapshot,
    names: Sequence[str] | None,
    options: SuggestOptions,
    solve_options: SolveOptions,
    progress: ProgressCallback | None = None,
    *,
    watch: ProgressListener = ignore_progress,
    waited: float = 0.0,
) -> SuggestDocument:
    """Find the best changes after which pods are placed.

    Parameters
    ----------
    names : sequence of str or None
        Pending pods or groups, as `diagnosis.why` finds them; None for all that the best plan leaves
        unscheduled, with equivalent ones merged.
    solve_options : SolveOptions
        Its `time_limit` covers the whole command. Subjects that are not decided by then are reported as open.
    waited : float
        Seconds that it took to read the input.

    Raises
    ------
    KubestowError
        If a name matches nothing pending, or the round needs an unsupported feature.
    """
    start, cutoff = monotonic(), Deadline.after(solve_options.time_limit)
    node_group_names(options.node_groups)  # invalid groups are an error even if no time is left
    if solve_options.limits:  # move the eviction limits into the snapshot, so that every trial has them
        snapshot = replace(snapshot, limits=solve_options.limits)
    solve_options = replace(solve_options, limits=EvictionLimits(), prefer="none")
    limit = solve_options.time_limit
    first_options = replace(solve_options, time_limit=_FIRST_ROUND_SHARE * limit, outer_time_limit=limit)
    before = solve_round(snapshot, first_options, progress, watch=watch)
    note_unchecked(before.plan)
    # Every trial has the default limits of this round. Otherwise a further step could undo a fix.
    snapshot = replace(snapshot, limits=fixed_limits(before.cluster))
    placed = before.plan.placed()
    end = at_least_quick(cutoff) if before.cluster.n_nodes <= SMALL_NODES else cutoff
    greedy = cache(partial(solve_greedy_round, snapshot, watch=end.enforcing(), like=before.cluster))
    questions = []
    for subject, alike in subjects_of(before, names):
        cause = None if cutoff.expired else cause_of(subject)
        wanted = options.for_cause(cause.kind) if cause else options
        confirmation = Confirmation(greedy, subject.keys.union(alike), end)
        questions.append(
            SuggestQuestion(snapshot, before, subject, alike, wanted, solve_options, cutoff, confirmation)
        )
    answers = {question: question.answer(placed) for question in questions}
    largest_first = sorted(
        (each for each in questions if not answers[each].complete),
        key=lambda each: -len(each.subject.pods) - len(each.equivalent_pods),
    )
    interrupted = before.plan.stats.interrupted
    if len(questions) > 1 and before.cluster.n_nodes > SMALL_NODES:
        # Screen all subjects first. With zero seconds, no trial starts, and a core is sought only by
        # counting. For many subjects that already shows that no step can help, at a fraction of the cost of
        # one trial.
        screening = cutoff.fraction(_SCREENING_SHARE)
        for question in largest_first:
            if interrupted or screening.expired:
                break
            interrupted = question.run(0.0, watch)
            answers[question] = question.answer()
    undecided = [question for question in largest_first if not question.results.complete]
    for examined, question in enumerate(undecided):
        if interrupted or cutoff.expired:
            break
        interrupted = question.run(cutoff.remaining / (len(undecided) - examined), watch)
        answers[question] = question.answer()
    asked_pods = {key for answer in answers.values() for key in answer.pods}
    victims = {key for item in before.plan.nominations if item.pod in asked_pods for key in item.victims}
    notes = list(harm_notes(before, deadline=cutoff))
    for question in questions:
        for k, suggestion in enumerate(answers[question].suggestions):
            if suggestion.evicted:  # only its further victims, but all count against a Job's retries
                trial = question.ranked()[k]
                source = f"suggestion {k + 1} for {question.subject.name}"
                preemptions = Preemptions(source, snapshot, trial.placed, trial.evicted, index=before.cluster)
                notes += victim_notes(preemptions, cutoff)
    return SuggestDocument(
        notes=tuple(notes),
        conditions=(
            *conditions_of(snapshot, (), (pod for pod in snapshot.pods if pod.key in victims)),
            *(template_conditions(snapshot) if largest_first else ()),  # a step may move any pod
            *target_conditions(snapshot, _moved_pods(questions)),
        ),
        instance=snapshot.name,
        status=before.plan.status,
        others_may_wait=options.others_may_wait,
        answers=tuple(answers.values()),
        limits=limits_of(before.cluster),
        wall_seconds=round(waited + monotonic() - start, 3),
        interrupted=interrupted,
        assumptions=tuple(of_suggestions(snapshot, list(answers.values()))),
    )


def fact_without_fix(kind: CauseKind, own: Fact) -> Fact:
    """Return a cause's fact, with the advice that remains if no step helps a pod that exceeds every node."""
    return own.model_copy(update={"also": (fact("larger-node"),)}) if kind == "size" and not own.also else own


def _moved_pods(questions: Iterable[SuggestQuestion]) -> Iterator[tuple[str, str]]:
    """Yield the running pods that a suggestion moves, each with its new node."""
    for trial in (trial for question in questions for trial in question.ranked()):
        moved = (step.moved_pod for step in trial.steps)
        yield from ((key, trial.placed[key]) for key in moved if key in trial.placed)


def subjects_of(
    before: SolvedRound, names: Sequence[str] | None
) -> Iterator[tuple[Subject, tuple[str, ...]]]:
    """Yield each subject with the keys of the other unscheduled pods that it stands for.

    Without `names`, the subjects cover all pods that the plan in `before` leaves unscheduled. A named subject
    stands for no other pods.
    """
    cluster = before.cluster
    placed = before.plan.placed()
    if names is not None:
        for name in names:
            subject = find_subject(cluster, name)
            group = subject.group and job_of(cluster, subject.pods[0])
            # A change to one member cannot start a gang that needs several more.
            if group and sum(leaf.quorum for leaf in leaves_of(group)) > 1 + len(group.running):
                members = group_subject(cluster, group)
                subject = members if members.keys.isdisjoint(placed) else subject
            yield subject, ()
        return
    # A group of which no member is placed is one subject. Other pods are merged by class.
    equivalent_pods: dict[object, list[int]] = {}
    for i in (cluster.pod_index[each.pod] for each in before.plan.unschedulable):
        group = unplaced_group(cluster, i, placed)
        equivalent_pods.setdefault(group.key if group else cluster.pods[i].cls, []).append(i)
    for first, *others in equivalent_pods.values():
        subject = unplaced_subject(cluster, first, placed)
        yield subject, () if subject.whole else tuple(cluster.pods[i].key for i in others)


@dataclass(eq=False)
class SuggestQuestion:
    """The search for suggestions for one pod or pod group. It has an answer even before it has run.

    Attributes
    ----------
    before : SolvedRound
        The best plan of the unchanged round.
    equivalent_pods : tuple of str
        Keys of the other pending pods of the same class.
    cutoff : Deadline
        The end of the whole command. A question may overrun its own seconds, but solves no round after this.
    confirmation : Confirmation or None
        Tries each helpful set of steps; `tried` has the outcomes.
    """

    snapshot: Snapshot
    before: SolvedRound
    subject: Subject
    equivalent_pods: tuple[str, ...]
    options: SuggestOptions
    solve_options: SolveOptions
    cutoff: Deadline = NEVER
    confirmation: Confirmation | None = None
    tried: dict[StepTrial, Fix] = field(default_factory=dict)
    menu: Menu | None = None
    n_rounds: int = 0
    results: SuggestResults = field(default_factory=SuggestResults)

    @property
    def inputs(self) -> StepInputs:
        """The inputs of the menu, with the pods that a change must not harm."""
        plan, cluster, options = self.before.plan, self.before.cluster, self.options
        running = frozenset(cluster.pods[v].key for v in cluster.bound if not cluster.pods[v].terminating)
        on_nodes = (running - {item.pod for item in plan.evictions}) | plan.placed().keys()
        protected = frozenset[str]() if options.others_may_wait else on_nodes - self.subject.keys
        inputs = StepInputs(self.snapshot, self.subject, options.costs, options.node_groups)
        if options.less_important_may_wait:
            protected = frozenset(key for key in protected if not inputs.outranks(key))
        return replace(inputs, movable=running - protected, protected=protected)

    def run(self, seconds: float, watch: ProgressListener) -> bool:
        """Search for some time; return whether Ctrl-C ended it."""
        inputs, plan = self.inputs, self.before.plan
        self.menu = self.menu or menu_of(inputs)
        if self.cutoff.expired:
            return False
        deadline = min(Deadline.after(seconds), self.cutoff)
        trials = TrialRunner(
            inputs, self.menu, self.solve_options, deadline, self.cutoff, self.options.by_greedy
        )
        is_slow = plan.status != "OPTIMAL" or _MIN_ROUNDS * plan.stats.wall_seconds > seconds
        with Interruption() as interruption:
            self._search(trials, watch, quickly=is_slow and self.before.cluster.n_nodes > SMALL_NODES)
        self.n_rounds = trials.rounds
        return interruption.occurred

    def _search(self, trials: TrialRunner, watch: ProgressListener, *, quickly: bool) -> None:
        """Find a core, and then sets of steps that help: by quick trials if wanted, else by full ones."""
        inputs, menu, results = trials.inputs, trials.menu, self.results
        report = partial(watch, f"trying changes for {self.subject.name}: sets of steps")
        stalls = partial(self._stalls, inputs)
        if not results.core:
            core_options = options_for_step(self.solve_options, trials.deadline, _CORE_SHARE)
            results.core = core_of(self.subject, core_options, self.cutoff, counting_only=quickly)
        needed = steps_affecting(results.core, menu.steps)  # a set needs one of these; None if any will do
        if quickly and needed != [] and trials.deadline.remaining > 0:
            sets = candidates(inputs, menu, self.before)
            useful = (steps for steps in sets if needed is None or not set(steps).isdisjoint(needed))
            search = StepSetSearch(trials, partial(quick_trial, trials, self.before), results, report, stalls)
            search.run_among(useful, self.options.alternatives)
        if not results.helpful_trials:
            moves = FewestMoves(trials, self.before.plan, self.solve_options, results.core)
            StepSetSearch(trials, trials.run, results, report, stalls).run(
                self.options.alternatives, moves, _MAX_GREEDY_TRIALS if self.options.by_greedy else inf
            )

    def _stalls(self, inputs: StepInputs, trial: StepTrial) -> bool:
        """Confirm a helpful trial, and return whether a rollout stalls after it."""
        if self.confirmation and (tried := self.confirmation.of(trial.steps, inputs)):
            self.tried[trial] = tried
            return bool(tried.stalls)
        return False

    def ranked(self) -> list[StepTrial]:
        """Return the best helpful trials in order, without those that an earlier one makes needless."""
        if not self.results.helpful_trials:
            return []
        inputs, commands, ranks = self.inputs, {}, dict["StepTrial", "Rank"]()
        for trial in self.results.helpful_trials:
            tried = self.tried.get(trial)
            commands[trial] = set(tried.kubectl) if tried else set()
            steps = tried.steps if tried else trial.steps
            is_partial = bool(tried and self.confirmation and tried.places < len(self.confirmation.pods))
            rank = inputs.rank(steps, falls_short=not (tried and tried.works), is_partial=is_partial)
            # A step that only lets the rollout complete counts for the class, but not for the cost.
            ranks[trial] = rank._replace(cost=trial.cost + MANAGED_COST * bool(tried and tried.manager))

        def order(trial: StepTrial) -> tuple[object, ...]:
            rank, tried = ranks[trial], self.tried.get(trial)
            full_cost = sum(step.cost for step in (tried or trial).steps)
            ties = full_cost, inputs.rank(trial.steps), len(commands[trial])
            return rank, bool(tried and tried.manager), ties

        def is_needless(trial: StepTrial, better: StepTrial) -> bool:
            has_same_series = levels_of(trial.steps).keys() == levels_of(better.steps).keys()
            # Commands, unlike steps, show that a patch also changes the strategy of a rollout.
            includes = set() < commands[better] <= commands[trial]
            return includes or (ranks[trial].falls_short and has_same_series)

        best: list[StepTrial] = []
        for trial in sorted(ranks, key=order):
            if not any(is_needless(trial, better) for better in best):
                best.append(trial)
        return best[: self.options.alternatives]

    def answer(self, placed: Container[str] = ()) -> Suggestions:
        """Return the results so far, given the pods that are placed without any change."""
        is_placed = any(key in placed for key in self.subject.keys)
        needs_no_change = is_placed or any(not trial.steps for trial in self.results.helpful_trials)
        unlisted = dict(zip(self.results.helpful_trials, self.results.is_proven_cheapest, strict=True))
        suggestions: tuple[Suggestion, ...] = ()
        for k, trial in enumerate(() if needs_no_change else self.ranked(), 1):
            is_cheapest = unlisted.pop(trial) and all(trial.cost <= other.cost for other in unlisted)
            suggestions += (self.suggestion(trial, is_cheapest, f"suggestion-{k}"),)
        is_cut = bool(unlisted) and len(suggestions) == self.options.alternatives
        answer: SuggestAnswer = "nothing" if self.results.complete else "open"
        if suggestions:
            answer = "suggestions"
        if needs_no_change:
            answer = "placed"
        cause = cause_of(self.subject) if answer in ("nothing", "suggestions") else None
        if cause and suggestions and cause.kind != "nodes":  # no step makes a node eligible, as by a label
            cause = None
        return Suggestions(
            subject=self.subject.name,
            priority=max(info.priority for info in self.subject.infos),
            pods=tuple(info.key for info in self.subject.infos),
            alike=self.equivalent_pods,
            answer=answer,
            complete=needs_no_change or (self.results.complete and not is_cut),
            suggestions=suggestions,
            blocking=() if needs_no_change else tuple(reason.text for reason in self.results.core),
            fact=fact_without_fix(*cause) if cause else None,
            violations=(self._violations() or None) if is_placed else None,
            menu=len(self.menu.steps) if self.menu else 0,
            trials=self.results.n_tried,
            rounds=self.n_rounds,
        )

    def _violations(self) -> tuple[Eviction, ...]:
        """Return the evictions for the subject that violate a PDB in the best plan of the unchanged round."""
        plan, keys = self.before.plan, self.subject.keys
        awaited = {key for item in plan.nominations if item.pod in keys for key in item.victims}
        return tuple(e for e in plan.evictions if e.violates and (e.preemptor in keys or e.pod in awaited))

    def suggestion(self, trial: StepTrial, cheapest: bool, name: str) -> Suggestion:
        """Convert a successful trial into a suggestion of the answer."""
        changes = change_set_of(self.inputs, trial.steps, name)
        changes = replace(changes, title="; ".join(step.text for step in trial.steps))
        placed, evicted = trial.placed, trial.evicted
        fix = self.tried.get(trial)
        return Suggestion(
            cost=trial.cost,
            cheapest=cheapest,
            proven=trial.proven and self.before.plan.status == "OPTIMAL",
            steps=tuple(step.document() for step in trial.steps),
            placed={key: node for key, node in sorted(placed.items()) if key in self.subject.keys},
            also_placed=tuple(key for key in self.equivalent_pods if key in placed),
            left_out=tuple(sorted(self.before.plan.placed().keys() - placed.keys())),
            evicted=tuple(sorted(evicted - {item.pod for item in self.before.plan.evictions})),
            changes=changes.document(),
            kubectl=fix.kubectl if fix else kubectl_lines(self.snapshot, changes),
            stalls=fix.stalls if fix else (),
            fix=fix,
        )


def menu_of(inputs: StepInputs) -> Menu:
    """Return all steps. Those that relax one rule further and further form a series of the menu."""

    def priced(*sources: Iterable[Step]) -> list[Step]:
        """Set each step's cost, and omit the kinds that are disabled."""
        costs = ((step, inputs.costs.of(step.kind)) for step in chain(*sources))
        return [replace(step, cost=step.units * cost) for step, cost in costs if cost is not None]

    edits = TemplateEdits(inputs)
    own_steps = priced(edits.judged(pod_steps(inputs)))
    quotas = list(quota_steps(inputs))
    if requeueing := [step for step in own_steps if step.via_controller]:  # they open other flavors' quotas
        snapshot = retranslated(changed_fields(inputs.snapshot, requeueing), creating=())
        subject = replace(inputs.subject, cluster=build_cluster(snapshot))
        known = {step.series for step in quotas}
        further = quota_steps(replace(inputs, snapshot=snapshot, subject=subject))
        quotas += [step for step in further if step.series not in known]
    requests, priorities = edits.judged(request_steps(inputs)), edits.judged(priority_steps(inputs))
    others = requests, group_steps(inputs), priorities, cluster_steps(inputs)
    rollouts = chain(rollout_steps(inputs), resume_steps(inputs), recreate_steps(inputs))
    return Menu((*own_steps, *priced(*others, quotas, move_steps(inputs), rollouts)))
