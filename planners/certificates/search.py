"""Find certificates of version 2 with a small branch and cut.

This is the fallback for bounds that need branching, and for installations without compiled kernels. An error
here cannot prove a false bound, because the verifier checks every case.

A *case* is a leaf of the search tree: its branching conditions (`given`), and multipliers that prove the
bound under them. The cuts are the rows of `rounding`.
"""

from __future__ import annotations

import math
from fractions import Fraction
from typing import TYPE_CHECKING, Final

import numpy as np

from ...models.certificate import Case, Certificate
from ...solver.bounds.lp_relaxation import solve_inequalities
from .program import Row
from .rounding import SCALE, size_multiples, victims_in
from .verifier import Verifier, signed_cost

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from ...framework.definitions.arrays import Ints
    from ...framework.index.cluster import Cluster
    from ...models.plan import Plan, Tier
    from ...solver.backends.lp import Floats
    from ...solver.deadline import Deadline

_MAX_CASES: Final = 16
_CUT_ROUNDS: Final = 8
# The slopes of rounding rows that are tried, times `SCALE`.
_SLOPES: Final = (0, 5, 10, 12, 15, 20, 24, 30, 40, 60, 80, 120, 240, 480, 960)
# The largest pod sizes, and the lowest victim priorities, for which cuts are sought.
_SIZES: Final = 5
_PRIORITIES: Final = 4
# The cost of violating a row, relative to the objective. It gives infeasible cases multipliers too.
_PENALTY: Final = 10_000
_TOLERANCE: Final = 1e-4
# A cut is added if the LP's solution violates it by more than this.
_MIN_VIOLATION: Final = 0.01


def certificates_of(
    cluster: Cluster, plan: Plan, tiers: Sequence[Tier], deadline: Deadline
) -> Iterator[Certificate]:
    """Yield the certificates that are found in time for some of a plan's tiers."""
    if not tiers or deadline.expired:
        return
    verifier = Verifier(cluster)
    for tier in plan.tiers:
        if tier in tiers:
            tier_deadline = deadline.fraction(1 if tier is tiers[-1] else 0.5)
            if cases := _BranchAndCut(verifier, tier, tier_deadline).prove(given=()):
                yield Certificate(tier=tier.name, cases=tuple(cases))
        verifier.assume_tier_value(tier)


