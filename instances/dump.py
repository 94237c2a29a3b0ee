"""The kinds that make up a cluster's state, and the kubectl commands that dump them.

`REQUESTED_KINDS` is derived from the tables by which files are read. Live reading, the ClusterRoles and the
dump commands in the manual are derived from it, so all sources give the same answers.
"""

from collections.abc import Iterator
from textwrap import fill
from typing import Final, NamedTuple

from ..models.ecosystem.projects import PROJECTS
from ..models.kubernetes.config import KubeSchedulerConfiguration
from ..models.kubernetes.custom import UnmodelledKind
from ..models.kubernetes.custom_workloads import CustomWorkload
from ..models.kubernetes.eviction_webhooks import ADMISSION_GROUP, ADMISSION_KINDS, EvictionWebhook
from ..models.kubernetes.kinds import CUSTOM_KINDS, KINDS, OPERATOR_KINDS
from ..models.kubernetes.meta import KubeObject
from ..models.kubernetes.pod_creators import POD_CREATORS, PodCreator
from ..models.kubernetes.snapshot_info import SnapshotInfo
from ..models.kubernetes.workload_kinds import WorkloadKind

_GROUP_KINDS: Final = ("PodGroup", "Workload", "CompositePodGroup")
# The API groups that every cluster serves in full.
_STABLE_GROUPS: Final = ("", "apps", "autoscaling", "batch", "node.k8s.io", "policy", "storage.k8s.io")


class RequestedKind(NamedTuple):
    """A kind to list; the group is empty for core kinds."""

    kind: str
    group: str
    resource: str
    model: type[KubeObject]

    @property
    def name(self) -> str:
        """The resource with its API group, as kubectl accepts it."""
        return f"{self.resource}.{self.group}" if self.group else self.resource

    @property
    def is_modelled(self) -> bool:
        """Whether its objects are part of the model. The others only make answers conditional."""
        return self.model not in (UnmodelledKind, EvictionWebhook, PodCreator)


def plural_of(kind: str) -> str:
    """Return the usual name of a kind's resource, such as `podgroups` for `PodGroup`."""
    name = kind.lower()
    if name.endswith("y") and not name.endswith(("ay", "ey", "oy", "uy")):
        return f"{name[:-1]}ies"
    return f"{name}es" if name[-1] in "sx" else f"{name}s"


def kubectl_resource_name(kind: str) -> str:
    """Return kubectl's name for a built-in kind, qualified if other API groups use the same name."""
    return f"{plural_of(kind)}.scheduling.k8s.io" if kind in _GROUP_KINDS else plural_of(kind)


def _kinds() -> Iterator[tuple[str, str, type[KubeObject]]]:
    for kind, model in KINDS.items():
        if issubclass(model, KubeObject) and model not in (KubeSchedulerConfiguration, SnapshotInfo):
            yield kind, model.model_fields["api_version"].default.rpartition("/")[0], model
    for (kind, group), custom in CUSTOM_KINDS.items():
        if custom not in (WorkloadKind, UnmodelledKind, EvictionWebhook):
            yield kind, group, custom
    yield from ((kind, group, CustomWorkload) for kind, group in OPERATOR_KINDS)
    yield from ((kind, group, PodCreator) for kind, group in POD_CREATORS)
    yield from ((kind, ADMISSION_GROUP, EvictionWebhook) for kind in ADMISSION_KINDS)
    for table in (project.kinds for project in PROJECTS):
        for name in (*table.listed("unmodelled"), *table.listed("evictions"), *table.listed("purchases")):
            kind, _, group = name.partition(".")
            if kind != "*" and (kind, group) not in POD_CREATORS:
                yield kind, group, UnmodelledKind


REQUESTED_KINDS: Final = tuple(
    RequestedKind(kind, group, plural_of(kind), model) for kind, group, model in _kinds()
)
"""The known kinds that can change an answer or its conditions. Secrets are not among them."""

_ALWAYS_SERVED: Final = [
    item for item in REQUESTED_KINDS if item.group in _STABLE_GROUPS or item.kind == "PriorityClass"
]

DUMP: Final = f"kubectl get {','.join(item.resource for item in _ALWAYS_SERVED)} -A -o json"
"""The command that prints the kinds that every cluster serves."""

_NAMES: Final = " ".join(item.name for item in REQUESTED_KINDS if item not in _ALWAYS_SERVED)

DUMP_TO_FILE: Final = (
    f"{DUMP} > cluster.json",
    f"kinds='{fill(_NAMES, 100, break_on_hyphens=False)}'",
    'echo "$kinds" | xargs -n 1 kubectl get -A -o json >> cluster.json',
)
"""The commands that write all kinds to one file.

The last asks for one kind at a time, because kubectl prints nothing if any requested kind is unknown.
"""
