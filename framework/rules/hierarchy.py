"""Group hierarchies, derived from the objects alone: structure, readiness and validity.

Each group names its parent. Inner nodes are CompositePodGroups and leaves are PodGroups. A scheduler without
CompositePodGroup support ignores parents.

A tree is ready if its root is. A gang is ready with `minCount` pods in any state, a basic PodGroup always,
and a CompositePodGroup with `minGroupCount` ready children (1 without a gang). Invalid layouts that the API
server cannot prevent are never scheduled: cycles, too many levels, or several Workloads. From 1.38, so are
trees whose policies disagree.

Sources: KEP-6012, "GangScheduling Plugin Changes" (PreEnqueue) and "Group hierarchy"; kube-scheduler
plugins/gangscheduling (1.37).
"""

from collections.abc import Iterable, Mapping
from typing import TYPE_CHECKING, Final, NamedTuple

from ...models.kubernetes.features import SINCE, FeatureGates
from ...models.kubernetes.kube_version import KubeVersion
from ...models.kubernetes.scheduling import CompositePodGroup, PodGroup, PodGroupSpec
from ...models.lazy_dataclass import dataclass
from ...models.snapshot import Snapshot
from ..definitions.releases import RELEASES, Release
from ..index.caches import Dependency, cached
from ..index.group_names import parent_of

if TYPE_CHECKING:
    from ..index.cluster import Cluster


_GATE: Final = "CompositePodGroup"
_TRANSLATED_LEVELS: Final = 32
"""The depth limit of a tree that kubestow translated from another scheduler's objects."""
NO_QUORUM_SUFFIX: Final = "tree to meet quorum"
"""The end of upstream's message for a tree that lacks groups, or a group that it refers to."""


class Child(NamedTuple):
    """A node of a tree: the key of a CompositePodGroup, or of a PodGroup."""

    composite: bool
    key: str


@dataclass(frozen=True, slots=True, eq=False)
class Hierarchy:
    """The trees of a cluster.

    Attributes
    ----------
    composites : mapping
        `namespace/name` to CompositePodGroup.
    pod_groups : mapping
        `namespace/name` to PodGroup.
    children : mapping
        CompositePodGroup to its children in the order in which they are tried: by creation, then by name.
    release : Release
        It decides which layouts are valid.
    """

    composites: Mapping[str, CompositePodGroup]
    pod_groups: Mapping[str, PodGroup]
    children: Mapping[str, tuple[Child, ...]]
    release: Release = RELEASES[KubeVersion.V1_37]

    def ancestors_of_pod_group(self, key: str) -> list[str]:
        """Return the CompositePodGroups above a PodGroup, the root last.

        The path stops before a group would repeat. If a parent does not exist, its key is the last entry.
        """
        group = self.pod_groups.get(key)
        return self.composite_and_ancestors(parent_of(group)) if group is not None else []

    def composite_and_ancestors(self, above: str) -> list[str]:
        """Return a CompositePodGroup and its ancestors, the root last; empty if the name is empty."""
        ancestors: list[str] = []
        while above and above not in ancestors:
            ancestors.append(above)
            item = self.composites.get(above)
            above = parent_of(item) if item is not None else ""
        return ancestors

    def complete(self, path: list[str]) -> bool:
        """Whether a path ends at a root: every parent exists, and none comes twice."""
        return path[-1] in self.composites and not parent_of(self.composites[path[-1]])

    def waiting_reason(self, key: str, member_counts: Mapping[str, int]) -> str | None:
        """Return why a PodGroup with a parent waits; None if its tree may be tried.

        Parameters
        ----------
        key : str
        member_counts : mapping
            PodGroup to the pods that name it.
        """
        path = self.ancestors_of_pod_group(key)
        missing = next((above for above in path if above not in self.composites), None)
        if missing is not None:
            return waiting_message(missing)
        root = path[-1]
        error = self._cycle_error(path) or self._layout_error(root)
        if error:
            return f"invalid pod group hierarchy: {error}"
        return None if self._ready(Child(composite=True, key=root), member_counts) else waiting_message(root)

    def _cycle_error(self, path: list[str]) -> str:
        repeated = parent_of(self.composites[path[-1]])
        return (
            f"the parents of composite pod group {_quoted_name(repeated)} form a circle" if repeated else ""
        )

    def _layout_error(self, root: str) -> str:
        """Return the fault in the layout below a root; empty if there is none."""
        if self.is_too_deep(root):
            return f"composite pod group {_quoted_name(root)} has more than {self._max_levels(root)} levels"
        references = (self.spec(node).workload_ref for node in self.below(root))
        workloads = {reference.workload_name for reference in references if reference is not None}
        if len(workloads) > 1:
            names = ", ".join(f'"{name}"' for name in sorted(workloads))
            return f"composite pod group {_quoted_name(root)} refers to several workloads: {names}"
        is_validated = self.release.validates_policies and not self.composites[root].spec.translated_from
        return self._policy_error(root) if is_validated else ""

    def _policy_error(self, root: str) -> str:
        """Return the first policy below a root that disagrees with its parent's; empty if there is none."""
        for parent in (node for node in self.below(root) if node.composite):
            above = self.spec(parent)
            for child in self.children.get(parent.key, ()):
                if fault := _disagreement(above, self.spec(child)):
                    return f"group {_quoted_name(child.key)} has {fault}, unlike its parent"
        return ""

    def _max_levels(self, root: str) -> int:
        is_translated = self.composites[root].spec.translated_from
        return _TRANSLATED_LEVELS if is_translated else self.release.max_tree_levels

    def is_too_deep(self, root: str) -> bool:
        """Whether a tree has more levels than one may have."""
        level = [Child(composite=True, key=root)]
        for _ in range(self._max_levels(root)):
            level = [child for node in level if node.composite for child in self.children.get(node.key, ())]
        return bool(level)

    def below(self, key: str) -> list[Child]:
        """Return the root of a valid tree and all nodes below it, parents before children."""
        nodes = [Child(composite=True, key=key)]
        for node in nodes:  # the list grows while it is traversed
            if node.composite:
                nodes += self.children.get(node.key, ())
        return nodes

    def spec(self, node: Child) -> PodGroupSpec:
        """Return the specification of a tree node's object."""
        return (self.composites[node.key] if node.composite else self.pod_groups[node.key]).spec

    def _ready(self, node: Child, member_counts: Mapping[str, int]) -> bool:
        if not node.composite:
            gang = self.pod_groups[node.key].spec.scheduling_policy.gang
            return gang is None or member_counts.get(node.key, 0) >= (gang.min_count or 1)
        ready = sum(self._ready(child, member_counts) for child in self.children.get(node.key, ()))
        return ready >= groups_needed(self.composites[node.key].spec)


