"""The `provision` command, which finds the cheapest nodes to add or, with `--consolidate`, to keep."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

import click

from .group import INTERRUPTED, exit_with
from .help import Command
from .inputs import input_options, operation, reject_repeated_stdin, search_options, several_instances
from .live import live_options
from .move_options import move_options, moves_of
from .options import FILE
from .printing import Printing, check_second_output, printing, save_changes

if TYPE_CHECKING:
    from ..api.advice import Advice
    from ..models.moves import MoveOptions
    from ..models.results.consolidation import Consolidation
    from ..models.results.provision import Provision


@click.command(
    cls=Command,
    epilog="""\b
Examples:
  kubestow provision provision-third-zone --node-groups three-sizes
  kubestow provision cluster.yaml --node-groups offers.yaml --max-price 0.5
  kubestow provision provision-third-zone --write-changes buy.yaml
  kubestow provision cluster.yaml --node-groups instance_types.json -o json
  kubestow provision provision-consolidate --consolidate --group-label pool
  kubestow provision --live --node-groups offers.yaml
""",
)
@several_instances
@click.option(
    "--node-groups",
    metavar="FILE",
    type=FILE,
    multiple=True,
    help="Node groups, a scenario with an autoscaler, Karpenter's catalogue, or bundled: three-sizes.  "
    "[default: more nodes like the cluster's]",
)
@click.option(
    "--max-price", metavar="P", help="Spend at most P, placing higher priorities first.  [default: no limit]"
)
@click.option("--write-changes", metavar="FILE", type=FILE, help="Write the purchase as a file for what-if.")
@click.option(
    "--consolidate",
    is_flag=True,
    help="Also remove nodes or replace them with cheaper ones (docs/provision.md).",
)
@click.option(
    "--group-label",
    metavar="KEY",
    default="",
    help="The label with the name of a node's group.  [default: the templates' labels]",
)
@move_options
@printing("wide", "name", "json", "yaml", names_help="the nodes that are bought")
@search_options
@live_options
@input_options
def provision(
    instances: tuple[str, ...],
    node_groups: tuple[str, ...],
    max_price: str | None,
    write_changes: str | None,
    consolidate: bool,
    group_label: str,
    printing: Printing,
    **cli_options: Any,
) -> None:
    """Find the cheapest new nodes for the pending pods.

    Shows the purchase, a lower bound on its price, and the Cluster Autoscaler's estimate. No running pod
    moves without --consolidate. See docs/provision.md.
    """
    from ..api import changes
    from ..instances.node_groups.file import load_catalogue

    reject_repeated_stdin((*instances, *node_groups))
    if write_changes is not None:
        check_second_output("--write-changes", write_changes, printing.output)
    if max_price is not None:
        _check_price(max_price)
    moves = _moves(cli_options, consolidate=consolidate)
    if consolidate and max_price is not None:
        raise click.UsageError("--max-price cannot be combined with --consolidate")
    catalogue = load_catalogue(node_groups) if node_groups else ()
    result: Advice[Provision] | Advice[Consolidation]
    with operation(instances, cli_options) as (cluster, search):
        if consolidate:
            result = changes.consolidate(cluster, catalogue, group_label=group_label, moves=moves, **search)
            new_nodes, scenario = result.answer.optimal.bought, result.answer.changes
        else:
            result = changes.provision(
                cluster, catalogue, max_price=max_price, group_label=group_label, **search
            )
            recommended = result.answer.unsteered or result.answer
            new_nodes, scenario = recommended.purchase.bought, recommended.changes
    if write_changes is not None:
        save_changes(write_changes, scenario, "nothing is bought")
    printing.show(result, cluster, (f"node/{node}" for group in new_nodes for node in group.nodes))
    if result.answer.interrupted:
        exit_with(
            INTERRUPTED, f"interrupted; this was the best {'answer' if consolidate else 'purchase'} so far"
        )


def _moves(cli_options: dict[str, Any], *, consolidate: bool) -> MoveOptions:
    """Return the move options, which require --consolidate."""
    from ..models.moves import MoveOptions

    moves = moves_of(cli_options)
    if not consolidate and moves != MoveOptions():
        raise click.UsageError("move options require --consolidate")
    return moves


def _check_price(text: str) -> None:
    from ..models.inputs.purchases import MAX_TOTAL_PRICE, in_millionths

    try:
        in_millionths(text, MAX_TOTAL_PRICE)
    except ValueError as error:
        raise click.UsageError(f"--max-price: {error}") from None
