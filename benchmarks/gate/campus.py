"""An AI lab with services, in which every feature of the five KEPs binds at once.

Training racks have whole GPUs and run PodGroups that need one rack. Inference racks have DRA GPUs, shared
by memory or through one claim for two pods. Services have hard spread, minDomains, fallback and PDBs, some
behind a guard. There are three zones and five priorities. The cluster is about 80 % full, and the pending
pods request about 1.3 times its free capacity. It shares no code with the other generators.
"""

import collections
import datetime
import random
from collections.abc import Sequence
from typing import Any

ZONE, RACK, HOST = "topology.kubernetes.io/zone", "topology.example.com/rack", "kubernetes.io/hostname"
GPU, DRIVER, CARD = "nvidia.com/gpu", "gpu.example.com", 48  # a shared card has 48 GiB
CLASSES = {
    "critical": (10000, None),
    "serving": (5000, 20000),
    "research": (1000, None),
    "internal": (500, 5000),
    "scavenger": (0, None),
}
SHAPES = {"train": [(96, 768)], "infer": [(48, 256)], "cpu": [(32, 128), (32, 256), (48, 192)]}
FULL, DEMAND = 0.8, 1.3
START = datetime.datetime(2026, 6, 1)

Record = dict[str, Any]
"""A manifest, an application or the free capacity of a node."""


def stamp(seconds: float) -> str:
    return (START + datetime.timedelta(seconds=seconds)).strftime("%Y-%m-%dT%H:%M:%SZ")


