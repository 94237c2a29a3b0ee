"""Decide when each bound is checked, within one allowance of time for a whole run.

The verifier (`prover`) certifies a bound, rejects it or leaves it undecided. A rejected bound is withdrawn.
An undecided one that closes a tier gets a `second_opinion`.
"""

from __future__ import annotations

from contextlib import contextmanager, nullcontext, suppress
from dataclasses import replace
from functools import cached_property
from typing import TYPE_CHECKING, Final

from ...certificates.knapsacks.claims import certifiable
from ...encoders.build import build_problem
from ...models.plan import Tier
from ...models.tiers import CUSTOM_TIERS
from ...outcomes.bound import Bound, Source
from ...runtime.deadline import NEVER, Deadline, OutOfTime, monotonic
from ...runtime.work import is_metering, refunded
from ..arrays.decoding import assignment_of
from ..failures import containing_errors
from ..proofs.prover import Prover, costs_in
from .array_search import new_relaxation
from .scheduler import search_lock_released
from .second_opinion import Opinion, challenge

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping, Sequence

    from ...framework.index.cluster import Cluster
    from ..node_relaxation.relaxation import NodeRelaxation
    from ..options import SolveOptions
    from .incumbent import Incumbent
    from .state import SearchState

#: The share of the time limit for all checks and certificates.
AUDIT_SHARE: Final = 0.1
# Under a work limit they have an allowance of their own: as much as the search, up to this.
_MAX_WORK: Final = 6.0
# The share of the allowance for tiers below an open one, whose checks a better plan makes obsolete.
_PROVISIONAL_SHARE: Final = 0.15
# The shares of what is left for one verification, and for one search for dual values or a better plan.
_VERIFYING_SHARE: Final = 0.85
_SEARCHING_SHARE: Final = 0.3
# However late the search is, a verification gets this long, which suffices for a small round.
_MIN_VERIFYING_SECONDS: Final = 0.5
# The seconds to build the verifier's rows, which cannot be interrupted: for each pod, and for each pair of a
# pending class and a node.
_SECONDS_PER_POD: Final = 2e-5
_SECONDS_PER_PAIR: Final = 3e-8
# These bounds come from the model that would give the second opinion.
_UNCHALLENGED: Final = frozenset({Source.COUNTING, Source.FEASIBLE_NODES, Source.CP_SAT})


