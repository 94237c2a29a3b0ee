"""Draw the figures of rounds, rebalances, studies and simulations with matplotlib.

Values come from the documents and replayed states, without smoothing.
"""

from __future__ import annotations

import textwrap
from typing import TYPE_CHECKING, Any, Final

from ...models.errors import KubestowError
from ...models.tiers import base_name
from ..html.answers import search_progress, tier_rows
from ..html.cluster import BEFORE, resources_shown, states_of
from ..html.reading import Rounds, Simulated
from ..html.timeline import SERIES, Timeline
from .images import add_legend, new_figure, save, with_extensions
from .study_styles import include_zero, scheduler_legend, scheduler_styles, tier_label

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping, Sequence

    from matplotlib.figure import Figure
    from matplotlib.ticker import Locator

    from ...models.results.rebalance import Rebalance
    from ...models.results.study import Study
    from ...outcomes.outcome import SolvedRound
    from ..html.reading import Document

UTILISATION: Final = "utilisation"
TIERS: Final = "tiers"
TIMELINE: Final = "timeline"
PROGRESS: Final = "progress"

# Each completes the message "--figure NAME: ...".
_WHY_UNAVAILABLE: Final = {
    UTILISATION: "needs a plan and its --instance",
    TIERS: "is not of a simulation, unless it has custom tiers",
    TIMELINE: "needs a simulation and its --log",
    PROGRESS: "needs a plan with recorded search progress (stats.progress)",
}
_COLOURS: Final = {BEFORE: "#8a97a8", "optimal": "#0a7f7a", "greedy": "#b8561c"}
_MAX_PANELS: Final = 4
_LABEL_WIDTH: Final = 42  # characters; longer labels would leave no space for the bars


def draw(
    path: str,
    document: Document,
    figure: str | None,
    solved: Mapping[str, SolvedRound] | None,
    timelines: Mapping[str, Timeline] | None,
) -> None:
    """Draw one figure of a document into a file.

    Parameters
    ----------
    path : str
        The extension selects the format.
    document : Rounds, Study or Simulated
    figure : str or None
        `utilisation`, `tiers`, `progress` or `timeline`; None selects the document's default.
    solved, timelines : mapping or None
        The data for `utilisation` and `timeline`.

    Raises
    ------
    KubestowError
        If the extension is unsupported, or the document lacks the figure's data.
    """
    save(path, lambda: with_extensions(_figure(document, figure, solved, timelines), document.extensions))


def draw_front(path: str, answer: Rebalance) -> None:
    """Plot the first tier's value and bound for each number of moves to a file.

    Raises
    ------
    KubestowError
        If the extension is unsupported.
    """
    save(path, lambda: front(answer))


def _figure(
    document: Document,
    figure: str | None,
    solved: Mapping[str, SolvedRound] | None,
    timelines: Mapping[str, Timeline] | None,
) -> Figure:
    available: dict[str, Callable[[], Figure]] = {}
    if isinstance(document, Rounds):
        if solved is not None:
            available[UTILISATION] = lambda: utilisation(solved)
        available[TIERS] = lambda: tiers(document)
        if rows := search_progress(document.plans):
            available[PROGRESS] = lambda: progress(rows)
    elif isinstance(document, Simulated):
        if timelines is not None:
            available[TIMELINE] = lambda: timeline(timelines)
        if any(run.tiers for run in document.runs.values()):
            available[TIERS] = lambda: tiers_over_time(document.model_dump()["runs"])
    else:  # a `Study`, for which `--figure tiers` shows the gaps to the bounds
        available[TIERS] = lambda: gaps(document)
    default = next(iter(available), TIMELINE)  # a simulation may have none
    name = figure or default
    if name not in available:
        raise KubestowError(f"--figure {name}: {_WHY_UNAVAILABLE[name]}")
    return available[name]()


