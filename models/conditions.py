"""List the unmodelled rules, schedulers and controllers that could change whether a pod is placed.

They become the `conditions` of a result, which mark its answer as conditional. A `Caveat` is one such cause,
together with the verdict that it could overturn: `placed`, `pending`, `preemption` or `any`.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from .draft_rules import draft_caveats
from .ecosystem.rules import UnmodelledRules, cause_of, is_declared_harmless
from .extensions import ACTIVE
from .input_gaps import PARTIAL_DUMP
from .kubernetes.config import KubeSchedulerConfiguration
from .kubernetes.eviction_webhooks import EvictionWebhook
from .kubernetes.kube_version import KubeVersion
from .kubernetes.queueing import UNQUEUED, Caveat
from .lifecycle import controller_doubts
from .lifecycle.daemons import belongs_to_node
from .lifecycle.missing_claims import CLAIMS_NOT_CREATED, pods_awaiting_claims
from .lifecycle.os_doubts import OsDoubts
from .lifecycle.volume_doubts import VolumeDoubts
from .notes import Unmodelled
from .other_systems import SkippedNodes
from .plan_model import VerdictCondition

if TYPE_CHECKING:
    from collections.abc import Collection, Iterable, Iterator, Mapping

    from .input_gaps import GapKind, InputGap
    from .kubernetes.config import KubeSchedulerProfile
    from .kubernetes.pod import Pod
    from .snapshot import Snapshot


def conditions_of(
    snapshot: Snapshot,
    verdicts: Iterable[tuple[Pod, bool | None]],
    victims: Iterable[Pod] = (),
    nodes: Mapping[str, str] | None = None,
) -> tuple[VerdictCondition, ...]:
    """Return the unmodelled causes that could overturn some verdicts, each with its pods.

    A verdict is a pod and whether it is placed, or None if the result has both outcomes for it. The
    unmodelled rules of `victims` count too, because they might forbid the eviction. `nodes` has the node of
    each placed pod, if that is known.
    """
    by_scheduler = _caveats_by_scheduler(snapshot)
    gated_peers = peers_of_gated_members(snapshot)
    drafted = draft_caveats(snapshot)
    has_former_shares = _has_shares_of_exclusive_devices(snapshot)
    rules = UnmodelledRules(snapshot)
    # The inner dictionaries are ordered sets.
    pods_by_cause: dict[str, dict[str, None]] = {cause_of(kind): {} for kind in rules.unread_workloads()}
    pods_by_cause |= {gap.cause: {} for gap in open_gaps(snapshot, "nodes", "pods", "objects")}
    general = general_causes(snapshot)
    pods_by_cause |= {cause: {} for cause in general if isinstance(cause, Unmodelled) and cause.about_cluster}
    storage_gaps = [Caveat(gap.cause) for gap in open_gaps(snapshot, "storage")]
    volume_doubts, os_doubts = VolumeDoubts(snapshot), OsDoubts(snapshot)
    skipped_nodes = SkippedNodes(snapshot)
    unplaced, victims = [], list(victims)
    for pod, placed in verdicts:
        if not placed:
            unplaced.append(pod)
        scheduler = pod.spec.scheduler_name
        caveats = [*(pod.spec.queueing or UNQUEUED).caveats, *by_scheduler.get(scheduler, ())]
        if scheduler not in by_scheduler:
            caveats.append(Caveat(f"not modelled: the scheduler {scheduler}; see --scheduler-profile"))
        caveats += [Caveat(cause_of(name)) for name in rules.names(pod)]
        caveats += drafted.get(pod.key, ())
        if has_former_shares and pod.spec.resource_claims:
            caveats.append(Caveat(FORMER_SHARES, "placed"))
        if pod.key in gated_peers:
            caveats.append(Caveat(GATED_MEMBER, "placed"))
        if storage_gaps and any(volume.persistent_volume_claim for volume in pod.spec.volumes):
            caveats += storage_gaps
        if pod.spec.volumes:
            caveats += (Caveat(doubt, "placed") for doubt in volume_doubts.of(pod))
        if pod.spec.os and (doubt := os_doubts.of(pod)):
            caveats.append(Caveat(doubt, "placed"))
        if placed is not False and (doubt := skipped_nodes.cause(pod, nodes.get(pod.key) if nodes else None)):
            caveats.append(Caveat(doubt, "placed"))
        affected = ("any", "placed" if placed else "pending", "preemption" if victims or not placed else "")
        for cause, affected_verdict in caveats:
            if placed is None or affected_verdict in affected:
                pods_by_cause.setdefault(cause, {})[pod.key] = None
    pods_by_cause |= {item.cause: dict.fromkeys(item.pods) for item in claim_conditions(snapshot, unplaced)}
    if victims:
        pods_by_cause |= {gap.cause: {} for gap in open_gaps(snapshot, "budgets")}
    for pod in victims:
        for name in (*rules.names(pod), *rules.budget_names(pod)):
            pods_by_cause.setdefault(cause_of(name), {})[pod.key] = None
    return _as_conditions(pods_by_cause)


def relevant_conditions(
    snapshot: Snapshot,
    conditions: Iterable[VerdictCondition],
    pods: Iterable[Pod],
    *,
    nodes_matter: bool = True,
) -> tuple[VerdictCondition, ...]:
    """Return the conditions that could change the verdict that some pods stay pending.

    The pods that the input lacks only take capacity, unless one of `pods` has a rule that counts them.
    """
    harmless: list[GapKind] = [] if any(map(_may_need_other_pods, pods)) else ["pods"]
    irrelevant = gap_conditions(snapshot, *harmless, *(() if nodes_matter else ("nodes",)))
    return tuple(item for item in conditions if item not in irrelevant)


def _may_need_other_pods(pod: Pod) -> bool:
    spec = pod.spec
    has_affinity = spec.affinity and spec.affinity.pod_affinity
    return bool(has_affinity or spec.topology_spread_constraints or spec.scheduling_group)


def claim_conditions(snapshot: Snapshot, pods: Iterable[Pod]) -> tuple[VerdictCondition, ...]:
    """Return a condition on those pods that cannot be placed until a controller creates their claims."""
    keys = [] if is_declared_harmless(PARTIAL_DUMP, snapshot) else pods_awaiting_claims(snapshot, pods)
    return (VerdictCondition(cause=CLAIMS_NOT_CREATED, pods=tuple(keys)),) if keys else ()


def deletion_conditions(
    snapshot: Snapshot, pods: Collection[Pod], *, evicted: bool = True
) -> tuple[VerdictCondition, ...]:
    """Return the conditions on what follows if running pods are `evicted`, or else lost with their nodes."""
    if not pods:
        return ()
    rules, doubts = UnmodelledRules(snapshot), controller_doubts.ControllerDoubts(snapshot)
    pods_by_cause: dict[str, dict[str, None]] = {}
    for pod in pods:
        names = [*rules.names(pod, deleted=True), *(rules.budget_names(pod) if evicted else ())]
        if names and doubts.job_survives(pod):
            names = [name for name in names if not name.startswith("JobSet.spec.failurePolicy.")]
        causes = list(map(cause_of, names))
        if (doubt := doubts.of(pod, evicted=evicted)) and not is_declared_harmless(doubt.kind, snapshot):
            causes.append(doubt.cause)
        for cause in causes:
            pods_by_cause.setdefault(cause, {})[pod.key] = None
    return _as_conditions(pods_by_cause)


def webhook_conditions(snapshot: Snapshot, pods: Collection[Pod]) -> tuple[VerdictCondition, ...]:
    """Return a condition for each webhook that could refuse to evict some running pods.

    Webhooks see only the Eviction API, which neither preemption nor a controller uses.
    """
    pods_by_cause: dict[str, list[str]] = {}
    for webhook in (item for item in snapshot.custom_resources if isinstance(item, EvictionWebhook)):
        if any(is_declared_harmless(name, snapshot) for name in (webhook.kind, webhook.name)):
            continue
        labels = {item.name: item.metadata.labels for item in snapshot.namespaces}
        label_keys = {
            name: [
                part.pod_label for part in webhook.spec.intercepts if part.may_select(name, labels.get(name))
            ]
            for name in {pod.namespace for pod in pods}
        }
        if keys := [
            pod.key
            for pod in pods
            if any(not key or key in pod.metadata.labels for key in label_keys[pod.namespace])
            and not belongs_to_node(pod)
        ]:
            pods_by_cause[f"not modelled: whether {webhook.name} refuses an eviction"] = keys
    return (*_as_conditions(pods_by_cause), *(gap_conditions(snapshot, "webhooks") if pods else ()))


def budget_conditions(snapshot: Snapshot) -> tuple[VerdictCondition, ...]:
    """Return the unmodelled rules of PodDisruptionBudgets, for an answer that may move any pod."""
    rules = UnmodelledRules(snapshot)
    pods_by_cause: dict[str, list[str]] = {}
    for pod in snapshot.pods if rules.has_budget_rules else ():
        for name in rules.budget_names(pod) if pod.spec.node_name else ():
            pods_by_cause.setdefault(cause_of(name), []).append(pod.key)
    return _as_conditions(pods_by_cause)


def _as_conditions(pods_by_cause: Mapping[str, Iterable[str]]) -> tuple[VerdictCondition, ...]:
    return tuple(VerdictCondition(cause=cause, pods=tuple(keys)) for cause, keys in pods_by_cause.items())


def open_gaps(snapshot: Snapshot, *kinds: GapKind) -> list[InputGap]:
    """Return the input's gaps of some kinds, except those declared harmless."""
    return [
        gap for gap in snapshot.gaps if gap.kind in kinds and not is_declared_harmless(gap.name, snapshot)
    ]


