"""Trees of pod groups: the CompositePodGroups that have pods in this round.

A tree is scheduled as one unit, like a PodGroup without a parent. A CompositePodGroup is a `Group` itself:
its members are those of all PodGroups below it, its topology constraint holds for all of them together, and
its policy counts children instead of pods.

The *leaves* of a tree are its PodGroups, and a *gang* is a group with an all-or-nothing policy. `hierarchy`
has the bare structure of the trees; this module adds their pods.

Sources: KEP-6012; docs/reference/groups.md.
"""

from collections.abc import Iterator
from typing import TYPE_CHECKING

from ...models.lazy_dataclass import dataclass
from ..definitions.workload_cycles import V1_37
from ..index.caches import Dependency, cached
from .groups import Group, group_of, groups, is_evicted_whole, required_keys
from .hierarchy import Child, Hierarchy, groups_needed, hierarchy

if TYPE_CHECKING:
    from ..index.cluster import Cluster


@dataclass(frozen=True, slots=True, kw_only=True)
class Composite(Group):
    """A CompositePodGroup with members.

    Attributes
    ----------
    children : tuple of Group
        Its child groups that have members, in the order in which they are tried.
    needed_groups : int
        The children that must be scheduled: `minGroupCount`, or 1 without a gang.
    gang : bool
        Whether its policy is all or nothing.
    is_one_job : bool
        Whether it was translated from another system's gang, and needs all its children.
    """

    children: tuple[Group, ...]
    needed_groups: int
    gang: bool
    is_one_job: bool = False

    def leaves(self) -> Iterator[Group]:
        """Yield the PodGroups below it, in the order in which they are tried."""
        for child in self.children:
            if isinstance(child, Composite):
                yield from child.leaves()
            else:
                yield child

    def composites_in_subtree(self) -> Iterator[Composite]:
        """Yield the CompositePodGroups below it, children before parents, and itself at the end."""
        for child in self.children:
            if isinstance(child, Composite):
                yield from child.composites_in_subtree()
        yield self


def leaves_of(group: Group) -> Iterator[Group]:
    """Yield the PodGroups below a CompositePodGroup, or the group itself if it is a PodGroup."""
    if isinstance(group, Composite):
        yield from group.leaves()
    else:
        yield group


@cached(Dependency.STRUCTURE)
def composites(cluster: Cluster) -> tuple[Composite, ...]:
    """Return the roots of all valid trees that have members."""
    return _build_trees(cluster)


def tree_of(cluster: Cluster, group: Group) -> Composite | None:
    """Return the root of the tree that a PodGroup is part of; None for a group by itself."""
    return _by_leaf(cluster).get(group.index)


def ancestors_of(cluster: Cluster, group: Group) -> tuple[Composite, ...]:
    """Return the CompositePodGroups above a PodGroup, the root last."""
    return _above(cluster).get(group.index, ())


def job_of(cluster: Cluster, i: int) -> Group | None:
    """Return the group of pod i as the user knows it: for a required part of a translated gang, the whole."""
    group = group_of(cluster, i)
    root = tree_of(cluster, group) if group else None
    return root if root and all(each.is_one_job for each in root.composites_in_subtree()) else group


def _optional_pods(group: Group) -> int:
    return sum(max(len(leaf.members) - leaf.quorum, 0) for leaf in leaves_of(group))


def gang_of(cluster: Cluster, i: int) -> int | None:
    """Return the index of the topmost gang that contains pod i; None if it is in no gang."""
    group = group_of(cluster, i)
    if group is None:
        return None
    gangs = [item.index for item in ancestors_of(cluster, group) if item.gang]
    if gangs:
        return gangs[-1]
    return None if group.min_count is None else group.index


@cached(Dependency.STRUCTURE)
def _by_leaf(cluster: Cluster) -> dict[int, Composite]:
    return {leaf.index: root for root in composites(cluster) for leaf in root.leaves()}


