"""Compare the optimal and greedy plans of a round, and find regressions against an earlier comparison.

*Greedy* is kube-scheduler's algorithm. A plan is rated by its *tiers*, the terms of the lexicographic
objective in order of importance; for example, `scheduled[P]` counts the placed pods of priority P.
"""

from __future__ import annotations

from dataclasses import replace
from functools import partial
from typing import TYPE_CHECKING, Any, NamedTuple

from ..models.plan import (
    ComparedPod,
    ComparedTier,
    Comparison,
    GreedyVariants,
    Plan,
    ReliantPod,
    Tier,
    WithoutEvictions,
)
from ..models.tiers import importance, kind_of
from ..outcomes.measures.running_pods import running_pods
from ..runtime.deadline import monotonic
from ..runtime.progress import ignore_progress
from ..solver.api import solve
from ..solver.options import SolveOptions
from ..solver.round import ReplayedRound, RoundRequest
from .analyses import run_analysed
from .given import score_given
from .harm.notes import harm_notes
from .harm.recorded import with_harm

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Mapping, Sequence

    from ..framework.index.cluster import Cluster
    from ..models.inputs.placements import Placements
    from ..models.pending import PendingCause
    from ..models.snapshot import Snapshot
    from ..outcomes.outcome import SolvedRound
    from ..runtime.progress import ProgressListener
    from ..solver.options import ProgressCallback


def compare(
    snapshot: Snapshot,
    options: SolveOptions | None = None,
    progress: ProgressCallback | None = None,
    *,
    watch: ProgressListener = ignore_progress,
    waited: float = 0.0,
    without_evictions: bool = False,
    without_violations: bool = False,
    with_variants: bool = False,
    given: Placements | Plan | None = None,
    diagnose: Callable[[SolvedRound, Plan], tuple[PendingCause, ...]] | None = None,
    prepare: Callable[[Plan, Cluster], Plan] = lambda plan, _cluster: plan,
) -> Comparison:
    """Solve a round with both schedulers and compare the plans.

    Parameters
    ----------
    waited : float
        Seconds spent loading the input; they count in `stats.wall_seconds`, not in the time limit.
    without_evictions : bool
        Whether to include the best plan without evictions. If the optimum evicts a pod, that plan is searched
        in the same way, with its own time limit.
    without_violations : bool
        Whether to add the best outcome without PDB violations, if the optimum has any.
    with_variants : bool
        Whether to try greedy with other settings, ties and orders, and to offer those plans to the search.
    given : Placements or Plan, optional
        A third scheduler's result. The search starts from it if it beats greedy.
    diagnose : callable, optional
        Returns the causes of a scheduler's unscheduled pods, given its round and the optimal plan.
    prepare : callable, optional
        Adds to the optimal and the greedy plan what is needed to apply it.
    """
    options = options or SolveOptions()
    given_round = None if given is None else score_given(snapshot, given, options)
    start_outcome = given_round.outcome if given_round and given_round.outcome.admissible else None
    request = RoundRequest(
        progress=progress,
        listener=watch,
        loading_seconds=waited,
        known=start_outcome,
        with_greedy_plan=True,
        with_variants=with_variants,
    )
    explain = partial(_explain, given_round, diagnose)
    answer = run_analysed(snapshot, options, request, explain, without_violations=without_violations)
    best, (explained, equal_rights) = answer.best, answer.analysis
    optimal, greedy = (
        prepare(best.plan, best.cluster),
        prepare(explained.greedy.plan, explained.greedy.cluster),
    )
    runs = GreedyVariants(runs=answer.greedy_runs.variants)
    comparison = compared(optimal, greedy)
    has_runs = with_variants and comparison.first_difference and not optimal.stats.interrupted
    comparison = comparison.model_copy(
        update={
            "running": running_pods(best.cluster, optimal, greedy, equal_rights),
            "notes": explained.harm,
            "equal_rights": equal_rights,
            "greedy_variants": runs if has_runs else None,
            "given": explained.given,
        }
    )
    comparison = with_harm(comparison, best.cluster)
    if not without_evictions or optimal.stats.interrupted:
        return comparison
    if optimal.evictions:
        limits = replace(options.limits or snapshot.limits, evictions=0)
        plan = solve(snapshot, replace(options, limits=limits), progress, watch=watch)
    else:
        plan = optimal
    return comparison.model_copy(update={"without_evictions": reliant(optimal, plan)})


class _Explained(NamedTuple):
    """The other schedulers' plans with their causes, and the notes on harm that no tier counts."""

    greedy: SolvedRound
    given: Plan | None
    harm: tuple[str, ...]


def _explain(
    given: SolvedRound | None,
    diagnose: Callable[[SolvedRound, Plan], tuple[PendingCause, ...]] | None,
    round_: ReplayedRound,
) -> tuple[dict[str, Any], _Explained]:
    best, greedy, deadline, start = round_.best, round_.greedy, round_.time.deadline, monotonic()
    assert greedy is not None
    causes_of = None if round_.time.is_interrupted else diagnose

    def with_causes(other: SolvedRound) -> Plan:
        if not (causes_of and other.plan.unschedulable):
            return other.plan
        return other.plan.model_copy(update={"pending_causes": causes_of(other, best.plan)})

    given_plan, greedy_plan, fields = with_causes(given) if given else None, with_causes(greedy), {}
    if causes_of and deadline.remaining > monotonic() - start:  # otherwise it names only the filters
        fields["pending_causes"] = causes_of(best, best.plan)
    harm = harm_notes(best, greedy, deadline=deadline, counts_pods=False)
    return fields, _Explained(replace(greedy, plan=greedy_plan), given_plan, tuple(harm))


