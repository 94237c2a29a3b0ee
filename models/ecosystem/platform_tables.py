"""The support tables of Kubernetes itself, of others' admission, and of schedulers without an adapter."""

from typing import Final

from ..kubernetes.kube_version import KubeVersion
from .table import Names, Project

KUBERNETES: Final = Names(
    simulations="activeDeadlineSeconds persistentVolumeClaimRetentionPolicy successPolicy",
    unmodelled="""compatibilityGroups derivedAttributes draConstraints evictionResponders extenders
        extraNodeAllocatableResources nodeAllocatableResourceClaimStatuses nodeAllocatableResourceMappings
        nodeAllocatableResources placementFeasible podPreemptionPolicy skipNodeOperations suitableNodes""",
    neutral={"persistentVolumeClaimRetentionPolicy": ({"whenDeleted": "Retain", "whenScaled": "Retain"},)},
)
"""Fields of Kubernetes, at any depth, that are no misspellings even if no API server stored their object."""


def has_no_effect(field: str, value: object) -> bool:
    """Whether a field is among those of `KUBERNETES`, but is empty or has its default."""
    return field in KUBERNETES.support and value in ([], {}, *KUBERNETES.neutral.get(field, ()))


def may_hold_resources(path: str) -> bool:
    """Whether the path of an unknown field suggests that it takes or offers a node's resources."""
    return any(word in path.lower() for word in ("resource", "allocat", "capacity", "overhead"))


KUBERNETES_KINDS: Final = Project(
    name="Kubernetes",
    version=max(KubeVersion),
    kinds=Names(
        harmless={
            "changes a volume's performance, not its place": "VolumeAttributesClass.storage.k8s.io",
            "an add-on's kind that acts through claims": "*.*.storage.k8s.io",
            "a request that is answered at once": "Eviction.policy ResourcePoolStatusRequest.resource.k8s.io",
            "removed from Kubernetes": "PodSecurityPolicy.policy",
        },
        unmodelled="""*.lifecycle.k8s.io *.node.k8s.io *.policy *.resource.k8s.io *.scheduling.k8s.io
            *.storage.k8s.io""",
    ),
)
"""The kinds that are not read in the API groups that govern placement and eviction."""

OPENSHIFT: Final = Project(
    name="OpenShift",
    keys=Names(
        unmodelled="""scheduler.alpha.kubernetes.io/tolerationsWhitelist
            clusterresourceoverrides.admission.autoscaling.openshift.io/enabled""",
        neutral={"clusterresourceoverrides.admission.autoscaling.openshift.io/enabled": ("false",)},
    ),
    kinds=Names(unmodelled="ClusterResourceQuota.quota.openshift.io Scheduler.config.openshift.io"),
    triggers={"Scheduler": "spec.defaultNodeSelector"},
)
"""Admission rules, which apply only to pods that are yet to be created."""

WEBHOOKS: Final = Project(
    name="Webhooks",
    keys=Names(
        evictions="""pub.kruise.io/related-pub apps.kruise.io/matched-workloadspread
            kruise.io/{related-pub injected-persistent-pod-state required-persistent-topology}"""
    ),
    kinds=Names(
        evictions="""PodUnavailableBudget.policy.kruise.io
            ZoneAwarePodDisruptionBudget.rollout-operator.grafana.com""",
        unmodelled="PersistentPodState.apps.kruise.io WorkloadSpread.apps.kruise.io",
    ),
)
"""Add-ons that refuse evictions, or place each new pod differently, which no running pod reveals.

Their kinds apply to the namespace of the object.
"""

OTHERS: Final = Project(
    name="Other schedulers",
    keys=Names(unmodelled="gang.scheduling.koordinator.sh/name yunikorn.apache.org/task-group-name"),
    kinds=Names(
        unmodelled="""ElasticQuota.scheduling.{x-k8s.io sigs.k8s.io}
            NodeResourceTopology.topology.node.k8s.io Reservation.scheduling.koordinator.sh
            Queue.scheduling.{incubator.k8s.io sigs.dev}"""
    ),
)
"""Known rules of projects that have no adapter. Their kinds may affect any pod."""
