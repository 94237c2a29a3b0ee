"""A *case* is a round as a list of manifests. This module lists the parts of a case, and removes them."""

from __future__ import annotations

from contextlib import suppress
from dataclasses import replace
from typing import TYPE_CHECKING, Any, Final

import orjson

from ...instances.manifests import parse_snapshot
from ...instances.writing import configuration_manifests
from ...instances.written import objects_of, written_documents
from ...models.errors import KubestowError
from ...models.kubernetes.field_paths import value_at
from ...models.kubernetes.quantity import parse_quantity
from ...models.kubernetes.snapshot_info import SnapshotInfo
from ...models.snapshot import OBJECT_FIELDS, Documents
from ..control_plane.round_objects import DEFINITION

if TYPE_CHECKING:
    from collections.abc import Collection, Iterator, Mapping

    from ...models.snapshot import Snapshot

Manifest = dict[str, Any]
Case = list[Manifest]
Identity = tuple[str, str]
"""An object's kind, and its `namespace/name` or name."""
Rule = tuple[str, tuple[str | int, ...]]
"""A kind, and the path of a field in its objects."""

_REQUIRED: Final = frozenset(
    (
        *(
            ("apiVersion",),
            ("kind",),
            ("metadata",),
            ("spec",),
            ("metadata", "name"),
            ("metadata", "namespace"),
        ),
        *(
            ("spec", "nodeName"),
            ("spec", "containers"),
            ("spec", "containers", 0),
            ("status", "allocatable", "pods"),
        ),
        *(("spec", "containers", 0, "name"), ("spec", "containers", 0, "image")),
    )
)
_FREE_FORM: Final = (("metadata", "labels"), ("spec", "schedulerName"))
"""The fields of a pod to which a user's scheduler may give any meaning."""
_OPENED: Final = frozenset(
    (
        *("metadata", "spec", "status", "labels", "annotations", "containers", "resources", "requests"),
        *("allocatable", "affinity", "nodeAffinity", "podAffinity", "podAntiAffinity", "nodeSelector"),
        *("topologySpreadConstraints", "tolerations", "taints", "volumes"),
    )
)
"""The fields whose entries are rules of their own."""


def case_of(snapshot: Snapshot) -> Case:
    """Return a snapshot's objects without default values; the pods are in the order of their creation."""
    pods = sorted(snapshot.pods, key=lambda pod: (bool(time := pod.metadata.creation_timestamp), time or 0))
    snapshot = replace(snapshot, pods=tuple(pods))
    objects = [
        {"apiVersion": item.api_version, "kind": item.kind}
        | item.model_dump(mode="json", by_alias=True, exclude_defaults=True)
        for name in (*OBJECT_FIELDS.values(), "custom_resources")
        for item in getattr(snapshot, name)
    ]
    return [*objects, *configuration_manifests(snapshot), SnapshotInfo.raw(snapshot.now)]


def written_case_of(snapshot: Snapshot) -> Case:
    """Return the documents of a snapshot, with the kinds and fields that only a user's scheduler may read.

    If they do not give the same objects, as after an expansion or edit, return `case_of`.
    """
    documents = written_documents(snapshot)
    if documents is not None:
        settings = ("KubeSchedulerConfiguration", "SnapshotInfo")
        case = [each for each in documents.values() if each["kind"] not in settings]
        case.sort(key=lambda each: str(each["metadata"].get("creationTimestamp") or ""))
        case += [*configuration_manifests(snapshot), SnapshotInfo.raw(snapshot.now)]
        with suppress(KubestowError):
            if objects_of(loaded(case, snapshot)).keys() == objects_of(snapshot).keys():
                return case
    return case_of(snapshot)


def loaded(case: Case, original: Snapshot) -> Snapshot:
    """Read a case with the settings of the original round; raise KubestowError if it is invalid."""
    contents = ((original.name, orjson.dumps({"apiVersion": "v1", "kind": "List", "items": case})),)
    snapshot = parse_snapshot(
        contents,
        name=original.name,
        expand=None,
        feature_gates=original.feature_gates,
        documents=Documents((), contents),
    )
    settings = ("kube_version", "limits", "weight_by", "ignores_quotas")
    return replace(snapshot, release_note="", **{name: getattr(original, name) for name in settings})


def identity_of(item: Manifest) -> Identity:
    """Return an object's kind and key."""
    metadata = item.get("metadata", {})
    name = metadata.get("name", "")
    return item["kind"], f"{metadata['namespace']}/{name}" if metadata.get("namespace") else name


def keys_of(case: Case, kind: str) -> list[str]:
    """Return the keys of a kind's objects."""
    return [identity_of(item)[1] for item in case if item["kind"] == kind]


