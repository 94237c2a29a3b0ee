"""API for studies, which solve many instances with both schedulers."""

from __future__ import annotations

import sys
from collections import Counter
from collections.abc import Mapping
from contextlib import AbstractContextManager, nullcontext
from dataclasses import replace
from typing import TYPE_CHECKING, Any, Unpack

from ..models.errors import KubestowError
from ..models.notes import Note
from .arguments import require_list
from .clusters import Cluster, cluster_from, weighted
from .notes import with_notes_and_conditions
from .operations import operation
from .search import TYPES, Search, search_options, with_search_keywords
from .study_results import Studied, StudiedFolder

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Sequence
    from pathlib import Path

    from ..models.inputs.study_file import StudyFile
    from ..models.results.study import StudiedInstance
    from ..models.results.study_run import StudySession
    from ..solver.options import SolveOptions
    from ..studies.external import ExternalScheduler, SchedulerFunction
    from .clusters import Instance


class Study:
    """A study file as Python objects (docs/studies.md). A function may replace any `MODULE:FUNCTION`.

    Parameters
    ----------
    instances : iterable of Cluster, Snapshot, str, Path or mapping
        A mapping is a source, such as `{"generate": racks, "seeds": 10, "with": {"nodes": [8, 16]}}`.
    schedulers : sequence or mapping, optional
        The entries of a study file; or commands and functions by name, which join optimal and greedy.
    scheduler : str, sequence of str or callable, optional
        One more scheduler, named `given`: a command, or a function from a Snapshot to its placements.
    scheduler_timeout : float
        The seconds that each of your schedulers has for an instance.
    extensions : sequence of callable or str
        Functions that return registrations such as `ks.tier(...)`. Those of a `with` block apply too.
    variants, seeds
        As in a study file. `weight_by`, `prefer` and `seed` are their defaults.
    warm_start : bool
        Whether the search starts from the best plan of your schedulers.
    control : mapping, optional
        A swept argument and its value in the control, such as `{"rule": "none"}`.
    weight_by, **search
        As in `solve`; `workers` instances are solved at a time, and `time_limit` is for each.
    """

    @with_search_keywords
    def __init__(
        self,
        instances: Iterable[Instance | Mapping[str, Any]],
        *,
        weight_by: str | None = None,
        scheduler: str | Sequence[str] | SchedulerFunction | None = None,
        scheduler_timeout: float = 60.0,
        schedulers: Sequence[str | Mapping[str, Any]] | Mapping[str, Any] = ("optimal", "greedy"),
        extensions: Sequence[Callable[[], object] | str] = (),
        variants: Sequence[Mapping[str, Any]] = (),
        seeds: int | Sequence[int] | None = None,
        warm_start: bool = True,
        control: Mapping[str, Any] | None = None,
        **search: Unpack[Search],
    ) -> None:
        from ..studies.batch import PROGRAM, settings_of
        from ..studies.external import ExternalScheduler
        from ..studies.reading import validate_study

        require_list("instances", instances)
        require_list("variants", variants)
        self.weight_by = weight_by
        self.instances = tuple(instances)
        self.options = search_options(search, one_round=True)
        self.scheduler = None if scheduler is None else ExternalScheduler.of(scheduler, scheduler_timeout)
        self._functions: dict[str, Callable[..., Any]] = {}
        settings = settings_of(self.options)
        defaults = settings["variants"][0] | ({"weightBy": weight_by} if weight_by else {})
        fields = {
            # "-" holds the place of an instance that `run` loads.
            "instances": [each if isinstance(each, Mapping) else "-" for each in self.instances] or ["-"],
            "schedulers": _scheduler_entries(schedulers, scheduler_timeout, has_given=bool(self.scheduler)),
            "extensions": extensions,
            "variants": [_with_defaults(each, defaults) for each in variants or [{}]],
            "seeds": settings["seeds"] if seeds is None else seeds,
            "warmStart": warm_start,
            "control": control or {},
        }
        self._definition = validate_study(PROGRAM, settings | self._as_in_file(fields))

    def _as_in_file(self, value: Any) -> Any:
        """Convert a value to plain data, with a reference in place of each function."""
        if isinstance(value, Mapping):
            return {key: self._as_in_file(item) for key, item in value.items()}
        if isinstance(value, list | tuple | range):
            return [self._as_in_file(item) for item in value]
        if isinstance(value, AbstractContextManager):
            raise KubestowError("extensions: pass a function that returns it, such as lambda: ks.tier(...)")
        if callable(value):
            reference = f"<{len(self._functions)}>:{getattr(value, '__name__', 'function')}"
            self._functions[reference] = value
            return reference
        if hasattr(value, "tolist"):  # a NumPy number or array
            return value.tolist()
        return str(value) if hasattr(value, "__fspath__") else value

    def __repr__(self) -> str:
        """Summarise the instance count and the options."""
        from ..reports.terminal.text import count

        options = self.options
        noun = "source" if any(isinstance(each, Mapping) for each in self.instances) else "instance"
        return (
            f"Study of {count(len(self.instances), noun)}: {options.time_limit:g} s each, "
            f"{count(options.workers, 'worker')}, seed {options.seed}, prefer {options.prefer}"
        )

    @operation
    def run(
        self, watch: Callable[[StudiedInstance], None] = lambda row: None, *, into: str | Path | None = None
    ) -> Studied:
        """Solve all instances; one that cannot be loaded or solved gets an error row.

        Parameters
        ----------
        watch : callable
            Called with each finished instance.
        into : str or Path, optional
            A study folder, in which each run is saved as CSV, and from which unchanged runs are reused.
        """
        from ..models.results.study import StudiedInstance

        loaded: dict[int, Cluster | StudiedInstance] = {}
        for number, instance in enumerate(self.instances):
            try:
                if not isinstance(instance, Mapping):
                    loaded[number] = weighted(cluster_from(instance), self.weight_by)
            except KubestowError as error:
                loaded[number] = StudiedInstance.failed(str(instance), str(error))
        return self._run(loaded, watch, into=into)

    def _run(
        self,
        loaded: Mapping[int, Cluster | StudiedInstance],
        watch: Callable[[StudiedInstance], None],
        interrupted: Callable[[], bool] = lambda: False,
        into: str | Path | None = None,
    ) -> Studied:
        """Run the study, given the cluster or error row at each position that has no source."""
        from ..studies import batch
        from ..studies.origins import Loaded
        from ..studies.plan import Supplied
        from ..studies.user_code import UserCode, digest_of_object

        rows = dict(zip(loaded, _named_by_knobs(list(loaded.values())), strict=True))
        origins = {
            number: Loaded(row.snapshot, row.name, row.knobs, digest_of_object(row.snapshot) if into else "")
            if isinstance(row, Cluster)
            else Loaded(row.error or "", row.instance)
            for number, row in rows.items()
        }
        given = {self.scheduler.name: self.scheduler} if self.scheduler else {}
        sources = self._definition.instances[: len(self.instances)]
        definition: StudyFile = batch.with_supplied(self._definition, sources, list(given.values()))
        supplied = Supplied(self._functions, batch.loaded_instances(origins), given, self.options)
        with UserCode(batch.PROGRAM, self._functions).extended(definition.extensions):
            table, contents, cases = batch.tabulate(
                definition, supplied, self.options, watch, interrupted, into
            )
            clusters = [row for row in rows.values() if isinstance(row, Cluster)]
            notes = [Note.of(note).with_source(c.name) for c in clusters for note in c.notes]
            conditions = (item for row in table.instances for item in row.conditions or ())
            return Studied(with_notes_and_conditions(table, notes, conditions), contents, cases)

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


