"""Say which placements of a plan rely on preemptions that kube-scheduler does not make."""

from __future__ import annotations

from collections import Counter
from typing import TYPE_CHECKING

from ...framework.definitions.rights import RIGHTS
from ..terminal.text import count

if TYPE_CHECKING:
    from ...models.plan import Plan


def rights_lines(plan: Plan, *, show_all: bool) -> list[str]:
    """Return a line that counts these placements, with the most used right or all; none if there are none."""
    if plan.extra_rights_unknown:
        return ["There was no time to check for preemptions that kube-scheduler does not make."]
    counts: Counter[str] = Counter()
    for entry in plan.extra_rights:
        counts[entry.right] += len(entry.pods)
    if not counts:
        return []
    shown = counts.most_common(None if show_all else 1)
    actions = "; ".join(
        (f"for {n} of them, " if len(counts) > 1 else "") + f"it does not {action_of(name)}"
        for name, n in shown
    )
    pods = f"{count(counts.total(), 'pod')} {'relies' if counts.total() == 1 else 'rely'}"
    return [f"{pods} on evictions that kube-scheduler would not make: {actions}."]


def action_of(name: str) -> str:
    """Complete "kube-scheduler does not …" for a right. A later release may have written the name."""
    return RIGHTS[name].action if name in RIGHTS else f"have the right {name}"
