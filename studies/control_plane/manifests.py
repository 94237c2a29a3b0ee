"""Prepare documents for an API server, and rebuild the objects that have none.

A snapshot keeps only what affects scheduling, and admits trimmed manifests (docs/reference/deviations.md).
The fields that a server requires besides are filled in here, with values that no scheduling rule reads.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, Final

from ...models.errors import KubestowError
from ...models.lifecycle.owners import stable_uid

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator

    from ...models.kubernetes.meta import KubeObject
    from .client import Manifest

_IMAGE: Final = "registry.invalid/unnamed"  # no kubelet pulls it
_UNREAD_POD_FIELDS: Final = ("terminationGracePeriodSeconds", "activeDeadlineSeconds")
_ASSIGNED_METADATA: Final = (
    *("uid", "resourceVersion", "generation", "managedFields", "selfLink"),
    *("creationTimestamp", "deletionTimestamp", "deletionGracePeriodSeconds"),
)
_ASSIGNED_TO_SERVICE: Final = ("clusterIP", "clusterIPs", "ipFamilies", "healthCheckNodePort")


class Skipped(KubestowError):
    """The control plane cannot hold an instance, so the scheduler cannot be judged on it."""


def skip_reason(error: BaseException | None) -> str:
    """Return the message of an error that is, or was caused by, `Skipped`; otherwise an empty string."""
    while error is not None and not isinstance(error, Skipped):
        error = error.__cause__
    return "" if error is None else str(error)


def without_assigned_fields(manifest: Manifest) -> Manifest:
    """Remove from a manifest, in place, what a server assigns when it creates the object."""
    metadata, spec, status = (_map(manifest.get(key)) for key in ("metadata", "spec", "status"))
    for field in _ASSIGNED_METADATA:
        metadata.pop(field, None)
    owners = metadata.get("ownerReferences")
    for owner in map(_map, owners if isinstance(owners, list) else ()):
        owner.setdefault("apiVersion", "v1")
        names = (owner.get("kind"), metadata.get("namespace"), owner.get("name"))
        owner.setdefault("uid", stable_uid(*(str(name or "") for name in names)))
    kind = manifest["apiVersion"], manifest["kind"]
    if kind == ("v1", "Pod"):
        _unmerge_label_keys(spec)
        status.pop("qosClass", None)
        if not spec.get("nodeName"):
            status.pop("conditions", None)  # a new condition then shows that the pod was tried
    elif kind == ("v1", "Service") and spec.get("clusterIP") != "None":
        for field in _ASSIGNED_TO_SERVICE:
            spec.pop(field, None)
    elif kind == ("batch/v1", "Job") and "selector" in spec:
        spec["manualSelector"] = True  # the selector has the uid that another server assigned
    return manifest


def _map(value: Any) -> Manifest:
    return value if isinstance(value, dict) else {}


def _unmerge_label_keys(spec: Manifest) -> None:
    """The server merges these keys into the selector, and refuses those that are merged already."""
    for term in _with_label_keys([spec.get("affinity"), spec.get("topologySpreadConstraints")]):
        expressions = _map(term.get("labelSelector")).get("matchExpressions") or ()
        merged = {each.get("key") for each in map(_map, expressions)}
        for field in {"matchLabelKeys", "mismatchLabelKeys"} & term.keys():
            term[field] = [key for key in term[field] or () if key not in merged]


def manifest_of(item: KubeObject) -> Manifest:
    """Rebuild an object from its model."""
    manifest: Manifest = _without_blanks(item.to_manifest())
    if item.api_version.startswith("resource.k8s.io/") and item.kind != "DeviceTaintRule":
        manifest["apiVersion"] = "resource.k8s.io/v1"  # the model has that version's layout
    if complete := _COMPLETIONS.get(item.kind):
        complete(manifest)
    return without_assigned_fields(manifest)


MAPS: Final = frozenset(
    ("labels", "annotations", "matchLabels", "nodeSelector", "selector", "parameters", "attributes")
)
"""Fields whose keys and values are the user's, even if they are empty strings."""


def _without_blanks(value: Any) -> Any:
    """Remove the empty strings and lists that stand for absent fields. An empty selector selects all."""
    if isinstance(value, list):
        return list(map(_without_blanks, value))
    if not isinstance(value, dict):
        return value
    return {
        key: item if key in MAPS else _without_blanks(item)
        for key, item in value.items()
        if item not in ("", []) or key == "storageClassName"
    }


