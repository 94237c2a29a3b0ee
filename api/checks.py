"""Validate and default objects from the builders by the same rules as manifests."""

from __future__ import annotations

from collections import Counter
from dataclasses import replace
from typing import TYPE_CHECKING

from ..models.errors import InputError
from ..models.kubernetes.admission import PriorityClasses, admit
from ..models.kubernetes.budgets import fill_status
from ..models.kubernetes.defaulting import default_pod
from ..models.lifecycle.owners import Owners
from ..models.validation import check, check_new, title
from .builders.rounds import FIELDS

if TYPE_CHECKING:
    from ..models.kubernetes.meta import KubeObject
    from ..models.kubernetes.pod import Pod
    from ..models.snapshot import Snapshot


def admissible(snapshot: Snapshot) -> Snapshot:
    """Return a snapshot of built objects as an API server would have stored them.

    Raises
    ------
    InputError
        If an object is invalid or duplicated.
    """
    objects: list[KubeObject] = [item for name in FIELDS.values() for item in getattr(snapshot, name)]
    titles = Counter(map(title, objects))
    for name, occurrences in titles.items():
        if occurrences > 1:
            raise InputError(
                "",
                name,
                "",
                f"appears {occurrences} times in the cluster; names must be unique within a kind",
            )
    for item in objects:
        check_new(item, "")
        if item.kind != "Pod":
            check(item, "")
    if snapshot.configuration is not None:
        check(snapshot.configuration, "")
    classes = PriorityClasses(snapshot.priority_classes)
    pods = tuple(with_defaults_and_priority(pod, classes) for pod in snapshot.pods)
    budgets = fill_status(snapshot.pod_disruption_budgets, pods, Owners(snapshot), snapshot.now)
    return replace(
        snapshot,
        pods=pods,
        pod_disruption_budgets=budgets,
        pod_groups=tuple(admit(group, classes) for group in snapshot.pod_groups),
        composite_pod_groups=tuple(admit(group, classes) for group in snapshot.composite_pod_groups),
    )


def with_defaults_and_priority(pod: Pod, classes: PriorityClasses) -> Pod:
    """Return a pod with its defaults, and the priority of its class.

    Raises
    ------
    InputError
        If the pod is invalid or its PriorityClass does not exist.
    """
    check_new(pod, "")
    pod = default_pod(pod)
    check(pod, "")
    return admit(pod, classes)
