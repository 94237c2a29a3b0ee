"""Group a study's stored rows into runs, and pair each scheduler's run with the best run on its instance.

A *run* solves one instance with one scheduler, *variant* (a named set of settings) and seed. It is stored as
one row for each *tier*, or level of the lexicographic objective. A *family* is a group of instances from one
source, and its *axes* are the generator arguments in which they differ.
"""

from __future__ import annotations

from collections import Counter
from dataclasses import dataclass, field, replace
from functools import cached_property
from itertools import groupby
from statistics import fmean
from typing import TYPE_CHECKING, get_args

from ..models.inputs.study_file import Scheduler
from ..models.results.study import ERROR, SIMULATED, SKIPPED
from ..models.results.wait_bound import wait_above_bound
from ..models.tiers import LEVEL_KINDS, kind_of
from .axes import axes_of, with_arguments
from .caveats import EXCEEDS_LIMITS
from .measures import ABOVE_BOUND, UNSCHEDULABLE, WAIT_BOUND, resolution_of

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping, Sequence

    from ..models.plan import Sense
    from ..models.results.study_row import StudyRow


@dataclass(frozen=True)
class Result:
    """The stored rows of one finished run.

    Attributes
    ----------
    first_row : StudyRow
        Its first row, which has the fields that all rows share.
    tiers : tuple of StudyRow
        A row for each tier, most important first.
    axes : mapping
        The instance's arguments that vary within its family.
    details : tuple of StudyRow
        The measures of a simulation that do not rank it.
    """

    first_row: StudyRow
    tiers: tuple[StudyRow, ...]
    axes: Mapping[str, str] = field(default_factory=dict)
    details: tuple[StudyRow, ...] = ()

    @property
    def family(self) -> str:
        """The instance's family, followed by its values on the axes."""
        return with_arguments(self.first_row.family, self.axes)

    @property
    def valid(self) -> bool:
        """Whether it has a plan that counts.

        A user's scheduler must return an admissible plan, but may exceed the default limits. Greedy's outcome
        is what kube-scheduler does, and counts even if it wastes an eviction.
        """
        row = self.first_row
        is_allowed = row.admissible or EXCEEDS_LIMITS in (row.notes or "")
        return not self.failed and bool(is_allowed or row.from_greedy or row.scheduler in get_args(Scheduler))

    @property
    def is_simulated(self) -> bool:
        """Whether it is the run of a scenario, which has no optimum."""
        return self.first_row.status == SIMULATED

    @property
    def failed(self) -> bool:
        """Whether it ended with an error."""
        return self.first_row.status == ERROR

    @property
    def proven(self) -> bool:
        """Whether no plan is better."""
        return self.first_row.status == "OPTIMAL"

    @property
    def names(self) -> tuple[str | None, ...]:
        """The names of its tiers."""
        return tuple(row.tier for row in self.tiers)

    @cached_property
    def values(self) -> dict[str, float]:
        """The value of each tier and measure by name, and of a round's total for each kind of level."""
        values = {row.tier or "": row.measurement or row.value or 0 for row in (*self.tiers, *self.details)}
        totals: dict[str, float] = {}
        for name, value in values.items():
            if (kind := kind_of(name)) != name:
                totals[kind] = totals.get(kind, 0) + value
        return values | {kind: total for kind, total in totals.items() if kind not in values}

    @cached_property
    def senses(self) -> dict[str, Sense]:
        """Whether each of the `values` is maximised or minimised. A round has all totals but the weight."""
        senses = {row.tier or "": row.sense or "max" for row in (*self.tiers, *self.details)}
        for kind in LEVEL_KINDS if self.tiers else ():
            if kind != "weight" or kind in self.values:
                senses.setdefault(kind, "max" if kind in LEVEL_KINDS[:2] else "min")
        return senses

    @property
    def vector(self) -> tuple[float, ...]:
        """A sort key: lexicographically smaller is better, as in `models.plan.Plan`."""
        return tuple(self.values[row.tier or ""] * (-1 if row.sense == "max" else 1) for row in self.tiers)


def results_of(rows: Iterable[StudyRow]) -> list[Result]:
    """Group consecutive rows into runs. A skipped run is no result."""
    results = []
    for _, group in groupby((row for row in rows if row.status != SKIPPED), lambda row: row.run):
        run_rows = list(group)
        tiers = sorted((row for row in run_rows if row.number is not None), key=lambda row: row.number or 0)
        details = (row for row in run_rows if row.tier is not None and row.number is None)
        results.append(Result(run_rows[0], tuple(tiers), details=tuple(details)))
    axes = axes_of({result.first_row.instance: result.first_row.family for result in results})
    return _with_distances([replace(result, axes=axes[result.first_row.instance]) for result in results])


def _with_distances(results: list[Result]) -> list[Result]:
    """Add the distance from hindsight's bound to the simulations that evict no pod and leave out no job."""
    bounded = {
        (r.first_row.instance, r.first_row.variant): r
        for r in results
        if r.details and WAIT_BOUND in r.values
    }

    def with_distance(result: Result) -> Result:
        source, values = bounded.get((result.first_row.instance, result.first_row.variant)), result.values
        if source is None or "waitMeanSeconds" not in values:
            return result
        distance = wait_above_bound(
            values["waitMeanSeconds"],
            source.values[WAIT_BOUND],
            is_disrupted=bool(values["evicted"] or values["interruptions"]),
            n_left_out=values["pending"] - source.values[UNSCHEDULABLE],
        )
        if distance is None:
            return result
        row = result.details[0].model_copy(
            update={"tier": ABOVE_BOUND, "sense": "min", "measurement": distance}
        )
        return replace(result, details=(*result.details, row))

    return list(map(with_distance, results)) if bounded else results


