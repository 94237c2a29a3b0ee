"""Propose the options and the changes of PodDisruptionBudgets that lift a drain's obstacles."""

from __future__ import annotations

from collections import Counter
from dataclasses import replace
from typing import TYPE_CHECKING, Final

from ....models.fix_ranking import BUDGET_SELECTOR, DATA_LOST, OPTION, REPLICAS
from ....models.inputs.changes import Patch, ScaleWorkload
from ....models.inputs.step_costs import BUDGET, DEFAULT_COSTS
from ....models.pending import SuggestedStep
from ...moves.pdb_remedies import BudgetRemedies
from ...suggest.kubectl import budget_patch
from .attempt import Proposal
from .overlapping_budgets import for_overlapping_budgets

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from ....models.kubernetes.policy import PodDisruptionBudget
    from ....models.results.drain import Obstacle, Remedy
    from ....models.snapshot import Snapshot
    from .attempt import Attempt

_LOSS_BY_FLAG: Final = {
    "--delete-emptydir-data": DATA_LOST,
    "--ignore-host-path": "the data in hostPath volumes stays behind",
    "--ignore-annotations": "pods that asked not to be evicted restart",
}


def for_unmovable_pods(attempt: Attempt) -> Iterator[Proposal]:
    """Yield the changes that let pods move. Leaving them on the node is no fix."""
    yield from for_overlapping_budgets(attempt)
    options = attempt.options
    if flags := sorted({flag for pod in attempt.answer.staying if pod.blocks for flag in pod.options}):
        old = options.moves
        moves = replace(
            old,
            delete_emptydir_data=old.delete_emptydir_data or "--delete-emptydir-data" in flags,
            ignore_host_path=old.ignore_host_path or "--ignore-host-path" in flags,
            ignore_annotations=old.ignore_annotations or "--ignore-annotations" in flags,
        )
        yield Proposal(_flag_steps(" ".join(flags)), options=replace(options, moves=moves))


def for_closed_budgets(attempt: Attempt, obstacles: Sequence[Obstacle]) -> Iterator[Proposal]:
    """Yield changes that open all closed PDBs at once: by the first remedy of each, then by the second."""
    choices = [
        [each for remedy in obstacle.remedies if (each := _applied(attempt.snapshot, obstacle, remedy))]
        for obstacle in obstacles
    ]
    for k in range(max(map(len, choices)) if all(choices) else 0):
        yield _together([each[min(k, len(each) - 1)] for each in choices])


def for_waiting(attempt: Attempt) -> Iterator[Proposal]:
    """Yield the changes that let pods wait for their node: a rolling drain, and then looser PDBs."""
    answer = attempt.answer
    if answer.rolling is None:
        # No uncordoning brings back a node that is down, and a skipped node would not be drained.
        if not (answer.down or attempt.options.foreign_cordons):
            yield Proposal(_flag_steps("--rolling 1"), options=replace(attempt.options, rolling=1))
    elif refused := Counter(each.budget for each in answer.in_name_order.refused):
        limits = (
            (budget, budget_patch(budget, (budget.status.disruptions_allowed or 0) + refused[budget.key]))
            for budget in attempt.snapshot.pod_disruption_budgets
            if budget.key in refused
        )
        yield _together([_budget_edit(budget, *patch["spec"].popitem()) for budget, patch in limits])


def _flag_steps(flags: str) -> tuple[SuggestedStep, ...]:
    loss = ", and ".join(filter(None, map(_LOSS_BY_FLAG.get, flags.split())))
    return (SuggestedStep(kind=OPTION, object="", text=f"add {flags}", cost=0, loss=loss or None),)


def _applied(snapshot: Snapshot, obstacle: Obstacle, remedy: Remedy) -> Proposal | None:
    """Return a remedy as a change; None if it is none that can be tried, such as a pod's recovery."""
    budget = next(item for item in snapshot.pod_disruption_budgets if item.key == obstacle.budget)
    match remedy.field:
        case "minAvailable" | "maxUnavailable":
            return _budget_edit(budget, remedy.field, remedy.value)
        case "unhealthyPodEvictionPolicy":
            return _budget_edit(budget, remedy.field, "AlwaysAllow")
        case "selector":
            return _selector_edit(snapshot, budget, remedy.words)
        case "replicas":
            if scale := BudgetRemedies(snapshot).workload_to_scale(budget):
                target, text = scale[0], f"{remedy.value} replicas instead of {scale[1]}"
                if autoscaler := snapshot.autoscalers.get(target):
                    target = f"{autoscaler.kind} {autoscaler.key}"
                    text = " and ".join(f"{k} {v}" for k, v in autoscaler.limits_for(remedy.value).items())
                step = SuggestedStep(kind=REPLICAS, object=target, text=text, cost=DEFAULT_COSTS[BUDGET])
                return Proposal((step,), (ScaleWorkload(scale[0].replace(" ", "/"), remedy.value),))
    return None


def _selector_edit(snapshot: Snapshot, budget: PodDisruptionBudget, text: str) -> Proposal | None:
    key, label = budget.key, BudgetRemedies(snapshot).label_of_jobs(budget)
    if label is None or budget.spec.selector is None:
        return None
    terms = [each.to_manifest() for each in budget.spec.selector.match_expressions]
    selector = {"matchExpressions": [*terms, {"key": label, "operator": "DoesNotExist"}]}
    step = SuggestedStep(
        kind=BUDGET_SELECTOR, object=f"PodDisruptionBudget {key}", text=text, cost=DEFAULT_COSTS[BUDGET]
    )
    return Proposal((step,), (Patch(f"PodDisruptionBudget/{key}", {"spec": {"selector": selector}}),))


def _budget_edit(budget: PodDisruptionBudget, field: str, value: int | str) -> Proposal:
    key, old = budget.key, budget.spec.to_manifest().get(field)
    other_limit = {"minAvailable": None, "maxUnavailable": None} if isinstance(value, int) else {}
    step = SuggestedStep(
        kind=BUDGET,
        object=f"PodDisruptionBudget {key}",
        text=f"{field} {value}" + ("" if old is None else f" instead of {old}"),
        cost=DEFAULT_COSTS[BUDGET],
        loss="all its pods may be down at once" if (field, value) == ("minAvailable", 0) else None,
    )
    return Proposal((step,), (Patch(f"PodDisruptionBudget/{key}", {"spec": {**other_limit, field: value}}),))


def _together(proposals: Sequence[Proposal]) -> Proposal:
    steps = tuple(step for each in proposals for step in each.steps)
    return Proposal(steps, tuple(change for each in proposals for change in each.changes))
