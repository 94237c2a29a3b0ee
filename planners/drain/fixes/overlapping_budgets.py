"""Propose which PodDisruptionBudgets to delete, since the Eviction API refuses a pod that has several."""

from __future__ import annotations

from typing import TYPE_CHECKING

from ....models.fix_ranking import BUDGET_DROPPED, DUPLICATE_BUDGET, rank_of
from ....models.inputs.step_costs import BUDGET, DEFAULT_COSTS
from ....models.kubernetes.label_index import LabelIndex
from ....models.pending import SuggestedStep, first_names
from .attempt import Proposal

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping

    from .attempt import Attempt


def for_overlapping_budgets(attempt: Attempt) -> list[Proposal]:
    """Return ways to leave each blocking pod one PDB: the widest, the strictest or the loosest."""
    blocking = {pod.pod for pod in attempt.answer.staying if pod.blocks}
    pods = [pod for pod in attempt.snapshot.pods if not pod.is_terminal]
    index = LabelIndex([(pod.namespace, pod.metadata.labels) for pod in pods])
    covered, allowed = {}, {}
    for budget in attempt.snapshot.pod_disruption_budgets:
        if (selector := budget.spec.selector) is not None:
            covered[budget.key] = {pods[k].key for k in index.select((budget.namespace,), selector.compiled)}
            allowed[budget.key] = budget.status.disruptions_allowed or 0
    strictest = sorted(covered, key=allowed.__getitem__)
    orders = (sorted(strictest, key=lambda key: -len(covered[key])), strictest, strictest[::-1])
    proposals = []
    for deleted in filter(None, dict.fromkeys(_surplus(order, covered, blocking) for order in orders)):
        kept = {key: members for key, members in covered.items() if key not in deleted}
        steps = tuple(_deletion(key, covered[key], kept) for key in deleted)
        proposals.append(Proposal(steps, deleted_budgets=deleted))
    return sorted(proposals, key=lambda proposal: rank_of(proposal.steps))


def _surplus(order: Iterable[str], covered: Mapping[str, set[str]], blocking: set[str]) -> tuple[str, ...]:
    """Return the budgets that share a blocking pod with an earlier one that is kept."""
    protected: set[str] = set()
    surplus = []
    for key in order:
        if protected & covered[key]:
            surplus.append(key)
        else:
            protected |= covered[key] & blocking
    return tuple(sorted(surplus))


def _deletion(key: str, pods: set[str], kept: Mapping[str, set[str]]) -> SuggestedStep:
    others = [other for other, members in kept.items() if pods & members]
    exposed = sorted(pods.difference(*(kept[other] for other in others)))
    return SuggestedStep(
        kind=BUDGET_DROPPED if exposed else DUPLICATE_BUDGET,
        object=f"PodDisruptionBudget {key}",
        text=f"delete the PDB that overlaps {first_names(others)}",
        cost=DEFAULT_COSTS[BUDGET],
        loss=f"no PDB protects {first_names(exposed)}" if exposed else None,
    )
