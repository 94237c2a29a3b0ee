"""List the Kubernetes objects that a plan changes, with the UIDs and other details that applying it needs.

The list is stored in the plan document, so that a plan can be applied without its input (docs/apply.md).
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from ..framework.dra.index import claim_keys, device_index
from ..framework.index.caches import Dependency, cached
from ..framework.rules.composites import gang_of
from ..framework.rules.eviction_budgets import budgets_covering
from ..framework.state.moves import Bind, Deallocate, Leave, Mark, bound_nodes
from ..framework.volumes.pod_volumes import uses_of
from ..framework.volumes.storage import storage_of
from ..models.kubernetes.annotations import NEEDS_ADMISSION
from ..models.kubernetes.base import copy_with
from ..models.plan import in_request_order
from ..models.plan_objects import PlanObjects, Reservation, TouchedClaim, TouchedPod, TouchedVolumeClaim
from .apply import generated_claim_key
from .claim_status import ClaimStatuses, spec_document

if TYPE_CHECKING:
    from collections.abc import Collection, Iterable, Mapping, Sequence

    from ..framework.dra.allocation import Allocation
    from ..framework.dra.index import DeviceIndex
    from ..framework.index.cluster import Cluster
    from ..framework.state.moves import Move
    from ..framework.state.state import State
    from ..models.kubernetes.resource_api import ResourceClaim
    from ..models.kubernetes.scheduling import PodGroup
    from ..models.plan import Step


def objects_of(
    cluster: Cluster,
    steps: Sequence[Step],
    moves: Sequence[Move],
    violating: Collection[str | None],
    allocations: Mapping[str, Allocation],
    end: State,
) -> PlanObjects:
    """Return the objects that a plan affects. Its document and its replay share the result for equal inputs.

    Parameters
    ----------
    steps, moves : sequence
        The plan's steps, with names and with indices.
    violating : collection of str
        The victims that violate budgets.
    allocations : mapping
        The devices of the claims that the plan allocates.
    end : State
        The state in which the moves end; it is only read.
    """
    volumes, latest = _volume_claims(cluster, moves, end), _latest_objects(cluster)
    inputs = tuple(steps), tuple(moves), set(violating), dict(allocations), volumes
    if not latest or latest[0][0] != inputs:
        latest[:] = [(inputs, _objects(cluster, steps, moves, violating, allocations, volumes))]
    return latest[0][1]


@cached(Dependency.STRUCTURE | Dependency.SNAPSHOT)
def _latest_objects(cluster: Cluster) -> list[tuple[object, PlanObjects]]:
    return []


def _objects(
    cluster: Cluster,
    steps: Sequence[Step],
    moves: Sequence[Move],
    violating: Collection[str | None],
    allocations: Mapping[str, Allocation],
    volumes: Mapping[int, tuple[TouchedVolumeClaim, ...]],
) -> PlanObjects:
    # Evictions that respect their PDBs are sent to the API server first, so they get the PDBs' allowances.
    steps_as_sent = in_request_order(steps, violating)
    pdbs_by_victim, refused = _eviction_verdicts(cluster, steps_as_sent)
    pods = []
    # Copying an entry takes a fraction of the time and memory of validating a new one.
    blank = TouchedPod(
        pod="", uid="", budgets=(), refused=False, needs_admission=False, reservations=(), volume_claims=()
    )
    for i in dict.fromkeys(m.pod for m in moves if not isinstance(m, Deallocate)):
        info = cluster.pods[i]
        pods.append(
            copy_with(
                blank,
                pod=info.key,
                uid=info.pod.metadata.uid,
                budgets=pdbs_by_victim.get(i, ()),
                refused=i in refused,
                needs_admission=NEEDS_ADMISSION in info.pod.metadata.annotations,
                reservations=_reservations(cluster, i, allocations) if info.initial_node < 0 else (),
                volume_claims=tuple([volume.claim for volume in volumes[i]]) if i in volumes else (),
            )
        )
    return PlanObjects(
        pods=tuple(pods),
        claims=_claims(cluster, moves, pods, allocations),
        volume_claims=tuple(volume for claims in volumes.values() for volume in claims),
        held_gangs=_held_gangs(cluster, moves),
    )


def _held_gangs(cluster: Cluster, moves: Sequence[Move]) -> tuple[tuple[str, ...], ...]:
    """Return the new members of each gang that would be bound in part during an eviction."""
    n_eviction_steps = 0
    gangs: dict[int, dict[str, int]] = {}  # for each member, the number of eviction steps before it
    for move in moves:
        if isinstance(move, Mark | Leave):
            n_eviction_steps += 1
        elif isinstance(move, Bind) and (gang := gang_of(cluster, move.pod)) is not None:
            gangs.setdefault(gang, {})[cluster.pods[move.pod].key] = n_eviction_steps
    return tuple(tuple(members) for members in gangs.values() if len(set(members.values())) > 1)


def _eviction_verdicts(
    cluster: Cluster, steps: Iterable[Step]
) -> tuple[dict[int, tuple[str, ...]], frozenset[int]]:
    """Return each victim's PDBs as the Eviction API sees them, and the victims whose PDB refuses them.

    For the API an empty selector matches all pods, whereas for preemption it matches none. Source:
    registry/core/pod/storage/eviction.go.

    The API cannot evict a pod with several PDBs at all. Such a pod is not counted as refused:
    `planners.apply.requests` sees its PDBs, and deletes it without trying an eviction.
    """
    allowed = {b.key: b.status.disruptions_allowed or 0 for b in cluster.snapshot.pod_disruption_budgets}
    pdbs_by_victim: dict[int, tuple[str, ...]] = {}
    refused = set()
    for step in steps:
        if step.mark is None:
            continue
        i = cluster.pod_index[step.mark]
        pod = cluster.pods[i].pod
        pdbs = [budget.source for budget in budgets_covering(cluster, i)]
        pdbs_by_victim[i] = tuple(b.key for b in pdbs)
        if len(pdbs) != 1 or pod.name in pdbs[0].status.disrupted_pods:
            continue
        if allowed[pdbs[0].key] <= 0:
            refused.add(i)
        else:
            allowed[pdbs[0].key] -= 1
    return pdbs_by_victim, frozenset(refused)


def _volume_claims(
    cluster: Cluster, moves: Sequence[Move], end: State
) -> dict[int, tuple[TouchedVolumeClaim, ...]]:
    """Return the PersistentVolumeClaims that the plan binds, each under the first pod that uses it."""
    if end.volumes is None:
        return {}
    assumed, storage, uses = end.volumes.assumed, storage_of(cluster), uses_of(cluster)
    by_pod: dict[int, tuple[TouchedVolumeClaim, ...]] = {}
    listed: set[str] = set()
    for move in moves:
        if not isinstance(move, Bind) or move.pod not in uses.pods:
            continue
        claims = []
        for key in dict.fromkeys(use.key for use in uses.of(move.pod).claims):
            if key in listed or not (
                key in assumed.volume_by_claim or key in assumed.provisioning_node_by_claim
            ):
                continue
            listed.add(key)
            uid = storage.claims[key].metadata.uid
            if key in assumed.volume_by_claim:
                volume = storage.volumes[assumed.volume_by_claim[key]]
                claims.append(
                    TouchedVolumeClaim(
                        claim=key,
                        uid=uid,
                        volume=volume.name,
                        volume_uid=volume.metadata.uid,
                        reserved=volume.spec.claim_ref is not None,
                    )
                )
            else:
                node = cluster.node_names[assumed.provisioning_node_by_claim[key]]
                claims.append(TouchedVolumeClaim(claim=key, uid=uid, node=node))
        if claims:
            by_pod[move.pod] = tuple(claims)
    return by_pod


def _reservations(cluster: Cluster, i: int, allocations: Mapping[str, Allocation]) -> tuple[Reservation, ...]:
    """Return the claims that a bound pod reserves, each for itself or for its group."""
    index = device_index(cluster)
    if index is None or not index.requests_devices(i):
        return ()
    pod = cluster.pods[i].pod
    generated_key = generated_claim_key(cluster, i)
    generated = [generated_key] if generated_key in allocations else []
    groups = _pod_groups_by_key(cluster)
    reservations = []
    for key, consumer in index.consumers_of(i, generated):
        # The consumer is the pod's index, or a string "podgroups <namespace>/<name>" for its group.
        if isinstance(consumer, int):
            reference = {"resource": "pods", "name": pod.name, "uid": pod.metadata.uid}
        else:
            group = groups[consumer.removeprefix("podgroups ")]
            name, uid = group.name, group.metadata.uid
            reference = {
                "apiGroup": "scheduling.k8s.io",
                "resource": "podgroups",
                "name": name,
                "uid": uid,
            }
        reservations.append(Reservation(claim=key, consumer=reference))
    return tuple(reservations)


def _claims(
    cluster: Cluster,
    moves: Sequence[Move],
    pods: Sequence[TouchedPod],
    allocations: Mapping[str, Allocation],
) -> tuple[TouchedClaim, ...]:
    """Return the ResourceClaims that the plan allocates, deallocates or reserves, or that a victim uses."""
    index = device_index(cluster)
    if index is None:
        return ()
    node_of = bound_nodes(moves)
    # For each claim that a newly bound pod reserves, such a pod.
    reserving_pod = {r.claim: cluster.pod_index[pod.pod] for pod in pods for r in pod.reservations}
    deallocated = {claim_keys(cluster)[m.claim] for m in moves if isinstance(m, Deallocate)}
    victims = {cluster.pod_index[pod.pod] for pod in pods} - node_of.keys()
    statuses = ClaimStatuses(cluster) if allocations else None
    claims = []
    for key in sorted({*allocations, *deallocated, *reserving_pod, *_claims_reserved_for(index, victims)}):
        if (existing := index.claims.get(key)) is not None:
            allocation_document = None
            if key in allocations and statuses is not None:
                allocation_document = statuses.allocation(existing.spec.devices, allocations[key])
            claims.append(_existing_claim(key, existing, allocation_document))
        elif statuses is not None and key in reserving_pod:
            # The claim does not exist yet: the scheduler generates it for the pod's extended resources.
            pod = reserving_pod[key]
            requests, mappings = statuses.generated_claim(pod, node_of[pod])
            claims.append(
                TouchedClaim(
                    claim=key,
                    api_version=_served_version(cluster),
                    uid="",
                    allocation=statuses.allocation(requests, allocations[key]),
                    spec=spec_document(requests),
                    request_mappings=mappings,
                )
            )
    return tuple(claims)


def _claims_reserved_for(index: DeviceIndex, pods: Collection[int]) -> list[str]:
    """Return the keys of the claims that the input reserves for any of these pods."""
    names = {index.cluster.pods[i].pod.name for i in pods}
    return [
        key
        for key, claim in index.claims.items()
        for reference in claim.status.reserved_for
        if reference.name in names and index.consumer(claim.namespace, reference) in pods
    ]


def _existing_claim(
    key: str, claim: ResourceClaim, allocation_document: dict[str, Any] | None
) -> TouchedClaim:
    """Describe a claim of the input, with its new `status.allocation` if the plan allocates it."""
    return TouchedClaim(
        claim=key,
        api_version=claim.api_version,
        uid=claim.metadata.uid,
        consumers=tuple(
            reference.model_dump(by_alias=True, mode="json", exclude_defaults=True)
            for reference in claim.status.reserved_for
        ),
        allocated=claim.status.allocation is not None,
        allocation=allocation_document,
    )


def _served_version(cluster: Cluster) -> Any:
    """Return the API version of the cluster's ResourceSlices."""
    return next(iter(cluster.snapshot.resource_slices)).api_version


@cached(Dependency.INPUT)
def _pod_groups_by_key(cluster: Cluster) -> dict[str, PodGroup]:
    return {group.key: group for group in cluster.snapshot.pod_groups}