@cached(Dependency.STRUCTURE)
def _above(cluster: Cluster) -> dict[int, tuple[Composite, ...]]:
    ancestors: dict[int, tuple[Composite, ...]] = {}
    for root in composites(cluster):
        for item in root.composites_in_subtree():
            for leaf in item.leaves():
                ancestors[leaf.index] = (*ancestors.get(leaf.index, ()), item)
    return ancestors


def _build_trees(cluster: Cluster) -> tuple[Composite, ...]:
    trees = hierarchy(cluster)
    if trees is None:
        return ()
    builder = _TreeBuilder(cluster, trees)
    roots: dict[str, None] = {}
    for group in groups(cluster):
        path = trees.ancestors_of_pod_group(group.key) if group.parent else []  # upwards from the group
        if path and trees.complete(path):  # every ancestor exists, up to a root
            roots.setdefault(path[-1])
    # A tree that is too deep is not built. Its groups stay separate, and are blocked.
    return tuple(builder.composite(root) for root in roots if not trees.is_too_deep(root))


class _TreeBuilder:
    """Makes trees, numbering CompositePodGroups after the groups, children before parents."""

    def __init__(self, cluster: Cluster, trees: Hierarchy) -> None:
        self._cluster = cluster
        self._trees = trees
        self._leaves = {group.key: group for group in groups(cluster) if group.parent}
        self._next_index = len(groups(cluster))
        self._queue_position = {i: place for place, i in enumerate(cluster.pending)}

    def composite(self, key: str) -> Composite:
        """Return the CompositePodGroup with this key, with its subtree and the members of all its leaves."""
        children = tuple(self._children(key))
        item = self._trees.composites[key]
        is_one_job = bool(item.spec.translated_from) and groups_needed(item.spec) == len(children)
        if is_one_job:  # it states no order, and optional pods must not take the place of required ones
            children = tuple(sorted(children, key=_optional_pods))
        below = [leaf for child in children for leaf in leaves_of(child)]
        index = self._next_index
        self._next_index += 1
        # A tree is tried as a whole, so it is blocked as soon as any of its leaves is.
        waiting_reason = next(
            (leaf.waiting_reason for leaf in below if leaf.waiting_reason is not None), None
        )
        running = tuple(i for leaf in below for i in leaf.running)
        pending = [i for leaf in below for i in leaf.pending]
        is_atomic = is_evicted_whole(self._cluster, item.spec)
        return Composite(
            index=index,
            key=key,
            name=item.name,
            namespace=item.namespace,
            members=tuple(i for leaf in below for i in leaf.members),
            running=running,
            pending=tuple(sorted(pending, key=self._queue_position.__getitem__)),
            deleted=(),  # only 1.36 keeps deleted members in the queue, and it has no trees
            gated=tuple(i for leaf in below for i in leaf.gated),
            counted_members=tuple(i for leaf in below for i in leaf.counted_members),
            min_count=None,  # its policy counts children instead: `needed_groups`
            desired_count=None,
            topology_keys=required_keys(self._cluster, item.spec),
            preferred_keys=(),
            waiting_reason=waiting_reason,
            enqueued=all(leaf.enqueued for leaf in below),
            evicted_whole=is_atomic,
            evicted_together=tuple(i for i in running if is_atomic and not self._cluster.pods[i].terminating),
            priority=item.spec.priority,
            cycle=V1_37,  # the only variant that schedules trees
            parent=item.spec.parent_composite_pod_group_name or "",
            children=children,
            needed_groups=groups_needed(item.spec),
            gang=item.spec.scheduling_policy.gang is not None,
            is_one_job=is_one_job,
        )

    def _children(self, key: str) -> Iterator[Group]:
        """Yield the children of a CompositePodGroup that have members, building the composite ones."""
        for child in self._trees.children.get(key, ()):
            if not child.composite:
                if child.key in self._leaves:
                    yield self._leaves[child.key]
            elif self._has_members(child):
                yield self.composite(child.key)

    def _has_members(self, node: Child) -> bool:
        return any(each.key in self._leaves for each in self._trees.below(node.key) if not each.composite)
