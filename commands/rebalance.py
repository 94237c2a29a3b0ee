"""The `rebalance` command, which plans moves of running pods toward a goal."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, Final, Literal

import click

from .group import INTERRUPTED, exit_with
from .help import Command
from .inputs import effort_options, input_options, operation, prefer_option, several_instances
from .live import live_options
from .move_options import move_options, moves_of
from .printing import Printing, check_second_output, pod_names, printing

if TYPE_CHECKING:
    from ..models.results.rebalance import MoveGoal

_GOALS: Final = ("admit", "free-nodes", "cheapest", "spread", "pack", "skew")


@click.command(
    cls=Command,
    epilog="""\b
Examples:
  kubestow rebalance rebalance-gang --goal admit
  kubestow rebalance rebalance-half-used --goal free-nodes --frontier
  kubestow rebalance cluster.yaml --goal free-nodes --max-moves 20
  kubestow rebalance priced.yaml --goal cheapest --price example.com/price
  kubestow rebalance --live --goal skew --max-moves 10
""",
)
@several_instances
@click.option(
    "--goal",
    type=click.Choice(_GOALS),
    required=True,
    help="Admit pending pods, empty nodes, minimise cost, spread or pack pods, or repair spread skew.",
)
@click.option("--max-moves", type=click.IntRange(min=0), metavar="N", help="Move at most N pods.")
@click.option(
    "--least",
    type=click.Choice(["memory"]),
    help="Among plans with equally many moves, move the least memory.",
)
@click.option("--price", metavar="KEY", default="", help="The label or annotation with a node's price.")
@click.option("--frontier", is_flag=True, help="Also show the best result for each number of moves.")
@click.option("--plot", metavar="FILE", help="With --frontier: plot it as .svg, .png or .pdf.")
@move_options
@printing("wide", "name", "json", "yaml", names_help="the pods that move", pods=True)
@effort_options
@prefer_option
@live_options
@input_options
def rebalance(
    instances: tuple[str, ...],
    goal: MoveGoal,
    max_moves: int | None,
    least: Literal["memory"] | None,
    price: str,
    frontier: bool,
    plot: str | None,
    printing: Printing,
    **cli_options: Any,
) -> None:
    """Move running pods to admit others or free nodes.

    A move evicts a pod within its PodDisruptionBudget and binds its replacement elsewhere. Optimises the goal
    first and the number of moves second. See docs/rebalance.md.
    """
    from ..api import changes

    if plot is not None and not frontier:
        raise click.UsageError("--plot requires --frontier")
    if plot is not None:
        check_second_output("--plot", plot, printing.output)
    if goal == "cheapest" and not price:
        raise click.UsageError(
            "--goal cheapest needs --price KEY, the label or annotation with a node's price"
        )
    if price and goal not in ("free-nodes", "cheapest"):
        raise click.UsageError(
            f"--price requires --goal free-nodes or cheapest; --goal {goal} ignores prices"
        )
    with operation(instances, cli_options | {"price": price}) as (cluster, search):
        result = changes.rebalance(
            cluster,
            goal,
            max_moves=max_moves,
            least=least,
            frontier=frontier,
            price=price,
            moves=moves_of(cli_options),
            **search,
        )
    answer, view = result.answer, printing.view_of(cluster.snapshot)
    if plot is not None:
        from ..reports.plots.figures import draw_front

        draw_front(plot, answer)
    printing.show(result, cluster, pod_names(view.shown(move.pod for move in answer.optimal.moves)), view)
    if answer.stats.interrupted:
        exit_with(INTERRUPTED, "interrupted; this was the best answer so far")
