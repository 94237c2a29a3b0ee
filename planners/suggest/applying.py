"""Apply a fix as its commands do. `explain`, `suggest` and `drain` confirm fixes only on this outcome.

The searches edit single pods, translated groups and the status of PDBs, and delete pods at once. A user edits
templates and specs instead: rollouts then replace the running pods too, and an evicted pod's replacement is
scheduled while that pod still terminates.
"""

from __future__ import annotations

from dataclasses import replace
from datetime import timedelta
from typing import TYPE_CHECKING, Any, NamedTuple

from pydantic.alias_generators import to_snake

from ...comparison.new_pods import with_new_pods_running
from ...instances.other_schedulers.translate import retranslated, with_new_pods_translated
from ...instances.other_schedulers.volcano import with_synced_groups
from ...instances.what_if.apply import apply_changes
from ...models.errors import KubestowError
from ...models.inputs.changes import Patch
from ...models.kubernetes.controllers import DaemonSet, Deployment, Job
from ...models.kubernetes.meta import ObjectMeta
from ...models.kubernetes.pod import Pod
from ...models.kubernetes.policy import PodDisruptionBudget
from ...models.kubernetes.scheduling import PriorityClass
from ...models.lifecycle.node_factory import cordoned
from ...models.lifecycle.owners import (
    Owners,
    active_pods,
    is_active,
    is_built_in,
    renamed_pod,
    with_metadata,
    with_spec,
)
from ...models.lifecycle.pod_removal import without_pods
from ...models.lifecycle.revisions import shows_rollout, up_to_date_pods
from ...models.lifecycle.rollouts import RollingWorkload, has_automatic_updates
from ...models.pending import Stall
from ..what_if.answer import with_daemons_and_budgets
from ..what_if.rollouts import stalled_rollouts, with_rollouts
from .gang_fields import resized_source
from .kubectl import budget_patch, kubectl_lines, moves_of
from .managers import Managers
from .templates import (
    CONTAINERS,
    changed_requests,
    is_patched_in_place,
    is_paused,
    new_priority_class,
    owner_of,
    submitted_patch,
    template_patch,
)
from .workload_steps import old_pods_first

if TYPE_CHECKING:
    from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence

    from ...models.inputs.changes import Change, ChangedCluster, ChangeSet
    from ...models.pending import Manager
    from ...models.snapshot import Snapshot
    from .gang_fields import SizeField
    from .step import Step
    from .templates import Owner


class Applied(NamedTuple):
    """A `changed` cluster after the commands `kubectl`, in which the new pods of rollouts are pending.

    The rollouts need the `further` steps, or have `stalls`. The nodes `cordoned` are so while pods move.
    `strands_pods` is true if a pod is lost, or a moved one finds no other node.
    """

    changed: ChangedCluster
    kubectl: tuple[str, ...]
    further: tuple[Step, ...]
    stalls: tuple[Stall, ...]
    cordoned: tuple[str, ...]
    strands_pods: bool
    manager: Manager | None


def apply_fix(
    snapshot: Snapshot,
    change_set: ChangeSet,
    workloads: Sequence[RollingWorkload] = (),
    *,
    found_in: Snapshot | None = None,
    may_extend: bool = True,
) -> Applied | None:
    """Return the outcome of some changes; None if the API server would refuse them.

    Parameters
    ----------
    workloads : sequence
        Workloads whose rollouts must complete, if they are under way.
    found_in : Snapshot, optional
        The cluster to whose pods the changes refer, such as the state in which a drain is stuck.
    may_extend : bool
        Whether to try again with old pods leaving first, if a rollout stalls.
    """
    found_in = found_in or snapshot
    try:
        changed = _with_edits(snapshot, change_set, found_in)
    except KubestowError:
        return None
    after, daemons = with_daemons_and_budgets(snapshot, changed)
    moved, closed = moves_of(snapshot, change_set)
    after, have_moved = _with_moves(after, moved, closed) if moved else (after, True)
    rollouts = {**dict(_under_way(after, workloads)), **changed.rollouts}
    changed = replace(changed, snapshot=after, rollouts=rollouts, new_pods=(*changed.new_pods, *daemons))
    stalled = stalled_rollouts(changed) if rollouts else ()
    stalls = tuple(
        Stall(workload=each.workload, updated=each.updated, desired=each.desired) for each in stalled
    )
    if may_extend and (further := tuple(_making_way(after, stalls))):
        extended = replace(
            change_set, changes=(*change_set.changes, *(s.change for s in further if s.change))
        )
        again = apply_fix(snapshot, extended, workloads, found_in=found_in, may_extend=False)
        if again and not again.stalls:
            return again._replace(further=further)
    return Applied(
        changed=changed if stalls else with_rollouts(changed)[0],
        kubectl=kubectl_lines(found_in, change_set),
        further=(),
        stalls=stalls,
        cordoned=closed,
        strands_pods=not have_moved
        or any(pod.key in changed.lost for pod in filter(is_active, snapshot.pods)),
        manager=next(filter(None, map(Managers(found_in).of_change, change_set.changes)), None),
    )


