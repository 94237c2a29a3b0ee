"""Build the nodes, run some workloads on them, and submit more."""

import collections
import datetime
import random
import uuid
from collections.abc import Callable, Iterable
from typing import Any, Final, NamedTuple

from .workloads import GPU, MIG, NIC, Record, Workload, workload_mix

ZONE, RACK, HOST = "topology.kubernetes.io/zone", "topology.example.com/rack", "kubernetes.io/hostname"
_DRA, _GUARD = "resource.k8s.io/v1", "allowDisruptionByPriorityGreaterThanOrEqual"
_CLASSES: Final = {
    "edge": (10000, None),
    "serving": (1000, 10000),
    "training": (500, 1000),
    "dev": (100, 1000),
    "batch": (0, None),
}
# Cores, GiB, GPUs, GiB per GPU, further GPUs in MIG mode, NICs, and Gbit/s per NIC.
_SHAPES: Final = {
    "h100": (96, 960, 8, 80, 0, 2, 400),
    "a100": (48, 480, 3, 80, 1, 1, 200),
    "l40s": (48, 360, 4, 48, 0, 1, 100),
}
# Some placements of an A100: the profile, and its memory slices.
_PARTITIONS: Final = [
    (profile, range(first, first + size))
    for profile, size, starts in (("3g", 4, (0, 4)), ("2g", 2, (0, 2, 4)), ("1g", 1, (4, 5, 6)))
    for first in starts
]


class _Devices(NamedTuple):
    gpus: list[int]
    share: tuple[int, int]
    partitions: list[range]
    nics: list[int]


class _Node:
    """The free capacity of a node."""

    def __init__(self, name: str, shape: str, zone: str) -> None:
        cores, gib, n_gpus, self.vram, n_mig, n_nics, speed = _SHAPES[shape]
        self.name, self.zone, self.cpu, self.mem = name, zone, cores - 2, gib - 16
        self.gpus, self.nics, self.slices = (
            [(self.vram, 100)] * n_gpus,
            [speed] * n_nics,
            set(range(8 * n_mig)),
        )

    def find(self, w: Workload) -> _Devices | None:
        if w.cpu > self.cpu or w.mem > self.mem or (w.hbm and self.vram < 80):
            return None
        share, count = (w.share, 1) if w.share else ((self.vram, 100), w.gpus)
        gpus = [i for i, free in enumerate(self.gpus) if free[0] >= share[0] and free[1] >= share[1]][:count]
        partitions = [own for profile, own in _PARTITIONS if profile == w.mig and self.slices >= set(own)][:1]
        nics = [i for i, free in enumerate(self.nics) if 0 < w.nic <= free][:1]
        fits = (len(gpus), len(partitions), len(nics)) == (count, bool(w.mig), bool(w.nic))
        return _Devices(gpus, share, partitions, nics) if fits else None

    def take(self, w: Workload, devices: _Devices, sign: int = 1) -> None:
        self.cpu -= sign * w.cpu
        self.mem -= sign * w.mem
        for i in devices.gpus:
            self.gpus[i] = (
                self.gpus[i][0] - sign * devices.share[0],
                self.gpus[i][1] - sign * devices.share[1],
            )
        for slices in devices.partitions:
            self.slices ^= set(slices)
        for i in devices.nics:
            self.nics[i] -= sign * w.nic


def _shared(name: str, **capacities: tuple[str, str]) -> Record:
    capacity = {
        key: {"value": total, "requestPolicy": {"default": total, "validRange": {"min": step, "step": step}}}
        for key, (total, step) in capacities.items()
    }
    return {"name": name, "allowMultipleAllocations": True, "capacity": capacity}


def _attributes(**values: str) -> Record:
    return {"attributes": {key: {"string": value} for key, value in values.items()}}


def _counters(slices: Iterable[int]) -> Record:
    return {f"slice-{number}": {"value": "1"} for number in slices}


