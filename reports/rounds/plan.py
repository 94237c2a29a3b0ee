"""The terminal report of `kubestow solve`, and the one-line summaries of a plan that other reports use.

A plan comes from `optimal`, kubestow's solver, or `greedy`, the simulated kube-scheduler. Its objective is a
list of *tiers* that are compared in order. A *nominated* pod fits its node only after other pods are gone. A
*fallback* is a hard spread constraint that a pod may exceed (KEP-3990). `INADMISSIBLE` lists the ways in
which greedy's outcome can break the rules of a plan.

A `View` selects the pods that get rows, and adds the columns of wide tables.
"""

from collections import defaultdict
from dataclasses import replace
from typing import Any, Final

from rich.console import Group, RenderableType
from rich.text import Text

from ...models.plan import Fallback, Limits, Plan, Tier
from ...models.tiers import level_tier
from ..diagnosis.pending import causes_section
from ..terminal.evictions import evictions_section
from ..terminal.output import section
from ..terminal.page import ROWS
from ..terminal.section import RowGroup
from ..terminal.text import count, listed, unchecked_remark, without_node_counts
from ..terminal.tiers import is_trivial, tiers_section
from ..terminal.view import EVERYTHING, View
from .conditions import baseline_lines, greedy_label
from .exposure import exposure_lines
from .rights import rights_lines

INADMISSIBLE: Final = (
    "not admissible: it wastes an eviction, evicts a pod bound in this round, or evicts part of a "
    "group that must be evicted as a whole"
)

_MORE_TIME: Final = "a longer --time-limit (or --work-limit) may narrow the gap; it excludes loading"
_MAX_MESSAGES: Final = 3
"""With more distinct scheduler messages than this, only the summary of root causes is shown."""


def plan_report(plan: Plan, view: View = EVERYTHING) -> RenderableType:
    """Return a plan's headline, tiers, placements, evictions, fallbacks and unscheduled pods."""
    may_improve = plan.scheduler == "optimal" and plan.status != "OPTIMAL" and not plan.stats.interrupted
    return Group(
        *headline(plan),
        *([Text(_MORE_TIME)] if may_improve else []),
        *view.filter_note,
        *causes_section("Why pods stay pending", plan.pending_causes, view),
        *tiers_section([tier for tier in plan.tiers if not is_trivial(tier)]),
        *(_placements_in_detail(plan, view) if view.wide else _placements_by_node(plan, view)),
        *evictions_section("Evictions", plan.evictions, view),
        *_pod_groups(plan, view),
        *_allocations(plan, view),
        *_fallbacks(plan, view),
        *unscheduled_section(plan, view),
    )


def summary(plan: Plan) -> str:
    """Return the counts of a plan in one line, which headline and comparison share."""
    violations = sum(bool(eviction.violates) for eviction in plan.evictions)
    placed = len(plan.placed())
    parts = [
        f"{placed} of {count(placed + len(plan.unschedulable), 'pod')} scheduled",
        count(len(plan.evictions), "eviction"),
        count(violations, "PDB violation"),
    ]
    applied = sum(fallback.applied for fallback in plan.fallbacks)
    if applied:
        parts.append(count(applied, "fallback") + " applied")
    return ", ".join(parts)


def verdict(plan: Plan) -> str:
    """Return the proof status in one line."""
    seconds = f"{plan.stats.wall_seconds:.1f} s"
    if plan.scheduler == "greedy":
        return f"greedy ({greedy_label(plan.extensions)}), {seconds}"
    if plan.status == "OPTIMAL" and not (plan.placed() or plan.unschedulable):
        return f"no pod to schedule, {seconds}"
    if plan.status == "OPTIMAL":
        return f"proven optimal{unchecked_remark(plan.tiers)}, {seconds}"
    return f"best plan found in {seconds}, including loading; " + first_gap(plan)


def first_gap(plan: Plan) -> str:
    """Describe the gap of the first unproven tier."""
    for tier in plan.tiers:
        if not tier.proven:
            return f"{tier.name} is {tier.value}, {_bound_text(tier)}"
    return "every tier is proven"


def _bound_text(tier: Tier) -> str:
    if tier.bound is None:
        return "with no bound yet"
    side = "at most" if tier.sense == "max" else "at least"
    return f"{side} {tier.bound} (gap {abs(tier.bound - tier.value)})"


def headline(plan: Plan) -> list[RenderableType]:
    """Return the summary, the proof status and, for an inadmissible outcome, a warning."""
    style = "bold green" if plan.status == "OPTIMAL" else "bold"
    replayed = f", replayed in {count(len(plan.steps), 'step')}" if plan.stats.verified else ""
    lines: list[RenderableType] = [
        Text.assemble((plan.instance, "bold"), ": ", (summary(plan), style)),
        Text(verdict(plan) + replayed),
    ]
    lines += [Text(line, "yellow") for line in warning_lines(plan)]
    if plan.limits is not None:
        lines.append(Text(f"limits: {describe_limits(plan.limits)}"))
    if not plan.stats.admissible:
        lines.append(Text(inadmissible_text(plan), style="yellow"))
    return lines


