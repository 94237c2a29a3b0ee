"""Bring the pods that name one of a binary's profiles into the round.

kubestow leaves a pod pending if the instance has no profile for its `schedulerName`. If a binary has one, all
schedulers get that pod, so that they are compared on the same round.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from ..models.kubernetes.config import KubeSchedulerConfiguration
from .control_plane.binary import DEFAULT_PROFILE

if TYPE_CHECKING:
    from collections.abc import Collection, Iterable

    from ..models.snapshot import Snapshot
    from .external import ExternalScheduler

ANY_NAME: Final = "*"
"""Stands for all names: a program's are unknown, and a binary may get all pods under one name."""


def served_names(schedulers: Iterable[ExternalScheduler]) -> tuple[str, ...]:
    """Return the names of the own profiles of binaries and configurations."""
    names: set[str] = set()
    for each in schedulers:
        takes_all = each.quiet_period or each.scheduler_name
        names.update([ANY_NAME] if takes_all else each.profile_names())
    return tuple(sorted(names - {DEFAULT_PROFILE}))


def missing_profiles(snapshot: Snapshot, names: Collection[str]) -> dict[str, str]:
    """Map those names that pods use, and that have no profile, to the default profile or else the first."""
    if not names:
        return {}
    known = [
        each.scheduler_name for each in (snapshot.configuration or KubeSchedulerConfiguration()).profiles
    ]
    used = {pod.spec.scheduler_name for pod in snapshot.pods if not pod.is_terminal}
    target = DEFAULT_PROFILE if DEFAULT_PROFILE in known else known[0]
    served = used if ANY_NAME in names else used.intersection(names)
    return dict.fromkeys(sorted(served.difference(known)), target)
