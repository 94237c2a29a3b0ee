"""Build a snapshot that holds both the pods that may move and their replacements.

To move a pod is to evict it and to place the new pod that its controller creates. The replacements are added
as pending pods named `<pod>-moved`, so that a planner can test them on nodes like any other pod.
"""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Final

from ..kubernetes.pod import Pod
from .owners import renamed_pod
from .pod_factory import PodFactory

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping

    from ..snapshot import Snapshot

_SUFFIX: Final = "-moved"


@dataclass(frozen=True)
class WithReplacements:
    """A snapshot with both the movable pods and their replacements.

    Attributes
    ----------
    snapshot : Snapshot
        The replacements are pending, after all pods of the input.
    replacement : mapping
        Key of a running pod -> key of the pod that replaces it.
    """

    snapshot: Snapshot
    replacement: Mapping[str, str] = field(default_factory=dict)


def with_replacements(snapshot: Snapshot, pods: Iterable[str]) -> WithReplacements:
    """Return a snapshot with the replacement of each of some pods (keys), in the order of the input."""
    selected = frozenset(pods)
    used_keys = {pod.key for pod in snapshot.pods}
    factory = PodFactory(snapshot)
    replacement: dict[str, str] = {}
    for pod in snapshot.pods:
        if pod.key in selected:
            new = renamed_pod(factory.replacement(pod), _unused_name(pod, used_keys))
            used_keys.add(new.key)
            factory.store(factory.with_claims(new, old=pod))
            replacement[pod.key] = new.key
    return WithReplacements(factory.result(), replacement)


def _unused_name(pod: Pod, used_keys: set[str]) -> str:
    name, number = f"{pod.name}{_SUFFIX}", 1
    while f"{pod.namespace}/{name}" in used_keys:
        number += 1
        name = f"{pod.name}{_SUFFIX}-{number}"
    return name