class Audit:
    """The checks of one round's bounds.

    Attributes
    ----------
    seconds : float
        What is left of the allowance.
    relaxation : NodeRelaxation or None
        The relaxation whose dual values the verifier gets.
    """

    def __init__(self, cluster: Cluster, options: SolveOptions) -> None:
        self._cluster = cluster
        self._prover = Prover(cluster)
        work = options.work_limit
        self.seconds = AUDIT_SHARE * options.time_limit if work is None else min(work, _MAX_WORK)
        self._reserved_seconds = (1 - _PROVISIONAL_SHARE) * self.seconds
        self.relaxation: NodeRelaxation | None = None
        # The costs down to each closed tier that has been checked.
        self._verified: set[tuple[int, ...]] = set()
        self._challenged: set[tuple[int, ...]] = set()
        # The tier and value of each bound on which a check has had all the time that it needed.
        self._judged: set[tuple[str, int]] = set()
        self._unrefuted: set[tuple[str, int]] = set()
        self._has_tried_limits = self._has_tested_limits = False

    @contextmanager
    def spending(self, share: float, end: Deadline = NEVER, *, enforced: bool = True) -> Iterator[Deadline]:
        """Run a block on a share of the remaining allowance. A timeout or an internal error ends only it."""
        with refunded():
            start = monotonic()
            deadline = min(Deadline(start + share * self.seconds), end)
            with containing_errors(), suppress(OutOfTime), (deadline if enforced else NEVER).enforced():
                yield deadline
            self.seconds -= monotonic() - start

    @property
    def has_time(self) -> bool:
        """Whether the allowance suffices to build a verifier."""
        return self.seconds > self._verifier_seconds

    @cached_property
    def _verifier_seconds(self) -> float:
        cluster = self._cluster
        n_classes = len({cluster.pods[i].cls_ignoring_claims for i in cluster.pending})
        return _SECONDS_PER_POD * len(cluster.pods) + _SECONDS_PER_PAIR * n_classes * cluster.n_nodes

    def check_closed_tiers(self, state: SearchState, *, is_last: bool = False) -> None:
        """Check the bound of each tier that a search has closed since the last call."""
        for tier, name in enumerate(state.names[: state.options.tiers]):
            costs = state.costs[: tier + 1]
            if state.interrupted or costs in self._challenged or not _is_in_doubt(state, tier):
                continue
            is_final = is_last or not any(state.gaps()[:tier])
            # On a large round, the verifier waits until it can run beside the output.
            is_affordable = (
                is_final or self.seconds > self._reserved_seconds
            ) and self._verifier_seconds <= _SEARCHING_SHARE * self.seconds
            if is_affordable and costs not in self._verified and self.relaxation is not None:
                self._verified.add(costs)
                share = _VERIFYING_SHARE if is_final else _PROVISIONAL_SHARE
                # What the search has no time for is verified with the final bounds, beside the finish.
                end = NEVER if is_metering() else max(state.deadline, Deadline.after(_MIN_VERIFYING_SECONDS))
                self._verify(state.incumbent, name, costs[:-1], share, end, during_search=not is_last)
            if is_final and _is_in_doubt(state, tier):
                self._challenged.add(costs)
                best = state.incumbent.best
                with self.spending(_SEARCHING_SHARE) as deadline:
                    claim = name, state.incumbent.value_of_cost(name, costs[-1])
                    opinion = challenge(state, tier, deadline)
                    if opinion is not Opinion.NO_TIME:
                        self._unrefuted.add(claim)
                    if opinion is Opinion.CONFIRMED:
                        self._judged.add(claim)
                if state.incumbent.best is not best:
                    state.refresh_costs()

    def marked(self, bounds: Mapping[str, Bound], *, tests_limits: bool = False) -> dict[str, Bound]:
        """Return bounds that say whether their checks have finished. A sum says that of its parts.

        With `tests_limits`, every bound without a certificate awaits the test of the classes' limits.
        """

        def is_unchecked(bound: Bound) -> bool:
            claim = bound.tier, bound.value
            if tests_limits and not self._has_tested_limits and bound.proof == "solver only":
                return True
            if bound.source is Source.COMPONENTS:
                return bound.is_unchecked
            if bound.certificate is not None or bound.source in (*_UNCHALLENGED, Source.UNMATCHED_OUTCOME):
                return False
            awaits_verifier = bound.source is Source.NODE_RELAXATION and claim not in self._judged
            return awaits_verifier or claim not in self._unrefuted

        return {name: replace(bound, is_unchecked=is_unchecked(bound)) for name, bound in bounds.items()}

    def check_answer(self, incumbent: Incumbent, *, certify_all: bool) -> None:
        """Verify the relaxation's bounds that prove a tier, or with `certify_all` all bounds."""
        costs = incumbent.valuation.costs

        def uncertified(*, proven: bool) -> Iterator[tuple[str, tuple[int, ...]]]:
            for k, tier in enumerate(incumbent.valuation.tiers):
                bound = incumbent.tightest(tier.name)
                is_wanted = bound and (certify_all or bound.source is Source.NODE_RELAXATION)
                if (
                    bound
                    and is_wanted
                    and bound.proof == "solver only"
                    and (bound.value == tier.value) == proven
                ):
                    yield tier.name, costs[:k]

        for name, given in uncertified(proven=True):
            self._verify(incumbent, name, given, _VERIFYING_SHARE)
        if certify_all:
            for name, given in uncertified(proven=True):
                self._find_dual_values(incumbent, name, given)
                self._verify(incumbent, name, given, _VERIFYING_SHARE)
            if any(uncertified(proven=True)):
                self._test_limits(incumbent)
            # A proven tier without a certificate needs the time for branching.
            share = _PROVISIONAL_SHARE if any(uncertified(proven=True)) else _VERIFYING_SHARE
            for name, given in uncertified(proven=False):
                self._verify(incumbent, name, given, share)

    def _verify(
        self,
        incumbent: Incumbent,
        name: str,
        given: tuple[int, ...],
        share: float,
        end: Deadline = NEVER,
        *,
        during_search: bool = False,
    ) -> None:
        """Attach a certificate to a tier's bound, withdraw the bound, or leave it undecided."""
        bound, tier, above = _claim(incumbent, name, given)
        if not certifiable(self._cluster, tier):
            self._judged.add((name, bound.value))
            return
        if not self.has_time:
            return
        with self.spending(share, end) as deadline:
            with search_lock_released() if during_search else nullcontext():
                verdict = self._prover.judge(tier, above, self.relaxation, deadline)
            self._judged.add((name, bound.value))
            if verdict.certificate is not None:
                incumbent.add_bound(replace(bound, given=given, certificate=verdict.certificate))
            elif verdict.is_rejected:
                incumbent.withdraw(
                    Source.NODE_RELAXATION, f"{name}: the verifier rejects the bound {bound.value}"
                )

    def _test_limits(self, incumbent: Incumbent) -> None:
        """Withdraw all bounds that rest on the classes' limits by node, if the filters exceed one."""
        if self._has_tried_limits or not self.has_time:
            return
        self._has_tried_limits = True
        with self.spending(_SEARCHING_SHARE) as deadline:
            if self.relaxation is None:
                problem = build_problem(self._cluster, deadline.enforcing())
            else:
                problem = self.relaxation.model.problem
            if reason := self._prover.refuted_limit(problem):
                sources = {bound.source for bound in incumbent.all_bounds()} - {Source.COUNTING}
                for source in sorted(sources | {Source.NODE_RELAXATION}):
                    incumbent.withdraw(source, reason)
            self._has_tested_limits = True

    def _find_dual_values(self, incumbent: Incumbent, name: str, given: tuple[int, ...]) -> None:
        """Solve the relaxation until it reaches a bound that another method has found."""
        _, tier, above = _claim(incumbent, name, given)
        if not (self.has_time and certifiable(self._cluster, tier)):
            return
        if self.relaxation is None:
            with self.spending(_VERIFYING_SHARE) as deadline:
                problem = build_problem(self._cluster, deadline.enforcing())
                self.relaxation = new_relaxation(problem, 0, deadline, optional=True)
        if (relaxation := self.relaxation) is not None:
            with self.spending(_SEARCHING_SHARE) as deadline:
                *costs, target = costs_in(relaxation, tier, above)
                if not relaxation.falls_short(costs, target):
                    relaxation.improve(
                        costs, target, assignment_of(relaxation.model, incumbent.best), deadline
                    )


def _is_in_doubt(state: SearchState, tier: int) -> bool:
    """Whether a bound that only its source vouches for closes a tier."""
    bound = state.incumbent.tightest(state.names[tier], state.costs)
    if bound is None or bound.certificate is not None or bound.source in _UNCHALLENGED:
        return False
    return state.incumbent.cost_of_value(bound.tier, bound.value) == state.costs[tier]


def _claim(incumbent: Incumbent, name: str, given: Sequence[int]) -> tuple[Bound, Tier, list[Tier]]:
    """Return a tier's bound under the `given` costs, then the tier and those above it."""
    bound = incumbent.tightest(name, given)
    assert bound is not None
    tiers = []
    for tier, cost in zip(
        incumbent.valuation.tiers, (*given, incumbent.cost_of_value(name, bound.value)), strict=False
    ):
        value = incumbent.value_of_cost(tier.name, cost)
        tiers.append(Tier(name=tier.name, sense=tier.sense, value=value, bound=value, proven=True))
    return bound, tiers[-1], [tier for tier in tiers[:-1] if tier.name not in CUSTOM_TIERS]
