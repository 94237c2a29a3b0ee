"""Group rows into runs, and runs into one answer per instance and variant."""

from __future__ import annotations

from dataclasses import dataclass
from itertools import groupby
from typing import TYPE_CHECKING

from ..models.results.study import ERROR

if TYPE_CHECKING:
    from collections.abc import Iterable

    from ..models.results.study_row import StudyRow


@dataclass(frozen=True)
class Result:
    """One run that is done.

    Attributes
    ----------
    first : StudyRow
        Its first row, which has the fields that all rows share.
    tiers : tuple of StudyRow
        A row for each tier, most important first.
    """

    first: StudyRow
    tiers: tuple[StudyRow, ...]

    @property
    def failed(self) -> bool:
        """Whether it ended with an error."""
        return self.first.status == ERROR

    @property
    def proven(self) -> bool:
        """Whether no plan is better."""
        return self.first.status == "OPTIMAL"

    @property
    def names(self) -> tuple[str | None, ...]:
        """The names of its tiers."""
        return tuple(row.tier for row in self.tiers)

    @property
    def vector(self) -> tuple[int, ...]:
        """A sort key: lexicographically smaller is better, as in `models.plan.Plan`."""
        return tuple((row.value or 0) * (-1 if row.sense == "max" else 1) for row in self.tiers)


def results_of(rows: Iterable[StudyRow]) -> list[Result]:
    """Group consecutive rows into runs."""
    found = []
    for _, group in groupby(rows, lambda row: row.run):
        of_run = list(group)
        tiers = sorted((row for row in of_run if row.tier is not None), key=lambda row: row.number or 0)
        found.append(Result(of_run[0], tuple(tiers)))
    return found


@dataclass(frozen=True)
class CaseResults:
    """The results for one instance and variant.

    Attributes
    ----------
    variant, family, instance : str
    best : Result
        The optimal scheduler's best run over all seeds, preferring a proven one.
    greedy : Result
        The run that is scored: greedy's, or an external scheduler's.
    """

    variant: str
    family: str
    instance: str
    best: Result
    greedy: Result

    @property
    def scheduler(self) -> str:
        """The name of the scheduler that is scored."""
        return self.greedy.first.scheduler


def answers_of(results: Iterable[Result]) -> list[CaseResults]:
    """Return the answers of all instances that both schedulers have solved, in the order of the runs.

    Seeds repeat the same search, so their best plan represents them.
    """
    runs: dict[tuple[str, str], dict[str, list[Result]]] = {}
    for result in results:
        if not result.failed:
            row = result.first
            of_both = runs.setdefault((row.variant, row.instance), {})
            of_both.setdefault(row.scheduler, []).append(result)
    found = []
    for (variant, instance), of_both in runs.items():
        optimal = of_both.pop("optimal", [])
        scored = [own[0] for own in of_both.values()] if optimal else []
        known = [*optimal, *(result for result in scored if result.first.admissible)]
        for other in scored:
            # Rows of different versions may have different tiers.
            comparable = (result for result in known if result.names == other.names)
            best = min(comparable, key=lambda result: (result.vector, not result.proven), default=other)
            found.append(CaseResults(variant, best.first.family, instance, best, other))
    return found
