"""The entry point of `suggest`: find the cheapest change that would place a pod or pod group.

The method has four stages (docs/suggest.md):

1. Solve the unchanged round. A change may not harm the pods that its best plan places or keeps running.
2. Build the menu of steps for the pod or group.
3. Find a blocking core, as `explain --why` does. Every set of steps that helps must affect it.
4. Search for the cheapest sets of steps after which a best plan places the pod or group.

The pod or group is the *subject*, and a *step* is one elementary change with a cost. A *trial* tests one set
of steps. Only one of several equivalent unscheduled pods is examined.
"""

from __future__ import annotations

from dataclasses import dataclass, field, replace
from typing import TYPE_CHECKING, Any, Final

from ....framework.build import build_cluster
from ....framework.rules.groups import group_of
from ....instances.gangs.translate import retranslated
from ....models.conditions import conditions_of
from ....models.errors import KubestowError, is_interrupt
from ....models.eviction_limits import EvictionLimits
from ....models.progress import ignore_progress
from ....models.results.suggest import SuggestDocument, SuggestedStep, Suggestion, Suggestions
from ....solver.api import solve_round
from ....solver.deadline import NEVER, Deadline, monotonic
from ....solver.plans.document import limits_of
from ...assumptions import of_suggestions
from ..why.placeable import options_for_step
from ..why.subjects import cause_of, find_subject, group_subject, pod_subject
from .blocking import core_of, steps_affecting
from .change_sets import changed_fields
from .cluster_steps import cluster_steps
from .extensions import IncrementalTrials
from .group_steps import group_steps, priority_steps
from .kubectl import kubectl_lines
from .move_steps import move_steps
from .pod_steps import pod_steps
from .quota_steps import quota_steps
from .requests import request_steps
from .search import StepSetSearch, SuggestResults
from .step import Menu, StepInputs
from .trial import TrialRunner
from .workload_steps import rollout_steps

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator, Mapping, Sequence

    from ....models.plan import Plan
    from ....models.progress import ProgressListener
    from ....models.results.suggest import SuggestAnswer
    from ....models.snapshot import Snapshot
    from ....solver.options import ProgressCallback, SolveOptions
    from ....solver.plans.outcome import SolvedRound
    from ..why.reasons import Subject
    from .suggest_options import SuggestOptions
    from .trial import ApplyChanges, StepTrial

_FIRST_ROUND_SHARE: Final = 0.4
"""The share of the time for the best plan of the unchanged round."""
_SCREENING_SHARE: Final = 0.5
"""The largest share of the remaining time for counting proofs, before any trial in a large round."""
_CORE_SHARE: Final = 0.15
"""The share of a subject's time for finding a blocking core."""
_SMALL_NODES: Final = 30
"""Up to this many nodes, every trial solves the whole round."""
_MIN_ROUNDS: Final = 20
"""With more nodes, quick trials come first unless there is time to solve the whole round this often."""


