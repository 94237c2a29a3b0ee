"""The `drain` command, which finds a safe order in which to empty nodes."""

from __future__ import annotations

from itertools import takewhile
from pathlib import Path
from typing import TYPE_CHECKING, Any

import click

from .group import INCOMPLETE, INTERRUPTED, exit_with
from .help import Command
from .inputs import (
    complete_node,
    effort_options,
    input_options,
    names_one_input,
    operation,
)
from .live import live_options
from .move_options import move_options, moves_of
from .plugin import is_kubectl_plugin
from .printing import Printing, parse_labels, pod_names, printing

if TYPE_CHECKING:
    from ..models.kubernetes.label_selectors import CompiledSelector


@click.command(
    cls=Command,
    epilog="""\b
Examples:
  kubestow drain drain-one-order east-1 west-1
  kubestow drain drain-one-order --all-nodes --rolling 2
  kubestow drain drain-budget -l pool=new -o json
  kubestow drain cluster.yaml a-1 --leave-unmovable --never-move app=db
  kubestow drain --live --all-nodes --max-unavailable 2 --leave-unmovable
""",
)
@click.argument("words", nargs=-1, metavar="[INSTANCE] [NODE]...", shell_complete=complete_node)
@click.option(
    "-l",
    "--selector",
    "--node-selector",
    "labels",
    metavar="LABELS",
    callback=parse_labels,
    help="Drain the nodes with these labels, such as pool=old.",
)
@click.option("--all-nodes", is_flag=True, help="Drain every node. Requires --rolling.")
@click.option(
    "--rolling",
    "--max-unavailable",
    "rolling",
    type=click.IntRange(min=1),
    metavar="K",
    help="Drain at most K nodes at a time, and uncordon each afterwards. A node that is cordoned now is "
    "skipped, unless it is named.  [default: drain all at once and leave them cordoned]",
)
@click.option(
    "--leave-unmovable",
    is_flag=True,
    help="Leave unmovable pods in place. By default they make the drain impossible.",
)
@move_options
@printing("wide", "name", "json", "yaml", names_help="the moved pods, in order")
@effort_options
@live_options
@input_options
def drain(
    words: tuple[str, ...],
    labels: CompiledSelector | None,
    all_nodes: bool,
    rolling: int | None,
    leave_unmovable: bool,
    printing: Printing,
    **cli_options: Any,
) -> None:
    """Find a safe drain order, or prove that none exists.

    Pods move in batches, so that every PodDisruptionBudget (PDB) holds and every pod runs again. The baseline
    drains nodes in name order and lets kube-scheduler place the replacements. If no order exists, the output
    names the blocking PDB or the missing capacity, and fixes that were tried on the whole drain. Exits with 1
    unless an order is found.
    """
    from ..api import changes

    # The arguments are the input's files, if any, followed by node names. The openb format has two files.
    is_openb = cli_options["input_format"] != "manifests"
    if cli_options["live"] or (is_kubectl_plugin() and not is_openb and not _is_instance(words[:1])):
        file_count = 0
    else:
        file_count = 2 if is_openb else 1 + len(list(takewhile(_is_path, words[1:])))
    instances, nodes = words[:file_count], words[file_count:]
    if not names_one_input(instances, cli_options):
        raise click.UsageError("expected one INSTANCE, and the nodes after it")
    if not (nodes or labels or all_nodes):
        raise click.UsageError("specify the nodes to drain: NODE..., --selector or --all-nodes")
    if all_nodes and not rolling:
        raise click.UsageError("--all-nodes requires --rolling K")
    with operation(instances, cli_options) as (cluster, search):
        result = changes.drain(
            cluster,
            nodes or None,
            selector="" if all_nodes else labels,  # the empty selector matches every node
            rolling=rolling,
            leave_unmovable=leave_unmovable,
            moves=moves_of(cli_options),
            **search,
        )
    answer = result.answer
    moved = [move.pod for stage in answer.stages for batch in stage.batches for move in batch.moves]
    printing.show(result, cluster, pod_names(moved))
    if answer.stats.interrupted:
        exit_with(INTERRUPTED, "interrupted; this was the best answer so far")
    if answer.verdict != "possible":
        click.get_current_context().exit(INCOMPLETE)


def _is_path(word: str) -> bool:
    """Whether an argument after the first is more input. A bare folder name could be that of a node."""
    return word == "-" or (Path(word).exists() if "/" in word else "." in word and Path(word).is_file())


def _is_instance(arguments: tuple[str, ...]) -> bool:
    """Whether the kubectl plugin's first argument is an INSTANCE rather than a node name."""
    from ..instances import catalogue

    return any(
        argument == "-" or argument in catalogue.names() or Path(argument).exists() for argument in arguments
    )