def reliant(optimal: Plan, plan: Plan) -> WithoutEvictions:
    """Pair each pod that preempts in the optimum with its node in `plan`, which has no evictions."""
    placed = plan.placed()
    pods = tuple(
        ReliantPod(pod=n.pod, optimal=n.node, without_evictions=placed.get(n.pod))
        for n in optimal.nominations
    )
    return WithoutEvictions(plan=plan, pods=pods)


def compared(optimal: Plan, greedy: Plan) -> Comparison:
    """Build the comparison of two plans of the same round."""
    tiers = tuple(
        ComparedTier(
            name=o.name,
            sense=o.sense,
            optimal=o.value,
            bound=o.bound,
            proven=o.proven,
            greedy=g.value,
            proof=o.proof,
            checked=o.checked,
        )
        for o, g in zip(optimal.tiers, greedy.tiers, strict=True)
    )
    optimal_nodes, greedy_nodes = optimal.placed(), greedy.placed()
    pods = tuple(
        ComparedPod(pod=pod, greedy=greedy_nodes.get(pod), optimal=optimal_nodes.get(pod))
        for pod in sorted(optimal_nodes.keys() | greedy_nodes.keys())
        if optimal_nodes.get(pod) != greedy_nodes.get(pod)
    )
    first = next((t.name for t in tiers if t.optimal != t.greedy), None)
    return Comparison(optimal=optimal, greedy=greedy, tiers=tiers, first_difference=first, pods=pods)


def regressions(earlier: Comparison, now: Comparison) -> list[str]:
    """Return a message for each scheduler whose tiers got worse, or that violates more PDBs."""
    tiers = [
        ("optimal", earlier.optimal.tiers, now.optimal.tiers),
        ("greedy", earlier.greedy.tiers, now.greedy.tiers),
    ]
    if earlier.given and now.given:
        tiers.append(("given", earlier.given.tiers, now.given.tiers))
    new_extensions = set(now.extensions) - set(earlier.extensions)
    changed = ", ".join(sorted(set(now.extensions) ^ set(earlier.extensions)))
    messages = []
    for scheduler, before, after in tiers:
        worse = _first_worse(before, [tier for tier in after if f"tier {tier.name}" not in new_extensions])
        if worse is None and scheduler != "optimal":  # its objective may trade violations for pods
            worse = _more_violations(before, after)
        if worse is not None:
            messages.append(f"{scheduler}: {worse}" + (f" (only one run had {changed})" if changed else ""))
    return messages


def _first_worse(before: Sequence[Tier], after: Sequence[Tier]) -> str | None:
    """Describe the first tier that changed, if it got worse; otherwise return None.

    If a priority no longer occurs, so that its tier `scheduled[P]` is gone, a drop in the total of placed
    pods also counts as worse. For example, if 5 pods of priority 0 were placed and now only 1 of priority 9
    is, the first tier that changed has improved, although 4 fewer pods are placed.
    """
    names = {tier.name for tier in after}
    removed_tiers = [
        t.model_copy(update={"value": 0}) for t in before if t.name not in names and _is_placement(t)
    ]
    all_tiers = list(after)  # not sorted, since a custom tier may rank anywhere
    for gone in removed_tiers:
        above = (k + 1 for k, tier in enumerate(all_tiers) if importance(tier.name) < importance(gone.name))
        all_tiers.insert(max(above, default=0), gone)
    changed = first_changed({tier.name: tier.value for tier in before}, all_tiers)
    if changed is None or not is_worse(*changed):
        placed_before = sum(tier.value for tier in before if _is_placement(tier))
        placed_after = sum(tier.value for tier in after if _is_placement(tier))
        if removed_tiers and placed_after < placed_before:
            removed = removed_tiers[0].name
            return f"{removed} is gone, and placed pods fell from {placed_before} to {placed_after}"
        return None
    tier, old_value = changed
    return f"{tier.name} was {old_value} and is {tier.value}"


def _more_violations(before: Sequence[Tier], after: Sequence[Tier]) -> str | None:
    old, new = (sum(t.value for t in tiers if kind_of(t.name) == "violations") for tiers in (before, after))
    return f"PDB violations rose from {old} to {new}" if new > old else None


def _is_placement(tier: Tier) -> bool:
    return kind_of(tier.name) == "scheduled"


def first_changed(before: Mapping[str, int], after: Iterable[Tier]) -> tuple[Tier, int] | None:
    """Return the first tier, in the current order, whose value changed, and its old value; or None.

    `before` has the old values by tier name. A tier that it lacks counts as 0.
    """
    for tier in after:
        old_value = before.get(tier.name, 0)
        if tier.value != old_value:
            return tier, old_value
    return None


def is_worse(tier: Tier, old_value: int) -> bool:
    """Whether a tier's value is worse than its old value."""
    return tier.value < old_value if tier.sense == "max" else tier.value > old_value
