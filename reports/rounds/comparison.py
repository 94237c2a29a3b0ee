"""The terminal report of `kubestow compare`: the optimal plan against greedy, the simulated kube-scheduler.

A comparison may have a third placement, `given`. It is an external scheduler's plan or, with `--reschedule`,
the placement that the cluster has today; `hindsight` then summarises what rescheduling would gain.
"""

from collections.abc import Iterator
from dataclasses import replace
from typing import Final

from rich.console import Group, RenderableType
from rich.text import Text

from ...models.plan import ComparedPod, Comparison, Plan
from ...models.tiers import is_built_in_cost
from ..diagnosis.pending import is_shortage, next_command
from ..terminal.entries import Indented
from ..terminal.listings import Decisions
from ..terminal.output import section
from ..terminal.page import UnlessCrowded
from ..terminal.summaries import Summary
from ..terminal.text import count
from ..terminal.tiers import compared_tiers_section, value_cells
from ..terminal.view import EVERYTHING, View
from . import decisions
from .conditions import baseline_lines, greedy_label
from .exposure import exposure_section
from .outcomes import SAME_RULES, SAME_RULES_MEANING, awaiting_victims, compared_plans, outcomes_section
from .plan import INADMISSIBLE, MORE_TIME, closing_lines, describe_limits, verdict, without_violations_lines
from .rights import rights_lines
from .verdict import comparison_conclusion, deciding_tier, given_findings, loss_lines, variant_lines
from .workload_tables import WorkloadTables

_MAX_PRIORITIES: Final = 5


def comparison_report(comparison: Comparison, view: View = EVERYTHING) -> RenderableType:
    """Return the verdict, the outcomes side by side and the decisions; with all rows, also the tiers."""
    # The question of --reschedule is what it gains, not how greedy does.
    findings = given_findings(comparison)
    findings.insert(len(findings) if comparison.hindsight else 0, comparison_conclusion(comparison))
    parts: list[RenderableType] = [
        Text(f"{comparison.optimal.instance}: {findings[0]}", "bold"),
        *(Text(line, "yellow") for line in loss_lines(comparison)),
        *(Text(line, "bold") for line in findings[1:]),
        *(Text(line, "yellow") for line in baseline_lines(comparison.greedy.other_systems)),
        UnlessCrowded(
            _outcomes(comparison, view, is_brief=False), _outcomes(comparison, view, is_brief=True)
        ),
        *view.filter_note,
        _decisions(comparison, view),
    ]
    if view.show_all:
        parts += [
            *_tiers(comparison),
            *exposure_section(comparison),
            *_soft_constraints(comparison),
            *_pods(comparison, view),
        ]
    return Group(*parts, *closing_lines(_next_step(comparison, view), view))


def _outcomes(comparison: Comparison, view: View, *, is_brief: bool) -> list[RenderableType]:
    """Return the table of outcomes and its legend. The brief form keeps every loss and caveat."""
    max_priorities = None if view.show_all else 1 if is_brief else _MAX_PRIORITIES
    legend = _legend(comparison, view, is_brief=is_brief)
    return [
        *outcomes_section(comparison, max_priorities=max_priorities),
        *(Indented(Text.assemble((name, "bold"), ": ", " ".join(lines)), 0) for name, lines in legend),
    ]


def _legend(comparison: Comparison, view: View, *, is_brief: bool) -> Iterator[tuple[str, list[str]]]:
    """Yield the heading of each outcome, with sentences on what it is and how far it can be trusted."""
    optimal, greedy = comparison.optimal, comparison.greedy
    bound = {step.bind for step in greedy.steps}
    n_undone = sum(eviction.pod in bound for eviction in greedy.evictions)
    undone = f", such as of {count(n_undone, 'pod')} that it has just bound" if n_undone else ""
    fault = INADMISSIBLE if view.show_all else f"It makes needless or invalid evictions{undone}; see --all."
    remarks = [] if greedy.stats.admissible else [fault]
    if awaiting := awaiting_victims(comparison):
        remarks.append(
            f"That includes {count(len(awaiting), 'pod')} that it binds once terminating pods have ended."
        )
    yield (
        "greedy",
        [
            f"{greedy_label(comparison.extensions)}.",
            *remarks,
            *variant_lines(comparison, only_caveats=is_brief),
        ],
    )
    if comparison.without_evictions:
        yield "no evictions", [f"{verdict(comparison.without_evictions.plan)}."]
    if comparison.equal_rights:
        yield SAME_RULES, [f"{SAME_RULES_MEANING}."]
    rights = rights_lines(optimal, show_all=view.show_all)
    if optimal.evictions and not (rights or optimal.stats.interrupted):
        rights = ["It preempts only as kube-scheduler can."]
    remarks = [*rights, *without_violations_lines(optimal)]
    if is_brief:  # the verdict has both options
        remarks = [] if comparison.equal_rights and not optimal.extra_rights_unknown else rights
    yield "optimal", [f"{verdict(optimal)}.", *remarks]
    if limits := describe_limits(optimal.limits):
        yield "eviction limits", [limits]


