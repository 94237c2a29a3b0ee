"""Find certificates of version 5, which aggregate nodes into *pools*, with a small branch and cut.

This is the fallback for bounds that need branching, and for installations without compiled kernels. An error
here cannot prove a false bound, because the verifier checks every case.

A *case* is a leaf of the search tree: its branching conditions (`given`), and multipliers that prove the
bound under them. A *row* is a linear inequality. A *block* is a set of variables whose sum is limited, such
as the placed pods of one class, with a variable for each pool.

The cuts are the rows of the module `rounding`, which has their formula. They express that a pod cannot be
split across the nodes of its pool. For example, two nodes with 3 free CPUs each seem to hold three pods of 2
CPUs. Counted in units of the *size* "2 CPUs", they hold only two. Each eviction of a pod of at least the
cut's *priority* adds a fixed number of units, the *slope*. Pods of lower priority are assumed to be gone.
"""

from __future__ import annotations

import math
from collections import Counter
from contextlib import suppress
from fractions import Fraction
from typing import TYPE_CHECKING, Final, NamedTuple

import numpy as np

from ...certificates.knapsacks.claims import signed_cost
from ...certificates.pools.program import Row
from ...certificates.pools.rounding import SCALE, Rounding, size_multiples, victims_in
from ...models.certificate import POOLS_WITH_GROUPS, Case, Certificate
from ...runtime.deadline import OutOfTime
from ..bounds.lp_relaxation import solve_inequalities

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from ...certificates.pools.verifier import CaseVerifier, Verifier
    from ...framework.definitions.arrays import Ints
    from ...framework.index.cluster import Cluster
    from ...models.plan import Plan, Tier
    from ...runtime.deadline import Deadline
    from ..backends.lp import Floats

# The least time to build a verifier, for each pair of a pending class and a node. Its arrays grow with
# the pairs, so an attempt that cannot finish would fill the memory until its deadline.
_SECONDS_PER_PAIR: Final = 5e-7
_MAX_CASES: Final = 64
_CUT_ROUNDS: Final = 8
_STALLED_CUT_ROUNDS: Final = 3
# The slopes that are tried, times `SCALE` = 120. For example, 60 credits half a unit for each eviction.
_SLOPES: Final = (0, 5, 10, 12, 15, 20, 24, 30, 40, 60, 80, 120, 240, 480, 960)
# The effort of the search for cuts. For each pool, the lowest few priorities of victims are tried.
_MAX_PRIORITIES: Final = 4
_MAX_CUTS_PER_PRIORITY: Final = 5
# For each dimension, how many of the largest demands are tried as sizes; see `_sizes`.
_N_SINGLE_DIMENSION_SIZES: Final = 5
_N_WHOLE_POD_SIZES: Final = 2
# The cost of violating a row, relative to the objective. It gives infeasible cases multipliers too.
_PENALTY: Final = 10_000
# The LP solver takes 64-bit integers, so these stand in for an unlimited variable and row.
_MAX_SLACK: Final = 2**31
_MAX_ROW_LIMIT: Final = 2**62
# A smaller multiplier is treated as zero.
_MIN_MULTIPLIER: Final = 1e-20
_TOLERANCE: Final = 1e-4
# A cut is added if the LP's solution violates it by more than this.
_MIN_VIOLATION: Final = 0.01


class _Cut(NamedTuple):
    """A candidate cut, and the amount by which the LP's solution violates it."""

    violation: float
    size: Ints
    slope: int


def certificates_of(
    cluster: Cluster, plan: Plan, tiers: Sequence[Tier], deadline: Deadline
) -> Iterator[Certificate]:
    """Yield the certificates that are found in time for some of a plan's tiers."""
    if not tiers or (verifier := _verifier_in_time(cluster, deadline)) is None:
        return
    for tier in plan.tiers:
        if tier in tiers:
            tier_deadline = deadline.fraction(1 if tier is tiers[-1] else 0.5)
            target = signed_cost(tier, tier.bound or 0)
            if cases := _BranchAndCut(verifier, tier.name, target, tier_deadline).prove(given=()):
                yield Certificate(tier=tier.name, relaxation=POOLS_WITH_GROUPS, cases=tuple(cases))
        # The bounds of later tiers hold only for plans that are as good in this one, certified or not.
        verifier.assume_tier_value(tier)


