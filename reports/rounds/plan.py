"""The terminal report of `kubestow solve`, and the one-line summaries of a plan that other reports use.

A plan comes from `optimal`, kubestow's solver, or `greedy`, the simulated kube-scheduler. Its objective is a
list of *tiers* that are compared in order. A *nominated* pod fits its node only after other pods are gone. A
*fallback* is a hard spread constraint that a pod may exceed (KEP-3990). `INADMISSIBLE` lists the ways in
which greedy's outcome can break the rules of a plan.

A `View` selects the pods that get rows, and adds the columns of wide tables.
"""

from collections import defaultdict
from typing import TYPE_CHECKING, Final

from rich.console import Group, RenderableType
from rich.text import Text

from ...models.plan import Limits, Losses, Plan, Tier
from ...models.tiers import SOFT_TIERS, kind_of, level_tier, tier_text
from ..diagnosis.pending import next_command
from ..terminal.evictions import evictions_section
from ..terminal.listings import Decisions
from ..terminal.output import section
from ..terminal.page import UnlessCrowded
from ..terminal.section import RowGroup
from ..terminal.text import count, listed, unchecked_remark, without_node_counts
from ..terminal.view import EVERYTHING, View
from . import decisions
from .conditions import baseline_lines, greedy_label
from .exposure import exposure_lines
from .rights import rights_lines

if TYPE_CHECKING:
    from ..terminal.summaries import Summary

INADMISSIBLE: Final = (
    "It evicts as no plan may: needlessly, a pod that it has just bound, for a gang that it has started, "
    "or part of a group that must be evicted as a whole."
)
MORE_TIME: Final = (
    "a longer --time-limit (or --work-limit) may improve or prove the plan; it excludes loading"
)

_DETAIL_HINT: Final = "--all lists every pod with its node, and each objective with its bound."

_REASONS: Final = {
    "weight": "to gain in --weight-by",
    "scheduled": "to schedule more important pods",
    "violations": "to avoid PDB violations",
    "evicted": "to evict fewer important pods",
}
"""Why a plan accepts fewer running pods than greedy's, by the kind of the first tier that differs."""

_MAX_MESSAGES: Final = 3
"""With more distinct scheduler messages than this, only the summary of root causes is shown."""


def plan_report(plan: Plan, view: View = EVERYTHING) -> RenderableType:
    """Return a plan's verdict, decisions and pending pods; with all rows, also its tiers and messages."""
    parts = [*headline(plan, view), *view.filter_note]
    listings = [decisions.broken_gangs(plan, view), decisions.fallbacks(plan, view)]
    listings += [decisions.domains(plan, view), decisions.devices(plan, view)]
    if view.wide:
        parts += [*_placements_in_detail(plan, view), *evictions_section("Evictions", plan.evictions, view)]
        listings.insert(0, decisions.protected_victims(plan, view))
    else:
        listings[:0] = [*decisions.placements(plan, view), decisions.evictions(plan, view)]
    parts.append(Decisions([listings, [decisions.pending(plan, view)]], lambda: _summaries(plan, view)))
    if view.show_all:
        from ..terminal.tiers import is_trivial, tiers_section

        parts += [
            *tiers_section([tier for tier in plan.tiers if not is_trivial(tier)]),
            *unscheduled_section(plan, view),
        ]
    return Group(*parts, *closing_lines(_next_step(plan, view), view))


def _summaries(plan: Plan, view: View) -> list[Summary]:
    from .workload_tables import WorkloadTables

    return WorkloadTables(plan, view).all()


def _next_step(plan: Plan, view: View) -> str:
    has_weak_bounds = plan.limits and plan.limits.rights  # more time does not close such a gap
    if (
        plan.status != "OPTIMAL"
        and plan.scheduler == "optimal"
        and not (plan.stats.interrupted or has_weak_bounds)
    ):
        return MORE_TIME
    if causes := decisions.ranked_causes(plan, view):
        return next_command(causes[0], view.source)
    return "`kubestow compare` sets the optimal plan beside kube-scheduler's" if plan.placed() else ""


def closing_lines(next_step: str, view: View) -> list[RenderableType]:
    """Return the way to more detail and the next step, which never wraps."""
    hint = [] if view.show_all else [Text(_DETAIL_HINT, "dim")]
    step = [Text(f"next: {next_step}", no_wrap=True, overflow="ignore")] if next_step else []
    return [UnlessCrowded([Text(""), *hint, *step], [*hint, *step])] if hint or step else []


def n_violations(plan: Plan) -> int:
    """Return how many evictions violate a PDB."""
    return sum(bool(eviction.violates) for eviction in plan.evictions)


def n_fallbacks(plan: Plan) -> int:
    """Return how many spread fallbacks are applied."""
    return sum(fallback.applied for fallback in plan.fallbacks)


