"""Try a change as a user applies it: to the workloads' templates, followed by their whole rollouts.

`suggest` edits single pods. The same edit of a template replaces the running pods too, which can stall.
"""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING, Any, NamedTuple

from ....instances.what_if.apply import apply_changes
from ....models.errors import KubestowError
from ....models.inputs.changes import Patch
from ....models.inputs.step_costs import ROLLOUT
from ....models.kubernetes.controllers import DaemonSet, Deployment, Job
from ....models.kubernetes.meta import ObjectMeta
from ....models.kubernetes.scheduling import PriorityClass
from ....models.lifecycle.owners import Owners, active_pods, is_built_in
from ....models.lifecycle.revisions import shows_rollout, up_to_date_pods
from ....models.lifecycle.rollouts import RollingWorkload, has_automatic_updates
from ....models.pending import Stall
from ...comparison.rollouts import stalled_rollouts
from ...comparison.what_if import with_daemons_and_budgets
from .templates import (
    CONTAINERS,
    changed_requests,
    custom_owner_of,
    owner_of,
    submitted_patch,
    template_patch,
)
from .workload_steps import old_pods_first

if TYPE_CHECKING:
    from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence

    from ....models.inputs.changes import Change, ChangedCluster, ChangeSet
    from ....models.kubernetes.pod import Pod
    from ....models.snapshot import Snapshot
    from .step import Step
    from .templates import Owner


class RolloutTrial(NamedTuple):
    """A `changed` cluster before its rollouts, the `further` steps that these need, and those that stall."""

    changed: ChangedCluster
    further: tuple[Step, ...]
    stalls: tuple[Stall, ...]


def rolling_owners(owners: Owners, pods: Iterable[Pod]) -> list[RollingWorkload]:
    """Return the distinct workloads of some pods that have rollouts."""
    tops = (top for top in map(owners.top, pods) if isinstance(top, RollingWorkload))
    return list({(top.kind, top.key): top for top in tops}.values())


def on_templates(snapshot: Snapshot, change_set: ChangeSet) -> ChangeSet:
    """Return the changes with the patches of pods moved to their templates, as in the kubectl commands."""
    pods = {f"Pod/{pod.key}": pod for pod in snapshot.pods if not pod.spec.node_name}
    changes: list[Change] = []
    for change in change_set.changes:
        if isinstance(change, Patch) and (pod := pods.get(change.target)):
            owner = custom_owner_of(snapshot, pod) or owner_of(snapshot, pod)
            if owner and not isinstance(owner.workload, Job):
                if (patch := _workload_patch(snapshot, pod, change.merge["spec"], owner)) not in changes:
                    changes.append(patch)
                if isinstance(owner.workload, Deployment):  # others' pending pods are recreated by hand
                    continue
        changes.append(change)
    return replace(change_set, changes=tuple(changes))


def _workload_patch(snapshot: Snapshot, pod: Pod, spec_patch: Mapping[str, Any], owner: Owner) -> Patch:
    patch = template_patch(snapshot, pod, submitted_patch(snapshot, pod, spec_patch), owner)
    if "priority" in patch:
        name = patch.get("priorityClassName") or f"priority-{patch['priority']}"
        patch |= {"priorityClassName": name, "priority": None}
    if requests := dict(changed_requests(pod, spec_patch)):
        for field in CONTAINERS:
            patch[field] = owner.spec.to_manifest().get(field, [])
            for container in patch[field]:
                container["resources"]["requests"] |= requests.get(container["name"], {})
    for key in ("spec", *reversed(owner.path)):
        patch = {key: patch}
    item = owner.workload
    if isinstance(item, Deployment) and is_built_in(item) and item.spec.paused:
        patch["spec"]["paused"] = False
    return Patch(f"{item.kind}/{item.key}", patch)


def try_suggestion(
    snapshot: Snapshot,
    change_set: ChangeSet,
    workloads: Sequence[RollingWorkload],
    steps: Collection[Step] = (),
) -> RolloutTrial | None:
    """Return `try_rollouts` for a suggestion's changes. Given its `steps`, further ones may be added."""
    specs = (change.merge.get("spec", {}) for change in change_set.changes if isinstance(change, Patch))
    values = {spec["priority"] for spec in specs if "priority" in spec and not spec.get("priorityClassName")}
    classes = (PriorityClass(metadata=ObjectMeta(name=f"priority-{n}"), value=n) for n in sorted(values))
    snapshot = replace(snapshot, priority_classes=(*snapshot.priority_classes, *classes))
    may_extend = bool(steps) and not any(step.kind == ROLLOUT and step.change for step in steps)
    return try_rollouts(snapshot, on_templates(snapshot, change_set), workloads, may_extend=may_extend)


def try_rollouts(
    snapshot: Snapshot,
    change_set: ChangeSet,
    workloads: Sequence[RollingWorkload] = (),
    *,
    may_extend: bool = True,
) -> RolloutTrial | None:
    """Play the rollouts that some changes start, and those of `workloads` that are under way.

    If they stall and `may_extend` is set, try again with old pods leaving first. Return None if the API
    server would refuse the changes.
    """
    try:
        changed = apply_changes(snapshot, change_set)
    except KubestowError:
        return None
    after, daemons = with_daemons_and_budgets(snapshot, changed)
    rollouts = {**dict(_under_way(after, workloads)), **changed.rollouts}
    changed = replace(changed, snapshot=after, rollouts=rollouts, new_pods=(*changed.new_pods, *daemons))
    stalled = stalled_rollouts(changed) if rollouts else ()
    stalls = tuple(
        Stall(workload=each.workload, updated=each.updated, desired=each.desired) for each in stalled
    )
    if may_extend and (further := tuple(_making_way(after, stalls))):
        changes = (*change_set.changes, *(step.change for step in further if step.change))
        again = try_rollouts(snapshot, replace(change_set, changes=changes), workloads, may_extend=False)
        if again and not again.stalls:
            return again._replace(further=further)
    return RolloutTrial(changed, (), stalls)


def _under_way(
    snapshot: Snapshot, workloads: Iterable[RollingWorkload]
) -> Iterator[tuple[tuple[str, str], frozenset[str]]]:
    """Yield the workloads that are in a rollout, each with its up-to-date pods."""
    owners = Owners(snapshot)
    for item in filter(has_automatic_updates, workloads):
        if shows_rollout(owners, item, pods := active_pods(snapshot, item)):
            current = up_to_date_pods(owners, item.spec.template, pods)
            yield (item.kind, item.key), frozenset(pod.key for pod in current)


def _making_way(snapshot: Snapshot, stalls: Iterable[Stall]) -> Iterator[Step]:
    """Yield for each stalled workload the smallest change of its strategy."""
    sizes = {stall.workload: stall.desired for stall in stalls}
    items: tuple[Deployment | DaemonSet, ...] = (*snapshot.deployments, *snapshot.daemon_sets)
    for item in items:
        if size := sizes.get(f"{item.kind} {item.key}"):
            yield from list(old_pods_first(item, size))[:1]
