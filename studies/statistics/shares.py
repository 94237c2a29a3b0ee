"""How often greedy's round is the best one.

Greedy is *optimal* if it equals a proven plan, *behind* if the best-known plan is better, and *unknown* if it
equals an unproven plan. The optimal share lies between optimal / n and (optimal + unknown) / n. Both ends are
reported, because dropping the unknown would favour easy instances. Inadmissible outcomes (`Stats.admissible`)
are not compared.

The range is a partial-identification bound in the sense of Manski, "Partial Identification of Probability
Distributions" (2003).
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from ...models.results.study_report import GreedyShare

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ..results import CaseResults


def shares(answers: Sequence[CaseResults]) -> tuple[GreedyShare, ...]:
    """Return each variant's share overall, and by family if it has several."""
    found = []
    for variant, scheduler in dict.fromkeys((answer.variant, answer.scheduler) for answer in answers):
        of_variant = [
            answer for answer in answers if (answer.variant, answer.scheduler) == (variant, scheduler)
        ]
        families = list(dict.fromkeys(answer.family for answer in of_variant))
        for family in (None, *families) if len(families) > 1 else families:
            among = [answer for answer in of_variant if family in (None, answer.family)]
            found.append(_share(variant, family, among))
    return tuple(found)


def _share(variant: str, family: str | None, answers: Sequence[CaseResults]) -> GreedyShare:
    compared = [answer for answer in answers if answer.greedy.first.admissible]
    equal = [answer for answer in compared if answer.best.vector == answer.greedy.vector]
    optimal = sum(answer.best.proven for answer in equal)
    n = len(compared)
    return GreedyShare(
        variant=variant,
        family=family,
        scheduler=answers[0].scheduler,
        n=n,
        optimal=optimal,
        behind=n - len(equal),
        unknown=len(equal) - optimal,
        inadmissible=len(answers) - n,
        lowest=optimal / n if n else None,
        highest=len(equal) / n if n else None,
    )
