"""Equivalent pod groups, which the domain-level model counts instead of distinguishing.

Groups have the same type if their pending pods have equal requests, private ResourceClaims, eligible nodes,
quorum and topology keys, and the same ancestors that choose a domain. Swapping two such groups preserves all
capacity constraints. A group with running members, host ports, other devices or volumes is its own type.
Rules that select pods by label, such as anti-affinity, are ignored, so they may tell a type's groups apart.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING

import numpy as np

from ...framework.rules.composites import ancestors_of
from ...framework.rules.groups import groups
from ...framework.volumes.pod_volumes import uses_of
from ...models.kubernetes.queueing import UNQUEUED
from ..pod_groups import classes_of

if TYPE_CHECKING:
    from collections.abc import Collection, Hashable

    from ...framework.definitions.arrays import Bools
    from ...framework.rules.composites import Composite
    from ...framework.rules.groups import Group
    from ..problem import PodClass, Problem


@dataclass(frozen=True, eq=False)
class GroupType:
    """A set of equivalent groups.

    Attributes
    ----------
    groups : tuple of Group
        In index order.
    classes : tuple of PodClass
        The first group's pending members, which correspond one to one to those of the others.
    domain_choosing_ancestor : Composite or None
        The nearest ancestor CompositePodGroup that chooses a domain.
    """

    groups: tuple[Group, ...]
    classes: tuple[PodClass, ...]
    domain_choosing_ancestor: Composite | None

    @property
    def first(self) -> Group:
        """A representative group."""
        return self.groups[0]

    @property
    def n_groups(self) -> int:
        """How many groups are of this type."""
        return len(self.groups)

    @property
    def n_missing_members(self) -> int:
        """How many more members each group needs."""
        return self.first.quorum - len(self.first.running)

    @property
    def is_atomic(self) -> bool:
        """Whether each group is placed with all its pending members or with none."""
        return len(self.classes) == 1 and self.classes[0].size == self.n_missing_members


def pending_group_classes(problem: Problem) -> dict[int, list[PodClass]]:
    """Return the classes of the constrained groups with pending members, by group index."""
    classes_by_group = {
        group.index: classes_of(problem, group)
        for group in groups(problem.cluster)
        if group.waiting_reason is None
        and group.pending
        and (group.is_constrained or ancestors_of(problem.cluster, group))
    }
    return {index: classes for index, classes in classes_by_group.items() if classes}


def group_types(problem: Problem, with_domain_choice: Collection[int], within: Bools) -> list[GroupType]:
    """Divide the constrained groups into types.

    Parameters
    ----------
    with_domain_choice : collection of int
        The indices of the CompositePodGroups that have a choice of domain.
    within : bool array (N,)
        The nodes that the model covers.
    """
    cluster = problem.cluster
    shapes = _Shapes(problem, within)
    types: dict[Hashable, GroupType] = {}
    for index, classes in pending_group_classes(problem).items():
        group = groups(cluster)[index]
        ancestors = ancestors_of(cluster, group)  # nearest first
        choosing_ancestor = next((item for item in ancestors if item.index in with_domain_choice), None)
        ordered = sorted(((shapes.of(cls), cls) for cls in classes), key=lambda pair: pair[0])
        type_key = (
            index if group.running else (),  # a group with running members is unique
            group.quorum,
            frozenset(key for ancestor in (group, *ancestors) for key in ancestor.topology_keys),
            None if choosing_ancestor is None else choosing_ancestor.index,
            tuple(shape for shape, _ in ordered),
        )
        existing = types.get(type_key)
        if existing is None:
            member_classes = tuple(cls for _, cls in ordered)
            types[type_key] = GroupType((group,), member_classes, choosing_ancestor)
        else:
            types[type_key] = GroupType((*existing.groups, group), existing.classes, choosing_ancestor)
    return list(types.values())


class _Shapes:
    """Gives each class a *shape* number; classes of equal shape use the same capacity on the same nodes."""

    def __init__(self, problem: Problem, within: Bools) -> None:
        self._problem = problem
        self._within = within
        self._uses = uses_of(problem.cluster)
        self._numbers: dict[Hashable, int] = {}

    def of(self, cls: PodClass) -> int:
        """Return the number of a class's shape."""
        key = self._shape_key(cls) if self._needs_only_capacity(cls) else cls.index
        return self._numbers.setdefault(key, len(self._numbers))

    def _needs_only_capacity(self, cls: PodClass) -> bool:
        """Whether a class uses no host ports or volumes, and no devices but those of its private claims."""
        info = self._problem.cluster.pods[cls.pod]
        return not (
            info.ports
            or len(info.pod.spec.resource_claims) > len(self._private_specs(cls))
            or cls.served_by_devices
            or any(pod in self._uses.pods for pod in cls.pods)
        )

    def _private_specs(self, cls: PodClass) -> tuple[int, ...]:
        if (devices := self._problem.devices) is None:
            return ()
        return tuple(devices.spec(key).number for key in devices.private_claims.get(cls.pod, ()))

    def _shape_key(self, cls: PodClass) -> Hashable:
        return (
            self._problem.cluster.pods[cls.pod].scheduler,
            cls.size,
            cls.priority,
            cls.preempts,
            cls.checks_resources,
            (self._problem.cluster.pods[cls.pod].pod.spec.queueing or UNQUEUED).rules,
            cls.request.tobytes(),
            self._private_specs(cls),
            np.where(self._within, cls.limit, 0).tobytes(),
        )
