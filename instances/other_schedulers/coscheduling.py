"""Translate the PodGroups of the Coscheduling plugin (kubernetes-sigs/scheduler-plugins) into gangs.

This is one of the adapters that `translate` runs; `Translation` explains its methods.
"""

from ...models.kubernetes.coscheduling import GROUP_LABEL, CoschedulingPodGroup
from ...models.managed_jobs import ManagedJob
from .gang import Gang
from .translation import Translation


def translate(translation: Translation) -> None:
    """Add a gang for each PodGroup that has pods."""
    groups = translation.objects(CoschedulingPodGroup)
    for key, pods in translation.pods_by_reference(GROUP_LABEL).items():
        if (group := groups.get(key)) is None:
            translation.keep_pending(
                "the input lacks the gang's PodGroup; add podgroups.scheduling.x-k8s.io", pods, certain=False
            )
            continue
        translation.manage(ManagedJob("Coscheduling", key), pods)
        translation.add("Coscheduling", Gang(group.name, group.spec.min_member, pods))