def utilisation(solved: Mapping[str, SolvedRound]) -> Figure:
    """Plot node utilisation in descending order: a panel per resource, a line per plan."""
    cluster = next(iter(solved.values())).cluster
    states = states_of(solved)
    resources = resources_shown(cluster)[:_MAX_PANELS]
    if not resources:
        raise KubestowError(f"--figure {UTILISATION}: needs a node with resources; try --figure {TIERS}")
    figure = new_figure(width=3.6 * len(resources), height=3.2)
    for position, r in enumerate(resources, start=1):
        axes = figure.add_subplot(1, len(resources), position)
        has_resource = cluster.allocatable[r] > 0
        for name, state in states.items():
            shares = state.requested[r][has_resource] / cluster.allocatable[r][has_resource]
            fullest_first = sorted(shares.tolist(), reverse=True)
            axes.stairs(fullest_first, color=_COLOURS.get(name), label=name, linewidth=1.5, baseline=None)
        axes.set_title(cluster.resources[r])
        axes.set_xlabel("nodes, fullest first")
        axes.set_ylabel("requested / allocatable")
        axes.set_ylim(0, 1.05)
        axes.xaxis.set_major_locator(_integer_ticks())
    figure.axes[0].legend(frameon=False)
    return figure


def tiers(rounds: Rounds) -> Figure:
    """Plot each nonzero tier: a bar per plan, and the bound if there is one.

    Each kind of tier has a panel, because their units differ.
    """
    by_kind: dict[str, list[Mapping[str, Any]]] = {}
    for row in tier_rows(rounds):
        if any(row["values"].values()):
            by_kind.setdefault(base_name(row["name"]), []).append(row)
    panels = list(by_kind.values()) or [[]]
    sizes = [max(1, len(rows)) for rows in panels]
    figure = new_figure(width=6.5, height=0.7 + 0.3 * len(panels) + 0.45 * sum(sizes))
    grid = figure.add_gridspec(len(panels), height_ratios=sizes)
    height = 0.8 / len(rounds.plans)
    handles: dict[str, Any] = {}
    for panel, rows in enumerate(panels):
        axes = figure.add_subplot(grid[panel])
        for number, name in enumerate(rounds.plans):
            shift = (number - (len(rounds.plans) - 1) / 2) * height  # centres the bars on the tier's tick
            offsets = [position + shift for position in range(len(rows))]
            values = [row["values"][name] for row in rows]
            handles[name] = axes.barh(offsets, values, height, color=_COLOURS.get(name))
        if bounds := {k: row["bound"] for k, row in enumerate(rows) if row["bound"] is not None}:
            handles["bound"] = axes.scatter([*bounds.values()], [*bounds], marker="|", s=260, color="black")
        axes.set_yticks(range(len(rows)), [row["name"] for row in rows])
        axes.invert_yaxis()
        axes.xaxis.set_major_locator(_integer_ticks())
    add_legend(figure, handles)
    return figure


def progress(rows: Sequence[Mapping[str, Any]]) -> Figure:
    """Draw the best plan's value and the bound over the seconds of a search: a panel for each tier.

    Parameters
    ----------
    rows : sequence of mapping
        The result of `search_progress`.
    """
    figure = new_figure(width=6.5, height=2.0 * len(rows))
    for position, row in enumerate(rows, start=1):
        axes = figure.add_subplot(len(rows), 1, position)
        for name, label, style, colour in (
            ("values", "best plan", "-", _COLOURS["optimal"]),
            ("bounds", "bound", "--", "black"),
        ):
            points = [(s, v) for s, v in zip(row["seconds"], row[name], strict=True) if v is not None]
            if points:
                axes.step(*zip(*points, strict=True), style, where="post", color=colour, label=label)
        axes.set_title(row["tier"], fontsize=9)
        axes.yaxis.set_major_locator(_integer_ticks())
    figure.axes[0].legend(frameon=False)
    figure.axes[-1].set_xlabel("seconds")
    return figure


