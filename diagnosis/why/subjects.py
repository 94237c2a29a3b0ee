"""Look up the pending pod or pod group that a user names: the *subject* of `explain --why` or `suggest`."""

from __future__ import annotations

from typing import TYPE_CHECKING

from ...framework.rules.composites import Composite, composites, job_of, leaves_of
from ...framework.rules.groups import group_of, groups
from ...framework.runs.pod_names import full_name
from ...framework.state.state import State
from ...models.errors import KubestowError
from ..causes.guards import guard_causes
from ..causes.retry import Retry
from ..causes.root_cause import root_cause
from ..trace import find_pod
from .reasons.base import Subject

if TYPE_CHECKING:
    from collections.abc import Container

    from ...framework.index.cluster import Cluster
    from ...framework.rules.groups import Group
    from ..causes.facts import RootCause


def find_subject(cluster: Cluster, name: str) -> Subject:
    """Return the pending pod or the group with a name; if both match, the pod.

    Raises
    ------
    KubestowError
        If it is neither, or if the group has no pending member.
    """
    if all(name not in (group.key, group.name) for group in groups(cluster)):
        name = full_name(cluster.snapshot, name)
    pod_names = {pod.key for pod in cluster.snapshot.pods} | {pod.name for pod in cluster.snapshot.pods}
    trees = (item for root in composites(cluster) for item in root.composites_in_subtree())
    matching_groups: list[Group] = [group for group in groups(cluster) if name in (group.key, group.name)]
    matching_groups = matching_groups or [tree for tree in trees if name in (tree.key, tree.name)]
    if name in pod_names or not matching_groups:
        return pod_subject(cluster, find_pod(cluster, name))
    if len(matching_groups) > 1:
        keys = ", ".join(group.key for group in matching_groups)
        raise KubestowError(
            f"{cluster.snapshot.name}: '{name}' matches {len(matching_groups)} groups: {keys}"
        )
    return group_subject(cluster, matching_groups[0])


def cause_of(subject: Subject, *, with_guards: bool = False) -> RootCause | None:
    """Return a subject's root cause before the round; a member's own cause comes before its gang's.

    `with_guards` also tries the rules that keep it from preempting.
    """
    retry = Retry(State.initial(subject.cluster))
    pods = (info.index for info in subject.representatives)
    causes = {i: root_cause(subject.cluster, retry.state, i, retry) for i in pods}
    causes |= guard_causes(retry, causes, with_defaults=True) if with_guards else {}
    return min(
        (c for c in causes.values() if c.kind != "order"), key=lambda c: c.kind == "gang", default=None
    )


def pod_subject(cluster: Cluster, i: int) -> Subject:
    """Return pod i as a subject."""
    return Subject(cluster, f"Pod {cluster.pods[i].key}", (i,), group_of(cluster, i))


def group_subject(cluster: Cluster, group: Group) -> Subject:
    """Return the pending members of a group as a subject.

    Raises
    ------
    KubestowError
        If it has none.
    """
    is_tree, leaves, pods = isinstance(group, Composite), tuple(leaves_of(group)), cluster.pods
    name = f"{'CompositePodGroup' if is_tree else 'PodGroup'} {group.key}"
    members = (i for leaf in leaves for i in leaf.members)
    if not (pending := tuple(i for i in members if pods[i].initial_node < 0 and not pods[i].terminating)):
        raise KubestowError(f"{cluster.snapshot.name}: {name} has no pending pods")
    if is_tree:
        return Subject(cluster, name, pending, whole=True, leaves=leaves)
    return Subject(cluster, name, pending, group, whole=True)


def unplaced_group(cluster: Cluster, i: int, placed: Container[str]) -> Group | None:
    """Return the group of pod i, if none of its members is among the `placed` pods."""
    group = job_of(cluster, i)
    return None if group and any(cluster.pods[j].key in placed for j in group.members) else group


def unplaced_subject(cluster: Cluster, i: int, placed: Container[str]) -> Subject:
    """Return the `unplaced_group` of pod i, or else the pod."""
    group = unplaced_group(cluster, i, placed)
    return group_subject(cluster, group) if group else pod_subject(cluster, i)
