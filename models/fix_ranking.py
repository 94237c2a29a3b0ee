"""The order of the fixes of `explain`, `suggest` and `drain`, and what each kind of step gives up.

Any pod runs once its rules are gone, so a successful trial does not make a change a good fix.
"""

from __future__ import annotations

from enum import IntEnum
from typing import TYPE_CHECKING, Final, NamedTuple, Protocol

from .inputs import step_costs

if TYPE_CHECKING:
    from collections.abc import Collection, Iterable

# The kinds of steps that only a drain has.
OPTION: Final = "option"
REPLICAS: Final = "replicas"
DUPLICATE_BUDGET: Final = "duplicateBudget"
BUDGET_SELECTOR: Final = "budgetSelector"
BUDGET_DROPPED: Final = "budgetDropped"


class Concession(IntEnum):
    """How far a change departs from the user's intent: by a limit or purchase, a rule, or lost work."""

    NONE = 0
    ADJUSTS = 1
    DROPS = 2
    DESTROYS = 3


_KEEPING: Final = frozenset(
    {
        step_costs.UNCORDON,
        step_costs.RECREATE,
        step_costs.REPAIR,
        step_costs.TERMINATING,
        step_costs.DEALLOCATE,
        step_costs.MOVE,
        step_costs.MATCH_LABEL_KEYS,
        step_costs.NODE_TAINTS_POLICY,
        REPLICAS,
        DUPLICATE_BUDGET,
        BUDGET_SELECTOR,
    }
)
LOSSES: Final = {
    step_costs.NODE_SELECTOR: "the pods may run on nodes that they were not meant for",
    step_costs.NODE_AFFINITY: "the pods may run on nodes that they were not meant for",
    step_costs.POD_AFFINITY: "the pods may run apart from those that they need nearby",
    step_costs.POD_ANTI_AFFINITY: "pods that were kept apart may run, and fail, together",
    step_costs.SCHEDULE_ANYWAY: "all replicas may end up in one domain",
    step_costs.TOPOLOGY_DROPPED: "the members may run far apart",
    step_costs.MIN_COUNT: "the gang may start without members that it needs",
}
"""The consequence of each of `suggest`'s steps that drops a rule."""
CONTROL_PLANE: Final = "the pods may run on the control plane"
"""The consequence of tolerating its taint in a cluster that has workers, which counts as dropping a rule."""
STRANDED_VICTIM: Final = "a preempted pod is tied to its node, and stays pending"
"""The consequence of a higher priority with such a victim, which counts as dropping a rule too."""
OUTAGE: Final = "the workload is down until a new pod is ready"
"""The consequence of a rollout or move that stops all ready pods first. It passes, and drops no rule."""
OVERCOMMIT: Final = (
    "the memory limit stays higher, and pods that use more than they request are evicted first"
)
"""The consequence of lowering a request that equalled its limit. It drops no rule either."""
RECREATE_OUTAGE: Final = "all running pods of the Deployment stop before the new ones start"
"""The consequence of editing a template under the strategy `Recreate`, which counts as dropping a rule."""
JOB_RESTARTS: Final = "the Job must be created again, which stops its pods and repeats its finished work"
POD_RESTARTS: Final = "the moved pod of a Job starts its work again"
MAY_STILL_RUN: Final = (
    "the pod may still run and write beside its replacement, so confirm that it has stopped"
)
DATA_LOST: Final = "the data in emptyDir volumes is lost"
_DESTRUCTIVE: Final = (JOB_RESTARTS, POD_RESTARTS, MAY_STILL_RUN, DATA_LOST)
"""The consequences that cannot be undone. A fix with one of them comes after all others."""
MANAGED_COST: Final = 4
"""What a change's rank adds to its cost if only the manager of its object keeps it from being confirmed."""


class RankedStep(Protocol):
    """A step of a search or of an answer."""

    @property
    def kind(self) -> str:
        """Its kind."""

    @property
    def cost(self) -> int:
        """Its cost."""

    @property
    def loss(self) -> str | None:
        """The consequence of the rule that it drops, if any."""

    @property
    def supplies(self) -> bool | None:
        """Whether it gives a rule what that lacks."""


class Rank(NamedTuple):
    """The sort key of a fix, lowest first.

    A fix `destroys` work or data, or does not. It `falls_short` if its rollout stalls, kube-scheduler does
    not follow it, or pods stop meanwhile. It `is_partial` if it places only some of the pods, and
    `is_one_off` if it keeps the user's intent by a move, after which the next pod may wait again.
    """

    destroys: bool
    falls_short: bool
    drops_rule: bool
    is_partial: bool
    concession: Concession
    n_losses: int
    is_one_off: bool
    cost: int


def _drops_rule(step: RankedStep) -> bool:
    return bool(step.loss) and step.loss not in (OUTAGE, OVERCOMMIT)


def destroys(steps: Iterable[RankedStep]) -> bool:
    """Whether some steps have a consequence that cannot be undone."""
    return any(text in step.loss for step in steps if step.loss for text in _DESTRUCTIVE)


def concession_of(steps: Collection[RankedStep]) -> Concession:
    """Return the largest concession of some steps."""
    if destroys(steps):
        return Concession.DESTROYS
    others = (step for step in steps if step.loss or not (step.supplies or step.kind in _KEEPING))
    return max(
        (Concession.DROPS if _drops_rule(step) else Concession.ADJUSTS for step in others),
        default=Concession.NONE,
    )


def rank_of(steps: Collection[RankedStep], *, falls_short: bool = False, is_partial: bool = False) -> Rank:
    """Return the rank of a fix."""
    concession = concession_of(steps)
    return Rank(
        destroys=concession is Concession.DESTROYS,
        falls_short=falls_short,
        drops_rule=concession is Concession.DROPS,
        is_partial=is_partial,
        concession=concession,
        n_losses=sum(map(_drops_rule, steps)),
        is_one_off=concession is Concession.NONE and any(step.kind == step_costs.MOVE for step in steps),
        cost=sum(step.cost for step in steps),
    )
