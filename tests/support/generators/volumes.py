"""Random rounds in which pods have volumes, on top of every other constraint family.

The rounds include:

- static volumes of different sizes on one node, which only some claims can bind;
- claims that several pods use, and ReadWriteOncePod claims that are in use;
- dynamic provisioning that is limited by zone or by storage capacity, and claims with a selected node;
- attachment limits, some already exceeded, and volumes that are attached without a pod;
- in-tree disks, and volumes that are reserved for a claim.
"""

from dataclasses import replace
from random import Random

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
    "exclusive": 0.3,
    "limits": 0.6,
    "disks": 0.3,
    "attachments": 0.2,
    "reserved": 0.2,
    "capacity": 0.4,
}
"""The share of rounds that use each kind of volume."""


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
        kind = self.pick("bound", "bound", "wait", "both", "make")
        if kind == "bound":
            self._add_bound_claim(name, namespace, modes)
        else:
            self.storage.append(claim(name, self.pick(1, 2), kind, namespace=namespace, modes=modes))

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
            Volume.model_validate({"name": f"v{k}"} | self._source(pod, *volume_choice))
            for k, volume_choice in enumerate(self.volumes_by_template[template])
        ]
        return pod.model_copy(update={"spec": pod.spec.model_copy(update={"volumes": tuple(volumes)})})

    def _choose_volumes(self, running):
        """Choose the volumes of a pod; all copies of its template get the same."""
        # Multiplying a list by a Boolean includes it only if the round uses that feature.
        kinds = [("bound",)] * (self.uses("bound") or running)
        if not running:
            kinds += [("wait", self.pick(1, 2, 4)), ("both", self.pick(1, 2))] * self.uses("static")
            kinds += [("make", self.pick(1, 2))] * self.uses("provisioned")
        kinds += [("shared", self.pick(*self.shared_claims))] * (
            self.uses("shared") or self.uses("exclusive")
        )
        kinds += [("disk", self.pick("d1", "d2"), self.chance(0.5))] * self.uses("disks")
        return [self.rng.choice(kinds) for _ in range(self.pick(1, 1, 2))] if kinds else []

    def _source(self, pod, kind, *details):
        if kind == "shared":
            return {"persistentVolumeClaim": {"claimName": details[0]}}
        if kind == "disk":
            return {"gcePersistentDisk": {"pdName": details[0], "readOnly": details[1]}}
        self.claim_count += 1
        name = f"own-{self.claim_count}"
        if kind == "bound":
            self._add_bound_claim(name, pod.namespace)
        else:
            self._add_unbound_claim(name, pod.namespace, kind, details[0])
        return {"persistentVolumeClaim": {"claimName": name}}

    def _add_unbound_claim(self, name, namespace, kind, size):
        details = {}
        if self.chance(0.15):
            details["select"] = {"media": "ssd"}
        if kind != "wait" and self.chance(0.1):
            details["selected"] = self.pick(*self.nodes)
        if self.chance(0.03):
            kind = "now"
        self.storage.append(claim(name, size, kind, namespace=namespace, **details))
        if self.uses("reserved") and self.chance(0.4):
            place = [self.pick(*self.nodes)]
            self.storage.append(volume(f"for-{name}", size, kind, on=place, to=f"{namespace}/{name}"))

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
            size, kind = self.pick(1, 2, 2, 4, 5), self.pick("wait", "wait", "wait", "both")
            self.storage.append(volume(f"free-{k}", size, kind, labels=labels, modes=modes, **location))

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
