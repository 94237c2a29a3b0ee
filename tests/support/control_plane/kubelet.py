"""A stand-in for kubelets and a volume provisioner. It runs no containers."""

from datetime import UTC, datetime
from threading import Event, Thread

from support.control_plane.client import collection, pod_path
from support.control_plane.objects import ZONE, resource


def _may_wait_for_volume(pod):
    """Whether a pod is unscheduled and uses a PersistentVolumeClaim, which may need provisioning."""
    volumes = pod["spec"].get("volumes", ())
    has_claim = any("persistentVolumeClaim" in volume or "ephemeral" in volume for volume in volumes)
    return has_claim and "nodeName" not in pod["spec"]


class Kubelet(Thread):
    """Starts bound pods and removes deleted ones. Pods on the nodes in `frozen` are left as they are."""

    def __init__(self, api, frozen):
        super().__init__(daemon=True)
        self.frozen = frozen
        self._api, self._stopping = api, Event()

    def stop(self):
        self._stopping.set()
        self.join()

    def run(self):
        with self._api.session() as session:
            self._api = session
            self._poll()

    def _poll(self):
        while not self._stopping.wait(0.1):
            pods = self._api.list("Pod")
            for pod in pods:
                if pod["spec"].get("nodeName") not in (None, *self.frozen):
                    self._sync(pod)
            if any(_may_wait_for_volume(pod) for pod in pods):
                for claim in self._api.list("PersistentVolumeClaim"):
                    self._provision(claim)

    def _sync(self, pod):
        """Remove a pod that is being deleted, or report a pending one as running and ready."""
        # The uid keeps these requests away from a newer pod of the same name.
        identity = {"uid": pod["metadata"]["uid"]}

        def report(**status):
            self._api.send("PATCH", f"{pod_path(pod)}/status", {"metadata": identity, "status": status})

        if "deletionTimestamp" in pod["metadata"]:
            if pod["metadata"].get("finalizers"):  # a Job releases its pod only once that has ended
                report(phase="Failed")
            self._api.send("DELETE", pod_path(pod), {"gracePeriodSeconds": 0, "preconditions": identity})
        elif pod["status"]["phase"] == "Pending":
            now = datetime.now(UTC).strftime("%Y-%m-%dT%H:%M:%SZ")
            ready = {"type": "Ready", "status": "True", "lastTransitionTime": now}
            report(phase="Running", startTime=now, conditions=[ready])

    def _provision(self, claim):
        """Create a volume for an unbound claim, in the zone of the node that the scheduler selected."""
        meta, spec = claim["metadata"], claim["spec"]
        selected = meta.get("annotations", {}).get("volume.kubernetes.io/selected-node")
        if not selected or spec.get("volumeName"):
            return
        nodes = self._api.list("Node")
        zones = [node["metadata"]["labels"][ZONE] for node in nodes if node["metadata"]["name"] == selected]
        term = {"matchExpressions": [{"key": ZONE, "operator": "In", "values": zones}]}
        volume = {
            "capacity": spec["resources"]["requests"],
            "accessModes": spec["accessModes"],
            "storageClassName": spec["storageClassName"],
            "csi": {"driver": "disk.example.com", "volumeHandle": meta["uid"]},
            "nodeAffinity": {"required": {"nodeSelectorTerms": [term]}},
            "claimRef": {key: meta[key] for key in ("namespace", "name", "uid")},
        }
        body = resource("v1", "PersistentVolume", f"pvc-{meta['uid']}", spec=volume)
        self._api.send("POST", collection("PersistentVolume"), body)