def _complete_pod(pod: Manifest) -> None:
    spec, status = pod["spec"], pod["status"]
    for field in ("queueing", *_UNREAD_POD_FIELDS):
        spec.pop(field, None)
    spec.setdefault("containers", [{"name": "main", "resources": {"requests": {}, "limits": {}}}])
    for container in (*spec["containers"], *spec.get("initContainers", ())):
        container.setdefault("image", _IMAGE)
        container.pop("volumeMounts", None)
        container.pop("restartPolicyRules", None)
        resources = container["resources"]
        for name, amount in resources["requests"].items():
            if "/" in name or name.startswith("hugepages-"):
                resources["limits"][name] = amount
    for volume in spec.get("volumes", ()):
        if "hostPath" in volume:
            volume["hostPath"] = {"path": "/unread"}
        volume.pop("sources", None)
    for field in ("containerStatuses", "initContainerStatuses"):
        for container in status.get(field, ()):
            container.pop("state", None)
    status.pop("resize", None)


def _with_label_keys(value: Any) -> Iterator[Manifest]:
    if isinstance(value, dict) and "topologyKey" in value:
        yield value
    elif isinstance(value, dict | list):
        for item in value.values() if isinstance(value, dict) else value:
            yield from _with_label_keys(item)


def _complete_controller(controller: Manifest) -> None:
    """Keep only the selector, from which the default spreading rules are made."""
    spec = controller["spec"]
    labels = spec.get("template", {}).get("metadata", {}).get("labels", {})
    is_plain = controller["kind"] == "ReplicationController"
    selector = spec.get("selector") or (labels if is_plain else {"matchLabels": labels})
    labels = labels | (selector if is_plain else selector.get("matchLabels", {}))
    template = {"metadata": {"labels": labels}, "spec": {"containers": [{"name": "main", "image": _IMAGE}]}}
    controller["spec"] = {"selector": selector, "template": template}
    controller.pop("status", None)


def _complete_service(service: Manifest) -> None:
    service["spec"] = {"selector": service["spec"]["selector"], "clusterIP": "None"}


def _complete_volume(volume: Manifest) -> None:
    spec = volume["spec"]
    sources = spec.pop("sources", ())
    if "local" in spec:
        spec["local"].setdefault("path", "/unread")
    if not spec.keys() & sources:
        spec["nfs"] = {"server": "unread.invalid", "path": "/unread"}
    spec.setdefault("accessModes", ["ReadWriteOnce"])


def _complete_claim(claim: Manifest) -> None:
    for request in claim["spec"].get("devices", {}).get("requests", ()):
        for each in (request.get("exactly", {}), *request.get("firstAvailable", ())):
            if each.get("allocationMode") == "All":
                each.pop("count", None)


def _complete_csi_node(node: Manifest) -> None:
    for driver in node["spec"].get("drivers", ()):
        driver["nodeID"] = driver.pop("nodeId", None) or driver.get("nodeID") or node["metadata"]["name"]


def _complete_budget(budget: Manifest) -> None:
    status = budget["status"]
    status.pop("conditions", None)
    status.pop("observedGeneration", None)


_COMPLETIONS: Final[dict[str, Callable[[Manifest], None]]] = {
    "Pod": _complete_pod,
    "ReplicaSet": _complete_controller,
    "StatefulSet": _complete_controller,
    "ReplicationController": _complete_controller,
    "Service": _complete_service,
    "PersistentVolume": _complete_volume,
    "ResourceClaim": _complete_claim,
    "CSINode": _complete_csi_node,
    "PodDisruptionBudget": _complete_budget,
}


def dropped_field(sent: Any, stored: Any, modelled: Any, path: str = "") -> str:
    """Return the path of a `modelled` field with content that the server has dropped, or an empty string."""
    if isinstance(sent, dict) and isinstance(stored, dict | None) and isinstance(modelled, dict):
        keys = (key for key in sent if key in modelled)
        parts = [(sent[key], (stored or {}).get(key), modelled[key], f"{path}.{key}") for key in keys]
    elif all(isinstance(each, list) and len(each) == len(sent) for each in (sent, stored, modelled)):
        parts = [
            (item, other, model, path) for item, other, model in zip(sent, stored, modelled, strict=True)
        ]
    else:
        return path.removeprefix(".") if sent and stored is None else ""
    return next(filter(None, (dropped_field(*part) for part in parts)), "")
