"""Choose the domains of gangs, such as racks, by branching on the pattern form of a neighbourhood.

A *start* is a variable `started[d]` of `topology_rows`: how many of some equivalent gangs, a *group*, start
in domain d. The LP starts fractions of a gang in several domains, so no dive on patterns alone ends with
whole gangs.
"""

from __future__ import annotations

from collections import deque
from itertools import pairwise
from typing import TYPE_CHECKING, Final

import numpy as np

if TYPE_CHECKING:
    from collections.abc import Callable

    from ...framework.definitions.arrays import Bools, Ints
    from ..arrays.model import ArrayModel
    from ..kernel.tables import FloatMatrix, FloatVector
    from .columns import Columns
    from .pattern_master import PatternMaster
    from .program import Program

# A step fixes the starts of up to this share of the open gangs. After a failure, it regrows by the factor.
_STEP: Final = 0.2
_STEP_GROWTH: Final = 1.5
# A start of this size counts as the second number towards that share.
_NEARLY_WHOLE: Final = 0.8
_WHOLE_RISK: Final = 0.4
# A smaller start than this is fixed only alone.
_MIN_JOINT_START: Final = 0.3
# A start below this counts as zero.
_NEGLIGIBLE: Final = 0.05
# Starts whose fractions differ by less than this are taken in a random order.
_NOISE: Final = 0.15
# The chance that a started gang chooses its domain again. Each search draws one of these.
_RELEASED_SHARES: Final = (0.15, 0.3, 0.5, 1.0)
# The branches that may fail in one search: some, and more for each gang that chooses its domain.
_MIN_FAILURES: Final = 5
_FAILURES_PER_GANG: Final = 0.7
# Only the latest open branches are kept, since each has a copy of the master.
_MAX_BRANCHES: Final = 10


