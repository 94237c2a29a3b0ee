"""The workload cycle variant and plugins that a profile selects.

The *workload cycle* schedules all pods of a group together. Its *variants* are KEP-5732 as first proposed,
kube-scheduler 1.36 and kube-scheduler 1.37. One variant object is cached for each profile.
"""

from typing import TYPE_CHECKING, cast

from ...models.kubernetes.config import GangSchedulingArgs, KubeSchedulerConfiguration, NodeResourcesFitArgs
from ..definitions import names, workload_cycles
from ..index.caches import Dependency, cached
from .bin_packing import PlacementBinPacking
from .dra_test import DRATestPlugin
from .interfaces import PlacementScorer
from .pod_count import PlacementPodCountScorer
from .proposal import Proposal
from .scores import NodeResourcesFitOfPlacement, PodGroupPodsCount
from .topology_placement import TopologyPlacement
from .v1_36.variant import V1_36
from .v1_37 import V1_37
from .variants import WorkloadCycleVariant

if TYPE_CHECKING:
    from ..index.cluster import Cluster


@cached(Dependency.STRUCTURE, key=lambda cluster, i: cluster.pods[i].scheduler)
def variant_for(cluster: Cluster, i: int) -> WorkloadCycleVariant:
    """Return the workload cycle variant of pod i's profile."""
    scheduler = cluster.pods[i].scheduler
    chosen = cluster.profiles[scheduler].workload_cycle
    configured = cluster.profiles[scheduler].configured.plugins
    if chosen is workload_cycles.PROPOSAL:
        return _proposal(cluster, scheduler).with_custom_plugins(configured)
    if chosen is workload_cycles.V1_36:
        return V1_36(cluster, _scorers(cluster, scheduler)).with_custom_plugins(configured)
    return variant_of_trees(cluster, i)


@cached(Dependency.STRUCTURE, key=lambda cluster, i: cluster.pods[i].scheduler)
def variant_of_trees(cluster: Cluster, i: int) -> V1_37:
    """Return the variant that schedules pod i's tree of groups; only 1.37 supports trees."""
    scheduler = cluster.pods[i].scheduler
    variant = V1_37(cluster, _scorers(cluster, scheduler), _percentage(cluster, scheduler))
    return variant.with_custom_plugins(cluster.profiles[scheduler].configured.plugins)


def _proposal(cluster: Cluster, scheduler: str) -> Proposal:
    args = cast("GangSchedulingArgs", cluster.profiles[scheduler].args(names.GANG_SCHEDULING))
    kinds = (DRATestPlugin, PlacementBinPacking, PlacementPodCountScorer)
    chosen = [kind(cluster) for kind in kinds if kind.name in args.placement_plugins]
    return Proposal(cluster, (TopologyPlacement(cluster), *chosen))


def _scorers(cluster: Cluster, scheduler: str) -> tuple[PlacementScorer, ...]:
    fit = cast("NodeResourcesFitArgs", cluster.profiles[scheduler].args(names.NODE_RESOURCES_FIT))
    scorers = (
        NodeResourcesFitOfPlacement(cluster, fit.scoring_strategy.resources),
        PodGroupPodsCount(cluster),
    )
    plugins = cluster.profiles[scheduler].configured.plugins
    return tuple(item for item in scorers if not plugins.placement_score.disables(item.name))


def _percentage(cluster: Cluster, scheduler: str) -> int:
    """Return percentageOfPlacementsToScore: the profile's, or else the configuration's."""
    of_profile = cluster.profiles[scheduler].configured.percentage_of_placements_to_score
    configuration = cluster.snapshot.configuration or KubeSchedulerConfiguration()
    return configuration.percentage_of_placements_to_score if of_profile is None else of_profile