class _Campus:
    def __init__(self, count: int, seed: int) -> None:
        self.rng, self.count = random.Random(f"campus/{count}/{seed}"), count
        self.items: list[Record] = []
        self.serial: collections.Counter[str] = collections.Counter()
        self.pools: dict[str, list[Record]] = collections.defaultdict(list)
        self.racks: dict[str, list[Record]] = collections.defaultdict(list)
        self.rack_size = 2 if count < 30 else 4 if count < 120 else 8
        self.scale = 1 if count < 30 else 2 if count < 120 else 4  # of the largest services

    def name(self, stem: str) -> str:
        self.serial[stem] += 1
        return f"{stem}-{self.serial[stem]}"

    def uid(self) -> str:
        self.serial["uid"] += 1
        return f"00000000-0000-4000-8000-{self.serial['uid']:012d}"

    def add(self, version: str, kind: str, name: str, namespace: str | None = None, **body: Any) -> Record:
        meta = {"name": name, **({"namespace": namespace} if namespace else {})}
        self.items.append({"apiVersion": version, "kind": kind, "metadata": meta, **body})
        return self.items[-1]

    def hardware(self) -> None:
        for name in ("lab", "models", "shop", "batch", "kube-system"):
            self.add("v1", "Namespace", name)
        for name, (value, guard) in CLASSES.items():
            extra: Record = {"allowDisruptionByPriorityGreaterThanOrEqual": guard} if guard else {}
            self.add("scheduling.k8s.io/v1", "PriorityClass", name, value=value, **extra)
        self.add(
            "resource.k8s.io/v1",
            "DeviceClass",
            DRIVER,
            spec={"selectors": [{"cel": {"expression": f'device.driver == "{DRIVER}"'}}]},
        )
        train, infer = max(2, round(self.count * 0.36)), max(1, round(self.count * 0.22))
        for pool, total in (("train", train), ("infer", infer), ("cpu", self.count - train - infer)):
            size = self.rack_size if pool == "train" else max(1, min(self.rack_size, total // 3))
            for k in range(total):
                if k % size == 0:
                    rack, (cpu, memory) = self.name("rack"), self.rng.choice(SHAPES[pool])
                    zone = "zone-" + "abcabcab"[k // size % 8]  # zone c is the smallest
                name = self.name(pool)
                capacity = {
                    "cpu": str(cpu),
                    "memory": f"{memory}Gi",
                    "pods": "110",
                    **({GPU: "8"} if pool == "train" else {}),
                }
                taints = {} if pool == "cpu" else {"taints": [{"key": GPU, "effect": "NoSchedule"}]}
                status = {
                    "allocatable": capacity,
                    "capacity": capacity,
                    "conditions": [{"type": "Ready", "status": "True"}],
                }
                self.add("v1", "Node", name, spec=taints, status=status)["metadata"]["labels"] = {
                    HOST: name,
                    ZONE: zone,
                    RACK: rack,
                    "pool": pool,
                }
                node = {
                    HOST: name,
                    ZONE: zone,
                    "cpu": cpu,
                    "memory": memory,
                    "gpu": 8 * (pool == "train"),
                    "cards": [CARD] * 4 * (pool == "infer"),
                }
                self.pools[pool].append(node)
                if pool == "train":
                    self.racks[rack].append(node)
                if pool == "infer":
                    cards = [
                        {
                            "name": f"gpu-{d}",
                            "allowMultipleAllocations": True,
                            "capacity": {"memory": {"value": f"{CARD}Gi"}},
                        }
                        for d in range(4)
                    ]
                    pooled = {"name": name, "generation": 1, "resourceSliceCount": 1}
                    self.add(
                        "resource.k8s.io/v1",
                        "ResourceSlice",
                        name,
                        spec={"driver": DRIVER, "nodeName": name, "pool": pooled, "devices": cards},
                    )
                self.pod(self.app("agent", "kube-system", "critical", pool, 1, 2, name="agent"), node)

    def app(
        self,
        stem: str,
        namespace: str,
        level: str,
        pool: str | None,
        cpu: float,
        memory: float,
        gpu: int = 0,
        *,
        share: int = 0,
        name: str | None = None,
    ) -> Record:
        spec: Record = {"nodeSelector": {"pool": pool}} if pool else {}
        if pool != "cpu":
            spec["tolerations"] = [{"key": GPU, "operator": "Exists", "effect": "NoSchedule"}]
        return {
            "name": name or self.name(stem),
            "namespace": namespace,
            "level": level,
            "pool": pool,
            "cpu": cpu,
            "memory": memory,
            "gpu": gpu,
            "share": share,
            "spec": spec,
            "at": collections.Counter(),
            "running": 0,
            "pending": 0,
            "age": self.rng.randrange(80000),
            "failed": False,
        }

    @staticmethod
    def fits(app: Record, node: Record, copies: int = 1) -> bool:
        return all(app[r] * copies <= node[r] for r in ("cpu", "memory", "gpu")) and app["share"] <= max(
            node["cards"], default=0
        )

    def claim(self, app: Record, node: Record | None) -> Record:
        request = {
            "name": "gpu",
            "exactly": {"deviceClassName": DRIVER, "capacity": {"requests": {"memory": f"{app['share']}Gi"}}},
        }
        claim = self.add(
            "resource.k8s.io/v1",
            "ResourceClaim",
            self.name(app["name"] + "-gpu"),
            app["namespace"],
            spec={"devices": {"requests": [request]}},
        )
        if node:
            d = self.rng.choice([d for d, free in enumerate(node["cards"]) if free >= app["share"]])
            node["cards"][d] -= app["share"]
            result = {
                "request": "gpu",
                "driver": DRIVER,
                "pool": node[HOST],
                "device": f"gpu-{d}",
                "shareID": self.uid(),
                "consumedCapacity": {"memory": f"{app['share']}Gi"},
            }
            on_node = {
                "nodeSelectorTerms": [
                    {"matchFields": [{"key": "metadata.name", "operator": "In", "values": [node[HOST]]}]}
                ]
            }
            claim["status"] = {
                "allocation": {"devices": {"results": [result]}, "nodeSelector": on_node},
                "reservedFor": [],
            }
        return claim

    def pod(self, app: Record, node: Record | None = None, claim: Record | None = None) -> None:
        name, uid = self.name(app["name"]), self.uid()
        resources: Record = {
            "requests": {"cpu": f"{int(app['cpu'] * 1000)}m", "memory": f"{int(app['memory'] * 1024)}Mi"}
        }
        if app["gpu"]:
            resources["requests"][GPU] = str(app["gpu"])
            resources["limits"] = {GPU: str(app["gpu"])}
        value, guard = CLASSES[app["level"]]
        spec = {
            **app["spec"],
            "priorityClassName": app["level"],
            "priority": value,
            "containers": [
                {"name": "main", "image": f"registry.example.com/{app['name']}:1", "resources": resources}
            ],
        }
        if guard:
            spec["allowDisruptionByPriorityGreaterThanOrEqual"] = guard
        if app["share"]:
            claim = claim or self.claim(app, node)
            spec["resourceClaims"], resources["claims"] = (
                [{"name": "gpu", "resourceClaimName": claim["metadata"]["name"]}],
                [{"name": "gpu"}],
            )
            if node:
                claim["status"]["reservedFor"].append({"resource": "pods", "name": name, "uid": uid})
        if node:
            created, spec["nodeName"] = stamp(app["age"] + app["running"] % 600), node[HOST]
            status: Record = {
                "phase": "Running",
                "startTime": created,
                "conditions": [{"type": "Ready", "status": "True"}],
            }
            for r in ("cpu", "memory", "gpu"):
                node[r] -= app[r]
                assert node[r] >= 0
            app["at"].update([node[HOST], node[ZONE]])
        else:
            created, status = stamp(86400 + app["age"] % 120), {"phase": "Pending"}
            if app["failed"]:
                status["conditions"] = [
                    {
                        "type": "PodScheduled",
                        "status": "False",
                        "reason": "Unschedulable",
                        "lastTransitionTime": stamp(86530),
                    },
                    {
                        "type": "NodeProvisioningInProgress",
                        "status": "False",
                        "lastTransitionTime": stamp(86560),
                    },
                ]
        app["running" if node else "pending"] += 1
        self.add("v1", "Pod", name, app["namespace"], spec=spec, status=status)["metadata"].update(
            uid=uid, creationTimestamp=created, labels={"app": app["name"]}
        )

    def free(self, pool: str, resource: str) -> float:
        return float(sum(sum(n["cards"]) if resource == "share" else n[resource] for n in self.pools[pool]))

    def budget(self, app: Record, spare: int) -> None:
        if app["running"] >= 2:
            keep = app["running"] - min(spare, app["running"] - 1)
            status = {
                "observedGeneration": 1,
                "disruptionsAllowed": app["running"] - keep,
                "currentHealthy": app["running"],
                "desiredHealthy": keep,
                "expectedPods": app["running"] + app["pending"],
            }
            spec = {"minAvailable": keep, "selector": {"matchLabels": {"app": app["name"]}}}
            self.add(
                "policy/v1", "PodDisruptionBudget", app["name"], app["namespace"], spec=spec, status=status
            )["metadata"]["generation"] = 1

    def job(self, levels: Sequence[str]) -> tuple[Record, int]:
        gpu = self.rng.choice([1, 1, 2, 2, 4, 8])
        size = self.rng.choice([s for s in (1, 2, 2, 3, 4, 4, 6, 8, 12, 16) if s * gpu <= self.rack_size * 8])
        return self.app(
            "job",
            "lab",
            self.rng.choice(levels),
            "train",
            gpu * self.rng.choice([6, 8, 11]),
            gpu * self.rng.choice([48, 64, 90]),
            gpu,
        ), size

    def group(self, app: Record, size: int) -> None:
        if size > 1:
            elastic = size >= 4 and self.rng.random() < 0.25
            spec = {
                "schedulingPolicy": {"gang": {"minCount": size // 2 if elastic else size}},
                "schedulingConstraints": {"topology": [{"key": RACK}]},
                "priorityClassName": app["level"],
                "priority": CLASSES[app["level"]][0],
            }
            if not elastic and self.rng.random() < 0.6:
                spec["disruptionMode"] = "PodGroup"
            self.add("scheduling.k8s.io/v1alpha2", "PodGroup", app["name"], "lab", spec=spec)
            app["spec"]["schedulingGroup"] = {"podGroupName": app["name"]}

    def training(self) -> None:
        rng, racks, remaining = self.rng, list(self.racks.values()), self.free("train", "gpu") * FULL
        for _ in range(40 * self.count):
            (app, size), rack = self.job(["research", "research", "internal", "scavenger"]), rng.choice(racks)
            slots = [n for n in rack for _ in range(n["gpu"] // app["gpu"])]
            if len(slots) >= size and size * app["gpu"] <= remaining:
                self.group(app, size)
                for node in rng.sample(slots, size):
                    self.pod(app, node)
                remaining -= size * app["gpu"]
                if app["level"] != "scavenger" and rng.random() < 0.4:
                    self.budget(app, 0)
            if remaining < 1:
                break
        requested = self.free("train", "gpu") * DEMAND
        while requested > 0:
            app, size = self.job(["serving", "research", "research", "research", "internal", "scavenger"])
            if size * app["gpu"] <= requested + 4:
                self.group(app, size)
                for _ in range(size):
                    self.pod(app)
                requested -= size * app["gpu"]

    def service(self, pool: str) -> tuple[Record, int]:
        rng = self.rng
        if pool == "cpu":
            cpu = rng.choice([0.5, 1, 2, 2, 3, 4, 6, 8])
            app = self.app(
                "svc",
                "shop",
                rng.choice(["critical", "serving", "serving", "research", "internal", "internal"]),
                pool,
                cpu,
                cpu * rng.choice([2, 4, 4, 6]),
            )
        else:
            app = self.app(
                "model",
                "models",
                rng.choice(["serving", "serving", "research", "internal"]),
                pool,
                rng.choice([2, 4]),
                rng.choice([8, 16, 24]),
                share=rng.choice([8, 12, 16, 24, 40]),
            )
        rule = {"whenUnsatisfiable": "DoNotSchedule", "labelSelector": {"matchLabels": {"app": app["name"]}}}
        rules: list[Record] = []
        if rng.random() < 0.8:
            rules.append({**rule, "topologyKey": ZONE, "maxSkew": rng.choice([1, 1, 2])})
            if rng.random() < 0.6:
                rules[0]["minDomains"] = rng.choice(
                    [2, 3, 3, 3, 3, 4]
                )  # 4: waits for a zone that has no nodes yet
            if rng.random() < 0.35:
                rules[0]["fallbackCriteria"] = rng.choice(
                    [
                        ["NodeProvisioningFailed"],
                        ["PreemptionFailed"],
                        ["NodeProvisioningFailed", "PreemptionFailed"],
                    ]
                )
                app["failed"] = rng.random() < 0.7
        if rng.random() < 0.3:
            rules.append({**rule, "topologyKey": HOST, "maxSkew": rng.choice([1, 2])})
        if rules:
            app["spec"]["topologySpreadConstraints"] = rules
        return app, rng.choice([2, 3, 3, 4, 6, 4 * self.scale, 6 * self.scale])

    def place(self, app: Record, nodes: list[Record], domains: Record, copies: int = 1) -> Record | None:
        """Return a random node with free capacity on which the application's spread constraints hold."""
        max_count = {}
        for rule in app["spec"].get("topologySpreadConstraints", ()):
            values = domains[rule["topologyKey"]]
            empty = len(values) < rule.get("minDomains", 1) or len(values) > app["running"]
            max_count[rule["topologyKey"]] = rule["maxSkew"] + (
                0 if empty else min(app["at"][v] for v in values)
            )
        tried = self.rng.sample(nodes, min(len(nodes), 60))
        return next(
            (
                n
                for n in tried
                if self.fits(app, n, copies) and all(app["at"][n[k]] < m for k, m in max_count.items())
            ),
            None,
        )

    def filler(self, pool: str) -> tuple[Record, int, int]:
        """Batch tasks on CPU nodes; on inference nodes a notebook, or two pods that share one claim."""
        rng = self.rng
        if pool == "cpu":
            cpu = rng.choice([1, 2, 4, 8])
            return (
                self.app("etl", "batch", "scavenger", pool, cpu, cpu * rng.choice([2, 4])),
                rng.choice([1, 2, 3 * self.scale]),
                1,
            )
        app = self.app(
            "notebook",
            "lab",
            rng.choice(["research", "scavenger", "scavenger"]),
            pool,
            2,
            8,
            share=rng.choice([6, 12, 24]),
        )
        return app, 1, rng.choice([1, 1, 1, 2])

    def start(self, app: Record, node: Record | None, copies: int) -> None:
        claim = self.claim(app, node) if app["share"] else None
        for _ in range(copies):
            self.pod(app, node, claim)

    def serving(self, pool: str, resource: str, fillers: float) -> None:
        rng, nodes = self.rng, self.pools[pool]
        services: list[Record] = []
        domains = {key: sorted({n[key] for n in nodes}) for key in (ZONE, HOST)}
        remaining = self.free(pool, resource) * FULL

        def draw() -> tuple[Record, int, int]:
            if rng.random() < fillers:
                return self.filler(pool)
            app, size = self.service(pool)
            services.append(app)
            return app, size, 1

        for _ in range(20 * self.count):
            app, size, copies = draw()
            for _ in range(size):
                node = self.place(app, nodes, domains, copies) if remaining > 0 else None
                if not node:
                    break
                self.start(app, node, copies)
                remaining -= app[resource]
            if remaining <= 0:
                break
        requested, growing = self.free(pool, resource) * DEMAND, list(services)
        while requested > 0:
            app, size, copies = (
                (rng.choice(growing), rng.randint(1, 3 * self.scale), 1)
                if growing and rng.random() < 0.5
                else draw()
            )
            for _ in range(size):
                if requested > 0:
                    self.start(app, None, copies)
                    requested -= app[resource]
        for app in services:
            if rng.random() < 0.8:
                self.budget(app, rng.choice([0, 1, 1, max(1, app["running"] // 4)]))

    def preparation(self) -> None:
        """Data preparation may use the spare CPU of any node, which ties the three pools into one problem."""
        rng, nodes = self.rng, self.pools["train"] + self.pools["infer"]
        for running in (True, False):
            remaining = 0.35 * sum(n["cpu"] for n in nodes) if running else 0.3 * sum(n["cpu"] for n in nodes)
            for _ in range(10 * self.count):
                cpu = rng.choice([4, 8, 16])
                app = self.app(
                    "prep",
                    "batch",
                    rng.choice(["research", "internal", "scavenger", "scavenger"]),
                    None,
                    cpu,
                    cpu * 4,
                )
                for _ in range(rng.choice([1, 2, 4 * self.scale])):
                    node = self.place(app, nodes, {}) if running else None
                    if remaining > 0 and (node or not running):
                        self.pod(app, node)
                        remaining -= cpu
                if remaining <= 0:
                    break


def campus_cluster(seed: int, n_nodes: int) -> list[Record]:
    """Return the manifests of a campus with at least 4 nodes."""
    campus = _Campus(n_nodes, seed)
    campus.hardware()
    campus.training()
    campus.serving("infer", "share", 0.5)
    campus.serving("cpu", "cpu", 0.2)
    campus.preparation()
    return campus.items
