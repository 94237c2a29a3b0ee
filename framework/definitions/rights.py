"""The preemptions that an admissible plan may make, but kube-scheduler never does.

Each such *right* gives the optimum an advantage that no order of the queue would give kube-scheduler.
`RIGHTS` lists them. Greedy reads the rows on pod groups, and `comparison.harm.extra_rights` finds those that
a plan uses. The *workload cycle* is the algorithm for pod groups, which a release or profile selects.
"""

from __future__ import annotations

from typing import Final

from ...models.lazy_dataclass import dataclass
from .workload_cycles import PROPOSAL, V1_36, V1_37, WorkloadCycle


@dataclass(frozen=True)
class Right:
    """One kind of preemption.

    Attributes
    ----------
    name : str
        Its name in documents.
    action : str
        Completes "kube-scheduler does not …".
    source : str
        Where upstream's behaviour is defined.
    lacked_by : tuple of WorkloadCycle
        The cycles with which kube-scheduler lacks the right.
    """

    name: str
    action: str
    source: str
    lacked_by: tuple[WorkloadCycle, ...] = (PROPOSAL, V1_36, V1_37)


FOR_GROUP: Final = Right(
    "group",
    "preempt for a gang or a group with a topology constraint",
    "KEP-5732 as first proposed",
    (PROPOSAL,),
)
FOR_TOPOLOGY_GROUP: Final = Right(
    "topologyGroup", "preempt for a group with a topology constraint", "schedule_one_podgroup.go", (V1_36,)
)
FOR_MEMBER: Final = Right(
    "member",
    "use a group member's own priority and preemptionPolicy (it uses the group's)",
    "schedule_one_podgroup.go",
    (V1_36, V1_37),
)
FOR_DEVICE: Final = Right("device", "preempt to free a device", "dynamicresources.go; KEP-5690 proposes it")
OF_TERMINATING: Final = Right(
    "terminating",
    "count on the capacity of a terminating pod of equal or higher priority",
    "default_preemption.go",
)
BY_QUEUE: Final = Right("queue", "preempt for a queueing system, such as Kueue", "that system's controller")
BESIDE_AFFINITY: Final = Right(
    "affinity", "preempt for a pod whose affinity needs a pod of lower priority", "default_preemption.go"
)
BEYOND_NEED: Final = Right(
    "need",
    "choose the same victims (it evicts other pods, or none if the pod already fits somewhere)",
    "default_preemption.go",
)

RIGHTS: Final = {
    right.name: right
    for right in (
        FOR_GROUP,
        FOR_TOPOLOGY_GROUP,
        FOR_MEMBER,
        FOR_DEVICE,
        OF_TERMINATING,
        BY_QUEUE,
        BESIDE_AFFINITY,
        BEYOND_NEED,
    )
}
"""Every right by name."""
