"""The `suggest` command, which ranks the changes that let a pending pod run."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

import click

from .group import INTERRUPTED, exit_with
from .help import Command
from .inputs import (
    complete_pending_pod,
    input_options,
    names_one_input,
    operation,
    reject_repeated_stdin,
    search_options,
)
from .live import live_options
from .options import FILE
from .printing import Printing, check_second_output, printing, save_changes

if TYPE_CHECKING:
    from collections.abc import Iterator

    from ..models.results.suggest import SuggestDocument, Suggestion


@click.command(
    cls=Command,
    epilog="""\b
Examples:
  kubestow suggest why-four-wait render
  kubestow suggest why-four-wait train --alternatives 5
  kubestow suggest why-four-wait --all-pending -o json
  kubestow suggest guard-service promo-0 --others-may-wait
  kubestow suggest suggest-cordon web-1 --save least.yaml
  kubestow suggest cluster.yaml shop/web-5 --costs costs.yaml
  kubestow suggest cluster.yaml shop/web-5 --node-groups groups.yaml
  kubestow suggest --live shop/web-5
""",
)
@click.argument("words", nargs=-1, metavar="INSTANCE [POD|GROUP]", shell_complete=complete_pending_pod)
@click.option(
    "--all-pending", is_flag=True, help="Answer for each class of pods that the best plan leaves unscheduled."
)
@click.option(
    "--alternatives",
    type=click.IntRange(min=1),
    default=3,
    show_default=True,
    metavar="N",
    help="Show at most N suggestions, which differ in their kinds of steps.",
)
@click.option(
    "--others-may-wait",
    is_flag=True,
    help="Allow other pods to be evicted or left unscheduled.",
)
@click.option("--costs", metavar="FILE", type=FILE, help="Costs and limits of steps (docs/explain.md).")
@click.option(
    "--node-groups",
    metavar="FILE",
    type=FILE,
    multiple=True,
    help="Node groups, as in docs/provision.md; otherwise copies of nodes of the input can be added.",
)
@click.option("--save", metavar="FILE", type=FILE, help="Write the first suggestion for what-if --scenario.")
@printing(
    *("wide", "name", "json", "yaml"),
    names_help="the objects that the first suggestions change",
    namespace_help="The namespace of POD or GROUP.",
)
@search_options
@live_options
@input_options
def suggest(
    words: tuple[str, ...],
    all_pending: bool,
    alternatives: int,
    others_may_wait: bool,
    costs: str | None,
    node_groups: tuple[str, ...],
    save: str | None,
    printing: Printing,
    **cli_options: Any,
) -> None:
    """Find and rank the changes that let a pending pod run.

    Combines steps such as tolerating a taint, lowering a request or adding a node, so that an optimal plan
    places the pod or pod group and no other pod is worse off. Each suggestion is solved, replayed and printed
    as kubectl commands. Changes that drop a rule come last.
    """
    from ..api import changes, rounds
    from ..instances.inputs.step_costs import load_costs
    from ..instances.node_groups.templates import load_templates

    instances, name = _split(words, all_pending, cli_options)
    if save is not None:
        check_second_output("--save", save, printing.output)
    reject_repeated_stdin((*instances, *node_groups, *([] if costs is None else [costs])))
    step_costs = None if costs is None else load_costs(costs)
    templates = [item for path in node_groups for item in load_templates(path)]
    with operation(instances, cli_options) as (cluster, search):
        if name is not None and printing.namespace:
            name = rounds.pod_key(cluster, name, printing.namespace)
        result = changes.suggest(
            cluster,
            name,
            alternatives=alternatives,
            others_may_wait=others_may_wait,
            costs=step_costs,
            node_groups=templates,
            **search,
        )
    document = result.answer
    if save is not None:
        first = next((each.suggestions[0].changes for each in document.answers if each.suggestions), None)
        save_changes(save, first, "there is no suggestion")
    printing.show(result, cluster, _changed_objects(document))
    if document.interrupted:
        exit_with(INTERRUPTED, "interrupted; showing the results so far")


def _split(
    arguments: tuple[str, ...], all_pending: bool, cli_options: dict[str, Any]
) -> tuple[tuple[str, ...], str | None]:
    """Split the arguments into the input and the pod, which is absent with --all-pending."""
    if all_pending or not arguments:
        instances, name = arguments, None
    else:
        instances, name = arguments[:-1], arguments[-1]
    has_subject = all_pending or name is not None
    if not names_one_input(instances, cli_options) or not has_subject:
        raise click.UsageError("expected one INSTANCE, and one POD or GROUP or --all-pending")
    return instances, name


def _changed_objects(document: SuggestDocument) -> list[str]:
    """Return the objects whose fields the first suggestion of each answer changes, as kubectl names them."""
    first = [answer.suggestions[0] for answer in document.answers if answer.suggestions]
    return list(dict.fromkeys(name for suggestion in first for name in _object_names(suggestion)))


def _object_names(suggestion: Suggestion) -> Iterator[str]:
    """Yield `kind/key` for the objects that a suggestion changes.

    `step.object` is a text for people, in one of three forms:

    - "Node n-1" is one object.
    - "Pod shop/a, shop/b" is a list, which may be shortened. The suggestion's patches name every pod.
    - "node group large" is no Kubernetes object, and is skipped.
    """
    for step in suggestion.steps:
        kind, _, key = step.object.partition(" ")
        is_one_object = " " not in key
        if is_one_object:
            yield f"{kind.lower()}/{key}"
        elif kind == "Pod":
            yield from _patched_pods(suggestion)


def _patched_pods(suggestion: Suggestion) -> Iterator[str]:
    """Yield `pod/key` for each pod that any step patches; the changes do not record their step."""
    for change in suggestion.changes["changes"]:
        kind, _, key = change.get("patch", "").partition("/")
        if kind == "Pod":
            yield f"pod/{key}"