def gaps(study: Study) -> Figure:
    """Plot each scheduler's gap to the bound, or else to the best value, in the first tier that differs.

    Each tier has a panel, because their units differ.
    """
    panels: dict[str, list[tuple[str, int, dict[str, int]]]] = {}
    for item in study.instances:
        for tier in item.tiers:
            values = {"optimal": tier.optimal, "greedy": tier.greedy, **tier.own_values}
            if len(set(values.values())) > 1:
                best = tier.optimal if tier.bound is None else tier.bound
                panels.setdefault(tier.name, []).append((item.instance, best, values))
                break
    names = ["optimal", "greedy", *study.own_schedulers]
    heights = [0.6 + 0.12 * len(names) * len(rows) for rows in panels.values()]
    figure = new_figure(width=6.5, height=min(100.0, 0.8 + sum(heights)))
    if not panels:
        axes = figure.add_subplot()
        axes.set_title("The schedulers agree on every instance")
        axes.set_axis_off()
        return figure
    styles, height = scheduler_styles(names), 0.8 / len(names)
    grid = figure.add_gridspec(len(panels), height_ratios=[len(rows) for rows in panels.values()])
    handles: dict[str, Any] = {}
    for position, (tier_name, rows) in enumerate(panels.items()):
        axes = figure.add_subplot(grid[position])
        for number, name in enumerate(names):
            sizes = [abs(best - values[name]) if name in values else None for _, best, values in rows]
            offsets = [k + (number - (len(names) - 1) / 2) * height for k in range(len(rows))]
            bars = axes.barh(offsets, [size or 0 for size in sizes], height, color=styles[name]["color"])
            axes.bar_label(bars, ["failed" if s is None else str(s) for s in sizes], padding=2, fontsize=7)
            handles[name] = bars
        labels = [textwrap.fill(instance, _LABEL_WIDTH) for instance, _, _ in rows]
        axes.set_yticks(range(len(rows)), labels, fontsize=8)
        axes.invert_yaxis()
        axes.margins(x=0.1)
        axes.xaxis.set_major_locator(_integer_ticks())
        axes.set_xlabel(textwrap.fill(f"gap to the bound in {tier_label(tier_name)}", _LABEL_WIDTH))
    add_legend(figure, handles)
    return figure


def timeline(timelines: Mapping[str, Timeline]) -> Figure:
    """Plot each nonzero counter over virtual time."""
    shown = [name for name in SERIES if any(any(line.series[name]) for line in timelines.values())]
    figure = new_figure(width=6.5, height=1.7 * max(1, len(shown)))
    for position, name in enumerate(shown, start=1):
        axes = figure.add_subplot(len(shown), 1, position)
        for run, line in timelines.items():
            axes.step(line.seconds, line.series[name], where="post", color=_COLOURS.get(run), label=run)
        axes.set_ylabel(name, fontsize=8)
        axes.set_ylim(bottom=0)
        axes.yaxis.set_major_locator(_integer_ticks())
    if shown:
        figure.axes[0].legend(frameon=False)
        figure.axes[-1].set_xlabel("seconds")
    return figure


def tiers_over_time(runs: Mapping[str, Mapping[str, Any]]) -> Figure:
    """Plot the samples of each of a simulation's custom tiers, in a panel of its own."""
    names = list(next(iter(runs.values())).get("tiers") or ())
    if not names:
        raise KubestowError("the simulation has no custom tier to plot; register one with ks.tier")
    figure = new_figure(width=6.5, height=0.9 + 1.9 * len(names))
    styles = scheduler_styles(runs)
    for style in styles.values():
        style["marker"] = ""
    for position, name in enumerate(names, start=1):
        axes = figure.add_subplot(len(names), 1, position)
        for scheduler, run in runs.items():
            axes.plot(run["tiers"][name]["seconds"], run["tiers"][name]["values"], **styles[scheduler])
        axes.set_ylabel(name)
        axes.set_xlim(left=0)
        include_zero(axes)
        axes.yaxis.set_major_locator(_integer_ticks())
    figure.axes[-1].set_xlabel("simulated time (seconds)")
    scheduler_legend(figure, styles)
    return figure


def front(answer: Rebalance) -> Figure:
    """Draw the best value of the first tier for each number of moves, with its bound."""
    points = answer.front or ()
    figure = new_figure(width=6.5, height=3.6)
    axes = figure.add_subplot()
    moves = [point.max_moves for point in points]
    values = [point.tiers[0].value for point in points]
    axes.step(moves, values, where="post", marker="o", color=_COLOURS["optimal"], label="optimal")
    all_bounds = [(point.max_moves, point.tiers[0].bound) for point in points]
    bounds = [(limit, bound) for limit, bound in all_bounds if bound is not None]
    if bounds:
        limits, bound_values = zip(*bounds, strict=True)
        axes.scatter(limits, bound_values, marker="_", s=160, color="black", label="bound")
    axes.set_xlabel("move limit")
    axes.set_ylabel(points[0].tiers[0].name if points else "")
    axes.xaxis.set_major_locator(_integer_ticks())
    axes.yaxis.set_major_locator(_integer_ticks())
    axes.legend(frameon=False)
    return figure


def _integer_ticks() -> Locator:
    from matplotlib.ticker import MaxNLocator

    return MaxNLocator(integer=True)