def rolling_owners(owners: Owners, pods: Iterable[Pod]) -> list[RollingWorkload]:
    """Return the distinct workloads of some pods that have rollouts."""
    tops = (top for top in map(owners.top, pods) if isinstance(top, RollingWorkload))
    return list({(top.kind, top.key): top for top in tops}.values())


def _with_edits(snapshot: Snapshot, change_set: ChangeSet, found_in: Snapshot) -> ChangedCluster:
    """Make each change on the user's own object, and derive pods, groups and budgets from these again."""
    managers, edits, deleted = Managers(found_in), list["Change"](), set[str]()
    for change in change_set.changes:
        edit = change
        if isinstance(change, Patch):
            item, spec = managers.objects.get(change.target), change.merge.get("spec", {})
            if field := resized_source(found_in, change):
                snapshot = _with_size(snapshot, field)
                continue
            if isinstance(item, PodDisruptionBudget) and "status" in change.merge:
                edit = Patch(change.target, budget_patch(item, change.merge["status"]["disruptionsAllowed"]))
            elif (
                isinstance(item, Pod) and (owner := owner_of(found_in, item)) and is_built_in(owner.workload)
            ):
                workload = owner.workload
                is_job = isinstance(workload, Job)
                if not (is_patched_in_place(owner, spec) or (is_job and managers.of_change(change))):
                    snapshot = _with_priority_class(snapshot, spec)
                    edit = _workload_patch(found_in, item, spec, owner)
                    if not isinstance(workload, Deployment):  # the commands replace a Job, or delete the pod
                        deleted.update(p.key for p in (active_pods(snapshot, workload) if is_job else [item]))
        if edit is change or edit not in edits:
            edits.append(edit)
    changed = apply_changes(snapshot, replace(change_set, changes=tuple(edits)))
    if found_in.pods is not snapshot.pods:  # a pod that is pending only there is not deleted
        deleted -= {pod.key for pod in snapshot.pods if pod.spec.node_name}
    if not deleted:
        return changed
    after = without_pods(changed.snapshot, (), deleted)
    rollouts = {key: current | deleted for key, current in changed.rollouts.items()}
    return replace(changed, snapshot=with_new_pods_translated(after), rollouts=rollouts)


def _with_size(snapshot: Snapshot, field: SizeField) -> Snapshot:
    resized = with_spec(field.item, **{to_snake(field.name): field.value})
    items = tuple(resized if item is field.item else item for item in snapshot.custom_resources)
    return retranslated(with_synced_groups(snapshot, replace(snapshot, custom_resources=items)))


def _with_priority_class(snapshot: Snapshot, spec_patch: Mapping[str, Any]) -> Snapshot:
    """Add the class that the commands create for a priority that has none."""
    if (name := new_priority_class(spec_patch)) is None:
        return snapshot
    new = PriorityClass(metadata=ObjectMeta(name=name), value=spec_patch["priority"])
    return replace(snapshot, priority_classes=(*(c for c in snapshot.priority_classes if c != new), new))


def _with_moves(snapshot: Snapshot, moved: Sequence[Pod], closed: Collection[str]) -> tuple[Snapshot, bool]:
    """Schedule the replacements of evicted pods while some nodes are cordoned; say if all find another node.

    As in `rebalance`, most are tried while the old pods terminate, and the others once these have ended.
    """
    owners, sources = Owners(snapshot), {pod.key: pod.spec.node_name for pod in moved}
    ending = [with_metadata(renamed_pod(p, f"{p.name}~old"), deletion_timestamp=snapshot.now) for p in moved]
    nodes = tuple(cordoned(node, on=True) if node.name in closed else node for node in snapshot.nodes)
    early = frozenset(pod.key for pod in moved if not owners.replaces_after_termination(pod))
    # The replacements reach the scheduler in the order of the evictions.
    times = {pod.key: snapshot.now + timedelta(microseconds=k) for k, pod in enumerate(moved)}
    queued = (
        with_metadata(p, creation_timestamp=times[p.key]) if p.key in times else p for p in snapshot.pods
    )
    after = with_new_pods_running(replace(snapshot, nodes=nodes, pods=(*queued, *ending), expanded=early))
    pods = after.pods[: len(snapshot.pods)]
    pending = frozenset(pod.key for pod in pods if not pod.spec.node_name)
    after = replace(after, pods=pods, expanded=pending)
    if not pending.isdisjoint(sources):
        after = with_new_pods_running(after)
    have_moved = all(
        p.spec.node_name not in (None, "", sources[p.key]) for p in after.pods if p.key in sources
    )
    return replace(after, nodes=snapshot.nodes, expanded=snapshot.expanded), have_moved


def _workload_patch(snapshot: Snapshot, pod: Pod, spec_patch: Mapping[str, Any], owner: Owner) -> Patch:
    patch = template_patch(snapshot, pod, submitted_patch(snapshot, pod, spec_patch), owner)
    if requests := dict(changed_requests(pod, spec_patch)):
        for field in CONTAINERS:
            patch[field] = owner.spec.to_manifest().get(field, [])
            for container in patch[field]:
                container["resources"]["requests"] |= requests.get(container["name"], {})
    item, patch = owner.workload, {"spec": {"template": {"spec": patch}}}
    if is_paused(item):
        patch["spec"]["paused"] = False
    return Patch(f"{item.kind}/{item.key}", patch)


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
