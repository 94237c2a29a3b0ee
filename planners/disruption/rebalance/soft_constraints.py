"""The final pass of rebalancing: send moved pods to the nodes that their soft constraints prefer.

The search ignores preferred affinity and similar rules. This pass changes only the targets of bindings, and
only if the plan still passes the replay with the same value in every tier.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

import numpy as np

from ....framework.cycle.runtime import framework_for
from ....framework.state.moves import Bind
from ....solver.deadline import NEVER
from ....solver.plans.apply import apply_moves
from ....solver.polish.candidate import apply_by_bisection
from ....solver.polish.relocation import SOFT_PLUGINS
from .decoding import outcome_of, passes_replay
from .value import freed_nodes, value_of

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from ....encoders.mobility import Mobility
    from ....encoders.problem import Problem
    from ....framework.state.state import State
    from ....solver.deadline import Deadline
    from ....solver.plans.outcome import Outcome

_MAX_PODS_WITHOUT_DEADLINE: Final = 50  # the pass is quick for so few placed pods


def with_soft_constraints(problem: Problem, outcome: Outcome, prefer: str, deadline: Deadline) -> Outcome:
    """Return a replayed plan with the same evictions that is no worse in any tier."""
    mobility = problem.mobility
    assert mobility is not None
    if len(outcome.placed) <= _MAX_PODS_WITHOUT_DEADLINE:
        deadline = NEVER
    _, end = outcome_of(problem, outcome.moves)
    costs = value_of(problem.cluster, mobility, outcome, end, prefer).costs

    def retarget(binds: Sequence[Bind]) -> bool:
        """Replace some bindings of the plan if it stays valid and as good; return whether it does."""
        nonlocal outcome
        changed = {bind.pod: bind for bind in binds}
        moves = [changed.get(move.pod, move) if isinstance(move, Bind) else move for move in outcome.moves]
        # A target that is valid in the end may not be valid at its step.
        if not passes_replay(problem, moves):
            return False
        candidate, end = outcome_of(problem, moves)
        if value_of(problem.cluster, mobility, candidate, end, prefer).costs != costs:
            return False
        outcome = candidate
        return True

    better_binds = list(_better_targets(mobility, outcome, end, deadline.fraction(0.5)))
    # Try all new targets together, and if that fails, each half of them.
    apply_by_bisection(better_binds, retarget, deadline)
    return outcome


def _better_targets(mobility: Mobility, outcome: Outcome, end: State, deadline: Deadline) -> Iterator[Bind]:
    """Yield a binding for each pod that scores better on another node, and apply it to the state `end`."""
    cluster = end.cluster
    if mobility.goal in ("admit", "spread", "skew"):
        usable = np.ones(cluster.n_nodes, dtype=np.bool_)
    else:  # freed nodes must stay free
        usable = ~freed_nodes(cluster, mobility, end)
    source_of = {new: cluster.pods[old].initial_node for old, new in mobility.replacement_by_pod.items()}
    for pod, current in outcome.placed.items():
        if deadline.expired:
            return
        framework = framework_for(cluster, pod)
        allocations = dict(end.claims.allocations) if end.claims else {}
        end.remove(pod)
        allowed = usable & mobility.rules.nodes(end, pod)
        if mobility.goal == "spread":
            # With the pod removed, only a node with as many pods as its own keeps the distribution as even.
            allowed &= end.pod_count == end.pod_count[current]
        nodes = framework.bindable(end, pod)
        others = nodes[allowed[nodes] & ~np.isin(nodes, (current, source_of.get(pod, -1)))]
        nodes = np.append(current, others)  # the current node is first, so it wins ties
        scores = framework.score(end, pod, nodes)
        # If a scoring plugin fails, the result is its error status instead of the scores by plugin.
        soft = [scores[name] for name in SOFT_PLUGINS if name in scores] if isinstance(scores, dict) else []
        best = int(nodes[np.sum(soft, axis=0).argmax()]) if soft else current
        if best == current:
            # Put the pod back, with the device allocations that its removal released.
            remaining = end.claims.allocations if end.claims else {}
            end.place(pod, current, {key: item for key, item in allocations.items() if key not in remaining})
        else:
            apply_moves(cluster, end, [Bind(pod, best)])
            yield Bind(pod, best)
