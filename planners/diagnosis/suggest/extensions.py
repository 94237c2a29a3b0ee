"""Quick trials for large rounds: keep the best plan as it is, and add the subject to it.

A success is a replayed plan that places more pods than the best plan. A failure proves nothing.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from ....framework.build import build_cluster
from ....solver.plans.outcome import Outcome as Decisions
from ....solver.plans.replay import follow, inadmissible
from ....solver.warm import start_from
from ..why.helpers import together
from ..why.witness import by_themselves
from .candidates import candidates
from .trial import Feasibility, Outcome, Trial, Trials

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ....framework.index.cluster import Cluster
    from ....solver.plans.outcome import SolvedRound
    from .step import Asked, Menu, Step


class Extensions:
    """Trials that extend the plan of the unchanged round."""

    def __init__(self, trials: Trials, before: SolvedRound, keys: frozenset[str]) -> None:
        self._trials, self._before, self._keys = trials, before, keys
        self.seconds_left, self.after = trials.seconds_left, trials.after

    def candidates(self, asked: Asked, menu: Menu) -> list[tuple[Step, ...]]:
        """Return the sets to try, cheapest first."""
        return candidates(asked, menu, self._before)

    def feasibility(self, steps: Sequence[Step]) -> Feasibility:
        """Return whether the plan can be extended."""
        return Feasibility.FEASIBLE if self.run(tuple(steps)).outcome is Outcome.HELPS else Feasibility.OPEN

    def run(self, steps: tuple[Step, ...]) -> Trial:
        """Try a set of steps."""
        changes = self._trials.change_set(steps)
        changed = None if self._trials.cutoff.expired else self._trials.changed_round(changes)
        placed = None
        if changed is not None:
            self._trials.rounds += 1
            moved = [step.moves for step in steps if step.moves]
            placed = self._extended(build_cluster(changed, like=self._before.cluster), moved)
        if placed is None:
            return Trial(steps, Outcome.OPEN, frozenset(), changes)
        return Trial(steps, Outcome.HELPS, frozenset(), changes, placed=placed, proven=False)

    def _extended(self, cluster: Cluster, moved: Sequence[str]) -> dict[str, str] | None:
        """Return the node of each pod in a plan that also places the subject and the moved pods."""
        plan = start_from(self._before, cluster) or Decisions()
        moves, allocations = plan.moves, dict(plan.allocations)
        placed, (state, fault) = self._before.plan.placed(), follow(cluster, moves, allocations)
        for keys in (self._keys, *({key} for key in moved)):
            wanted = {cluster.pod_index.get(key, -1) for key in keys}.intersection(cluster.pending)
            if fault or not wanted:
                return None
            unit = [i for i in together(cluster, frozenset(wanted)) if state.node_of[i] < 0]
            for more in by_themselves(cluster, sorted(unit, key=lambda i: i not in wanted), after=state):
                if not wanted.isdisjoint(more.placed) and not next(
                    inadmissible(cluster, moves + more.moves), ""
                ):
                    break
            else:
                return None
            moves, allocations = moves + more.moves, allocations | dict(more.allocations)
            placed = placed | {cluster.pods[i].key: cluster.node_names[n] for i, n in more.placed.items()}
            state, fault = follow(cluster, moves, allocations)
        return None if fault else placed
