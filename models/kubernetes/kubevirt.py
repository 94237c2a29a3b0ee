"""KubeVirt's running virtual machines. Source: kubevirt pkg/virt-api (the admitter of pod evictions)."""

from .base import shared
from .custom import CustomPart, CustomResource
from .meta import Condition


class MachineSpec(CustomPart):
    """How a virtual machine reacts to the eviction of its pod."""

    eviction_strategy: str = ""


class MachineStatus(CustomPart):
    """The conditions of a virtual machine."""

    conditions: tuple[Condition, ...] = ()


class VirtualMachineInstance(CustomResource):
    """A virtual machine, which controls the pod that it runs in."""

    api_version: str = "kubevirt.io/v1"
    kind: str = "VirtualMachineInstance"
    spec: MachineSpec = shared(MachineSpec)
    status: MachineStatus = shared(MachineStatus)

    @property
    def migrates(self) -> bool:
        """Whether an eviction starts a live migration. Otherwise it is refused, or stops the machine."""
        return self.spec.eviction_strategy in ("LiveMigrate", "LiveMigrateIfPossible") and any(
            (item.type, item.status) == ("LiveMigratable", "True") for item in self.status.conditions
        )
