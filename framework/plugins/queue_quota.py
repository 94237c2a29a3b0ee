"""QueueQuota: a pod must fit the quotas of its job queue.

kube-scheduler has no such plugin: a queueing system checks this before or instead of it. Every profile gets
the filter if the input has quotas. Source: docs/gangs.md.

`base` describes the methods. `i` is the pod being scheduled and `n` a node. A *verdict* is 0 if the node
passes, and otherwise selects a reason. A *fork* is the filter's data for one node.
"""

from collections.abc import Iterable
from typing import TYPE_CHECKING, ClassVar

import numpy as np

from ...models.lazy_dataclass import dataclass
from ...models.quota_tree import QuotaUsage
from ..definitions import names
from ..definitions.arrays import Ints
from ..index.quota_charges import charges_by_nodes, is_charged
from ..index.shortfalls import Shortfall
from .base import FilterPlugin, Verdicts

if TYPE_CHECKING:
    from ..state.state import State


@dataclass(slots=True, eq=False)
class _Shortfalls:
    """The exceeded quotas; `of_node` indexes them, with -1 for a node that passes."""

    exceeded: list[Shortfall]
    of_node: Ints


def shortfall(usage: QuotaUsage, amounts: Iterable[tuple[str, int]], subject: str = "") -> Shortfall | None:
    """Describe the first quota that some amounts exceed; None if they fit.

    `subject` is put directly before the message "needs ...", so it must end with a space.
    """
    if (exceeded := usage.exceeded(amounts)) is None:
        return None
    name, amount = exceeded
    quota = usage.quotas[name]
    used, limit = usage.usage[name], quota.limit or 0
    format_amount = quota.text
    message = (
        f"{subject}needs {format_amount(amount)} {name}, "
        f"whose quota is {format_amount(limit)} with {format_amount(used)} in use"
    )
    return Shortfall(name, message, facts={"requested": amount, "used": used, "limit": limit})


class QueueQuota(FilterPlugin):
    """Rejects the nodes on which a pod would exceed a quota. kube-scheduler never preempts for quota."""

    name: ClassVar[str] = names.QUEUE_QUOTA

    def is_state_independent(self, i: int) -> bool:
        """Whether the pod needs no quota."""
        return not is_charged(self.cluster, i)

    def pre_filter(self, state: State, i: int) -> _Shortfalls | None:
        """Find the exceeded quotas."""
        if state.quotas is None or not is_charged(self.cluster, i):
            return None
        usage = state.quotas.usage
        shortfalls = _Shortfalls([], np.full(self.cluster.n_nodes, -1))
        for nodes, amounts in charges_by_nodes(self.cluster, i):
            if found := shortfall(usage, amounts):
                shortfalls.of_node[nodes] = len(shortfalls.exceeded)
                shortfalls.exceeded.append(found)
        return shortfalls

    def filter_all(self, data: _Shortfalls, state: State, i: int) -> Verdicts:
        """Return every node's verdict."""
        return (data.of_node >= 0).astype(np.uint8)

    def fork(self, data: _Shortfalls, state: State, i: int, n: int) -> Shortfall | None:
        """Return the node's shortfall."""
        return data.exceeded[int(data.of_node[n])] if data.of_node[n] >= 0 else None

    def check(self, fork: Shortfall | None) -> int:
        """Return the node's verdict."""
        return int(fork is not None)

    def reasons(self, fork: Shortfall, verdict: int) -> tuple[str, ...]:
        """Name the quota."""
        return (f"Insufficient quota for {fork.what}",)

    def reason_keys(self, data: _Shortfalls, state: State, nodes: Ints) -> Ints:
        """Return a key that is equal for nodes on which the same quota is exceeded."""
        return data.of_node[nodes] + 1

    def shortfalls(self, fork: Shortfall, verdict: int, state: State, i: int) -> tuple[Shortfall, ...]:
        """Return the exceeded quota with the requested, used and allowed amounts."""
        return (fork,)
