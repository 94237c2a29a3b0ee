"""The differences between supported kube-scheduler releases, one object for each.

A rule that changed is a field here, and the plugin that follows it reads the field; no plugin compares
versions.

`RELEASES` at the end has all of them. 1.34 and 1.36 are written out, and the others list their differences
from one of these. A *workload cycle* schedules a pod group as a unit (`workload_cycles`).

Sources: kube-scheduler 1.34.1, 1.36.2 and 1.37 (apis/config/v1/default_plugins.go, kube_features.go and the
plugins' own files); for 1.38, the sources that docs/releases.md lists.
"""

from __future__ import annotations

from dataclasses import field, replace
from enum import Enum
from typing import TYPE_CHECKING, Final

from ...models.kubernetes.gpu_sharing import DRIVER_SUFFIX
from ...models.kubernetes.kube_version import KubeVersion
from ...models.lazy_dataclass import dataclass
from . import names
from .default_plugins import PLUGINS, RESERVE, SCORE
from .workload_cycles import PROPOSAL, V1_36, V1_37

if TYPE_CHECKING:
    from collections.abc import Mapping

    from .registry import PluginEntry
    from .workload_cycles import WorkloadCycle


class BalancedAllocation(Enum):
    """The quantity that NodeResourcesBalancedAllocation scores."""

    SHARES = "the balance of the node's resource usage with the pod"
    CHANGE = "the change in that balance, scaled from 50 to 100"


class ImageVolumes(Enum):
    """How ImageLocality treats image volumes."""

    IGNORED = "no"
    SUMMED = "in the sum of sizes"
    AS_CONTAINERS = "in the sum of sizes and its upper limit"


@dataclass(frozen=True, kw_only=True)
class Release:
    """A release of kube-scheduler.

    Attributes
    ----------
    version : KubeVersion
    untolerated_taint : str
        TaintToleration's reason; `{key}` and `{value}` are replaced by the taint's.
    balanced_allocation : BalancedAllocation
    image_volumes : ImageVolumes
    whole_pools : bool
        Whether a device pool is validated using the slices of all nodes, so that an incomplete or invalid
        pool is unavailable. Otherwise each node uses the slices that it can access, and an attempt that
        reaches an invalid pool ends with an error.
    allows_several_shares_per_request : bool
        Whether one request may be given several shares of the same device.
    allocator_leaks_counters : bool
        Whether the counters of a device rejected by a taint or a constraint stay consumed for the rest of
        the search on that node.
    empty_offers : bool
        Whether an allocatable of 0 for an extended resource counts as the node offering it, so that its
        devices are not used for it.
    workload_cycle : WorkloadCycle
        The default, for profiles that do not choose a workload cycle. Before 1.36, kube-scheduler has none,
        so it is `PROPOSAL`: the algorithm of KEP-5732 as first proposed.
    current_cycle : WorkloadCycle
        The cycle of profiles that choose `Current` instead, meaning one that Kubernetes has released. It is
        the release's own from 1.36 on, and the newest one for earlier releases.
    gang_jobs : bool
        Whether an indexed Job that runs all its completions at once is implicitly a gang. Later
        releases require it to declare that.
    whole_groups : bool
        Whether preemption for a single pod evicts all members of a group with disruptionMode `all`.
    members_outrank_pods : bool
        Whether a group's member that is evicted by itself is a more important victim than a standalone pod.
    oversized_unresolvable : bool
        Whether a request above a node's whole allocatable keeps preemption from trying that node.
    requires_csi_drivers : bool
        Whether VolumeLimitScaling requires every CSIDriver on the node, not only those that opt in.
    empty_selectors_match : bool
        Whether an empty selector of a spread constraint, or of a PDB in preemption, selects all pods of its
        namespace. PDBs then also cover pods without labels.
    qualifies_capacities : bool
        Whether a request and a device may spell a capacity differently: with and without the driver's domain.
    pool_faults_are_local : bool
        Whether an incomplete or invalid pool fails a request for all devices only on the nodes that reach it.
        Otherwise the pod's attempt ends with an error.
    empty_label_is_domain : bool
        Whether nodes with an empty value of a group's topology key form a domain.
    samples_placements : bool
        Whether a group's cycle ends early: at a feasible nominated placement, or after a share of the
        placements that falls with their number of nodes.
    ranks_by_victims : bool
        Whether a preempting group prefers the nodes with the cheapest victims.
    max_tree_levels : int
        The most levels of a tree of groups, including its PodGroups.
    validates_policies : bool
        Whether a group or tree is scheduled only if its scheduling, disruption and preemption policies agree.
    absent : frozenset of str
        Plugins that were added in later releases.
    absent_points : mapping
        Plugin to the extension points that it gained in later releases.
    gates : mapping
        The default values of upstream's feature gates. `plugins` reads StorageCapacityScoring from them, and
        `enabling` ignores gates that are not listed. A round itself follows `Cluster.gates`.
    """

    version: KubeVersion
    untolerated_taint: str
    balanced_allocation: BalancedAllocation
    whole_pools: bool
    allows_several_shares_per_request: bool
    allocator_leaks_counters: bool
    empty_offers: bool
    workload_cycle: WorkloadCycle
    current_cycle: WorkloadCycle
    gang_jobs: bool
    whole_groups: bool
    image_volumes: ImageVolumes = ImageVolumes.IGNORED
    members_outrank_pods: bool = False
    oversized_unresolvable: bool = True
    requires_csi_drivers: bool = False
    empty_selectors_match: bool = False
    qualifies_capacities: bool = False
    pool_faults_are_local: bool = False
    empty_label_is_domain: bool = True
    samples_placements: bool = False
    ranks_by_victims: bool = False
    max_tree_levels: int = 4
    validates_policies: bool = False
    absent: frozenset[str] = frozenset()
    absent_points: Mapping[str, frozenset[str]] = field(default_factory=dict)
    gates: Mapping[str, bool] = field(default_factory=dict)

    def repeats_shares(self, device_class: str) -> bool:
        """Whether a request may have several shares of one device. HAMi, KAI and Volcano never allow that."""
        return self.allows_several_shares_per_request and not device_class.endswith(DRIVER_SUFFIX)

    def enabling(self, gates: frozenset[str]) -> Release:
        """Return a copy in which the given gates are on, and plugins of the same names are available."""
        on = gates.intersection(self.gates)
        return replace(self, absent=self.absent - on, gates={**self.gates, **dict.fromkeys(on, True)})

    @property
    def plugins(self) -> dict[str, PluginEntry]:
        """The default profile's plugins in upstream's order."""
        entries: dict[str, PluginEntry] = {}
        for name, entry in PLUGINS.items():
            if name in self.absent:
                continue
            points = entry.points - self.absent_points.get(name, frozenset())
            scores_storage = name == names.VOLUME_BINDING and self.gates.get("StorageCapacityScoring")
            weight = 1 if scores_storage else entry.weight
            entries[name] = entry._replace(points=points, weight=weight if SCORE in points else 0)
        return entries


