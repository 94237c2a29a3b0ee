"""Switch on kube-scheduler's constraints, other than devices. Each applies to some applications."""

from collections.abc import Callable, Iterable
from functools import partial
from typing import Any, Final

from .base import HOST, RACK, ZONE, Manifest, Round, name_of

_STORAGE: Final = "storage.k8s.io/v1"
_DRIVER: Final = "disk.example.com"
_REQUIRED: Final = "requiredDuringSchedulingIgnoredDuringExecution"


def _append(pods: Iterable[Manifest], field: str, entry: Any) -> None:
    for pod in pods:
        pod["spec"].setdefault(field, []).append(entry)


def _selector(app: str) -> Manifest:
    return {"matchLabels": {"app": app}}


def _node_rules(round_: Round) -> None:
    for node in round_.nodes:
        node["metadata"]["labels"]["disk"] = round_.rng.choice(["ssd", "hdd"])
        if round_.rng.random() < 0.25:
            node["spec"]["taints"] = [{"key": "spot", "effect": "NoSchedule"}]
    for _, pods in round_.some_apps():
        _append(pods, "tolerations", {"key": "spot", "operator": "Exists"})
    for _, pods in round_.some_apps():
        for pod in pods:
            pod["spec"]["nodeSelector"] = {"disk": "ssd"}


def _spread(round_: Round, key: str, share: float, **fields: Any) -> None:
    for app, pods in round_.some_apps(share):
        if any(each["topologyKey"] == key for each in pods[0]["spec"].get("topologySpreadConstraints", ())):
            continue
        constraint = {"maxSkew": 1, "topologyKey": key, "whenUnsatisfiable": "DoNotSchedule", **fields}
        _append(pods, "topologySpreadConstraints", {**constraint, "labelSelector": _selector(app)})
        for pod in pods if "fallbackCriteria" in fields and round_.rng.random() < 0.5 else ():
            pod["status"]["conditions"] = [{"type": "NodeProvisioningInProgress", "status": "False"}]


def _affinity(round_: Round, kind: str, key: str) -> None:
    for app, pods in round_.some_apps():
        other = app if kind == "podAntiAffinity" else round_.rng.choice([*round_.running, *round_.pending])
        for pod in pods:
            terms = pod["spec"].setdefault("affinity", {}).setdefault(kind, {_REQUIRED: []})
            terms[_REQUIRED].append({"topologyKey": key, "labelSelector": _selector(other)})


def _host_ports(round_: Round) -> None:
    for _, pods in round_.some_apps():
        port = round_.rng.choice([80, 443])
        for pod in pods:
            pod["spec"]["containers"][0]["ports"] = [{"containerPort": port, "hostPort": port}]


def _pdbs(round_: Round) -> None:
    for app, pods in round_.running.items():
        allowed = len(pods) // 3
        spec = {"maxUnavailable": allowed, "selector": _selector(app)}
        round_.add("policy/v1", "PodDisruptionBudget", app, spec=spec, status={"disruptionsAllowed": allowed})
        for pod in pods if round_.rng.random() < 0.5 else ():
            pod["spec"]["allowDisruptionByPriorityGreaterThanOrEqual"] = 2000


def _never_preempting(round_: Round) -> None:
    for _, pods in round_.some_apps():
        for pod in pods:
            pod["spec"]["preemptionPolicy"] = "Never"


def _gangs(round_: Round, *, are_running: bool = False, **fields: Any) -> None:
    for app, pods in round_.running.items() if are_running else round_.some_apps():
        for first in range(0, 0 if "schedulingGroup" in pods[0]["spec"] else len(pods) - 3, 4):
            spec = {"schedulingPolicy": {"gang": {"minCount": 4}}, "priority": pods[0]["spec"]["priority"]}
            round_.add("scheduling.k8s.io/v1alpha2", "PodGroup", f"{app}-{first}", spec=spec | fields)
            for pod in pods[first : first + 4]:
                pod["spec"]["schedulingGroup"] = {"podGroupName": f"{app}-{first}"}


