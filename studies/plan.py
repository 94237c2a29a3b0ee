"""Expand a study file into its runs, in a fixed order.

A *run* solves one instance with one scheduler, variant and seed. A *variant* is a named set of scheduling
settings (docs/studies.md).

A run's id is a hash of its input and settings, so an edited study keeps the results of its unchanged runs.
"""

from __future__ import annotations

import hashlib
import math
import re
from dataclasses import dataclass, field, replace
from typing import TYPE_CHECKING, Any, Final

import orjson

from ..instances.parsing.documents import single_document
from ..instances.parsing.files import read_file
from ..instances.what_if.file import parse_profile, read_changes
from ..models.errors import InputError, KubestowError
from ..models.extensions import ACTIVE
from ..models.inputs.changes import ChangeSet, UseProfile
from .controls import problem_of
from .external import ExternalScheduler
from .origins import Instance, digest_of, existing_path
from .outputs import KnownOutputs, without_outputs
from .scenario_runs import ScenarioOrigin, check_schedulers
from .served_names import served_names
from .sources import instances_of
from .user_code import LISTED, UserCode, digest_of_code, digest_of_object

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Mapping, Sequence
    from pathlib import Path

    from ..models.inputs.study_file import OwnScheduler, StudyFile, Variant
    from ..solver.options import SolveOptions

_ID_LENGTH: Final = 24
"""Hexadecimal digits of an id. 96 bits make collisions among a billion runs negligible."""

_OPTIMAL: Final = "optimal"


@dataclass(frozen=True)
class Supplied:
    """The parts of a study that a Python program passes as objects, which a file cannot hold.

    Attributes
    ----------
    functions : mapping
        Generators, extensions and schedulers, by the reference that stands for each in the study.
    instances : mapping
        Loaded instances, by the position of the source that stands for each.
    schedulers : mapping
        Schedulers that are ready to run, by name.
    options : SolveOptions or None
        Its `limits` and `tiers` apply to all runs.
    """

    functions: Mapping[str, Callable[..., Any]] = field(default_factory=dict)
    instances: Mapping[int, Instance] = field(default_factory=dict)
    schedulers: Mapping[str, ExternalScheduler] = field(default_factory=dict)
    options: SolveOptions | None = None


@dataclass(frozen=True)
class LoadedVariant:
    """A variant, with the contents of its files as they were when the study was planned.

    Attributes
    ----------
    variant : Variant
    changes : tuple of ChangeSet
        The variant's scheduler configuration and change files, as changes to apply to each instance.
    digests : tuple of str
        SHA-256 of these files, the configuration first.
    """

    variant: Variant
    changes: tuple[ChangeSet, ...]
    digests: tuple[str, ...]


@dataclass(frozen=True)
class External:
    """A user's scheduler: its settings in the study file, how to run it, and the hash of its code."""

    settings: OwnScheduler
    scheduler: ExternalScheduler
    digest: str


@dataclass(frozen=True)
class Run:
    """One instance with one scheduler, variant and seed.

    Attributes
    ----------
    id : str
        A hash of the run's input and settings.
    loaded_variant : LoadedVariant
        The variant under which the instance is solved.
    seed : int or None
        None for greedy.
    time_limit : float
        Seconds.
    external : External or None
        Set if the scheduler is a user's, and not a built-in one.
    warm_start : bool
        Whether the search starts from the best plan of the users' schedulers.
    options : SolveOptions or None
        As in `Supplied`.
    served_names : tuple of str
        The profiles of the study's binaries, whose pods every scheduler gets.
    """

    id: str
    instance: Instance
    scheduler: str
    loaded_variant: LoadedVariant
    seed: int | None
    time_limit: float
    threads: int
    work_limit: float | None = None
    external: External | None = None
    warm_start: bool = False
    options: SolveOptions | None = None
    served_names: tuple[str, ...] = ()

    @property
    def methods(self) -> Sequence[str] | None:
        """The methods to which its search is restricted."""
        return self.loaded_variant.variant.methods or (self.options.methods if self.options else None)

    @property
    def case(self) -> tuple[str, str]:
        """The names of its instance and variant."""
        return self.instance.name, self.loaded_variant.variant.name

    def __str__(self) -> str:
        """Describe the run briefly."""
        seed = "" if self.seed is None else f", seed {self.seed}"
        return f"{self.instance.name} ({self.scheduler}, {self.loaded_variant.variant.name}{seed})"


