"""The verdict of a comparison in sentences: the gain over greedy, whether it is fair, and its cost.

Plans are compared by *tiers*, the levels of the objective, and the first tier that differs decides.
"""

from collections import Counter
from collections.abc import Sequence

from ...models import tiers as tier_names
from ...models.plan import ComparedTier, Comparison, Hindsight, Losses, Plan
from ...models.tiers import tier_text
from ..terminal.text import count, listed
from ..terminal.workloads import listed_pods
from .exposure import drawbacks
from .greedy_variants import variant_line
from .outcomes import SAME_RULES, awaiting_victims, n_running
from .plan import loss_texts, n_violations, proof_remark


def deciding_tier(comparison: Comparison, tiers: Sequence[ComparedTier]) -> ComparedTier | None:
    """Return the first tier that differs by more than the pods that only await their victims.

    After such pods, a tier in which greedy is ahead does not count: the optimum has paid there for them.
    """
    awaiting = Counter(awaiting_victims(comparison).values())
    gains = {tier.name: tier.optimal - tier.greedy for tier in tiers}
    explained = {p for p, n in awaiting.items() if 0 < gains.get(tier_names.scheduled(p), 0) <= n}
    for position, tier in enumerate(tier for tier in tiers if gains[tier.name]):
        level = tier_names.level_tier(tier.name)
        if not (level and level.kind in ("scheduled", "weight") and level.priority in explained):
            # Preferences are not comparable either, since greedy's plan lacks those pods.
            return tier if position == 0 or (_is_gain(tier) and level) else None
    return None


def _is_gain(tier: ComparedTier) -> bool:
    return (tier.optimal > tier.greedy) == (tier.sense == "max")


def _best(plan: Plan) -> str:
    return "the optimum" if plan.status == "OPTIMAL" else "the best plan found"


def comparison_conclusion(comparison: Comparison) -> str:
    """Return the optimum's gain and, if it relies on rights that greedy lacks, the gain without them."""
    tier, optimal = deciding_tier(comparison, comparison.tiers), comparison.optimal
    if tier is None:
        return _no_gain(comparison)
    if not _is_gain(tier):  # only an inadmissible outcome can be ahead
        values = f"{tier.greedy} against {tier.optimal}"
        return f"Greedy is ahead in {tier_text(tier.name)}, {values}, by evictions that no plan may make."
    awaiting = awaiting_victims(comparison)
    gained = [p.pod for p in comparison.pods if p.optimal and not p.greedy and p.pod not in awaiting]
    gained = [] if comparison.equal_rights else gained  # two gains fill the headline
    gain = f"{_best(optimal).capitalize()} {_gain(comparison, tier, gained)}."
    if comparison.equal_rights:
        values_by_name = {each.name: each.value for each in comparison.equal_rights.tiers}
        tiers = [t.model_copy(update={"optimal": values_by_name[t.name]}) for t in comparison.tiers]
        if (fair := deciding_tier(comparison, tiers)) is None or not _is_gain(fair):
            outcome = "no better plan than greedy's was found"
        else:
            outcome = "that gain is the same" if fair == tier else f"a plan {_gain(comparison, fair)}"
        return f"{gain} Under kube-scheduler's preemption rules (same-rules), {outcome}."
    if optimal.extra_rights:
        return f"{gain} It uses preemptions that kube-scheduler does not make, so that gain may be unfair."
    if optimal.extra_rights_unknown:
        return f"{gain} That may need preemptions that kube-scheduler does not make."
    return gain


def _gain(comparison: Comparison, tier: ComparedTier, gained: Sequence[str] = ()) -> str:
    """Say what a plan does better in a tier, and name the pods that it `gained` if they are that gain."""
    level, values = tier_names.level_tier(tier.name), f"{tier.optimal} against {tier.greedy}"
    if level and level.kind == "weight":
        weight = comparison.optimal.weight_by
        return f"schedules more {weight} at priority {level.priority} than greedy: {values}"
    if level and level.kind == "scheduled":
        n_pods = tier.optimal - tier.greedy - [*awaiting_victims(comparison).values()].count(level.priority)
        names = f": {listed_pods(gained, 3)}" if len(gained) == n_pods else ""
        return f"schedules {count(n_pods, 'more pod')} of priority {level.priority} than greedy{names}"
    if level:
        harm = (
            "causes fewer PDB violations"
            if level.victim is None
            else f"evicts fewer pods of priority {level.victim}"
        )
        return f"{harm} than greedy to schedule the pods of priority {level.priority}: {values}"
    return f"beats greedy in {tier_text(tier.name)}: {values}"


