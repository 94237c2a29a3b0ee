"""Help layout: a command's own options first, then those that commands share, under headings."""

from __future__ import annotations

from contextlib import contextmanager
from functools import partial
from typing import TYPE_CHECKING, Final

import click

from .plugin import as_plugin, is_kubectl_plugin

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator

RAW_ARGUMENTS_KEY: Final = "kubestow.arguments"
"""The key of a command's unparsed arguments in `Context.meta`."""

_OWN: Final = "Options"
_OUTPUT: Final = "Output"
# The flags under each further heading, the common ones first.
_SECTIONS: Final = {
    "Search": "--time-limit --workers --prefer --weight-by --seed --work-limit --methods --engine --dask",
    _OUTPUT: "",  # the instances of `SharedOption`
    "Input": (
        "--live --context --kubeconfig --expand --kube-version --feature-gates --scheduler-profile --now "
        "--ignore-quotas --assume-harmless --kinds --format --format-options"
    ),
    "Evictions": "--no-evictions --max-evictions --max-violations --never-evict --disruption --rights",
    "Movable pods": "--delete-emptydir-data --never-move --ignore-host-path --ignore-annotations",
    "Shrinking": "--shrink --shrink-time-limit",
    "Model export": "--export-model --export-tier",
}
# A command with at most this many options lists them together.
_MAX_UNGROUPED: Final = 12


class SharedOption(click.Option):
    """An output option, listed below the command's own."""


shared_option: Final = partial(click.option, cls=SharedOption)


@contextmanager
def with_error_context(ctx: click.Context) -> Iterator[None]:
    """Attach the command to usage errors, which click's parser sometimes omits."""
    try:
        yield
    except click.UsageError as error:
        error.ctx = error.ctx or ctx
        raise


def format_examples(epilog: str | None, ctx: click.Context, formatter: click.HelpFormatter) -> None:
    """Write the examples, adapted to the kubectl plugin if needed."""
    if epilog:
        formatter.write_paragraph()
        formatter.write_text(as_plugin(epilog) if is_kubectl_plugin(ctx) else epilog)


class Command(click.Command):
    """A command whose help has the shared options under headings."""

    def format_epilog(self, ctx: click.Context, formatter: click.HelpFormatter) -> None:
        """Write the examples."""
        format_examples(self.epilog, ctx, formatter)

    def parse_args(self, ctx: click.Context, args: list[str]) -> list[str]:
        """Parse the arguments; errors name the command."""
        ctx.meta[RAW_ARGUMENTS_KEY] = tuple(args)
        with with_error_context(ctx):
            return super().parse_args(ctx, args)

    def format_options(self, ctx: click.Context, formatter: click.HelpFormatter) -> None:
        """Write the command's own options, and then the shared ones."""
        for title, options in _sections(self.get_params(ctx)).items():
            if records := [record for option in options if (record := option.get_help_record(ctx))]:
                with formatter.section(title):
                    formatter.write_dl(records)


def _sections(parameters: Iterable[click.Parameter]) -> dict[str, list[click.Option]]:
    """Return the options under each heading."""
    options = [parameter for parameter in parameters if isinstance(parameter, click.Option)]
    own = [option for option in options if not isinstance(option, SharedOption)]
    by_flag = {flag: option for option in own for flag in option.opts}
    is_long = sum("--help" not in option.opts and not option.hidden for option in own) > _MAX_UNGROUPED
    grouped = {
        title: [by_flag[flag] for flag in flags.split() if is_long and flag in by_flag]
        for title, flags in _SECTIONS.items()
    }
    return {
        _OWN: [option for option in own if not any(option in section for section in grouped.values())],
        **grouped,
        _OUTPUT: [option for option in options if option not in own],
    }


class CommandGroup(click.Group):
    """A group of commands, with examples below its help."""

    command_class = Command

    def parse_args(self, ctx: click.Context, args: list[str]) -> list[str]:
        """Parse the global options, or print the help if there are no arguments."""
        if not args and not ctx.resilient_parsing:
            click.echo(ctx.get_help())
            ctx.exit()
        with with_error_context(ctx):
            return super().parse_args(ctx, args)

    def format_epilog(self, ctx: click.Context, formatter: click.HelpFormatter) -> None:
        """Write the examples."""
        format_examples(self.epilog, ctx, formatter)