def gap_conditions(snapshot: Snapshot, *kinds: GapKind) -> tuple[VerdictCondition, ...]:
    """Return a condition for each of the `open_gaps` of some kinds."""
    return tuple(VerdictCondition(cause=gap.cause, pods=()) for gap in open_gaps(snapshot, *kinds))


def general_causes(snapshot: Snapshot) -> list[str]:
    """Return the causes that kube-scheduler's unmodelled feature gates and settings give to every pod."""
    return [
        *(f"not modelled: the feature gate {gate}" for gate in sorted(snapshot.feature_gates.unmodelled)),
        *(
            cause
            for cause in snapshot.unmodelled
            if not (isinstance(cause, Unmodelled) and is_declared_harmless(cause.name, snapshot))
        ),
    ]


def _caveats_by_scheduler(snapshot: Snapshot) -> dict[str, list[Caveat]]:
    """Return the caveats that apply to all pods of each profile, by its scheduler name."""
    profiles = (snapshot.configuration or KubeSchedulerConfiguration()).profiles
    return {
        profile.scheduler_name: [
            *map(Caveat, general_causes(snapshot)),
            *(Caveat(f"not modelled: {text}") for text in group_settings(profile)),
        ]
        for profile in profiles
    }


FORMER_SHARES: Final = "not modelled: from 1.38, earlier shares keep a device that is now exclusive in use"


