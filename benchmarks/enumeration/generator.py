"""Draw clusters that mix whatever changes when a node comes or goes."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING, Final, Literal, NamedTuple

from .world import HOST, RACK, SERIAL, ZONE, Node, NodeGroup, Pod, Rule, Shape, Workload, World

if TYPE_CHECKING:
    from random import Random


FEATURES: Final = {
    "daemons": 0.45,
    "spread": 0.45,
    "podAffinity": 0.25,
    "podAntiAffinity": 0.4,
    "racks": 0.4,
    "unique label": 0.35,
    "devices": 0.2,
    "shares": 0.2,
    "volumes": 0.2,
    "gangs": 0.35,
    "queue": 0.15,
    "pod quota": 0.1,
    "selectors": 0.35,
    "taints": 0.25,
    "ports": 0.1,
    "priorities": 0.25,
    "budgets": 0.25,
    "bare pods": 0.15,
    "cordons": 0.15,
    "group limits": 0.35,
    "node groups": 0.65,
}
"""The share of the clusters without a theme that have each feature."""

THEMES: Final = (
    ("daemons", "podAntiAffinity", "node groups"),
    ("daemons", "podAntiAffinity", "node groups", "spread"),
    ("daemons", "podAntiAffinity"),
    ("daemons", "podAffinity"),
    ("daemons", "spread"),
    ("daemons", "pod quota"),
    ("unique label", "spread"),
    ("unique label", "podAntiAffinity"),
    ("racks", "podAntiAffinity"),
    ("racks", "spread"),
    ("racks", "gangs"),
    ("gangs", "budgets"),
    ("gangs",),
    ("shares", "node groups"),
    ("shares",),
    ("devices",),
    ("volumes",),
)
"""Features that few clusters would otherwise have together, and in most of their workloads."""

RARE_DISK: Final = "nvme"
"""A label that no existing node has."""

_APPS: Final = ("x", "y", "z")
_SHARES: Final = (("gpu-fraction", "0.5"), ("gpu-fraction", "0.25"), ("gpu-memory", "8000"))


class Size(NamedTuple):
    """Ranges for the number of nodes, running and pending workloads, and a workload's pods."""

    nodes: tuple[int, int]
    running: tuple[int, int]
    pending: tuple[int, int]
    replicas: tuple[int, int] = (1, 3)


