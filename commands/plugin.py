"""Support for running as `kubectl kubestow`: detection, help examples and shell completion.

kubectl calls `kubectl_complete-NAME` for completions, and expects the output format of cobra's `__complete`
(see kubectl's documentation of plugins).
"""

from __future__ import annotations

import re
from typing import TYPE_CHECKING, Final

import click

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

PLUGIN: Final = "kubectl kubestow"
"""The program name of the plugin, whose commands default to the live cluster."""

_CALL: Final = re.compile(r"(^  |\| )kubestow ", re.MULTILINE)
# The last line of cobra's completions tells the shell whether to offer file names as well.
_DEFAULT_DIRECTIVE: Final = ":0"
_NO_FILES_DIRECTIVE: Final = ":4"


def is_kubectl_plugin(ctx: click.Context | None = None) -> bool:
    """Whether kubestow runs as a plugin of kubectl."""
    ctx = ctx or click.get_current_context(silent=True)
    return ctx is not None and ctx.find_root().info_name == PLUGIN


def as_plugin(examples: str) -> str:
    """Rewrite help examples to call the plugin."""
    return _CALL.sub(rf"\g<1>{PLUGIN} ", examples)


def completions(cli: click.Command, arguments: Sequence[str]) -> Iterator[str]:
    """Yield completions in kubectl's format for the arguments after `kubectl kubestow`.

    The last word is the one to complete. The last line says whether files are offered as well.
    """
    from click.shell_completion import ShellComplete

    *before, incomplete = arguments or [""]
    items = ShellComplete(cli, {}, PLUGIN, "").get_completions(list(before), incomplete)
    for item in items:
        if item.type == "plain":  # click's type for a literal value, as opposed to "file" or "dir"
            yield f"{item.value}\t{item.help}" if item.help else str(item.value)
    yield _DEFAULT_DIRECTIVE if any(item.type != "plain" for item in items) else _NO_FILES_DIRECTIVE
