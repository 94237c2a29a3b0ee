"""Replay a plan of moves and build its document."""

from __future__ import annotations

from typing import TYPE_CHECKING

from ...models.moves import Move
from ...models.plan import Binding, Tier
from ...models.results.rebalance import Rebalancing
from ...outcomes.measures.replicas import exposure_of
from ..moves.replay import changes_of, replay
from ..moves.steps import steps_of
from .decoding import batches
from .value import freed_nodes

if TYPE_CHECKING:
    from ...framework.state.state import State
    from ...outcomes.outcome import Outcome
    from ...runtime.progress import ProgressListener
    from .round import MoveRound


def replay_to_document(
    round_: MoveRound,
    outcome: Outcome,
    tiers: tuple[Tier, ...],
    listener: ProgressListener,
    end: State | None = None,
) -> Rebalancing:
    """Replay a plan and build its document.

    `end` is the result of an earlier replay of the plan. That suffices if the document has the same steps.

    Raises
    ------
    ReplayFailure
        Naming the first step that does not hold.
    """
    cluster, mobility = round_.cluster, round_.mobility
    keys, names = [info.key for info in cluster.pods], cluster.node_names
    steps = steps_of(cluster, outcome.moves)
    if end is None or tuple(changes_of(round_.move_cluster, steps)) != outcome.moves:
        end = replay(round_.move_cluster, steps, watch=listener, admit=mobility.schedules_pending)
    before, after = freed_nodes(cluster, mobility, round_.state), freed_nodes(cluster, mobility, end)
    origin = round_.move_cluster.original_by_replacement  # replacement -> the running pod that it replaces
    return Rebalancing(
        tiers=tiers,
        moves=tuple(
            Move(
                pod=keys[origin[i]],
                source=names[cluster.pods[origin[i]].initial_node],
                replacement=keys[i],
                target=names[node],
            )
            for i, node in sorted(outcome.placed.items(), key=lambda item: origin.get(item[0], -1))
            if i in origin
        ),
        bindings=tuple(
            Binding(pod=keys[i], node=names[node])
            for i, node in sorted(outcome.placed.items())
            if i not in origin
        ),
        freed=tuple(names[n] for n in range(cluster.n_nodes) if after[n] and not before[n]),
        steps=steps,
        batches=batches(outcome.moves),
        exposure=exposure_of(cluster, end, outcome.placed, round_.state),
    )
