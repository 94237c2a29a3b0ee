"""Try one set of steps: apply it, and check whether a best plan of the changed round places the subject.

The *subject* is the pending pod or group in question, and a *step* is one elementary change. Steps that relax
the same rule further and further, such as maxSkew + 1 and maxSkew + 2, form a *series*.

A set of steps *helps* if such a plan also harms no *protected* pod. The protected pods are those that the
best plan of the unchanged round places or keeps running, unless `others_may_wait` is set. A set can fail in
five ways. Only the first two also rule out other sets (`StepTrial.fixed_series`):

- INFEASIBLE: no plan places the subject without harming a protected pod. The same then holds with fewer
  steps, because a step never invalidates a plan, unless it has `Step.may_harm`.
- NOT_BEST: no best plan places the subject. The same then holds with fewer `subject_only` steps. A plan
  without the subject is valid in both rounds, and a plan that places it with fewer steps stays valid with all
  of them, again unless one has `Step.may_harm`.
- AT_OTHERS_COST: the best plans that place the subject harm a protected pod.
- INVALID: the API server would refuse the changes.
- OPEN: time ran out before the trial was decided.
"""

from __future__ import annotations

from dataclasses import dataclass, field, replace
from enum import Enum
from typing import TYPE_CHECKING

from ....models.errors import KubestowError
from ....models.inputs.step_costs import NODE_TAINTS_POLICY, REPAIR, TOLERATION, UNCORDON
from ....models.tiers import ASKED, KEPT
from ....solver.api import solve_greedy_round, solve_round
from ....solver.deadline import Deadline, OutOfTime
from ...comparison.rollouts import with_rollouts
from ...comparison.what_if import with_daemons_and_budgets
from ...unchecked_proofs import note_unchecked
from ..why.placeable import Verdict, options_for_step, placeable
from .change_sets import change_set_of, changed_fields
from .step import StepInputs, levels_of

if TYPE_CHECKING:
    from collections import Counter
    from collections.abc import Callable, Mapping, Sequence
    from typing import Any

    from ....models.inputs.changes import ChangedCluster, ChangeSet
    from ....models.plan import Plan
    from ....models.snapshot import Snapshot
    from ....solver.options import SolveOptions
    from .step import Menu, Step

    ApplyChanges = Callable[[Snapshot, ChangeSet], ChangedCluster]


class TrialOutcome(Enum):
    """The conclusion of a trial."""

    HELPS = "helps"
    INFEASIBLE = "infeasible"
    NOT_BEST = "not best"
    AT_OTHERS_COST = "at others' cost"
    INVALID = "invalid"
    OPEN = "open"


class Feasibility(Enum):
    """Whether any plan places the subject.

    `NEVER` means that none does, whichever other pods are pending. `INFEASIBLE` means that none does with the
    pending pods of this round. `OPEN` means that time ran out.
    """

    FEASIBLE = "feasible"
    INFEASIBLE = "infeasible"
    NEVER = "never"
    OPEN = "open"


