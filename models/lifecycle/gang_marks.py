"""Recognise pods and workloads that request gang scheduling without naming a native PodGroup."""

from typing import Final

from ..kubernetes import coscheduling, kai
from ..kubernetes.annotations import GANG_COUNTS, GANG_LEVELS, GANG_NAMES
from ..kubernetes.controllers import Deployment, Job, ReplicaSet, StatefulSet
from ..kubernetes.pod import Pod

# A mark is the key of a label or annotation that Kueue, Volcano, KAI or Coscheduling reads.
_MARKS: Final = frozenset((*GANG_NAMES, *GANG_LEVELS, *GANG_COUNTS, kai.QUEUE, coscheduling.GROUP_LABEL))


def has_gang_marks(item: Pod | Job | Deployment | ReplicaSet | StatefulSet) -> bool:
    """Whether an object or its template has a gang system's label or annotation, or `spec.scheduling`."""
    if isinstance(item, Job) and item.spec.scheduling:
        return True
    parts = [item.metadata] if isinstance(item, Pod) else [item.metadata, item.spec.template.metadata]
    return any(not _MARKS.isdisjoint((*meta.labels, *meta.annotations)) for meta in parts)