class GangStarts:
    """The starts of a program. All arrays are by start.

    Attributes
    ----------
    variables : int array
        Their variables in the program.
    finest_key : int
        The topology key of a gang that has the most domains.
    """

    def __init__(self, model: ArrayModel, program: Program) -> None:
        self._program = program
        gang_of = {cls: gang for gang in model.gangs.gangs for cls in gang.leaves[0].classes}
        first_term, rows = program.terms.start, program.terms.values[:, 0]
        owner = np.repeat(np.arange(len(program.upper)), np.diff(first_term))
        self._members: list[list[int]] = []  # by group: its pending variables
        starts = []
        for total, quorum in pairwise(program.row_labels):
            if total.kind == "starts":
                gang = gang_of[quorum.subject[0]]
                classes = gang.leaves[0].classes
                group, size = len(self._members), model.class_size[classes].sum()
                self._members.append(program.variable_of_class[classes].tolist())
                for variable in owner[rows == total.first]:
                    row = rows[first_term[variable] + 1]  # its row of `quorum`
                    starts.append((variable, group, quorum.key, row - quorum.first, row, size, gang.quorum))
        table = np.array(starts, dtype=np.int64).reshape(-1, 7).T
        self.variables, self._group, self._key, self._domain, self._quorum_row, self._size, self._quorum = (
            table
        )
        self.finest_key = max(self._key.tolist(), key=lambda key: model.keys.sizes[key], default=0)

    def usable_types(self, master: PatternMaster) -> Bools:
        """Return the node types that a member of a gang may use in a master's tier."""
        members = np.array([member for group in self._members for member in group], dtype=np.int64)
        regions = np.unique(self._program.region[members[master.upper[members] > 0]])
        return np.asarray(self._program.allowed[regions].any(axis=0))

    def with_other_roles(self, variables: Ints) -> Ints:
        """Return some pending variables, and all others of their gangs."""
        chosen = set(variables.tolist())
        groups = (members for members in self._members if not chosen.isdisjoint(members))
        return np.array(sorted(chosen.union(*groups)), dtype=np.int64)

    def of_plan(self, patterns: Columns) -> Ints:
        """Return how many gangs have members in some patterns."""
        _, rows, amounts = patterns.entries(self._program)
        n_members = -np.bincount(rows, amounts, len(self._program.limit))[self._quorum_row]
        return np.asarray(np.ceil(n_members / self._size), dtype=np.int64)

    def keep(self, master: PatternMaster, plan: Columns) -> None:
        """Fix all starts of a restricted master as in a plan. Members may still move within their domain."""
        if len(self.variables):  # there are none if no gang fits any domain
            self._restrict(master, self.of_plan(plan), np.zeros(len(self.variables), dtype=np.bool_))

    def branch(
        self,
        master: PatternMaster,
        freed: Columns,
        fixed: Columns,
        solve: Callable[[PatternMaster], bool],
        random: np.random.Generator,
    ) -> bool:
        """Search depth first for whole starts; return whether the master that was solved last has some.

        Gangs with members on the `fixed` nodes stay. `solve` solves a master again, and returns whether it
        is feasible and still cheaper than the plan.
        """
        domains = self._program.domain[:, freed.node_type]
        has_free_node = (domains[self._key] == self._domain[:, None]).any(axis=1)
        is_open = has_free_node & (self.of_plan(fixed) == 0) & (master.upper[self.variables] > 0)
        counts = self.of_plan(freed.joined(fixed))
        is_open &= (counts == 0) | (random.random(len(counts)) < random.choice(_RELEASED_SHARES))
        counts[is_open] = 0
        n_gangs = self._program.upper[self.variables]  # in each start's group
        is_open &= self._can_hold_quorum(master, master.capacity_beside_costly_victims(freed))
        branches, n_failures = deque([(master, counts, is_open, _STEP)], _MAX_BRANCHES), 0
        max_failures = _MIN_FAILURES + _FAILURES_PER_GANG * master.free_values[self.variables] @ is_open
        while branches and n_failures <= max_failures:
            master, counts, is_open, step = branches.pop()
            is_open &= np.bincount(self._group, counts)[self._group] < n_gangs
            self._restrict(master, counts, is_open)
            if not solve(master):
                n_failures += 1
                continue
            if not is_open.any():
                return True
            values = np.where(is_open, master.free_values[self.variables], 0)
            if values.max() < _NEGLIGIBLE:
                branches.append((master, counts, np.zeros_like(is_open), step))
                continue
            chosen = self._next_starts(values, step, random)
            # If several fail together, fewer are tried. One that fails alone is ruled out.
            others = is_open.copy()
            others[chosen] = len(chosen) > 1
            branches.append((master.copy(), counts.copy(), others, step / 2 if len(chosen) > 1 else step))
            for start in chosen:
                n_left = n_gangs[start] - counts[self._group == self._group[start]].sum()
                counts[start] = min(max(round(values[start]), 1), n_left)
            is_open[chosen] = False
            branches.append((master, counts, is_open, min(_STEP_GROWTH * step, _STEP)))
        return False

    def _next_starts(self, values: FloatVector, step: float, random: np.random.Generator) -> Ints:
        """Choose the largest starts, for a share `step` of the gangs; the nearly whole ones count less.

        Fractional ones of the same group or domain compete, so only the first of them is taken.
        """
        order = np.argsort(-values * (1 + _NOISE * random.random(len(values))))
        order = order[: max(np.count_nonzero(values >= _MIN_JOINT_START), 1)]
        is_whole, is_first = values[order] >= _NEARLY_WHOLE, np.ones(len(order), dtype=np.bool_)
        for owners in (self._group[order], self._domain[order]):
            is_first &= np.isin(np.arange(len(order)), np.unique(owners, return_index=True)[1])
        risks = np.where(is_whole, _WHOLE_RISK, 1)[is_whole | is_first].cumsum()
        return order[is_whole | is_first][: max(np.count_nonzero(risks <= step * values.sum()), 1)]

    def _can_hold_quorum(self, master: PatternMaster, capacity: FloatMatrix) -> Bools:
        """Return the starts whose free nodes hold enough members within a capacity.

        The LP would start half a gang in a domain that holds only half of it.
        """
        n_members = np.zeros(len(self.variables))
        for group in np.unique(self._group):
            starts = np.flatnonzero(self._group == group)
            domains = self._program.domain[self._key[starts[0]]]
            for member in self._members[group]:
                slots = master.free_slots(member, capacity)
                slots = np.bincount(domains + 1, slots, self._domain.max() + 2)[1:]
                n_members[starts] += np.minimum(slots[self._domain[starts]], master.upper[member])
        return np.asarray(n_members >= self._quorum)

    def _restrict(self, master: PatternMaster, counts: Ints, is_open: Bools) -> None:
        """Fix the starts that are no longer open, and keep members out of the domains without a start."""
        is_new = ~is_open & (master.upper[self.variables] > 0)
        master.fix_variables(self.variables[is_new], counts[is_new].astype(float))
        program, is_possible = self._program, is_open | (counts > 0)
        variables, allowed = [], []
        for group, first in zip(*np.unique(self._group, return_index=True), strict=True):
            domains = self._domain[(self._group == group) & is_possible]
            types, members = np.isin(program.domain[self._key[first]], domains), self._members[group]
            variables += members
            allowed.append(program.allowed[program.region[members]] & types)
        master.restrict_nodes(np.array(variables), np.concatenate(allowed))