def outcome(one: Result, other: Result) -> int | None:
    """Return 1 if `one` wins, -1 if it loses, 0 for a tie, and None if their tiers differ.

    A failed or invalid run loses to any valid one, and ties with another such run.
    """
    return decision(one, other)[0]


def decision(one: Result, other: Result, tiers: Sequence[str] = ()) -> tuple[int | None, str]:
    """Return the `outcome`, by these tiers if there are any, and the tier that decides it, if one does."""
    if not (one.valid and other.valid):
        return one.valid - other.valid, ""
    senses = one.senses
    if tiers:
        names = [name for name in tiers if name in senses and name in other.senses]
    else:
        names = [name or "" for name in one.names]
    if (not names) if tiers else one.names != other.names:
        return None, ""
    for name in names:
        value, other_value = one.values.get(name, 0), other.values.get(name, 0)
        if not is_tie(name, one, other):
            return (1 if (value > other_value) == (senses[name] == "max") else -1), name
    return 0, ""


def is_tie(name: str, one: Result, other: Result) -> bool:
    """Whether two runs are equal in a tier, or within the simulation's resolution in a measure."""
    simulated = (run for run in (one, other) if run.is_simulated)
    resolution = max((resolution_of(name, run.values, run.first_row.nodes) for run in simulated), default=0)
    return abs(one.values.get(name, 0) - other.values.get(name, 0)) <= resolution


def deciding_tiers(names: Iterable[str]) -> tuple[str, ...]:
    """Return the distinct tiers of some decisions, the most frequent first."""
    return tuple(name for name, _ in Counter(sorted(filter(None, names))).most_common())


def best_runs(results: Iterable[Result]) -> dict[tuple[str, str], dict[str, Result]]:
    """Return the best run of each scheduler, by variant and instance.

    Runs with different seeds repeat the same search, so the best of them represents the scheduler. In a
    simulation the best would merely be the luckiest, so their mean does.
    """
    cases: dict[tuple[str, str], dict[str, list[Result]]] = {}
    for result in results:
        row = result.first_row
        cases.setdefault((row.variant, row.instance), {}).setdefault(row.scheduler, []).append(result)
    return {
        case: {name: _representative(each) for name, each in runs.items()} for case, runs in cases.items()
    }


def _representative(runs: Sequence[Result]) -> Result:
    if len(runs) == 1 or not any(run.is_simulated for run in runs):
        return min(runs, key=_rank)
    if failed := next((run for run in runs if not run.valid), None):
        return failed

    def mean(row: StudyRow) -> StudyRow:
        values = [run.values[row.tier] for run in runs if row.tier in run.values]
        # Rounding must not turn a tie into a win.
        return row if len(set(values)) == 1 else row.model_copy(update={"measurement": fmean(values)})

    return replace(runs[0], tiers=tuple(map(mean, runs[0].tiers)), details=tuple(map(mean, runs[0].details)))


def without_repetitions(results: Sequence[Result]) -> tuple[list[Result], list[str]]:
    """Keep only the first seed of a scenario if all seeds gave the same runs, which are then one sample.

    Also return the names of those scenarios.
    """
    seeds: dict[str, dict[str, list[Result]]] = {}
    for result in results:
        instance = result.first_row.instance
        seeds.setdefault(instance.rpartition(" seed=")[0], {}).setdefault(instance, []).append(result)
    names, repetitions = [], set()
    for name, by_instance in seeds.items():
        first, *others = by_instance.values()
        if (
            others
            and any(run.is_simulated for run in first)
            and all(_repeats(each, first) for each in others)
        ):
            names.append(name)
            repetitions.update(list(by_instance)[1:])
    return [result for result in results if result.first_row.instance not in repetitions], names


def _repeats(runs: Sequence[Result], others: Sequence[Result]) -> bool:
    def outcomes(results: Sequence[Result]) -> list[tuple[str, str, dict[str, float]]]:
        return [(each.first_row.scheduler, each.first_row.variant, each.values) for each in results]

    return outcomes(runs) == outcomes(others)[: len(runs)]  # the last instance of a running study has fewer


def _rank(result: Result) -> tuple[bool, tuple[float, ...], bool]:
    """Return a sort key that is smallest for the best run: valid, then better in its tiers, then proven."""
    return not result.valid, result.vector, not result.proven


@dataclass(frozen=True)
class CaseResults:
    """One scheduler's run on one instance and variant, paired with the best run there.

    Attributes
    ----------
    variant, family, instance : str
    best : Result
        The best run of any scheduler and seed, preferring a proven one.
    scored : Result
        The run that is scored: greedy's, or an external scheduler's. It may have failed.
    """

    variant: str
    family: str
    instance: str
    best: Result
    scored: Result

    @property
    def scheduler(self) -> str:
        """The name of the scheduler that is scored."""
        return self.scored.first_row.scheduler


def paired_with_best(results: Iterable[Result]) -> list[CaseResults]:
    """Pair each scheduler's run with the best run, wherever the optimal scheduler has run too."""
    answers = []
    for (variant, instance), runs in best_runs(results).items():
        if "optimal" not in runs:
            continue
        for scheduler, scored in runs.items():
            if scheduler != "optimal":
                # Rows of different versions may have different tiers.
                best = min((run for run in runs.values() if outcome(run, scored) is not None), key=_rank)
                answers.append(CaseResults(variant, scored.family, instance, best, scored))
    return answers