def summary(plan: Plan) -> str:
    """Return the counts of a plan in one line."""
    placed = len(plan.placed())
    parts = [
        f"{placed} of {count(placed + len(plan.unschedulable), 'pod')} scheduled",
        count(len(plan.evictions), "eviction"),
        count(n_violations(plan), "PDB violation"),
    ]
    if plan.broken_gangs:
        parts.append(count(len(plan.broken_gangs), "gang") + " broken")
    if plan.protected_victims:
        parts.append(count(len(plan.protected_victims), "protected pod") + " evicted")
    if applied := n_fallbacks(plan):
        parts.append(count(applied, "fallback") + " applied")
    return ", ".join(parts)


def verdict(plan: Plan) -> str:
    """Return the proof status in one line."""
    seconds = f"{plan.stats.wall_seconds:.1f} s"
    if plan.scheduler == "greedy":
        return f"greedy ({greedy_label(plan.extensions)}), {seconds}"
    if plan.scheduler == "given":
        return "the given plan"
    if plan.status == "OPTIMAL" and not (plan.placed() or plan.unschedulable):
        return f"no pod to schedule, {seconds}"
    if plan.status == "OPTIMAL":
        scope = " only for the rules that are modelled" if plan.conditions else ""
        return f"proven optimal{scope}{proof_remark(plan)}, {seconds}"
    return f"best plan found in {seconds}; " + first_gap(plan)


def proof_remark(plan: Plan) -> str:
    """Return the words that follow a claim of optimality if the check of a proof did not finish."""
    return " (not double-checked)" if unchecked_remark(plan.tiers) else ""


def first_gap(plan: Plan) -> str:
    """Describe the gap of the first unproven tier."""
    for tier in plan.tiers:
        if not tier.proven:
            return f"{tier_text(tier.name)}: {tier.value}, {_bound_text(tier)}"
    return "every objective is proven"


def _bound_text(tier: Tier) -> str:
    if tier.bound is None:
        return "with no bound yet"
    low, high = sorted((tier.value, tier.bound))
    return f"the optimum has {low} to {high}" if low < high else "not proven"


def headline(plan: Plan, view: View = EVERYTHING) -> list[RenderableType]:
    """Return the summary, the proof status and, for an inadmissible outcome, a warning."""
    style = "bold green" if plan.status == "OPTIMAL" else "bold"
    is_short = plan.status == "OPTIMAL" or plan.scheduler != "optimal" or view.show_all
    replayed = f", replayed in {count(len(plan.steps), 'step')}" if plan.stats.verified and is_short else ""
    is_capped = plan.scheduler == "optimal" and plan.limits and plan.limits.disruption and n_violations(plan)
    within_limits = "; no PDB is violated further than by kube-scheduler" if is_capped else ""
    lines: list[RenderableType] = [
        Text.assemble((plan.instance, "bold"), ": ", (summary(plan), style)),
        Text(verdict(plan) + replayed + within_limits),
    ]
    lines += [Text(line, "yellow") for line in warning_lines(plan, show_all=view.show_all)]
    chosen = [
        t for t in plan.tiers if kind_of(t.name) not in ("scheduled", "violations", "evicted", *SOFT_TIERS)
    ]
    if chosen:  # the user's weights, preference and custom tiers
        lines.append(Text("; ".join(f"{tier_text(tier.name)}: {tier.value}" for tier in chosen)))
    if limits := describe_limits(plan.limits):
        lines.append(Text(f"limits: {limits}"))
    if not plan.stats.admissible:
        lines.append(Text(inadmissible_text(plan), style="yellow"))
    return lines


def warning_lines(plan: Plan, *, show_all: bool = True) -> list[str]:
    """Return the lines on a plan's scheduler, extra rights, PDB violations and exposed workloads."""
    exposure = exposure_lines(
        plan.exposure, is_searched=plan.scheduler == "optimal" and not plan.stats.interrupted
    )
    return [
        *baseline_lines(plan.other_systems),
        *(_trade_lines(plan, plan.losses) if plan.losses else []),
        *(
            f"{line} Forbid such evictions with --rights kube-scheduler."
            for line in rights_lines(plan, show_all=show_all)
        ),
        *without_violations_lines(plan),
        *exposure,
    ]


def _trade_lines(plan: Plan, losses: Losses) -> list[str]:
    """Return a plan's gain over greedy and its losses."""
    cost = "; ".join(loss_texts(plan, losses))
    if not losses.first_difference or losses.gain <= 0:
        return [f"Worse than kube-scheduler: {cost}."]
    level, name = level_tier(losses.first_difference), tier_text(losses.first_difference)
    if level and level.kind == "scheduled":
        gain = f"schedules {count(losses.gain, 'more pod')} of priority {level.priority}"
    elif level and level.kind != "weight":
        harm = count(losses.gain, "fewer PDB violation" if level.victim is None else "fewer victim")
        victims = "" if level.victim is None else f" of priority {level.victim}"
        gain = f"{harm}{victims} to schedule the pods of priority {level.priority}"
    else:
        gain = f"better by {losses.gain} in {name}"
    return [f"Gain over kube-scheduler: {gain}.", f"Cost: {cost}."]


