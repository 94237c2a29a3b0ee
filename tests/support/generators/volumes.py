"""Random rounds in which pods have volumes, on top of every other constraint family.

The rounds include:

- static volumes of different sizes on one node, which only some claims can bind;
- claims that several pods use, and ReadWriteOncePod claims that are in use;
- dynamic provisioning that is limited by zone or by storage capacity, and claims with a selected node;
- attachment limits, some already exceeded, and volumes that are attached without a pod;
- in-tree disks, and volumes that are reserved for a claim.

Each round has four StorageClasses:

    wait    binds to static volumes only, once a pod is scheduled
    make    provisions volumes in any zone
    both    has static volumes and also provisions, possibly only in some zones
    now     binds immediately, so a pod with an unbound claim of it cannot be scheduled
"""

from dataclasses import replace
from random import Random
from typing import NamedTuple

from hypothesis import strategies as st

from kubestow.models.kubernetes.volumes import Volume
from support.builders.core import FIELDS
from support.builders.storage import (
    NOW,
    PROVISIONING_CLASS,
    WAIT,
    attachment,
    claim,
    csi_driver,
    csi_node,
    storage_capacity,
    storage_class,
    volume,
)
from support.generators.choices import Choices
from support.generators.rounds import SMALL, TINY, ZONES, generate

FEATURES = {
    "static": 0.7,
    "provisioned": 0.4,
    "bound": 0.5,
    "shared": 0.5,
    "exclusive": 0.3,  # ReadWriteOncePod claims
    "limits": 0.6,  # attachment limits of CSINodes
    "disks": 0.3,  # in-tree disks
    "attachments": 0.2,  # VolumeAttachments
    "reserved": 0.2,  # volumes whose claimRef names an unbound claim
    "capacity": 0.4,  # CSIStorageCapacities
}
"""The probability that a round uses each feature."""


def tiny_volumes(seed):
    """Return the tiny round of a seed."""
    return volume_round(Random(seed), TINY, f"tiny-volumes-{seed}")


def small_volumes(seed):
    """Return the small round of a seed."""
    return volume_round(Random(seed), SMALL, f"small-volumes-{seed}")


tiny_volume_rounds = st.randoms(use_true_random=False).map(
    lambda rng: volume_round(rng, TINY, "tiny-volumes")
)


def volume_round(rng, size, name):
    """Make a round and give its pods volumes."""
    return _VolumeGenerator(rng, generate(rng, size, name)).snapshot()


class _VolumeChoice(NamedTuple):
    """One volume of a pod. The source says which other fields apply."""

    source: str  # "bound" or "unbound" (a claim of the pod's own), "shared" (a claim), or "disk" (in-tree)
    class_name: str = ""  # unbound: the StorageClass
    size: int = 0  # unbound
    name: str = ""  # shared, disk
    read_only: bool = False  # disk