def suggest(
    snapshot: Snapshot,
    names: Sequence[str] | None,
    options: SuggestOptions,
    solve_options: SolveOptions,
    apply_changes: ApplyChanges,
    progress: ProgressCallback | None = None,
    *,
    watch: ProgressListener = ignore_progress,
    waited: float = 0.0,
) -> SuggestDocument:
    """Find the cheapest changes after which pods are placed.

    Parameters
    ----------
    names : sequence of str or None
        Pending pods or groups, as `planners.diagnosis.why` finds them; None for all that the best plan leaves
        unscheduled, with equivalent ones merged.
    solve_options : SolveOptions
        Its `time_limit` covers the whole command. Subjects that are not decided by then are reported as open.
    apply_changes : function
        Applies changes to a snapshot (`instances.what_if.apply.apply_changes`).
    waited : float
        Seconds that it took to read the input.

    Raises
    ------
    KubestowError
        If a name matches nothing pending, or the round needs an unsupported feature.
    """
    start, cutoff = monotonic(), Deadline.after(solve_options.time_limit)
    _group_names(options.node_groups)  # invalid groups are an error even if no time is left
    if solve_options.limits:  # move the eviction limits into the snapshot, so that every trial has them
        snapshot = replace(snapshot, limits=solve_options.limits)
    solve_options = replace(solve_options, limits=EvictionLimits(), prefer="none")
    first_options = replace(solve_options, time_limit=_FIRST_ROUND_SHARE * solve_options.time_limit)
    before = solve_round(snapshot, first_options, progress, watch=watch)
    subjects = list(subjects_of(before, names))
    placed = before.plan.placed()
    answers = [_unexamined(subject, equivalent_pods, placed) for subject, equivalent_pods in subjects]
    n_pods = [len(subject.pods) + len(equivalent_pods) for subject, equivalent_pods in subjects]
    largest_first = sorted(range(len(subjects)), key=lambda k: -n_pods[k])
    interrupted = before.plan.stats.interrupted

    def examine(k: int, *, seconds: float) -> bool:
        """Search for subject k and store its answer; return whether Ctrl-C ended the search."""
        subject, equivalent_pods = subjects[k]
        question = question_of(
            snapshot,
            before,
            subject,
            equivalent_pods,
            options,
            solve_options,
            apply_changes,
            seconds,
            cutoff=cutoff,
        )
        was_interrupted = question.run(watch)
        answers[k] = question.answer()
        return was_interrupted

    if len(subjects) > 1 and before.cluster.n_nodes > _SMALL_NODES:
        # Screen all subjects first. With zero seconds, no trial starts, and a core is sought only by
        # counting. For many subjects that already shows that no step can help, at a fraction of the cost of
        # one trial.
        screening = cutoff.fraction(_SCREENING_SHARE)
        for k in largest_first:
            if interrupted or screening.expired:
                break
            interrupted = examine(k, seconds=0.0)
    undecided = [k for k in largest_first if not answers[k].complete]
    for examined, k in enumerate(undecided):
        if interrupted or cutoff.expired:
            break
        interrupted = examine(k, seconds=cutoff.remaining / (len(undecided) - examined))
    asked_pods = {key for answer in answers for key in answer.pods}
    victims = {key for item in before.plan.nominations if item.pod in asked_pods for key in item.victims}
    return SuggestDocument(
        conditions=conditions_of(snapshot, (), (pod for pod in snapshot.pods if pod.key in victims)),
        instance=snapshot.name,
        status=before.plan.status,
        others_may_wait=options.others_may_wait,
        answers=tuple(answers),
        limits=limits_of(before.cluster),
        wall_seconds=round(waited + monotonic() - start, 3),
        interrupted=interrupted,
        assumptions=tuple(of_suggestions(snapshot, answers)),
    )


def _unexamined(subject: Subject, equivalent_pods: tuple[str, ...], placed: Mapping[str, str]) -> Suggestions:
    """Return the answer without a search: placed if the best plan places the subject, otherwise open."""
    is_placed = any(key in placed for key in subject.keys)
    return Suggestions(
        subject=subject.name,
        priority=max(info.priority for info in subject.infos),
        pods=tuple(info.key for info in subject.infos),
        alike=equivalent_pods,
        answer="placed" if is_placed else "open",
        complete=is_placed,
        suggestions=(),
        menu=0,
        trials=0,
        rounds=0,
    )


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
            group = subject.group
            # A change to one member cannot start a gang that needs several more.
            if group and group.quorum > 1 + len(group.running):
                members = group_subject(cluster, group)
                subject = members if members.keys.isdisjoint(placed) else subject
            yield subject, ()
        return
    equivalent_pods: dict[object, list[str]] = {}
    for unscheduled in before.plan.unschedulable:
        i = cluster.pod_index[unscheduled.pod]
        group = group_of(cluster, i)
        # A group of which no member is placed is one subject. Other pods are merged by class.
        is_group_unplaced = group is not None and placed.keys().isdisjoint(
            cluster.pods[j].key for j in group.members
        )
        key = ("group", group.key) if is_group_unplaced and group else cluster.pods[i].cls
        equivalent_pods.setdefault(key, []).append(unscheduled.pod)
    for group_or_class, pods in equivalent_pods.items():
        group = group_of(cluster, cluster.pod_index[pods[0]])
        if isinstance(group_or_class, tuple) and group is not None:
            yield group_subject(cluster, group), ()
        else:
            yield pod_subject(cluster, cluster.pod_index[pods[0]]), tuple(pods[1:])