def node_of(item: Manifest) -> str | None:
    """Return the node to which an object belongs, such as a running pod or a ResourceSlice."""
    is_node = item["kind"] in ("Node", "CSINode")
    node = value_at(item, "metadata.name" if is_node else "spec.nodeName")
    return node if isinstance(node, str) else None


def workloads_of(case: Case) -> list[list[Identity]]:
    """Group the pods by their owner, or else by their labels."""
    groups: dict[str, list[Identity]] = {}
    for item in case:
        if item["kind"] == "Pod":
            metadata = item["metadata"]
            owners = [
                (owner.get("kind"), owner.get("name")) for owner in metadata.get("ownerReferences") or ()
            ]
            key = repr((metadata.get("namespace"), owners or metadata.get("labels") or metadata["name"]))
            groups.setdefault(key, []).append(identity_of(item))
    return list(groups.values())


def without(case: Case, identities: Collection[Identity]) -> Case:
    """Remove objects, and whatever belongs to a removed node."""
    removed = set(identities)
    return [
        item for item in case if identity_of(item) not in removed and ("Node", node_of(item)) not in removed
    ]


def rules_of(item: Manifest) -> list[Rule]:
    """Return the optional fields of an object, each before its own parts."""

    def paths(value: Any, path: tuple[str | int, ...]) -> Iterator[tuple[str | int, ...]]:
        for key, part in value.items() if isinstance(value, dict) else enumerate(value):
            yield (*path, key)
            is_container = path[-1:] == ("containers",)
            if isinstance(part, dict | list) and (key in _OPENED or is_container):
                yield from paths(part, (*path, key))

    if item["kind"] in (SnapshotInfo.model_fields["kind"].default, DEFINITION):
        return []
    # A node without capacity would only be an odd way to remove it.
    required = _REQUIRED | {("status",), ("status", "allocatable")} if item["kind"] == "Node" else _REQUIRED
    return [(item["kind"], path) for path in paths(item, ()) if path not in required]


def is_free_form(rule: Rule) -> bool:
    """Whether a rule is a pod's label or scheduler name."""
    return rule[0] == "Pod" and rule[1][:2] in _FREE_FORM


def without_rules(item: Manifest, rules: Collection[Rule]) -> Manifest:
    """Return a copy of an object without some fields, and without the maps and lists that become empty."""
    paths = {path for kind, path in rules if kind == item["kind"]}

    def pruned(value: Any, path: tuple[str | int, ...]) -> Any:
        if not isinstance(value, dict | list) or not any(each[: len(path)] == path for each in paths):
            return value
        entries = value.items() if isinstance(value, dict) else enumerate(value)
        parts = [
            (key, part, pruned(part, (*path, key))) for key, part in entries if (*path, key) not in paths
        ]
        kept = {key: new for key, old, new in parts if new or new == old}
        return kept if isinstance(value, dict) else list(kept.values())

    result: Manifest = pruned(item, ())
    return result


def with_pods_absorbed(case: Case, nodes: Mapping[str, str]) -> Case:
    """Remove pods, and take their requests from the allocatable resources of the given nodes."""
    used: dict[tuple[str, str], Any] = {}
    for item in case:
        kind, key = identity_of(item)
        if kind == "Pod" and key in nodes:
            for container in item["spec"].get("containers", ()):
                for resource, amount in (value_at(container, "resources.requests") or {}).items():
                    used[nodes[key], resource] = used.get((nodes[key], resource), 0) + parse_quantity(
                        str(amount)
                    )

    def smaller(node: Manifest) -> Manifest:
        allocatable = dict(node.get("status", {}).get("allocatable", {}))
        for resource, amount in allocatable.items():
            if taken := used.get((node["metadata"]["name"], resource)):
                left = max(0, parse_quantity(str(amount)) - taken)
                allocatable[resource] = str(int(left)) if left == int(left) else f"{int(left * 1000)}m"
        return node | {"status": node.get("status", {}) | {"allocatable": allocatable}}

    remaining = without(case, [("Pod", key) for key in nodes])
    return [smaller(item) if item["kind"] == "Node" else item for item in remaining]


def mirrored(case: Case) -> Case:
    """Give the nodes each other's names in reverse order, which reverses greedy's tie-breaks."""
    names = sorted(keys_of(case, "Node"))
    swapped = dict(zip(names, reversed(names), strict=True))

    def renamed(value: Any) -> Any:
        if isinstance(value, dict):
            return {key: renamed(part) for key, part in value.items()}
        if isinstance(value, list):
            return list(map(renamed, value))
        return swapped.get(value, value) if isinstance(value, str) else value

    return list(map(renamed, case))
