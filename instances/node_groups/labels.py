"""Node labels: those that pods select, and those that describe hardware (docs/node-pools.md).

Source of the AWS labels: aws/karpenter-provider-aws pkg/providers/instancetype/types.go.
"""

import re
from collections.abc import Iterable, Mapping
from typing import Any, Final

from ...models.kubernetes.karpenter import LABEL_ALIASES
from ...models.kubernetes.label_selectors import NodeSelectorRequirement
from ...models.kubernetes.pod import Pod
from ...models.snapshot import Snapshot

INSTANCE_TYPE: Final = "node.kubernetes.io/instance-type"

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


def node_requirements(pod: Pod) -> list[NodeSelectorRequirement]:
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


def used_aliases(snapshot: Snapshot) -> dict[str, str]:
    """Return those of Karpenter's label aliases that pods, volumes or StorageClasses read."""
    keys = set(selected_values(snapshot.pods))
    for spec in (pod.spec for pod in snapshot.pods):
        keys.update(item.topology_key for item in spec.topology_spread_constraints)
        for part in (spec.affinity.pod_affinity, spec.affinity.pod_anti_affinity) if spec.affinity else ():
            keys.update(term.topology_key for term in (part.required if part else ()))
    for volume in snapshot.persistent_volumes:
        affinity = volume.spec.node_affinity
        for term in affinity.required.node_selector_terms if affinity and affinity.required else ():
            keys.update(item.key for item in term.match_expressions)
    for topology in (item for each in snapshot.storage_classes for item in each.allowed_topologies):
        keys.update(item.key for item in topology.match_label_expressions)
    return {alias: key for alias, key in LABEL_ALIASES.items() if alias in keys}