def plan_of(
    study: StudyFile, file: str, supplied: Supplied | None = None, into: str | Path | None = None
) -> list[Run]:
    """Return all runs of a study whose extensions are registered; the same inputs give the same list.

    `into` is its folder, which records the files that its schedulers write.

    Raises
    ------
    InputError
        If a named file is missing, or a variant's files are unreadable. An unreadable instance fails only its
        own runs.
    """
    variants = [
        _load_variant(variant, file, f"variants[{number}]") for number, variant in enumerate(study.variants)
    ]
    supplied = supplied or Supplied()
    code, outputs = UserCode(file, supplied.functions), KnownOutputs.read(into)
    schedulers: list[str | External] = []
    for number, each in enumerate(study.schedulers):
        try:
            schedulers.append(each if isinstance(each, str) else _external(each, code, supplied, outputs))
        except KubestowError as error:
            raise InputError(file, "", f"schedulers[{number}]", str(error)) from None
    context = _context(study, code, supplied.options)
    if names := served_names(each.scheduler for each in schedulers if isinstance(each, External)):
        context["servedNames"] = names
    starts = [each.digest + _described(each.settings) for each in schedulers if isinstance(each, External)]
    search_context = context | ({"starts": starts} if starts and study.warm_start else {})

    def context_of(instance: Instance, scheduler: str | External) -> dict[str, Any]:
        is_search = scheduler == _OPTIMAL and not isinstance(instance.origin, ScenarioOrigin)
        return search_context if is_search else context

    runs = [
        _run(study, instance, scheduler, variant, seed, context_of(instance, scheduler))
        for instance in instances_of(study, code, supplied.instances)
        for variant in variants
        for scheduler in schedulers
        for seed in (study.seeds if scheduler == _OPTIMAL else (None,))
    ]
    families = {run.instance.name: run.instance.family for run in runs}
    if study.control and (problem := problem_of(families, study.control)):
        raise InputError(file, "", "control", problem)
    check_schedulers((run.instance for run in runs), schedulers)
    return [replace(run, options=supplied.options) for run in runs] if supplied.options else runs


def _context(study: StudyFile, code: UserCode, options: SolveOptions | None) -> dict[str, Any]:
    """Return what identifies the extensions and a program's options; empty if there are none."""
    context: dict[str, Any] = {}
    if study.extensions:
        context["extensions"] = [[reference, code.digest(reference)] for reference in study.extensions]
    if enclosing := [each.install for each in ACTIVE if each not in LISTED]:
        context["registered"] = digest_of_code(enclosing)
    # A tier's `install` covers its traits.
    if traits := [
        each.traits for each in ACTIVE if each.traits and each.kind != "tier" and each not in LISTED
    ]:
        context["traits"] = digest_of_code(traits)
    if options and (options.limits.has_user_limits or options.tiers):
        # Stored ids omit full rights, and have the disruption in the variant.
        text = repr((options.limits, options.tiers))
        context["options"] = re.sub(r", (rights='full'|disruption='\w+')", "", text)
    if options and options.methods:
        context["methods"] = options.methods
    return context


def _external(settings: OwnScheduler, code: UserCode, supplied: Supplied, outputs: KnownOutputs) -> External:
    if ready := supplied.schedulers.get(settings.name):
        scheduler, digest = outputs.code_of(ready.with_code())
        return External(settings, scheduler, digest + digest_of_object(ready))
    references = [settings.python] if settings.python in code.supplied else settings.extensions
    digests = "".join(reference + code.digest(reference) for reference in references)
    scheduler = ExternalScheduler.of_entry(settings, code, math.inf).with_code()  # each run sets a timeout
    scheduler, digest = outputs.code_of(without_outputs(scheduler, settings.outputs))
    return External(settings, scheduler, digest + digests)