PROPOSED_GATES: Final = frozenset(
    {
        "DisruptionPolicyInPriorityClass",
        "PodTopologySpreadFallbackMode",
        "WorkloadBasicPolicyDesiredCount",
    }
)
"""Gates that are proposed in a KEP but are in no release."""

# Gates that are enabled by default in 1.34 and later.
_ON: Final = (
    "MinDomainsInPodTopologySpread",
    "NodeInclusionPolicyInPodTopologySpread",
    "MatchLabelKeysInPodTopologySpread",
    "SchedulerQueueingHints",
    "SchedulerPopFromBackoffQ",
    "SchedulerAsyncPreemption",
    "PodSchedulingReadiness",
    "PodLevelResources",
    "SidecarContainers",
    "InPlacePodVerticalScaling",
    "DynamicResourceAllocation",
    "DRAPrioritizedList",
    "DRAAdminAccess",
)
_LATER_ON: Final = (
    "DRADeviceTaints",
    "DRAPartitionableDevices",
    "DRAConsumableCapacity",
    "DRADeviceBindingConditions",
    "DRAExtendedResource",
)
"""Gates that are disabled by default in 1.34 and enabled since 1.36."""
_POINTS_SINCE_1_38: Final = {names.DEFAULT_PREEMPTION: frozenset({RESERVE})}

_V1_36 = Release(
    version=KubeVersion.V1_36,
    untolerated_taint="node(s) had untolerated taint(s)",
    balanced_allocation=BalancedAllocation.CHANGE,
    image_volumes=ImageVolumes.SUMMED,
    whole_pools=True,
    allows_several_shares_per_request=False,
    allocator_leaks_counters=False,
    empty_offers=False,
    workload_cycle=V1_36,
    current_cycle=V1_36,
    gang_jobs=True,
    whole_groups=False,
    absent_points=_POINTS_SINCE_1_38,
    gates={
        **dict.fromkeys(
            (*_ON, *_LATER_ON, "NodeDeclaredFeatures", "InPlacePodLevelResourcesVerticalScaling"), True
        ),
        **dict.fromkeys(
            (
                "GenericWorkload",
                "GangScheduling",
                "TopologyAwareWorkloadScheduling",
                "WorkloadAwarePreemption",
                "WorkloadWithJob",
                "DRAWorkloadResourceClaims",
                "DRAListTypeAttributes",
                "TaintTolerationComparisonOperators",
                "VolumeLimitScaling",
                "StorageCapacityScoring",
            ),
            False,
        ),
    },
)

