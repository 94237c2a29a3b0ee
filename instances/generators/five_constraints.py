"""One cluster for each seed, in which five scheduling rules can be switched on without any other change.

The random draws depend only on the seed and the number of nodes. A higher `load` appends pending pods,
and a `rule` adds only its own fields, so the round with `rule="none"` is a control for the others.

- Nodes: 8 cpu and one card each, in racks of two. Racks are assigned to three zones round-robin.
- Running pods: 1 or 2 cpu, up to a share of each node that is uniform from 0.2 to 0.8 for its rack. They
  belong to three apps of priority 0, and to one that no pending pod can preempt.
- Pending workloads: services, gangs and card users in turn, from a random start. All have one priority, so
  the optimum never places fewer pods than greedy. Replicas and requests are uniform over `_KINDS`.
"""

from __future__ import annotations

from collections import Counter
from itertools import count
from math import ceil
from random import Random
from typing import TYPE_CHECKING, Final, NamedTuple

from .base_round import ZONE
from .objects import (
    Manifest,
    app_pod,
    device_claim,
    device_class,
    gang_spec,
    manifest,
    node_manifest,
    resource_slice,
    running_on,
    timestamp,
)
from .racks import DRIVER, RACK

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping

_ZONES: Final = 3
_RACK_NODES: Final = 2
_NODE_CPU: Final = 8
_PENDING_PRIORITY: Final = 100
_GUARDED: Final = "guarded"
_RUNNING_PRIORITIES: Final = {"fixed": 1000, _GUARDED: 0, "batch-a": 0, "batch-b": 0}


class _WorkloadKind(NamedTuple):
    """The values from which a workload's replicas, and each replica's cpu, are drawn."""

    name: str
    replicas: tuple[int, ...]
    cpu: tuple[int, ...]


_KINDS: Final = (
    _WorkloadKind("service", replicas=(4, 5, 6), cpu=(1, 2, 3)),
    _WorkloadKind("gang", replicas=(3, 4), cpu=(2, 3)),
    _WorkloadKind("inference", replicas=(4, 6, 8), cpu=(1,)),
)
_CARD_SHARES: Final = (300, 400, 600, 700)


