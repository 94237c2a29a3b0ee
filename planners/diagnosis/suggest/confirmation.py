"""Try a suggestion as a cluster would run it.

The search proves that a best plan places a pod after a change. A cluster runs kube-scheduler, though, so a
suggestion is a *fix* only if kube-scheduler's algorithm then places more of the pods in question, and no
fewer of the others, and if the rollouts of their workloads complete.
"""

from __future__ import annotations

from contextlib import suppress
from dataclasses import dataclass, replace
from typing import TYPE_CHECKING, Final, NamedTuple

from ....models.conditions import open_gaps
from ....models.inputs.changes import CordonNode
from ....models.pending import Fix
from ....solver.api import solve_greedy_round
from ....solver.deadline import OutOfTime
from .kubectl import kubectl_lines, while_cordoned
from .rollout_trial import rolling_owners, try_suggestion

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence

    from ....models.plan import Plan
    from ....models.plan_model import VerdictCondition
    from ....solver.deadline import Deadline
    from ....solver.plans.outcome import SolvedRound
    from .trial import StepTrial, TrialRunner

TRY_ROUNDS: Final = 1.5
"""The time to apply and check one change, in greedy rounds. Listing the candidates takes about as long."""


class Tried(NamedTuple):
    """A change, and whether it is known to be a fix."""

    fix: Fix
    is_confirmed: bool


@dataclass(frozen=True)
class Confirmation:
    """Tries changes for some `pods`. `greedy` returns kube-scheduler's outcome without a change."""

    greedy: Callable[[], SolvedRound]
    pods: frozenset[str]
    deadline: Deadline
    others_may_wait: bool = False

    def of(self, trial: StepTrial, runner: TrialRunner) -> Tried | None:
        """Return the outcome of a trial's steps; None if they are invalid, or the time is too short."""
        with suppress(OutOfTime):
            if trial.steps and (after := self._rerun(trial, runner)):
                if not self._placed(after) and (sources := self._sources(trial)):
                    # A pod may take the place that the move was meant to give up.
                    steered = self._rerun(trial, runner, sources)
                    if steered and self._placed(steered):
                        return self._tried(trial, runner, steered, sources)
                return self._tried(trial, runner, after, ())
        return None

    def _has_time(self) -> bool:
        return not self.deadline.expired and (
            TRY_ROUNDS * self.greedy().plan.stats.wall_seconds < self.deadline.remaining
        )

    def _rerun(self, trial: StepTrial, runner: TrialRunner, cordoned: Sequence[str] = ()) -> Plan | None:
        changes = replace(trial.changes, changes=(*map(CordonNode, cordoned), *trial.changes.changes))
        changed = runner.validated_round(changes) if self._has_time() else None
        return None if changed is None else solve_greedy_round(changed, like=self.greedy().cluster).plan

    def _placed(self, after: Plan) -> frozenset[str]:
        """Return the pods that no longer wait; none if others wait in their place."""
        waited, waiting = ({each.pod for each in plan.unschedulable} for plan in (self.greedy().plan, after))
        is_harmless = self.others_may_wait or len(waiting - self.pods) <= len(waited - self.pods)
        return self.pods - waiting if is_harmless else frozenset()

    def _sources(self, trial: StepTrial) -> tuple[str, ...]:
        """Return the uncordoned nodes that pods leave, if a trial only moves pods."""
        if not all(step.moved_pod for step in trial.steps):
            return ()
        cluster = self.greedy().cluster
        nodes = (
            cluster.nodes[cluster.pods[cluster.pod_index[s.moved_pod]].initial_node] for s in trial.steps
        )
        return tuple(sorted({node.name for node in nodes if not node.spec.unschedulable}))

    def _tried(self, trial: StepTrial, runner: TrialRunner, after: Plan, cordoned: tuple[str, ...]) -> Tried:
        inputs, before, placed, rollouts = runner.inputs, self.greedy().plan, self._placed(after), None
        workloads = rolling_owners(inputs.owners, (info.pod for info in inputs.subject.infos))
        if workloads and self._has_time():
            changes = replace(trial.changes, changes=(*map(CordonNode, cordoned), *trial.changes.changes))
            with suppress(OutOfTime), self.deadline.enforced():
                rollouts = try_suggestion(inputs.snapshot, changes, workloads, trial.steps)
        steps = (*trial.steps, *(rollouts.further if rollouts else ()))
        commands = kubectl_lines(inputs.snapshot, runner.change_set(steps))
        evicted = {each.pod for each in after.evictions} - {each.pod for each in before.evictions}
        fix = Fix(
            subject=inputs.subject.name,
            steps=inputs.on_workloads(steps),
            places=len(placed),
            evicted=tuple(sorted(evicted)),
            kubectl=while_cordoned(cordoned, commands, min(placed)) if cordoned else commands,
            partial=bool(open_gaps(inputs.snapshot, "pods")),
            stalls=rollouts.stalls if rollouts else (),
            conditions=_added_conditions(before, after),
            needs_plan=not placed,
            cordoned=cordoned,
        )
        return Tried(fix, bool(placed) and not (rollouts.stalls if rollouts else workloads))


def _added_conditions(before: Plan, after: Plan) -> tuple[VerdictCondition, ...]:
    """Return the conditions that are new after a change, or that concern further pods."""
    known = {each.cause: set(each.pods) for each in before.conditions}
    return tuple(
        each for each in after.conditions if each.cause not in known or set(each.pods) - known[each.cause]
    )
