"""The terminal report of `kubestow compare`: the optimal plan against greedy, the simulated kube-scheduler.

A comparison may have a third placement, `given`. It is an external scheduler's plan or, with `--reschedule`,
the placement that the cluster has today; `hindsight` then summarises what rescheduling would gain.

Plans are compared by *tiers*, the levels of the objective, and the first tier that differs decides. A tier is
`proven` if no plan is better in it; its bound is marked "open" otherwise.
"""

from collections import Counter

from rich.console import Group, RenderableType
from rich.text import Text

from ...models import tiers as tier_names
from ...models.plan import ComparedPod, ComparedTier, Comparison, Eviction, Hindsight, Plan
from ...models.tiers import is_built_in_cost
from ..diagnosis.pending import causes_section
from ..terminal.output import section
from ..terminal.text import count, listed, unchecked_remark
from ..terminal.tiers import compared_tiers_section, value_cells
from ..terminal.view import EVERYTHING, View
from .conditions import baseline_lines, greedy_label
from .exposure import drawback_lines, exposure_section
from .greedy_variants import variant_line
from .plan import describe_limits, summary, verdict, without_violations_lines
from .rights import n_relying, rights_lines


def comparison_report(comparison: Comparison, view: View = EVERYTHING) -> RenderableType:
    """Return the conclusion, both summaries, the tiers and the pods that differ."""
    optimal, greedy, no_evictions = comparison.optimal, comparison.greedy, comparison.without_evictions
    # The question of --reschedule is what it gains, not how greedy does.
    findings = given_findings(comparison)
    findings.insert(len(findings) if comparison.hindsight else 0, comparison_conclusion(comparison))
    parts: list[RenderableType] = [
        Text(f"{optimal.instance}: {findings[0]}", style="bold"),
        Text(f"  optimal: {summary(optimal)} ({verdict(optimal)})"),
        Text(f"  greedy:  {summary(greedy)} ({greedy_label(comparison.extensions)})"),
    ]
    if comparison.given:
        parts.append(Text(f"  {given_label(comparison)}:   {summary(comparison.given)}"))
    if no_evictions:
        plan = no_evictions.plan
        parts.append(Text(f"  without evictions: {summary(plan)} ({verdict(plan)})"))
    if optimal.limits is not None:
        parts.append(Text(f"  eviction limits: {describe_limits(optimal.limits)}"))
    parts += [
        *(Text(f"  {line}") for line in running_totals(comparison)),
        *map(Text, variant_lines(comparison)),
        *(Text(line, "yellow") for line in baseline_lines(greedy.other_systems)),
        *view.filter_note,
        *(Text(line, style="bold") for line in findings[1:]),
        *(Text(line, no_wrap=True, overflow="ignore") for line in move_advice(comparison, view.source)),
        *(
            Text(line, "yellow")
            for line in (
                *rights_lines(optimal),
                *without_violations_lines(optimal),
                *drawback_lines(comparison),
            )
        ),
    ]
    if not greedy.stats.admissible:
        parts.append(
            Text(
                "Greedy's outcome is not admissible: it wasted an eviction, evicted a pod it had bound, or "
                "evicted part of a group that is evicted whole.",
                style="yellow",
            )
        )
    return Group(
        *parts,
        *running_section(comparison),
        *_causes(comparison, view),
        *_tiers(comparison),
        *exposure_section(comparison),
        *_soft_constraints(comparison),
        *_pods(comparison, view),
        *_victims(comparison, view),
        *_without_evictions(comparison, view),
    )


def variant_lines(comparison: Comparison) -> list[str]:
    """Return a line on whether a setting or luck would do as well, if the optimum is ahead."""
    tier, variants = _deciding_tier(comparison), comparison.greedy_variants
    return [variant_line(comparison, variants.runs, tier)] if tier and variants else []


def running_totals(comparison: Comparison) -> list[str]:
    """Return a line with the net effect of placements and evictions, if the plans differ in a tier."""
    if not (comparison.running and comparison.first_difference):
        return []
    optimal = sum(row.optimal for row in comparison.running)
    greedy = sum(row.greedy for row in comparison.running)
    awaiting = len(_awaiting_victims(comparison))
    later = f", and {awaiting} more once terminating pods have ended" if awaiting else ""
    return [f"pods running afterwards: optimal {optimal}, greedy {greedy}{later}"]


def _awaiting_victims(comparison: Comparison) -> dict[str, int]:
    """Return the priorities of the nominated pods that greedy leaves pending only until their victims end."""
    return {
        pod: int(cause.fact.values["priority"])
        for cause in comparison.greedy.pending_causes
        if cause.fact and cause.fact.rule == "nominated"
        for pod in cause.pods
    }


def running_section(comparison: Comparison) -> list[RenderableType]:
    """Return the table of running pods by priority. A pod that only awaits its victims is no gain."""
    awaiting, rows = Counter(_awaiting_victims(comparison).values()), []
    for row in comparison.running:
        gain = row.optimal - row.greedy - awaiting[row.priority]
        greedy = (
            f"{row.greedy} (+{awaiting[row.priority]} nominated)" if awaiting[row.priority] else row.greedy
        )
        rows.append(
            (*map(str, (row.priority, row.before, row.optimal, greedy)), f"{gain:+}" if gain else "0")
        )
    columns = ("priority", "before", "optimal", "greedy", "gain")
    return section(
        "Running pods by priority", columns, rows, right_aligned=range(5), plural_noun="priorities"
    )


