"""Try a suggestion as a cluster would run it.

The search proves that a best plan places a pod after a change. A cluster runs kube-scheduler, though, so a
suggestion is a *fix* only if kube-scheduler's algorithm then places more of the pods in question, and no
fewer of the protected ones, and if the rollouts of their workloads complete.
"""

from __future__ import annotations

from contextlib import suppress
from dataclasses import dataclass, replace
from typing import TYPE_CHECKING, Final

from ...diagnosis.causes.scopes import is_tied_to_node
from ...models.conditions import open_gaps
from ...models.fix_ranking import STRANDED_VICTIM
from ...models.inputs.step_costs import PRIORITY, RECREATE, ROLLOUT, TERMINATING
from ...models.lifecycle.node_states import node_roles
from ...models.pending import Fix
from ...models.plan_model import VerdictCondition
from ...runtime.deadline import OutOfTime
from ...solver.api import solve_greedy_round
from .applying import Applied, apply_fix, rolling_owners
from .change_sets import change_set_of

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Sequence

    from ...framework.index.cluster import Cluster
    from ...models.plan import Plan
    from ...outcomes.outcome import SolvedRound
    from ...runtime.deadline import Deadline
    from .step import Step, StepInputs

TRY_ROUNDS: Final = 1.5
"""The time to apply and check one change, in greedy rounds. Listing the candidates takes about as long."""
_UNMODELLED: Final = {
    RECREATE: "whether a webhook gives the new pods the old values",
    TERMINATING: "whether a finalizer keeps the deleted pod",
}
"""For some kinds of steps, what the input cannot show."""


@dataclass(frozen=True)
class Confirmation:
    """Tries changes for some `pods`. `greedy` returns kube-scheduler's outcome without a change."""

    greedy: Callable[[], SolvedRound]
    pods: frozenset[str]
    deadline: Deadline

    def of(self, steps: Sequence[Step], inputs: StepInputs) -> Fix | None:
        """Return the outcome of some steps; None if they are invalid, or the time is too short."""
        workloads = rolling_owners(inputs.owners, (info.pod for info in inputs.subject.infos))
        may_extend = not any(step.kind == ROLLOUT and step.change for step in steps)
        with suppress(OutOfTime):
            if not (steps and self._has_time(TRY_ROUNDS)):
                return None
            with self.deadline.enforced():
                applied = apply_fix(
                    inputs.snapshot, change_set_of(inputs, steps), workloads, may_extend=may_extend
                )
            if applied and self._has_time(1):
                return self._judged(steps, inputs, applied)
        return None

    def _has_time(self, rounds: float) -> bool:
        return (
            not self.deadline.expired
            and rounds * self.greedy().plan.stats.wall_seconds < self.deadline.remaining
        )

    def _judged(self, steps: Sequence[Step], inputs: StepInputs, applied: Applied) -> Fix:
        before, cluster = self.greedy().plan, self.greedy().cluster
        after = solve_greedy_round(applied.changed.snapshot, like=cluster).plan
        waited, waiting = ({each.pod for each in plan.unschedulable} for plan in (before, after))
        displaced = (waiting & before.placed().keys()) - self.pods
        is_harmless = len(waiting - self.pods - (displaced - inputs.protected)) <= len(waited - self.pods)
        # A pod that a rollout has replaced is placed only if its successor is.
        successors = waiting.intersection(applied.changed.new_pods) if applied.changed.rollouts else ()
        places = max(len(self.pods - waiting) - len(successors), 0)
        places = places if is_harmless and not applied.strands_pods else 0
        evicted = {each.pod for each in after.evictions} - {each.pod for each in before.evictions}
        unknowns = dict.fromkeys(_UNMODELLED[s.kind] for s in steps if s.kind in _UNMODELLED)
        if applied.changed.new_nodes and len(node_roles(inputs.snapshot)) == len(inputs.snapshot.nodes):
            unknowns["whether a cluster without workers can get another node"] = None
        violated = {key for each in after.evictions if each.pod in evicted for key in each.violates}
        if evicted:
            steps = [_with_harm(step, cluster, evicted, violates=bool(violated)) for step in steps]
        return Fix(
            subject=inputs.subject.name,
            steps=inputs.on_workloads((*steps, *applied.further)),
            places=places,
            evicted=tuple(sorted(evicted)),
            violates=tuple(sorted(violated)),
            kubectl=applied.kubectl,
            partial=bool(open_gaps(inputs.snapshot, "pods")),
            stalls=applied.stalls,
            conditions=(
                *_added_conditions(before, after),
                *(VerdictCondition(cause=f"not modelled: {text}", pods=()) for text in unknowns),
            ),
            needs_plan=not (places or applied.stalls),
            cordoned=applied.cordoned,
            displaced=tuple(sorted(displaced)),
            manager=applied.manager,
        )


def _with_harm(step: Step, cluster: Cluster, victims: Iterable[str], *, violates: bool) -> Step:
    """Let a higher priority rank lower if it violates a PDB, or if a victim can run on no other node."""
    if step.kind != PRIORITY:
        return step
    if any(is_tied_to_node(cluster, cluster.pod_index[key]) for key in victims if key in cluster.pod_index):
        return replace(
            step, supplies=False, drawback=", and ".join(filter(None, (step.drawback, STRANDED_VICTIM)))
        )
    return replace(step, supplies=False) if violates else step


def _added_conditions(before: Plan, after: Plan) -> tuple[VerdictCondition, ...]:
    """Return the conditions that are new after a change, or that concern further pods."""
    known = {each.cause: set(each.pods) for each in before.conditions}
    return tuple(
        each for each in after.conditions if each.cause not in known or set(each.pods) - known[each.cause]
    )
