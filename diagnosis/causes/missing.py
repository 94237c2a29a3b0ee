"""Name what pod `i` needs and the cluster lacks, if kube-scheduler's message does not."""

from __future__ import annotations

import re
import shlex
from typing import TYPE_CHECKING, Final, cast

from ...framework.definitions import names
from ...framework.dra.index import device_index
from ...framework.rules.spread import hard_constraints
from ...framework.volumes.pod_volumes import uses_of
from ...framework.volumes.storage import storage_of
from ...models.kubernetes.gpu_sharing import SHARE_CLAIM
from ...models.kubernetes.node import HOSTNAME
from ...models.pending import MAX_NAMES
from ...models.snapshot import rules_imposed_on
from .facts import fact
from .scopes import required_terms
from .similar_labels import similar_labels

if TYPE_CHECKING:
    from collections.abc import Container, Iterator, Mapping, Sequence

    from ...framework.definitions.arrays import Bools
    from ...framework.index.cluster import Cluster
    from ...models.fact_rules import FactRule
    from ...models.kubernetes.config import PodTopologySpreadArgs
    from ...models.kubernetes.resource_api import (
        DeviceSelector,
        DeviceSubRequest,
        ExactDeviceRequest,
        ResourceClaim,
    )
    from ...models.pending import Fact

# Labels that describe the machine, which the kubelet or cloud provider sets. Roles are set by hand.
_MACHINE_LABEL: Final = re.compile(
    r"(?!node-role\.|node-restriction\.)([\w.-]+\.)?"
    r"(kubernetes\.io|k8s\.io|karpenter\.sh|k8s\.aws|amazonaws\.com|google\.com|azure\.com|nvidia\.com)/"
)


def missing_labels(cluster: Cluster, i: int) -> Iterator[Fact]:
    """Yield the labels that a pod requires and no node has."""
    spec = cluster.pods[i].pod.spec
    required: dict[str, tuple[str, ...]] = {key: (value,) for key, value in spec.node_selector.items()}
    if len(terms := required_terms(cluster, i)) == 1:
        required |= {item.key: item.values for item in terms[0].match_expressions if item.operator == "In"}
    origins = {
        rule.key: rule.origin
        for rule in rules_imposed_on(cluster.snapshot, cluster.pods[i].pod)
        if rule.key in required or rule.operator == "Exists"
    }
    for key, origin in origins.items():
        values = required.pop(key, ())
        present = {node.metadata.labels[key] for node in cluster.nodes if key in node.metadata.labels}
        if not present or (values and present.isdisjoint(values)):
            yield fact("imposed-label", label="=".join((key, *values[:1])), origin=origin)
    labels = []
    for key, values in sorted(required.items()):
        present = {node.metadata.labels[key] for node in cluster.nodes if key in node.metadata.labels}
        if not values or not present.isdisjoint(values):
            continue
        if similar := next(similar_labels(cluster, key, values), None):
            yield similar.fact("selected-label")
        elif present and key == HOSTNAME:
            yield fact("absent-host")
        elif present:
            yield fact("other-value", *map(repr, sorted(present)[:MAX_NAMES]), key=key, count=len(present))
        elif not _MACHINE_LABEL.match(key):
            labels.append(f"{key}={values[0]}")
    if labels:
        yield fact("absent-label", labels=shlex.join(labels))


def partial_topology_keys(cluster: Cluster, i: int, filters: Container[str]) -> dict[str, str]:
    """Return the topology keys that pod i requires and some node lacks, each with the name of its rule."""
    rules: dict[str, str] = {}
    if names.POD_TOPOLOGY_SPREAD in filters:
        rules |= {item.topology_key: "topology spread" for item in hard_constraints(cluster, i)}
    if names.INTER_POD_AFFINITY in filters:
        rules |= {term.topology_key: "pod affinity" for term in cluster.pods[i].terms.required_affinity}
    return {key: rule for key, rule in rules.items() if not cluster.domains(key).covers_all_nodes}


def missing_topology_label(cluster: Cluster, keys: Mapping[str, str], nodes: Bools) -> Fact | None:
    """Return one of the `partial_topology_keys` that all of `nodes` lack."""
    for key, rule in keys.items():
        labelled = cluster.domains(key).present
        if not (labelled & nodes).any():
            return fact("unlabelled-nodes" if labelled.any() else "absent-topology", key=key, constraint=rule)
    return None


def unlabelled_nodes(cluster: Cluster, key: str, nodes: Bools) -> Fact | None:
    """Name those of some nodes that lack a topology key."""
    if (domains := cluster.domains(key)).covers_all_nodes:
        return None
    numbers = (nodes & ~domains.present).nonzero()[0]
    hosts = [cluster.node_names[n] for n in numbers[:MAX_NAMES]]
    return fact("partly-labelled", *hosts, count=len(numbers), key=key) if hosts else None


