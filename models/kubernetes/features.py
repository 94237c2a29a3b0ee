"""Feature gates, in upstream's names and spelling.

If a gate is on, the fields that it guards are honoured. If it is off, they are ignored, as the gate's
proposal specifies. A gate that a release does not have yet is off in that release.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import field
from types import MappingProxyType

from ..errors import OptionError
from ..lazy_dataclass import dataclass
from .kube_version import KubeVersion

KNOWN_GATES: Mapping[str, str] = MappingProxyType(
    {
        "MinDomainsInPodTopologySpread": "KEP-3022: topologySpreadConstraints[].minDomains",
        "NodeInclusionPolicyInPodTopologySpread": "KEP-3094: nodeAffinityPolicy and nodeTaintsPolicy",
        "MatchLabelKeysInPodTopologySpread": "KEP-3243: topologySpreadConstraints[].matchLabelKeys",
        "PodTopologySpreadFallbackMode": "KEP-3990: topologySpreadConstraints[].fallbackCriteria",
        "SchedulerQueueingHints": "KEP-4247: plugins decide which events requeue a pod",
        "SchedulerPopFromBackoffQ": "KEP-5142: an idle queue pops pods that still back off",
        "SchedulerAsyncPreemption": "KEP-4832: victims are deleted outside the scheduling cycle",
        "DisruptionPolicyInPriorityClass": "KEP-4664: allowDisruptionByPriorityGreaterThanOrEqual",
        "PodSchedulingReadiness": "KEP-3521: spec.schedulingGates",
        "PodLevelResources": "KEP-2837: spec.resources",
        "SidecarContainers": "KEP-753: init containers with restartPolicy Always",
        "InPlacePodVerticalScaling": "KEP-1287: resources of running containers in the status",
        "InPlacePodLevelResourcesVerticalScaling": "KEP-5419: pod-level resources in the status",
        "GenericWorkload": "KEP-4671: Workload and PodGroup objects",
        "GangScheduling": "KEP-4671: the gang policy of a pod group",
        "TopologyAwareWorkloadScheduling": "KEP-5732: schedulingConstraints of a pod group",
        "WorkloadAwarePreemption": "KEP-5710: disruptionMode of a pod group, and preemption for it as one",
        "WorkloadWithJob": "KEP-5547: a Job of equal pods is a gang (in simulations)",
        "WorkloadBasicPolicyDesiredCount": "KEP-5732: desiredCount of the basic policy",
        "CompositePodGroup": "KEP-6012: trees of pod groups",
        "DynamicResourceAllocation": "KEP-4381: resource claims",
        "DRAPrioritizedList": "KEP-4816: firstAvailable",
        "DRAAdminAccess": "KEP-5018: adminAccess",
        "DRADeviceTaints": "KEP-5055: device taints and tolerations",
        "DRAPartitionableDevices": "KEP-4815: sharedCounters and consumesCounters",
        "DRAConsumableCapacity": "KEP-5075: devices shared by capacity",
        "DRADeviceBindingConditions": "KEP-5007: devices that bind under conditions",
        "DRAListTypeAttributes": "KEP-5491: attributes of devices with several values",
        "DRAExtendedResource": "KEP-5004: extended resources served by DRA",
        "NodeDeclaredFeatures": "KEP-5328: status.declaredFeatures of nodes",
        "TaintTolerationComparisonOperators": "KEP-5471: tolerations with operators Lt and Gt",
        "VolumeLimitScaling": "KEP-5030: preventPodSchedulingIfMissing of CSI drivers",
        "StorageCapacityScoring": "KEP-4049: VolumeBinding scores nodes by free storage",
        "DRAWorkloadResourceClaims": "KEP-5729: resource claims of a pod group",
    }
)


SINCE: Mapping[str, KubeVersion] = MappingProxyType(
    {
        "DRAListTypeAttributes": KubeVersion.V1_36,
        "WorkloadWithJob": KubeVersion.V1_36,
        "InPlacePodLevelResourcesVerticalScaling": KubeVersion.V1_36,
        "NodeDeclaredFeatures": KubeVersion.V1_36,
        "TaintTolerationComparisonOperators": KubeVersion.V1_35,
        "VolumeLimitScaling": KubeVersion.V1_36,
        "CompositePodGroup": KubeVersion.V1_37,
        "StorageCapacityScoring": KubeVersion.V1_37,
    }
)
"""Gates that are off in older releases, with the first release in which they apply."""

OPT_IN_SINCE: Mapping[str, KubeVersion] = MappingProxyType(
    {
        "InPlacePodLevelResourcesVerticalScaling": KubeVersion.V1_35,
        "NodeDeclaredFeatures": KubeVersion.V1_35,
        "VolumeLimitScaling": KubeVersion.V1_35,
        "StorageCapacityScoring": KubeVersion.V1_33,
    }
)
"""Gates that apply before `SINCE` if they are set to true, with the release of their alpha."""

_FORMER_NAMES = {"EnableWorkloadWithJob": "WorkloadWithJob"}

UNMODELLED_GATES = frozenset(
    (
        *("OpportunisticBatching", "SchedulerAsyncAPICalls", "NominatedNodeNameForExpectation"),
        *("ClearingNominatedNodeNameAfterBinding", "PodGroupPreemptionPolicy", "VolumeBindMountOptions"),
        *("MatchLabelKeysInPodAffinity", "MatchLabelKeysInPodTopologySpreadSelectorMerge", "ImageVolume"),
        *("DRADeviceTaintRules", "DRASchedulerFilterTimeout", "DRAResourceClaimDeviceStatus"),
        *("DRANodeAllocatableResources", "VolumeAttributesClass", "MutableCSINodeAllocatableCount"),
        *("CSIMigrationPortworx", "DRAPreemption", "WorkloadWithDeployment"),
    )
)
"""Upstream gates that are accepted with a note and change nothing."""


@dataclass(frozen=True)
class FeatureGates:
    """Which of `KNOWN_GATES` are on; every gate is on unless it was switched off."""

    off: frozenset[str] = field(default_factory=frozenset)
    unmodelled: frozenset[str] = frozenset()
    """The `UNMODELLED_GATES` that were set."""
    resize_by_sums: bool = field(default=False, compare=False)
    """Whether a resizing pod counts as the largest of its desired, allocated and actual totals.

    This is the rule from 1.37 on; `known_to` sets it.
    """
    on: frozenset[str] = frozenset()
    """The gates of `OPT_IN_SINCE` that were set to true."""
    ignores_sidecar_ports: bool = field(default=False, compare=False)
    """Whether the scheduler overlooks the host ports of sidecars, as before 1.33.6; `known_to` sets it."""

    @property
    def counts_sidecar_ports(self) -> bool:
        """Whether the host ports of restartable init containers count."""
        return self.enabled("SidecarContainers") and not self.ignores_sidecar_ports

    def __post_init__(self) -> None:
        object.__setattr__(self, "off", frozenset(_FORMER_NAMES.get(name, name) for name in self.off))

    def enabled(self, name: str) -> bool:
        """Whether gate `name` is on; `KeyError` for a name outside `KNOWN_GATES` (a bug in the caller)."""
        name = _FORMER_NAMES.get(name, name)
        if name not in KNOWN_GATES:
            raise KeyError(name)
        return name not in self.off

    def known_to(self, version: KubeVersion) -> FeatureGates:
        """Return the gates of a release; gates that it does not have yet are off."""
        first_release = {**SINCE, **{name: OPT_IN_SINCE[name] for name in self.on}}
        unavailable = {name for name, since in first_release.items() if since > version}
        return FeatureGates(
            off=self.off | unavailable,
            unmodelled=self.unmodelled,
            resize_by_sums=version >= KubeVersion.V1_37,
            on=self.on,
            ignores_sidecar_ports=KubeVersion.V1_33 < version < KubeVersion.V1_34,  # its early patches
        )

    @classmethod
    def parse(cls, text: str) -> FeatureGates:
        """Read upstream's command-line spelling ``Name=true,Other=false``.

        Raises
        ------
        KubestowError
            For an unknown gate, or a value that is neither true nor false.
        """
        values: dict[str, bool] = {}
        unmodelled: set[str] = set()
        for part in (p.strip() for p in text.split(",")):
            if not part:
                continue
            name, sep, value = (s.strip() for s in part.partition("="))
            name = _FORMER_NAMES.get(name, name)
            if name in UNMODELLED_GATES:
                unmodelled.add(name)
            elif name not in KNOWN_GATES:
                choices = ", ".join(sorted(KNOWN_GATES))
                raise OptionError("--feature-gates", f"unknown gate '{name}'; choose from {choices}")
            if not sep or value.lower() not in ("true", "false"):
                raise OptionError("--feature-gates", f"{name}={value}: the value must be true or false")
            values[name] = value.lower() == "true"
        off = frozenset(name for name, on in values.items() if not on)
        opted_in = frozenset(name for name in OPT_IN_SINCE if values.get(name))
        return cls(off - unmodelled, frozenset(unmodelled), on=opted_in)
