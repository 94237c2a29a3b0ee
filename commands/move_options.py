"""The options that say which running pods may move, for the commands that plan moves."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

import click

from .inputs import parse_pods
from .options import options

if TYPE_CHECKING:
    from ..models.moves import MoveOptions

move_options = options(
    click.option(
        "--delete-emptydir-data",
        is_flag=True,
        help="Move pods with emptyDir volumes; their data is lost.",
    ),
    click.option(
        "--ignore-host-path",
        is_flag=True,
        help="Move pods with hostPath volumes; their data stays on the old node.",
    ),
    click.option(
        "--ignore-annotations",
        is_flag=True,
        help="Ignore safe-to-evict: false, do-not-disrupt and scale-down-disabled on pods and nodes.",
    ),
    click.option(
        "--never-move",
        metavar="[NAMESPACE:]SELECTOR",
        multiple=True,
        callback=parse_pods,
        help="Never move pods that match this selector; NAMESPACE: matches a whole namespace. May be "
        "repeated.",
    ),
)


def moves_of(cli_options: dict[str, Any]) -> MoveOptions:
    """Return the move options."""
    from ..models.moves import MoveOptions

    names = ("delete_emptydir_data", "ignore_host_path", "ignore_annotations", "never_move")
    return MoveOptions(**{name: cli_options[name] for name in names})
