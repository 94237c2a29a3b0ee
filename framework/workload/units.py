"""The order in which pending pods and pod groups are scheduled.

A *scheduling unit* is a single pod, a group or a tree of groups. A group or tree takes the queue position of
its first member.
"""

from collections.abc import Iterable, Iterator
from typing import TYPE_CHECKING

from ..index.queue_order import queue_key
from ..rules.composites import tree_of
from ..rules.groups import Group, group_of, groups
from ..state.state import State

if TYPE_CHECKING:
    from ..index.cluster import Cluster


def initial_state(cluster: Cluster) -> State:
    """Return the state at the start of a pass, in which queued pods keep their input nominations."""
    state = State.initial(cluster, nominations=True)
    for group in groups(cluster):
        # In some releases, members lose their nominations while PreEnqueue keeps them out of the queue.
        keeps_nominations = group.enqueued or group.cycle.gated_nominate
        if not keeps_nominations:
            for i in group.pending:
                state.withdraw_nomination(i)
    return state


def group_in_cycle(cluster: Cluster, i: int) -> Group | None:
    """Return the group or the tree's root with which pending pod i is scheduled; None if it goes alone."""
    group = group_of(cluster, i)
    tree = tree_of(cluster, group) if group is not None else None
    if tree is not None:
        return tree
    if group is None:
        return None
    from .variant_selection import variant_for

    # A group that cannot be placed in any state is rejected as a unit, even if it has no group cycle.
    is_blocked = group.waiting_reason is not None
    return group if is_blocked or variant_for(cluster, i).applies(group) else None


def scheduling_units(
    cluster: Cluster, pods: Iterable[int], *, is_first_pass: bool = True
) -> Iterator[int | Group]:
    """Return the scheduling units in order, given pending pods in queue order.

    A group is skipped if PreEnqueue keeps it out of the active queue: its PodGroup object does not exist yet,
    or it has too few pods.

    Parameters
    ----------
    cluster : Cluster
    pods : iterable of int
    is_first_pass : bool
        Whether this is the first pass over the queue. Members that are being deleted are then still in it,
        and can determine their group's position.
    """
    all_groups = groups(cluster)
    if not all_groups:
        yield from pods
        return
    deleted = [i for group in all_groups for i in group.deleted] if is_first_pass else []
    queue = sorted((*pods, *deleted), key=lambda i: (*queue_key(cluster.pods[i]), i)) if deleted else pods
    done: set[int] = set()
    for i in queue:
        group = group_in_cycle(cluster, i)
        if group is None:
            yield i
        elif group.index not in done:
            done.add(group.index)
            if group.enqueued:
                yield group
