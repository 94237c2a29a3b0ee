"""kube-scheduler 1.36.2's messages about pod groups.

Source: kube-scheduler 1.36.2 schedule_one_podgroup.go, framework/preemption/podgrouppreemption.go,
framework/runtime/framework.go (RunPermitPlugins).
"""

from typing import Final

UNSCHEDULABLE: Final = "pod group is unschedulable"
WAITING: Final = f"{UNSCHEDULABLE}, pod group is waiting for preemption to complete"
NOT_PERMITTED: Final = (
    f"{UNSCHEDULABLE}, waiting for minCount pods from a gang to be scheduled, "
    "one or more plugins asked to wait and no plugin rejected pod"
)
NOT_WITH_CONSTRAINTS: Final = (
    "workload aware preemption is not supported for pod groups with scheduling constraints"
)
NO_VICTIMS: Final = "No preemption victims found for incoming preemptor"
