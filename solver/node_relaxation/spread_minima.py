"""Make the rows of topology spread stricter, for a program that seeks a plan and not a bound.

In the relaxation (`topology_rows`), a constraint's minimum may rise by a fraction of a pod, evictions do not
lower it, and more pods than exist may raise it. Local search allows none of that. A program that relied on it
would report a gain that no plan has, in every neighbourhood.

A constraint's *rise* is the number of pods by which its minimum exceeds that of the running pods.
"""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING, Final

import numpy as np

from ..arrays.counters import CLUSTER_KEY
from ..kernel.tables import group_by
from .columns import unit_columns
from .tier_program import TierProgram

if TYPE_CHECKING:
    from ...framework.definitions.arrays import Bools, Ints
    from ..arrays.model import ArrayModel
    from ..kernel.tables import FloatVector
    from .columns import Columns
    from .pattern_master import PatternMaster
    from .program import Program

_TOLERANCE: Final = 1e-6


class SpreadMinima:
    """The `minimum` rows of a program. `variables` has the variable `risen` of each of their constraints."""

    def __init__(self, model: ArrayModel, program: Program) -> None:
        self._program = program
        labels = [label for label in program.row_labels if label.kind == "minimum"]
        self._constraint = np.full(len(program.limit), len(labels))  # by row; any other row gets a dummy
        self._is_skew_row = np.zeros(len(program.limit), dtype=np.bool_)
        links = []
        for number, (_, counter, first, key) in enumerate(labels):
            n_domains = model.keys.sizes[key]
            self._constraint[first : first + n_domains] = number
            self._is_skew_row[first - n_domains : first] = True
            for k in counter.matching:
                if (
                    k >= model.n_pod_classes
                    and (domain := model.keys.domains[key][model.victim_node[k]]) >= 0
                ):
                    links.append((k - model.n_pod_classes + program.n_pending, first + domain))
        self._victims, self._victim_rows = np.array(links, dtype=np.int64).reshape(-1, 2).T
        self._owner = np.arange(len(program.upper)).repeat(np.diff(program.terms.start))  # by term
        constraint = self._constraint[program.terms.values[:, 0]]  # by term
        self.variables: Ints = np.unique(self._owner[(constraint < len(labels)) & (program.coefficients > 0)])
        is_raising = (constraint < len(labels)) & (program.coefficients < 0)
        self._raising, self._raised = self._owner[is_raising], constraint[is_raising]
        self._strict: dict[int, tuple[TierProgram, TierProgram]] = {}  # by tier: the latest, and its result

    def with_evictions(self, master: PatternMaster) -> TierProgram:
        """Return a master's program, in which victims lower the minima that matter to its tier."""
        relaxed, strict = self._strict.get(master.tier, (None, master.tier_program))
        if relaxed is not master.tier_program:
            relaxed, program = master.tier_program, self._program
            matters = relaxed.upper[self.variables][self._constraint[self._victim_rows]] > 0
            owners, rows = np.append(self._owner, self._victims[matters]), self._victim_rows[matters]
            terms = np.vstack(
                (program.terms.values, np.column_stack((rows, np.full_like(rows, CLUSTER_KEY))))
            )
            coefficients = np.append(program.coefficients, np.ones(len(rows)))[owners.argsort(kind="stable")]
            program = replace(
                program, terms=group_by(owners, terms, len(program.upper)), coefficients=coefficients
            )
            strict = TierProgram(program, master.given)
            self._strict[master.tier] = relaxed, strict
        return strict

    def rises(self, strict: TierProgram, plan: Columns) -> FloatVector:
        """Return the rises of a plan; negative if it lowers a minimum."""
        _, rows, amounts = plan.entries(strict.program)
        slack = self._program.limit - np.bincount(rows, amounts, len(self._constraint))
        rises = np.append(self._program.denominator[self.variables], 0.0)
        np.minimum.at(rises, self._constraint, slack)
        return rises[:-1]

    def fix(self, master: PatternMaster, rises: FloatVector, is_chosen: Bools) -> None:
        """Fix the rises of some constraints in a restricted master.

        The `skew` rows interpolate a domain's slots, and a domain that starts above the limit has fewer. The
        cut `lastStep` does not hold for a negative rise.
        """
        program, variables, rises = self._program, self.variables[is_chosen], rises[is_chosen]
        steps = program.denominator[variables]
        master.fix_variables(variables, rises / steps)
        column, rows, amounts = unit_columns(variables, np.zeros_like(variables)).entries(program)
        gains, limits, rises, steps = -amounts, program.limit[rows], rises[column], steps[column]
        slots = np.maximum(limits + gains - (steps - rises), 0)
        exact = np.where(self._is_skew_row[rows], slots - limits, gains * rises.clip(min=0) / steps)
        master.row_limits[rows] += (exact - gains * rises / steps) * (gains > 0)

    def reserve(self, master: PatternMaster, patterns: Columns) -> None:
        """Take those pods out of some patterns that other domains need to reach their fixed minima."""
        program, n_constraints = self._program, len(self.variables) + 1
        missing = np.ceil(-master.row_limits - _TOLERANCE).clip(min=0)  # by row
        needed = np.bincount(self._constraint, missing, n_constraints)
        spare = np.bincount(self._raised, master.upper[self._raising], n_constraints) - needed
        (variables, counts), types = patterns.pattern.T, patterns.node_type.repeat(patterns.length)
        entries = np.flatnonzero(np.isin(variables, self._raising[needed[self._raised] > 0]) & (counts > 0))
        position, rows, amounts = unit_columns(variables[entries], types[entries]).entries(program)
        raises = (self._constraint[rows] < len(self.variables)) & (amounts < 0)
        rows_by_entry = group_by(position[raises], rows[raises], len(entries))
        for number, entry in enumerate(entries.tolist()):
            own = [(row, self._constraint[row]) for row in rows_by_entry.at(number)]
            counts[entry] = min([counts[entry], *(missing[row] + max(spare[c], 0) for row, c in own)])
            for row, constraint in own:
                spare[constraint] -= max(counts[entry] - missing[row], 0)
                missing[row] = max(missing[row] - counts[entry], 0)
