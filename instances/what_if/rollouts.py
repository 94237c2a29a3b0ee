"""Find the rollouts that what-if changes start with a new template, or resume with a new strategy."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

from ...models.lifecycle.owners import Owners, active_pods
from ...models.lifecycle.revisions import resumes_rollout, up_to_date_pods
from ...models.lifecycle.rollouts import has_automatic_updates, rolling_workloads, updates_pod
from ...models.validation import title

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
    return replace(changed, rollouts=rollouts, notes=tuple(notes))