def question_of(
    snapshot: Snapshot,
    before: SolvedRound,
    subject: Subject,
    equivalent_pods: tuple[str, ...],
    options: SuggestOptions,
    solve_options: SolveOptions,
    apply_changes: ApplyChanges,
    seconds: float,
    choose: Callable[[Menu], Menu] = lambda menu: menu,
    *,
    cutoff: Deadline = NEVER,
) -> SuggestQuestion:
    """Prepare the search for one subject, given the solved unchanged round `before`.

    Parameters
    ----------
    seconds : float
        The time limit of this question.
    choose : function
        Returns the subset of the menu to search.
    cutoff : Deadline
        The end of the whole command. A question may overrun its own seconds, but solves no round after this.
    """
    plan, cluster = before.plan, before.cluster
    running = frozenset(cluster.pods[v].key for v in cluster.bound if not cluster.pods[v].terminating)
    # The pods that are on a node after the best plan. A change must not harm them, unless they may wait.
    on_nodes = (running - {item.pod for item in plan.evictions}) | plan.placed().keys()
    protected = frozenset[str]() if options.others_may_wait else on_nodes - subject.keys
    group_names = _group_names(options.node_groups)
    inputs = StepInputs(snapshot, subject, options.costs, group_names, movable=running - protected)
    menu = choose(menu_of(inputs))
    deadline = min(Deadline.after(seconds), cutoff)
    trials = TrialRunner(
        snapshot,
        cluster,
        subject.keys,
        protected,
        menu,
        solve_options,
        apply_changes,
        deadline,
        cutoff,
        options.node_groups,
    )
    is_slow = plan.status != "OPTIMAL" or _MIN_ROUNDS * plan.stats.wall_seconds > seconds
    is_large = cluster.n_nodes > _SMALL_NODES
    quick_trials = IncrementalTrials(trials, before, subject.keys) if is_slow and is_large else None
    return SuggestQuestion(
        plan, inputs, equivalent_pods, menu, trials, solve_options, options.alternatives, quick_trials
    )


def _group_names(groups: Sequence[Mapping[str, Any]]) -> tuple[str, ...]:
    """Return the names of the node groups, each of which is given as a Node manifest."""
    names = tuple(item.get("metadata", {}).get("name") for item in groups if item.get("kind") == "Node")
    if not all(isinstance(name, str) for name in names):
        raise KubestowError("--node-groups: a Node has no name")
    return names


