"""Name what pod `i` needs and the cluster lacks, if kube-scheduler's message does not."""

from __future__ import annotations

import re
import shlex
from typing import TYPE_CHECKING, Final

from ...framework.definitions import names
from ...framework.dra.index import device_index
from ...framework.rules.spread import hard_constraints
from ...models.kubernetes.gpu_sharing import SHARE_CLAIM
from ...models.kubernetes.node import HOSTNAME
from .unavailable_nodes import first_names

if TYPE_CHECKING:
    from collections.abc import Container, Mapping, Sequence

    from ...framework.definitions.arrays import Bools
    from ...framework.index.cluster import Cluster
    from ...models.kubernetes.resource_api import DeviceSelector

# Labels that describe the machine, which the kubelet or cloud provider sets. Roles are set by hand.
_MACHINE_LABEL: Final = re.compile(
    r"(?!node-role\.|node-restriction\.)([\w.-]+\.)?"
    r"(kubernetes\.io|k8s\.io|karpenter\.sh|k8s\.aws|amazonaws\.com|google\.com|azure\.com|nvidia\.com)/"
)


def missing_label_remedy(cluster: Cluster, i: int) -> str:
    """Say how to supply the labels that a pod requires and no node has; empty if there are none."""
    spec = cluster.pods[i].pod.spec
    required: dict[str, tuple[str, ...]] = {key: (value,) for key, value in spec.node_selector.items()}
    affinity = spec.affinity.node_affinity if spec.affinity else None
    if affinity and affinity.required and len(terms := affinity.required.node_selector_terms) == 1:
        required |= {item.key: item.values for item in terms[0].match_expressions if item.operator == "In"}
    labels, remedies = [], []
    for key, values in sorted(required.items()):
        present = {node.metadata.labels[key] for node in cluster.nodes if key in node.metadata.labels}
        if not values or not present.isdisjoint(values):
            continue
        if present and key == HOSTNAME:
            remedies.append("bring that node back, or delete or edit their workload if it is gone for good")
        elif present:
            remedies.append(
                f"check the value of {key}: the nodes have {first_names(map(repr, sorted(present)))}"
            )
        elif not _MACHINE_LABEL.match(key):
            labels.append(f"{key}={values[0]}")
    if labels:
        remedies.append(
            f"label the node that is meant for them: kubectl label node NODE {shlex.join(labels)}"
        )
    return "; ".join(remedies)


def partial_topology_keys(cluster: Cluster, i: int, filters: Container[str]) -> dict[str, str]:
    """Return the topology keys that pod i requires and some node lacks, each with the name of its rule."""
    rules: dict[str, str] = {}
    if names.POD_TOPOLOGY_SPREAD in filters:
        rules |= {item.topology_key: "topology spread" for item in hard_constraints(cluster, i)}
    if names.INTER_POD_AFFINITY in filters:
        rules |= {term.topology_key: "pod affinity" for term in cluster.pods[i].terms.required_affinity}
    return {key: rule for key, rule in rules.items() if not cluster.domains(key).covers_all_nodes}


def missing_topology_label(cluster: Cluster, keys: Mapping[str, str], nodes: Bools) -> str:
    """Describe one of the `partial_topology_keys` that all of `nodes` lack; empty if there is none."""
    for key, rule in keys.items():
        labelled = cluster.domains(key).present
        if not (labelled & nodes).any():
            scope = "no node that they otherwise fit" if labelled.any() else "no node"
            return f"{scope} has the label {key}, which their {rule} requires"
    return ""


def missing_claim_template(cluster: Cluster, i: int) -> str:
    """Return the key of a ResourceClaimTemplate that does not exist; empty if all do."""
    pod, existing = cluster.pods[i].pod, {item.key for item in cluster.snapshot.resource_claim_templates}
    templates = filter(None, (entry.resource_claim_template_name for entry in pod.spec.resource_claims))
    return next((key for name in templates if (key := f"{pod.namespace}/{name}") not in existing), "")


def unmatched_device_request(cluster: Cluster, i: int) -> str:
    """Describe a request that no device matches, whether free or not; empty if there is none."""
    index = device_index(cluster)
    if index is None or any(entry.name == SHARE_CLAIM for entry in cluster.pods[i].pod.spec.resource_claims):
        return ""

    def mismatch(class_name: str, selectors: Sequence[DeviceSelector]) -> str:
        selection = index.selections.of(class_name, selectors)
        if selection is None or any(selection.match(device) is True for device in index.inventory.devices):
            return ""
        if not selectors:
            return f"no ResourceSlice has a device that matches DeviceClass {class_name}"
        text = " && ".join(" ".join(item.cel.expression.split()) for item in selectors if item.cel)
        return mismatch(class_name, ()) or f"no device of class {class_name} matches the selector {text}"

    for claim in (index.claims[item.key] for item in index.claims_of(i)):
        for request in () if claim.status.allocation else claim.spec.devices.requests:
            alternatives = (request.exactly,) if request.exactly else request.first_available
            texts = [mismatch(item.device_class_name, item.selectors) for item in alternatives]
            if all(texts):
                return "; ".join(texts)
    return ""
