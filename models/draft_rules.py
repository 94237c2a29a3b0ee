"""The rules of Kubernetes 1.38 that only a draft describes, and the verdicts that rest on them.

kubestow follows these rules, but marks the verdicts as conditional.

Source: kubernetes/website, the draft post on workload-aware scheduling in 1.38.
"""

from __future__ import annotations

from collections import defaultdict
from typing import TYPE_CHECKING, Final

from .ecosystem.rules import is_declared_harmless
from .kubernetes.kube_version import KubeVersion
from .kubernetes.queueing import Caveat
from .plan_model import VerdictCondition

if TYPE_CHECKING:
    from collections.abc import Iterable, Sequence

    from .kubernetes.pod import Pod
    from .kubernetes.scheduling import CompositePodGroup, GroupSpec, PodGroup
    from .snapshot import Snapshot

_DRAFT: Final = f"only a draft of Kubernetes {KubeVersion.V1_38} says that"
FIFTH_LEVEL: Final = f"{_DRAFT} a tree of groups may have five levels"
ONE_PREEMPTION_POLICY: Final = f"{_DRAFT} pods must have their group's preemptionPolicy"
VICTIM_RANKING: Final = f"{_DRAFT} a preempting group prefers the nodes with the cheapest victims"
_FIFTH: Final = 5


def preemption_policy_error(spec: GroupSpec, pods: Sequence[Pod]) -> str | None:
    """Return the error if a group's pending pods differ from it in preemptionPolicy; else None."""
    if spec.translated_from or not pods:
        return None
    # A group without a priority has no class either. Like one without a policy, it takes its pods' value.
    follows_pods = spec.priority is None or spec.preemption_policy is None
    expected = (pods[0].spec if follows_pods else spec).preemption_policy
    for pod in pods:
        if (pod.spec.preemption_policy == "Never") != (expected == "Never"):
            return (
                "all pods in a single pod group should match the preemption policy of the pod group, "
                f"got: {pod.spec.preemption_policy} and {expected}"
            )
    return None


def draft_caveats(snapshot: Snapshot) -> dict[str, list[Caveat]]:
    """Return the caveats of the pending pods that a drafted rule admits or holds back, by pod key."""
    members = _members_by_group(snapshot, (pod for pod in snapshot.pending_pods if _is_queued(pod)))
    if not members:
        return {}
    composites = {item.key: item for item in snapshot.composite_pod_groups}
    paths = {group.key: _path_to_root(group, composites) for group in snapshot.pod_groups}
    deep_roots = {path[-1] for path in paths.values() if len(path) == _FIFTH}
    caveats: dict[str, list[Caveat]] = defaultdict(list)
    for group, pods in members:
        for pod in pods if paths[group.key][-1] in deep_roots and len(paths[group.key]) > 1 else ():
            caveats[pod.key].append(Caveat(FIFTH_LEVEL, "placed"))
        for pod in pods if preemption_policy_error(group.spec, pods) else ():
            caveats[pod.key].append(Caveat(ONE_PREEMPTION_POLICY, "pending"))
    return caveats


def ranking_conditions(snapshot: Snapshot, preemptors: Iterable[Pod]) -> tuple[VerdictCondition, ...]:
    """Return the condition on those of greedy's preemptors that chose their nodes as members of a group."""
    keys = tuple(pod.key for _, pods in _members_by_group(snapshot, preemptors) for pod in pods)
    return (VerdictCondition(cause=VICTIM_RANKING, pods=keys),) if keys else ()


def _is_queued(pod: Pod) -> bool:
    return not (pod.is_terminating or pod.spec.scheduling_gates)


def _members_by_group(snapshot: Snapshot, pods: Iterable[Pod]) -> list[tuple[PodGroup, list[Pod]]]:
    """Return kube-scheduler's own groups with their members among some pods; none if no draft applies."""
    if snapshot.kube_version < KubeVersion.V1_38 or is_declared_harmless(KubeVersion.V1_38, snapshot):
        return []
    members: dict[str, list[Pod]] = defaultdict(list)
    for pod in pods:
        if reference := pod.spec.scheduling_group:
            members[f"{pod.namespace}/{reference.pod_group_name}"].append(pod)
    return [
        (group, members[group.key])
        for group in snapshot.pod_groups
        if group.key in members and group.spec.translated_from in (None, "Job")
    ]


def _path_to_root(group: PodGroup, composites: dict[str, CompositePodGroup]) -> list[str]:
    """Return the keys of a group and its ancestors, ending one level beyond the fifth."""
    path, parent = [group.key], group.spec.parent_composite_pod_group_name
    while parent and len(path) <= _FIFTH and (above := composites.get(f"{group.namespace}/{parent}")):
        path.append(above.key)
        parent = above.spec.parent_composite_pod_group_name
    return path
