"""The terminal report of `kubestow rebalance`.

It shows the optimal moves next to those of a simple heuristic, the *baseline*. The *front* is the Pareto
front between the number of moves and what they gain. The objective is a list of *tiers* that are compared in
order; each has a value, and may have a bound on the best possible value.
"""

from collections import Counter
from collections.abc import Iterable, Sequence
from decimal import Decimal
from functools import partial

from rich.console import Group, RenderableType
from rich.text import Text

from ...models import tiers
from ...models.results.consolidation import Consolidation, ConsolidationPlan
from ...models.results.rebalance import FrontPoint, KeptNode, Protected, Rebalance, Rebalancing
from ..diagnosis.advice import CHECK
from ..diagnosis.pending import causes_section
from ..rounds.exposure import exposure_warnings
from ..terminal.assumptions import assumptions_section
from ..terminal.output import section
from ..terminal.text import LongText, count, listed, proven_text, unchecked_remark
from ..terminal.tiers import tiers_section
from ..terminal.view import EVERYTHING, View
from .execution import execution_lines

_GOALS = {
    "admit": "admit pending pods",
    "free-nodes": "empty nodes",
    "cheapest": "lower the price of the nodes in use",
    "pack": "use fewer nodes",
    "spread": "even out pod counts",
    "skew": "repair topology spread",
}


def rebalance_report(answer: Rebalance, view: View = EVERYTHING) -> RenderableType:
    """Return the report: the headline, tiers of both plans, the front, moves, bindings, freed nodes."""
    return Group(
        *_headline(answer),
        *exposure_warnings(answer.optimal.exposure, answer.omitted_steps),
        *view.filter_note,
        *_tiers(answer),
        *_front(answer),
        *move_sections(answer.optimal, view),
        *_freed(answer, view),
        *causes_section("Why pods stay pending", answer.pending_causes, view, commands=False),
        *causes_section("Why skew remains", answer.skew_causes, view, commands=False),
        *_unmovable(answer, view),
        *kept_section(answer.kept, after_plan=bool(answer.optimal.moves or answer.already_empty)),
        *protected_section(answer.protected),
        *assumptions_section(answer.assumptions),
        *execution_lines(answer),
    )


def protected_section(nodes: Iterable[Protected]) -> list[RenderableType]:
    """Return the table of protected nodes."""
    rows = [(each.node, each.reason, each.remedy) for each in nodes]
    return _with_any_remedies("Protected nodes", "reason", rows, "nodes")


def kept_section(nodes: Iterable[KeptNode], *, after_plan: bool = True) -> list[RenderableType]:
    """Return the table of the reasons why nodes stay in use; nodes with the same reason share a row.

    `after_plan` is whether the plan changes the cluster, so that the reasons are not about today's.
    """
    names: dict[tuple[str, str], list[str]] = {}
    for each in nodes:
        names.setdefault((each.reason, each.remedy), []).append(each.node)
    rows = [(LongText(", ".join(group)), *texts) for texts, group in names.items()]
    title = "Why nodes stay, after the plan" if after_plan else "Why nodes stay, as the cluster is now"
    return _with_any_remedies(title, "why", rows, "reasons")


def _with_any_remedies(
    title: str, heading: str, rows: Sequence[tuple[str, str, str]], plural_noun: str
) -> list[RenderableType]:
    """Return a table of nodes, reasons and remedies, without the last column if it is empty."""
    width = 3 if any(remedy for *_, remedy in rows) else 2
    columns = ("node", heading, CHECK)[:width]
    return section(title, columns, [row[:width] for row in rows], plural_noun=plural_noun)


def _headline(answer: Rebalance) -> list[RenderableType]:
    best = answer.optimal
    limit = "" if answer.max_moves is None else f", at most {count(answer.max_moves, 'move')}"
    batches = "1 batch" if best.batches == 1 else f"{best.batches} batches"
    effects = [count(len(best.moves), "move") + (f" in {batches}" if best.moves else "")]
    if answer.goal == "admit":
        effects.append(f"{count(len(best.bindings), 'pending pod')} placed")
    elif best.freed:
        effects.append(f"{count(len(best.freed), 'node')} emptied")
    elif not best.moves:
        effects.append("as no allowed move helps" if best.proven else "as none that helps was found")
    if answer.skew_causes:
        effects[-1] += "; some replicas remain unevenly spread"
    if empty := answer.already_empty:
        effects[-1] += f"; {count(len(empty), 'node')} empty already: {listed(empty, 3)}"
    proof = f"proven optimal{unchecked_remark(best.tiers)}" if best.proven else _unproven_text(answer)
    effort = f"{answer.stats.wall_seconds:.1f} s, replayed in {count(len(best.steps), 'step')}"
    return [
        Text.assemble((answer.instance, "bold"), f": moves to {_GOALS.get(answer.goal, answer.goal)}{limit}"),
        Text(", ".join(effects), style="bold green" if best.proven else "bold"),
        Text(f"{proof}, {effort}"),
    ]