def _identifying(settings: OwnScheduler, *excluded: str) -> dict[str, Any]:
    """Return a scheduler's settings. Later fields count only if they are set, so that ids stay valid."""
    later = {"binary", "folder", "repeats", "program", "quiet_period", "scheduler_name", "configuration"}
    unset = later - settings.model_fields_set
    return settings.model_dump(exclude={*unset, *excluded, "outputs"})


def _described(settings: OwnScheduler) -> str:
    fields = ", ".join(f"{name}={value!r}" for name, value in _identifying(settings).items())
    return f"OwnScheduler({fields})"


def require_programs(runs: Iterable[Run], options: SolveOptions) -> None:
    """Raise KubestowError if the runs need a program that this machine lacks, and they would run here."""
    if options.dask is None:
        for scheduler in {run.external.scheduler for run in runs if run.external}:
            scheduler.require_programs()


def _load_variant(variant: Variant, file: str, location: str) -> LoadedVariant:
    files, changes = [], []
    if variant.configuration is not None:
        if isinstance(variant.configuration, str):
            path = existing_path(file, f"{location}.configuration", variant.configuration)
            files.append(read_file(path, "one KubeSchedulerConfiguration"))
        else:
            path = f"{location}.configuration"
            document = {"kind": "KubeSchedulerConfiguration", **variant.configuration}
            files.append((path, orjson.dumps(document, default=str, option=orjson.OPT_NON_STR_KEYS)))
        changes.append(ChangeSet(name=path, changes=(UseProfile(parse_profile(*files[-1])),)))
    for number, relative_path in enumerate(variant.changes):
        path = existing_path(file, f"{location}.changes[{number}]", relative_path)
        files.append(read_file(path, "one file of changes"))
        changes.append(read_changes(path, single_document(*files[-1], "changes")))
    return LoadedVariant(variant, tuple(changes), tuple(digest_of([each]) for each in files))


def _run(
    study: StudyFile,
    instance: Instance,
    scheduler: str | External,
    loaded_variant: LoadedVariant,
    seed: int | None,
    context: Mapping[str, Any],
) -> Run:
    """Build one run, with its id, which also covers `context`. A built-in `scheduler` is given by name."""
    name = scheduler if isinstance(scheduler, str) else scheduler.settings.name
    external = None if isinstance(scheduler, str) else scheduler
    variant = loaded_variant.variant
    time_limit = variant.time_limit or study.time_limit
    definition: dict[str, Any] = {
        "instance": instance.definition(),
        "family": instance.family,
        "scheduler": name,
        "variant": variant.model_dump(
            mode="json",
            exclude={
                "time_limit",
                "weight_by",
                "methods",
                "disruption",
                *([] if variant.rights else ["rights"]),
            },
        ),
        "files": loaded_variant.digests,
        "seed": seed,
        "timeLimit": time_limit,
        "threads": study.threads,
        **context,
    }
    # An unset release is detected from the input, so its id must differ from that of the default release.
    if "kube_version" not in variant.model_fields_set:
        definition["variant"]["kube_version"] = None
    if variant.weight_by != "pods":  # The default is omitted, so that stored run ids stay valid.
        definition["weightBy"] = variant.weight_by
    if variant.disruption != "any":
        definition["disruption"] = "greedy"
    if variant.methods is not None:
        definition["methods"] = variant.methods
    if external is not None:
        definition["external"] = [_identifying(external.settings, "extensions"), external.digest]
    if study.work_limit is not None:
        definition["workLimit"] = study.work_limit
    text = orjson.dumps(definition, option=orjson.OPT_SORT_KEYS)
    run_id = hashlib.sha256(text).hexdigest()[:_ID_LENGTH]
    limits = time_limit, study.threads, study.work_limit
    return Run(
        run_id,
        instance,
        name,
        loaded_variant,
        seed,
        *limits,
        external,
        "starts" in context,
        served_names=context.get("servedNames", ()),
    )
