"""Say which placements of a plan rely on preemptions that kube-scheduler does not make."""

from __future__ import annotations

from collections import Counter
from typing import TYPE_CHECKING

from ...framework.definitions.rights import RIGHTS
from ..terminal.text import count

if TYPE_CHECKING:
    from ...models.plan import Plan


def rights_lines(plan: Plan) -> list[str]:
    """Return a line that counts these placements by right; none if there are none."""
    counts: Counter[str] = Counter()
    for entry in plan.extra_rights:
        counts[entry.right] += len(entry.pods)
    if not counts:
        return []
    actions = "; ".join(f"{action_of(name)} ({n_pods})" for name, n_pods in counts.most_common())
    verb = "relies" if counts.total() == 1 else "rely"
    return [
        f"{counts.total()} of the optimum's {count(len(plan.placed()), 'placement')} {verb} on rights that "
        f"kube-scheduler lacks: it does not {actions}. For equal rights, add --rights kube-scheduler."
    ]


def action_of(name: str) -> str:
    """Complete "kube-scheduler does not …" for a right. A later release may have written the name."""
    return RIGHTS[name].action if name in RIGHTS else f"have the right {name}"


def n_relying(plan: Plan, priority: int | None = None) -> int:
    """Return how many placed pods rely on an extra right, of one priority or of all."""
    return sum(len(entry.pods) for entry in plan.extra_rights if priority in (None, entry.priority))
