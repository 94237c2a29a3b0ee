"""What kubelets and controllers would do while a scheduler works: end victims, charge PDBs, bind volumes."""

from __future__ import annotations

from http import HTTPStatus
from typing import TYPE_CHECKING, Final

from ...models.kubernetes.annotations import BIND_COMPLETED, SELECTED_NODE
from .client import Refused
from .round_objects import Entry

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ...models.snapshot import Snapshot
    from .client import Manifest
    from .store import Store

_PROVISIONED: Final = {"nfs": {"server": "unread.invalid", "path": "/unread"}}


def key_of(manifest: Manifest) -> str:
    """Return `namespace/name`."""
    return f"{manifest['metadata']['namespace']}/{manifest['metadata']['name']}"


def leaving_pods(snapshot: Snapshot, pods: Sequence[Manifest]) -> list[Manifest]:
    """Return the victims. A pod that terminates in the input stays, unless a preemptor waits for its node."""
    deleted = [pod for pod in pods if "deletionTimestamp" in pod["metadata"]]
    if not deleted:
        return []
    terminating = {pod.key for pod in snapshot.pods if pod.is_terminating}
    waiting = [
        (pod["status"].get("nominatedNodeName"), pod["spec"].get("priority", 0))
        for pod in pods
        if "nodeName" not in pod["spec"]
    ]

    def is_awaited(spec: Manifest) -> bool:
        return any(node == spec.get("nodeName") and rank > spec.get("priority", 0) for node, rank in waiting)

    return [pod for pod in deleted if key_of(pod) not in terminating or is_awaited(pod["spec"])]


def end_victims(store: Store, snapshot: Snapshot, victims: Sequence[Manifest]) -> None:
    """Charge victims to their PodDisruptionBudgets, remove them, and release their ResourceClaims."""
    keys = set(map(key_of, victims))
    running = [
        pod for pod in snapshot.pods if pod.key in keys and pod.spec.node_name and not pod.is_terminating
    ]
    for budget in snapshot.pod_disruption_budgets:
        selector = budget.spec.selector
        used = sum(
            pod.namespace == budget.namespace and pod.name not in budget.status.disrupted_pods
            for pod in running
            if selector is not None and selector.matches(pod.metadata.labels)
        )
        if used:
            path = f"{store.collection('policy/v1', 'PodDisruptionBudget', budget.namespace)}/{budget.name}"
            allowed = store.api.call("GET", path)["status"]["disruptionsAllowed"]
            store.api.call(
                "PATCH", f"{path}/status", {"status": {"disruptionsAllowed": max(0, allowed - used)}}
            )
    for pod in victims:
        store.delete(pod)
    if any(
        pod["spec"].get("resourceClaims") or "extendedResourceClaimStatus" in pod["status"] for pod in victims
    ):
        uids = {pod["metadata"]["uid"] for pod in victims}
        for claim in store.objects("resource.k8s.io/v1", "ResourceClaim"):
            _release_claim(store, claim, uids)


def _release_claim(store: Store, claim: Manifest, uids: set[str]) -> None:
    """Drop deleted pods' reservations, and with the last the allocation, as the claim controller does."""
    users = claim["status"].get("reservedFor", [])
    remaining = [user for user in users if user["uid"] not in uids]
    if remaining == users:
        return
    path, status = store.path_of(claim), {**claim["status"], "reservedFor": remaining} if remaining else {}
    try:
        store.api.call("PUT", f"{path}/status", {**claim, "status": status})
    except Refused as error:
        if error.status != HTTPStatus.CONFLICT:
            raise
        _release_claim(store, store.api.call("GET", path), uids)  # the scheduler has reserved it meanwhile


def bind_volumes(store: Store) -> None:
    """Bind each claim for which the scheduler has chosen a volume, or a node on which to provision one."""
    chosen = {
        reference.get("uid"): volume["metadata"]["name"]
        for volume in store.objects("v1", "PersistentVolume")
        if (reference := volume["spec"].get("claimRef"))
    }
    for claim in store.objects("v1", "PersistentVolumeClaim"):
        metadata = claim["metadata"]
        if claim["spec"].get("volumeName"):
            continue
        name = chosen.get(metadata["uid"])
        if name is None and SELECTED_NODE in metadata.get("annotations", {}):
            name = _provision(store, claim)
        if name is not None:
            patch = {"metadata": {"annotations": {BIND_COMPLETED: "yes"}}, "spec": {"volumeName": name}}
            store.api.call("PATCH", store.path_of(claim), patch)


def _provision(store: Store, claim: Manifest) -> str:
    """Create a volume for a claim, with the CSI driver of its class, so that it counts in a node's limit."""
    metadata, spec = claim["metadata"], claim["spec"]
    name = f"pvc-{metadata['uid']}"
    classes = store.collection("storage.k8s.io/v1", "StorageClass")
    driver = store.api.call("GET", f"{classes}/{spec['storageClassName']}")["provisioner"]
    volume = {
        "capacity": spec["resources"]["requests"],
        "accessModes": spec["accessModes"],
        "storageClassName": spec["storageClassName"],
        "claimRef": {key: metadata[key] for key in ("namespace", "name", "uid")},
        **(_PROVISIONED if "/" in driver else {"csi": {"driver": driver, "volumeHandle": name}}),
    }
    manifest = {"apiVersion": "v1", "kind": "PersistentVolume", "metadata": {"name": name}, "spec": volume}
    store.create([Entry(manifest, is_required=True)])
    return name
