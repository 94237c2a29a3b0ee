"""Conditions of pod groups, and of the groups of a tree: whether they were scheduled.

Sources: KEP-5832, KEP-6012; kube-scheduler schedule_one_podgroup.go (1.36 and later).
"""

from collections.abc import Collection
from typing import Final

from ..framework.index.group_names import GroupName, UnitName, parent_of
from ..models.kubernetes.meta import Condition
from ..models.kubernetes.scheduling import CompositePodGroup, PodGroup
from .world import World, with_condition

_COMPOSITE_CONDITION: Final = "CompositePodGroupInitiallyScheduled"
_NOT_PLACED: Final = Condition(type="PodGroupScheduled", status="False", reason="Unschedulable")


def write_conditions(world: World, unit: UnitName, condition: Condition, bound: Collection[str]) -> None:
    """Write the outcome of a group, or of all groups of a tree, that was tried as a unit.

    Parameters
    ----------
    world : World
    unit : GroupName or TreeName
    condition : Condition
        That of the group, or of the tree's root.
    bound : collection of str
        The keys of the PodGroups that had members bound; other groups of a placed tree do not count as
        placed.
    """
    if isinstance(unit, GroupName):
        group = world.objects.get(PodGroup, unit.key) if not unit.workload else None
        if group is not None:
            _write_condition(world, group, condition)
        return
    nodes = list(world.queue.trees.nodes(unit))
    placed: set[tuple[str, str]] = set()
    for item in reversed(nodes):  # children before parents
        if (isinstance(item, PodGroup) and item.key in bound) or (item.kind, item.key) in placed:
            placed |= {(item.kind, item.key), (CompositePodGroup().kind, parent_of(item))}
    for item in nodes:
        effective = (
            condition if condition.status != "True" or (item.kind, item.key) in placed else _NOT_PLACED
        )
        _write_condition(world, item, effective)


def _write_condition(world: World, item: PodGroup | CompositePodGroup, condition: Condition) -> None:
    """Write one condition; a group that was scheduled once keeps that condition."""
    if isinstance(item, CompositePodGroup):
        condition = condition.model_copy(update={"type": _COMPOSITE_CONDITION})
    before = next((c for c in item.status.conditions if c.type == condition.type), None)
    if before is not None and before.status == "True" and condition.status != "True":
        return
    conditions = with_condition(item.status.conditions, condition, world.now)
    if conditions is item.status.conditions:
        return
    subject = {"podGroup" if isinstance(item, PodGroup) else "compositePodGroup": item.key}
    world.record.write(f"{item.kind}Condition", **subject, status=condition.status, reason=condition.reason)
    status = item.status.model_copy(update={"conditions": conditions})
    world.change(item, item.model_copy(update={"status": status}))
