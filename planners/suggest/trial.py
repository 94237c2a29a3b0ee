"""Try one set of steps: apply it, and check whether a best plan of the changed round places the subject.

The *subject* is the pending pod or group in question, and a *step* is one elementary change. Steps that relax
the same rule further and further, such as maxSkew + 1 and maxSkew + 2, form a *series*.

A set of steps *helps* if such a plan also harms no *protected* pod. The protected pods are those that the
best plan of the unchanged round places or keeps running, unless `others_may_wait` is set. Two kinds of
failure also rule out other sets (`StepTrial.fixed_series`):

- No plan places the subject without harming a protected pod. The same then holds with fewer steps, because a
  step never invalidates a plan, unless it has `Step.may_harm`.
- No best plan places the subject. The same then holds with fewer `subject_only` steps. A plan without the
  subject is valid in both rounds, and a plan that places it with fewer steps stays valid with all of them,
  again unless one has `Step.may_harm`.

A set rules out only itself if the best plans that place the subject harm a protected pod, if the API server
would refuse the changes, or if time ran out.
"""

from __future__ import annotations

from dataclasses import dataclass, field, replace
from typing import TYPE_CHECKING

from ...diagnosis.why.placeable import Verdict, options_for_step, placeable
from ...framework.build import build_cluster
from ...instances.what_if.apply import apply_changes
from ...models.errors import KubestowError
from ...models.inputs.step_costs import NODE_TAINTS_POLICY, PRIORITY, REPAIR, TOLERATION, UNCORDON
from ...models.tiers import ASKED, KEPT
from ...outcomes.default_limits import greedy_harm, may_do_harm
from ...runtime.deadline import Deadline, OutOfTime
from ...solver.api import solve_greedy_round, solve_round
from ...solver.unchecked_proofs import note_unchecked
from ..what_if.answer import with_daemons_and_budgets
from ..what_if.rollouts import with_rollouts
from .change_sets import change_set_of

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from ...models.plan import Plan
    from ...models.snapshot import Snapshot
    from ...solver.options import SolveOptions
    from .step import Menu, Step, StepInputs


@dataclass(frozen=True, eq=False)
class StepTrial:
    """The result of trying a set of steps.

    Attributes
    ----------
    steps : tuple of Step
    fixed_series : frozenset of str
        A failure also rules out the sets with fewer or weaker steps, but only those that agree with this set
        in each of these series. If all series are fixed, it rules out this set alone. For example, if
        {maxSkew + 2, one more node} fails and only the nodes are fixed, {maxSkew + 1, one more node} fails
        too, but {maxSkew + 2} might help. The field means nothing for a set that helps.
    placed, evicted
        If the set helps: the node of each placed pod, and the victims, in a replayed plan that shows it.
    proven : bool
        Whether the plan is proven to be a best one, or the failure holds for the best plans.
    is_unplaceable : bool
        Whether it failed the first, quick check of whether any plan places the subject.
    """

    steps: tuple[Step, ...]
    fixed_series: frozenset[str]
    placed: Mapping[str, str] = field(default_factory=dict)
    evicted: frozenset[str] = frozenset()
    proven: bool = True
    is_unplaceable: bool = False

    @property
    def helps(self) -> bool:
        """Whether the set helps."""
        return bool(self.placed)

    @property
    def cost(self) -> int:
        """The cost of all steps."""
        return sum(step.cost for step in self.steps)