def warning_lines(plan: Plan) -> list[str]:
    """Return the lines on a plan's scheduler, extra rights, PDB violations and exposed workloads."""
    exposure = exposure_lines(
        plan.exposure, is_searched=plan.scheduler == "optimal" and not plan.stats.interrupted
    )
    return [
        *baseline_lines(plan.other_systems),
        *rights_lines(plan),
        *without_violations_lines(plan),
        *exposure,
    ]


def without_violations_lines(plan: Plan) -> list[str]:
    """Return a line on the best plan without PDB violations, or on how to get it; none without violations."""
    if (alternative := plan.without_violations) is None:
        violates = plan.scheduler == "optimal" and any(eviction.violates for eviction in plan.evictions)
        return ["For the best plan without PDB violations, add --max-violations 0."] if violates else []
    best = "the best plan" if alternative.proven else "a plan"
    caveat = "" if alternative.proven else "; that is an estimate, and a search may lose far fewer"
    difference = ""
    if level := level_tier(alternative.first_difference or ""):
        direction = "fewer" if alternative.loss > 0 else "more"
        difference = f", {abs(alternative.loss)} {direction} at priority {level.priority}"
    pods = count(alternative.scheduled, "pod")
    return [f"Without PDB violations (--max-violations 0), {best} places {pods}{difference}{caveat}."]


def inadmissible_text(plan: Plan) -> str:
    """Explain why an outcome is inadmissible, and why it is reported anyway."""
    if plan.scheduler != "optimal":
        return INADMISSIBLE
    better = (
        "is proven to beat every admissible plan" if plan.status == "OPTIMAL" else "beats the best plan found"
    )
    return f"{INADMISSIBLE}. It is shown because it is kube-scheduler's own outcome, which {better}."


def describe_limits(limits: Limits) -> str:
    """Return the limits on evictions in one line."""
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


def _placements_by_node(plan: Plan, view: View) -> list[RenderableType]:
    """List each node with its new pods. If there are too many nodes, list workloads instead."""
    nominated = {nomination.pod for nomination in plan.nominations}
    on_node: dict[str, list[str]] = defaultdict(list)
    for pod, node in plan.placed().items():
        if view.shows(pod):
            on_node[node].append(f"{pod}*" if pod in nominated else pod)
    rows = [(node, str(len(pods)), view.listed(pods)) for node, pods in sorted(on_node.items())]
    cause = "an eviction" if plan.evictions else "a terminating pod is gone"
    title = "Placements" + (f" (* nominated: after {cause})" if nominated else "")
    if len(rows) > ROWS and not view.show_all:
        return view.table("Placements", ("pod", "node"), sorted(plan.placed().items()))
    return section(title, ("node", "pods", ""), rows, right_aligned=(1,), plural_noun="nodes")


def _placements_in_detail(plan: Plan, view: View) -> list[RenderableType]:
    """List each placed pod with its node, its victims and the view's extra columns."""
    victims = {nomination.pod: nomination.victims for nomination in plan.nominations}
    by_node = sorted(plan.placed().items(), key=lambda item: (item[1], item[0]))
    rows = [(pod, node, ", ".join(victims.get(pod, ()))) for pod, node in by_node]
    return view.table("Placements", ("pod", "node", "victims"), rows, nodes=(1,))


def _pod_groups(plan: Plan, view: View) -> list[RenderableType]:
    rows = [
        (p.pod_group, p.key, p.domain, str(p.scheduled))
        for p in plan.placements
        if view.shows_namespace(p.pod_group)
    ]
    rows += [
        (f"{p.composite_pod_group} (composite)", p.key, p.domain, str(p.scheduled))
        for p in plan.composite_placements
        if view.shows_namespace(p.composite_pod_group)
    ]
    return section(
        "Pod groups",
        ("group", "key", "domain", "new members"),
        rows,
        right_aligned=(3,),
        plural_noun="pod groups",
    )


def _allocations(plan: Plan, view: View) -> list[RenderableType]:
    rows = [
        (a["claim"], a.get("node") or "", view.listed(map(_device, a["devices"])))
        for a in plan.allocations
        if view.shows_namespace(a["claim"])
    ]
    return section("Devices", ("claim", "node", "devices"), rows, plural_noun="claims")


def _device(result: dict[str, Any]) -> str:
    return f"{result['request']}={result['pool']}/{result['device']}"


def _fallback_text(fallback: Fallback) -> str:
    if not fallback.applied:
        return "not needed"
    if fallback.skew is None:
        return "the node does not have the key"
    return f"skew {fallback.skew}, maxSkew {fallback.max_skew}"


def _fallbacks(plan: Plan, view: View) -> list[RenderableType]:
    rows = [(f.pod, f.topology_key, listed(f.criteria), _fallback_text(f)) for f in plan.fallbacks]
    columns = ("pod", "topology key", "criteria", "applied")
    return replace(view, wide=False).table(
        "Fallbacks", columns, rows, "fallbacks", kinds=[row[1:] for row in rows]
    )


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
