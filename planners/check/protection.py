"""Check that a move answer leaves alone the pods, nodes and cordons that a snapshot protects."""

from __future__ import annotations

from typing import TYPE_CHECKING

from ...framework.build import build_cluster
from ...framework.rules.movable import DESCRIPTIONS, reasons_against
from ...framework.rules.protection import protected_nodes
from ...models.results.drain import Drain
from ..moves.move_answers import emptied_nodes
from ..moves.node_selection import is_cordoned

if TYPE_CHECKING:
    from collections.abc import Iterator

    from ...models.results.consolidation import Consolidation
    from ...models.results.rebalance import Rebalance
    from ...models.snapshot import Snapshot

# The reasons that depend on the options. The replay finds the others.
_OPTIONAL_REASONS = ("never-move", "safe-to-evict", "do-not-disrupt", "empty-dir", "host-path")


def broken_protections(snapshot: Snapshot, answer: Drain | Rebalance | Consolidation) -> Iterator[str]:
    """Yield each protection that the answer ignores, and that its options do not lift."""
    steps = answer.steps if isinstance(answer, Drain) else answer.optimal.steps
    reopened = {step.cordon for step in steps} & {step.uncordon for step in steps}
    for node in snapshot.nodes:
        if node.name in reopened and is_cordoned(node):
            yield f"node {node.name} has been cordoned since, and the steps would uncordon it"
    if answer.move_options is None:
        return
    options, evicted = answer.move_options.options(), {step.mark for step in steps if step.mark}
    if evicted:
        cluster = build_cluster(snapshot)
        for i in (i for i in cluster.bound if cluster.pods[i].key in evicted):
            for reason in reasons_against(cluster, i, options):
                if reason in _OPTIONAL_REASONS:
                    yield f"{cluster.pods[i].key} may not move: {DESCRIPTIONS[reason]}"
    if not isinstance(answer, Drain):
        protected = protected_nodes(snapshot, options)
        for name in emptied_nodes(answer):
            if name in protected:
                yield f"node {name} may not be freed: {protected[name]}"