def _with_defaults(entry: object, defaults: Mapping[str, Any]) -> object:
    return {**defaults, **entry} if isinstance(entry, Mapping) else entry


def _scheduler_entries(schedulers: Any, timeout: float, *, has_given: bool) -> list[object]:
    """Return the `schedulers` of a study file, given those or a mapping from names to programs."""
    from ..models.results.study import GIVEN
    from ..studies.external import PYTHON_PREFIX

    def entry(name: str, program: object) -> dict[str, object]:
        if isinstance(program, str) and program.startswith(PYTHON_PREFIX):
            return {"name": name, "python": program.removeprefix(PYTHON_PREFIX)}
        return {"name": name, "python" if callable(program) else "command": program}

    if isinstance(schedulers, Mapping):
        schedulers = ["optimal", "greedy", *(entry(*item) for item in schedulers.items())]
    require_list("schedulers", schedulers)
    entries = [entry(getattr(each, "__name__", ""), each) if callable(each) else each for each in schedulers]
    if has_given and any(isinstance(each, Mapping) and each.get("name") == GIVEN for each in entries):
        raise KubestowError(f"schedulers: {GIVEN} is the name of `scheduler`; choose another")
    return [_with_defaults(each, {"timeout": timeout}) for each in entries]


def run_study(
    rows: list[Cluster | StudiedInstance],
    options: SolveOptions,
    watch: Callable[[StudiedInstance], None],
    interrupted: Callable[[], bool] = lambda: False,
    scheduler: ExternalScheduler | None = None,
) -> Studied:
    """Solve the loaded clusters; rows of instances that failed to load are kept in place."""
    study = Study(["-"] * len(rows), **{name: getattr(options, name) for name in TYPES})
    study.scheduler = scheduler
    return study._run(dict(enumerate(rows)), watch, interrupted)  # noqa: SLF001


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
