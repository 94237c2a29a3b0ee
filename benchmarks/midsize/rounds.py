"""Seeded rounds that mix all constraint families, each with a planted plan.

Every workload is given nodes on which its requests fit, and victims are then put in its way. The planted plan
keeps the workloads that also pass the scheduler's filters there, so it owes nothing to the solver.
"""

import random
from dataclasses import dataclass, field, replace
from typing import Any, Final

from kubestow.framework.build import build_cluster
from kubestow.framework.cycle.runtime import framework_for
from kubestow.framework.state.moves import Bind, Leave, Mark, Move
from kubestow.framework.state.state import State
from kubestow.instances.generators.objects import device_claim, device_class, resource_slice
from kubestow.instances.manifests import snapshot_of
from kubestow.models.eviction_limits import EvictionLimits
from kubestow.models.kubernetes.kube_version import KubeVersion
from kubestow.models.snapshot import Snapshot
from kubestow.outcomes.apply import apply_moves, new_allocations
from kubestow.outcomes.nominations import derive_nominations
from kubestow.outcomes.objective import evaluate_outcome
from kubestow.outcomes.outcome import Outcome
from kubestow.outcomes.replay import inadmissible

Manifest = dict[str, Any]

GPU: Final = "nvidia.com/gpu"
WEIGHT: Final = "example.com/weight"
HOST: Final = "kubernetes.io/hostname"
RACK: Final = "example.com/rack"
ZONE: Final = "topology.kubernetes.io/zone"
_KUEUE: Final = "kueue.x-k8s.io/v1beta2"
_NOW: Final = "2026-01-01T00:00:00Z"
KINDS: Final = (
    *("plain", "gang", "tree", "spread", "fallback", "apart", "together"),
    *("port", "volume", "device", "share", "queued", "selective"),
)


@dataclass
class _Member:
    """A pending pod, its planted node if it has one, and the running pod that is in its way there."""

    name: str
    millicores: int
    gpus: int
    node: str = ""
    victim: str = ""
    spec: Manifest = field(default_factory=dict)


def midsize_round(seed: int) -> tuple[Snapshot, Outcome]:
    """Return a round and its planted plan, which is admissible."""
    builder = _RoundBuilder(seed)
    rng = builder.rng
    snapshot = replace(
        snapshot_of(builder.items, name=f"midsize-{seed}"),
        kube_version=KubeVersion.parse("1.37"),
        weight_by=rng.choice(["", "", GPU, f"annotation:{WEIGHT}", "cpu", "gangs"]),
        limits=rng.choice(
            [EvictionLimits(evictions=5), EvictionLimits(violations=1), *[EvictionLimits()] * 6]
        ),
    )
    return snapshot, _planted_plan(snapshot, builder.workloads)


def _planted_plan(snapshot: Snapshot, workloads: list[list[_Member]]) -> Outcome:
    cluster = build_cluster(snapshot)
    initial = State.initial(cluster)
    state, plan = initial, Outcome()
    for members in workloads:
        trial = state.copy()
        victims = [cluster.pod_index[f"default/{each.victim}"] for each in members if each.victim]
        moves: list[Move] = [Mark(pod) for pod in victims if not cluster.pods[pod].terminating]
        moves += map(Leave, victims)
        apply_moves(cluster, trial, moves)
        placed = dict(plan.placed)
        for member in (each for each in members if each.node):
            pod, node = cluster.pod_index[f"default/{member.name}"], cluster.node_index[member.node]
            if pod in cluster.pending and framework_for(cluster, pod).filter_node(trial, pod, node).ok:
                moves.append(Bind(pod, node))
                placed[pod] = node
                apply_moves(cluster, trial, moves[-1:])
        longer = Outcome((*plan.moves, *moves), placed, victims=dict.fromkeys((*plan.victims, *victims)))
        if (
            not any(inadmissible(cluster, longer.moves))
            and evaluate_outcome(cluster, longer, end=trial).within_limits
        ):
            state, plan = trial, longer
    return derive_nominations(cluster, initial, plan.moves, new_allocations(initial, state))


