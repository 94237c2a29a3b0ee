"""Quick trials for large rounds: keep the best plan as it is, and add the subject to it.

A success is a replayed plan that places more pods than the best plan. A failure proves nothing.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from ....framework.build import build_cluster
from ....solver.plans.outcome import Outcome as Decisions
from ....solver.plans.replay import follow, inadmissible
from ....solver.warm import start_from
from ..why.helpers import co_scheduled
from ..why.witness import direct_plans
from .candidates import candidates
from .trial import Feasibility, StepTrial, TrialOutcome, TrialRunner

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ....framework.index.cluster import Cluster
    from ....solver.plans.outcome import SolvedRound
    from .step import Menu, MenuInputs, Step


class Extensions:
    """Trials that extend the plan of the unchanged round."""

    def __init__(self, trials: TrialRunner, before: SolvedRound, keys: frozenset[str]) -> None:
        self._trials, self._before, self._keys = trials, before, keys
        self.seconds_left, self.after = trials.seconds_left, trials.after

    def candidates(self, inputs: MenuInputs, menu: Menu) -> list[tuple[Step, ...]]:
        """Return the sets to try, cheapest first."""
        return candidates(inputs, menu, self._before)

    def feasibility(self, steps: Sequence[Step]) -> Feasibility:
        """Return whether the plan can be extended."""
        return (
            Feasibility.FEASIBLE if self.run(tuple(steps)).outcome is TrialOutcome.HELPS else Feasibility.OPEN
        )

    def run(self, steps: tuple[Step, ...]) -> StepTrial:
        """Try a set of steps."""
        changes = self._trials.change_set(steps)
        changed = None if self._trials.cutoff.expired else self._trials.changed_round(changes)
        placed = None
        if changed is not None:
            self._trials.rounds += 1
            moved = [step.moves for step in steps if step.moves]
            placed = self._extended(build_cluster(changed, like=self._before.cluster), moved)
        if placed is None:
            return StepTrial(steps, TrialOutcome.OPEN, frozenset(), changes)
        return StepTrial(steps, TrialOutcome.HELPS, frozenset(), changes, placed=placed, proven=False)

    def _extended(self, cluster: Cluster, moved: Sequence[str]) -> dict[str, str] | None:
        """Return the node of each pod in a plan that also places the subject and the moved pods."""
        plan = start_from(self._before, cluster) or Decisions()
        moves, allocations = plan.moves, dict(plan.allocations)
        placed, (state, error) = self._before.plan.placed(), follow(cluster, moves, allocations)
        for keys in (self._keys, *({key} for key in moved)):
            targets = {cluster.pod_index.get(key, -1) for key in keys}.intersection(cluster.pending)
            if error or not targets:
                return None
            unit = [i for i in co_scheduled(cluster, frozenset(targets)) if state.node_of[i] < 0]
            for extension in direct_plans(cluster, sorted(unit, key=lambda i: i not in targets), after=state):
                if not targets.isdisjoint(extension.placed) and not next(
                    inadmissible(cluster, moves + extension.moves), ""
                ):
                    break
            else:
                return None
            moves, allocations = moves + extension.moves, allocations | dict(extension.allocations)
            placed = placed | {
                cluster.pods[i].key: cluster.node_names[n] for i, n in extension.placed.items()
            }
            state, error = follow(cluster, moves, allocations)
        return None if error else placed
