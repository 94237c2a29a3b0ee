"""Output options, and the code that writes results.

The decorator `printing` adds options such as `-o` to a command, and passes it their values as a `Printing`.
That writes a result as a *report* (tables for people), a *document* (JSON or YAML) or a list of names.

A `View` holds the filters and wide columns, which apply to reports and names. Documents are always complete.
"""

from __future__ import annotations

import shlex
import sys
from collections.abc import Mapping
from dataclasses import replace
from functools import partial, wraps
from typing import TYPE_CHECKING, Any, Final

import click

from ..models.lazy_dataclass import dataclass
from ..runtime.held_interrupts import holding_interrupts
from ..runtime.memory import bulk_allocation
from .help import RAW_ARGUMENTS_KEY, shared_option
from .inputs import write_notes
from .options import options
from .plugin import is_kubectl_plugin
from .stderr import flush_notes, is_verbose, note, status, take_recent_lines, verbosity_options

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Sequence

    from rich.console import RenderableType

    from ..api.clusters import Cluster
    from ..api.results import Result
    from ..models.kubernetes.label_selectors import CompiledSelector
    from ..models.kubernetes.node import Node
    from ..models.kubernetes.pod import Pod
    from ..models.plan_model import DocumentModel
    from ..models.snapshot import Snapshot
    from ..reports.terminal.view import View


_DOCUMENTS: Final = ("json", "yaml")
_FORMAT_HELP: Final = {
    "wide": "all rows and more columns",
    "csv": "one long table",
    "script": "a shell script for kubectl",
}

_INPUT_OPTIONS: Final = frozenset(
    {"live", "context", "kubeconfig", "kinds", "now", "expand", "ignore_quotas", "feature_gates"}
    | {"kube_version", "scheduler_profiles", "input_format", "format_options", "assume_harmless"}
)
"""The options that change how the input is read, which a suggested next command must repeat."""


@dataclass(frozen=True, kw_only=True)
class Printing:
    """The output settings of a command.

    Attributes
    ----------
    output : str
        table, wide, name, or the format of a document.
    every_row : bool
        Whether to show every row and list item.
    headers : bool
        Whether tables have titles and headings.
    namespace : str or None
        Show only pods of this namespace.
    selector : CompiledSelector or None
        Show only pods that match.
    """

    output: str
    every_row: bool = False
    headers: bool = True
    namespace: str | None = None
    selector: CompiledSelector | None = None

    @property
    def show_all(self) -> bool:
        """Whether nothing is grouped or cut."""
        return self.every_row or self.output == "wide"

    def view(self, name: str, pods: Iterable[Pod], nodes: Iterable[Node] = ()) -> View:
        """Return the row filter and extra columns for these pods and nodes."""
        from ..reports.terminal.view import View

        view = View(
            pods={pod.key: pod for pod in pods},
            nodes={node.name: node for node in nodes},
            namespace=self.namespace,
            selector=self.selector,
            wide=self.output == "wide",
            show_all=self.show_all,
        )
        if view.filter and self.output not in _DOCUMENTS and not any(map(view.shows, view.pods)):
            note(f"{name}: there are no pods {view.filter}")
        return view

    def view_of(self, snapshot: Snapshot, instances: Sequence[str] = ()) -> View:
        """Return the view of a snapshot; `instances` are the arguments that named it."""
        gates = snapshot.feature_gates.known_to(snapshot.kube_version)
        return replace(
            self.view(snapshot.name, snapshot.pods, snapshot.nodes),
            gates=gates,
            source=input_arguments(instances),
        )

    def show(
        self,
        result: Result,
        cluster: Cluster,
        names: Iterable[str] = (),
        view: View | None = None,
        *,
        reported: str = "",
        **layout: bool,
    ) -> None:
        """Write a result to stdout, and its notes to stderr unless loading already reported them.

        Notes that contain the text `reported` only repeat the report, and are omitted beside it. One Ctrl-C
        waits until the result is written, since a user who meant to end the search would otherwise lose it.
        """
        notes = [line for line in result.notes if line not in cluster.notes]
        if reported and self.output in ("table", "wide") and not is_verbose():
            notes = [line for line in notes if reported not in line]
        report: Callable[..., RenderableType] = result.report
        with holding_interrupts():
            write_notes(cluster.name, notes, waits=True)
            with bulk_allocation():
                document = result.dump() if self.output in _DOCUMENTS else {}
            self.emit(document, report if view is None else partial(report, view), lambda: names, **layout)

    def emit_result(self, result: DocumentModel, report: RenderableType, names: Iterable[str] = ()) -> None:
        """Write a document, its report with its conditions, or some names."""
        from ..reports.rounds.conditions import with_conditions

        self.emit(
            result.model_dump(by_alias=True),
            lambda: with_conditions(report, result.conditions, result.extensions),
            lambda: names,
        )

    def emit(
        self,
        document: Mapping[str, Any] | Sequence[Any],
        report: Callable[[], RenderableType],
        make_names: Callable[[], Iterable[str]] = tuple,
        *,
        compact: bool = False,
        several: bool = False,
    ) -> None:
        """Write a result to stdout as a document, a report or names.

        Parameters
        ----------
        document : mapping or sequence
            A JSON value.
        report : callable
            Makes the report.
        make_names : callable
            Makes the names, one for each line.
        compact : bool
            Whether JSON is one line.
        several : bool
            Whether more answers follow.
        """
        if self.output == "name" or self.output in _DOCUMENTS:
            flush_notes()
        if self.output == "name":
            from ..reports.terminal.text import escape_unprintable

            click.echo("".join(f"{escape_unprintable(name)}\n" for name in make_names()), nl=False)
        elif self.output in _DOCUMENTS:
            from ..models.plan_model import versioned
            from ..reports.files.document import as_json, as_yaml

            document = (
                versioned(document) if isinstance(document, Mapping) else list(map(versioned, document))
            )
            text = as_json(document, compact=compact) if self.output == "json" else as_yaml(document)
            click.echo(text, nl=False)
        else:
            from ..reports.terminal.output import is_crowded, show
            from ..reports.terminal.page import Layout

            content, layout = report(), partial(Layout, self.show_all, self.headers)
            shares_screen = sys.stdout.isatty() and sys.stderr.isatty()
            flush_notes(lambda notes: shares_screen and is_crowded(content, sys.stdout, layout(notes)))
            show(content, sys.stdout, layout(take_recent_lines()))
            if several:
                click.echo()


