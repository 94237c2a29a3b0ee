"""The command line: parse, call one function, render, exit.

Results go to stdout and messages to stderr. Commands import heavy modules lazily, to keep help fast.
"""

from __future__ import annotations

import sys

import click

from kubestow import __version__
from kubestow.commands.group import Cli
from kubestow.commands.plugin import PLUGIN, completions


def _compile_search(ctx: click.Context, _: click.Parameter, is_given: bool) -> None:
    if is_given and not ctx.resilient_parsing:
        from kubestow.api.installation import compile_search

        click.echo("Compiling the search, which takes about a minute the first time.", err=True)
        compile_search()
        click.echo("The search is compiled.")
        ctx.exit()


@click.group(
    cls=Cli,
    context_settings={"help_option_names": ["-h", "--help"]},
    epilog="""\b
Examples:
  kubestow instances
  kubestow compare zone-spread-dead-end
  kubestow explain zone-spread-dead-end web-5
  kubestow compare --live

\b
To save a cluster to a file, run `kubestow snapshot`.
To dump it with kubectl alone, see docs/input.md.

\b
Shell completion (also zsh_source and fish_source):
  eval "$(_KUBESTOW_COMPLETE=bash_source kubestow)"

\b
Exit codes:
  0    success
  1    negative result, such as a regression or an impossible drain
  2    invalid usage or input, or out of memory or disk space
  70   a bug in kubestow
  130  interrupted; the best plan so far is printed, if any
  141  output pipe closed, as in `kubestow solve | head -1`
""",
)
@click.version_option(__version__, prog_name="kubestow")
@click.option(
    "--compile",
    is_flag=True,
    is_eager=True,
    expose_value=False,
    callback=_compile_search,
    help="Compile the search for large rounds, once after installing, and exit.",
)
def main() -> None:
    """Find optimal Kubernetes pod placements and compare them with kube-scheduler's.

    A round schedules all pending pods at one moment. kube-scheduler takes them one at a time (greedy);
    kubestow optimises them together (optimal). kubestow never changes a cluster.

    An INSTANCE is a file, folder or archive of Kubernetes objects in YAML or JSON, `-` for standard input, or
    the name of a bundled example.

    Paths such as docs/live.md are pages of the manual, which is in kubestow's source repository.
    """


@main.command()
def version() -> None:
    """Print the kubestow, OR-Tools and Python versions."""
    from importlib.metadata import version as of
    from platform import python_version

    click.echo(f"kubestow {__version__} (ortools {of('ortools')}, Python {python_version()})")


main.add_section("Schedule", "solve", "compare")
main.add_section("Diagnose pending pods", "explain", "suggest", "trace")
main.add_section("Plan capacity and moves", "fit", "what-if", "provision", "drain", "rebalance")
main.add_section("Verify and apply", "check", "apply-plan")
main.add_section("Share and monitor", "snapshot", "report", "exporter")
main.add_section(
    "Run experiments", "study", "study-report", "generate", "regress", "simulate", "queue", "hints"
)
main.add_section("About", "instances", "version")


def plugin() -> None:
    """Run as a plugin of kubectl: `kubectl-kubestow`."""
    main(prog_name=PLUGIN)


def complete_plugin() -> None:
    """Answer kubectl's completion: `kubectl_complete-kubestow`."""
    for line in completions(main, sys.argv[1:]):
        click.echo(line)


if __name__ == "__main__":
    main()
