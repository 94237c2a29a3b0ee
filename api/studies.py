"""API for studies, which solve many instances with both schedulers."""

from __future__ import annotations

import sys
from collections import Counter
from contextlib import nullcontext
from dataclasses import replace
from typing import TYPE_CHECKING, Any, Unpack

from ..models.errors import KubestowError
from .arguments import require_list
from .clusters import Cluster, cluster_from, weighted
from .notes import with_notes_and_conditions
from .results import Studied, StudiedFolder
from .search import Search, search_options, with_search_keywords

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Sequence
    from pathlib import Path

    from ..models.results.study import StudiedInstance
    from ..models.results.study_run import StudySession
    from ..solver.options import SolveOptions
    from ..studies.external import ExternalScheduler, SchedulerFunction
    from .clusters import Instance


class Study:
    """A list of instances and how to solve them.

    Parameters
    ----------
    instances : iterable of Cluster, Snapshot, str or Path
    scheduler : str, sequence of str or callable, optional
        A third scheduler to score: a command, or a function from a Snapshot to the node of each pod.
    scheduler_timeout : float
        Its seconds for each instance.
    weight_by, **search
        As in `solve`; `workers` instances are solved at a time, and `time_limit` is for each.
    """

    @with_search_keywords
    def __init__(
        self,
        instances: Iterable[Instance],
        *,
        weight_by: str | None = None,
        scheduler: str | Sequence[str] | SchedulerFunction | None = None,
        scheduler_timeout: float = 60.0,
        **search: Unpack[Search],
    ) -> None:
        from ..studies.external import ExternalScheduler

        require_list("instances", instances)
        self.weight_by = weight_by
        self.instances = tuple(instances)
        self.options = search_options(search, one_round=True)
        self.scheduler = None if scheduler is None else ExternalScheduler.of(scheduler, scheduler_timeout)

    def __repr__(self) -> str:
        """Summarise the instance count and the options."""
        from ..reports.terminal.text import count

        options = self.options
        return (
            f"Study of {count(len(self.instances), 'instance')}: {options.time_limit:g} s each, "
            f"{count(options.workers, 'worker')}, seed {options.seed}, prefer {options.prefer}"
        )

    def run(self, watch: Callable[[StudiedInstance], None] = lambda row: None) -> Studied:
        """Solve all instances; one that cannot be loaded or solved gets an error row.

        Parameters
        ----------
        watch : callable
            Called with each finished instance.
        """
        from ..models.results.study import StudiedInstance

        rows: list[Cluster | StudiedInstance] = []
        for instance in self.instances:
            try:
                rows.append(weighted(cluster_from(instance), self.weight_by))
            except KubestowError as error:
                rows.append(StudiedInstance.failed(str(instance), str(error)))
        return run_study(rows, self.options, watch, scheduler=self.scheduler)

    @staticmethod
    def load(folder: str | Path) -> StudiedFolder:
        """Load the runs that `kubestow study STUDY.yaml --into DIR` has finished so far.

        Raises
        ------
        InputError
            If the path is not a study folder.
        """
        from ..studies.folder import StudyFolder

        return StudiedFolder(StudyFolder(folder))


def run_study(
    rows: list[Cluster | StudiedInstance],
    options: SolveOptions,
    watch: Callable[[StudiedInstance], None],
    interrupted: Callable[[], bool] = lambda: False,
    scheduler: ExternalScheduler | None = None,
) -> Studied:
    """Solve the loaded clusters; rows of instances that failed to load are kept in place."""
    from ..studies.batch import study

    rows = _named_by_knobs(rows)
    clusters = [row for row in rows if isinstance(row, Cluster)]
    notes = [f"{row.name}: {note.removeprefix(f'{row.name}: ')}" for row in clusters for note in row.notes]
    document = study(
        [row.snapshot if isinstance(row, Cluster) else row for row in rows],
        options,
        watch,
        interrupted,
        scheduler,
    )
    knobs = {row.name: dict(row.knobs) for row in clusters if row.knobs}
    labelled = tuple(row.model_copy(update={"knobs": knobs.get(row.instance)}) for row in document.instances)
    conditions = (item for row in labelled for item in row.conditions or ())
    return Studied(
        with_notes_and_conditions(document.model_copy(update={"instances": labelled}), notes, conditions)
    )


def _named_by_knobs(rows: list[Cluster | StudiedInstance]) -> list[Cluster | StudiedInstance]:
    """Keep only the knobs that vary, and add them to the names that several clusters share."""
    clusters = [row for row in rows if isinstance(row, Cluster)]
    names = Counter(row.name for row in clusters)
    settings = Counter(setting for row in clusters for setting in row.knobs.items())

    def named(row: Cluster) -> Cluster:
        knobs = {knob: value for knob, value in row.knobs.items() if settings[knob, value] < len(clusters)}
        suffix = "".join(f" {knob}={value}" for knob, value in knobs.items() if names[row.name] > 1)
        return Cluster(replace(row.snapshot, name=row.name + suffix), knobs)

    return [named(row) if isinstance(row, Cluster) and row.knobs else row for row in rows]


def is_study_file(path: str) -> bool:
    """Whether a file that failed to load as a cluster is meant for `run_into`."""
    from ..studies.reading import is_study

    return is_study(path)


def run_into(
    file: str,
    folder: str,
    options: SolveOptions,
    interrupted: Callable[[], bool],
    *,
    quiet: bool,
    **storage_options: Any,
) -> StudySession:
    """Run a study file into a folder; `storage_options` are passed to `studies.session.run_study`."""
    from ..reports.studies.progress import StudyProgress
    from ..studies import pace, session

    with nullcontext(pace.RunCounter()) if quiet else StudyProgress(sys.stderr) as listener:
        done = session.run_study(file, folder, options, listener, interrupted, **storage_options)
    return done.model_copy(update={"folder": folder})  # as the user wrote it
