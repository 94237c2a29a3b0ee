"""Tighten and certify the bounds of a round's final plan, if possible while that plan is being finished."""

from __future__ import annotations

from contextlib import suppress
from dataclasses import replace
from typing import TYPE_CHECKING, Final, NamedTuple

from ...models.plan import MethodStats, Plan, Stats
from ...models.search_methods import NODE_RELAXATION
from ...outcomes.bound import Bound, tiers_of
from ...outcomes.document import build_plan
from ...outcomes.measures.custom_tiers import custom_tiers
from ...runtime.deadline import Deadline, OutOfTime, monotonic
from ...runtime.work import is_metering
from ..failures import collecting_errors, containing_errors
from .array_search import bound_open_tiers

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator

    from ...framework.index.cluster import Cluster
    from ..options import SolveOptions
    from .audit import Audit
    from .incumbent import Incumbent

BoundsSoFar = tuple[dict[str, Bound], list[str], MethodStats]
"""The bounds, the notes about errors, and the statistics of the work."""

FINAL_BOUNDS: Final = "final bounds"
# The share of the time for raising bounds. The rest is for their certificates.
_RAISING_SHARE: Final = 0.75
# The share that tiers without a first bound may take before any certificate.
_FIRST_BOUNDS_SHARE: Final = 0.5


class FinalBounds(NamedTuple):
    """The last work on the bounds of an `incumbent`, whose plan no longer changes."""

    cluster: Cluster
    incumbent: Incumbent
    audit: Audit
    options: SolveOptions

    def run(self, deadline: Deadline, send: Callable[[BoundsSoFar], None]) -> None:
        """Verify the bounds, raise those of open tiers until a deadline, and send them after each step."""
        incumbent, before, start = self.incumbent, self.incumbent.bounds(), monotonic()
        open_tiers = [tier for tier in incumbent.valuation.tiers if before[tier.name].value != tier.value]
        with collecting_errors() as notes:
            for _ in self._steps(deadline):
                bounds = self.audit.marked(
                    incumbent.bounds(), tests_limits=self.options.certifier is not None
                )
                # It is too late for a second opinion, so only a certificate closes a tier.
                for tier in open_tiers:
                    if (bound := bounds[tier.name]).value == tier.value and bound.certificate is None:
                        bounds[tier.name] = replace(
                            bound, value=incumbent.value_of_cost(tier.name, tier.cost - 1)
                        )
                gains = sum(bounds[name].value != bound.value for name, bound in before.items())
                seconds = round(monotonic() - start, 3)
                send(
                    (
                        bounds,
                        notes,
                        MethodStats(name=FINAL_BOUNDS, seconds=seconds, turns=1, plans=0, bounds=gains),
                    )
                )

    def _steps(self, deadline: Deadline) -> Iterator[None]:
        """Pause after each step. The order is first bounds, proofs' certificates, bounds, the others."""
        audit, incumbent = self.audit, self.incumbent
        audit.check_answer(incumbent, certify_all=False)
        yield
        tiers = tiers_of(incumbent.valuation, incumbent.bounds())
        has_time = self.options.tiers is None and not deadline.expired
        if has_time and not all(tier.proven for tier in tiers) and not custom_tiers(self.cluster):
            if audit.has_time and any(tier.proven and tier.proof == "solver only" for tier in tiers):
                yield from self._raising(deadline, _FIRST_BOUNDS_SHARE, only_first_bounds=True)
                yield from self._certifying()
            yield from self._raising(deadline, _RAISING_SHARE if audit.has_time and not is_metering() else 1)
        yield from self._certifying()

    def _raising(
        self, deadline: Deadline, share: float, *, only_first_bounds: bool = False
    ) -> Iterator[None]:
        """Raise the bounds of open tiers, for a share of the remaining time."""
        audit = self.audit
        with containing_errors(), suppress(OutOfTime), deadline.enforced():
            if audit.relaxation and self.options.uses(NODE_RELAXATION):
                end = deadline.fraction(share)
                bound_open_tiers(audit.relaxation, self.incumbent, end, only_first_bounds=only_first_bounds)
        yield
        if not is_metering():  # under a work limit, the checks have an allowance of their own
            audit.seconds = min(audit.seconds, deadline.remaining)

    def _certifying(self) -> Iterator[None]:
        """Certify bounds from the relaxation's dual values, and then with the options' certifier."""
        audit, incumbent, certifier = self.audit, self.incumbent, self.options.certifier
        audit.check_answer(incumbent, certify_all=certifier is not None)
        yield
        if certifier and audit.has_time:
            bounds, valuation = incumbent.bounds(), incumbent.valuation
            claims = Plan.model_construct(tiers=tiers_of(valuation, bounds))
            if not getattr(certifier, "reads_only_tiers", False):
                claims = build_plan(self.cluster, incumbent.best, valuation, bounds, "optimal", Stats())
            with audit.spending(1, enforced=False) as deadline:
                for each in certifier(self.cluster, claims, deadline):
                    given = valuation.costs[: list(bounds).index(each.tier)]
                    incumbent.add_bound(replace(bounds[each.tier], given=given, certificate=each))
            yield
