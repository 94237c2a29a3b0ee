"""Recognise the unread objects that stand for pods: misspelt kinds, autoscalers and operators' kinds.

Sources: kubernetes pkg/controller/podautoscaler/horizontal.go; KEDA's reference of ScaledObject.
"""

from contextlib import suppress
from difflib import get_close_matches
from functools import lru_cache
from typing import Any, Final, NamedTuple

from ...models.kubernetes.field_paths import value_at
from ...models.kubernetes.kinds import KINDS
from ...models.kubernetes.pod_creators import PodCreator, is_pod_creator, reduced_pod_creator
from ...models.kubernetes.workload_kinds import WORKLOAD_KINDS
from .operator_objects import may_have_pods
from .recognition import is_stored

_BUILT_IN_GROUPS: Final = frozenset(("", "apps", "batch", "core", "extensions", "policy"))
# Valid kinds whose names are close to one that is read.
_LOOKALIKES: Final = ("ResourceClass", "DeploymentConfig")
# The field with each autoscaler's minimum, and its default.
_AUTOSCALERS: Final = {
    "HorizontalPodAutoscaler": ("spec.minReplicas", 1),
    "ScaledObject": ("spec.idleReplicaCount|spec.minReplicaCount", 0),
}
_REPLICATED: Final = frozenset((row.group, row.kind) for row in WORKLOAD_KINDS if row.has_replicas)


class Minimum(NamedTuple):
    """An autoscaler's target, by kind and key, and the fewest replicas that it allows."""

    autoscaler: str
    target: tuple[str, str]
    replicas: int


class UnreadKinds:
    """The unread objects of an input that matter.

    Attributes
    ----------
    misspelt : dict
        By kind and apiVersion as written, the kind that was probably meant.
    minimums : list of Minimum
    autoscalers : dict
        See `Snapshot.autoscalers`.
    pod_creators : dict
        By kind, the names of the objects that will create pods which the input lacks.
    pod_owners : set of str
        The kinds whose objects have or will have pods.
    replicated : dict
        By kind, the names of the objects that are known to keep replicas, which cannot be expanded.
    saved : dict
        By kind, the raw `PodCreator` objects, which a snapshot keeps.
    """

    def __init__(self) -> None:
        self.misspelt: dict[tuple[str, str], str] = {}
        self.minimums: list[Minimum] = []
        self.autoscalers: dict[str, PodCreator] = {}
        self.pod_creators: dict[str, list[str]] = {}
        self.pod_owners: set[str] = set()
        self.replicated: dict[str, list[str]] = {}
        self.saved: dict[str, list[dict[str, Any]]] = {}

    def add(self, kind: str, api_version: str, raw: dict[str, Any]) -> None:
        """Classify an object that is not read."""
        if intended := intended_kind(kind, api_version):
            self.misspelt[kind, api_version] = intended
            return
        has_spec = isinstance(spec := raw.get("spec"), dict)
        if is_known_creator := has_spec and is_pod_creator(kind, api_version.partition("/")[0]):
            self.saved.setdefault(kind, []).append(reduced_pod_creator(kind, api_version, raw))
        namespace = value_at(raw, "metadata.namespace") or "default"
        key = f"{namespace}/{value_at(raw, 'metadata.name')}"
        if has_spec and kind in _AUTOSCALERS:
            path, default = _AUTOSCALERS[kind]
            minimum, current = value_at(raw, path), value_at(raw, "status.currentReplicas")
            minimum = minimum if type(minimum) is int and 0 <= minimum < 2**31 else default
            target_kind = str(value_at(spec, "scaleTargetRef.kind") or "Deployment")
            target = target_kind, f"{namespace}/{value_at(spec, 'scaleTargetRef.name')}"
            self.minimums.append(Minimum(f"{kind} {key}", target, minimum))
            # KEDA overwrites the HorizontalPodAutoscaler that it creates.
            if kind == "ScaledObject" or " ".join(target) not in self.autoscalers:
                with suppress(ValueError):  # unread kinds are never refused
                    self.autoscalers[" ".join(target)] = PodCreator.model_validate(self.saved[kind][-1])
            will_create = value_at(spec, "maxReplicas|maxReplicaCount") not in (minimum, current or minimum)
        elif is_known_creator:
            will_create = value_at(spec, "suspend") is not True
        elif may_have_pods(kind, api_version, raw):
            will_create = not is_stored(raw)  # a stored one has its pods already
            if (api_version.partition("/")[0], kind) in _REPLICATED:
                self.replicated.setdefault(kind, []).append(key)
        else:
            return
        self.pod_owners.add(kind)
        if will_create:
            self.pod_creators.setdefault(kind, []).append(key)

    def forget(self, kind: str) -> None:
        """Drop a kind that has become readable."""
        self.pod_creators.pop(kind, None)
        self.replicated.pop(kind, None)
        self.saved.pop(kind, None)
        self.pod_owners.discard(kind)


@lru_cache(maxsize=256)
def intended_kind(kind: str, api_version: str) -> str:
    """Return the kind that is read of which this is a misspelling or a wrong API version; empty if none."""
    group = api_version.rpartition("/")[0]
    if kind in _LOOKALIKES or kind.endswith("List"):
        return ""
    names = {
        name.lower(): name
        for name, model in KINDS.items()
        if group in _BUILT_IN_GROUPS or model.model_fields["api_version"].default.startswith(f"{group}/")
    }
    transposed = [name for name in names if sorted(name) == sorted(kind.lower())]
    matches = transposed or get_close_matches(kind.lower(), names, n=1, cutoff=0.82)
    return names[matches[0]] if matches else ""
