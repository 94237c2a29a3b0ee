"""The arguments that select the running command's input, to be repeated in a suggested command."""

from __future__ import annotations

import shlex
from typing import TYPE_CHECKING, Final

import click

from .help import ARGUMENTS
from .plugin import is_plugin

if TYPE_CHECKING:
    from collections.abc import Sequence

_INPUT_OPTIONS: Final = frozenset(
    {"live", "context", "kubeconfig", "kinds", "now", "expand", "ignore_quotas", "feature_gates"}
    | {"kube_version", "scheduler_profiles", "input_format", "format_options"}
)


def input_arguments(instances: Sequence[str]) -> str:
    """Return the instance and the input options as they were typed, quoted for a shell."""
    context = click.get_current_context(silent=True)
    if context is None or ARGUMENTS not in context.meta:
        return "INSTANCE"
    typed, _, _ = context.command.make_parser(context).parse_args(list(context.meta[ARGUMENTS]))
    if not instances and is_plugin() and "live" not in typed:
        instances = ["--live"]
    several = len(instances) > 1 and context.params.get("input_format") == "manifests"
    arguments = ["INSTANCE"] if several or not (instances or "live" in typed) else list(instances)
    for option in context.command.params:
        if option.name in _INPUT_OPTIONS and option.name in typed:
            value = typed[option.name]
            for item in value if isinstance(value, list) else [value]:
                arguments += [option.opts[0], item] if isinstance(item, str) else [option.opts[0]]
    return shlex.join(arguments)