class _Round:
    """The objects of the control. Each `add_` method switches one rule on, and draws nothing."""

    def __init__(self, seed: int, nodes: int, load: float) -> None:
        self._random = Random(f"five-constraints/{seed}/{nodes}")
        self._guarded_class = manifest("PriorityClass", _GUARDED, value=0)
        self._others = [device_class("card", DRIVER), self._guarded_class]
        self._cards: list[Manifest] = []
        self._groups: list[Manifest] = []
        self._services: list[list[Manifest]] = []
        self._running: list[Manifest] = []
        self._pending: list[Manifest] = []
        shares = [self._random.uniform(0.2, 0.8) for _ in range(0, nodes, _RACK_NODES)]
        missing = load * nodes * _NODE_CPU
        missing -= sum(self._draw_node(number, shares[number // _RACK_NODES]) for number in range(nodes))
        first_kind = self._random.randrange(len(_KINDS))
        for number in count():
            if missing <= 0:
                break
            missing -= self._draw_workload(_KINDS[(first_kind + number) % len(_KINDS)], number, missing)

    def objects(self) -> list[Manifest]:
        return [*self._others, *self._groups, *self._running, *self._pending]

    def _draw_node(self, number: int, share: float) -> int:
        """Add a node with its card, and running pods up to a share of its cpu; return their cpu."""
        name, rack = f"node-{number:04d}", number // _RACK_NODES
        size = {"cpu": str(_NODE_CPU), "memory": "32Gi", "pods": "110"}
        self._cards.append({"name": "card", "capacity": {"milli": {"value": "1000"}}})
        self._others += (
            node_manifest(name, {ZONE: f"zone-{rack % _ZONES}", RACK: f"rack-{rack}"}, size),
            resource_slice(f"{name}-cards", name, DRIVER, devices=self._cards[-1:]),
        )
        used = 0
        while used + (cpu := self._random.randint(1, 2)) <= share * _NODE_CPU:
            used += cpu
            app = self._random.choice(list(_RUNNING_PRIORITIES))
            pod = _pod(app, len(self._running), cpu, _RUNNING_PRIORITIES[app], created=0)
            if app == _GUARDED:
                del pod["spec"]["priority"]
                pod["spec"]["priorityClassName"] = _GUARDED
            self._running.append(running_on(pod, name))
        return used

    def _draw_workload(self, kind: _WorkloadKind, number: int, missing: float) -> int:
        """Add a pending workload, with no more replicas than the `missing` cpu needs; return its cpu."""
        app = f"{kind.name}-{number}"
        replicas, cpu = self._random.choice(kind.replicas), self._random.choice(kind.cpu)
        replicas = min(replicas, ceil(missing / cpu))
        pods = [_pod(app, k, cpu, _PENDING_PRIORITY, created=number + 1) for k in range(replicas)]
        self._pending += pods
        if kind.name == "service":
            self._services.append(pods)
            if self._random.random() < 0.5:
                for pod in pods:
                    pod["status"]["conditions"] = [_provisioning_failure()]
        elif kind.name == "gang":
            spec = gang_spec(None, minCount=replicas)
            self._groups.append(manifest("PodGroup", app, apiVersion="scheduling.k8s.io/v1alpha2", spec=spec))
            for pod in pods:
                pod["spec"]["schedulingGroup"] = {"podGroupName": app}
        else:
            shares = self._random.sample(_CARD_SHARES, 2)
            self._others += (_claim(pod, shares[k % 2]) for k, pod in enumerate(pods))
        return replicas * cpu

    def add_skew(self) -> None:
        """Spread each service over the zones, with a `maxSkew` of 1."""
        for pods in self._services:
            for pod in pods:
                rule = {"maxSkew": 1, "topologyKey": ZONE, "whenUnsatisfiable": "DoNotSchedule"}
                selector = {"matchLabels": dict(pod["metadata"]["labels"])}
                pod["spec"]["topologySpreadConstraints"] = [{**rule, "labelSelector": selector}]

    def add_min_domains(self) -> None:
        """Spread each service over one more zone than exists, unless the autoscaler has failed to add it."""
        self.add_skew()
        for pods in self._services:
            for pod in pods:
                [rule] = pod["spec"]["topologySpreadConstraints"]
                rule |= {"minDomains": _ZONES + 1, "fallbackCriteria": ["NodeProvisioningFailed"]}

    def add_rack(self) -> None:
        """Keep each gang in one rack."""
        for group in self._groups:
            group["spec"]["schedulingConstraints"]["topology"] = [{"key": RACK}]

    def add_sharing(self) -> None:
        """Let claims share a card. Otherwise each takes a whole one, whatever share it requests."""
        for card in self._cards:
            card["allowMultipleAllocations"] = True

    def add_pdb(self) -> None:
        """Allow one disruption of each preemptible app, and guard one app's PDB against all pending pods."""
        self._guarded_class["allowDisruptionByPriorityGreaterThanOrEqual"] = _PENDING_PRIORITY + 1
        replicas = Counter(pod["metadata"]["labels"]["app"] for pod in self._running)
        for app, running in sorted(replicas.items()):
            if _RUNNING_PRIORITIES[app] < _PENDING_PRIORITY:
                spec = {"minAvailable": running - 1, "selector": {"matchLabels": {"app": app}}}
                self._others.append(manifest("PodDisruptionBudget", app, spec=spec))


_SWITCHES: Final[Mapping[str, Callable[[_Round], None]]] = {
    "skew": _Round.add_skew,
    "min-domains": _Round.add_min_domains,
    "rack": _Round.add_rack,
    "sharing": _Round.add_sharing,
    "pdb": _Round.add_pdb,
}
RULES: Final = ("none", *_SWITCHES, "all")


def five_constraints(seed: int, *, nodes: int, load: float, rule: str) -> list[Manifest]:
    """Return a round under one of `RULES`, whose pods request at least the share `load` of all cpu."""
    drawn = _Round(seed, nodes, load)
    for name, switch_on in _SWITCHES.items():
        if rule in (name, "all"):
            switch_on(drawn)
    return drawn.objects()


def _pod(app: str, number: int, cpu: int, priority: int, created: int) -> Manifest:
    return app_pod(f"{app}-{number}", app, {"cpu": str(cpu), "memory": f"{cpu}Gi"}, priority, created)


def _provisioning_failure() -> Manifest:
    return {"type": "NodeProvisioningInProgress", "status": "False", "lastTransitionTime": timestamp(3600)}


def _claim(pod: Manifest, milli: int) -> Manifest:
    """Make a pod request a share of a card, and return its ResourceClaim."""
    name = f"{pod['metadata']['name']}-card"
    pod["spec"]["resourceClaims"] = [{"name": "card", "resourceClaimName": name}]
    pod["spec"]["containers"][0]["resources"]["claims"] = [{"name": "card"}]
    request = {"deviceClassName": "card", "count": 1, "capacity": {"requests": {"milli": str(milli)}}}
    return device_claim(name, "card", request)
