"""The types that all of `explain --why` shares: `Subject` and `Reason`.

The *subject* is the pending pod or group in question. A *reason* is one rule that may keep it pending, and to
*lift* a reason is to remove that rule from the snapshot.
"""

from __future__ import annotations

import json
from collections.abc import Callable, Hashable, Mapping, Sequence
from dataclasses import dataclass
from dataclasses import field as dataclass_field
from functools import cached_property
from hashlib import sha256
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from ....framework.index.cluster import Cluster
    from ....framework.index.podinfo import PodInfo
    from ....framework.rules.groups import Group
    from ....models.snapshot import Snapshot

Lift = Callable[["Snapshot"], "Snapshot"]
"""A function that returns a copy of a snapshot in which one rule no longer applies to the subject."""


@dataclass(frozen=True, kw_only=True, eq=False)
class Reason:
    """One rule of the input that applies to the subject, and may keep it pending.

    Attributes
    ----------
    kind : str
        The kind of rule, such as `taint` or `request`.
    object : str
        The kind and name of the object that has the rule, such as `Pod shop/web-0`.
    field : str
        Its location in the object.
    text : str
        A description of the rule, as it was written.
    lift : function
        Returns a snapshot without the rule.
    location : str
        For a volume that only some nodes can access, those nodes as a selector. It is not part of the rule's
        identity.
    facts : mapping
        The rule's parameters as JSON values, such as `{"key": "zone", "value": "a"}` for a nodeSelector.
    source : object
        The data behind `text` that `facts` lack: JSON values or parts of manifests. It is part of `key`.
    permanent : bool
        Whether it excludes every node, including new ones, whatever other pods do.
    translated_rule : Reason or None
        For a rule of another system, such as Kueue, the rule of the pod or group into which it was
        translated.
    merged_rules : tuple of Reason
        The rules that it combines, because lifting one lifts all. They have the same `lift` object.
    """

    kind: str
    object: str
    field: str
    text: str
    lift: Lift
    facts: Mapping[str, Any] = dataclass_field(default_factory=dict)
    source: Any = None
    location: str = ""
    permanent: bool = False
    translated_rule: Reason | None = None
    merged_rules: tuple[Reason, ...] = ()

    def document(self) -> dict[str, Any]:
        """Return it as a JSON value."""
        return {
            "key": self.stored_key(self.text),
            "kind": self.kind,
            "object": self.object,
            "field": self.field,
            "text": self.text,
            **({"location": self.location} if self.location else {}),
            **({"facts": dict(self.facts)} if self.facts else {}),
        }

    @property
    def key(self) -> str:
        """Identifies the rule in stored answers. It changes with the rule, but not with its `text`."""
        if self.translated_rule is not None:
            return self.translated_rule.key
        data = json.dumps(
            [self.object, self.field, dict(self.facts), self.source],
            sort_keys=True,
            default=lambda part: part.model_dump(mode="json", by_alias=True, exclude_defaults=True),
        )
        return f"{self.kind}-{sha256(data.encode()).hexdigest()[:12]}"

    def stored_key(self, text: str) -> str:
        """Return `key` with a checksum of the text beside it, which tells an edit from a later rewording."""
        return f"{self.key}.{sha256(text.encode()).hexdigest()[:6]}"

    @property
    def identity(self) -> tuple[str, str, str, str]:
        """Identifies the rule in answers without a `key`."""
        return self.kind, self.object, self.field, self.text


@dataclass(frozen=True, eq=False)
class Subject:
    """The subject of a question: one pod, or the pending members of a group.

    Attributes
    ----------
    cluster : Cluster
    name : str
        `Pod ns/name` or `PodGroup ns/name`.
    pods : tuple of int
        The pods, at least one.
    group : Group or None
        The group in question, or the pod's group; None for a composite group.
    whole : bool
        Whether the subject is the whole group, not one pod.
    leaves : tuple of Group
        The leaf groups of a composite group.
    by_all_labels : bool
        Whether labels that no selector reads separate classes too (`FormerRule.CLASSES_BY_ALL_LABELS`).
    """

    cluster: Cluster
    name: str
    pods: tuple[int, ...]
    group: Group | None = None
    whole: bool = False
    leaves: tuple[Group, ...] = ()
    by_all_labels: bool = False

    @property
    def groups(self) -> tuple[Group, ...]:
        """The groups whose rules apply to the pods."""
        return self.leaves if self.group is None else (self.group,)

    @cached_property
    def infos(self) -> tuple[PodInfo, ...]:
        """The `PodInfo` of each pod."""
        return tuple(self.cluster.pods[i] for i in self.pods)

    @cached_property
    def keys(self) -> frozenset[str]:
        """Keys of the pods."""
        return frozenset(info.key for info in self.infos)

    def keys_of_class(self, info: PodInfo) -> frozenset[str]:
        """Return the keys of the subject's pods that are in the same class as `info`."""
        pod_class = self._class_of(info)
        members = (other for other in self.infos if other.cls == info.cls)
        return frozenset(other.key for other in members if self._class_of(other) == pod_class)

    @property
    def representatives(self) -> tuple[PodInfo, ...]:
        """One of the subject's pods from each class. Pods of a class have the same rules."""
        # Going backwards leaves the first pod of each class in the dictionary.
        by_class = {self._class_of(info): info for info in reversed(self.infos)}
        return tuple(by_class.values())[::-1]

    def _class_of(self, info: PodInfo) -> Hashable:
        return (info.cls, frozenset(info.labels.items())) if self.by_all_labels else info.cls


def listed(names: Sequence[str], max_names: int = 4) -> str:
    """Join names, replacing the end of a long list with a count."""
    if len(names) <= max_names:
        return ", ".join(names)
    return f"{', '.join(names[: max_names - 1])} and {len(names) - max_names + 1} more"


def is_filtered_by(subject: Subject, info: PodInfo, plugin: str) -> bool:
    """Whether a plugin filters a pod. If no profile has the pod's schedulerName, the first one applies."""
    profiles = subject.cluster.profiles
    profile = profiles.get(info.scheduler) or next(iter(profiles.values()))
    return profile.filters(plugin)
