"""Build a snapshot that holds both the pods that may move and their replacements.

To move a pod is to evict it and to place the new pod that its controller creates. The replacements are added
as pending pods named `<pod>-moved`, so that a planner can test them on nodes like any other pod.
Users' rules see the old name, which a StatefulSet keeps.
"""

from __future__ import annotations

from dataclasses import dataclass, field, replace
from typing import TYPE_CHECKING, Final

from ..kubernetes.pod import Pod
from .owners import workloads_in
from .pod_factory import PodFactory

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Mapping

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
    created : mapping
        Key of a running pod -> that pod, and its replacement without generated claims.
    """

    snapshot: Snapshot
    replacement: Mapping[str, str] = field(default_factory=dict)
    created: Mapping[str, tuple[Pod, Pod]] = field(default_factory=dict)


def with_replacements(
    snapshot: Snapshot, pods: Iterable[str], like: WithReplacements | None = None
) -> WithReplacements:
    """Return a snapshot with the replacement of each of some pods (keys), in the order of the input.

    `like` is the result for the same cluster with other nodes or pending pods. Its replacements are reused.
    """
    new_keys: set[str] = set()

    def is_used(key: str) -> bool:
        return key in snapshot.pod_positions or key in new_keys

    factory = PodFactory(snapshot)
    earlier = like.created if like and workloads_in(like.snapshot) == workloads_in(snapshot) else {}
    created: dict[str, tuple[Pod, Pod]] = {}
    for pod in snapshot.pods_named(pods):
        key = pod.key
        pair = earlier.get(key)
        if pair is None or pair[0] is not pod or is_used(pair[1].key):
            pair = pod, factory.renamed_replacement(pod, _unused_name(pod, is_used))
        _, new = created[key] = pair
        new_keys.add(new.key)
        factory.store(factory.with_claims(new, old=pod))
    real_names = {**snapshot.real_names, **{new.key: old.name for old, new in created.values()}}
    result = replace(factory.result(), real_names=real_names)
    return WithReplacements(result, {key: new.key for key, (_, new) in created.items()}, created)


def _unused_name(pod: Pod, is_used: Callable[[str], bool]) -> str:
    name, number = f"{pod.name}{_SUFFIX}", 1
    while is_used(f"{pod.namespace}/{name}"):
        number += 1
        name = f"{pod.name}{_SUFFIX}-{number}"
    return name