class Generator:
    """Draws the parts of one cluster, with a random subset of the `FEATURES`."""

    def __init__(self, rng: Random) -> None:
        self._rng = rng
        self._theme = rng.choice(THEMES) if rng.random() < 0.7 else ()
        rate = 0.4 if self._theme else 1
        self._features = {name for name, share in FEATURES.items() if rng.random() < rate * share}
        self._features.update(self._theme)
        self._zones = ("a", "b", "c")[: self._pick(1, 2, 2, 3)]
        self._keys = [ZONE, ZONE, HOST]
        for feature, key in (("racks", RACK), ("unique label", SERIAL)):
            self._keys += [key] * (8 if feature in self._theme else 2 * self._has(feature))

    def world(self, size: Size, *, holds_daemons: bool = False) -> World:
        """Draw a cluster. With `holds_daemons`, every node and offer is large enough for the DaemonSets."""
        rng = self._rng
        groups = [self.group(f"group{k}") for k in range(self._pick(1, 2, 2, 3))]
        n_daemons = self._pick(1, 1, 2) * self._has("daemons")
        world = World(
            nodes=tuple(self._node(f"node{k}", groups) for k in range(rng.randint(*size.nodes))),
            daemons=tuple(self._daemon(f"agent{k}", is_small=holds_daemons) for k in range(n_daemons)),
            groups=tuple(groups) * self._has("node groups"),
            volume_zones=self._some_zones() * self._has("volumes"),
            pod_quota=self._pick(0, 0, 2, 5) if self._has("pod quota") else None,
        )
        if world.daemons and world.groups and rng.random() < 0.5:
            # A DaemonSet that has no pod yet, since it selects only the nodes of a group that has none.
            daemons = (replace(world.daemons[0], disk=RARE_DISK), *world.daemons[1:])
            world = replace(world, daemons=daemons, groups=(*world.groups, self.group("rare", RARE_DISK)))
        for k in range(rng.randint(*size.running)):
            world = self._with_running(world, f"run{k}", rng.randint(*size.replicas))
        for k in range(rng.randint(*size.pending)):
            replicas = rng.randint(*size.replicas)
            world = _with_pods(world, self.workload(f"new{k}", replicas), replicas)
        if self._has("queue"):
            used = sum(pod.workload.cpu for pod in world.pods if pod.node and pod.workload.queued)
            used += sum(each.cpu for node in world.nodes for each in world.daemons_on(node) if each.queued)
            world = replace(world, queue_limit=used + self._pick(1000, 2000, 4000) * size.replicas[0])
        return world

    def group(self, name: str, disk: str = "") -> NodeGroup:
        """Draw a node group, optionally with a given `disk` label."""
        shape = replace(self._shape(), disk=disk) if disk else self._shape()
        price = shape.cpu // 1000 * self._pick(40, 50, 60) + self._pick(0, 10, 35)
        group = NodeGroup(name, shape, price, self._some_zones()[:2], self._rack())
        if self._sometimes("group limits", 0.7):
            limits = self._pick((0, 1), (0, 2), (0, 3), (1, 3), (1, None), (2, None))
            stock = None if limits[0] else self._pick(None, 1)
            return replace(group, minimum=limits[0], maximum=limits[1], stock=stock)
        return group

    def workload(self, name: str, replicas: int) -> Workload:
        """Draw a workload."""
        app = self._pick(*_APPS)
        gang = self._pick(replicas, replicas, 2) if replicas > 1 and self._sometimes("gangs", 0.7) else 0
        has_volume = self._sometimes("volumes", 0.6)
        return Workload(
            name=name,
            app=app,
            cpu=self._pick(500, 500, 1000, 1000, 1500, 2000),
            kind="StatefulSet" if has_volume else "ReplicaSet",
            priority=10 * self._sometimes("priorities", 0.5),
            rules=self._rules(app),
            disk=self._pick("ssd", "hdd") * self._sometimes("selectors", 0.3),
            tolerates=self._sometimes("taints", 0.5),
            has_port=self._sometimes("ports", 0.6),
            devices=self._pick(1, 1, 2) * self._sometimes("devices", 0.6),
            share=self._pick(*_SHARES) if self._sometimes("shares", 0.7) else None,
            gang=gang,
            gang_key=self._pick("", *self._keys) if gang else "",
            queued=not gang and not has_volume and self._sometimes("queue", 0.7),
        )

    def _has(self, feature: str) -> bool:
        return feature in self._features

    def _sometimes(self, feature: str, share: float) -> bool:
        return self._has(feature) and self._rng.random() < (0.8 if feature in self._theme else share)

    def _pick[T](self, *options: T) -> T:
        return self._rng.choice(options)

    def _some_zones(self) -> tuple[str, ...]:
        return tuple(self._rng.sample(self._zones, self._rng.randint(1, len(self._zones))))

    def _rack(self) -> str:
        return self._pick("r1", "r2", "r3") * self._sometimes("racks", 0.9)

    def _shape(self) -> Shape:
        cards = self._pick(1, 1, 2) * self._sometimes("shares", 0.8)
        return Shape(
            cpu=self._pick(2000, 3000, 4000, 4000, 6000),
            disk=self._pick("ssd", "hdd"),
            tainted=self._sometimes("taints", 0.4),
            devices=self._pick(1, 2, 4) * self._sometimes("devices", 0.8),
            cards=cards,
            card_memory=self._pick(8000, 16000, 32000) if cards else 0,
            volume_limit=self._pick(1, 2) if self._sometimes("volumes", 0.6) else None,
        )

    def _node(self, name: str, groups: list[NodeGroup]) -> Node:
        group, cordoned = self._pick(*groups), self._sometimes("cordons", 0.3)
        if self._has("node groups") and self._rng.random() < 0.8:
            return Node(name, group.shape, self._pick(*group.zones), self._rack(), group.name, cordoned)
        # Some nodes look like others but for one trait, which a copy of the other one would lack.
        other, shape = self._shape(), group.shape
        trait = self._pick("", "", "devices", "volume_limit", "disk", "card_memory" * bool(other.cards))
        shape = replace(shape, **{trait: getattr(other, trait)}) if trait else shape
        return Node(name, shape, self._pick(*self._zones), self._rack(), cordoned=cordoned)

    def _rules(self, app: str) -> tuple[Rule, ...]:
        others = (*_APPS, *("agent", "agent", "agent") * self._has("daemons"))
        # With this theme, most rules are about the DaemonSets' pods.
        subjects = (app, "agent", "agent") if "daemons" in self._theme else (app, app, app)
        rules = [
            Rule(
                "spread",
                key,
                self._pick(*subjects, self._pick(*others)),
                max_skew=self._pick(1, 1, 1, 2),
                min_domains=self._pick(1, 1, 1, 2, 3),
                honours_taints=self._rng.random() < 0.2,
            )
            for key in dict.fromkeys(self._pick(*self._keys) for _ in range(self._pick(1, 1, 2)))
            if self._sometimes("spread", 0.7)
        ]
        kinds: tuple[Literal["podAffinity", "podAntiAffinity"], ...] = ("podAffinity", "podAntiAffinity")
        rules += (
            Rule(kind, self._pick(*self._keys), self._pick(*subjects, *others[-3:]))
            for kind in kinds
            if self._sometimes(kind, 0.55)
        )
        return tuple(rules)

    def _daemon(self, name: str, *, is_small: bool) -> Workload:
        avoids = Rule("podAntiAffinity", self._pick(*self._keys), self._pick(*_APPS))
        return Workload(
            name=name,
            app=self._pick("agent", "agent", "agent", "x"),
            cpu=self._pick(100, 500, 500, 1000, 1000 if is_small else 2500),
            kind="DaemonSet",
            rules=(avoids,) * self._sometimes("podAntiAffinity", 0.3),
            disk=self._pick("", "ssd", "ssd", "hdd"),
            tolerates=self._rng.random() < 0.7,
            has_port=name.endswith("0") and self._sometimes("ports", 0.4),
            queued=self._sometimes("queue", 0.25),
        )

    def _with_running(self, world: World, name: str, replicas: int) -> World:
        """Add a workload on nodes that have capacity for it. As in real clusters, it may break its rules."""
        workload = self.workload(name, replicas)
        if self._sometimes("budgets", 0.7):
            workload = replace(workload, max_unavailable=self._pick(0, 1, 1, 1, 1))
        if workload.kind == "ReplicaSet" and self._sometimes("bare pods", 0.5):
            workload = replace(workload, kind="Pod", max_unavailable=None)
        key, domain = workload.gang_key, ""
        for k in range(replicas):
            pod = Pod(f"{name}-{k}", workload)
            if workload.gang and k == replicas - 1 and self._rng.random() < 0.6:  # a member of another size
                workload = replace(workload, name=f"{name}l", cpu=self._pick(1000, 2000, 3000), joins=name)
                pod = Pod(f"{name}l-0", workload)
            with_pod = replace(world, pods=(*world.pods, pod))
            for node in self._rng.sample(world.nodes, len(world.nodes)):
                is_in_domain = not key or (node.domain(key) and domain in ("", node.domain(key)))
                is_suitable = is_in_domain and _has_capacity(world, node, workload)
                if is_suitable and (bound := with_pod.binding(pod.name, node.name)):
                    world, domain = bound, node.domain(key) if key else ""
                    break
            else:
                is_below_quorum = k < workload.gang
                return replace(world, pods=world.pods[: len(world.pods) - k * is_below_quorum])
        return world


def _has_capacity(world: World, node: Node, workload: Workload) -> bool:
    others = [*(pod.workload for pod in world.pods_on(node.name)), *world.daemons_on(node)]
    volumes = sum(each.kind == "StatefulSet" for each in (*others, workload))
    return (
        workload.selects(node)
        and workload.cpu <= world.free_cpu(node)
        and not (workload.has_port and any(each.has_port for each in others))
        and volumes <= (node.shape.volume_limit or volumes)
    )


def _with_pods(world: World, workload: Workload, replicas: int) -> World:
    pods = (Pod(f"{workload.name}-{k}", workload) for k in range(replicas))
    return replace(world, pods=(*world.pods, *pods))
