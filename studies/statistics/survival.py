"""Time to proof: the share of runs that are still unproven over time.

This is the Kaplan-Meier estimate with the proof as the event; an unproven run is censored when it ends. Times
cover the whole run, including loading and the replay. A failed run stays unproven.

Source: Kaplan and Meier, "Nonparametric Estimation from Incomplete Observations", JASA 53 (1958).
"""

from __future__ import annotations

from bisect import bisect_left
from collections import Counter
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
    from scipy import stats

    proofs = Counter(seconds for seconds, proven in times if proven)
    ends = sorted(seconds for seconds, _ in times)
    last_proof = max(proofs, default=0.0)  # SciPy needs finite times, and later ones make no difference
    censored = [min(seconds, last_proof) for seconds, proven in times if not proven]
    unproven = stats.ecdf(stats.CensoredData(list(proofs.elements()), right=censored)).sf
    steps = [
        SurvivalStep(
            seconds=seconds,
            at_risk=len(ends) - bisect_left(ends, seconds),
            proofs=n_proofs,
            unproven=float(unproven.evaluate(seconds)),
        )
        for seconds, n_proofs in sorted(proofs.items())
    ]
    return Survival(
        variant=variant,
        n=len(times),
        proven=proofs.total(),
        median=next((step.seconds for step in steps if step.unproven <= _HALF), None),
        steps=tuple(steps),
    )