def _unproven_text(answer: Rebalance) -> str:
    tier = next(tier for tier in answer.optimal.tiers if not tier.proven)
    value = _format_tier_value(answer, tier.name, tier.value)
    if tier.bound is None:
        return f"not proven: {tier.name} is {value}, with no bound yet"
    side = "at most" if tier.sense == "max" else "at least"
    return f"not proven: {tier.name} is {value}, {side} {_format_tier_value(answer, tier.name, tier.bound)}"


def _format_tier_value(answer: Rebalance, tier: str, value: float) -> str:
    """Format a tier's value or bound. Prices are stored as multiples of the answer's `price_unit`."""
    if tier == tiers.PRICE and answer.price_unit is not None:
        return str(Decimal(value) * Decimal(answer.price_unit))
    return str(value)


def _tiers(answer: Rebalance) -> list[RenderableType]:
    pairs = zip(answer.optimal.tiers, answer.heuristic.tiers, strict=True)
    shown = [tier for tier, other in pairs if tier.value or other.value or tier.bound or tier.sense == "max"]
    return tiers_section(shown, partial(_format_tier_value, answer), (answer.rule, answer.heuristic.tiers))


def _front(answer: Rebalance) -> list[RenderableType]:
    """Return the table of the Pareto front: the best tier values for each limit on the number of moves."""
    if not answer.front:
        return []
    names = [tier.name for tier in answer.front[0].tiers if _is_informative(answer.front, tier.name)]
    rows: list[tuple[str | Text, ...]] = [
        (str(point.max_moves), *_value_and_bound_cells(answer, point, names), _proof_cell(point))
        for point in answer.front
    ]
    columns = ["moves"]
    for name in names:
        columns += [name, "bound"]
    numeric_columns = range(len(columns))
    return section(
        "Gain for each number of moves",
        (*columns, ""),
        rows,
        right_aligned=numeric_columns,
        plural_noun="points",
    )


def _is_informative(front: tuple[FrontPoint, ...], name: str) -> bool:
    """Whether to show a tier: the first always, others if they are nonzero at some point."""
    values = {tier.value for point in front for tier in point.tiers if tier.name == name}
    return front[0].tiers[0].name == name or values != {0}


def _value_and_bound_cells(answer: Rebalance, point: FrontPoint, names: list[str]) -> list[str]:
    cells = []
    for tier in point.tiers:
        if tier.name in names:
            bound = "" if tier.bound is None else _format_tier_value(answer, tier.name, tier.bound)
            cells += [_format_tier_value(answer, tier.name, tier.value), bound]
    return cells


def _proof_cell(point: FrontPoint) -> Text:
    strengths = None, "solver only", "certified", "counted"
    weakest = min(point.tiers, key=lambda tier: (tier.checked is None, strengths.index(tier.proof)))
    return Text(proven_text(weakest), style="green") if point.proven else Text("")


def move_sections(plan: Rebalancing | ConsolidationPlan, view: View = EVERYTHING) -> list[RenderableType]:
    """Return the tables of a plan's moves and of the pending pods that it places."""
    moves = [(move.pod, move.source, move.target) for move in plan.moves]
    bindings = [(each.pod, each.node) for each in plan.bindings]
    return [
        *view.table("Moves", ("pod", "from", "to"), moves, "moves", nodes=(2,)),
        *view.table("Newly scheduled pods", ("pod", "node"), bindings, nodes=(1,)),
    ]


def _freed(answer: Rebalance, view: View) -> list[RenderableType]:
    freed = answer.optimal.freed if answer.goal in ("free-nodes", "cheapest") else ()
    lists = {"Emptied": freed, "Empty already": answer.already_empty}
    lines = [Text(f"{caption}: {view.listed(nodes)}") for caption, nodes in lists.items() if nodes]
    return [Text(""), *lines] if lines else []


def _unmovable(answer: Rebalance, view: View) -> list[RenderableType]:
    reasons = Counter(each.reason for each in answer.unmovable)
    if not view.wide:
        return [
            Text(f"{count(number, 'pod')} may not move{', each because' if number > 1 else ':'} {reason}")
            for reason, number in reasons.items()
        ]
    return unmovable_section(answer, view)


def unmovable_section(answer: Rebalance | Consolidation, view: View = EVERYTHING) -> list[RenderableType]:
    """Return the table of the pods that may not move."""
    rows = [(each.pod, each.node, each.reason) for each in answer.unmovable]
    return view.table("Unmovable pods", ("pod", "node", "reason"), rows, nodes=(1,))
