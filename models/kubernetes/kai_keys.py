"""The KAI scheduler's labels, annotations and default names. Its resources are in `kai`."""

from typing import Final

SCHEDULER: Final = "kai-scheduler"

# The keys of KAI's labels and annotations.
GROUP_NAME: Final = "pod-group-name"
SUBGROUP: Final = "kai.scheduler/subgroup-name"
QUEUE: Final = "kai.scheduler/queue"
NODE_POOL: Final = "kai.scheduler/node-pool"
PRIORITY_CLASS: Final = "priorityClassName"
TOPOLOGY: Final = "kai.scheduler/topology"
REQUIRED: Final = "kai.scheduler/topology-required-placement"
PREFERRED: Final = "kai.scheduler/topology-preferred-placement"
MIN_MEMBER: Final = "kai.scheduler/batch-min-member"
SKIP_GROUPER: Final = "kai.scheduler/skip-podgrouper"
PREEMPTIBILITY: Final = "kai.scheduler/preemptibility"
PREEMPTION_DELAY: Final = "kai.scheduler/preemption-delay"
LAST_EVICTION: Final = "kai.scheduler/last-eviction-timestamp"

PREEMPTIBILITIES: Final = ("preemptible", "non-preemptible", "semi-preemptible")
