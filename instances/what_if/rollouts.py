"""Find the rollouts that what-if changes start with a new template, or resume with a new strategy."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

from ...models.kubernetes.controllers import StatefulSet
from ...models.lifecycle.owners import Owners, active_pods
from ...models.lifecycle.pod_removal import without_pods
from ...models.lifecycle.revisions import resumes_rollout, up_to_date_pods
from ...models.lifecycle.rollouts import (
    RollingWorkload,
    has_automatic_updates,
    rolling_workloads,
    updates_pod,
)
from ...models.lifecycle.scaling import surplus_pods
from ...models.validation import title
from ..size_limits import MAX_PODS
from .workloads import with_missing_pods

if TYPE_CHECKING:
    from ...models.inputs.changes import ChangedCluster
    from ...models.snapshot import Snapshot


def with_started_rollouts(before: Snapshot, changed: ChangedCluster) -> ChangedCluster:
    """Return `changed` with the rollouts to simulate, and with a note for each edit that starts none.

    `before` is the unchanged cluster. A rollout starts if a workload's template was edited. If only its
    update strategy was edited, there are three cases:

    - The edit releases no pod for updating, and all pods have one revision: nothing happens.
    - Otherwise, if the new strategy updates a pod that does not match the template, the rollout resumes.
    - If there is no such pod although the edit released some, a note says so.
    """
    after, notes = changed.snapshot, list(changed.notes)
    originals = {(item.kind, item.key): item for item in rolling_workloads(before)}
    rollouts: dict[tuple[str, str], frozenset[str]] = {}  # by workload, the pods that are up to date
    for item in filter(has_automatic_updates, rolling_workloads(after)):
        key = (item.kind, item.key)
        original = originals.get(key, item)
        if key in after.original_templates:  # its template was edited, so every pod is outdated
            rollouts[key] = frozenset()
        elif item != original and resumes_rollout(original, item, pods := active_pods(before, original)):
            up_to_date = {pod.key for pod in up_to_date_pods(Owners(before), item.spec.template, pods)}
            if any(updates_pod(item, pod) and pod.key not in up_to_date for pod in pods):
                rollouts[key] = frozenset(up_to_date)
            elif not all(updates_pod(original, pod) for pod in pods if updates_pod(item, pod)):
                notes.append(
                    f"{title(item)}: no rollout is played, as its pods match the template in the fields that "
                    "are read; to play one, set an annotation in the template"
                )
    notes += (
        f"{kind} {key}: the template applies to new pods only; existing pods are unchanged"
        for kind, key in after.original_templates
        if (kind, key) not in rollouts
    )
    changed = replace(changed, rollouts=rollouts, notes=tuple(notes))
    for item in rolling_workloads(after):
        if (item.kind, item.key) in rollouts:
            changed = _without_ended_pods(changed, item)
    return changed


def _without_ended_pods(changed: ChangedCluster, item: RollingWorkload) -> ChangedCluster:
    """Remove a workload's terminating pods. A StatefulSet replaces them, and its finished or missing ones."""
    key, before, owners = (item.kind, item.key), changed.snapshot, Owners(changed.snapshot)
    has_ordinals = isinstance(item, StatefulSet)
    inactive = (pod for pod in before.pods if pod.is_terminating or (has_ordinals and pod.is_terminal))
    ended = [
        pod for pod in inactive if item in owners.chain(pod) and pod.spec.node_name not in changed.unreachable
    ]
    # A pod below the partition comes back as it was, not from the template.
    held = {
        pod.key: pod.spec.node_name or ""
        for pod in ended
        if owners.is_below_partition(pod) and not surplus_pods(item, [pod])
    }
    removed = [pod.key for pod in ended if pod.key not in held]
    changed = replace(
        changed,
        snapshot=without_pods(before, removed, held),
        removed=(*changed.removed, *removed),
        recreated={**changed.recreated, **held},
    )
    if not has_ordinals:
        return changed
    filled = with_missing_pods(changed, [(item, MAX_PODS)])
    created = frozenset(filled.new_pods).difference(changed.new_pods)
    return replace(filled, rollouts={**changed.rollouts, key: changed.rollouts[key] | created})
