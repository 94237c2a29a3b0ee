"""Select the nodes to drain: by name, by labels, or all of them."""

from __future__ import annotations

import re
from difflib import get_close_matches
from typing import TYPE_CHECKING

from ...models.errors import InputError
from ...models.lifecycle.node_factory import CORDON_TAINT

if TYPE_CHECKING:
    from collections.abc import Collection

    from ...models.kubernetes.label_selectors import CompiledSelector
    from ...models.kubernetes.node import Node
    from ...models.snapshot import Snapshot


def chosen_nodes(
    snapshot: Snapshot, names: Collection[str], selector: CompiledSelector | None, *, every: bool = False
) -> tuple[str, ...]:
    """Return the names of nodes, in the order of the input.

    Raises
    ------
    InputError
        If a name or the selector matches no node.
    """
    existing = {node.name for node in snapshot.nodes}
    if not existing:
        raise InputError(
            snapshot.name, "", "", "has no Nodes; `kubestow snapshot -o cluster.json` makes a full dump"
        )
    names = list(map(_node_name, names))
    for name in names:
        if name not in existing:
            near = get_close_matches(name, existing, n=1)
            hint = f"; did you mean '{near[0]}'?" if near else ""
            raise InputError(snapshot.name, f"Node {name}", "", f"there is no such node{hint}")
    selected = tuple(
        node.name
        for node in snapshot.nodes
        if every or node.name in names or (selector is not None and selector.matches(node.metadata.labels))
    )
    if not selected:
        raise InputError(snapshot.name, "", "", "no node has these labels")
    return selected


def cordoned_by_others(
    snapshot: Snapshot, selected: Collection[str], names: Collection[str]
) -> tuple[str, ...]:
    """Return the selected nodes that are cordoned and not named. A rolling drain would reopen them."""
    unnamed = set(selected).difference(map(_node_name, names))
    return tuple(node.name for node in snapshot.nodes if node.name in unnamed and is_cordoned(node))


def is_cordoned(node: Node) -> bool:
    """Whether a node is unschedulable, or has the taint of a cordon."""
    return node.spec.unschedulable or any(taint.key == CORDON_TAINT.key for taint in node.spec.taints)


def _node_name(argument: str) -> str:
    return re.sub("^(no|nodes?)/", "", argument)
