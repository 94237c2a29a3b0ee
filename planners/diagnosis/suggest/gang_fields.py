"""Find the field of the user's own object from which a translated gang has its minimum size."""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple

from ....models.kubernetes.coscheduling import CoschedulingPodGroup
from ....models.kubernetes.kai import KaiPodGroup
from ....models.kubernetes.volcano import VolcanoJob, VolcanoPodGroup

if TYPE_CHECKING:
    from ....models.kubernetes.meta import KubeObject
    from ....models.snapshot import Snapshot


class SizeField(NamedTuple):
    """A field of an object's spec. Its value may exceed the gang's minimum by the members that succeeded."""

    item: KubeObject
    name: str
    value: int


def size_field(snapshot: Snapshot, key: str) -> SizeField | None:
    """Return the field behind the gang `key`; None if no single one sets its size."""
    jobs = {item.key: item for item in snapshot.custom_resources if isinstance(item, VolcanoJob)}
    field, job = None, jobs.get(key)
    for item in snapshot.custom_resources:
        if isinstance(item, VolcanoPodGroup | KaiPodGroup | CoschedulingPodGroup) and item.key == key:
            field = SizeField(item, "minMember", item.spec.min_member) if item.spec.min_member else None
            owner = item.metadata.controller
            job = jobs.get(f"{item.namespace}/{owner.name}") if owner and owner.kind == "Job" else None
    # A Volcano Job's controller overwrites its PodGroup.
    return SizeField(job, "minAvailable", job.spec.min_available) if job and job.spec.min_available else field
