"""Expand a study file into its runs, in a fixed order.

A *run* solves one instance with one scheduler, variant and seed. A *variant* is a named set of scheduling
settings (docs/studies.md).

A run's id is a hash of its input and settings, so an edited study keeps the results of its unchanged runs.
"""

from __future__ import annotations

import hashlib
import math
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any, Final

import orjson

from ..instances.parsing.documents import single_document
from ..instances.parsing.files import read_file
from ..instances.what_if.file import parse_profile, read_changes
from ..models.inputs.changes import ChangeSet, UseProfile
from .external import PYTHON_PREFIX, ExternalScheduler
from .origins import Instance, digest_of, existing_path, resolve_path
from .sources import instances_of

if TYPE_CHECKING:
    from ..models.inputs.study_file import OwnScheduler, StudyFile, Variant

_ID_LENGTH: Final = 24
"""Hexadecimal digits of an id. 96 bits make collisions among a billion runs negligible."""

_OPTIMAL: Final = "optimal"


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
    """A user's scheduler: its settings in the study file, how to run it, and the hash of its files."""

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

    def __str__(self) -> str:
        """Describe the run briefly."""
        seed = "" if self.seed is None else f", seed {self.seed}"
        return f"{self.instance.name} ({self.scheduler}, {self.loaded_variant.variant.name}{seed})"


def plan_of(study: StudyFile, file: str) -> list[Run]:
    """Return all runs of a study; the same file and the same inputs give the same list.

    Raises
    ------
    InputError
        If a named file is missing, or a variant's files are unreadable. An unreadable instance fails only its
        own runs.
    """
    variants = [
        _load_variant(variant, file, f"variants[{number}]") for number, variant in enumerate(study.variants)
    ]
    schedulers = [each if isinstance(each, str) else _external(each, file) for each in study.schedulers]
    return [
        _run(study, instance, scheduler, loaded_variant, seed)
        for instance in instances_of(study, file)
        for loaded_variant in variants
        for scheduler in schedulers
        for seed in (study.seeds if scheduler == _OPTIMAL else (None,))
    ]


def _external(settings: OwnScheduler, file: str) -> External:
    scheduler = ExternalScheduler.of(
        settings.command or PYTHON_PREFIX + settings.python,
        timeout=math.inf,  # each run sets its own
        name=settings.name,
        folder=resolve_path(file, "."),
    )
    return External(settings, scheduler, scheduler.digest())


def _load_variant(variant: Variant, file: str, location: str) -> LoadedVariant:
    files, changes = [], []
    if variant.configuration is not None:
        path = existing_path(file, f"{location}.configuration", variant.configuration)
        files.append(read_file(path, "one KubeSchedulerConfiguration"))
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
) -> Run:
    """Build one run, with its id. `scheduler` is a built-in scheduler's name, or a user's scheduler."""
    name = scheduler if isinstance(scheduler, str) else scheduler.settings.name
    external = None if isinstance(scheduler, str) else scheduler
    variant = loaded_variant.variant
    time_limit = variant.time_limit or study.time_limit
    definition: dict[str, Any] = {
        "instance": instance.definition(),
        "family": instance.family,
        "scheduler": name,
        "variant": variant.model_dump(mode="json", exclude={"time_limit", "weight_by"}),
        "files": loaded_variant.digests,
        "seed": seed,
        "timeLimit": time_limit,
        "threads": study.threads,
    }
    # An unset release is detected from the input, so its id must differ from that of the default release.
    if "kube_version" not in variant.model_fields_set:
        definition["variant"]["kube_version"] = None
    if variant.weight_by != "pods":  # The default is omitted, so that the ids of earlier releases stay valid.
        definition["weightBy"] = variant.weight_by
    if external is not None:
        definition["external"] = [external.settings.model_dump(), external.digest]
    if study.work_limit is not None:
        definition["workLimit"] = study.work_limit
    text = orjson.dumps(definition, option=orjson.OPT_SORT_KEYS)
    run_id = hashlib.sha256(text).hexdigest()[:_ID_LENGTH]
    return Run(
        run_id, instance, name, loaded_variant, seed, time_limit, study.threads, study.work_limit, external
    )
