"""Help layout: a command's own options first, then the shared output options."""

from __future__ import annotations

from contextlib import contextmanager
from functools import partial
from typing import TYPE_CHECKING, Final

import click

from .plugin import as_plugin, is_kubectl_plugin

if TYPE_CHECKING:
    from collections.abc import Iterator

RAW_ARGUMENTS_KEY: Final = "kubestow.arguments"
"""The key of a command's unparsed arguments in `Context.meta`."""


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
    """A command whose help has the shared options in a section of their own."""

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
        specific: list[tuple[str, str]] = []
        shared: list[tuple[str, str]] = []
        for param in self.get_params(ctx):
            record = param.get_help_record(ctx)
            if record is not None and isinstance(param, click.Option):
                records = shared if isinstance(param, SharedOption) else specific
                records.append(record)
        for title, records in (("Options", specific), ("Output", shared)):
            if records:
                with formatter.section(title):
                    formatter.write_dl(records)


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