def check_second_output(option: str, path: str, output: str) -> None:
    """Check that an additional output file is writable before solving.

    Raises
    ------
    KubestowError
        If the file cannot be written.
    UsageError
        If it is standard output, which already receives a document or names.
    """
    from ..runtime.output_file import STANDARD_OUTPUT, require_writable

    if path == STANDARD_OUTPUT and output not in ("table", "wide"):
        raise click.UsageError(f"{option} - and -o {output} cannot both write to standard output")
    require_writable(path)


def save_changes(path: str, changes: Mapping[str, Any] | None, reason: str = "") -> None:
    """Write a file for `what-if --scenario`, or say why there are no changes to write."""
    from ..models.plan_model import versioned
    from ..reports.files.document import as_yaml
    from ..runtime.output_file import output_file

    if changes is None:
        status(f"{path} was not written: {reason}")
        return
    with output_file(path) as file:
        file.write(as_yaml(versioned(changes)))


def pod_names(keys: Iterable[str]) -> list[str]:
    """Format pod keys as `pod/NAME`, like kubectl's `-o name`."""
    return [f"pod/{key.partition('/')[2]}" for key in dict.fromkeys(keys)]


def printing[F: Callable[..., Any]](
    *formats: str, names_help: str = "", pods: bool = False, namespace_help: str = ""
) -> Callable[[F], Callable[..., Any]]:
    """Return a decorator that adds the output options and passes them as `printing`.

    Parameters
    ----------
    formats : str
        The choices of `-o` besides `table`.
    names_help : str
        A description of the objects that `-o name` lists.
    pods : bool
        Whether rows are pods, which `-n` and `-l` filter.
    namespace_help : str
        The help of `-n` if rows are not pods. Empty omits the option.
    """

    def decorate(function: F) -> Callable[..., Any]:
        @wraps(function)
        def run(
            *arguments: Any,
            output: str,
            every_row: bool,
            no_headers: bool,
            all_namespaces: bool = False,
            namespace: str | None = None,
            selector: CompiledSelector | None = None,
            **cli_options: Any,
        ) -> Any:
            settings = Printing(
                output=output,
                every_row=every_row,
                headers=not no_headers,
                namespace=None if all_namespaces else namespace,
                selector=selector,
            )
            if pods and output in _DOCUMENTS and (settings.namespace or settings.selector):
                note(
                    f"-o {output} includes all pods; --namespace and --selector apply only to tables and "
                    "names"
                )
            return function(*arguments, printing=settings, **cli_options)

        decorators = [_output_option(("table", *formats), names_help), *_TABLE_OPTIONS]
        if pods:
            decorators += _POD_OPTIONS
        elif namespace_help:
            decorators.append(_namespace_option(namespace_help))
        return options(*decorators, verbosity_options)(run)

    return decorate