@dataclass(eq=False)
class TrialRunner:
    """Runs the trials of sets of steps on one round.

    Parameters
    ----------
    inputs : StepInputs
    menu : Menu
    options : SolveOptions
    deadline : Deadline
        The end of this question's share of the time.
    cutoff : Deadline
        The end of the whole command. After it, no round is started and trials are open.
    by_greedy : bool
        Whether kube-scheduler's plan stands for the best one, unless pods move. It proves no failure.
    """

    inputs: StepInputs
    menu: Menu
    options: SolveOptions
    deadline: Deadline
    cutoff: Deadline
    by_greedy: bool = False

    def __post_init__(self) -> None:
        inputs, menu = self.inputs, self.menu
        self._snapshot = inputs.snapshot
        self._subject_keys = tuple(sorted(inputs.subject.keys))
        self.options = replace(self.options, prefer="none", tiers=None)
        self.rounds = 0  # how many rounds were solved
        steps = menu.series.values()  # one step of each series; the others have the same flags
        self._series_harmful_to_subject = frozenset(
            step.series for step in steps if step.may_harm_subject or step.via_controller
        )
        self._harmful_series = self._series_harmful_to_subject.union(s.series for s in steps if s.may_harm)
        self._series_affecting_others = frozenset(step.series for step in steps if not step.subject_only)
        self._all_series = frozenset(step.series for step in steps)
        running = {pod.key for pod in inputs.snapshot.pods if pod.spec.node_name}
        self._protected_running = inputs.protected & running

    def run(self, steps: tuple[Step, ...], *, only_first_check: bool = False) -> StepTrial:
        """Try a set of steps with a sequence of increasingly expensive checks."""
        if (changed := self.changed_round(steps)) is None:
            return StepTrial(steps, self._all_series)
        if failure := self._check_placeable(steps, changed):
            return failure
        try:
            return self._undecided(steps) if only_first_check else self._compare_with_best(steps, changed)
        except OutOfTime:
            return self._undecided(steps)

    def changed_round(self, steps: Sequence[Step]) -> Snapshot | None:
        """Return the changed round; None if the API server would refuse the changes."""
        try:
            changed = apply_changes(self._snapshot, change_set_of(self.inputs, steps))
        except KubestowError:
            return None
        snapshot, _ = with_daemons_and_budgets(self._snapshot, changed)
        snapshot = with_rollouts(replace(changed, snapshot=snapshot))[0].snapshot
        if (harm := snapshot.limits.greedy_harm) is None or not self._widens_limits(steps):
            return snapshot
        unfixed = replace(snapshot, limits=replace(snapshot.limits, greedy_harm=None))
        harm = harm.union(greedy_harm(build_cluster(unfixed, like=self.inputs.subject.cluster)))
        return replace(snapshot, limits=replace(snapshot.limits, greedy_harm=harm))

    def _widens_limits(self, steps: Sequence[Step]) -> bool:
        """Whether a set may also do the harm that greedy does after it, as a higher priority asks for."""
        return any(step.kind == PRIORITY for step in steps) and may_do_harm(self.inputs.subject.cluster)

    def _check_placeable(self, steps: tuple[Step, ...], changed: Snapshot) -> StepTrial | None:
        """Return a failure, unless some plan of a round places the subject and evicts no protected pod."""
        if self.cutoff.expired:
            return self._undecided(steps)
        self.rounds += 1
        running = self._still_running(steps, changed)
        snapshot = replace(changed, asked=self._subject_keys, kept=tuple(sorted(running)))
        options = options_for_step(self.options, self.deadline)
        answer = placeable(snapshot, options, self.inputs.subject.cluster)
        if answer.verdict is not Verdict.NO:
            return None if answer.places else self._undecided(steps)
        # If this holds whichever other pods are pending, a step that harms only those cannot matter.
        fixed = self._series_harmful_to_subject if answer.ignores_other_pending else self._harmful_series
        return replace(self._failure(steps, fixed), is_unplaceable=True)

    def _compare_with_best(self, steps: tuple[Step, ...], changed: Snapshot) -> StepTrial:
        """Decide whether a set helps, given that some plan of its round places the subject."""
        # A moved pod is deleted and recreated. It is no longer running, and its replacement must be placed.
        moved = {step.moved_pod for step in steps if step.moved_pod}
        protected = tuple(sorted(self.inputs.protected.intersection(p.key for p in changed.pods) | moved))
        running = self._still_running(steps, changed)
        # First, does the best plan that the solver finds happen to help?
        is_greedy = self.by_greedy and not moved
        best = self._solve(changed, is_greedy=is_greedy)
        if self._helps(best, protected, running):
            return self._success(steps, best)
        not_best = self._failure(steps, self._series_affecting_others | self._harmful_series)
        if is_greedy:
            return replace(not_best, proven=False)
        # Second, force the subject and the protected pods into the plan, and compare it with the best one.
        # `asked` and `kept` add a tier each, above all others.
        forced = self._solve(replace(changed, asked=self._subject_keys, kept=protected))
        forced_tiers = [tier for tier in forced.tiers if tier.name in (KEPT, ASKED)]
        # The tier KEPT counts the protected pending pods that are placed; ASKED is 1 if the subject is.
        required_values = {KEPT: len(protected) - len(running), ASKED: 1}
        missed_tier = next((tier for tier in forced_tiers if tier.value < required_values[tier.name]), None)
        if missed_tier is not None:
            return (
                self._failure(steps, self._harmful_series) if missed_tier.proven else self._undecided(steps)
            )
        is_also_best = _is_also_best(best, forced)
        if is_also_best is None:
            return self._undecided(steps)
        if is_also_best:
            return self._success(steps, forced)
        # Last, solve without the protection, to tell which of the two requirements made the plan worse.
        if protected:
            unprotected = self._solve(replace(changed, asked=self._subject_keys))
            is_proven_worse = _is_also_best(best, unprotected) is False  # None means undecided
            if not is_proven_worse:
                return StepTrial(steps, self._all_series)
        return not_best

    def _still_running(self, steps: Sequence[Step], changed: Snapshot) -> frozenset[str]:
        """Return the protected running pods that neither a move nor a rollout has deleted."""
        existing = self._protected_running.intersection(pod.key for pod in changed.pods)
        return existing - {step.moved_pod for step in steps}

    def _success(self, steps: tuple[Step, ...], plan: Plan) -> StepTrial:
        evicted = frozenset(item.pod for item in plan.evictions)
        return StepTrial(steps, self._all_series, plan.placed(), evicted, proven=plan.status == "OPTIMAL")

    def _failure(self, steps: tuple[Step, ...], fixed_series: frozenset[str]) -> StepTrial:
        if self._widens_limits(steps):  # fewer steps may have other limits
            return StepTrial(steps, self._all_series)
        if any(step.kind == NODE_TAINTS_POLICY for step in steps):
            # Its spread now honours taints, so a node that opens to it can lower the minimum.
            fixed_series |= {s.series for s in self.menu.steps if s.kind in (TOLERATION, UNCORDON, REPAIR)}
        return StepTrial(steps, fixed_series)

    def _undecided(self, steps: tuple[Step, ...]) -> StepTrial:
        return StepTrial(steps, self._all_series, proven=False)

    def _solve(self, changed: Snapshot, *, is_greedy: bool = False) -> Plan:
        if self.cutoff.expired:
            raise OutOfTime
        self.rounds += 1
        if is_greedy:
            return solve_greedy_round(changed, like=self.inputs.subject.cluster).plan
        plan = solve_round(changed, options_for_step(self.options, self.deadline)).plan
        if plan.stats.interrupted:
            raise KeyboardInterrupt
        note_unchecked(plan)
        return plan

    def _helps(self, plan: Plan, protected: Sequence[str], running: frozenset[str]) -> bool:
        """Whether a plan places the subject and harms no protected pod.

        The protected pods in `running` must not be evicted, and the other protected pods must be placed.
        """
        placed = plan.placed()
        evicted = {item.pod for item in plan.evictions}
        if placed.keys().isdisjoint(self._subject_keys):
            return False
        return all((key not in evicted) if key in running else (key in placed) for key in protected)


def _is_also_best(best: Plan, forced: Plan) -> bool | None:
    """Return whether the plan that forces the subject is optimal too; None if that is not proven."""
    forced_tiers = [tier for tier in forced.tiers if tier.name not in (KEPT, ASKED)]
    for best_tier, forced_tier in zip(best.tiers, forced_tiers, strict=True):
        if best_tier.value != forced_tier.value:
            return False if best_tier.proven and forced_tier.proven else None
    return True
