"""Tighten and certify the bounds of a round's final plan, if possible while that plan is being finished."""

from __future__ import annotations

from contextlib import suppress
from dataclasses import replace
from typing import TYPE_CHECKING, Final, NamedTuple

from ...framework.planning.measures.custom_tiers import custom_tiers
from ...models.plan import MethodStats, Plan
from ..deadline import Deadline, OutOfTime, monotonic
from ..failures import collecting_errors, containing_errors
from ..plans.bound import Bound, tiers_of
from .array_search import bound_open_tiers

if TYPE_CHECKING:
    from collections.abc import Callable

    from ...framework.index.cluster import Cluster
    from ..options import SolveOptions
    from .audit import Audit
    from .incumbent import Incumbent

BoundsSoFar = tuple[dict[str, Bound], list[str], MethodStats]
"""The bounds, the notes about errors, and the statistics of the work."""

FINAL_BOUNDS: Final = "final bounds"
# The share of the time for raising bounds. The rest is for their certificates.
_RAISING_SHARE: Final = 0.75


class FinalBounds(NamedTuple):
    """The last work on the bounds of an `incumbent`, whose plan no longer changes."""

    cluster: Cluster
    incumbent: Incumbent
    audit: Audit
    options: SolveOptions

    def certified(self) -> dict[str, Bound]:
        """Return the bounds after their verification, with the certificates that are found in time."""
        self.audit.check_answer(self.incumbent, certify_all=self.options.certifier is not None)
        return self._with_branching()

    def _with_branching(self) -> dict[str, Bound]:
        """Return the bounds with the certificates that the options' certifier adds."""
        audit, certifier = self.audit, self.options.certifier
        bounds, valuation = self.incumbent.bounds(), self.incumbent.valuation
        if certifier and audit.has_time:
            claims = Plan.model_construct(tiers=tiers_of(valuation, bounds))  # it reads nothing else
            with audit.spending(1, enforced=False) as deadline:
                for each in certifier(self.cluster, claims, deadline):
                    given = valuation.costs[: list(bounds).index(each.tier)]
                    bounds[each.tier] = replace(bounds[each.tier], given=given, certificate=each)
        return bounds

    def raised(self, deadline: Deadline, send: Callable[[BoundsSoFar], None]) -> None:
        """Also raise the open tiers' bounds, on an idle core. Send them after each step."""
        audit, incumbent, before, start = self.audit, self.incumbent, self.incumbent.bounds(), monotonic()
        open_tiers = [tier for tier in incumbent.valuation.tiers if before[tier.name].value != tier.value]

        def publish(bounds: dict[str, Bound]) -> None:
            for (
                tier
            ) in open_tiers:  # it is too late for a second opinion, so only a certificate closes a tier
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
            audit.seconds = min(audit.seconds, deadline.remaining)

        with collecting_errors() as notes:
            audit.check_answer(incumbent, certify_all=False)
            publish(incumbent.bounds())
            if (
                open_tiers
                and audit.relaxation
                and self.options.tiers is None
                and not custom_tiers(self.cluster)
            ):
                with containing_errors(), suppress(OutOfTime), deadline.enforced():
                    bound_open_tiers(audit.relaxation, incumbent, deadline.fraction(_RAISING_SHARE))
                publish(incumbent.bounds())
            audit.check_answer(incumbent, certify_all=self.options.certifier is not None)
            publish(incumbent.bounds())
            publish(self._with_branching())