def _no_gain(comparison: Comparison) -> str:
    optimal = comparison.optimal
    if comparison.first_difference:
        return (
            "The best plan has no gain over greedy: kube-scheduler binds the nominated "
            f"{listed(awaiting_victims(comparison))} once the preempted pods have ended."
        )
    has_priorities = any(tier_names.level_tier(t.name) for t in comparison.tiers)
    if not (has_priorities or comparison.given or optimal.unschedulable):
        return "There is no pod to schedule; --reschedule compares the placement of the running pods."
    if optimal.status != "OPTIMAL":
        return "No plan better than greedy's was found in the time limit; one may exist."
    if not comparison.greedy.stats.admissible:
        return "No plan beats greedy's outcome."
    return f"Greedy is optimal here: no plan is better{proof_remark(optimal)}."


def loss_lines(comparison: Comparison) -> list[str]:
    """Say in which ways our plans are worse than greedy's, each with the option that forbids it."""
    tier = deciding_tier(comparison, comparison.tiers)
    subject = "Cost, compared with greedy" if tier and _is_gain(tier) else "Worse than greedy"
    losses = {subject: [*_losses(comparison, comparison.optimal), *drawbacks(comparison)]}
    if comparison.equal_rights:
        losses[f"Cost of the {SAME_RULES} plan"] = _losses(comparison, comparison.equal_rights)
    return [f"{subject}: {'; '.join(texts)}." for subject, texts in losses.items() if texts]


def _losses(comparison: Comparison, plan: Plan) -> list[str]:
    greedy = comparison.greedy
    differing = (a.name for a, b in zip(plan.tiers, greedy.tiers, strict=True) if a.value != b.value)
    losses = Losses(
        violations=n_violations(plan) - n_violations(greedy),
        evictions=len(plan.evictions) - len(greedy.evictions),
        running_pods=n_running(comparison, greedy) - n_running(comparison, plan),
        broken_gangs=len(plan.broken_gangs) - len(greedy.broken_gangs),
        first_difference=next(differing, None),
    )
    return loss_texts(plan, losses)


def variant_lines(comparison: Comparison, *, only_caveats: bool = False) -> list[str]:
    """Return a line on whether a setting or luck would do as well, if the optimum is ahead."""
    tier, variants = deciding_tier(comparison, comparison.tiers), comparison.greedy_variants
    line = tier and variants and variant_line(comparison, variants.runs, tier, only_caveats=only_caveats)
    return [line] if line else []


def given_findings(comparison: Comparison) -> list[str]:
    """Describe an external scheduler's placement, or today's, if there is one."""
    if comparison.hindsight is not None:
        return _hindsight(comparison.hindsight)
    if (given := comparison.given) is None:
        return []
    lost = sorted(comparison.greedy.placed().keys() - given.placed().keys())
    return [
        _compare_plans(given, comparison.optimal, _best(comparison.optimal)),
        _compare_plans(given, comparison.greedy, "greedy")
        + (f" Unlike greedy, it leaves {listed_pods(lost, 3)} pending." if lost else ""),
    ]


def _compare_plans(given: Plan, other: Plan, name: str) -> str:
    for given_tier, other_tier in zip(given.tiers, other.tiers, strict=True):
        if given_tier.value != other_tier.value:
            relation = "ahead of" if given.vector() < other.vector() else "behind"
            values = f"{given_tier.value} against {other_tier.value}"
            plan = "The given plan" if given.stats.admissible else "The given plan, which is not admissible,"
            return f"{plan} is {relation} {name} in {tier_text(given_tier.name)}: {values}."
    return f"The given plan equals {name} in every objective."


def _hindsight(hindsight: Hindsight) -> list[str]:
    pod_names = f": {listed(hindsight.admitted)}" if hindsight.admitted else ""
    moved = count(len(hindsight.rescheduled), "running pod")
    admitted = count(len(hindsight.admitted), "pending pod")
    lines = [f"With {moved} rescheduled, {admitted} could run{pod_names}."]
    if displaced := hindsight.displaced:
        lines.append(
            f"In exchange, {count(len(displaced), 'running pod')} would be pending: {listed(displaced)}."
        )
    used = count(hindsight.nodes_used, "node")
    return [*lines, f"Today's running pods use {used}; {hindsight.nodes_sufficient} would suffice."]
