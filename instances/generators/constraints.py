"""Add random constraints to the apps of a generated round, with one class for each kind of constraint.

An instance is created once per round, and then called with the pods of each app that gets the constraint.
Each class's docstring describes its random choices.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from .base_round import HOSTNAME, ZONE, BaseRound, Manifest
from .objects import (
    node_selector,
)

if TYPE_CHECKING:
    from collections.abc import Iterable

_DISK = "disk.example.com/kind"
_DEDICATED = "example.com/dedicated"


class Placement:
    """Taints, node selectors and node affinity.

    A node is tainted with probability `tainted`, and has one of two kinds of disk. An app tolerates the taint
    with probability a half; independently it has, equally likely, a node selector for a kind of disk, a
    required affinity that excludes a zone, or neither.
    """

    def __init__(self, base: BaseRound, tainted: float) -> None:
        self._base = base
        for node in base.nodes:
            node["metadata"]["labels"][_DISK] = base.rng.choice(["ssd", "hdd"])
            if base.rng.random() < tainted:
                node["spec"]["taints"] = [{"key": _DEDICATED, "value": "batch", "effect": "NoSchedule"}]

    def __call__(self, pods: Iterable[Manifest]) -> None:
        """Constrain the pods of an app."""
        rng = self._base.rng
        spec: Manifest = {}
        if rng.random() < 0.5:
            spec["tolerations"] = [{"key": _DEDICATED, "operator": "Exists", "effect": "NoSchedule"}]
        kind = rng.choice(["disk", "zone", "none"])
        if kind == "disk":
            spec["nodeSelector"] = {_DISK: rng.choice(["ssd", "hdd"])}
        elif kind == "zone":
            terms = node_selector(ZONE, rng.choice(self._base.zones), operator="NotIn")
            affinity = {"nodeAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": terms}}
            spec["affinity"] = affinity
        for pod in pods:
            pod["spec"] |= spec


class HostPorts:
    """Host ports: each app uses one of `ports` ports, chosen uniformly, so apps conflict."""

    def __init__(self, base: BaseRound, ports: int) -> None:
        self._base, self._ports = base, ports

    def __call__(self, pods: Iterable[Manifest]) -> None:
        """Constrain the pods of an app."""
        port = 9000 + self._base.rng.randrange(self._ports)
        for pod in pods:
            pod["spec"]["containers"][0]["ports"] = [{"containerPort": port, "hostPort": port}]


class Spread:
    """Topology spread over zones or hosts, equally likely, with a `maxSkew` uniform from 1 to `max_skew`.

    An app that is spread over zones has `minDomains` with probability `min_domains`. It is the number of
    zones plus `missing_domains`, and affects scheduling only if that is positive.
    """

    def __init__(self, base: BaseRound, max_skew: int, min_domains: float, missing_domains: int = 0) -> None:
        self._base, self._max_skew, self._min_domains = base, max_skew, min_domains
        self._missing_domains = missing_domains

    def __call__(self, pods: Iterable[Manifest]) -> None:
        """Constrain the pods of an app."""
        rng = self._base.rng
        key = rng.choice([ZONE, HOSTNAME])
        constraint = {
            "maxSkew": rng.randint(1, self._max_skew),
            "topologyKey": key,
            "whenUnsatisfiable": "DoNotSchedule",
        }
        if key == ZONE and rng.random() < self._min_domains:
            constraint["minDomains"] = len(self._base.zones) + self._missing_domains
        for pod in pods:
            selector = {"matchLabels": dict(pod["metadata"]["labels"])}
            pod["spec"]["topologySpreadConstraints"] = [{**constraint, "labelSelector": selector}]


class PodAffinity:
    """Required inter-pod affinity.

    With probability `anti` an app is anti-affine to itself, by host. Otherwise it has zone affinity to
    an app of the round, chosen uniformly, which may be itself.
    """

    def __init__(self, base: BaseRound, anti: float) -> None:
        self._base, self._anti = base, anti

    def __call__(self, pods: Iterable[Manifest]) -> None:
        """Constrain the pods of an app."""
        rng = self._base.rng
        is_anti = rng.random() < self._anti
        other = rng.choice(sorted(self._base.apps))
        for pod in pods:
            app = pod["metadata"]["labels"]["app"] if is_anti else other
            term = {
                "topologyKey": HOSTNAME if is_anti else ZONE,
                "labelSelector": {"matchLabels": {"app": app}},
            }
            required = {"requiredDuringSchedulingIgnoredDuringExecution": [term]}
            pod["spec"].setdefault("affinity", {})["podAntiAffinity" if is_anti else "podAffinity"] = required
