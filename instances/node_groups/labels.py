"""Node labels: those that pods select, and those that describe hardware (docs/provision.md).

Source of the AWS labels: aws/karpenter-provider-aws pkg/providers/instancetype/types.go.
"""

import re
from collections.abc import Iterable, Iterator, Mapping
from operator import attrgetter
from typing import TYPE_CHECKING, Any, Final

from ...models.kubernetes.config import KubeSchedulerProfile, NodeAffinityArgs, PodTopologySpreadArgs
from ...models.kubernetes.karpenter import LABEL_ALIASES
from ...models.kubernetes.label_selectors import NodeSelector, NodeSelectorRequirement
from ...models.kubernetes.pod import Pod, PodTemplateSpec
from ...models.snapshot import Snapshot

if TYPE_CHECKING:
    from ...models.kubernetes.controllers import (
        DaemonSet,
        Deployment,
        Job,
        ReplicaSet,
        ReplicationController,
        StatefulSet,
    )

INSTANCE_TYPE: Final = "node.kubernetes.io/instance-type"

_RULES: Final = attrgetter("node_selector", "affinity", "topology_spread_constraints", "queueing")
_AWS_PREFIXES: Final = ("karpenter.k8s.aws/", "eks.amazonaws.com/")
_PROVIDER_PREFIXES: Final = ("karpenter.", "eks.amazonaws.com/", "cloud.google.com/", "kubernetes.azure.com/")
_AWS_TYPE: Final = re.compile(
    r"(?P<family>(?P<category>[a-z]+)(-\d+tb)?(?P<generation>\d+)[a-z0-9-]*)\.(?P<size>[a-z0-9-]+)"
)


def labels_of(node: Mapping[str, Any]) -> dict[str, str]:
    """Return a copy of a raw Node's labels."""
    return dict(node["metadata"].get("labels") or {})


def node_name(text: str) -> str:
    """Return a valid node name for an instance type or group, such as Azure's `Standard_D4s_v5`."""
    return text.lower().replace("_", "-")


def describes_hardware(key: str) -> bool:
    """Whether a label follows from the instance type, so that no pool can assign it."""
    from_provider = key.startswith(_PROVIDER_PREFIXES) and not key.startswith("karpenter.sh/")
    return from_provider or key == "kubernetes.io/arch"


def derived_labels(labels: Mapping[str, str]) -> dict[str, str]:
    """Return the labels that follow from the name of an AWS instance type."""
    match = _AWS_TYPE.fullmatch(labels.get(INSTANCE_TYPE, ""))
    parts = match.groupdict() if match else {}
    return {f"{prefix}instance-{part}": value for prefix in _AWS_PREFIXES for part, value in parts.items()}


def node_requirements(pod: Pod | PodTemplateSpec) -> list[NodeSelectorRequirement]:
    """Return the requirements in a pod's node selector and in any term of its required node affinity."""
    affinity = pod.spec.affinity.node_affinity if pod.spec.affinity else None
    terms = affinity.required.node_selector_terms if affinity and affinity.required else ()
    selector = pod.spec.node_selector.items()
    return [
        *(
            NodeSelectorRequirement.model_construct(key=key, operator="In", values=(value,))
            for key, value in selector
        ),
        *(item for term in terms for item in term.match_expressions),
    ]


def selected_values(pods: Iterable[Pod]) -> dict[str, set[str]]:
    """Return the node labels that pods read, each with the values that they ask for."""
    values: dict[str, set[str]] = {}
    for item in (item for pod in pods if not pod.is_terminal for item in node_requirements(pod)):
        values.setdefault(item.key, set()).update(item.values if item.operator == "In" else ())
    return values


