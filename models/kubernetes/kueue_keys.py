"""Kueue's labels, annotations and default names. Its resources are in `kueue`."""

from typing import Final

# The keys of Kueue's labels and annotations.
QUEUE: Final = "kueue.x-k8s.io/queue-name"
WORKLOAD: Final = "kueue.x-k8s.io/workload"
PREBUILT: Final = "kueue.x-k8s.io/prebuilt-workload-name"
PRIORITY_CLASS: Final = "kueue.x-k8s.io/priority-class"
POD_SET: Final = "kueue.x-k8s.io/podset"
ROLE_HASH: Final = "kueue.x-k8s.io/role-hash"
GROUP_NAME: Final = "kueue.x-k8s.io/pod-group-name"
GROUP_TOTAL: Final = "kueue.x-k8s.io/pod-group-total-count"
MIN_PARALLELISM: Final = "kueue.x-k8s.io/job-min-parallelism"
MAX_EXECUTION_TIME: Final = "kueue.x-k8s.io/max-exec-time-seconds"
REQUIRED: Final = "kueue.x-k8s.io/podset-required-topology"
PREFERRED: Final = "kueue.x-k8s.io/podset-preferred-topology"
SLICE_LEVEL: Final = "kueue.x-k8s.io/podset-slice-required-topology"
SLICE_SIZE: Final = "kueue.x-k8s.io/podset-slice-size"
SLICE_LAYERS: Final = "kueue.x-k8s.io/podset-slice-required-topology-constraints"
SET_GROUP: Final = "kueue.x-k8s.io/podset-group-name"
UNCONSTRAINED: Final = "kueue.x-k8s.io/podset-unconstrained-topology"
GATED_BY: Final = "kueue.x-k8s.io/admission-gated-by"
WORKLOAD_SLICE_NAME: Final = "kueue.x-k8s.io/workload-slice-name"
"""Names the first of the successive Workloads of an elastic job."""
MULTI_KUEUE: Final = "kueue.x-k8s.io/multikueue"
"""The `spec.managedBy` of a job that runs in another cluster."""
DEFAULT_QUEUE: Final = "default"
DEFAULT_POD_SET: Final = "main"
GATES: Final = ("kueue.x-k8s.io/admission", "kueue.x-k8s.io/topology", "kueue.x-k8s.io/elastic-job")
"""The scheduling gates that Kueue puts on pods."""
POD_SET_LABELS: Final = (
    POD_SET,
    "jobset.sigs.k8s.io/replicatedjob-name",
    "training.kubeflow.org/replica-type",
    "ray.io/group",
)
"""Labels that name a pod's pod set."""
