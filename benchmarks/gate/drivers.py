"""A contested round on nodes with 8 GPUs, whose ResourceSlices have the shapes that DRA drivers publish.

mig             H100 cards with dynamic MIG: a card and its 25 partitions draw on one set of 15 counters.
nic             Two GPUs and two NICs under each of four PCIe roots; training pods need pairs under one root.
two-capacities  Cards that are shared by memory and by percent of cores.
mixed           A third of the nodes of each shape.

About 60 % of the GPU capacity is in use, and pending pods request another 65 %. There are three priorities,
and the running services have PodDisruptionBudgets. The sizes of the jobs are invented.
"""

import collections
import random
import time
from collections.abc import Mapping, Sequence
from typing import Any

API, ROOT = "resource.k8s.io/v1", "resource.kubernetes.io/pcieRoot"
GPU, NET, SHARED = "gpu.nvidia.com", "dra.net", "hami-core-gpu.project-hami.io"
PRIORITIES, SURVIVING, REQUESTED, CARD_MIB = {"serving": 1000, "batch": 100, "spare": 0}, 0.65, 0.65, 81559
ENGINES = {
    "multiprocessors": "multiprocessors",
    "copyEngines": "copy-engines",
    "decoders": "decoders",
    "encoders": "encoders",
    "jpegEngines": "jpeg-engines",
    "ofaEngines": "ofa-engines",
    "memory": "memory",
}  # capacity: counter
PROFILES: dict[
    str, tuple[int, int, Sequence[int], Sequence[object]]
] = {  # id, memory slices, possible starts, ENGINES
    "1g.10gb": (19, 1, range(7), (16, 1, 1, 0, 1, 0, "9984Mi")),
    "1g.10gb+me": (20, 1, range(7), (16, 1, 1, 0, 1, 1, "9984Mi")),
    "1g.20gb": (15, 2, (0, 2, 4, 6), (26, 1, 1, 0, 1, 0, "20096Mi")),
    "2g.20gb": (14, 2, (0, 2, 4), (32, 2, 2, 0, 2, 0, "20096Mi")),
    "3g.40gb": (9, 4, (0, 4), (60, 3, 3, 0, 3, 0, "40448Mi")),
    "4g.40gb": (5, 4, (0,), (64, 4, 4, 0, 4, 0, "40448Mi")),
    "7g.80gb": (0, 8, (0,), (132, 8, 7, 0, 7, 1, "81152Mi")),
}
SIZES: dict[str, dict[str, float]] = {  # size: frequency
    "mig": {"1g.10gb": 8, "1g.20gb": 2, "2g.20gb": 5, "3g.40gb": 4, "4g.40gb": 2, "7g.80gb": 1},
    "nic": {"gpu": 6, "nic": 2, "pairs-1": 6, "pairs-2": 4, "pairs-4": 2, "pairs-8": 0.5},
    "two-capacities": {
        "8-10": 4,
        "8-30": 3,
        "16-20": 4,
        "16-50": 2,
        "24-15": 3,
        "36-25": 3,
        "36-60": 2,
        "60-40": 1,
    },  # GiB-percent
}

Record = dict[str, Any]