def keys_read_by_rules(snapshot: Snapshot) -> set[str]:
    """Return the node labels that can decide whether a pod of the input, or one from its templates, fits."""
    controllers: tuple[
        DaemonSet | Deployment | ReplicaSet | StatefulSet | ReplicationController | Job, ...
    ] = (
        *snapshot.daemon_sets,
        *snapshot.deployments,
        *snapshot.replica_sets,
        *snapshot.stateful_sets,
        *snapshot.replication_controllers,
        *snapshot.jobs,
    )
    templates = (item.spec.template for item in controllers if item.spec.template)
    keys = {*_keys_of_storage(snapshot), *_keys_of_devices(snapshot)}
    # Replicas share the objects that hold their rules, so one of them is enough.
    unfinished = (pod for pod in snapshot.pods if not pod.is_terminal)
    distinct = {tuple([id(rule or None) for rule in _RULES(pod.spec)]): pod for pod in unfinished}
    pods: list[Pod | PodTemplateSpec] = [*distinct.values(), *templates]
    for pod in pods:
        spec = pod.spec
        keys.update(item.key for item in node_requirements(pod))
        keys.update(item.topology_key for item in spec.topology_spread_constraints if item.is_hard)
        keys.update(_affinity_keys(pod))
        for options in spec.queueing.charges if spec.queueing else ():
            keys.update(key for charge in options for key, _ in charge.node_labels)
    groups = (
        *(group.spec for group in snapshot.pod_groups),
        *(group.spec for group in snapshot.composite_pod_groups),
        *(group for workload in snapshot.workloads for group in workload.spec.pod_group_templates),
    )
    keys.update(item.key for group in groups for item in group.scheduling_constraints.topology)
    for profile in snapshot.configuration.profiles if snapshot.configuration else ():
        keys.update(_keys_of_arguments(profile))
    return keys


def _affinity_keys(pod: Pod | PodTemplateSpec) -> Iterator[str]:
    affinity = pod.spec.affinity
    for part in (affinity.pod_affinity, affinity.pod_anti_affinity) if affinity else ():
        yield from (term.topology_key for term in (part.required if part else ()))


def _selector_keys(selector: NodeSelector | None) -> Iterator[str]:
    for term in selector.node_selector_terms if selector else ():
        yield from (item.key for item in term.match_expressions)


def _keys_of_storage(snapshot: Snapshot) -> Iterator[str]:
    for volume in snapshot.persistent_volumes:
        if affinity := volume.spec.node_affinity:
            yield from _selector_keys(affinity.required)
    for topology in (item for each in snapshot.storage_classes for item in each.allowed_topologies):
        yield from (item.key for item in topology.match_label_expressions)
    for capacity in snapshot.csi_storage_capacities:
        if selector := capacity.node_topology:
            yield from (*selector.match_labels, *(item.key for item in selector.match_expressions))


def _keys_of_devices(snapshot: Snapshot) -> Iterator[str]:
    for spec in (item.spec for item in snapshot.resource_slices):
        for selector in (spec.node_selector, *(device.node_selector for device in spec.devices)):
            yield from _selector_keys(selector)
    for claim in snapshot.resource_claims:
        if allocation := claim.status.allocation:
            yield from _selector_keys(allocation.node_selector)


def _keys_of_arguments(profile: KubeSchedulerProfile) -> Iterator[str]:
    for args in (item.args for item in profile.plugin_config):
        if isinstance(args, PodTopologySpreadArgs):
            yield from (item.topology_key for item in args.default_constraints if item.is_hard)
        elif isinstance(args, NodeAffinityArgs) and args.added_affinity:
            yield from _selector_keys(args.added_affinity.required)


def used_aliases(snapshot: Snapshot) -> dict[str, str]:
    """Return those of Karpenter's label aliases that pods, volumes or StorageClasses read."""
    keys = {*selected_values(snapshot.pods), *_keys_of_storage(snapshot)}
    for pod in snapshot.pods:
        keys.update(item.topology_key for item in pod.spec.topology_spread_constraints)
        keys.update(_affinity_keys(pod))
    return {alias: key for alias, key in LABEL_ALIASES.items() if alias in keys}
