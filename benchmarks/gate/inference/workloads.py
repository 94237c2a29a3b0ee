"""The kinds of workloads, and their shares of the cluster."""

import collections
import itertools
import random
from collections.abc import Callable, Iterator
from dataclasses import dataclass, field
from typing import Any, Final

GPU, MIG, NIC = "gpu.example.com", "mig.example.com", "nic.example.com"
_SHARES: Final = [(8, 10), (12, 25), (18, 20), (20, 35), (24, 50), (36, 30), (40, 50)]  # GiB and percent

Record = dict[str, Any]


@dataclass
class Workload:
    """Some replicas. `hbm` asks for GPUs of 80 GiB, `nic` is in Gbit/s, and `budget` is the PDB's share."""

    kind: str
    rank: str
    cpu: int
    mem: int
    size: int
    gpus: int = 0
    hbm: bool = False
    share: tuple[int, int] | None = None
    mig: str = ""
    nic: int = 0
    skew: int = 0
    gang: bool = False
    budget: float | None = None
    name: str = ""
    namespace: str = "platform"
    min_domains: int = 3
    n_running: int = 0
    n_pods: int = 0
    zones: collections.Counter[str] = field(default_factory=collections.Counter)

    @property
    def gpu(self) -> float:
        """The GPUs that one pod is worth."""
        if self.share:
            return max(self.share[0] / 70, self.share[1] / 100)
        return int(self.mig[0]) / 7 if self.mig else self.gpus

    def requests(self) -> Iterator[Record]:
        """Yield the requests of a pod's claim."""

        def request(name: str, device_class: str, count: int = 1, test: str = "", **capacity: str) -> Record:
            exactly: Record = {
                "deviceClassName": device_class,
                "allocationMode": "ExactCount",
                "count": count,
            }
            if test:
                exactly["selectors"] = [{"cel": {"expression": f"device.attributes['{GPU}'].{test}"}}]
            if capacity:
                exactly["capacity"] = {"requests": capacity}
            return {"name": name, "exactly": exactly}

        if self.gpus:
            yield request("gpu", GPU, self.gpus, "model in ['h100', 'a100']" if self.hbm else "")
        if self.share:
            yield request("gpu", GPU, memory=f"{self.share[0]}Gi", compute=str(self.share[1]))
        if self.mig:
            yield request("gpu", MIG, test=f"profile == '{self.mig}'")
        if self.nic:
            yield request("nic", NIC, bandwidth=f"{self.nic}G")


def workload_mix(
    rng: random.Random, n_nodes: int, rack_size: int
) -> list[tuple[str, float, float, Callable[[], Workload]]]:
    """Return for each kind the resource that sizes it, its running and pending shares, and a factory."""
    pick, serial = rng.choice, itertools.count()

    def new(*fields: Any, **more: Any) -> Workload:
        workload = Workload(*fields, **more)
        workload.name = f"{workload.kind}-{next(serial)}"
        if workload.rank != "edge":
            workload.namespace = f"team-{min(int(rng.expovariate(0.4)), 7)}"
        workload.min_domains += rng.random() < 0.08  # a chart for a region with four zones
        return workload

    def replicas(minimum: int) -> int:
        size = int(minimum * rng.paretovariate(1.6) * max(1, n_nodes / 30) ** 0.3)
        return min(size, max(minimum, n_nodes // 4), 300)

    def large() -> Workload:
        g = pick([1, 1, 2, 2, 4])
        return new(
            "llm",
            "serving",
            g * pick([8, 10, 12]),
            g * pick([64, 96]),
            replicas(2),
            g,
            g > 1,
            nic=pick([0, 25, 50]),
            skew=pick([1, 1, 2]),
            budget=0.1,
        )

    def train() -> Workload:
        g = pick([2, 4, 4, 8] if n_nodes >= 16 else [1, 2, 2, 4])
        size = pick([s for s in (2, 2, 3, 4, 4, 8) if s * g <= 6 * rack_size])
        return new(
            "train",
            "training",
            g * pick([8, 10, 11]),
            g * pick([80, 100]),
            size,
            g,
            g > 2,
            nic=g * pick([25, 50]),
            gang=True,
            budget=pick([None, 0]),
        )

    def offline() -> Workload:
        device: Record = pick(
            [{"gpus": 1}, {"gpus": 1}, {"gpus": 2}, {"share": pick(_SHARES)}, {"share": pick(_SHARES)}]
        )
        g = device.get("gpus", 0.5)
        return new(
            "offline",
            "batch",
            int(g * pick([6, 8, 12])),
            int(g * pick([48, 64])),
            replicas(2),
            budget=pick([None, None, 0.5]),
            **device,
        )

    return [
        ("gpu", 0.16, 0.11, train),
        (
            "gpu",
            0.03,
            0.03,
            lambda: new("multihost", "serving", 40, 384, 2, 4, True, nic=200, gang=True, budget=0),
        ),
        ("gpu", 0.16, 0.08, large),
        (
            "gpu",
            0.10,
            0.06,
            lambda: new(
                "slm",
                "serving",
                pick([3, 4, 6]),
                pick([24, 32, 48]),
                replicas(3),
                share=pick(_SHARES),
                skew=1,
                budget=0.25,
            ),
        ),
        (
            "gpu",
            0.015,
            0.015,
            lambda: new(
                "embed", "serving", pick([2, 4]), 16, replicas(2), mig=pick(["1g", "2g"]), skew=2, budget=0.25
            ),
        ),
        (
            "cpu",
            0.02,
            0.02,
            lambda: new("gateway", "edge", pick([4, 8]), pick([8, 16]), replicas(3), skew=1, budget=0.1),
        ),
        (
            "mem",
            0.06,
            0.05,
            lambda: new(
                "kvcache",
                "serving",
                pick([4, 8]),
                pick([96, 128, 192]),
                replicas(2),
                nic=pick([0, 50]),
                skew=1,
                budget=0,
            ),
        ),
        (
            "gpu",
            0.03,
            0.03,
            lambda: new(
                "finetune",
                "training",
                pick([8, 12, 16]),
                pick([64, 120]),
                replicas(1),
                1,
                budget=pick([None, 0]),
            ),
        ),
        (
            "gpu",
            0.05,
            0.02,
            lambda: new(
                "staging",
                "dev",
                pick([3, 4, 6]),
                pick([24, 32]),
                replicas(2),
                share=pick(_SHARES),
                skew=pick([0, 2]),
                budget=0.34,
            ),
        ),
        (
            "gpu",
            0.035,
            0.025,
            lambda: new(
                "notebook",
                "dev",
                pick([2, 4, 8]),
                pick([16, 32, 64]),
                1,
                budget=pick([None, 0]),
                **dict([pick([("share", pick(_SHARES[:4])), ("mig", pick(["1g", "2g", "3g"]))])]),
            ),
        ),
        ("gpu", 0.14, 0.05, offline),
        (
            "cpu",
            0.16,
            0.04,
            lambda: new(
                "tokenise",
                "batch",
                pick([4, 8, 12, 16]),
                pick([16, 32, 64]),
                replicas(3),
                budget=pick([None, 0.25, 0.5]),
            ),
        ),
    ]