def loss_texts(plan: Plan, losses: Losses) -> list[str]:
    """Name each loss against greedy with the option that forbids it, or else with its reason."""
    texts = [
        f"{count(excess, f'more {noun}')} (forbid with {option} {total - excess})"
        for noun, option, total, excess in (
            ("PDB violation", "--max-violations", n_violations(plan), losses.violations),
            ("eviction", "--max-evictions", len(plan.evictions), losses.evictions),
        )
        if excess > 0
    ]
    if losses.broken_gangs > 0:
        texts.append(f"{count(losses.broken_gangs, 'more broken gang')} (protect with --never-evict)")
    if losses.running_pods > 0:
        reason = _REASONS.get(kind_of(losses.first_difference or ""), "to gain in another objective")
        # A limit on evictions is sure to prevent this loss only if greedy's plan changes nothing.
        is_greedy_idle = losses.evictions == len(plan.evictions) == losses.running_pods + len(plan.placed())
        remedy = "forbid with --max-evictions 0" if is_greedy_idle else reason
        texts.append(f"{count(losses.running_pods, 'fewer running pod')} ({remedy})")
    return texts


def without_violations_lines(plan: Plan) -> list[str]:
    """Return a line on the best plan without PDB violations, or on how to get it; none without violations."""
    if (alternative := plan.without_violations) is None:
        violates = plan.scheduler == "optimal" and any(eviction.violates for eviction in plan.evictions)
        return ["For the best plan without PDB violations, add --max-violations 0."] if violates else []
    best = "the best plan" if alternative.proven else "a plan"
    caveat = "" if alternative.proven else "; a search with that option may place more"
    difference = ""
    if level := level_tier(alternative.first_difference or ""):
        direction = "fewer" if alternative.loss > 0 else "more"
        difference = f" in all, with {abs(alternative.loss)} {direction} of priority {level.priority}"
    pods = count(alternative.scheduled, "pod")
    return [f"Without PDB violations (--max-violations 0), {best} places {pods}{difference}{caveat}."]


def inadmissible_text(plan: Plan) -> str:
    """Explain why an outcome is inadmissible, and why it is reported anyway."""
    if plan.scheduler == "given":
        return "It is not admissible, so the bounds do not apply to it; a note says why."
    if plan.scheduler != "optimal":
        return INADMISSIBLE
    beaten = "every plan" if plan.status == "OPTIMAL" else "the best plan found"
    return f"This is kube-scheduler's own outcome, which beats {beaten}. {INADMISSIBLE}"


def describe_limits(limits: Limits | None) -> str:
    """Return the user's limits on evictions in one line; empty if there are only the default ones."""
    if limits is None:
        return ""
    parts = []
    if limits.max_evictions is not None:
        parts.append(_at_most(limits.max_evictions, "eviction"))
    if limits.max_violations is not None:
        parts.append(_at_most(limits.max_violations, "PDB violation"))
    if limits.never_evict:
        parts.append(f"never evicted: {', '.join(limits.never_evict)}")
    if limits.rights is not None:
        parts.append("only preemptions that kube-scheduler makes")
    return "; ".join(parts)


def _at_most(limit: int, noun: str) -> str:
    return f"at most {count(limit, noun)}" if limit else f"no {noun}s"


def _placements_in_detail(plan: Plan, view: View) -> list[RenderableType]:
    """List each placed pod with its node, the view's extra columns and, if it is nominated, the reason."""
    awaited = {
        each.pod: (
            ", ".join(each.victims),
            "" if each.victims else ", ".join(each.waits_for or ["other pods"]),
        )
        for each in plan.nominations
    }
    by_node = sorted(plan.placed().items(), key=lambda item: (item[1], item[0]))
    rows = [(pod, node, *awaited.get(pod, ("", ""))) for pod, node in by_node]
    return view.table("Placements", ("pod", "node", "victims", "waits for"), rows, nodes=(1,))


def unscheduled_section(plan: Plan, view: View = EVERYTHING) -> list[RenderableType]:
    """List the unscheduled pods; those with the same reason share a row."""
    unscheduled = [pod for pod in plan.unschedulable if view.shows(pod.pod)]
    columns = ("blocked by", "kube-scheduler's message")
    if view.wide:
        pod_rows = [(p.pod, ", ".join(p.blocked_by), p.message) for p in unscheduled]
        return view.table("Unscheduled pods", ("pod", *columns), pod_rows)
    groups: dict[tuple[str, tuple[str, ...]], list[str]] = defaultdict(list)
    for pod in unscheduled:
        groups[pod.message, pod.blocked_by].append(pod.pod)
    if plan.pending_causes and len(groups) > _MAX_MESSAGES and not view.show_all:
        return [Text(""), Text("--all shows kube-scheduler's message for each unscheduled pod.", "dim")]
    rows = [
        (view.pod_list(pods), listed(blocked_by), message) for (message, blocked_by), pods in groups.items()
    ]
    row_groups = [
        RowGroup(pods, (listed(blocked_by), without_node_counts(message)))
        for (message, blocked_by), pods in groups.items()
    ]
    return section("Unscheduled pods", ("pods", *columns), rows, plural_noun="reasons", row_groups=row_groups)