def _volume_claims(
    round_: Round, name: str, provisioner: str, users: int = 1, mode: str = "ReadWriteOnce"
) -> None:
    round_.add(
        _STORAGE, "StorageClass", name, provisioner=provisioner, volumeBindingMode="WaitForFirstConsumer"
    )
    spec = {"storageClassName": name, "accessModes": [mode], "resources": {"requests": {"storage": "1Gi"}}}
    for _, pods in round_.some_apps():
        for first in range(0, len(pods), users):
            claim = name_of(
                round_.add("v1", "PersistentVolumeClaim", f"{name}-{name_of(pods[first])}", spec=spec)
            )
            volume = {"name": name, "persistentVolumeClaim": {"claimName": claim}}
            _append(pods[first : first + users], "volumes", volume)


def _volume_limits(round_: Round) -> None:
    for name in map(name_of, round_.nodes):
        driver = {"name": _DRIVER, "nodeID": name, "allocatable": {"count": 1}}
        round_.add(_STORAGE, "CSINode", name, spec={"drivers": [driver]})
    _volume_claims(round_, "attached", _DRIVER)


def _local_volumes(round_: Round, name: str = "local", users: int = 1) -> None:
    spec = {"storageClassName": name, "accessModes": ["ReadWriteOnce"], "capacity": {"storage": "1Gi"}}
    for number, node in enumerate(round_.rng.choices(round_.nodes, k=len(round_.nodes))):
        term = {"matchExpressions": [{"key": HOST, "operator": "In", "values": [name_of(node)]}]}
        own = {"local": {"path": "/disk"}, "nodeAffinity": {"required": {"nodeSelectorTerms": [term]}}}
        round_.add(
            "v1", "PersistentVolume", f"{name}-{number}", spec=spec | own, status={"phase": "Available"}
        )
    _volume_claims(round_, name, "kubernetes.io/no-provisioner", users)


def _quotas(round_: Round) -> None:
    api = "kueue.x-k8s.io/v1beta1"
    round_.add(api, "ResourceFlavor", "default")
    amounts = {"cpu": str(5 * len(round_.nodes)), "memory": f"{20 * len(round_.nodes)}Gi"}
    flavor = {"name": "default", "resources": [{"name": r, "nominalQuota": q} for r, q in amounts.items()]}
    groups = [{"coveredResources": list(amounts), "flavors": [flavor]}]
    round_.add(api, "ClusterQueue", "team", spec={"namespaceSelector": {}, "resourceGroups": groups})
    round_.add(api, "LocalQueue", "team", spec={"clusterQueue": "team"})
    for _, pods in round_.some_apps():
        _append(pods, "schedulingGates", {"name": "kueue.x-k8s.io/admission"})
        for pod in pods:
            pod["metadata"]["labels"] |= {
                "kueue.x-k8s.io/queue-name": "team",
                "kueue.x-k8s.io/managed": "true",
            }


CONSTRAINTS: Final[dict[str, Callable[[Round], None]]] = {
    "selectors-and-taints": _node_rules,
    "zone-spread": partial(_spread, key=ZONE, share=0.9),
    "rack-spread": partial(_spread, key=RACK, share=0.4),
    "min-domains": partial(_spread, key=ZONE, share=0.4, minDomains=4, maxSkew=3),
    "fallback": partial(_spread, key=ZONE, share=0.9, fallbackCriteria=["NodeProvisioningFailed"]),
    "anti-affinity": partial(_affinity, kind="podAntiAffinity", key=HOST),
    "affinity": partial(_affinity, kind="podAffinity", key=RACK),
    "host-ports": _host_ports,
    "guarded-pdbs": _pdbs,
    "never-preempt": _never_preempting,
    "gangs": _gangs,
    "rack-gangs": partial(_gangs, schedulingConstraints={"topology": [{"key": RACK}]}),
    "evicted-whole": partial(_gangs, are_running=True, disruptionMode="PodGroup"),
    "quotas": _quotas,
    "volume-limits": _volume_limits,
    "local-volumes": _local_volumes,
    "shared-local-volumes": partial(_local_volumes, name="shared-local", users=2),
    "shared-volumes": partial(_volume_claims, name="shared", provisioner="files.example.com", users=2),
    "single-pod-volumes": partial(
        _volume_claims, name="single", provisioner="files.example.com", users=2, mode="ReadWriteOncePod"
    ),
}