class _Platform:
    def __init__(self, seed: int) -> None:
        self.rng, self.total = random.Random(seed), collections.Counter[str]()
        self.items: list[Record] = []
        self.nodes: list[_Node] = []
        self.racks: list[list[_Node]] = []

    def add(self, api: str, kind: str, name: str, metadata: Record | None = None, **body: Any) -> None:
        self.items.append(
            {"apiVersion": api, "kind": kind, "metadata": {"name": name, **(metadata or {})}, **body}
        )

    def _uid(self) -> str:
        return str(uuid.UUID(int=self.rng.getrandbits(128), version=4))

    def add_rack(self, size: int) -> None:
        number, rng = len(self.racks), self.rng
        shape = (
            ["h100", "a100", "h100", "l40s"][number]
            if number < 4
            else rng.choices(list(_SHAPES), [5, 3, 2])[0]
        )
        zone = "zone-" + ("abc"[number % 3] if number < 6 else rng.choices("abc", [45, 35, 20])[0])
        self.racks.append([_Node(f"node-{len(self.nodes) + k:04}", shape, zone) for k in range(size)])
        for node in self.racks[-1]:
            self.nodes.append(node)
            self.total.update(gpu=len(node.gpus) + bool(node.slices), cpu=node.cpu, mem=node.mem)
            amounts = {"cpu": str(node.cpu), "memory": f"{node.mem}Gi", "pods": "110"}
            labels = {
                HOST: node.name,
                ZONE: zone,
                RACK: f"rack-{number:03}",
                "node.kubernetes.io/instance-type": shape,
            }
            self.add(
                "v1",
                "Node",
                node.name,
                {"labels": labels},
                status={"allocatable": amounts, "capacity": amounts},
            )
            self._add_devices(node, shape)

    def _add_devices(self, node: _Node, shape: str) -> None:
        capacities = {"memory": (f"{node.vram}Gi", "1Gi"), "compute": ("100", "5")}
        cards = [
            _shared(f"gpu-{i}", **capacities) | _attributes(type="gpu", model=shape)
            for i in range(len(node.gpus))
        ]
        nics = [_shared(f"nic-{i}", bandwidth=(f"{speed}G", "5G")) for i, speed in enumerate(node.nics)]
        slices = {GPU: [{"devices": cards}], NIC: [{"devices": nics}]}
        if node.slices:
            for profile, own in _PARTITIONS:
                cards.append({"name": f"mig-{profile}-{own[0]}", **_attributes(type="mig", profile=profile)})
                cards[-1]["consumesCounters"] = [{"counterSet": "card", "counters": _counters(own)}]
            slices[GPU].append({"sharedCounters": [{"name": "card", "counters": _counters(range(8))}]})
        for driver, bodies in slices.items():
            pool = {"name": node.name, "generation": 1, "resourceSliceCount": len(bodies)}
            for i, body in enumerate(bodies):
                spec = {"driver": driver, "nodeName": node.name, "pool": pool, **body}
                self.add(_DRA, "ResourceSlice", f"{node.name}-{driver[:3]}-{i}", spec=spec)

    def _pod_spec(self, w: Workload) -> Record:
        priority, guard = _CLASSES[w.rank]
        spec: Record = {"priorityClassName": w.rank, "priority": priority}
        if w.gang and not w.n_pods:
            group = {
                "schedulingPolicy": {"gang": {"minCount": w.size}},
                "schedulingConstraints": {"topology": [{"key": RACK}]},
                "disruptionMode": "PodGroup",
            }
            self.add(
                "scheduling.k8s.io/v1alpha2",
                "PodGroup",
                w.name,
                {"namespace": w.namespace},
                spec=spec | group,
            )
        resources = {"requests": {"cpu": str(w.cpu), "memory": f"{w.mem}Gi"}}
        spec["containers"] = [{"name": "main", "image": f"example.com/{w.kind}:1", "resources": resources}]
        if guard:
            spec[_GUARD] = guard
        if w.gang:
            spec["schedulingGroup"] = {"podGroupName": w.name}
        if w.skew:
            spec["topologySpreadConstraints"] = [
                {
                    "maxSkew": w.skew,
                    "minDomains": w.min_domains,
                    "topologyKey": ZONE,
                    "whenUnsatisfiable": "DoNotSchedule",
                    "labelSelector": {"matchLabels": {"app": w.name}},
                }
            ]
        return spec

    def _allocation(self, w: Workload, node: str, devices: _Devices) -> Record:
        def result(driver: str, device: str, **consumed: str) -> Record:
            share = {"shareID": self._uid(), "consumedCapacity": consumed} if consumed else {}
            return {"request": driver[:3], "driver": driver, "pool": node, "device": device, **share}

        memory, compute = devices.share
        results = [result(GPU, f"gpu-{i}", memory=f"{memory}Gi", compute=str(compute)) for i in devices.gpus]
        results += [result(GPU, f"mig-{w.mig}-{slices[0]}") for slices in devices.partitions]
        results += [result(NIC, f"nic-{i}", bandwidth=f"{w.nic}G") for i in devices.nics]
        term = {"matchFields": [{"key": "metadata.name", "operator": "In", "values": [node]}]}
        return {"devices": {"results": results}, "nodeSelector": {"nodeSelectorTerms": [term]}}

    def _add_pod(
        self, w: Workload, age: int, node: _Node | None = None, devices: _Devices | None = None
    ) -> None:
        name, uid, spec = f"{w.name}-{w.n_pods}", self._uid(), self._pod_spec(w)
        created = (datetime.datetime(2026, 6, 1, 8) - datetime.timedelta(seconds=age)).isoformat() + "Z"
        w.n_pods += 1
        status: Record = {"phase": "Pending"}
        if node:
            w.n_running += 1
            w.zones[node.zone] += 1
            spec["nodeName"] = node.name
            status = {
                "phase": "Running",
                "startTime": created,
                "conditions": [{"type": "Ready", "status": "True"}],
            }
        if requests := list(w.requests()):
            spec["resourceClaims"] = [{"name": "devices", "resourceClaimName": name}]
            spec["containers"][0]["resources"]["claims"] = [{"name": "devices"}]
            self.add(
                _DRA,
                "ResourceClaim",
                name,
                {"namespace": w.namespace},
                spec={"devices": {"requests": requests}},
            )
            if node and devices:
                self.items[-1]["metadata"]["finalizers"] = ["resource.kubernetes.io/delete-protection"]
                self.items[-1]["status"] = {
                    "allocation": self._allocation(w, node.name, devices),
                    "reservedFor": [{"resource": "pods", "name": name, "uid": uid}],
                }
        metadata = {
            "namespace": w.namespace,
            "uid": uid,
            "creationTimestamp": created,
            "labels": {"app": w.name, "role": w.kind},
        }
        self.add("v1", "Pod", name, metadata, spec=spec, status=status)

    def _start_gang(self, w: Workload, age: int) -> None:
        for rack in self.rng.sample(self.racks, min(12, len(self.racks))):
            members: list[tuple[_Node, _Devices]] = []
            for node in rack:
                while len(members) < w.size and (devices := node.find(w)):
                    node.take(w, devices)
                    members.append((node, devices))
            for node, devices in members:
                if len(members) == w.size:
                    self._add_pod(w, age, node, devices)
                else:
                    node.take(w, devices, -1)
            if w.n_running:
                return

    def _start_replicas(self, w: Workload, age: int) -> None:
        zones = {rack[0].zone for rack in self.racks}
        for i in range(w.size):
            minimum = min(w.zones[zone] for zone in zones) if w.min_domains <= len(zones) else 0
            for node in self.rng.sample(self.nodes, min(40, len(self.nodes))):
                if (not w.skew or w.zones[node.zone] - minimum < w.skew) and (devices := node.find(w)):
                    node.take(w, devices)
                    self._add_pod(w, age - i, node, devices)
                    break

    def start(self, resource: str, share: float, new: Callable[[], Workload]) -> list[Workload]:
        """Run new workloads until they use a share of a resource."""
        started, left, misses = [], share * self.total[resource], 0
        while left > 0 and misses < 20:
            w = new()
            if w.size * getattr(w, resource) <= 2 * left:
                (self._start_gang if w.gang else self._start_replicas)(w, self.rng.randint(3600, 200000))
            misses = 0 if w.n_running else misses + 1
            left -= w.n_running * getattr(w, resource)
            started += [w] * bool(w.n_running)
        return started

    def submit(
        self, resource: str, share: float, new: Callable[[], Workload], growing: list[Workload]
    ) -> None:
        """Add pending pods for a share of a resource, mostly to the `growing` workloads."""
        rng, left, misses = self.rng, share * self.total[resource], 0
        rng.shuffle(growing)
        while left > 0 and misses < 20:
            w = growing.pop() if growing and rng.random() < 0.8 else new()
            count = max(1, round(w.size * rng.uniform(0.4, 1.3))) if w.n_running else w.size
            if count * getattr(w, resource) > 2 * left:
                misses += 1
                continue
            age = rng.randint(5, 240)
            for _ in range(count):
                self._add_pod(w, age)
            left -= count * getattr(w, resource)

    def add_pdb(self, w: Workload, share: float) -> None:
        allowed = round(w.n_running * share)
        spec = {"minAvailable": w.n_running - allowed, "selector": {"matchLabels": {"app": w.name}}}
        status = {
            "observedGeneration": 1,
            "disruptionsAllowed": allowed,
            "currentHealthy": w.n_running,
            "desiredHealthy": w.n_running - allowed,
            "expectedPods": w.n_pods,
        }
        metadata = {"namespace": w.namespace, "generation": 1}
        self.add("policy/v1", "PodDisruptionBudget", w.name, metadata, spec=spec, status=status)


