"""The pod template of a workload, with the constraints drawn for it."""

from collections.abc import Iterator
from typing import Final

from ..base_round import HOSTNAME, ZONE, Manifest
from ..objects import (
    node_selector,
)
from .layout import HOST_SKEW, ZONES, App

_REQUIRED: Final = "requiredDuringSchedulingIgnoredDuringExecution"
_PREFERRED: Final = "preferredDuringSchedulingIgnoredDuringExecution"


def selector(app: App) -> Manifest:
    """Return the label selector for a workload's pods."""
    return {"matchLabels": {"app": app.name}}


def class_name(app: App) -> str:
    """Return the name of a workload's PriorityClass."""
    return "-".join((app.priority, *sorted(app.features & {"guard", "never-preempts"})))


def pod_spec(app: App) -> Manifest:
    """Return the spec that all pods of a workload share."""
    container: Manifest = {
        "name": "main",
        "image": f"registry.example/{app.name}:1",
        "resources": {"requests": {"cpu": f"{app.cpu}m", "memory": f"{app.memory}Mi"}},
    }
    spec: Manifest = {"priorityClassName": class_name(app), "containers": [container]}
    if app.port:
        container["ports"] = [{"containerPort": app.port, "hostPort": app.port}]
    if app.kind == "Job":
        spec["restartPolicy"] = "Never"
    if app.kind == "DaemonSet":
        spec["tolerations"] = [{"operator": "Exists"}]
    elif app.role != "apps":
        spec |= {"nodeSelector": {"role": app.role}, "tolerations": [{"key": "role", "value": app.role}]}
    if app.gpus:
        spec["resourceClaims"] = [{"name": "gpu", "resourceClaimTemplateName": app.name}]
    if "gang" in app.features:
        spec["schedulingGroup"] = {"podGroupName": app.name}
    if spread := list(_spread(app)):
        spec["topologySpreadConstraints"] = spread
    for kind, strength, terms in _affinities(app):
        spec.setdefault("affinity", {}).setdefault(kind, {})[strength] = terms
    return spec


def _spread(app: App) -> Iterator[Manifest]:
    def constraint(key: str, skew: int, when: str = "DoNotSchedule") -> Manifest:
        return {
            "topologyKey": key,
            "maxSkew": skew,
            "whenUnsatisfiable": when,
            "labelSelector": selector(app),
        }

    if "zone-spread" in app.features:
        zonal = constraint(ZONE, 1)
        if "min-domains" in app.features:
            zonal["minDomains"] = len(app.zones)
        if "fallback" in app.features:
            zonal["fallbackCriteria"] = ["NodeProvisioningFailed"]
        yield zonal
    elif "soft-spread" in app.features:
        yield constraint(ZONE, 1, "ScheduleAnyway")
    if "host-spread" in app.features:
        yield constraint(HOSTNAME, HOST_SKEW) | {"nodeTaintsPolicy": "Honor"}


def _affinities(app: App) -> Iterator[tuple[str, str, object]]:
    self_term = {"topologyKey": HOSTNAME, "labelSelector": selector(app)}
    if "anti-affinity" in app.features:
        yield "podAntiAffinity", _REQUIRED, [self_term]
    elif "soft-anti-affinity" in app.features:
        yield "podAntiAffinity", _PREFERRED, [{"weight": 100, "podAffinityTerm": self_term}]
    if partner := app.partner:
        term = {"topologyKey": ZONE, "labelSelector": selector(partner), "namespaces": [partner.namespace]}
        yield "podAffinity", _REQUIRED, [term]
    if app.zones != ZONES:
        yield "nodeAffinity", _REQUIRED, node_selector(ZONE, *app.zones)
    if "soft-node-affinity" in app.features:
        [term] = node_selector("pool", "large")["nodeSelectorTerms"]
        yield "nodeAffinity", _PREFERRED, [{"weight": 50, "preference": term}]
