"""List the pods that a drain does not move, with every reason and its remedy."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from ...framework.rules.eviction_budgets import budgets_covering
from ...framework.rules.movable import (
    DELETED_WITH_NODE,
    DESCRIPTIONS,
    UnmovableReason,
    reasons_against,
    template_of,
    template_owner_of,
)
from ...models.lifecycle.owners import owner_key
from ...models.results.drain import UnmovedPod

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping, Sequence

    from ...framework.index.cluster import Cluster
    from ...models.moves import MoveOptions
    from .task import DrainTask

_OPTIONS: Final[dict[UnmovableReason, str]] = {
    "safe-to-evict": "--ignore-annotations",
    "do-not-disrupt": "--ignore-annotations",
    "empty-dir": "--delete-emptydir-data",
    "host-path": "--ignore-host-path",
}
REMEDIES: Final[Mapping[UnmovableReason, str]] = {
    "no-controller": "delete the pod (kubectl drain needs --force)",
    "other-scheduler": "add a profile for scheduler {scheduler} to the input",
    "never-move": "narrow --never-move",
    **_OPTIONS,
    "evicted-whole": "stop the whole group, or let it finish",
    "several-budgets": "keep only one of the PDBs {budgets}",
    "names-node": "remove nodeName from {template_owner}",
    "fails-job": "let {owner} finish, or allow it more retries",
    "not-admitted": "relax the LimitRange or ResourceQuota of namespace {namespace}",
    "creation-fails": "correct the error in the events of {owner}",
    "no-priority-class": "create PriorityClass {spec.priority_class_name}",
    "no-runtime-class": "create RuntimeClass {spec.runtime_class_name}",
    "exceeds-quota": "raise the ResourceQuota of namespace {namespace}",
    "shared-volume": "make the volume's other pods movable",
    "not-replaced": "let {owner} finish",
    "unready-predecessor": "repair the unready pods of {owner}",
    "restarts-group": "stop the whole group, or let it finish",
}


def remedy_for(cluster: Cluster, i: int, reason: UnmovableReason, options: MoveOptions) -> str:
    """Return the options or changes that lift `reason` and all other reasons against moving pod i."""
    return _remedy(cluster, i, [reason, *reasons_against(cluster, i, options)])


def _lifted(reasons: Sequence[UnmovableReason]) -> Sequence[UnmovableReason]:
    return reasons[:1] if reasons[0] == "no-controller" else reasons  # a deleted pod needs no other remedy


def _remedy(cluster: Cluster, i: int, reasons: Sequence[UnmovableReason]) -> str:
    info = cluster.pods[i]
    return " and ".join(dict.fromkeys(REMEDIES[each] for each in _lifted(reasons))).format(
        owner=" ".join(owner_key(info.pod)).strip(),
        template_owner=template_owner_of(cluster, i) if "names-node" in reasons else "",
        budgets=", ".join(budget.key for budget in budgets_covering(cluster, i)),
        namespace=info.namespace,
        scheduler=info.scheduler,
        spec=(template_of(cluster, i) or info.pod).spec,
    )


def staying_pods(task: DrainTask) -> Iterator[UnmovedPod]:
    """Yield the pods on the drained nodes that do not move."""
    cluster, nodes = task.move_cluster.cluster, frozenset(task.nodes)
    for i, reason in task.move_cluster.movable.unmovable_reasons.items():
        info = cluster.pods[i]
        if info.initial_node not in nodes:
            continue
        reasons, remedy, owner = [reason], "", " ".join(owner_key(info.pod)).strip()
        if reason not in DELETED_WITH_NODE:
            reasons = list(dict.fromkeys((reason, *reasons_against(cluster, i, task.options.moves))))
            remedy = _remedy(cluster, i, reasons)
        yield UnmovedPod(
            pod=info.key,
            node=task.name(info.initial_node),
            reason=reason,
            words="; ".join(DESCRIPTIONS[each] for each in reasons),
            blocks=bool(remedy) and not task.options.leave_unmovable,
            owner=owner,
            remedy=remedy,
            options=tuple(dict.fromkeys(_OPTIONS[each] for each in _lifted(reasons) if each in _OPTIONS)),
        )