def inference_cluster(seed: int, n_nodes: int) -> list[Record]:
    """Return the manifests of a round."""
    platform = _Platform(seed)
    for name in ("platform", *(f"team-{i}" for i in range(8))):
        platform.add("v1", "Namespace", name)
    for name, (value, guard) in _CLASSES.items():
        platform.add(
            "scheduling.k8s.io/v1",
            "PriorityClass",
            name,
            None,
            value=value,
            **({_GUARD: guard} if guard else {}),
        )
    for name in GPU, MIG, NIC:
        test = f"'{NIC}'" if name == NIC else f"'{GPU}' && device.attributes['{GPU}'].type == '{name[:3]}'"
        selectors = [{"cel": {"expression": f"device.driver == {test}"}}]
        platform.add(_DRA, "DeviceClass", name, spec={"selectors": selectors})
    rack_size = 2 if n_nodes < 16 else 4 if n_nodes < 100 else 8
    for first in range(0, n_nodes, rack_size):
        platform.add_rack(min(rack_size, n_nodes - first))
    workloads = []
    for resource, running, pending, new in workload_mix(platform.rng, n_nodes, rack_size):
        workloads += (started := platform.start(resource, running, new))
        platform.submit(resource, pending, new, [w for w in started if w.skew])
    for workload in workloads:
        if workload.budget is not None:
            platform.add_pdb(workload, workload.budget)
    return platform.items