class _Drivers:
    def __init__(self, seed: int, n_nodes: int, shape: str) -> None:
        self.rng, self.n_nodes, self.shape = random.Random(seed), n_nodes, shape
        self.items: list[Record] = []
        self.running, self.serial = collections.Counter[str](), collections.Counter[str]()

    def add(self, api: str, kind: str, name: str, metadata: Any = (), **body: Any) -> None:
        self.items.append(
            {"apiVersion": api, "kind": kind, "metadata": {"name": name, **dict(metadata)}, **body}
        )

    def uuid(self) -> str:
        return "-".join(f"{self.rng.getrandbits(4 * n):0{n}x}" for n in (8, 4, 4, 4, 12))

    def draw(self, frequencies: Mapping[str, float]) -> str:
        return self.rng.choices(list(frequencies), list(frequencies.values()))[0]

    def typed(self, values: Record) -> Record:
        return {
            key: {{str: "string", int: "int", bool: "bool"}[type(value)]: value}
            for key, value in values.items()
        }

    def card(self, g: int, **more: Any) -> Record:
        facts = {
            "productName": "NVIDIA H100 80GB HBM3",
            "architecture": "Hopper",
            "brand": "Nvidia",
            ROOT: f"pci0000:{g // 2 + 1}0",
            "resource.kubernetes.io/pciBusID": f"0000:{g // 2 + 1}{g % 2 + 1}:00.0",
        }
        return {
            **self.typed({**facts, **more}),
            "cudaComputeCapability": {"version": "9.0.0"},
            "driverVersion": {"version": "580.95.5"},
        }

    def publish(self, node: str, driver: str, slices: Sequence[Record]) -> None:
        for k, content in enumerate(slices):
            pool = {"name": node, "generation": 1, "resourceSliceCount": len(slices)}
            self.add(
                API,
                "ResourceSlice",
                f"{k:05}-{driver}-{node}",
                spec={"driver": driver, "nodeName": node, "pool": pool, **content},
            )

    def request(self, name: str, device_class: str, **more: Any) -> Record:
        return {
            "name": name,
            "exactly": {"deviceClassName": device_class, "allocationMode": "ExactCount", "count": 1, **more},
        }

    def shares(self, size: str) -> Record:
        memory, cores = size.split("-")
        return {"memory": f"{memory}Gi", "cores": cores}

    def claim(self, shape: str, size: str) -> tuple[Record, float]:
        """Return the claim's devices, and the number of cards that they are worth."""
        if shape == "mig":
            selector = {"cel": {"expression": f"device.attributes['{GPU}'].profile == '{size}'"}}
            return {"requests": [self.request("gpu", "mig.nvidia.com", selectors=[selector])]}, PROFILES[
                size
            ][1] / 8
        if shape == "two-capacities":
            memory, cores = map(int, size.split("-"))
            return {"requests": [self.request("gpu", SHARED, capacity={"requests": self.shares(size)})]}, (
                memory / 80 + cores / 100
            ) / 2
        if size in ("gpu", "nic"):
            return {"requests": [self.request(size, GPU if size == "gpu" else NET)]}, int(size == "gpu")
        pairs = range(int(size[-1]))
        return {
            "requests": [
                r for k in pairs for r in (self.request(f"gpu{k}", GPU), self.request(f"nic{k}", NET))
            ],
            "constraints": [{"requests": [f"gpu{k}", f"nic{k}"], "matchAttribute": ROOT} for k in pairs],
        }, len(pairs)

    def pod(self, shape: str, size: str, level: str, node: str = "", results: Sequence[Record] = ()) -> float:
        app = f"{shape[:3]}-{level}-{size.replace('.', '-')}-t{self.rng.randrange(1 + self.n_nodes // 32)}"
        self.serial[app] += 1
        name, uid, (devices, cards) = f"{app}-{self.serial[app]}", self.uuid(), self.claim(shape, size)
        created = time.strftime(
            "%Y-%m-%dT%H:%M:%SZ",
            time.gmtime(1790000000 + (-self.rng.randrange(86400) if node else self.rng.randrange(3600))),
        )
        needs = {"cpu": f"{int(500 + 8000 * cards)}m", "memory": f"{int(2 + 96 * cards)}Gi"}
        spec = {
            "priorityClassName": level,
            "priority": PRIORITIES[level],
            "nodeSelector": {"example.com/pool": shape},
            "containers": [
                {
                    "name": "main",
                    "image": "example.com/job:1",
                    "resources": {"requests": needs, "claims": [{"name": "devices"}]},
                }
            ],
            "resourceClaims": [{"name": "devices", "resourceClaimName": name}],
        }
        status: Record = {"phase": "Pending"}
        held = {}
        if node:
            spec["nodeName"] = node
            status = {
                "phase": "Running",
                "startTime": created,
                "conditions": [{"type": "Ready", "status": "True"}],
            }
            selector = {
                "nodeSelectorTerms": [
                    {"matchFields": [{"key": "metadata.name", "operator": "In", "values": [node]}]}
                ]
            }
            held = {
                "allocation": {
                    "devices": {"results": [{"pool": node, **r} for r in results]},
                    "nodeSelector": selector,
                },
                "reservedFor": [{"resource": "pods", "name": name, "uid": uid}],
            }
            self.running[app] += level != "spare"
        labels = {"app": app, "size": size}
        self.add(
            "v1",
            "Pod",
            name,
            {"namespace": "ml", "uid": uid, "creationTimestamp": created, "labels": labels},
            spec=spec,
            status=status,
        )
        self.add(API, "ResourceClaim", name, {"namespace": "ml"}, spec={"devices": devices}, status=held)
        return cards

    def survivor(self, shape: str, size: str, node: str, results: Sequence[Record]) -> None:
        """Add a self.running pod, unless it has ended since its node was filled."""
        if self.rng.random() < SURVIVING:
            self.pod(shape, size, self.draw({"serving": 3, "batch": 4, "spare": 3}), node, results)

    def partition(self, g: int, profile: str, start: int) -> str:
        return f"gpu-{g}-mig-{profile.replace('.', '').replace('+', '-')}-{PROFILES[profile][0]}-{start}"

    def mig_node(self, node: str) -> None:
        def counters(profile: str, start: int) -> Record:
            _, width, _, amounts = PROFILES[profile]
            return {
                **{c: {"value": str(v)} for c, v in zip(ENGINES.values(), amounts, strict=True)},
                **{f"memory-slice-{s}": {"value": "1"} for s in range(start, start + width)},
            }

        def device(g: int, name: str, profile: str, start: int, /, **facts: Any) -> Record:
            return {
                "name": name,
                "attributes": self.card(g, **facts),
                "capacity": {
                    c: {"value": str(v)} for c, v in zip(ENGINES, PROFILES[profile][3], strict=True)
                },
                "consumesCounters": [
                    {"counterSet": f"gpu-{g}-counter-set", "counters": counters(profile, start)}
                ],
            }

        sets, slices = (
            [{"name": f"gpu-{g}-counter-set", "counters": counters("7g.80gb", 0)} for g in range(8)],
            [],
        )
        for g in range(8):
            parent, used = f"GPU-{self.uuid()}", set[int]()
            parts = [
                device(g, self.partition(g, p, s), p, s, type="mig", profile=p, parentUUID=parent)
                for p in PROFILES
                for s in PROFILES[p][2]
            ]
            slices.append({"devices": [device(g, f"gpu-{g}", "7g.80gb", 0, type="gpu", uuid=parent), *parts]})
            for _ in range(8):
                size = self.draw(SIZES["mig"])
                _, width, starts, _ = PROFILES[size]
                if free := [s for s in starts if used.isdisjoint(range(s, s + width))]:
                    used.update(range(free[0], free[0] + width))
                    self.survivor(
                        "mig",
                        size,
                        node,
                        [{"request": "gpu", "driver": GPU, "device": self.partition(g, size, free[0])}],
                    )
        self.publish(node, GPU, [{"sharedCounters": sets}, *slices])

    def nic_node(self, node: str) -> None:
        self.publish(
            node,
            GPU,
            [
                {
                    "devices": [
                        {
                            "name": f"gpu-{g}",
                            "attributes": self.card(g, type="gpu", uuid=f"GPU-{self.uuid()}"),
                            "capacity": {"memory": {"value": f"{CARD_MIB}Mi"}},
                        }
                        for g in range(8)
                    ]
                }
            ],
        )

        def facts(g: int) -> Record:
            return {
                f"{NET}/rdma": True,
                f"{NET}/ifName": f"rdma{g}",
                f"{NET}/numaNode": g // 4,
                ROOT: f"pci0000:{g // 2 + 1}0",
            }

        self.publish(
            node,
            NET,
            [{"devices": [{"name": f"nic-{g}", "attributes": self.typed(facts(g))} for g in range(8)]}],
        )
        free = {"gpu": set(range(8)), "nic": set(range(8))}

        def take(kind: str, g: int, suffix: object = "") -> Record:
            free[kind].remove(g)
            return {
                "request": f"{kind}{suffix}",
                "driver": GPU if kind == "gpu" else NET,
                "device": f"{kind}-{g}",
            }

        for _ in range(9):
            size, both = self.draw(SIZES["nic"]), sorted(free["gpu"] & free["nic"])
            if free.get(size):
                self.survivor("nic", size, node, [take(size, self.rng.choice(sorted(free[size])))])
            elif size not in free and len(both) >= int(size[-1]):
                self.survivor(
                    "nic", size, node, [take(kind, both[k], k) for k in range(int(size[-1])) for kind in free]
                )

    def shared_node(self, node: str) -> None:
        def policy(minimum: str, maximum: str, step: str) -> Record:
            return {
                "value": maximum,
                "requestPolicy": {
                    "default": maximum,
                    "validRange": {"min": minimum, "max": maximum, "step": step},
                },
            }

        capacity = {"cores": policy("0", "100", "1"), "memory": policy("1Mi", f"{CARD_MIB}Mi", "1Mi")}
        self.publish(
            node,
            SHARED,
            [
                {
                    "devices": [
                        {
                            "name": f"hami-gpu-{g}",
                            "allowMultipleAllocations": True,
                            "capacity": capacity,
                            "attributes": self.card(g, type="hami-gpu", uuid=f"GPU-{self.uuid()}"),
                        }
                        for g in range(8)
                    ]
                }
            ],
        )
        for g in range(8):
            left = [CARD_MIB // 1024, 100]
            for _ in range(8):
                size = self.draw(SIZES["two-capacities"])
                if (
                    min(after := [have - int(need) for have, need in zip(left, size.split("-"), strict=True)])
                    >= 0
                ):
                    left = after
                    share = {
                        "request": "gpu",
                        "driver": SHARED,
                        "device": f"hami-gpu-{g}",
                        "shareID": self.uuid(),
                        "consumedCapacity": self.shares(size),
                    }
                    self.survivor("two-capacities", size, node, [share])

    def build(self) -> list[Record]:
        self.add("v1", "Namespace", "ml")
        for level, value in PRIORITIES.items():
            self.add("scheduling.k8s.io/v1", "PriorityClass", level, value=value)
        for name, driver, test in [
            (GPU, GPU, "type == 'gpu'"),
            ("mig.nvidia.com", GPU, "type == 'mig'"),
            (NET, NET, "rdma"),
            (SHARED, SHARED, "type == 'hami-gpu'"),
        ]:
            expression = f"device.driver == '{driver}' && device.attributes['{driver}'].{test}"
            self.add(API, "DeviceClass", name, spec={"selectors": [{"cel": {"expression": expression}}]})
        builders = {"mig": self.mig_node, "nic": self.nic_node, "two-capacities": self.shared_node}
        shapes = [list(builders)[n % 3] if self.shape == "mixed" else self.shape for n in range(self.n_nodes)]
        for n, shape in enumerate(shapes):
            node, allocatable = f"{shape[:3]}-{n:04}", {"cpu": "192", "memory": "2000Gi", "pods": "110"}
            labels = {
                "kubernetes.io/hostname": node,
                "topology.kubernetes.io/zone": f"zone-{n // 3 % 3}",
                "example.com/pool": shape,
            }
            self.add(
                "v1",
                "Node",
                node,
                {"labels": labels},
                status={
                    "capacity": allocatable,
                    "allocatable": allocatable,
                    "conditions": [{"type": "Ready", "status": "True"}],
                    "nodeInfo": {"kubeletVersion": "v1.36.3"},
                },
            )
            builders[shape](node)
        for shape, count in collections.Counter(shapes).items():
            missing = REQUESTED * 8 * count
            while missing > 0:
                missing -= self.pod(
                    shape, self.draw(SIZES[shape]), self.draw({"serving": 3, "batch": 4, "spare": 3})
                )
        for app, count in sorted(self.running.items()):
            if count > 1:
                spare = max(1, count // 4)
                self.add(
                    "policy/v1",
                    "PodDisruptionBudget",
                    app,
                    {"namespace": "ml"},
                    spec={"minAvailable": count - spare, "selector": {"matchLabels": {"app": app}}},
                    status={
                        "disruptionsAllowed": spare,
                        "currentHealthy": count,
                        "desiredHealthy": count - spare,
                        "expectedPods": self.serial[app],
                    },
                )
        return self.items


def driver_cluster(seed: int, n_nodes: int, shape: str) -> list[Record]:
    """Return the manifests of a round."""
    return _Drivers(seed, n_nodes, shape).build()
