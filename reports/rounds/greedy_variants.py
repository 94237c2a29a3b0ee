"""Say in one line whether a setting or luck would let greedy match the optimal plan."""

from typing import Final

from ...models.plan import ComparedTier, Comparison, GreedyVariant
from ...models.tiers import tier_text
from ..terminal.text import count

_CHANGES: Final = {"ties": "other choices among equally good nodes", "order": "the pods in another order"}
_VARIED: Final = {"scoring": "scoring", "ties": "tie-breaks", "order": "pod order"}


def variant_line(
    comparison: Comparison, runs: tuple[GreedyVariant, ...], deciding: ComparedTier, *, only_caveats: bool
) -> str:
    """Judge greedy's other runs by the tiers down to the one in the headline.

    With `only_caveats`, the line is empty if they all stay behind.
    """
    if not runs:
        return "No time was left to try other scoring, tie-breaks or pod order."
    tiers = comparison.tiers[: comparison.tiers.index(deciding) + 1]

    def costs(values: dict[str, int], tiers: tuple[ComparedTier, ...] = tiers) -> list[int]:
        return [values.get(t.name, t.greedy) * (-1 if t.sense == "max" else 1) for t in tiers]

    optimal = costs({tier.name: tier.optimal for tier in tiers})
    runs = tuple(sorted(runs, key=lambda run: run.exceeds_limits))
    matching = [run for run in runs if costs(run.values) <= optimal]
    if setting := next((run for run in matching if run.change == "scoring"), None):
        extent = _extent(comparison, [setting], deciding)
        return f"With {_change(setting)}, it equals the optimal plan in {extent}{_excess([setting])}."
    if matching:
        changes = dict.fromkeys(run.change for run in matching)
        tried = count(sum(run.change in changes for run in runs), "run")
        causes = " or ".join(_CHANGES[change] for change in changes)
        extent = _extent(comparison, matching, deciding)
        share = f"{len(matching)} of {tried}"
        return f"In {share} with {causes}, it equals the optimal plan in {extent}{_excess(matching)}."
    if only_caveats:
        return ""
    best = min(runs, key=lambda run: costs(run.values))
    *others, last = dict.fromkeys(_VARIED[run.change] for run in runs)
    tried = f"{count(len(runs), 'run')} with other {', '.join(others)}{' or ' if others else ''}{last}"
    if costs(best.values) >= costs({}):
        is_better_below = any(
            costs(run.values, comparison.tiers) < costs({}, comparison.tiers) for run in runs
        )
        scope = f" in {tier_text(deciding.name)}" if is_better_below else ""
        return f"In {tried}, it does no better{scope}."
    reached = (
        f"{best.values.get(deciding.name, deciding.greedy)} against the optimal plan's {deciding.optimal}"
    )
    return f"In {tried}, it stays behind: at best {reached}, with {_change(best)}{_excess([best])}."


def _excess(runs: list[GreedyVariant]) -> str:
    return (
        ", but by evicting pods that the optimal plan must spare"
        if all(run.exceeds_limits for run in runs)
        else ""
    )


def _extent(comparison: Comparison, runs: list[GreedyVariant], deciding: ComparedTier) -> str:
    is_equal = all(run.values.get(tier.name) == tier.optimal for run in runs for tier in comparison.tiers)
    return "every objective" if is_equal else tier_text(deciding.name)


def _change(run: GreedyVariant) -> str:
    if run.change != "scoring":
        return _CHANGES[run.change]
    resources = "" if run.resources == ("cpu", "memory") else f" over {', '.join(run.resources)}"
    return f"NodeResourcesFit's scoringStrategy {run.strategy}{resources}"
