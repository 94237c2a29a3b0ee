"""`Queueing`: the effect on one pod of a job queueing system, such as Kueue, Volcano or KAI.

`instances.other_schedulers` derives it from those systems' objects and stores it in the pod's
`spec.queueing`, which is not an upstream field.
"""

from functools import cached_property
from typing import Final, Literal, NamedTuple

from .base import Bool, KubeModel

ALL_PRIORITIES: Final = 2**33  # above every int32, even after `fit` has doubled it
"""The `evicts_below` of a pod whose queue does not restrict the priorities of its victims."""
NO_PRIORITY: Final = -(2**31)
"""The `evicts_below` of a pod that may not preempt at all."""
NO_FLAVOR: Final = "no Kueue ResourceFlavor matches the topology request, node selector and tolerations"
"""The reason of a pod that `lacks_flavor`, without the details."""


class Charge(NamedTuple):
    """The amounts, by quota name, that a pod uses if its node has these labels."""

    node_labels: tuple[tuple[str, str], ...]
    amounts: tuple[tuple[str, int], ...]


AffectedVerdict = Literal["placed", "pending", "preemption", "any"]
"""The verdict that a rule could overturn. `preemption` is `pending`, and also the choice of any victims."""


class Caveat(NamedTuple):
    """A rule that is not modelled, and the verdict that it could overturn."""

    cause: str
    verdict: AffectedVerdict = "any"


class Queueing(KubeModel):
    """The quotas that a pod is charged to, and the pods that it may preempt.

    Attributes
    ----------
    charges : tuple of tuple of Charge
        Each inner tuple lists alternatives. The first one that matches the pod's node applies.
    reserved : bool
        Whether `Quota.used` already includes the pod, so that placing or evicting it changes no usage.
    victim_class, preempts : str, tuple of str
        A running pod that has a `victim_class` can be evicted only by pods that list that class in
        `preempts`. The preemptor may be placed on any node.
    contested : tuple of str
        If other queues may preempt it, the roots of the quotas for which they may. Its own queue must then
        borrow one of those (`framework.rules.reclaiming`).
    evicts_below : int
        The pod preempts only pods whose priority is below this.
    pod_priority : int or None
        The pod's own priority, if the queue's replaced it.
    held : str
        If not empty, the reason why kubestow must keep the pod pending.
    lacks_flavor : bool
        Whether it is held for a reason that a change of its own spec may remove.
    status : str
        The reason that the queueing system itself reports for the pod being pending.
    """

    charges: tuple[tuple[Charge, ...], ...] = ()
    reserved: Bool = False
    victim_class: str = ""
    preempts: tuple[str, ...] = ()
    contested: tuple[str, ...] = ()
    evicts_below: int = ALL_PRIORITIES
    pod_priority: int | None = None
    caveats: tuple[Caveat, ...] = ()
    held: str = ""
    lacks_flavor: Bool = False
    status: str = ""

    @cached_property
    def rules(self) -> tuple[object, ...] | None:
        """The fields that affect scheduling; None if they all have their defaults."""
        empty_by_default = (self.charges, self.reserved, self.victim_class, self.preempts, self.contested)
        if not any(empty_by_default) and self.evicts_below == ALL_PRIORITIES:
            return None
        return (*empty_by_default, self.evicts_below)


UNQUEUED: Final = Queueing()
