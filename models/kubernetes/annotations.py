"""The annotations that kubestow reads. `models.ecosystem` says which others make an answer conditional."""

from typing import Final

from . import gpu_sharing, jobset, kai_keys, kueue_keys, lws, volcano_keys

BIND_COMPLETED: Final = "pv.kubernetes.io/bind-completed"
SELECTED_NODE: Final = "volume.kubernetes.io/selected-node"
BETA_CLASS: Final = "volume.beta.kubernetes.io/storage-class"
IS_DEFAULT_CLASS: Final = "storageclass.kubernetes.io/is-default-class"
BETA_IS_DEFAULT_CLASS: Final = "storageclass.beta.kubernetes.io/is-default-class"
MIGRATED_PLUGINS: Final = "storage.alpha.kubernetes.io/migrated-plugins"
EXTENDED_RESOURCE_CLAIM: Final = "resource.kubernetes.io/extended-resource-claim"
REVISION: Final = "deployment.kubernetes.io/revision"
RESTARTED_AT: Final = "kubectl.kubernetes.io/restartedAt"
"""Set in a pod template by `kubectl rollout restart`."""
COMPLETION_INDEX: Final = "batch.kubernetes.io/job-completion-index"
MIRROR: Final = "kubernetes.io/config.mirror"
"""Marks the mirror of a kubelet's static pod; the value is a hash of that pod."""
SAFE_TO_EVICT: Final = "cluster-autoscaler.kubernetes.io/safe-to-evict"
DO_NOT_DISRUPT: Final = "karpenter.sh/do-not-disrupt"
SAFE_LOCAL_VOLUMES: Final = "cluster-autoscaler.kubernetes.io/safe-to-evict-local-volumes"
SCALE_DOWN_DISABLED: Final = "cluster-autoscaler.kubernetes.io/scale-down-disabled"
INDEX_FAILURES: Final = "batch.kubernetes.io/job-index-failure-count"
DELETION_COST: Final = "controller.kubernetes.io/pod-deletion-cost"
VPA_UPDATES: Final = "vpaUpdates"
"""Marks a pod whose resources the Vertical Pod Autoscaler set at admission."""
NAMESPACE_NODE_SELECTOR: Final = "scheduler.alpha.kubernetes.io/node-selector"
PROJECT_NODE_SELECTOR: Final = "openshift.io/node-selector"
DEFAULT_TOLERATIONS: Final = "scheduler.alpha.kubernetes.io/defaultTolerations"
ARGO_NODE_NAME: Final = "workflows.argoproj.io/node-name"
RUNS_FOR: Final = "simulate.kubestow/runs-for-ns"
"""How long a pod of a simulation runs once it has started, until it succeeds (nanoseconds)."""
QUEUE_POSITION: Final = "simulate.kubestow/queue-position"
"""In a simulated round, the position of a pending pod or its group in kube-scheduler's queue."""

NON_PREEMPTIBLE: Final = "kubestow/non-preemptible"
"""Set when reading a pod that its gang scheduler never preempts."""
NEEDS_ADMISSION: Final = "kubestow/needs-admission"
"""Set when reading a pod that can be bound only after its gang system creates, ungates or reassigns it."""
ADOPTED: Final = "kubestow/adopted"
"""Set on a bare pod that a workload adopts. It was not created from that workload's template."""
VOLUME_DOUBT: Final = "kubestow/volume-doubt"
"""Set on a volume that is provisioned for a new claim: why it may be elsewhere, or never appear."""
RETRIED: Final = "kubestow/retried"
"""Set on a pod whose failed attempt is part of the round. It is retried after `backoff` or `timeout`."""
UNMODELLED: Final = "kubestow/unmodelled"
"""Set when reading an object with unmodelled fields: their names, separated by spaces."""

GANG_NAMES: Final = (
    kueue_keys.QUEUE,
    kueue_keys.WORKLOAD,
    kueue_keys.PREBUILT,
    kueue_keys.GROUP_NAME,
    kueue_keys.ROLE_HASH,
    kueue_keys.SET_GROUP,
    kueue_keys.WORKLOAD_SLICE_NAME,
    volcano_keys.QUEUE,
    *volcano_keys.GROUP_NAMES,
    volcano_keys.TASK,
    kai_keys.GROUP_NAME,
    kai_keys.TOPOLOGY,
)
"""Keys of gang schedulers whose value is a name, such as that of a queue or group."""
GANG_LEVELS: Final = (
    kueue_keys.REQUIRED,
    kueue_keys.PREFERRED,
    kueue_keys.SLICE_LEVEL,
    kai_keys.REQUIRED,
    kai_keys.PREFERRED,
)
"""Keys of gang schedulers whose value is a topology level, that is, a node label."""
GANG_COUNTS: Final = (
    kueue_keys.GROUP_TOTAL,
    kueue_keys.MIN_PARALLELISM,
    kueue_keys.SLICE_SIZE,
    kai_keys.MIN_MEMBER,
    volcano_keys.MIN_MEMBER,
)
"""Keys of gang schedulers whose value is a number of pods."""

EXCLUSIVE_LEVELS: Final = (jobset.EXCLUSIVE, lws.EXCLUSIVE, lws.SUBGROUP_EXCLUSIVE)
"""Keys of operators whose value is the node label of a domain that a group has to itself."""

READ_ANNOTATIONS: Final = frozenset(
    (
        # Gang schedulers
        *GANG_NAMES,
        *GANG_LEVELS,
        *GANG_COUNTS,
        kueue_keys.SLICE_LAYERS,
        kueue_keys.UNCONSTRAINED,
        kueue_keys.GATED_BY,
        kai_keys.PREEMPTION_DELAY,
        kai_keys.LAST_EVICTION,
        kai_keys.SKIP_GROUPER,
        volcano_keys.PREEMPTABLE,
        NON_PREEMPTIBLE,
        NEEDS_ADMISSION,
        # Devices
        *gpu_sharing.KAI_MARKS,
        *(key for plugin in gpu_sharing.PLUGINS for key in (plugin.cards_annotation, plugin.allocated)),
        EXTENDED_RESOURCE_CLAIM,
        gpu_sharing.HAMI_CORDON,
        # Storage
        BIND_COMPLETED,
        SELECTED_NODE,
        BETA_CLASS,
        IS_DEFAULT_CLASS,
        BETA_IS_DEFAULT_CLASS,
        MIGRATED_PLUGINS,
        # Controllers
        *EXCLUSIVE_LEVELS,
        jobset.NODE_SELECTOR,
        REVISION,
        RESTARTED_AT,
        COMPLETION_INDEX,
        INDEX_FAILURES,
        DELETION_COST,
        ADOPTED,
        ARGO_NODE_NAME,
        MIRROR,
        # Autoscalers
        SAFE_TO_EVICT,
        DO_NOT_DISRUPT,
        SAFE_LOCAL_VOLUMES,
        SCALE_DOWN_DISABLED,
        VPA_UPDATES,
        # Others
        RUNS_FOR,
        QUEUE_POSITION,
        NAMESPACE_NODE_SELECTOR,
        PROJECT_NODE_SELECTOR,
        DEFAULT_TOLERATIONS,
        UNMODELLED,
    )
)
"""Every annotation that kubestow reads, except those that match `gpu_sharing.KAI_CONTAINER_MEMORY`."""
