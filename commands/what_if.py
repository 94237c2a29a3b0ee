"""The `what-if` command, which compares scheduling before and after a change."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, Final

import click

from .group import INTERRUPTED, exit_with
from .help import Command
from .inputs import input_options, operation, reject_repeated_stdin, search_options, several_instances
from .live import live_options
from .options import FILE, options
from .printing import Printing, pod_names, printing, save_changes
from .stderr import log_solved

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from ..models.inputs.changes import ChangeSet

_FILE_OPTIONS: Final = ("scenario", "node_groups", "profile")
_CHANGE_FLAGS: Final = (
    "add-nodes",
    "remove",
    "cordon",
    "uncordon",
    "delete",
    "zone-down",
    "outage",
    "scale",
    "set",
)


def _repeated(name: str, metavar: str, help_text: str, kind: click.Path | None = None) -> Any:
    return click.option(f"--{name}", metavar=metavar, multiple=True, type=kind, help=help_text)


change_options = options(
    _repeated("add-nodes", "GROUP=N", "Add nodes from a node group, or copies of a node with like:NODE=N."),
    _repeated(
        "node-groups",
        "FILE",
        "Node groups, as in docs/provision.md.",
        FILE,
    ),
    _repeated("remove", "NODE", "Remove a node; controllers recreate its pods."),
    _repeated("cordon", "NODE", "Cordon a node."),
    _repeated("uncordon", "NODE", "Uncordon a node."),
    _repeated("delete", "POD", "Delete a pod immediately; its controller recreates it."),
    _repeated("zone-down", "ZONE", "Remove all nodes of a zone, or those with LABEL=VALUE."),
    _repeated("outage", "ZONE", "Like --zone-down, but the nodes stay, unreachable and tainted."),
    _repeated("scale", "KIND/NAME=N", "Scale a workload: deploy/web=20, sts/shop/db=5."),
    _repeated("set", "KIND/NAME:PATH=VALUE", "Set a field: pod/shop/web-0:spec.priority=9. null removes it."),
    _repeated("profile", "FILE", "Use this KubeSchedulerConfiguration.", FILE),
    _repeated("scenario", "FILE", "Read a separate scenario from this file.", FILE),
)


@click.command(
    cls=Command,
    name="what-if",
    epilog="""\b
Examples:
  kubestow what-if zone-spread-dead-end --zone-down a
  kubestow what-if zone-spread-dead-end --add-nodes like:c-1=1 --cordon b-1
  kubestow what-if what-if-web --scale deploy/web=5
  kubestow what-if what-if-web --set pod/shop/report:spec.priority=200
  kubestow what-if what-if-web --add-nodes like:b-1=1 --save spare.yaml
  kubestow what-if what-if-web --scenario spare.yaml --remove b-1 -o json
""",
)
@several_instances
@change_options
@click.option(
    "--save", metavar="FILE", type=FILE, help="Save the changes given as options to a scenario file."
)
@printing("wide", "name", "json", "yaml", names_help="the affected pods", pods=True)
@search_options
@live_options
@input_options
def what_if(instances: tuple[str, ...], save: str | None, printing: Printing, **cli_options: Any) -> None:
    """Compare scheduling before and after a change.

    Solves both rounds with both schedulers, and lists the affected pods. The change options form one
    scenario, and each --scenario file forms another. See docs/what-if.md.
    """
    from ..api import changes
    from ..reports.rounds.what_if import affected_pods

    files = (path for name in _FILE_OPTIONS for path in cli_options[name])
    reject_repeated_stdin((*instances, *files))
    change_sets = _change_sets(cli_options, save)
    with operation(instances, cli_options) as (cluster, search):
        if save is not None:
            save_changes(save, change_sets[-1].document())
        result = changes.what_if(cluster, *change_sets, **search)
    answer = result.answer
    for solved in (answer.before, *(scenario.after for scenario in answer.scenarios)):
        log_solved(solved.optimal)
    # Rows may name pods and nodes of any scenario. Later entries win, so the unchanged cluster's are shown.
    states = [*reversed(result.snapshots), cluster.snapshot]
    view = printing.view(
        cluster.name,
        (pod for each in states for pod in each.pods),
        (node for each in states for node in each.nodes),
    )
    names = view.shown(pod.pod for scenario in answer.scenarios for pod in affected_pods(scenario))
    printing.show(result, cluster, pod_names(names), view)
    if answer.interrupted:
        exit_with(INTERRUPTED, "interrupted; these are the rounds that were solved")


def _change_sets(cli_options: dict[str, Any], save: str | None) -> list[ChangeSet]:
    """Read the scenarios, those of files first, then the one that the options describe."""
    from ..instances.what_if.file import load_changes
    from ..instances.what_if.options import changes_of

    given: Mapping[str, Sequence[str]] = {
        name: cli_options.pop(name.replace("-", "_")) for name in (*_CHANGE_FLAGS, "node-groups", "profile")
    }
    files: Sequence[str] = cli_options.pop("scenario")
    scenarios = [load_changes(path) for path in files]
    from_options = changes_of(given)
    if from_options is not None:
        scenarios.append(from_options)
    elif save is not None:
        raise click.UsageError("--save requires a change option, such as --cordon NODE")
    if not scenarios:
        raise click.UsageError("specify a change, such as --cordon NODE, or --scenario FILE")
    return scenarios