_V1_37 = replace(
    _V1_36,
    version=KubeVersion.V1_37,
    workload_cycle=V1_37,
    current_cycle=V1_37,
    gang_jobs=False,
    whole_groups=True,
    members_outrank_pods=True,
    image_volumes=ImageVolumes.AS_CONTAINERS,
    gates={
        **_V1_36.gates,
        "VolumeLimitScaling": True,
        "StorageCapacityScoring": True,
        "CompositePodGroup": False,
    },
)

_V1_34 = Release(
    version=KubeVersion.V1_34,
    untolerated_taint="node(s) had untolerated taint {{{key}: {value}}}",
    balanced_allocation=BalancedAllocation.SHARES,
    whole_pools=False,
    allows_several_shares_per_request=True,
    allocator_leaks_counters=False,
    empty_offers=True,
    workload_cycle=PROPOSAL,
    current_cycle=V1_37,  # 1.34 has no workload cycle of its own
    gang_jobs=False,
    whole_groups=False,
    absent=frozenset({names.NODE_DECLARED_FEATURES}),
    absent_points={names.DYNAMIC_RESOURCES: frozenset({SCORE}), **_POINTS_SINCE_1_38},
    gates={**dict.fromkeys(_ON, True), **dict.fromkeys((*_LATER_ON, "StorageCapacityScoring"), False)},
)
_OFF_IN_1_33: Final = (
    *("DynamicResourceAllocation", "DRAPrioritizedList", "DRAAdminAccess", "PodLevelResources"),
    *("DRADeviceTaints", "DRAPartitionableDevices", "StorageCapacityScoring"),
)
_NEW_IN_1_35: Final = (
    *("NodeDeclaredFeatures", "InPlacePodLevelResourcesVerticalScaling", "VolumeLimitScaling"),
    *("GenericWorkload", "GangScheduling", "TaintTolerationComparisonOperators"),
)

RELEASES: Final[Mapping[KubeVersion, Release]] = {
    KubeVersion.V1_33: replace(
        _V1_34,
        version=KubeVersion.V1_33,
        oversized_unresolvable=False,
        gates=dict.fromkeys(_ON, True) | dict.fromkeys(_OFF_IN_1_33, False),
    ),
    KubeVersion.V1_34: replace(_V1_34, untolerated_taint=_V1_36.untolerated_taint),
    KubeVersion.V1_35: replace(
        _V1_34,
        version=KubeVersion.V1_35,
        untolerated_taint=_V1_36.untolerated_taint,
        whole_pools=True,
        empty_offers=False,
        allocator_leaks_counters=True,
        requires_csi_drivers=True,
        absent_points=_POINTS_SINCE_1_38,
        gates={**_V1_34.gates, **dict.fromkeys(_NEW_IN_1_35, False)},
    ),
    KubeVersion.V1_36: _V1_36,
    KubeVersion.V1_37: _V1_37,
    KubeVersion.V1_38: replace(
        _V1_37,
        version=KubeVersion.V1_38,
        empty_selectors_match=True,  # kubernetes/kubernetes#141340 and #141785
        qualifies_capacities=True,  # kubernetes/kubernetes#142202
        pool_faults_are_local=True,  # kubernetes/kubernetes#141898
        empty_label_is_domain=False,  # kubernetes/kubernetes#140308
        samples_placements=True,  # kubernetes/kubernetes#139472 and #139859
        members_outrank_pods=False,  # kubernetes/kubernetes#142955
        ranks_by_victims=True,
        absent_points={},
        max_tree_levels=5,
        validates_policies=True,  # kubernetes/kubernetes#141930 and #142719
    ),
}
"""All supported minor releases, oldest first, each at its newest patch."""

_EARLY_PATCHES: Final[Mapping[KubeVersion, Release]] = {
    KubeVersion.V1_34: _V1_34,  # kubernetes/kubernetes#135023
    KubeVersion.V1_36: replace(_V1_36, allocator_leaks_counters=True),  # kubernetes/kubernetes#140663
}
"""The rules of the patches before `CURRENT_SINCE_PATCH`. `FeatureGates.known_to` has those of 1.33."""


def release_of(version: KubeVersion) -> Release:
    """Return the rules of a minor release, or of one of its earlier patches."""
    if version in RELEASES:
        return RELEASES[version]
    return replace(_EARLY_PATCHES.get(version.minor, RELEASES[version.minor]), version=version)
