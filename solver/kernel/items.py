"""Small queries on the arrays of local search, which give the other modules' conditions a name.

An *item* is a pod that the search decides on. `search_state` describes the arrays `s` and the other terms.

The items of a node are in linked lists, which are traversed like this:

    item = first_item(s, node, NEW_PODS)
    while is_item(s, item):
        item = s.next[item]
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from .search_state import FIRST_LEAF, GANG, NONE, SEED, SearchArrays

if TYPE_CHECKING:
    from .tables import FloatMatrix


def random_below(s: SearchArrays, count: int) -> int:
    """Draw a random integer below `count`, with a linear congruential generator."""
    s.scalars[SEED] = (s.scalars[SEED] * 1_664_525 + 1_013_904_223) & 0xFFFF_FFFF
    return int((s.scalars[SEED] * count) >> 32)  # scales the 32 random bits to the range


def row_or_zeros(index: int, table: FloatMatrix) -> int:
    """Return the row of a class in `demand`, or of an item in `load`. `NONE` has the last, of zeros."""
    return len(table) - 1 if index == NONE else index


def moves_tier(s: SearchArrays) -> int:
    """Return the last tier. If running pods may move, it counts those that have moved."""
    return len(s.cost) - 1


def was_pending(s: SearchArrays, item: int) -> bool:
    """Whether an item is pending in the input, wherever the search has put it since."""
    return bool(s.initial_node[item] == NONE)


def is_victim(s: SearchArrays, item: int) -> bool:
    """Whether an item is a running pod that may be evicted, but may not go to another node.

    Every other item, pending or running, has a class for the nodes that it may go to.
    """
    return bool(s.class_when_moved[item] == NONE)


def is_absent(s: SearchArrays, item: int) -> bool:
    """Whether an item is on no node: unscheduled or evicted."""
    return bool(s.node[item] == NONE)


def class_on(s: SearchArrays, item: int, node: int) -> int:
    """Return the class of an item on a node. A pod that moves is recreated, possibly with another spec."""
    return int(s.item_class[item] if node == s.initial_node[item] else s.class_when_moved[item])


def gang_of(s: SearchArrays, item: int) -> int:
    """Return the gang of an item, which must be in one."""
    return int(s.leaves[s.leaf[item], GANG])


def gang_items(s: SearchArrays, gang: int) -> tuple[int, int]:
    """Return the range of `leaf_items.values` that holds the members of a gang.

    A *leaf* is one pod group. The leaves of a gang are consecutive, and end where the next gang's begin.
    """
    return s.leaf_items.start[s.gangs[gang, FIRST_LEAF]], s.leaf_items.start[s.gangs[gang + 1, FIRST_LEAF]]


def list_head(s: SearchArrays, node: int, kind: int) -> int:
    """Return the entry of `next` that heads a node's items of a `kind`: `NEW_PODS` or `STAYING_VICTIMS`."""
    return len(s.node) + 2 * node + kind


def first_item(s: SearchArrays, node: int, kind: int) -> int:
    """Return the first entry of one of a node's lists. If the list is empty, that is no item."""
    return int(s.next[list_head(s, node, kind)])


def is_item(s: SearchArrays, entry: int) -> bool:
    """Whether an entry of a circular list is an item, and not the head at which the list ends."""
    return entry < len(s.node)


def list_length(s: SearchArrays, node_list: int) -> int:
    """Return the number of nodes in one of the `node_lists`."""
    return int(s.node_lists.start[node_list + 1] - s.node_lists.start[node_list])


def listed_node(s: SearchArrays, node_list: int, position: int) -> int:
    """Return a node of one of the `node_lists`. The position may wrap around the end once."""
    index = s.node_lists.start[node_list] + position
    if index >= s.node_lists.start[node_list + 1]:  # faster than a modulo
        index -= list_length(s, node_list)
    return int(s.node_lists.values[index])


def random_node(s: SearchArrays, node_list: int) -> int:
    """Draw a node of one of the `node_lists`."""
    position = random_below(s, list_length(s, node_list))
    return int(s.node_lists.values[s.node_lists.start[node_list] + position])


def region_list_of(s: SearchArrays, cls: int) -> int:
    """Return the index of a list in `node_lists` that has all nodes that pass a class's static filters."""
    return int(s.region_list[s.region[cls]])


def domain_list_of(s: SearchArrays, key: int, node: int) -> int:
    """Return the index of the list in `node_lists` with a node's domain. The node must have the key."""
    return int(s.first_domain_list[key] + s.domain[key, node])
