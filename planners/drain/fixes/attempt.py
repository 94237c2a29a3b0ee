"""Apply a proposed change, let the cluster settle, and plan the whole drain again."""

from __future__ import annotations

from dataclasses import dataclass, replace
from typing import TYPE_CHECKING

from ....comparison.new_pods import with_new_pods_running
from ....diagnosis.edits import at, dropping
from ....models.inputs.changes import ChangeSet
from ....models.results.drain import DrainFix
from ....runtime.timetable import Timetable
from ...suggest.applying import apply_fix
from ...suggest.kubectl import budget_deletions
from ...suggest.managers import Managers
from ..drain import plan_drain

if TYPE_CHECKING:
    from ....models.inputs.changes import Change, ChangedCluster
    from ....models.pending import Manager, SuggestedStep
    from ....models.plan_model import VerdictCondition
    from ....models.results.drain import Drain
    from ....models.snapshot import Snapshot
    from ....runtime.deadline import Deadline
    from ....solver.options import SolveOptions
    from ...moves.task import DrainOptions


@dataclass(frozen=True)
class Proposal:
    """Some steps, as `changes` of the cluster, `deleted_budgets` or other `options`.

    `found_in` is as in `apply_fix`.
    """

    steps: tuple[SuggestedStep, ...]
    changes: tuple[Change, ...] = ()
    options: DrainOptions | None = None
    deleted_budgets: tuple[str, ...] = ()
    found_in: Snapshot | None = None


@dataclass(frozen=True, eq=False)
class Attempt:
    """The drain's `answer` in the cluster and with the options that some `steps` lead to.

    Those steps have added the `new_nodes`, and have the commands `kubectl`.
    """

    snapshot: Snapshot
    options: DrainOptions
    answer: Drain
    steps: tuple[SuggestedStep, ...] = ()
    new_nodes: tuple[str, ...] = ()
    kubectl: tuple[str, ...] = ()
    manager: Manager | None = None

    @property
    def succeeds(self) -> bool:
        """Whether the drain has a replayed order."""
        return self.answer.verdict == "possible"

    def after(self, proposal: Proposal, search: SolveOptions, deadline: Deadline) -> Attempt | None:
        """Return the next attempt; None if the change is invalid, stalls a rollout or strands a new pod."""
        snapshot, steps, new_nodes = self.snapshot, (*self.steps, *proposal.steps), self.new_nodes
        kubectl, manager, managers = self.kubectl, self.manager, Managers(snapshot)
        for key in proposal.deleted_budgets:
            owner = managers.of(managers.objects[f"PodDisruptionBudget/{key}"])
            kubectl += () if owner else budget_deletions([key])
            manager = manager or owner
            snapshot = at("pod_disruption_budgets", dropping(key=key))(snapshot)
        if proposal.changes:
            applied = apply_fix(
                snapshot, ChangeSet(name="fix", changes=proposal.changes), found_in=proposal.found_in
            )
            if applied is None or applied.stalls or (settled := _settled(applied.changed)) is None:
                return None
            snapshot, steps = settled, (*steps, *(step.document() for step in applied.further))
            kubectl += applied.kubectl
            new_nodes += applied.changed.new_nodes
            manager = manager or applied.manager
        options = proposal.options or self.options
        search = replace(search, time_limit=max(deadline.remaining / 2, 1e-6), workers=1)
        timetable = Timetable(search.time_limit, is_timed=False)
        answer = plan_drain(
            snapshot, self.answer.nodes, options, search, watch=deadline.enforcing(), timetable=timetable
        )
        if answer.stats.interrupted:
            raise KeyboardInterrupt
        return Attempt(snapshot, options, answer, steps, new_nodes, kubectl, manager)

    def fix(self, conditions: tuple[VerdictCondition, ...]) -> DrainFix:
        """Describe an attempt that succeeds under some conditions."""
        answer = self.answer
        return DrainFix(
            steps=self.steps,
            in_name_order=answer.in_name_order.finished,
            staying=tuple(pod.pod for pod in answer.staying if pod.remedy),
            waits=answer.waits,
            conditional=bool(conditions),
            conditions=conditions,
            kubectl=self.kubectl,
            manager=self.manager,
        )


def _settled(changed: ChangedCluster) -> Snapshot | None:
    """Return the cluster with its new pods running; None if one of them finds no node."""
    new = frozenset((*changed.new_pods, *changed.recreated))
    snapshot = with_new_pods_running(replace(changed.snapshot, expanded=new))
    return None if any(pod.key in new and not pod.spec.node_name for pod in snapshot.pods) else snapshot