class _BranchAndCut:
    """The search for the cases that prove one tier's bound."""

    def __init__(self, verifier: Verifier, tier: Tier, deadline: Deadline) -> None:
        self._verifier = verifier
        self._model = verifier.model
        self._deadline = deadline
        self._tier = tier.name
        self._target = signed_cost(tier, tier.bound or 0)
        self._rows = dict(self._model.rows)
        self._cases = 1

    def prove(self, given: tuple[str, ...]) -> list[Case]:
        """Return cases that prove the bound under the conditions `given`; empty if none are found."""
        if case := self._case(given, {}):
            return [case]
        # Try the dual values of the LP. Cuts are added only at the root, where there are no conditions.
        for _ in range(1 if given else _CUT_ROUNDS):
            if (solved := self._solve(given)) is None:
                return []
            values, duals = solved
            if case := self._case(given, duals):
                return [case]
            if given or not (cuts := dict(self._cuts(values))):
                break
            self._rows |= cuts
        # Branch on a variable. The bound must be proven on both sides.
        self._cases += 1
        if self._cases > _MAX_CASES or (branch := self._branch(values)) is None:
            return []
        name, threshold = branch
        below = self.prove((*given, f"{name}<={threshold}"))
        if not below:
            return []
        above = self.prove((*given, f"{name}>{threshold}"))
        return below + above if above else []

    def _case(self, given: tuple[str, ...], duals: dict[str, float]) -> Case | None:
        """Round the dual values to the shortest rationals that prove the bound; None if none do."""
        for digits in (2, 5, 12):
            multipliers = {name: str(Fraction(f"{y:.{digits}e}")) for name, y in duals.items()}
            case = Case(given=given, multipliers=multipliers)
            if self._verifier.lower_bound(self._tier, case) >= self._target:
                return case
        return None

    def _solve(self, given: tuple[str, ...]) -> tuple[Floats, dict[str, float]] | None:
        """Solve the LP under the `given` conditions; return its values and the dual values by row name."""
        if self._deadline.expired:
            return None
        model, cost = self._model, self._model.costs[self._tier]
        rows = self._rows | {name: self._verifier.row(name, given) for name in given}
        blocks = [
            Row(dict.fromkeys(variables, 1), limit) for variables, limit in model.blocks if len(variables) > 1
        ]
        # Only rows that exclude the empty plan can make the program infeasible. They share one more
        # variable, which lets them be violated at a penalty.
        slack = len(model.upper)
        upper = [*model.upper, 2**31]
        elastic = [Row({**r.terms, slack: -1}, r.limit) if r.limit < 0 else r for r in rows.values()]
        inequalities = [(r.terms, min(r.limit, 2**62)) for r in (*elastic, *blocks)]
        penalty = _PENALTY * max(map(abs, cost.values()), default=1)
        solution = solve_inequalities(inequalities, upper, {**cost, slack: penalty}, self._deadline.remaining)
        if solution.values is None or solution.duals is None:
            return None
        duals = zip(rows, solution.duals.tolist(), strict=False)  # without those of the blocks
        return solution.values, {name: -y for name, y in duals if y < -1e-20}

    def _cuts(self, values: Floats) -> Iterator[tuple[str, Row]]:
        """Yield the most violated rounding rows of each pool and priority."""
        model = self._model
        for pool in np.unique(model.pools).tolist():
            priorities = sorted({model.cluster.pods[v].priority for v in victims_in(model, pool)})
            for priority in priorities[:_PRIORITIES] or [0]:
                if self._deadline.expired:
                    return
                rounding = self._verifier.rounding(pool, priority)
                placed = values[rounding.placed]
                credit = values[rounding.evicted].sum() * np.array(_SLOPES)  # the evictions' term, by slope
                violated = []
                for size in _sizes(rounding.demands[placed > _TOLERANCE]):
                    if (limits := rounding.limits(size, _SLOPES)) is not None:
                        excess = size_multiples(rounding.demands, size) @ placed - (credit + limits) / SCALE
                        violated.append((excess.max(), size, _SLOPES[excess.argmax()]))
                for amount, size, slope in sorted(violated, key=lambda cut: -cut[0])[:_SIZES]:
                    if amount > _MIN_VIOLATION:
                        yield rounding.name(size, slope), rounding.row(size, slope)

    def _branch(self, values: Floats) -> tuple[str, int] | None:
        """Return the name of a sum with a fractional value, and that value rounded down, or None.

        Gangs come first, then whole blocks, then single variables.
        """
        value_of = values.tolist()
        totals = {
            name: sum(value_of[x] for x in variables)
            for name, variables in self._model.branchable_sums.items()
        }
        fractional = (name for name, total in totals.items() if abs(total - round(total)) > _TOLERANCE)
        name = min(
            fractional,
            key=lambda n: (not n.startswith("starts"), "#" in n, abs(totals[n] % 1 - 0.5)),
            default=None,
        )
        return None if name is None else (name, math.floor(totals[name]))


def _sizes(demands: Ints) -> Ints:
    """Return the sizes to try in rounding rows.

    They are the largest demands in each dimension, both alone and with their pod's other demands.
    """
    candidates = []
    for d, unit in enumerate(np.eye(demands.shape[1], dtype=np.int64)):
        _, first = np.unique(demands[:, d], return_index=True)
        candidates += [demands[first[-_SIZES:]] * unit, demands[first[-2:]]]
    sizes = np.unique(np.concatenate(candidates), axis=0)
    return np.asarray(sizes[sizes.any(axis=1)])