def _disagreement(parent: PodGroupSpec, child: PodGroupSpec) -> str:
    """Name a child's policy that its parent does not allow; empty if there is none."""
    if parent.scheduling_policy.gang and not child.scheduling_policy.gang:
        return "the basic policy"
    if parent.disruption_mode == "all" != child.disruption_mode:
        return f"the disruption mode {child.disruption_mode}"
    # A group without a priority has no class either. Like one without a policy, it takes its pods' value.
    policies = parent.preemption_policy, child.preemption_policy
    if None not in (parent.priority, child.priority, *policies) and policies[0] != policies[1]:
        return f"the preemption policy {child.preemption_policy}"
    return ""


def groups_needed(spec: PodGroupSpec) -> int:
    """Return how many children a CompositePodGroup needs: `minGroupCount`, or 1 without a gang."""
    gang = spec.scheduling_policy.gang
    return 1 if gang is None else gang.min_group_count or 1


def knows_trees(gates: FeatureGates) -> bool:
    """Whether a scheduler with these feature gates supports CompositePodGroups."""
    return all(gates.enabled(gate) for gate in (_GATE, "GangScheduling"))


@cached(Dependency.STRUCTURE)
def hierarchy(cluster: Cluster) -> Hierarchy | None:
    """Return the group trees of a cluster.

    If the scheduler does not support trees, these are only the trees that kubestow translated from other
    schedulers' objects, or None if there are none.
    """
    return _build_hierarchy(cluster)


def overlooked_parents(snapshot: Snapshot) -> list[str]:
    """Return a warning if PodGroups name parents although the release does not support that."""
    n_children = sum(bool(parent_of(item)) for item in snapshot.pod_groups if not item.spec.translated_from)
    if not n_children or FeatureGates().known_to(snapshot.kube_version).enabled(_GATE):
        return []
    subject = "1 PodGroup is" if n_children == 1 else f"{n_children} PodGroups are"
    return [
        f"kube-scheduler {snapshot.kube_version} does not support CompositePodGroups: {subject} "
        f"scheduled without the parent; group hierarchies need --kube-version {SINCE[_GATE]}"
    ]


def _build_hierarchy(cluster: Cluster) -> Hierarchy | None:
    native = knows_trees(cluster.gates)
    snapshot = cluster.snapshot
    composites = {
        item.key: item for item in snapshot.composite_pod_groups if native or item.spec.translated_from
    }
    pod_groups = {item.key: item for item in snapshot.pod_groups if native or item.spec.translated_from}
    if not (native or (composites and cluster.gates.enabled("GangScheduling"))):
        return None
    below: dict[str, list[CompositePodGroup | PodGroup]] = {}
    all_groups: list[CompositePodGroup | PodGroup] = [*composites.values(), *pod_groups.values()]
    for item in all_groups:
        below.setdefault(parent_of(item), []).append(item)
    below.pop("", None)
    children = {parent: in_order(items) for parent, items in below.items()}
    return Hierarchy(composites, pod_groups, children, cluster.release)


def in_order(items: Iterable[PodGroup | CompositePodGroup]) -> tuple[Child, ...]:
    """Return the children of one parent in the order in which they are tried: by creation, then by name."""
    return tuple(Child(isinstance(item, CompositePodGroup), item.key) for item in sorted(items, key=_order))


def _order(item: CompositePodGroup | PodGroup) -> tuple[bool, float, str]:
    """Return a sort key: objects without a creation time first, then by creation, then by name."""
    created = item.metadata.creation_timestamp
    return created is not None, created.timestamp() if created is not None else 0.0, item.name


def waiting_message(key: str) -> str:
    """Return why the groups below a composite wait, if it is absent or has too few of them."""
    return f"waiting for composite pod group {_quoted_name(key)} {NO_QUORUM_SUFFIX}"


def _quoted_name(key: str) -> str:
    return f'"{key.partition("/")[2]}"'