@dataclass(frozen=True, eq=False)
class SuggestQuestion:
    """The search for suggestions for one pod or pod group, with its inputs and results.

    Attributes
    ----------
    before : Plan
        The best plan of the unchanged round.
    inputs : StepInputs
    equivalent_pods : tuple of str
        Keys of the other pending pods of the same class.
    menu : Menu
    trials : TrialRunner
    solve_options : SolveOptions
    alternatives : int
        The maximum number of suggestions.
    quick_trials : IncrementalTrials or None
        For large rounds: trials that only extend `before`. If they find nothing, `trials` follows.
    results : SuggestResults
        The results so far.
    """

    before: Plan
    inputs: StepInputs
    equivalent_pods: tuple[str, ...]
    menu: Menu
    trials: TrialRunner
    solve_options: SolveOptions
    alternatives: int
    quick_trials: IncrementalTrials | None = None
    results: SuggestResults = field(default_factory=SuggestResults)

    @property
    def snapshot(self) -> Snapshot:
        """The unchanged round."""
        return self.inputs.snapshot

    @property
    def subject(self) -> Subject:
        """The pod or the group."""
        return self.inputs.subject

    @property
    def is_placed(self) -> bool:
        """Whether the best plan places the subject without any change."""
        return not self.subject.keys.isdisjoint(self.before.placed())

    def run(self, watch: ProgressListener) -> bool:
        """Search; return whether Ctrl-C ended it."""
        if self.is_placed or self.trials.cutoff.expired:
            return False
        phase = f"trying changes for {self.subject.name}: sets of steps"

        def report_tried(n_tried: int) -> None:
            watch(phase, n_tried)

        try:
            self._search(report_tried)
        except BaseException as error:
            if not is_interrupt(error):
                raise
            return True
        return False

    def _search(self, report_tried: Callable[[int], None]) -> None:
        """Find a core, and then sets of steps that help: by quick trials if possible, else by full ones."""
        inputs, menu, results, seed = self.inputs, self.menu, self.results, self.solve_options.seed
        core_options = options_for_step(self.solve_options, self.trials.deadline, _CORE_SHARE)
        results.core = core_of(
            self.subject, core_options, self.trials.cutoff, counting_only=self.quick_trials is not None
        )
        needed = steps_affecting(results.core, menu.steps)  # a set needs one of these; None if any will do
        some_step_may_help = needed is None or len(needed) > 0
        if self.quick_trials and some_step_may_help and self.trials.seconds_left() > 0:
            sets = self.quick_trials.candidates(inputs, menu)
            useful = (steps for steps in sets if needed is None or not set(steps).isdisjoint(needed))
            quick_search = StepSetSearch(inputs, menu, self.quick_trials, seed, results, report_tried)
            quick_search.run_among(useful, self.alternatives)
        if not results.helpful_trials:  # no set has helped yet
            # `run` derives the needed steps from `results.core` itself.
            StepSetSearch(inputs, menu, self.trials, seed, results, report_tried).run(self.alternatives)

    def answer(self) -> Suggestions:
        """Return the results so far."""
        needs_no_change = self.is_placed or any(not trial.steps for trial in self.results.helpful_trials)
        suggestions = () if needs_no_change else tuple(self._suggestions())
        answer: SuggestAnswer = "nothing" if self.results.complete else "open"
        if suggestions:
            answer = "suggestions"
        if needs_no_change:
            answer = "placed"
        cause = cause_of(self.subject) if answer == "nothing" else None
        return Suggestions(
            subject=self.subject.name,
            priority=max(info.priority for info in self.subject.infos),
            pods=tuple(info.key for info in self.subject.infos),
            alike=self.equivalent_pods,
            answer=answer,
            complete=needs_no_change or self.results.complete,
            suggestions=suggestions,
            blocking=() if needs_no_change else tuple(reason.text for reason in self.results.core),
            cause=cause.text if cause else "",
            remedy=cause.remedy if cause else "",
            menu=len(self.menu.steps),
            trials=self.results.n_tried,
            rounds=self.trials.rounds,
        )

    def _suggestions(self) -> Iterator[Suggestion]:
        pairs = zip(self.results.helpful_trials, self.results.is_proven_cheapest, strict=True)
        for number, (trial, cheapest) in enumerate(pairs, start=1):
            yield self._suggestion(trial, cheapest, f"suggestion-{number}")

    def _suggestion(self, trial: StepTrial, cheapest: bool, name: str) -> Suggestion:
        """Convert a successful trial into a suggestion of the answer."""
        changes = replace(trial.changes, name=name, title="; ".join(step.text for step in trial.steps))
        placed, evicted = trial.placed, trial.evicted
        return Suggestion(
            cost=sum(step.cost for step in trial.steps),
            cheapest=cheapest,
            proven=trial.proven and self.before.status == "OPTIMAL",
            steps=tuple(
                SuggestedStep(kind=step.kind, object=step.object, text=step.text, cost=step.cost)
                for step in trial.steps
            ),
            placed={key: node for key, node in sorted(placed.items()) if key in self.subject.keys},
            also_placed=tuple(key for key in self.equivalent_pods if key in placed),
            left_out=tuple(sorted(self.before.placed().keys() - placed.keys())),
            evicted=tuple(sorted(evicted - {item.pod for item in self.before.evictions})),
            changes=changes.document(),
            kubectl=kubectl_lines(self.snapshot, changes),
        )


def menu_of(inputs: StepInputs) -> Menu:
    """Return all steps. Those that relax one rule further and further form a series of the menu."""
    own_steps = list(pod_steps(inputs))
    quotas = list(quota_steps(inputs))
    if requeueing := [step for step in own_steps if step.via_controller]:  # they open other flavors' quotas
        snapshot = retranslated(changed_fields(inputs.snapshot, requeueing), creating=())
        subject = replace(inputs.subject, cluster=build_cluster(snapshot))
        known = {step.series for step in quotas}
        further = quota_steps(replace(inputs, snapshot=snapshot, subject=subject))
        quotas += [step for step in further if step.series not in known]
    return Menu(
        (
            *own_steps,
            *request_steps(inputs),
            *group_steps(inputs),
            *priority_steps(inputs),
            *cluster_steps(inputs),
            *quotas,
            *move_steps(inputs),
            *rollout_steps(inputs),
        )
    )
