"""Add volumes to a generated round: zonal disks, bound and unbound claims, and attachment limits."""

from __future__ import annotations

from typing import TYPE_CHECKING

from .base_round import ZONE, BaseRound, Manifest
from .objects import (
    manifest,
    node_selector,
)

if TYPE_CHECKING:
    from collections.abc import Iterable

_DRIVER = "disk.csi.example.com"
_CLASS = "zonal"


class Volumes:
    """Gives each pod of an app its own PersistentVolumeClaim.

    With probability `bound`, a claim is already bound to a disk in a random zone. Otherwise its disk is
    provisioned for the pod's node (`WaitForFirstConsumer`). A node can attach `volumes_per_node` disks.
    """

    def __init__(self, base: BaseRound, bound: float, volumes_per_node: int) -> None:
        self._base, self._bound = base, bound
        base.others.append(
            manifest("StorageClass", _CLASS, provisioner=_DRIVER, volumeBindingMode="WaitForFirstConsumer")
        )
        for node in base.nodes:
            name = node["metadata"]["name"]
            driver = {
                "name": _DRIVER,
                "nodeID": name,
                "topologyKeys": [ZONE],
                "allocatable": {"count": volumes_per_node},
            }
            base.others.append(manifest("CSINode", name, spec={"drivers": [driver]}))

    def __call__(self, pods: Iterable[Manifest]) -> None:
        """Give the pods of an app their claims."""
        for pod in pods:
            claim = f"data-{pod['metadata']['name']}"
            pod["spec"]["volumes"] = [{"name": "data", "persistentVolumeClaim": {"claimName": claim}}]
            self._base.others += self._claim(claim)

    def _claim(self, name: str) -> list[Manifest]:
        rng = self._base.rng
        size = {"storage": "10Gi"}
        spec = {"accessModes": ["ReadWriteOnce"], "storageClassName": _CLASS, "resources": {"requests": size}}
        claim = manifest("PersistentVolumeClaim", name, spec=spec)
        if rng.random() >= self._bound:
            return [claim]
        claim["metadata"]["annotations"] = {"pv.kubernetes.io/bind-completed": "yes"}
        claim["spec"]["volumeName"] = f"pv-{name}"
        claim["status"] = {"phase": "Bound"}
        volume_spec = {
            "accessModes": ["ReadWriteOnce"],
            "capacity": size,
            "storageClassName": _CLASS,
            "csi": {"driver": _DRIVER, "volumeHandle": f"pv-{name}"},
            "claimRef": {
                "apiVersion": "v1",
                "kind": "PersistentVolumeClaim",
                "namespace": "default",
                "name": name,
            },
            "nodeAffinity": {"required": node_selector(ZONE, rng.choice(self._base.zones))},
        }
        return [
            claim,
            manifest("PersistentVolume", f"pv-{name}", spec=volume_spec, status={"phase": "Bound"}),
        ]
