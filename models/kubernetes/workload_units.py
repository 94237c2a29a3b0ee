"""Group the pods of operators' workloads into units, which start and restart together.

A unit is one copy of a workload's pods, such as one leader and its workers in a LeaderWorkerSet.
"""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import field

from ..lazy_dataclass import dataclass
from . import custom_workloads
from .custom import CustomResource
from .pod import Pod
from .workload_kinds import KindTable, WorkloadKindSpec


@dataclass
class WorkloadUnit:
    """The pods of one unit.

    Attributes
    ----------
    kind_spec : WorkloadKindSpec
        The description of the workload's kind.
    key : str
        The workload's `namespace/name`.
    number : str
        The unit's index within the workload; empty if the kind has a single unit.
    workload : CustomWorkload or None
        The workload object, or None if the input lacks it.
    """

    kind_spec: WorkloadKindSpec
    key: str
    number: str
    workload: custom_workloads.CustomWorkload | None
    pods: list[Pod] = field(default_factory=list)

    @property
    def name(self) -> str:
        """The workload's name, followed by the unit's number if it has several."""
        workload_name = self.key.partition("/")[2]
        return f"{workload_name}-{self.number}" if self.number else workload_name

    @property
    def restarts_together(self) -> bool:
        """Whether losing one pod recreates all; without the object, the kind's default applies."""
        if self.workload:
            return self.workload.spec.restarts_together
        return self.kind_spec.restarts_together_under(policy="")


def workload_units(pods: Iterable[Pod], custom_resources: Iterable[CustomResource]) -> list[WorkloadUnit]:
    """Return the units of the pods whose workload's kind is in the table of `workload_kinds`."""
    objects = list(custom_resources)
    table = KindTable(objects)
    workloads = {
        (item.kind, item.key): item for item in objects if isinstance(item, custom_workloads.CustomWorkload)
    }
    units: dict[tuple[str, str, str], WorkloadUnit] = {}
    outside: dict[object, Pod] = {}  # one replica of each workload that has no unit
    for pod in pods:
        if (replica_key := pod.metadata.replica_key) in outside:
            continue
        if (membership := table.workload_unit_of(pod)) is None:
            outside[replica_key] = pod
        else:
            kind_spec, key, number = membership
            if (kind_spec.kind, key, number) not in units:
                units[kind_spec.kind, key, number] = WorkloadUnit(
                    kind_spec, key, number, workloads.get((kind_spec.kind, key))
                )
            units[kind_spec.kind, key, number].pods.append(pod)
    return list(units.values())
