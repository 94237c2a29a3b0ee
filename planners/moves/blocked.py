"""Explain why the pods of some nodes cannot all move, for drains, rebalancing and consolidation.

The pods are evicted and placed greedily on the other nodes. `root_cause` then judges those that are left.
"""

from __future__ import annotations

from functools import partial
from typing import TYPE_CHECKING, NamedTuple

from ...diagnosis.causes.facts import RootCause, fact
from ...diagnosis.causes.grouping import grouped, root_causes
from ...outcomes.moves.placement import place_replacements
from .placing import by_best_fit, largest_first, preferring_nodes

if TYPE_CHECKING:
    from collections.abc import Iterable, Sequence

    from ...framework.definitions.arrays import Bools
    from ...framework.state.state import State
    from ...models.pending import PendingCause
    from ...outcomes.moves.moving import MoveCluster


class BlockedMoves(NamedTuple):
    """Pods that fit nowhere even `alone`, and those that the greedy placement leaves `crowded_out`."""

    alone: tuple[PendingCause, ...]
    crowded_out: tuple[PendingCause, ...]


def blocked_moves(
    move_cluster: MoveCluster, state: State, pods: Sequence[int], targets: Bools
) -> BlockedMoves:
    """Return why some placed pods of a state, which is not changed, do not all fit on the `targets`."""
    cluster, rules = move_cluster.cluster, move_cluster.rules
    emptied = state.copy()
    for i in pods:
        emptied.remove(i)
    packed = emptied.copy()
    unplaced = largest_first(cluster, map(move_cluster.replacement_of, pods))
    choose = preferring_nodes(by_best_fit, targets)
    while unplaced and (
        binds := place_replacements(rules, packed, dict.fromkeys(unplaced, -1), choose, targets)
    ):
        placed = {bind.pod for bind in binds}
        unplaced = [i for i in unplaced if i not in placed]
    with rules.reserving_nominees(emptied):
        alone = {
            i: cause
            for i, cause in root_causes(emptied, unplaced, targets).items()
            if cause.kind not in ("order", "gang")
        }
    crowded_out = stranded_causes(move_cluster, packed, (i for i in unplaced if i not in alone), targets)
    return BlockedMoves(
        grouped(emptied, alone, targets, key_of=partial(original_key, move_cluster)), crowded_out
    )


def stranded_causes(
    move_cluster: MoveCluster, state: State, replacements: Iterable[int], targets: Bools
) -> tuple[PendingCause, ...]:
    """Return why some replacements have no node in a state, under the names of the pods that they replace."""
    with move_cluster.rules.reserving_nominees(state):
        causes = root_causes(state, replacements, targets)
    for i, cause in causes.items():
        if cause.kind == "order":  # the filters pass, so a rule of moves is the cause
            is_spread = i in move_cluster.rules.spread.original_pods
            causes[i] = RootCause("constraint", fact("moved-spread" if is_spread else "shared-volume"))
    return grouped(state, causes, targets, key_of=partial(original_key, move_cluster))


def original_key(move_cluster: MoveCluster, i: int) -> str:
    """Return a pod's key in the input, which a replacement lacks."""
    return move_cluster.cluster.pods[move_cluster.original_by_replacement.get(i, i)].key