class _RoundBuilder:
    """Collects the manifests of a round in `items`."""

    def __init__(self, seed: int) -> None:
        self.rng = rng = random.Random(seed)
        self.items: list[Manifest] = []
        self.workloads: list[list[_Member]] = []
        self._kinds = [KINDS[seed % len(KINDS)], *rng.sample(KINDS, rng.randint(1, 5))]
        self._priorities = rng.choice([[10], [10], [10, 100], [10, 50, 100]])
        self._victim_share = rng.choice([0, 0.1, 0.4])
        self._free: dict[str, tuple[int, int]] = {}
        self._labels: dict[str, dict[str, str]] = {}
        self._queued_gpus = {"first": 0, "second": 0}
        n_nodes, rack_size, n_zones = rng.randint(10, 60), rng.choice([2, 4, 8]), rng.choice([1, 2, 3, 3])
        for n in range(n_nodes):
            self._add_node(f"node-{n}", n // rack_size, n // rack_size % n_zones)
        n_unplanted = rng.choice([0, 2, n_nodes // 4])
        for number in range(2 * n_nodes):
            kind = rng.choice(self._kinds)
            key = rng.choice([RACK, ZONE, "" if kind in ("gang", "tree") else HOST])
            members = self._plant(f"job-{number}", kind, key)
            n_unplanted -= not members[0].node
            if members[0].node or n_unplanted >= 0:
                self._add_workload(f"job-{number}", kind, key, members)
        self._add_policies()

    def _add(self, api: str, kind: str, name: str, metadata: Manifest | None = None, **rest: Any) -> None:
        self.items.append(
            {"apiVersion": api, "kind": kind, "metadata": {"name": name, **(metadata or {})}, **rest}
        )

    def _add_node(self, name: str, rack: int, zone: int) -> None:
        rng = self.rng
        topology = {RACK: f"rack{rack}", ZONE: f"zone{zone}"} if rng.random() < 0.97 else {}
        self._labels[name] = {HOST: name, **topology}
        self._free[name] = millicores, gpus = rng.choice([16_000, 32_000]), rng.choice([0, 4, 8, 8])
        size = {"cpu": f"{millicores}m", "memory": "256Gi", "pods": rng.choice(["8", "110"]), GPU: str(gpus)}
        taints = [{"key": "reserved", "effect": "NoSchedule"}] if rng.random() < 0.04 else []
        self._add(
            "v1",
            "Node",
            name,
            {"labels": self._labels[name]},
            spec={"taints": taints},
            status={"allocatable": size},
        )
        shared = {"allowMultipleAllocations": True, "capacity": {"memory": {"value": "24"}}}
        for kind, fields in (("device", {}), ("share", shared)):
            if kind in self._kinds:
                cards = [{"name": f"card-{k}", **fields} for k in range(2)]
                self.items.append(
                    resource_slice(f"{name}-{kind}", name, f"{kind}.example.com", devices=cards)
                )
        if "volume" in self._kinds:
            driver = {"name": "disk.example.com", "nodeID": name, "allocatable": {"count": rng.randint(1, 3)}}
            self._add("storage.k8s.io/v1", "CSINode", name, spec={"drivers": [driver]})

    def _plant(self, app: str, kind: str, key: str) -> list[_Member]:
        """Return a workload's members. Either all have a node, or none has."""
        rng, is_group = self.rng, kind in ("gang", "tree")
        millicores = 0 if rng.random() < 0.05 else rng.randrange(1000, 12_000, 250)
        gpus = rng.choice([1, 2, 4, 8] if is_group or kind == "queued" else [0, 0, 0, 1])
        members = [_Member(f"{app}-{k}", millicores, gpus) for k in range(rng.randint(2, 5))]
        if (
            is_group and rng.random() < 0.6
        ) or kind == "together":  # a launcher, or the target of an affinity
            members.insert(0, _Member(f"{app}-leader", rng.choice([0, 500, 8000]), 0))
        domain = {node: labels.get(key) for node, labels in self._labels.items()}
        for anchor in rng.sample(list(self._free), 8):
            free, nodes = dict(self._free), list[str]()
            for member in members:
                fitting = [n for n in free if free[n][0] >= member.millicores and free[n][1] >= member.gpus]
                if is_group or kind == "together":
                    fitting = [n for n in fitting if domain[n] == domain[anchor]]
                if not fitting:
                    break
                used = [domain[n] for n in nodes]
                node = min((used.count(domain[n]), free[n][::-1], n) for n in fitting)[-1]
                free[node] = free[node][0] - member.millicores, free[node][1] - member.gpus
                nodes.append(node)
            else:
                self._free = free
                return [replace(member, node=node) for member, node in zip(members, nodes, strict=True)]
        return members

    def _add_workload(self, app: str, kind: str, key: str, members: list[_Member]) -> None:
        rng = self.rng
        self.workloads.append(members)
        weight, labels = rng.choice([0, 1, 3, 10]), {"app": app}
        spec = {"priority": rng.choice(self._priorities), **self._constraints(app, kind, key)}
        if kind in ("gang", "tree"):
            self._add_groups(app, kind, key, members, spec["priority"])
        elif kind == "queued":
            labels["kueue.x-k8s.io/queue-name"] = queue = rng.choice(list(self._queued_gpus))
            self._queued_gpus[queue] += sum(member.gpus for member in members if member.node)
            spec["schedulingGates"] = [{"name": "kueue.x-k8s.io/admission"}]
        elif rng.random() < 0.05:
            spec["preemptionPolicy"] = "Never"
        amount = rng.choice([1, 2] if kind == "device" else [5, 9, 13, 16])
        failed = {"type": "PodScheduled", "status": "False", "reason": "Unschedulable"}
        for member in members:
            is_leader = member.name.endswith("leader")
            member.spec |= spec | self._claims(member.name, kind, amount)
            if kind == "together" and is_leader:  # it may be of a lower tier than the pods that need it
                member.spec = {"priority": rng.choice(self._priorities)}
            metadata = {
                "labels": labels | ({"leads": app} if is_leader else {}),
                "annotations": {WEIGHT: str(0 if is_leader else weight)},
            }
            ports = [{"containerPort": 80, "hostPort": 8000 + amount}] if kind == "port" else []
            self._add_pod(member, metadata, {"conditions": [failed]} if kind == "fallback" else {}, ports)
        self._add_victims(app, [m for m in members if m.node and rng.random() < self._victim_share])

    def _add_pod(self, member: _Member, metadata: Manifest, status: Manifest, ports: list[Any]) -> None:
        requests = {"cpu": f"{member.millicores}m"} if member.millicores else {}
        resources = {"requests": requests, "limits": {GPU: str(member.gpus)} if member.gpus else {}}
        container = {"name": "main", "image": "example.com/app:1", "resources": resources, "ports": ports}
        metadata = {"creationTimestamp": _NOW, **metadata}
        self._add(
            "v1", "Pod", member.name, metadata, spec={"containers": [container], **member.spec}, status=status
        )

    def _constraints(self, app: str, kind: str, key: str) -> Manifest:
        """Return the fields of a pod's spec that restrict its node. A few select another workload's pods."""
        rng = self.rng
        selected = [app] if rng.random() < 0.8 else rng.choice([["job-0"], ["job-1", app]])
        term = {
            "topologyKey": key,
            "labelSelector": {"matchExpressions": [{"key": "app", "operator": "In", "values": selected}]},
        }
        required = "requiredDuringSchedulingIgnoredDuringExecution"
        if kind in ("spread", "fallback"):
            rule = {**term, "maxSkew": rng.choice([1, 1, 2]), "minDomains": rng.choice([1, 1, 1, 3])}
            fallback = {"fallbackCriteria": ["PreemptionFailed"]} if kind == "fallback" else {}
            return {"topologySpreadConstraints": [{**rule, **fallback, "whenUnsatisfiable": "DoNotSchedule"}]}
        if kind == "apart":
            return {"affinity": {"podAntiAffinity": {required: [term]}}}
        if kind == "together":
            selector = {"matchLabels": {rng.choice(["leads", "leads", "app"]): app}}
            return {"affinity": {"podAffinity": {required: [{**term, "labelSelector": selector}]}}}
        if kind == "selective":
            return {
                "nodeSelector": {ZONE: f"zone{rng.randrange(2)}"},
                "tolerations": [{"operator": "Exists"}],
            }
        return {}

    def _claims(self, name: str, kind: str, amount: int) -> Manifest:
        """Add a pod's claim, and return the fields of its spec that refer to it."""
        if kind == "volume":
            storage = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}
            self._add("v1", "PersistentVolumeClaim", name, spec={"storageClassName": "disk", **storage})
            return {"volumes": [{"name": "data", "persistentVolumeClaim": {"claimName": name}}]}
        if kind in ("device", "share"):
            size: Manifest = (
                {"count": amount} if kind == "device" else {"capacity": {"requests": {"memory": str(amount)}}}
            )
            self.items.append(device_claim(name, "card", {"deviceClassName": kind, **size}))
            return {"resourceClaims": [{"name": "card", "resourceClaimName": name}]}
        return {}

    def _add_groups(self, app: str, kind: str, key: str, members: list[_Member], priority: int) -> None:
        """Make the members one gang, or a tree of two. Sometimes less than all of it suffices."""
        spare = self.rng.random() < 0.2
        spec: Manifest = {"schedulingConstraints": {"topology": [{"key": key}]}} if key else {}
        parts = [members]
        if kind == "tree":
            common = {"workloadRef": {"workloadName": app, "templateName": app}, "priority": priority}
            policy = {"schedulingPolicy": {"gang": {"minGroupCount": 2 - spare}}}
            self._add("scheduling.k8s.io/v1alpha3", "CompositePodGroup", app, spec=spec | common | policy)
            spec, parts, spare = (
                {"parentCompositePodGroupName": app, **common},
                [members[:1], members[1:]],
                False,
            )
        for number, part in enumerate(parts):
            gang = {"schedulingPolicy": {"gang": {"minCount": len(part) - spare}}, "priority": priority}
            self._add("scheduling.k8s.io/v1beta1", "PodGroup", f"{app}-part{number}", spec=spec | gang)
            for member in part:
                member.spec["schedulingGroup"] = {"podGroupName": f"{app}-part{number}"}

    def _add_victims(self, app: str, members: list[_Member]) -> None:
        """Run a pod with the same requests on each member's node."""
        rng = self.rng
        kind = rng.choice(
            ["plain", "plain", "budget", "budget", "guarded", "terminating", "matching", "whole"]
        )
        spec: Manifest = {"priority": rng.choice([0, 0, 0, 20])}
        labels = {"app": app if kind == "matching" else "budget" if kind == "guarded" else kind}
        metadata = {"labels": labels, **({"deletionTimestamp": _NOW} if kind == "terminating" else {})}
        if kind == "whole" and members:
            group = {"schedulingPolicy": {"gang": {"minCount": len(members)}}, "disruptionMode": {"all": {}}}
            self._add("scheduling.k8s.io/v1beta1", "PodGroup", f"old-{app}", spec=spec | group)
            spec["schedulingGroup"] = {"podGroupName": f"old-{app}"}
        elif kind == "guarded":
            spec["allowDisruptionByPriorityGreaterThanOrEqual"] = 50
        for member in members:
            member.victim = f"old-{member.name}"
            victim = replace(member, name=member.victim, spec={**spec, "nodeName": member.node})
            self._add_pod(victim, metadata, {"phase": "Running"}, [])

    def _add_policies(self) -> None:
        """Add a PDB, the classes of claims, and a cohort of two queues with the GPUs that the plan uses."""
        allowed = self.rng.choice([0, 2, 6])
        budget = {"selector": {"matchLabels": {"app": "budget"}}, "maxUnavailable": allowed}
        self._add(
            "policy/v1", "PodDisruptionBudget", "budget", spec=budget, status={"disruptionsAllowed": allowed}
        )
        self._add(
            "storage.k8s.io/v1",
            "StorageClass",
            "disk",
            provisioner="disk.example.com",
            volumeBindingMode="WaitForFirstConsumer",
        )
        self.items += [device_class(kind, f"{kind}.example.com") for kind in ("device", "share")]
        if "queued" not in self._kinds:
            return
        self._add(_KUEUE, "ResourceFlavor", "any", spec={})
        for queue, gpus in self._queued_gpus.items():
            nominal = gpus // self.rng.choice([1, 2])
            of_gpus = {"name": GPU, "nominalQuota": str(nominal), "lendingLimit": str(nominal // 2)}
            flavor = {"name": "any", "resources": [{"name": "cpu", "nominalQuota": "100000"}, of_gpus]}
            groups = [{"coveredResources": ["cpu", GPU], "flavors": [flavor]}]
            self._add(
                _KUEUE,
                "ClusterQueue",
                queue,
                spec={"namespaceSelector": {}, "cohortName": "all", "resourceGroups": groups},
            )
            self._add(_KUEUE, "LocalQueue", queue, spec={"clusterQueue": queue})
