"""Allow-lists of public names, which an anonymous snapshot keeps.

Labels are listed by their whole names, not by domain, because anyone can create one under kubernetes.io.
"""

from typing import Final

from ...models.kubernetes import (
    coscheduling,
    gpu_sharing,
    kai_keys,
    karpenter,
    kueue_keys,
    spark,
    volcano_keys,
)
from ...models.kubernetes.annotations import GANG_NAMES
from ...models.kubernetes.distributions import NODE_LABELS
from ...models.kubernetes.workload_kinds import WORKLOAD_KINDS
from ...models.lifecycle.node_states import ISSUE_BY_TAINT, ISSUE_BY_TAINT_VALUE, ROLE_KEYS, ROLE_VALUES

_KEYS_BY_PREFIX: Final = {
    "": "job-name controller-uid controller-revision-hash pod-template-hash metadata.name",
    "kubernetes.io/": "hostname os arch metadata.name",
    "beta.kubernetes.io/": "os arch instance-type",
    "topology.kubernetes.io/": "zone region rack block",
    "failure-domain.beta.kubernetes.io/": "zone region",
    "node-role.kubernetes.io/": "control-plane master",
    "node.kubernetes.io/": (
        "instance-type windows-build not-ready unreachable unschedulable memory-pressure disk-pressure "
        "pid-pressure network-unavailable out-of-service exclude-from-external-load-balancers"
    ),
    "node.cloudprovider.kubernetes.io/": "uninitialized shutdown",
    "app.kubernetes.io/": "name instance version component part-of managed-by",
    "apps.kubernetes.io/": "pod-index",
    "statefulset.kubernetes.io/": "pod-name",
    "batch.kubernetes.io/": "job-name controller-uid job-completion-index",
    "topology.": "ebs.csi.aws.com/zone gke.io/zone disk.csi.azure.com/zone cinder.csi.openstack.org/zone",
}
KEYS: Final = frozenset(
    prefix + name for prefix, names in _KEYS_BY_PREFIX.items() for name in names.split()
) | {
    *(*ISSUE_BY_TAINT, *ROLE_KEYS, *(key for key, _ in (*ROLE_VALUES, *ISSUE_BY_TAINT_VALUE))),
    *(*GANG_NAMES, *kueue_keys.POD_SET_LABELS, kueue_keys.PRIORITY_CLASS, coscheduling.GROUP_LABEL),
    *(
        volcano_keys.PARTITION,
        volcano_keys.PREEMPTABLE,
        kai_keys.SUBGROUP,
        kai_keys.QUEUE,
        kai_keys.NODE_POOL,
        karpenter.NODE_POOL,
    ),
    *(*NODE_LABELS, spark.ROLE),
    *(kai_keys.PRIORITY_CLASS, gpu_sharing.KAI_CARD, gpu_sharing.CARD_MEMORY, *gpu_sharing.KAI_MARKS),
    *(
        label
        for row in WORKLOAD_KINDS
        for label in (row.name_label, row.unit_label, row.revision_label)
        if label
    ),
}
"""Label and taint keys."""

PROVISIONERS: Final = frozenset(
    f"kubernetes.io/{name}"
    for name in (
        *("no-provisioner", "aws-ebs", "azure-disk", "azure-file", "cinder", "gce-pd"),
        *("portworx-volume", "vsphere-volume"),
    )
)

RESOURCES: Final = (
    r"cpu|memory|pods|nodes|storage|ephemeral-storage|hugepages-\d+[KMGk]?i?"
    r"|(nvidia|amd)\.com/gpu|nvidia\.com/mig-\d+g\.\d+gb|google\.com/tpu"
    r"|nvidia\.com/gpu(mem|mem-percentage|cores)|volcano\.sh/vgpu-(number|memory|memory-percentage|cores)"
)
"""A pattern for resource names."""

RESOURCE_DOMAINS: Final = ("nvidia.com", "amd.com", "google.com")
"""Vendors' domains. In a resource name that is not public, only such a domain is kept."""

API_VALUES: Final = (
    r"(?:)"  # the empty string
    r"|\d+%?|True|False|Unknown|Always|OnFailure|Never|Restart|RestartAllContainers"
    r"|Pending|Running|Succeeded|Failed|Available|Bound|Released|Lost|Proposed|InProgress|Deferred|Infeasible"
    r"|ReadWriteOnce|ReadOnlyMany|ReadWriteMany|ReadWriteOncePod|Filesystem|Block|Retain|Delete|Recycle"
    r"|Immediate|WaitForFirstConsumer|IfHealthyBudget|AlwaysAllow|ClusterIP|NodePort|LoadBalancer"
    r"|ExternalName|OrderedReady|Parallel|Recreate|RollingUpdate|Indexed|NonIndexed"
    r"|Memory|TerminatingOrFailed|FailJob|FailIndex|Ignore|Count|Container|Pod|PersistentVolumeClaim"
    r"|Open|Closed|Closing|\d+s|kueue\.x-k8s\.io/multikueue|kubernetes\.io/job-controller"
    r"|(Not)?(Terminating|BestEffort)|PriorityClass|CrossNamespacePodAffinity"
    r"|OnDelete|PodEvicted|\*|(Abort|Terminate|Complete)Job|Restart(Job|Task|Partition|Pod)"
    r"|WhenEmpty|WhenEmptyOrUnderutilized|Empty|Underutilized|Drifted|Unhealthy"
    r"|Ready|Retry|Rejected|Inqueue|None|External|LiveMigrate(IfPossible)?"
    r"|WhenUnderutilized|Balanced|ResumeJob|VolumeAttributesClass|openshift\.io/Image(Stream)?"
)
"""A pattern for the API's enumerations that the models hold as plain text."""