def _verifier_in_time(cluster: Cluster, deadline: Deadline) -> Verifier | None:
    """Return a verifier, or None if it cannot be built by the deadline."""
    from ...certificates.pools.verifier import Verifier

    n_classes = len({cluster.pods[i].cls_ignoring_claims for i in cluster.pending})
    if deadline.remaining > _SECONDS_PER_PAIR * n_classes * cluster.n_nodes:
        with suppress(OutOfTime), deadline.enforced():
            return Verifier(cluster, POOLS_WITH_GROUPS)
    return None


class BranchAndBound:
    """The search for the cases that prove that a tier's cost is at least `target`."""

    def __init__(self, verifier: CaseVerifier, tier: str, target: int, deadline: Deadline) -> None:
        self._verifier = verifier
        self._model = verifier.model
        self._deadline = deadline
        self._tier = tier
        self._target = target
        self._rows = dict(self._model.rows)
        self._n_cases = 1

    def prove(self, given: tuple[str, ...]) -> list[Case]:
        """Return cases that prove the bound under the conditions `given`; empty if none are found."""
        # The limits of the variables and blocks may prove the bound without any multipliers.
        if case := self._case(given, duals={}):
            return [case]
        is_root = not given
        objectives: Counter[float] = Counter()
        for _ in range(_CUT_ROUNDS):
            if (solved := self._solve(given)) is None:
                return []
            values, duals = solved
            if case := self._case(given, duals):
                return [case]
            objectives[round(sum(values[x] * a for x, a in self._model.costs[self._tier].items()), 3)] += 1
            has_stalled = max(objectives.values()) > _STALLED_CUT_ROUNDS
            cuts = dict(self._cuts(values)) if is_root and not has_stalled else {}
            if not cuts:
                break
            self._rows |= cuts
        # Branch on a variable of the last LP solution. The bound must be proven on both sides.
        self._n_cases += 1
        if self._n_cases > _MAX_CASES or (branch := self._branch(values)) is None:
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
        """Solve the LP under the `given` conditions; return its values and the multipliers by row name."""
        if self._deadline.expired:
            return None
        model, cost = self._model, self._model.costs[self._tier]
        unit = math.gcd(*cost.values()) or 1  # prices in millionths are too large for the LP's tolerances
        scaled = {x: a // unit for x, a in cost.items()}
        rows = self._rows | {name: self._verifier.row(name, given) for name in given}
        blocks = [
            Row(dict.fromkeys(variables, 1), limit) for variables, limit in model.blocks if len(variables) > 1
        ]
        # Only rows that exclude the empty plan can make the program infeasible. They share one more
        # variable, which lets them be violated at a penalty.
        slack = len(model.upper)
        upper = [*model.upper, _MAX_SLACK]
        elastic = [Row({**r.terms, slack: -1}, r.limit) if r.limit < 0 else r for r in rows.values()]
        inequalities = [(r.terms, min(r.limit, _MAX_ROW_LIMIT)) for r in (*elastic, *blocks)]
        penalty = _PENALTY * max(map(abs, scaled.values()), default=1)
        solution = solve_inequalities(
            inequalities, upper, {**scaled, slack: penalty}, self._deadline.remaining
        )
        if solution.values is None or solution.duals is None:
            return None
        duals = zip(rows, solution.duals.tolist(), strict=False)  # without those of the blocks
        # The LP solver reports the dual value of a `<=` row as a negative number; a multiplier is positive.
        return solution.values, {name: -dual * unit for name, dual in duals if -dual > _MIN_MULTIPLIER}

    def _cuts(self, values: Floats) -> Iterator[tuple[str, Row]]:
        """Yield further rows that the LP's solution violates; by default none."""
        yield from ()

    def _branch(self, values: Floats) -> tuple[str, int] | None:
        """Choose a sum of variables to branch on; return its name and its value rounded down.

        Only sums with a fractional value qualify, and the result is None if there is none. How many gangs
        start comes first, then which ones start and which nodes are used, then the sums of whole blocks, then
        single variables. Among equals, the fractional part closest to 1/2 wins.
        """
        value_of = values.tolist()
        totals = {
            name: sum(value_of[x] for x in variables)
            for name, variables in self._model.branchable_sums.items()
        }
        fractional = (name for name, total in totals.items() if abs(total - round(total)) > _TOLERANCE)

        def branching_order(name: str) -> tuple[int, bool, float]:
            rank = 0 if name.startswith("groups") else 1 if name.startswith(("starts", "used")) else 2
            is_single_variable = "#" in name  # `BLOCK#k`
            return rank, is_single_variable, abs(totals[name] % 1 - 0.5)

        name = min(fractional, key=branching_order, default=None)
        return None if name is None else (name, math.floor(totals[name]))


class _BranchAndCut(BranchAndBound):
    """The same search, with the cuts of `rounding`."""

    _verifier: Verifier

    def _cuts(self, values: Floats) -> Iterator[tuple[str, Row]]:
        """Yield the most violated rounding rows of each pool and priority."""
        model = self._verifier.model
        for pool in np.unique(model.pools).tolist():
            priorities = sorted({model.cluster.pods[v].priority for v in victims_in(model, pool)})
            for priority in priorities[:_MAX_PRIORITIES] or [0]:  # without victims, any priority will do
                if self._deadline.expired:
                    return
                rounding = self._verifier.rounding(pool, priority)
                for cut in _most_violated_cuts(rounding, values):
                    yield rounding.name(cut.size, cut.slope), rounding.row(cut.size, cut.slope)


def _most_violated_cuts(rounding: Rounding, values: Floats) -> list[_Cut]:
    """Return the cuts of one pool and priority that the LP's solution violates most, one for each size."""
    placed = values[rounding.placed]
    eviction_term_by_slope = values[rounding.evicted].sum() * np.array(_SLOPES)
    cuts = []
    for size in _sizes(rounding.demands[placed > _TOLERANCE]):
        limit_by_slope = rounding.limits(size, _SLOPES)
        if limit_by_slope is None:  # the row would overflow
            continue
        left_side = size_multiples(rounding.demands, size) @ placed
        violation_by_slope = left_side - (eviction_term_by_slope + limit_by_slope) / SCALE
        cuts.append(_Cut(violation_by_slope.max(), size, _SLOPES[violation_by_slope.argmax()]))
    cuts.sort(key=lambda cut: -cut.violation)
    return [cut for cut in cuts[:_MAX_CUTS_PER_PRIORITY] if cut.violation > _MIN_VIOLATION]


def _sizes(demands: Ints) -> Ints:
    """Return the sizes to try in cuts, given the demands of the placed pods.

    They come from the pods with the largest demands in each dimension. A pod of 4 CPUs and 8 GiB gives the
    single-dimension size (4, 0) and the whole-pod size (4, 8).
    """
    candidates = []
    for d, only_this_dimension in enumerate(np.eye(demands.shape[1], dtype=np.int64)):
        _, pods_by_amount = np.unique(demands[:, d], return_index=True)  # one for each amount, ascending
        candidates.append(demands[pods_by_amount[-_N_SINGLE_DIMENSION_SIZES:]] * only_this_dimension)
        candidates.append(demands[pods_by_amount[-_N_WHOLE_POD_SIZES:]])
    sizes = np.unique(np.concatenate(candidates), axis=0)
    return np.asarray(sizes[sizes.any(axis=1)])
