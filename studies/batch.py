"""Run a study, and tabulate its runs with one row for each instance and variant.

This is the table of `kubestow study INSTANCE...` and `ks.Study`. The runs are the same as
those of a study file (`plan`, `execute`).
"""

from __future__ import annotations

from collections import Counter
from contextlib import nullcontext
from dataclasses import replace
from itertools import groupby
from typing import TYPE_CHECKING, Any, NamedTuple, get_args

from ..models.inputs.study_file import OwnScheduler, Scheduler, Source, StudyFile
from ..models.results.study import ERROR, GIVEN, SKIPPED, StudiedInstance, StudiedTier, Study
from ..models.results.study_row import conditions_in
from ..solver.api import load_solver
from .axes import axes_of, typed, with_arguments
from .caveats import caveats_of
from .execute import execute
from .folder import StudyContents, with_disruption, writing
from .origins import Instance, Loaded
from .pace import RunCounter
from .plan import Supplied, plan_of, require_programs
from .results import Result, best_runs, results_of
from .rows import Solved, versions
from .solving import solve_run
from .statistics.matchups import matchups

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping, Sequence
    from pathlib import Path

    from ..solver.options import SolveOptions
    from .external import ExternalScheduler
    from .plan import Run

PROGRAM = "ks.Study"
"""Stands for the file of a study that a program defines. Its paths are relative to the current folder."""


class Tabulated(NamedTuple):
    """The table of a study, the runs behind it, and the instance and variant of each row."""

    table: Study
    contents: StudyContents
    cases: tuple[tuple[str, str], ...] = ()


def settings_of(options: SolveOptions) -> dict[str, Any]:
    """Return the fields of a study file that search options stand for."""
    return {
        "time_limit": options.time_limit,
        "work_limit": options.work_limit,
        "seeds": [int(options.seed)],
        "variants": [{"name": "default", "prefer": options.prefer}],
    }


def with_supplied(
    definition: StudyFile, sources: Sequence[Source], schedulers: Sequence[ExternalScheduler]
) -> StudyFile:
    """Return a study with other sources, possibly none, and with entries for schedulers that are ready."""
    entries = [OwnScheduler(name=each.name, python=each.name, timeout=each.timeout) for each in schedulers]
    update = {"instances": tuple(sources), "schedulers": (*definition.schedulers, *entries)}
    return definition.model_copy(update=update)


def loaded_instances(origins: Mapping[int, Loaded]) -> dict[int, Instance]:
    """Name loaded instances uniquely, with their generator's arguments, from which reports read the axes."""
    uses: Counter[str] = Counter()
    instances = {}
    for number, origin in origins.items():
        stem = origin.label.partition(" ")[0] if origin.arguments else origin.label
        stem = stem.encode(errors="replace").decode()
        name = with_arguments(stem, origin.arguments)
        uses[name] += 1
        if uses[name] > 1:
            name = with_arguments(f"{stem} #{uses[name]}", origin.arguments)
        family = stem.rpartition("-")[0] if origin.arguments else ""  # `packing` of `packing-0`
        instances[number] = Instance(name, family or "instances", origin, origin.digest)
    return instances