def parse_labels(ctx: click.Context, param: click.Parameter, value: str | None) -> CompiledSelector | None:
    """Read ``-l``: a selector as kubectl takes it; an empty one selects everything."""
    from ..models.selector_text import parse_selector

    if value is None:
        return None
    try:
        selector = parse_selector(value)
    except ValueError as error:
        raise click.BadParameter(f"{value!r}: {error}") from None
    return None if selector.is_empty else selector


def parse_namespace(ctx: click.Context, param: click.Parameter, value: str | None) -> str | None:
    """Read ``-n``: the name of a namespace."""
    from ..models.validation.creation.names import label_name_error

    if value is not None and (error := label_name_error(value)):
        raise click.BadParameter(f"a namespace {error}")
    return value


def _output_option[F: Callable[..., Any]](formats: Sequence[str], names_help: str) -> Callable[[F], F]:
    texts = [
        f"{name}: {text}" for name, text in {**_FORMAT_HELP, "name": names_help}.items() if name in formats
    ]
    documents = " and ".join(name for name in formats if name in _DOCUMENTS)
    return shared_option(
        "-o",
        "--output",
        "--output-format",
        type=click.Choice(formats),
        default="table",
        show_default=True,
        help="; ".join([*texts, f"{documents}: everything"]) + ".",
    )


def _namespace_option[F: Callable[..., Any]](text: str) -> Callable[[F], F]:
    return shared_option("-n", "--namespace", metavar="NAME", callback=parse_namespace, help=text)


_TABLE_OPTIONS: Final = (
    shared_option(
        "--all", "every_row", is_flag=True, help="Show every row; do not group or truncate tables."
    ),
    shared_option("--no-headers", is_flag=True, help="Omit table titles and headers."),
)
_POD_OPTIONS: Final = (
    _namespace_option("Show only pods in this namespace. Totals and JSON are unaffected."),
    shared_option("-A", "--all-namespaces", is_flag=True, help="Show pods in all namespaces (the default)."),
    shared_option(
        "-l",
        "--selector",
        "--pod-selector",
        metavar="LABELS",
        callback=parse_labels,
        help="Show only pods with these labels: app=web,tier!=db or 'env in (a,b)'.",
    ),
)


def reject_format_as_file(file: str | None) -> None:
    """Refuse a value that other commands take as a format, if `-o` names a file."""
    if file in ("json", "yaml", "wide", "name", "table", "csv", "html"):
        raise click.UsageError(f"here -o names a file, not a format; write -o - for stdout, or -o ./{file}")


def input_arguments(instances: Sequence[str]) -> str:
    """Return the instance and the input options as they were typed, quoted for a shell.

    Reports put them in the commands that they suggest. The placeholder `INSTANCE` stands in if there is no
    input.
    """
    context = click.get_current_context(silent=True)
    if context is None or RAW_ARGUMENTS_KEY not in context.meta:
        return "INSTANCE"
    # Parse again without conversions or defaults, to get only the options that were typed, as strings.
    typed, _, _ = context.command.make_parser(context).parse_args(list(context.meta[RAW_ARGUMENTS_KEY]))
    if not instances and is_kubectl_plugin() and "live" not in typed:
        instances = ["--live"]  # the plugin reads the live cluster by default; `kubestow` does not
    no_input = not instances and "live" not in typed
    arguments = ["INSTANCE"] if no_input else list(instances)
    for option in context.command.params:
        if option.name in _INPUT_OPTIONS and option.name in typed:
            value = typed[option.name]
            occurrences = value if isinstance(value, list) else [value]
            for item in occurrences:
                arguments.append(option.opts[0])
                if isinstance(item, str):  # a flag has no value
                    arguments.append(item)
    return shlex.join(arguments)
