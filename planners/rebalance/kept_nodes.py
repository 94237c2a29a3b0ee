"""Say why a plan that frees nodes keeps the others in use, and why it leaves pods pending."""

from __future__ import annotations

from collections import defaultdict
from dataclasses import replace
from typing import TYPE_CHECKING, Final

from ...diagnosis.causes.facts import fact
from ...diagnosis.causes.grouping import grouped, root_causes
from ...framework.rules.protection import protected_nodes
from ...models.pending import first_names
from ...models.results.rebalance import KeptNode, Protected, Unmovable
from ..moves.blocked import blocked_moves
from ..moves.staying import remedy_for
from .value import freed_nodes

if TYPE_CHECKING:
    from collections.abc import Container, Iterator, Sequence

    from ...framework.definitions.arrays import Bools
    from ...framework.state.state import State
    from ...models.moves import MoveOptions
    from ...models.pending import PendingCause
    from .round import MoveRound

# Each diagnosis places a node's pods on the other nodes, so only the nodes with the fewest pods get one.
_MAX_DIAGNOSES: Final = 20


def unmovable_pods(round_: MoveRound, options: MoveOptions) -> tuple[Unmovable, ...]:
    """Return the pods that keep their nodes in use, each with the reason and its remedy."""
    cluster, reasons = round_.cluster, round_.move_cluster.movable.unmovable_reasons
    by_budget = {
        key: ", or ".join(remedy.words for remedy in obstacle.remedies)
        for obstacle in round_.closed_budgets
        for key in obstacle.pods
    }
    return tuple(
        Unmovable(
            pod=cluster.pods[i].key,
            node=cluster.node_names[cluster.pods[i].initial_node],
            reason=text,
            remedy=remedy_for(round_.input_cluster, i, reasons[i], options)
            if i in reasons
            else by_budget.get(cluster.pods[i].key, ""),
        )
        for i, text in sorted(round_.unmovable.items())
    )


def protected_list(round_: MoveRound, options: MoveOptions) -> tuple[Protected, ...]:
    """Return the nodes that are never freed, each with the reason and any option that lifts it."""
    snapshot, lifted = round_.input_cluster.snapshot, set[str]()
    if round_.protected:
        regardless = protected_nodes(snapshot, replace(options, ignore_annotations=True))
        lifted = protected_nodes(snapshot, options).keys() - regardless.keys()
    return tuple(
        Protected(node=node, reason=reason, remedy="--ignore-annotations" if node in lifted else "")
        for node, reason in round_.protected.items()
    )


def kept_nodes(
    round_: MoveRound, end: State, unmovable: Sequence[Unmovable], ignored: Container[str]
) -> Iterator[KeptNode]:
    """Yield why nodes are still in use in the state `end`, except for the `ignored` ones."""
    cluster, mobility = round_.cluster, round_.mobility
    pods_by_reason: dict[tuple[str, str, str], list[str]] = defaultdict(list)
    for each in unmovable:
        if each.node not in ignored:
            pods_by_reason[each.node, each.reason, each.remedy].append(each.pod)
    for (node, reason, remedy), pods in pods_by_reason.items():
        yield KeptNode(node=node, reason=f"{first_names(pods)} may not move: {reason}", remedy=remedy)
    in_use = ~freed_nodes(cluster, mobility, end)
    pinned = {each.node for each in unmovable}
    candidates = (
        n
        for n, name in enumerate(cluster.node_names)
        if in_use[n] and name not in ignored and name not in pinned
    )
    for n in sorted(candidates, key=lambda n: int(end.pod_count[n]))[:_MAX_DIAGNOSES]:
        yield from _needed_node(round_, end, n, in_use)


def _needed_node(round_: MoveRound, end: State, n: int, in_use: Bools) -> Iterator[KeptNode]:
    """Yield why the pods of node n do not fit on the other nodes that stay."""
    move_cluster, name = round_.move_cluster, round_.cluster.node_names[n]
    pods = [
        i
        for i in end.pods_on(n)
        if i in move_cluster.replacement_by_pod or round_.cluster.pods[i].initial_node < 0
    ]
    targets = in_use.copy()
    targets[n] = False
    alone, crowded_out = blocked_moves(move_cluster, end, pods, targets)
    for cause in alone or crowded_out:
        why = fact("cannot-move" if alone else "left-over", *cause.pods, also=[cause.fact])
        yield KeptNode(node=name, fact=why)
    if pods and not (alone or crowded_out):
        limit = round_.mobility.requested_max_moves
        if limit is not None:
            yield KeptNode(
                node=name, reason="its pods fit elsewhere, with more moves", remedy="raise --max-moves"
            )
        else:
            yield KeptNode(
                node=name, reason="its pods fit elsewhere, but no better plan with those moves was found"
            )


def waiting_causes(round_: MoveRound, end: State) -> tuple[PendingCause, ...]:
    """Return why the input's pending pods have no node in the state `end`, if the round schedules them."""
    before = round_.input_cluster
    pending = (*before.pending, *before.gated, *before.untried) if round_.mobility.schedules_pending else ()
    causes = root_causes(end, (i for i in pending if end.node_of[i] < 0))
    return grouped(end, causes)