def tabulate(
    definition: StudyFile,
    supplied: Supplied,
    options: SolveOptions,
    watch: Callable[[StudiedInstance], None],
    stopped: Callable[[], bool] = lambda: False,
    into: str | Path | None = None,
) -> Tabulated:
    """Execute a study whose extensions are registered. A failed run does not affect the others.

    Parameters
    ----------
    options : SolveOptions
        `workers` instances are solved at a time. Without a folder, spare workers become threads.
    watch : callable
        Called with each row of the table when its runs are done.
    stopped : callable
        Whether to stop starting runs.
    into : str or Path, optional
        A study folder to fill or resume.
    """
    definition = with_disruption(definition, into, options.limits.disruption)
    runs = plan_of(definition, PROGRAM, supplied, into)
    require_programs(runs, options)
    if into is None and runs:
        threads = max(1, options.workers // len({run.case for run in runs}))
        runs = [replace(run, threads=threads) for run in runs]
    load_solver()
    with nullcontext() if into is None else writing(into, definition, runs, "csv", versions()) as folder:
        stored = {run: Solved(tuple(rows)) for run, rows in folder.rows().items()} if folder else {}
        table = _Table(runs, stored, watch, names_variant=len(definition.variants) > 1)
        session = execute(folder, runs, options, table, solve_run, stopped)
    rows = {run.id: table.solved[run.id].rows for run in runs if run.id in table.solved}
    results = results_of(row for run_rows in rows.values() for row in run_rows)
    own = {each.name for each in definition.schedulers if not isinstance(each, str)}
    document = Study(
        instances=table.rows(),
        interrupted=session.interrupted or stopped(),
        matchups=tuple(
            item
            for item in matchups(results)
            if item.first in own and item.second == "greedy" and item.family is None
        ),
        caveats=caveats_of(row for run_rows in rows.values() for row in run_rows),
        notes=tuple(
            f"{table.label(run)}: {note}"
            for run in runs
            if run.id in rows
            for note in (rows[run.id][0].notes or "").splitlines()
        ),
    )
    weights = {variant.name: variant.weight_by for variant in definition.variants}
    planned = [run.id for run in runs]
    contents = StudyContents(
        definition.name or "study", planned, versions(), weights, rows, definition.control
    )
    return Tabulated(document, contents, table.cases())


class _Table(RunCounter):
    """Collects finished runs, and reports each case when all its runs are done."""

    def __init__(
        self,
        runs: Sequence[Run],
        stored: dict[str, Solved],
        watch: Callable[[StudiedInstance], None],
        *,
        names_variant: bool,
    ) -> None:
        super().__init__()
        self.solved = stored
        self._cases = {case: list(group) for case, group in groupby(runs, lambda run: run.case)}
        self._axes = axes_of({run.instance.name: run.instance.family for run in runs})
        self._watch = watch
        self._names_variant = names_variant

    def finished(self, run: Run, solved: Solved) -> None:
        """Receive a finished run."""
        super().finished(run, solved)
        self.solved[run.id] = solved
        if self._is_done(self._cases[run.case]):
            self._watch(self._row(self._cases[run.case]))

    def rows(self) -> tuple[StudiedInstance, ...]:
        """Return the row of each case that is done."""
        return tuple(self._row(runs) for runs in self._cases.values() if self._is_done(runs))

    def cases(self) -> tuple[tuple[str, str], ...]:
        """Return the instance and variant of each of the `rows`, as their runs name them."""
        done = (runs[0] for runs in self._cases.values() if self._is_done(runs))
        return tuple((run.instance.name, run.loaded_variant.variant.name) for run in done)

    def label(self, run: Run) -> str:
        """Return the name of a run's case in the table."""
        origin = run.instance.origin
        name = origin.label if isinstance(origin, Loaded) else run.instance.name
        return f"{name}, {run.loaded_variant.variant.name}" if self._names_variant else name

    def _is_done(self, runs: Sequence[Run]) -> bool:
        return all(run.id in self.solved for run in runs)

    def _row(self, runs: Sequence[Run]) -> StudiedInstance:
        solved = [self.solved[run.id] for run in runs]
        results = results_of(row for each in solved for row in each.rows)
        by_scheduler = next(iter(best_runs(results).values()), {})  # empty if every run was skipped
        instance = runs[0].instance
        axes = typed(self._axes[instance.name])
        conditions = [item for each in solved for item in each.conditions or conditions_in(each.rows[:1])]
        fields = {
            "knobs": dict(instance.origin.arguments if isinstance(instance.origin, Loaded) else axes) or None,
            "conditions": tuple(dict.fromkeys(conditions)) or None,
            "interrupted": any(each.interrupted for each in solved),
        }
        return _summary(self.label(runs[0]), by_scheduler).model_copy(update=fields)


def _summary(label: str, runs: Mapping[str, Result]) -> StudiedInstance:
    """Summarise each scheduler's best run on a case. It has tiers if optimal and greedy solved a round."""
    if not runs:
        return StudiedInstance.failed(label, "").model_copy(update={"status": SKIPPED, "error": None})
    error = "; ".join(dict.fromkeys(run.first_row.error or "" for run in runs.values() if run.failed))
    optimal, greedy = runs.get("optimal"), runs.get("greedy")
    main = (optimal or next(iter(runs.values()))).first_row
    row = StudiedInstance.failed(label, error).model_copy(
        update={
            "status": ERROR if error else main.status,
            "error": error or None,
            **main.model_dump(include={"nodes", "pending", "running", "admissible", "seconds"}),
        }
    )
    if not (optimal and greedy and optimal.valid and greedy.valid) or optimal.is_simulated:
        return row
    own = {name: run for name, run in runs.items() if name not in get_args(Scheduler) and not run.failed}
    tiers = []
    for tier in optimal.tiers:
        values = {name: int(run.values.get(tier.tier or "", 0)) for name, run in own.items()}
        tiers.append(
            StudiedTier(
                name=tier.tier or "",
                sense=tier.sense or "max",
                optimal=tier.value or 0,
                bound=tier.bound,
                gap=None if tier.bound is None else abs(tier.bound - (tier.value or 0)),
                proven=bool(tier.proven),
                greedy=int(greedy.values.get(tier.tier or "", 0)),
                given=values.pop(GIVEN, None),
                named=values or None,
            )
        )
    admissible = {name: run.first_row.admissible for name, run in own.items()}
    return row.model_copy(
        update={
            "greedy_seconds": greedy.first_row.seconds,
            "first_difference": next((tier.name for tier in tiers if tier.optimal != tier.greedy), None),
            "tiers": tuple(tiers),
            "given_admissible": admissible.pop(GIVEN, None),
            "named_admissible": admissible or None,
            "single_node": main.single_node or 0,
            "single_zone": main.single_zone or 0,
            "greedy_single_node": greedy.first_row.single_node or 0,
            "greedy_single_zone": greedy.first_row.single_zone or 0,
        }
    )