def _has_shares_of_exclusive_devices(snapshot: Snapshot) -> bool:
    """Whether a claim has a share of a device that its driver no longer publishes as shared."""
    if snapshot.kube_version < KubeVersion.V1_38 or is_declared_harmless(KubeVersion.V1_38, snapshot):
        return False
    shared = {
        (result.driver, result.pool, result.device)
        for claim in snapshot.resource_claims
        if claim.status.allocation
        for result in claim.status.allocation.devices.results
        if result.share_id
    }
    return bool(shared) and any(
        (item.spec.driver, item.spec.pool.name, device.name) in shared
        for item in snapshot.resource_slices
        for device in item.spec.devices
        if not device.allow_multiple_allocations
    )


GATED_MEMBER: Final = "not modelled: from 1.37, one gated member keeps its whole group pending"


def peers_of_gated_members(snapshot: Snapshot) -> set[str]:
    """Return the ungated pending pods whose group, or tree of groups, has a gated member."""
    if snapshot.kube_version < KubeVersion.V1_37 or not snapshot.pod_groups:
        return set()
    # A tree of groups is identified by its Workload. A group without a parent is a tree by itself.
    tree_of: dict[str, tuple[str, str] | str] = {}
    for group in snapshot.pod_groups:
        spec = group.spec
        if spec.translated_from:
            continue
        if spec.workload_ref and spec.parent_composite_pod_group_name:
            tree_of[group.key] = (group.namespace, spec.workload_ref.workload_name)
        else:
            tree_of[group.key] = group.key
    pending_members = []
    for pod in snapshot.pending_pods:
        if (reference := pod.spec.scheduling_group) and not pod.is_terminating:
            pending_members.append((tree_of.get(f"{pod.namespace}/{reference.pod_group_name}"), pod))
    gated_trees = {tree for tree, pod in pending_members if tree and pod.spec.scheduling_gates}
    return {pod.key for tree, pod in pending_members if tree in gated_trees and not pod.spec.scheduling_gates}


def group_settings(profile: KubeSchedulerProfile) -> Iterator[str]:
    """Describe a profile's pod group settings that kubestow ignores."""
    plugins = profile.plugins
    if plugins.placement_generate.disables("TopologyPlacementGenerator"):
        yield "disabling placementGenerate"
    custom = {extension.name for extension in ACTIVE}
    if any(ref.weight > 1 and ref.name not in custom for ref in plugins.placement_score.enabled):
        yield "placementScore weights"
    for ref in plugins.multi_point.disabled:
        if ref.name in ("GangScheduling", "TopologyPlacementGenerator", "PodGroupPodsCount"):
            yield f"disabling {ref.name}"