def unmet_fallback(cluster: Cluster, i: int, key: str) -> Iterator[Fact]:
    """Yield the `fallbackCriteria` (KEP-3990) that keep the spread over a key hard."""
    info = cluster.pods[i]
    named = {
        name for each in hard_constraints(cluster, i) if each.topology_key == key for name in each.criteria
    }
    unmet = named - info.fallback_criteria_met
    if "NodeProvisioningFailed" in unmet:
        args = cast("PodTopologySpreadArgs", cluster.profile(i).args(names.POD_TOPOLOGY_SPREAD))
        if info.pod.condition("NodeProvisioningInProgress"):
            yield fact("fallback-provisioning")
        elif args.node_provisioning_timeout is None:
            yield fact("fallback-unreported")
        else:
            yield fact("fallback-timeout", seconds=round(args.node_provisioning_timeout))
    elif unmet:
        yield fact("fallback-preemption")


def unusable_objects(cluster: Cluster, i: int) -> Iterator[Fact]:
    """Yield the claims, volumes, templates and classes that a pod needs, if absent or being deleted."""
    pod, storage, snapshot = cluster.pods[i].pod, storage_of(cluster), cluster.snapshot
    for use in uses_of(cluster).of(i).claims:
        if (claim := storage.claims.get(use.key)) is None:
            rule: FactRule = "ephemeral-claim" if use.ephemeral else "absent"
            is_own = not use.ephemeral and pod.metadata.controller and pod.name in use.name
            yield fact(
                rule, use.key, also=[fact("own-claim")] if is_own else [], type="PersistentVolumeClaim"
            )
        elif claim.metadata.deletion_timestamp:
            yield fact("deleted-claim", use.key, type="PersistentVolumeClaim")
        elif (name := claim.spec.volume_name) and (
            claim.status.phase == "Lost" or name not in storage.volume_number
        ):
            yield fact("absent", name, type="PersistentVolume")
    if not pod.spec.resource_claims:
        return
    index = device_index(cluster)
    generated = {item.name: item.resource_claim_name for item in pod.status.resource_claim_statuses}
    for entry in pod.spec.resource_claims:
        if name := entry.resource_claim_name or generated.get(entry.name):
            key = f"{pod.namespace}/{name}"
            if (devices := index.claims.get(key) if index else None) is None:
                yield fact("absent", key, type="ResourceClaim")
            elif devices.metadata.deletion_timestamp:
                yield fact("deleted-claim", key, type="ResourceClaim")
            else:
                classes = {item.device_class_name for each in _requests(devices) for item in each}
                for name in sorted(classes - {item.name for item in snapshot.device_classes}):
                    yield fact("absent", name, type="DeviceClass")
        elif entry.resource_claim_template_name and entry.name not in generated:
            key = f"{pod.namespace}/{entry.resource_claim_template_name}"
            if all(item.key != key for item in snapshot.resource_claim_templates):
                yield fact("absent", key, type="ResourceClaimTemplate")


def unmatched_device_request(cluster: Cluster, i: int) -> Fact | None:
    """Return a request that no device matches, whether free or not."""
    index = device_index(cluster)
    if index is None or any(entry.name == SHARE_CLAIM for entry in cluster.pods[i].pod.spec.resource_claims):
        return None

    def mismatch(class_name: str, selectors: Sequence[DeviceSelector]) -> Fact | None:
        selection = index.selections.of(class_name, selectors)
        if selection is None or any(selection.match(device) is True for device in index.inventory.devices):
            return None
        if not selectors:
            return fact("empty-device-class", device_class=class_name)
        text = " && ".join(" ".join(item.cel.expression.split()) for item in selectors if item.cel)
        matches = map(selection.match, index.inventory.devices)
        if error := next((each for each in matches if not isinstance(each, bool)), None):
            return fact(
                "selector-error",
                device_class=class_name,
                selector=text,
                message=error.text.rpartition("error: ")[2],
            )
        return mismatch(class_name, ()) or fact("device-selector", device_class=class_name, selector=text)

    for claim in (index.claims[item.key] for item in index.claims_of(i)):
        for alternatives in _requests(claim):
            facts = [mismatch(item.device_class_name, item.selectors) for item in alternatives]
            if all(facts):
                return fact("device-request", also=facts)
    return None


def _requests(claim: ResourceClaim) -> Iterator[Sequence[ExactDeviceRequest | DeviceSubRequest]]:
    """Yield the alternatives of each request that is still to be allocated."""
    for request in () if claim.status.allocation else claim.spec.devices.requests:
        yield (request.exactly,) if request.exactly else request.first_available
