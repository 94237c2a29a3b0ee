"""The names by which kubectl knows a kind."""

from typing import Final

SHORT_NAMES: Final = {
    "cj": "CronJob",
    "deploy": "Deployment",
    "ds": "DaemonSet",
    "lws": "LeaderWorkerSet",
    "no": "Node",
    "ns": "Namespace",
    "pc": "PriorityClass",
    "pdb": "PodDisruptionBudget",
    "po": "Pod",
    "pv": "PersistentVolume",
    "pvc": "PersistentVolumeClaim",
    "rc": "ReplicationController",
    "rs": "ReplicaSet",
    "sc": "StorageClass",
    "sts": "StatefulSet",
    "svc": "Service",
}
"""kubectl's short names (`kubectl api-resources`)."""


def is_name_of_kind(name: str, kind: str) -> bool:
    """Whether a TYPE such as `deploy`, `deployments` or `deployment.apps` names a kind."""
    name = name.partition(".")[0].lower()
    return SHORT_NAMES.get(name) == kind or name in (kind.lower(), f"{kind.lower()}s")
