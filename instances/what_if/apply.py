"""Apply a set of changes to a snapshot."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

from ...models.errors import KubestowError
from ...models.inputs import changes
from ...models.inputs.changes import Change, ChangedCluster, ChangeSet
from ...models.kubernetes.config import KubeSchedulerConfiguration
from ...models.kubernetes.gpu_sharing import HAMI
from ...models.kubernetes.kueue import ResourceFlavor
from ...models.kubernetes.requests import pod_requests
from ...models.validation import check
from ...models.validation.reading import read
from ..manifests import snapshot_of
from ..other_schedulers.gpu_cards import card_sizes, with_cards
from ..other_schedulers.gpu_shares import with_shares_for_card_sizes
from ..other_schedulers.hypernodes import with_tier_labels
from ..other_schedulers.kueue_flavors import untolerated_taints
from ..other_schedulers.translate import retranslated
from ..other_schedulers.volcano import with_synced_groups
from ..size_limits import MAX_PODS
from .fields import patch, set_field
from .nodes import add, cordon, remove, zone_down
from .outage import outage
from .pods import delete
from .rollouts import with_started_rollouts
from .workloads import scale

if TYPE_CHECKING:
    from ...models.snapshot import Snapshot


def apply_changes(snapshot: Snapshot, change_set: ChangeSet) -> ChangedCluster:
    """Apply changes in order.

    The caller must add DaemonSet pods to new nodes and update the status of PDBs, because that needs
    `framework/`, which this package does not import.

    Raises
    ------
    KubestowError
        If a change cannot be applied; the message gives its position.
    """
    _check_totals(change_set)
    groups = _groups(snapshot, change_set)
    changed = ChangedCluster(change_set=change_set, snapshot=snapshot)
    for number, change in enumerate(change_set.changes):
        try:
            changed = _apply_change(changed, change, snapshot, groups)
        except KubestowError as error:
            action = next(iter(change.document()))
            raise KubestowError(f"{change_set.name}: changes[{number}]: {action}: {error}") from None
    changed = with_started_rollouts(snapshot, changed)
    changed = replace(changed, snapshot=with_cards(changed.snapshot))
    has_new_card_size = not card_sizes(changed.snapshot) <= card_sizes(snapshot)
    if has_new_card_size:  # a fraction is another amount of memory on such a card
        changed = replace(changed, snapshot=with_shares_for_card_sizes(changed.snapshot))
    # New queues, pods or profiles change other systems' gangs. Otherwise only new nodes need translating.
    queues_changed = changed.snapshot.custom_resources is not snapshot.custom_resources
    if snapshot.quotas:  # HAMi's come from ResourceQuotas
        queues_changed |= changed.snapshot.resource_quotas != snapshot.resource_quotas
        queues_changed |= has_new_card_size and any(
            quota.resource == HAMI.memory for quota in snapshot.quotas
        )
    pods_or_profiles_changed = changed.new_pods or any(
        isinstance(item, changes.ScaleWorkload | changes.UseProfile) for item in change_set.changes
    )
    if queues_changed or pods_or_profiles_changed or _affects_admission(snapshot, changed.snapshot):
        changed = replace(changed, snapshot=retranslated(with_synced_groups(snapshot, changed.snapshot)))
        rebuilt = {
            f"PodGroup/{item.key}" for item in changed.snapshot.pod_groups if item.spec.translated_from
        }
        for change in change_set.changes:
            if isinstance(change, changes.Patch) and change.target in rebuilt:
                changed = patch(changed, change)
        return changed
    return replace(changed, snapshot=with_tier_labels(changed.snapshot))


def _check_totals(change_set: ChangeSet) -> None:
    """Refuse changes that are too large together, before any creates objects. Each checks its own count."""
    nodes = [item.count for item in change_set.changes if isinstance(item, changes.AddNodes)]
    replicas: dict[str, int] = {}
    for item in change_set.changes:
        if isinstance(item, changes.ScaleWorkload):
            replicas[item.workload] = item.replicas
        elif isinstance(item, changes.SetField) and item.path == "spec.replicas" and type(item.value) is int:
            replicas[item.target] = item.value
    # A purchase may need a node for each pod, and is then written as several changes.
    for name, counts in (("new nodes", nodes), ("replicas", [*replicas.values()])):
        if max(counts, default=0) <= MAX_PODS < sum(counts):
            raise KubestowError(f"{change_set.name}: asks for {sum(counts)} {name}; the limit is {MAX_PODS}")


def _affects_admission(before: Snapshot, after: Snapshot) -> bool:
    """Whether an edit of a queued pod may change its quota charges or its eligible ResourceFlavors."""
    flavors = [item.spec for item in before.custom_resources if isinstance(item, ResourceFlavor)]
    queued = {pod.key: pod for pod in before.pods if pod.spec.queueing and not pod.spec.node_name}
    return any(
        any(untolerated_taints(flavor, old) != untolerated_taints(flavor, new) for flavor in flavors)
        or (before.quotas and pod_requests(old) != pod_requests(new))
        or (old.spec.scheduling_gates and old.spec.node_selector != new.spec.node_selector)
        for new in after.pods
        if (old := queued.get(new.key, new)) is not new
    )


def _groups(snapshot: Snapshot, change_set: ChangeSet) -> Snapshot | None:
    if not change_set.node_groups:
        return None
    name = f"{change_set.name}: nodeGroups"
    return snapshot_of(change_set.node_groups, name=name, feature_gates=snapshot.feature_gates)


def _apply_change(
    changed: ChangedCluster, change: Change, original: Snapshot, groups: Snapshot | None
) -> ChangedCluster:
    match change:
        case changes.AddNodes():
            return add(changed, change, original, groups)
        case changes.RemoveNode():
            return remove(changed, change)
        case changes.CordonNode():
            return cordon(changed, change)
        case changes.DeletePod():
            return delete(changed, change)
        case changes.ZoneDown():
            return zone_down(changed, change)
        case changes.Outage():
            return outage(changed, change)
        case changes.ScaleWorkload():
            return scale(changed, change)
        case changes.SetField():
            return set_field(changed, change)
        case changes.Patch():
            return patch(changed, change)
        case changes.UseProfile():
            return _profile(changed, change)


def _profile(changed: ChangedCluster, change: changes.UseProfile) -> ChangedCluster:
    configuration = read(KubeSchedulerConfiguration, change.configuration, "")
    check(configuration, "")
    return replace(changed, snapshot=replace(changed.snapshot, configuration=configuration))