@dataclass(frozen=True, eq=False)
class StepTrial:
    """The result of trying a set of steps.

    Attributes
    ----------
    steps : tuple of Step
    outcome : TrialOutcome
    fixed_series : frozenset of str
        A failure also rules out the sets with fewer or weaker steps, but only those that agree with this set
        in each of these series. If all series are fixed, it rules out this set alone. For example, if
        {maxSkew + 2, one more node} fails and only the nodes are fixed, {maxSkew + 1, one more node} fails
        too, but {maxSkew + 2} might help. The field means nothing for a set that helps.
    changes : ChangeSet
        The steps as a scenario for `what-if`.
    placed, evicted
        If the set helps: the node of each placed pod, and the victims, in a replayed plan that shows it.
    proven : bool
        Whether the plan is proven to be a best one, or the failure holds for the best plans.
    feasibility : Feasibility
        The result of the first, quick check of whether any plan places the subject.
    """

    steps: tuple[Step, ...]
    outcome: TrialOutcome
    fixed_series: frozenset[str]
    changes: ChangeSet
    placed: Mapping[str, str] = field(default_factory=dict)
    evicted: frozenset[str] = frozenset()
    proven: bool = True
    feasibility: Feasibility = Feasibility.FEASIBLE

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
    apply_changes : function
        Applies changes (`instances.what_if.apply.apply_changes`).
    deadline : Deadline
        The end of this question's share of the time.
    cutoff : Deadline
        The end of the whole command. After it, no round is started and trials are open.
    node_groups : tuple of mapping
        Node groups of which nodes can be added.
    by_greedy : bool
        Whether kube-scheduler's plan stands for the best one, unless pods move. NOT_BEST is then unproven.
    """

    inputs: StepInputs
    menu: Menu
    options: SolveOptions
    apply_changes: ApplyChanges
    deadline: Deadline
    cutoff: Deadline
    node_groups: tuple[Mapping[str, Any], ...] = ()
    by_greedy: bool = False

    def __post_init__(self) -> None:
        inputs, menu = self.inputs, self.menu
        self._snapshot = inputs.snapshot
        self._subject_keys = tuple(sorted(inputs.subject.keys))
        self.options = replace(self.options, prefer="none", tiers=None)
        self.rounds = 0  # how many rounds were solved
        steps = menu.series.values()  # one step of each series; the others have the same flags
        self._harmful_series = frozenset(
            step.series for step in steps if step.may_harm or step.via_controller
        )
        self._series_harmful_to_subject = frozenset(
            step.series for step in steps if step.may_harm_subject or step.via_controller
        )
        self._series_affecting_others = frozenset(step.series for step in steps if not step.subject_only)
        self._all_series = frozenset(step.series for step in steps)
        running = {pod.key for pod in inputs.snapshot.pods if pod.spec.node_name}
        self._menu_steps = frozenset(menu.steps)
        self._feasible_sets: list[Counter[str]] = []  # sets after which some plan places the subject
        self._protected_running = inputs.protected & running

    def change_set(self, steps: Sequence[Step]) -> ChangeSet:
        """Return steps as changes."""
        return change_set_of(self._snapshot, steps, "trial", self.node_groups)

    def feasibility(self, steps: Sequence[Step]) -> Feasibility:
        """Return whether any plan of the changed round places the subject and evicts no protected pod.

        This does not check whether the API server accepts the changes. Earlier results are reused: if the
        subject fits after one set, it also fits after any set that relaxes at least as much and has the same
        `may_harm` steps.
        """
        levels = levels_of(steps)
        # A step whose request or quota the search has adjusted is not on the menu, and its level does not
        # say how far it goes.
        on_menu = self._menu_steps.issuperset(steps)
        if on_menu and any(
            levels >= candidate and self._harmful_series.isdisjoint(levels - candidate)
            for candidate in self._feasible_sets
        ):
            return Feasibility.FEASIBLE
        if self.cutoff.expired:
            return Feasibility.OPEN
        feasibility = self._feasibility_in(
            self.unvalidated_round(steps), self._protected_running - {step.moved_pod for step in steps}
        )
        if on_menu and feasibility is Feasibility.FEASIBLE:
            self._feasible_sets.append(levels)
        return feasibility

    def unvalidated_round(self, steps: Sequence[Step]) -> Snapshot:
        """Return the changed round, without checking that the API server would accept the edited fields."""
        if any(step.via_controller for step in steps) and (
            played := self.validated_round(self.change_set(steps))
        ):
            return played
        # A step either edits fields of objects, or is a `change` such as adding a node or deleting a pod.
        changed = changed_fields(self._snapshot, steps)
        change_steps = [step for step in steps if step.change is not None or step.consequences]
        if change_steps:
            changes = change_set_of(changed, change_steps, "trial", self.node_groups)
            changed, _ = with_daemons_and_budgets(changed, self.apply_changes(changed, changes))
        return changed

    def run(self, steps: tuple[Step, ...]) -> StepTrial:
        """Try a set of steps."""
        changes = self.change_set(steps)
        try:
            return self._run(steps, changes)
        except OutOfTime:
            return StepTrial(steps, TrialOutcome.OPEN, self._all_series, changes)

    def _run(self, steps: tuple[Step, ...], changes: ChangeSet) -> StepTrial:
        """Try a set of steps with a sequence of increasingly expensive checks."""
        changed = self.validated_round(changes)
        moved = {step.moved_pod for step in steps if step.moved_pod}
        # A moved pod is deleted and recreated. It is no longer running, and its replacement must be placed.
        existing = {pod.key for pod in changed.pods} if changed else set()  # a rollout deletes old pods
        protected = tuple(sorted((self.inputs.protected & existing) | moved))
        running = (self._protected_running & existing) - moved

        def trial(outcome: TrialOutcome, fixed_series: frozenset[str], plan: Plan | None = None) -> StepTrial:
            if any(step.kind == NODE_TAINTS_POLICY for step in steps):
                # Its spread now honours taints, so a node that opens to it can lower the minimum.
                fixed_series |= {
                    s.series for s in self._menu_steps if s.kind in (TOLERATION, UNCORDON, REPAIR)
                }
            if plan is None:
                return StepTrial(steps, outcome, fixed_series, changes)
            evicted = frozenset(item.pod for item in plan.evictions)
            return StepTrial(
                steps, outcome, fixed_series, changes, plan.placed(), evicted, proven=plan.status == "OPTIMAL"
            )

        if changed is None:
            return trial(TrialOutcome.INVALID, self._all_series)
        # First, can any plan place the subject?
        feasibility = self._feasibility_in(changed, running)
        if feasibility in (Feasibility.INFEASIBLE, Feasibility.NEVER):
            # NEVER holds whichever other pods are pending, so a step that harms only those cannot matter.
            is_never = feasibility is Feasibility.NEVER
            fixed_series = self._series_harmful_to_subject if is_never else self._harmful_series
            return replace(trial(TrialOutcome.INFEASIBLE, fixed_series), feasibility=feasibility)
        if feasibility is Feasibility.OPEN:
            return trial(TrialOutcome.OPEN, self._all_series)
        # Second, does the best plan that the solver finds happen to help?
        is_greedy = self.by_greedy and not moved
        best = self._solve(changed, is_greedy=is_greedy)
        if self._helps(best, protected, running):
            return trial(TrialOutcome.HELPS, self._all_series, best)
        not_best = trial(TrialOutcome.NOT_BEST, self._series_affecting_others | self._harmful_series)
        if is_greedy:
            return replace(not_best, proven=False)
        # Third, force the subject and the protected pods into the plan, and compare it with the best one.
        # `asked` and `kept` add a tier each, above all others.
        forced = self._solve(replace(changed, asked=self._subject_keys, kept=protected))
        forced_tiers = [tier for tier in forced.tiers if tier.name in (KEPT, ASKED)]
        # The tier KEPT counts the protected pending pods that are placed; ASKED is 1 if the subject is.
        required_values = {KEPT: len(protected) - len(running), ASKED: 1}
        missed_tier = next((tier for tier in forced_tiers if tier.value < required_values[tier.name]), None)
        if missed_tier is not None:
            if missed_tier.proven:
                return trial(TrialOutcome.INFEASIBLE, self._harmful_series)
            return trial(TrialOutcome.OPEN, self._all_series)
        is_also_best = _is_also_best(best, forced)
        if is_also_best is None:
            return trial(TrialOutcome.OPEN, self._all_series)
        if is_also_best:
            return trial(TrialOutcome.HELPS, self._all_series, forced)
        # Last, solve without the protection, to tell which of the two requirements made the plan worse.
        if protected:
            unprotected = self._solve(replace(changed, asked=self._subject_keys))
            is_proven_worse = _is_also_best(best, unprotected) is False  # None means undecided
            if not is_proven_worse:
                return trial(TrialOutcome.AT_OTHERS_COST, self._all_series)
        return not_best

    def validated_round(self, changes: ChangeSet) -> Snapshot | None:
        """Return the changed round; None if the API server would refuse the changes."""
        try:
            changed = self.apply_changes(self._snapshot, changes)
        except KubestowError:
            return None
        snapshot, _ = with_daemons_and_budgets(self._snapshot, changed)
        return with_rollouts(replace(changed, snapshot=snapshot))[0].snapshot

    def _feasibility_in(self, changed: Snapshot, running: frozenset[str]) -> Feasibility:
        """Return whether any plan places the subject without evicting a pod of `running`."""
        if self.cutoff.expired:
            return Feasibility.OPEN
        self.rounds += 1
        running = running.intersection(pod.key for pod in changed.pods)
        snapshot = replace(changed, asked=self._subject_keys, kept=tuple(sorted(running)))
        answer = placeable(
            snapshot, options_for_step(self.options, self.deadline), self.inputs.subject.cluster
        )
        match answer.verdict:
            case Verdict.YES:
                return Feasibility.FEASIBLE
            case Verdict.NO:
                return Feasibility.NEVER if answer.ignores_other_pending else Feasibility.INFEASIBLE
            case Verdict.OPEN:
                return Feasibility.OPEN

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