def _causes(comparison: Comparison, view: View) -> list[RenderableType]:
    """List why greedy leaves pods pending.

    If the optimal plan places every pod, the cluster needs no change, and the table of the pods that differ
    shows the remedy. The list is then omitted.
    """
    if not comparison.optimal.unschedulable:
        return []
    causes = comparison.greedy.pending_causes
    return causes_section("Why greedy leaves pods pending", causes, view, comparing=True)


def _deciding_tier(comparison: Comparison) -> ComparedTier | None:
    """Return the first tier that differs by more than the pods that only await their victims.

    After such pods, a tier in which greedy is ahead does not count: the optimum has paid there for them.
    """
    awaiting = Counter(_awaiting_victims(comparison).values())
    gains = {tier.name: tier.optimal - tier.greedy for tier in comparison.tiers}
    explained = {p for p, n in awaiting.items() if 0 < gains.get(tier_names.scheduled(p), 0) <= n}
    for tier in (tier for tier in comparison.tiers if gains[tier.name]):
        level = tier_names.level_tier(tier.name)
        if not (level and level.kind in ("scheduled", "weight") and level.priority in explained):
            is_gain = (gains[tier.name] > 0) == (tier.sense == "max")
            # Preferences are not comparable either, since greedy's plan lacks those pods.
            return tier if tier.name == comparison.first_difference or (is_gain and level) else None
    return None


def comparison_conclusion(comparison: Comparison) -> str:
    """Return the conclusion, which says if the optimum's lead may come from rights that greedy lacks."""
    tier, optimal = _deciding_tier(comparison), comparison.optimal
    if tier is None or not optimal.extra_rights:
        return _conclusion(comparison)
    level = tier_names.level_tier(tier.name)
    # Pods of a lower priority cannot improve a tier of this one.
    priorities = {e.priority for e in optimal.extra_rights if level is None or e.priority >= level.priority}
    if not (n_pods := sum(n_relying(optimal, priority) for priority in priorities)):
        return _conclusion(comparison)
    pods = count(n_pods, "pod") + ("" if level is None else " of at least this priority")
    caveat = f"The optimum places {pods} by preemptions that kube-scheduler does not make."
    return f"{_conclusion(comparison)} {caveat}"


def _conclusion(comparison: Comparison) -> str:
    tier, awaiting = _deciding_tier(comparison), _awaiting_victims(comparison)
    if tier is None and comparison.first_difference:
        return (
            f"The best plan has no gain over greedy: kube-scheduler binds the nominated {listed(awaiting)} "
            "once the preempted pods have ended."
        )
    if tier is None:
        has_priorities = any(tier_names.level_tier(t.name) for t in comparison.tiers)
        if not (has_priorities or comparison.given or comparison.optimal.unschedulable):
            return "There is no pod to schedule; --reschedule compares the placement of the running pods."
        if not comparison.greedy.stats.admissible and comparison.optimal.status == "OPTIMAL":
            return "No plan beats greedy's outcome in any tier."
        if comparison.optimal.status == "OPTIMAL":
            return (
                f"Greedy is optimal here: no plan is better in any tier{unchecked_remark(comparison.tiers)}."
            )
        return "No plan better than greedy's was found in the time limit; one may exist."
    if (tier.greedy > tier.optimal) == (tier.sense == "max"):  # only an inadmissible outcome can be ahead
        return f"Greedy is ahead in {tier.name}, {tier.greedy} against {tier.optimal}, but is not admissible."
    if (level := tier_names.level_tier(tier.name)) is None:
        return _preference_conclusion(tier)
    kind, priority, victim_priority = level
    if kind == "weight":
        measure = f"{comparison.optimal.weight_by} at priority {priority}"
        return f"Weighted by {measure}, greedy places {tier.greedy}; {tier.optimal} is possible."
    if kind == "scheduled":
        n_stranded = tier.optimal - tier.greedy - [*awaiting.values()].count(priority)
        gained = (p.pod for p in comparison.pods if p.greedy is None and p.optimal is not None)
        stranded = [pod for pod in gained if pod not in awaiting]
        pods = f": {listed(stranded)}" if len(stranded) == n_stranded else ""
        return f"Greedy strands {count(n_stranded, 'pod')} of priority {priority} that can run{pods}."
    if kind == "violations":
        counts = f"{tier.greedy} against {tier.optimal}"
        return f"Greedy has more PDB violations in the tier of priority {priority}: {counts}."
    return (
        f"Greedy evicts {count(tier.greedy, 'pod')} of priority {victim_priority}; {_sufficient_count(tier)}."
    )


def _sufficient_count(tier: ComparedTier) -> str:
    if tier.optimal == 0:
        return "none is needed"
    return f"{tier.optimal} is enough" if tier.optimal == 1 else f"{tier.optimal} are enough"