def _decisions(comparison: Comparison, view: View) -> RenderableType:
    """List the optimum's decisions, and the victims and pending pods of the scheduler that is scored."""
    optimal, greedy = comparison.optimal, comparison.greedy
    ours = [decisions.pending(optimal, view, greedy=greedy)]
    if not comparison.hindsight:  # its placements are hypothetical
        ours[:0] = [
            *decisions.placements(optimal, view),
            decisions.evictions(optimal, view),
            decisions.broken_gangs(optimal, view),
            decisions.fallbacks(optimal, view),
            decisions.domains(optimal, view),
        ]
    scored = _scored(comparison)
    name = "Greedy" if scored is greedy else "The given plan"
    theirs = [decisions.evictions(scored, view, f"{name} evicts")]
    has_own_causes = not scored.pending_causes or scored.pending_causes != optimal.pending_causes
    if has_own_causes:
        theirs.append(decisions.pending(scored, view, f"{name} leaves pending", greedy))
    if scored is greedy:  # the table of outcomes has its totals
        theirs = [replace(each, is_minor=True) for each in theirs]
    if without := comparison.without_evictions:
        theirs.append(decisions.without_evictions(without.pods, view))

    def summaries() -> list[Summary]:
        best, other = WorkloadTables(optimal, view, greedy), WorkloadTables(scored, view, greedy)
        tables = [best.pending()] if comparison.hindsight else best.all()
        tables += [best.without_evictions(without.pods)] if without else []
        owner = "GREEDY" if scored is greedy else "GIVEN PLAN"
        others = [other.victims(f"{owner} EVICTS")]
        others += [other.pending(f"{owner} LEAVES PENDING")] if has_own_causes else []
        return [*tables, *(each.as_minor() if scored is greedy else each for each in others)]

    has_rows = any(True for each in ours for _ in each.items())
    return Decisions([ours, theirs], summaries, "The optimal plan" if has_rows else "")


def _scored(comparison: Comparison) -> Plan:
    return comparison.given if comparison.given and not comparison.hindsight else comparison.greedy


def _next_step(comparison: Comparison, view: View) -> str:
    optimal, hindsight = comparison.optimal, comparison.hindsight
    if hindsight:
        return f"kubestow rebalance {view.source} --goal {'admit' if hindsight.admitted else 'free-nodes'}"
    if optimal.extra_rights or optimal.extra_rights_unknown:
        return "add --rights kube-scheduler for a plan that preempts only as kube-scheduler can"
    if optimal.status != "OPTIMAL" and not (comparison.first_difference or optimal.stats.interrupted):
        return MORE_TIME
    scheduled = comparison.greedy.placed()  # the other commands find nothing wrong with these pods
    causes = decisions.ranked_causes(_scored(comparison), view)
    if not (causes := [cause for cause in causes if cause.pods[0] not in scheduled]):
        return ""
    if not optimal.placed() and is_shortage(causes[0]):
        return f"kubestow compare {view.source} --reschedule"
    return next_command(causes[0], view.source, comparing=True)


def _tiers(comparison: Comparison) -> list[RenderableType]:
    others = {
        heading: {tier.name: tier.value for tier in plan.tiers}
        for heading, plan in compared_plans(comparison).items()
        if heading not in ("optimal", "greedy")
    }
    rows = []
    for tier in comparison.tiers:
        values = [each.get(tier.name, 0) for each in others.values()]
        if not is_built_in_cost(tier.name) or any((tier.optimal, tier.greedy, *values)):
            rows.append((tier.name, *value_cells(tier), *map(str, values)))
    deciding = deciding_tier(comparison, comparison.tiers)
    return compared_tiers_section(
        ("optimal", "bound", "greedy", *others), rows, deciding.name if deciding else None
    )


def _soft_constraints(comparison: Comparison) -> list[RenderableType]:
    optimal, greedy = comparison.optimal.unmet_soft_constraints, comparison.greedy.unmet_soft_constraints
    if optimal is None or greedy is None:
        return []
    counts = {
        "preferred node affinity": (optimal.node_affinity, greedy.node_affinity),
        "PreferNoSchedule taint": (optimal.taints, greedy.taints),
        "preferred pod affinity": (optimal.pod_affinity, greedy.pod_affinity),
        "preferred pod anti-affinity": (optimal.pod_anti_affinity, greedy.pod_anti_affinity),
        "ScheduleAnyway topology spread": (optimal.topology_spread, greedy.topology_spread),
    }
    rows: list[tuple[RenderableType, ...]] = [
        (kind, str(in_optimal), str(in_greedy))
        for kind, (in_optimal, in_greedy) in counts.items()
        if in_optimal or in_greedy
    ]
    return section(
        "Pods with unmet soft constraints",
        ("constraint", "optimal", "greedy"),
        rows,
        right_aligned=(1, 2),
        plural_noun="constraints",
    )


def differing_pods(comparison: Comparison) -> list[ComparedPod]:
    """Return the pods that differ; those that only one of the two places come first."""
    return sorted(comparison.pods, key=lambda p: (p.greedy is not None and p.optimal is not None, p.pod))


def _pods(comparison: Comparison, view: View) -> list[RenderableType]:
    awaiting = awaiting_victims(comparison)
    rows = [
        (pod.pod, _node_cell(pod.greedy), _node_cell(pod.optimal), _difference_text(pod, awaiting))
        for pod in differing_pods(comparison)
    ]
    columns = ("pod", "greedy", "optimal", "")
    return view.table("Pods that differ", columns, rows, nodes=(1, 2))


def _node_cell(node: str | None) -> str | Text:
    return node or Text("pending", style="red")


def _difference_text(pod: ComparedPod, awaiting: dict[str, int]) -> str:
    if pod.greedy is None:
        return "greedy waits for its victims" if pod.pod in awaiting else "runs only in the optimum"
    return "runs only with greedy" if pod.optimal is None else "different node"
