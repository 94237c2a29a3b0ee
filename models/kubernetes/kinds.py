"""The model of each kind that kubestow reads. It is imported when an input has that kind."""

from collections.abc import Iterator, Mapping
from functools import cache, lru_cache
from importlib import import_module
from typing import Any, cast

from . import custom_workloads, workload_kinds
from .config import KubeSchedulerConfiguration
from .custom import CustomResource
from .kind_names import KIND_MODULES
from .meta import KubeObject
from .pod_creators import PodCreator, is_pod_creator


class _ModelTable[Key, Model](Mapping[Key, Model]):
    """Models by key, given as `module.Class`. Only reading a value imports its module."""

    def __init__(self, names: Mapping[Key, str]) -> None:
        self._names = names
        self._models: dict[Key, Model] = {}

    def __getitem__(self, key: Key) -> Model:
        if key not in self._models:
            module, name = self._names[key].split(".")
            self._models[key] = getattr(import_module(f".{module}", __package__), name)
        return self._models[key]

    def __contains__(self, key: object) -> bool:
        return key in self._names

    def __iter__(self) -> Iterator[Key]:
        return iter(self._names)

    def __len__(self) -> int:
        return len(self._names)


KINDS: Mapping[str, type[KubeObject] | type[KubeSchedulerConfiguration]] = _ModelTable(
    {kind: f"{module}.{kind}" for kind, module in KIND_MODULES.items()}
)
"""Kind to class, for every kind that is read."""

CUSTOM_KINDS: Mapping[tuple[str, str], type[CustomResource]] = _ModelTable(
    {
        ("Workload", "kueue.x-k8s.io"): "kueue.KueueWorkload",
        ("ResourceFlavor", "kueue.x-k8s.io"): "kueue.ResourceFlavor",
        ("Topology", "kueue.x-k8s.io"): "kueue.KueueTopology",
        ("LocalQueue", "kueue.x-k8s.io"): "kueue_queues.LocalQueue",
        ("ClusterQueue", "kueue.x-k8s.io"): "kueue_queues.ClusterQueue",
        ("Cohort", "kueue.x-k8s.io"): "kueue_queues.Cohort",
        ("WorkloadPriorityClass", "kueue.x-k8s.io"): "kueue_queues.WorkloadPriorityClass",
        ("Queue", "scheduling.volcano.sh"): "volcano.VolcanoQueue",
        ("Queue", "scheduling.run.ai"): "kai.KaiQueue",
        ("PodGroup", "scheduling.volcano.sh"): "volcano.VolcanoPodGroup",
        ("Job", "batch.volcano.sh"): "volcano.VolcanoJob",
        ("HyperNode", "topology.volcano.sh"): "volcano.HyperNode",
        ("PodGroup", "scheduling.run.ai"): "kai.KaiPodGroup",
        ("Topology", "kai.scheduler"): "kai.KaiTopology",
        ("PodGroup", "scheduling.x-k8s.io"): "coscheduling.CoschedulingPodGroup",
        ("NodePool", "karpenter.sh"): "karpenter.NodePool",
        ("NodeClaim", "karpenter.sh"): "karpenter.NodeClaim",
        ("EC2NodeClass", "karpenter.k8s.aws"): "karpenter.EC2NodeClass",
        ("VirtualMachineInstance", "kubevirt.io"): "kubevirt.VirtualMachineInstance",
        ("WorkloadKind", "kubestow"): "workload_kinds.WorkloadKind",
        ("UnmodelledKind", "kubestow"): "custom.UnmodelledKind",
        ("EvictionWebhook", "kubestow"): "eviction_webhooks.EvictionWebhook",
    }
)
"""The custom resources that are read, by kind and API group."""

OPERATOR_KINDS = tuple(
    (row.kind, row.group) for row in workload_kinds.WORKLOAD_KINDS if row.pod_sets or row.wraps
)
"""The kinds and API groups that are read as a `CustomWorkload`."""


@cache
def api_groups() -> frozenset[str]:
    """Return the API groups of those kinds; the core group is the empty string."""
    built_in = (model.model_fields["api_version"].default.rpartition("/")[0] for model in KINDS.values())
    return frozenset((*built_in, *(group for _, group in (*CUSTOM_KINDS, *OPERATOR_KINDS))))


def qualified_kind(item: KubeObject | KubeSchedulerConfiguration) -> str:
    """Return an object's kind, followed by its API group if it is a custom resource."""
    is_custom = CustomResource in type(item).__mro__  # `isinstance` is slow for pydantic's classes
    return f"{item.kind}.{item.api_version.partition('/')[0]}" if is_custom else item.kind


def model_of(raw: Mapping[str, Any]) -> type[KubeObject] | type[KubeSchedulerConfiguration] | None:
    """Return the class of a raw object in a snapshot, or None if snapshots omit its kind.

    An operator's workload that is already converted (`is_reduced`) is a `CustomWorkload`, whatever its kind.
    """
    if custom_workloads.is_reduced(raw):
        return custom_workloads.CustomWorkload
    kind, api_version = str(raw.get("kind")), str(raw.get("apiVersion"))
    return PodCreator if is_pod_creator(kind, api_version.partition("/")[0]) else find_kind(kind, api_version)


@lru_cache(maxsize=256)
def find_kind(kind: str, api_version: str) -> type[KubeObject] | type[KubeSchedulerConfiguration] | None:
    """Return the class of a kind, or None if the kind, or its API group, is not one that is read.

    Other groups have kinds of the same names: Volcano's Job and PodGroup, Kueue's Workload.
    """
    if custom := CUSTOM_KINDS.get((kind, api_version.partition("/")[0])):
        return custom
    if (kind, api_version.partition("/")[0]) in OPERATOR_KINDS:
        return custom_workloads.CustomWorkload
    model = KINDS.get(kind)
    if model is None:
        return None
    model_version: str = model.model_fields["api_version"].default
    return model if model_version.rpartition("/")[0] == api_version.rpartition("/")[0] else None


def object_model(kind: str) -> type[KubeObject]:
    """Return the model of a built-in kind of which a snapshot has a list (`OBJECT_FIELDS`)."""
    return cast("type[KubeObject]", KINDS[kind])