class _VolumeGenerator(Choices):
    def __init__(self, rng, base_round):
        super().__init__(rng, FEATURES)
        self.base = base_round
        self.nodes = [node.name for node in base_round.nodes]
        self.storage = [
            WAIT,
            PROVISIONING_CLASS,
            NOW,
            storage_class("both", zones=self.pick(None, ZONES[:1], ZONES[1:])),
        ]
        self.volumes_by_template = {}
        self.claim_count = 0

    def snapshot(self):
        """Give every pod its volumes, then add the CSINodes and storage capacities."""
        self.shared_claims = [f"shared-{k}" for k in range(self.rng.randint(1, 2))]
        for namespace in ("default", "other"):
            for name in self.shared_claims:
                self._add_shared_claim(name, namespace)
        pods = tuple(self._pod(pod) for pod in self.base.pods)
        self._add_unbound_volumes()
        self._add_limits_and_capacities()
        parts = {field: [] for field in FIELDS.values()}
        for item in self.storage:
            parts[FIELDS[type(item)]].append(item)
        fields = {field: tuple(items) for field, items in parts.items() if items}
        return replace(self.base, pods=pods, **fields)

    # -- claims that several pods may use --

    def _add_shared_claim(self, name, namespace):
        exclusive = self.uses("exclusive") and self.chance(0.7)
        modes = ("ReadWriteOncePod",) if exclusive else ("ReadWriteOnce",)
        class_name = self.pick(None, None, "wait", "both", "make")  # None: the claim is already bound
        if class_name is None:
            self._add_bound_claim(name, namespace, modes)
        else:
            self.storage.append(claim(name, self.pick(1, 2), class_name, namespace=namespace, modes=modes))

    def _add_bound_claim(self, name, namespace="default", modes=("ReadWriteOnce",)):
        """Add a claim with the volume that it is bound to."""
        volume_name = f"{namespace}-{name}"
        location = {"on": self.rng.sample(self.nodes, self.rng.randint(1, len(self.nodes)))}
        if self.chance(0.5):
            location = {"zones": self.rng.sample(ZONES, 2)} if self.chance(0.5) else {}
        labels = {"topology.kubernetes.io/zone": self.pick("z1", "z1__z2")} if self.chance(0.2) else {}
        self.storage.append(claim(name, 1, "make", namespace=namespace, modes=modes, to=volume_name))
        self.storage.append(
            volume(
                volume_name,
                1,
                "make",
                modes=modes,
                to=f"{namespace}/{name}",
                phase="Bound",
                handle=volume_name,
                labels=labels,
                **location,
            )
        )
        if self.uses("attachments") and self.chance(0.5):
            self.storage.append(attachment(self.pick(*self.nodes), volume_name))

    # -- pods --

    def _pod(self, pod):
        template = pod.name.partition("-")[0]
        if template not in self.volumes_by_template:
            running = bool(pod.spec.node_name)
            self.volumes_by_template[template] = (
                self._choose_volumes(running) if self.chance(0.5 if running else 0.75) else []
            )
        volumes = [
            Volume.model_validate({"name": f"v{k}"} | self._source(pod, volume_choice))
            for k, volume_choice in enumerate(self.volumes_by_template[template])
        ]
        return pod.model_copy(update={"spec": pod.spec.model_copy(update={"volumes": tuple(volumes)})})

    def _choose_volumes(self, running):
        """Choose the volumes of a pod; all copies of its template get the same."""
        # Candidates are drawn even if their feature is off, so that each seed keeps its round.
        candidates = []
        if self.uses("bound") or running:
            candidates.append(_VolumeChoice("bound"))
        if not running:
            static = _VolumeChoice("unbound", class_name="wait", size=self.pick(1, 2, 4))
            static_or_provisioned = _VolumeChoice("unbound", class_name="both", size=self.pick(1, 2))
            provisioned = _VolumeChoice("unbound", class_name="make", size=self.pick(1, 2))
            if self.uses("static"):
                candidates += [static, static_or_provisioned]
            if self.uses("provisioned"):
                candidates.append(provisioned)
        shared = _VolumeChoice("shared", name=self.pick(*self.shared_claims))
        disk = _VolumeChoice("disk", name=self.pick("d1", "d2"), read_only=self.chance(0.5))
        if self.uses("shared") or self.uses("exclusive"):
            candidates.append(shared)
        if self.uses("disks"):
            candidates.append(disk)
        if not candidates:
            return []
        return [self.rng.choice(candidates) for _ in range(self.pick(1, 1, 2))]

    def _source(self, pod, choice):
        """Return the source field of a pod's volume, and add the claim if it is the pod's own."""
        if choice.source == "shared":
            return {"persistentVolumeClaim": {"claimName": choice.name}}
        if choice.source == "disk":
            return {"gcePersistentDisk": {"pdName": choice.name, "readOnly": choice.read_only}}
        self.claim_count += 1
        name = f"own-{self.claim_count}"
        if choice.source == "bound":
            self._add_bound_claim(name, pod.namespace)
        else:
            self._add_unbound_claim(name, pod.namespace, choice.class_name, choice.size)
        return {"persistentVolumeClaim": {"claimName": name}}

    def _add_unbound_claim(self, name, namespace, class_name, size):
        details = {}
        if self.chance(0.15):
            details["select"] = {"media": "ssd"}
        if class_name != "wait" and self.chance(0.1):
            details["selected"] = self.pick(*self.nodes)
        if self.chance(0.03):
            class_name = "now"
        self.storage.append(claim(name, size, class_name, namespace=namespace, **details))
        if self.uses("reserved") and self.chance(0.4):
            place = [self.pick(*self.nodes)]
            self.storage.append(volume(f"for-{name}", size, class_name, on=place, to=f"{namespace}/{name}"))

    # -- unbound volumes, and nodes --

    def _add_unbound_volumes(self):
        if not self.uses("static"):
            return
        for k in range(self.rng.randint(1, 5)):
            location = {"on": [self.pick(*self.nodes)]}
            if self.chance(0.3):
                location = {"zones": [self.pick(*ZONES)]} if self.chance(0.5) else {}
            modes = ("ReadWriteOncePod",) if self.chance(0.3) else ("ReadWriteOnce",)
            labels = {"media": self.pick("ssd", "hdd")}
            size, class_name = self.pick(1, 2, 2, 4, 5), self.pick("wait", "wait", "wait", "both")
            self.storage.append(volume(f"free-{k}", size, class_name, labels=labels, modes=modes, **location))

    def _add_limits_and_capacities(self):
        if self.uses("limits"):
            self.storage += [
                csi_node(name, volumes=self.pick(0, 1, 1, 2, 2, 3)) for name in self.nodes if self.chance(0.8)
            ]
        if self.uses("capacity"):
            self.storage.append(csi_driver(capacity=True))
            self.storage += [
                storage_capacity(self.pick(1, 2, 5), storage=self.pick("make", "both"), zone=zone)
                for zone in ZONES
            ]
