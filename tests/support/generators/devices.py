"""Random rounds in which pods claim devices, on top of every other constraint family.

The rounds include:

- devices that are available on one node, in one zone, or on all nodes;
- devices that differ in an attribute that a constraint compares, or lack it, and tainted devices;
- partitions whose shared counters are in the same slice or in a separate one;
- devices that are shared by capacity, some of which is already in use;
- requests for an exact count, for all devices, and for the first available alternative;
- claims of one pod, of several pods and of a pod group, and claims that do not exist;
- allocated claims that are reserved for running pods, for a pending pod, or for no pod;
- adminAccess and extended resources.
"""

from dataclasses import replace
from random import Random
from typing import NamedTuple

from hypothesis import strategies as st

from kubestow.models.kubernetes.pod import PodResourceClaim, PodResourceClaimStatus
from support.builders.core import FIELDS, KEYS
from support.builders.devices import (
    DRIVER,
    alternative,
    claim,
    device_class,
    first_of,
    gpu,
    request,
    slice_,
    slice_on,
    taint_rule,
    zone,
)
from support.generators.choices import Choices
from support.generators.groups import GroupGenerator
from support.generators.rounds import GPU, SMALL, Size, generate

WITH_GROUPS = Size(nodes=(2, 2, 3, 4), running=(0, 1, 2), pending=(2, 3, 4, 5), apps=2, cores=5)
TINY = Size(nodes=(1, 2, 2, 3, 4), running=(0, 1, 2, 3), pending=(1, 2, 3, 3, 4, 5), apps=2, cores=5)

MAX_DEVICES = 6
"""The maximum number of devices in a tiny round."""

FEATURES = {
    "network": 0.35,  # devices that several nodes can access
    "models": 0.6,  # the attribute "model"
    "links": 0.6,  # the attribute "link"
    "taints": 0.25,
    "rules": 0.1,  # DeviceTaintRules
    "partitions": 0.25,
    "shares": 0.25,  # devices that are shared by capacity
    "per device": 0.1,  # perDeviceNodeSelection
    "all": 0.2,  # allocationMode All
    "first": 0.45,  # firstAvailable
    "match": 0.4,  # matchAttribute
    "distinct": 0.2,  # distinctAttribute
    "admin": 0.15,  # adminAccess
    "common": 0.45,  # claims that several pods use
    "held": 0.5,  # running pods with devices
    "idle": 0.35,  # allocated claims that may be deallocated
    "from template": 0.2,
    "extended": 0.2,  # a DeviceClass that serves an extended resource
    "missing": 0.08,  # pods that name a claim that does not exist
    "outdated": 0.08,  # a slice of the pool's previous generation
    "unguarded": 0.05,  # selectors that fail on a missing attribute
}
"""The probability that a round uses each feature."""


def tiny_devices(seed):
    """Return the tiny round of a seed."""
    return device_round(Random(seed), TINY, f"tiny-devices-{seed}")


def small_devices(seed):
    """Return the small round of a seed."""
    return device_round(Random(seed), SMALL, f"small-devices-{seed}", max_devices=16)


def tiny_mixed(seed):
    """Return the tiny round of a seed, with groups and devices."""
    return mixed(Random(seed), WITH_GROUPS, f"tiny-mixed-{seed}")


def small_mixed(seed):
    """Return the small round of a seed, with groups and devices."""
    return mixed(Random(seed), SMALL, f"small-mixed-{seed}", max_devices=16)


tiny_device_rounds = st.randoms(use_true_random=False).map(
    lambda rng: device_round(rng, TINY, "tiny-devices")
)


def device_round(rng, size, name, *, max_devices=MAX_DEVICES):
    """Generate a round, then add devices to its nodes and claims to its pods."""
    return _DeviceGenerator(rng, generate(rng, size, name, frequency=0.35), max_devices).snapshot()


def mixed(rng, size, name, *, max_devices=MAX_DEVICES):
    """Make a round with pod groups and devices."""
    return _DeviceGenerator(
        rng, GroupGenerator(rng, generate(rng, size, name, frequency=0.25)).snapshot(), max_devices
    ).snapshot()


class _RequestSpec(NamedTuple):
    """The arguments of the builders `request` and `alternative`."""

    selectors: tuple
    fields: dict


class _ClaimSpec(NamedTuple):
    """The arguments of the builder `claim`."""

    requests: list
    constraints: dict


