"""The rules for pod groups that differ between the variants of the workload cycle.

The workload cycle schedules all pods of a group together.

Its variants are KEP-5732 as first proposed, kube-scheduler 1.36 and kube-scheduler 1.37. This module holds
the differences that matter outside the cycle, such as in the queue. `framework/workload` has the cycles.

Sources: KEP-5732; kube-scheduler 1.36.2 plugins/gangscheduling, eventhandlers.go, schedule_one_podgroup.go.
"""

from __future__ import annotations

from typing import Final

from ...models.lazy_dataclass import dataclass


@dataclass(frozen=True, kw_only=True)
class WorkloadCycle:
    """One variant of the workload cycle.

    Attributes
    ----------
    name : str
        The variant's name in the documentation.
    one_priority : bool
        Whether all members must have the group's priority, from v1alpha3 on.
    counts_only_schedulable_members : bool
        Whether only bound pods and pods with a profile count towards `minCount` before an attempt; otherwise
        all members do.
    deleted_member_can_lead : bool
        Whether a pending member that is being deleted can still determine its group's queue position.
    gated_nominate : bool
        Whether members that wait for their group hold their nominated nodes.
    binds_in_cycle : bool
        Whether nominated members are bound only in their group's cycle, together with the other members.
    """

    name: str
    one_priority: bool
    counts_only_schedulable_members: bool
    deleted_member_can_lead: bool
    gated_nominate: bool
    binds_in_cycle: bool


PROPOSAL: Final = WorkloadCycle(
    name="Proposal",
    one_priority=True,
    counts_only_schedulable_members=False,
    deleted_member_can_lead=False,
    gated_nominate=True,
    binds_in_cycle=False,
)

V1_36: Final = WorkloadCycle(
    name="1.36",
    one_priority=False,
    counts_only_schedulable_members=True,
    deleted_member_can_lead=True,
    gated_nominate=False,
    binds_in_cycle=True,
)

V1_37: Final = WorkloadCycle(
    name="1.37",
    one_priority=True,
    counts_only_schedulable_members=False,
    deleted_member_can_lead=False,
    gated_nominate=True,
    binds_in_cycle=False,
)
