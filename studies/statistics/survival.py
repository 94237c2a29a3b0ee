"""Time to proof: the share of runs that are still unproven over time.

This is the Kaplan-Meier estimate with the proof as the event; an unproven run is censored when it ends. At a
time t with d proofs among r runs at risk, including those censored at t, the share is multiplied by 1 - d /
r. Times cover the whole run, including loading and the replay. A failed run stays unproven.

Source: Kaplan and Meier, "Nonparametric Estimation from Incomplete Observations", JASA 53 (1958).
"""

from __future__ import annotations

from itertools import groupby
from math import inf
from typing import TYPE_CHECKING, Final

from ...models.results.study_report import Survival, SurvivalStep

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ..results import Result

_HALF: Final = 0.5 + 1e-9  # allows for rounding errors in the product


def survival(results: Sequence[Result]) -> tuple[Survival, ...]:
    """Return the curve of each variant's runs of the optimal scheduler."""
    runs: dict[str, list[tuple[float, bool]]] = {}
    for result in results:
        if result.first_row.scheduler == "optimal":
            seconds = inf if result.failed else result.first_row.seconds  # a failed run is never proven
            runs.setdefault(result.first_row.variant, []).append((seconds, result.proven))
    return tuple(_curve(variant, times) for variant, times in runs.items())


def _curve(variant: str, times: Sequence[tuple[float, bool]]) -> Survival:
    """Return the curve of runs that are given as (seconds until the end, whether it ended with a proof)."""
    steps: list[SurvivalStep] = []
    unproven_share = 1.0
    at_risk = len(times)
    for seconds, group in groupby(sorted(times), lambda time: time[0]):
        ended = [proven for _, proven in group]
        proofs = sum(ended)
        if proofs:
            unproven_share *= 1 - proofs / at_risk
            steps.append(
                SurvivalStep(seconds=seconds, at_risk=at_risk, proofs=proofs, unproven=unproven_share)
            )
        at_risk -= len(ended)
    return Survival(
        variant=variant,
        n=len(times),
        proven=sum(proven for _, proven in times),
        median=next((step.seconds for step in steps if step.unproven <= _HALF), None),
        steps=tuple(steps),
    )
