"""What `Patterns` does once its programs stall. A scripted problem stands for the programs and repairs."""

from types import SimpleNamespace

import numpy as np

from kubestow.runtime.deadline import NEVER
from kubestow.solver.arrays.model import Assignment
from kubestow.solver.local.walk import Solution
from kubestow.solver.node_relaxation.plan_changes import Change
from kubestow.solver.search.draft_methods import Patterns

PLAN_COST = 10


def at(step):
    return Assignment(np.array([step]), np.array([0]))


class Path(Patterns):
    """Solutions in a row, with given costs. A program reaches only the next one, if that is cheap enough."""

    def __init__(self, *costs):
        self.costs, self.searched = [PLAN_COST, *costs], []
        state = SimpleNamespace(deadline=NEVER, sweep_seconds=1.0, refresh_costs=lambda: None)
        problem = SimpleNamespace(
            state=state,
            has_drafts=True,
            costs=lambda tier: (PLAN_COST,),
            relaxation=lambda tier: state,
            assignment=lambda tier: at(0),
            repair=self.repair,
        )
        super().__init__(problem, share=1)

    def repair(self, hint, max_costs, deadline, search_seconds):
        [step] = hint.nodes
        self.searched += [step] * (search_seconds > 0)
        return Solution((self.costs[step],), hint) if (self.costs[step],) <= max_costs else None

    def _solve(self, master, draft, costs_to_beat, start, seconds):
        step = start.nodes[0] + 1
        return Change(at(step) if step < len(self.costs) and (self.costs[step],) < costs_to_beat else None)

    def draft_costs(self, n_programs=60):
        """Return the draft's cost after each program."""
        costs = []
        for _ in range(n_programs):
            self._change_draft(0, None, 1.0)
            costs += self._draft(0).costs
        return costs


def test_an_excursion_crosses_equal_and_slightly_worse_solutions_that_the_draft_never_takes():
    path = Path(10, 11, 11, 10, 9)
    costs = path.draft_costs()
    assert costs == sorted(costs, reverse=True)
    assert set(costs) == {10, 9}
    assert set(path.searched) == {1, 2, 3, 4, 5}


def test_an_excursion_does_not_climb_by_more_than_one_unit():
    assert set(Path(11, 12, 5).draft_costs()) == {PLAN_COST}


def test_programs_that_gain_share_no_time_with_local_search():
    path = Path(*range(9, 0, -1))
    assert path.draft_costs(12) == [*range(9, 0, -1), 1, 1, 1]
    assert not path.searched
