"""Volcano's labels, annotations and default names. Its resources are in `volcano`."""

from typing import Final

GROUP_NAMES: Final = ("scheduling.k8s.io/group-name", "scheduling.volcano.sh/group-name")
QUEUE: Final = "scheduling.volcano.sh/queue-name"
DEFAULT_QUEUE: Final = "default"
SCHEDULER: Final = "volcano"
TASK: Final = "volcano.sh/task-spec"
PARTITION: Final = "volcano.sh/partition-id"
PREEMPTABLE: Final = "volcano.sh/preemptable"
PREEMPTABLE_VALUES: Final = ("", "1", "t", "T", "true", "True", "TRUE")
"""Unset, or true to Go's ParseBool; any other text protects the pod."""
MIN_MEMBER: Final = "scheduling.volcano.sh/group-min-member"
