"""Show a result's conditions and extensions in its headline.

A condition is something in the input that kubestow does not model, and that could change the answer.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from rich.console import Group
from rich.text import Text

from ..terminal.text import count, listed, truncate

if TYPE_CHECKING:
    from collections.abc import Sequence

    from rich.console import RenderableType

    from ...models.plan_model import VerdictCondition

_MAX_CAUSES: Final = 5


def condition_text(condition: VerdictCondition) -> str:
    """Return a cause with the pods that it concerns."""
    pods = condition.pods
    subject = listed(pods) if len(pods) <= 2 else f"{count(len(pods), 'pod')}, such as {pods[0]}"
    return f"{condition.cause} ({subject})" if pods else condition.cause


def greedy_label(extensions: Sequence[str]) -> str:
    """Say what greedy is, given a result's extensions; tiers and Reserve do not change its round."""
    plugins = [each for each in extensions if not each.startswith(("tier ", "reserve plugin "))]
    return "kube-scheduler's algorithm" + (f" with {', '.join(plugins)}" if plugins else "")


def baseline_lines(systems: Sequence[str]) -> list[str]:
    """Say that greedy is not the system that admits or places the pods, if there is one."""
    if not systems:
        return []
    return [
        f"Greedy is not {' or '.join(systems)}, whose result may be better or worse. To score that, use "
        "compare --placements LATER_DUMP or --scheduler program:COMMAND."
    ]


def with_conditions(
    report: RenderableType, conditions: Sequence[VerdictCondition], extensions: Sequence[str] = ()
) -> RenderableType:
    """Append the first cause to a report's first line, and put the others and the extensions below it."""
    if not conditions and not extensions:
        return report
    shown, hidden = truncate(list(map(condition_text, conditions)), _MAX_CAUSES)
    lines = [Text(f"conditional: {text}", "yellow") for text in shown]
    if hidden:
        lines.append(Text(f"and {count(hidden, 'more condition')} (-o json has all of them)", "dim"))
    if extensions:
        lines.append(Text(f"extensions: {', '.join(extensions)}"))
    parts = [report]
    # Unpack nested groups to reach the first line.
    while isinstance(parts[0], Group) and parts[0].renderables:
        parts[:1] = parts[0].renderables
    if not isinstance(parts[0], Text):
        return Group(*lines, *parts)
    headline = parts[0].copy()
    if conditions:
        headline.remove_suffix(".")
        headline = Text.assemble(headline, "; ", lines.pop(0))
    return Group(headline, *lines, *parts[1:])