class _ClaimChoice(NamedTuple):
    """How a pod gets one of its claims."""

    source: str  # "own", "from template", "group" or "common"
    common_name: str | None = None  # only for "common": the existing claim that the pod joins
    spec: _ClaimSpec | None = None  # for the other sources: the claim to create


class _DeviceGenerator(Choices):
    def __init__(self, rng, base_round, max_devices):
        super().__init__(rng, FEATURES)
        self.base = base_round
        self.devices_left = max_devices
        self.objects = []
        self.preallocatable = {}  # by node, the devices that claims may already hold in the input
        self.groups = {group.key: group for group in base_round.pod_groups}
        self.common_claims = []  # the names of the claims that several pods may use
        self.claims_by_template = {}
        self.claim_count = 0

    def snapshot(self):
        """Add devices to the nodes, then claims to the pods, and return the round."""
        self.objects.append(device_class("gpu"))
        self.objects.append(device_class("fine", f'device.driver == "{DRIVER}" && {self._model("a")}'))
        if self.uses("extended"):
            self.objects.append(device_class("served", f'device.driver == "{DRIVER}"', serves=GPU))
        for node in self.base.nodes:
            self._add_local_devices(node.name)
        self._add_network_devices()
        if self.uses("rules"):
            self.objects.append(taint_rule("rule", "worn", "NoSchedule", device=self.pick("g0", "g1")))
        if self.uses("common") or self.uses("idle"):
            self.common_claims = self._add_common_claims()
        pods = tuple(self._pod(pod) for pod in self.base.pods)
        fields = {"pod_groups": tuple(self.groups.values())}
        parts = {field: [] for field in FIELDS.values()}
        for item in self.objects:
            parts[FIELDS[type(item)]].append(item)
        fields |= {field: tuple(items) for field, items in parts.items() if items}
        return replace(self.base, pods=pods, **fields)

    # -- devices --

    def _add_local_devices(self, node):
        if self.uses("partitions") and self.devices_left >= 3 and self.chance(0.5):
            self._add_partitions(node)
            return
        number = min(self.devices_left, self.pick(0, 1, 2, 2, 3))
        self.devices_left -= number
        devices = [self._device(f"g{k}") for k in range(number)]
        if self.uses("per device") and devices and self.chance(0.6):
            locations = [
                self.pick({"nodeName": node}, {"nodeName": node}, {"allNodes": True}) for _ in devices
            ]
            devices = [device | location for device, location in zip(devices, locations, strict=True)]
            self.objects.append(slice_(f"{node}-each", *devices, pool=node, perDeviceNodeSelection=True))
        elif devices:
            # A pool that announces two slices is incomplete, because only this one exists.
            slice_count = self.pick(1, 1, 1, 1, 1, 1, 2)
            self.objects.append(slice_on(node, *devices, of=slice_count))
        if self.uses("outdated") and devices and self.chance(0.5):
            old = gpu("old", model="a", link=0)
            self.objects.append(slice_on(node, old, name=f"{node}-old", generation=0))
        self.preallocatable[node] = devices

    def _add_partitions(self, node):
        """Add a card that can be allocated whole or in halves."""
        self.devices_left -= 3
        takes = {"full": "4", "half-0": "2", "half-1": self.pick("2", "2", "3")}
        devices = [self._device(name, takes={"card": {"memory": amount}}) for name, amount in takes.items()]
        counters = {"card": {"memory": "4"}}
        if self.chance(0.5):
            self.objects.append(slice_on(node, *devices, counters=counters))
        else:
            self.objects.append(slice_on(node, *devices, of=2))
            self.objects.append(slice_(f"{node}-counters", pool=node, of=2, counters=counters, nodeName=node))
        # Two allocated partitions could already exceed the counter, so only one may be.
        self.preallocatable[node] = self.rng.sample(devices, 1)

    def _add_network_devices(self):
        number = min(self.devices_left, self.pick(1, 2)) if self.uses("network") else 0
        if not number:
            return
        self.devices_left -= number
        devices = [self._device(f"n{k}") for k in range(number)]
        zones = [node.metadata.labels.get(KEYS["zone"]) for node in self.base.nodes]
        location = self.pick({"nodeSelector": zone(self.pick(*zones) or "z1")}, {"allNodes": True})
        self.objects.append(slice_("net", *devices, **location))

    def _device(self, name, **more):
        fields = {}
        if self.uses("models") and self.chance(0.9):
            fields["model"] = self.pick("a", "a", "a", "b")
        if self.uses("links") and self.chance(0.9):
            fields["link"] = self.pick(0, 0, 1)
        if self.uses("taints") and self.chance(0.4):
            fields["taints"] = [(self.pick("worn", "slow"), self.pick("NoSchedule", "NoExecute", "None"))]
        if self.uses("shares") and self.chance(0.5):
            policy = self.pick(
                None,
                {"default": "1"},
                {"default": "2", "validRange": {"min": "2", "step": "2", "max": "4"}},
                {"default": "2", "validValues": ["2", "4"]},
            )
            fields |= {"shared": True, "capacity": {"memory": ("4", policy) if policy else "4"}}
        return gpu(name, **fields, **more)

    def _model(self, *values):
        """Return an expression for these models; in most rounds it guards against a missing attribute."""
        listed = ", ".join(f'"{value}"' for value in values)
        expression = f'device.attributes["{DRIVER}"].model in [{listed}]'
        if self.uses("unguarded"):
            return expression
        guard = f'"{DRIVER}" in device.attributes && "model" in device.attributes["{DRIVER}"]'
        return f"{guard} && {expression}"

    # -- requests --

    def _claim_spec(self, admin=True):
        """Choose a claim's requests and constraints; `admin` allows requests with adminAccess."""
        requests = [self._request(f"r{k}", admin) for k in range(self.pick(1, 1, 1, 1, 2))]
        fields = {}
        names = [item["name"] for item in requests]
        if self.uses("match") and self.chance(0.5):
            fields["match"] = self.pick("model", "link")
        if self.uses("distinct") and self.chance(0.5):
            fields["distinct"] = self.pick("model", "link")
        if fields and self.chance(0.3):
            fields["over"] = [self.pick(*names)]
        return _ClaimSpec(requests, fields)

    def _request(self, name, admin):
        if self.uses("first") and self.chance(0.6):
            specs = [self._request_spec() for _ in range(self.pick(2, 2, 3))]
            if self.chance(0.6):
                # Make the first alternative demanding, and the last one easy to satisfy.
                specs[0].fields.update(count=2, mode=None)
                specs[-1] = _RequestSpec(selectors=(), fields={"of": "gpu", "tolerate": ("worn", "slow")})
            alternatives = [
                alternative(f"a{k}", *spec.selectors, **spec.fields) for k, spec in enumerate(specs)
            ]
            return first_of(name, *alternatives)
        expressions, request_fields = self._request_spec()
        if admin and self.uses("admin") and self.chance(0.4):
            request_fields["admin"] = True
        return request(name, *expressions, **request_fields)

    def _request_spec(self):
        selective_class = "fine" if self.uses("models") else "gpu"
        request_fields = {"of": self.pick("gpu", "gpu", "gpu", selective_class)}
        expressions = (
            (self._model(self.pick("a", "a", "b")),) if self.uses("models") and self.chance(0.3) else ()
        )
        if self.uses("all") and self.chance(0.4):
            request_fields["mode"] = "All"
        else:
            request_fields["count"] = self.pick(1, 1, 1, 1, 2)
        if self.uses("taints") or self.uses("rules"):
            request_fields["tolerate"] = self.pick((), ("worn",), ("worn", "slow"))
        if self.uses("shares") and self.chance(0.6):
            request_fields["capacity"] = {"memory": self.pick("1", "2", "3")}
        return _RequestSpec(expressions, request_fields)

    # -- claims that several pods may use --

    def _add_common_claims(self):
        names = []
        for k in range(self.pick(1, 1, 2)):
            name = f"common-{k}"
            if self.uses("idle") and self.chance(0.6) and self._add_idle_claim(name):
                names.append(name)
            elif self.uses("common"):
                requests, fields = self._claim_spec()
                self.objects.append(claim(name, *requests, **fields))
                names.append(name)
        return names

    def _add_idle_claim(self, name):
        """Add an allocated claim that is reserved for a pending pod, a running pod or no pod."""
        node = self.pick(*(node.name for node in self.base.nodes))
        allocation = self._take_device(node)
        if allocation is None:
            return False
        pending = [
            pod.name for pod in self.base.pods if not pod.spec.node_name and pod.namespace == "default"
        ]
        running = [
            pod.name for pod in self.base.pods if pod.spec.node_name == node and pod.namespace == "default"
        ]
        users = self.pick([], [], self.rng.sample(pending, 1) if pending else [], running[:1])
        self.objects.append(claim(name, request("r"), has=[allocation], at=node, users=users))
        return True

    def _take_device(self, node):
        """Take a node's next free device, and return it as an entry of `claim(has=...)`, or None."""
        free = self.preallocatable.get(node)
        if not free:
            return None
        device = free.pop()
        request_name, pool = "r", node
        if not device["allowMultipleAllocations"]:
            return request_name, pool, device["name"]
        amounts = {f"{DRIVER}/memory": self.pick("1", "2")}
        share = {"shareID": f"share-{node}-{len(free)}", "consumedCapacity": amounts}
        return request_name, pool, device["name"], share

    # -- pods --

    def _pod(self, pod):
        if pod.namespace != "default":
            return pod
        if pod.spec.node_name:
            return self._running(pod)
        template = pod.name.partition("-")[0]  # copies of a pod are named TEMPLATE-NUMBER
        if template not in self.claims_by_template:
            self.claims_by_template[template] = self._choose_claims() if self.chance(0.75) else []
        entries, statuses = [], []
        for k, choice in enumerate(self.claims_by_template[template]):
            entry, status = self._entry(pod, f"e{k}", choice)
            entries.append(entry)
            statuses += status
        return self._with_claims(pod, entries, statuses)

    def _running(self, pod):
        allocation = self._take_device(pod.spec.node_name) if self.uses("held") and self.chance(0.6) else None
        if allocation is None:
            return pod
        name = f"of-{pod.name}"
        self.objects.append(
            claim(name, request("r"), has=[allocation], at=pod.spec.node_name, users=[pod.name])
        )
        return self._with_claims(pod, [PodResourceClaim(name="e0", resource_claim_name=name)], [])

    def _with_claims(self, pod, entries, statuses):
        return pod.model_copy(
            update={
                "spec": pod.spec.model_copy(update={"resource_claims": tuple(entries)}),
                "status": pod.status.model_copy(update={"resource_claim_statuses": tuple(statuses)}),
            }
        )

    def _choose_claims(self):
        """Choose the claims of a pod; all copies of its template get the same."""
        # Repeated entries are more likely. "own" is a claim that only this pod uses.
        sources = ["own"] * 3
        if self.common_claims:
            sources += ["common"] * 2
        if self.uses("from template"):
            sources.append("from template")
        if self.groups:
            sources += ["group"] * 2
        choices = []
        for _ in range(self.pick(1, 1, 1, 1, 2)):
            source = self.pick(*sources)
            if source == "common":
                choices.append(_ClaimChoice(source, common_name=self.pick(*self.common_claims)))
            else:
                choices.append(_ClaimChoice(source, spec=self._claim_spec()))
        return choices

    def _entry(self, pod, entry_name, choice):
        """Return a `resourceClaims` entry of a pod and its statuses; add the claim if the pod owns it."""
        if choice.source == "common":
            return PodResourceClaim(name=entry_name, resource_claim_name=choice.common_name), []
        reference = pod.spec.scheduling_group
        group = self.groups.get(f"{pod.namespace}/{reference.pod_group_name}") if reference else None
        if choice.source == "group" and group is not None:
            return self._group_claim_entry(group, entry_name, choice.spec)
        self.claim_count += 1
        name = f"own-{self.claim_count}"
        if not (self.uses("missing") and self.chance(0.3)):
            owner = pod.name if choice.source == "from template" else None
            self.objects.append(claim(name, *choice.spec.requests, owner=owner, **choice.spec.constraints))
        if choice.source == "from template":
            template_entry = PodResourceClaim(name=entry_name, resource_claim_template_name="t")
            return template_entry, [PodResourceClaimStatus(name=entry_name, resource_claim_name=name)]
        return PodResourceClaim(name=entry_name, resource_claim_name=name), []

    def _group_claim_entry(self, group, entry_name, claim_spec):
        """Return an entry for a claim of the pod's group, which all members share."""
        name = f"of-{group.name}-{entry_name}"
        item = PodResourceClaim(name=entry_name, resource_claim_name=name)
        if item not in group.spec.resource_claims:
            self.objects.append(claim(name, *claim_spec.requests, **claim_spec.constraints))
            spec = group.spec.model_copy(update={"resource_claims": (*group.spec.resource_claims, item)})
            self.groups[group.key] = group.model_copy(update={"spec": spec})
        return item, []