def _preference_conclusion(tier: ComparedTier) -> str:
    description = {
        tier_names.FALLBACK: "Greedy violates fallback constraints by a skew of",
        tier_names.FIRST_AVAILABLE: "Greedy's device choices are further from first choice:",
        tier_names.DESIRED_COUNT: "Greedy leaves less capacity for the groups' desiredCount:",
    }.get(tier.name, f"Greedy is behind in '{tier.name}':")
    return f"{description} {tier.greedy} against {tier.optimal}."


def _tiers(comparison: Comparison) -> list[RenderableType]:
    given = {tier.name: tier.value for tier in comparison.given.tiers} if comparison.given else {}
    rows = [
        (tier.name, *value_cells(tier), *([str(given[tier.name])] if given else []))
        for tier in comparison.tiers
        if not (is_built_in_cost(tier.name) and tier.optimal == tier.greedy == given.get(tier.name, 0) == 0)
    ]
    columns = ("optimal", "bound", "greedy", *([given_label(comparison)] if given else []))
    deciding = _deciding_tier(comparison)
    return compared_tiers_section(columns, rows, deciding.name if deciding else None)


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
    awaiting = _awaiting_victims(comparison)
    rows = [
        (pod.pod, _node_cell(pod.greedy), _node_cell(pod.optimal), _difference_text(pod, awaiting))
        for pod in differing_pods(comparison)
    ]
    columns = ("pod", "greedy", "optimal", "")
    return view.table("Pods that differ", columns, rows, nodes=(1, 2), kinds=[row[-1:] for row in rows])


def _victims(comparison: Comparison, view: View) -> list[RenderableType]:
    """List the victims that only one plan has, and those whose PDB a plan violates, which come first."""
    plans = [{each.pod: each for each in plan.evictions} for plan in (comparison.greedy, comparison.optimal)]

    def fate(eviction: Eviction | None) -> str:
        if eviction is None:
            return "stays"
        return f"evicted, violating PDB {listed(eviction.violates, 2)}" if eviction.violates else "evicted"

    violating = {pod for plan in plans for pod, each in plan.items() if each.violates}
    pods = sorted(violating) + sorted((plans[0].keys() ^ plans[1].keys()) - violating)
    either = plans[0] | plans[1]
    rows = [(pod, either[pod].node, *(fate(plan.get(pod)) for plan in plans)) for pod in pods]
    title, columns = "Victims that differ or violate a PDB", ("pod", "node", "greedy", "optimal")
    return view.table(title, columns, rows, nodes=(1,), kinds=[row[2:] for row in rows])


def _without_evictions(comparison: Comparison, view: View) -> list[RenderableType]:
    """List the pods placed by preemption, with their outcome without evictions."""
    no_evictions = comparison.without_evictions
    pods = [pod for pod in no_evictions.pods if view.shows(pod.pod)] if no_evictions is not None else []
    rows = [(pod.pod, pod.optimal, _node_cell(pod.without_evictions)) for pod in pods]
    columns = ("pod", "optimal", "without evictions")
    return section("Pods placed by preemption", columns, rows, plural_noun="pods")


def _node_cell(node: str | None) -> str | Text:
    return node or Text("pending", style="red")


def _difference_text(pod: ComparedPod, awaiting: dict[str, int]) -> str:
    if pod.greedy is None:
        return "greedy waits for its victims" if pod.pod in awaiting else "runs only in the optimum"
    return "runs only with greedy" if pod.optimal is None else "different node"


# -- a third placement: an external scheduler's, or today's --


def given_label(comparison: Comparison) -> str:
    """Return the heading of a comparison's third placement: an external scheduler's, or today's."""
    return "today" if comparison.hindsight else "given"


def given_findings(comparison: Comparison) -> list[str]:
    """Describe the third placement, if there is one."""
    if comparison.hindsight is not None:
        return _hindsight(comparison.hindsight)
    if (given := comparison.given) is None:
        return []
    best = "the optimum" if comparison.optimal.status == "OPTIMAL" else "the best plan found"
    return [
        _compare_plans(given, comparison.optimal, best),
        _compare_plans(given, comparison.greedy, "greedy"),
    ]


def move_advice(comparison: Comparison, source: str = "INSTANCE") -> list[str]:
    """Return lines that suggest moving running pods, if no plan places any pending pod."""
    best = comparison.optimal
    if comparison.given or best.placed() or not best.unschedulable:
        return []
    return [
        "No pending pod is placed while the running pods stay where they are.",
        f"  to score today's placement: kubestow compare {source} --reschedule",
        f"  to admit pods by moving others: kubestow rebalance {source} --goal admit",
    ]


def _compare_plans(given: Plan, other: Plan, name: str) -> str:
    for given_tier, other_tier in zip(given.tiers, other.tiers, strict=True):
        if given_tier.value != other_tier.value:
            relation = "ahead of" if given.vector() < other.vector() else "behind"
            values = f"{given_tier.value} against {other_tier.value}"
            return f"The given plan is {relation} {name} in {given_tier.name}: {values}."
    return f"The given plan equals {name} in every tier."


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
