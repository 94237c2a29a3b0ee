"""Expand a study's sources into instances.

A *source* is an entry of `instances` in the study file, whose path is `file`: a path or pattern, a generator,
a trace or a scenario. An instance's *family* is the name under which reports group it.
"""

from __future__ import annotations

import inspect
from annotationlib import Format
from dataclasses import dataclass, replace
from glob import escape, glob, has_magic
from pathlib import Path
from typing import TYPE_CHECKING, Any

from ..instances import catalogue
from ..instances.generators.registry import family_of, parameters_of
from ..instances.parsing.files import read_files
from ..models.errors import InputError, KubestowError
from ..models.inputs.study_file import MAX_RUNS
from ..models.kubernetes.features import FeatureGates
from .axes import with_arguments
from .origins import Files, Generated, Instance, OwnGenerated, digest_of, resolve_path
from .scenario_runs import instances_of_scenario
from .trace_sources import instances_of_openb, instances_of_trace

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping, Sequence

    from ..models.inputs.study_file import Source, StudyFile
    from ..models.kubernetes.kube_version import KubeVersion
    from ..models.snapshot import Snapshot
    from .user_code import UserCode


def instances_of(study: StudyFile, code: UserCode, loaded: Mapping[int, Instance]) -> list[Instance]:
    """Return all instances of a study in order. `loaded` ones replace the sources at their positions.

    Raises
    ------
    InputError
        If a source names nothing, a trace cannot be read, or two instances have one name.
    """
    file = code.file
    gates = [variant.feature_gates for variant in study.variants]
    instances: list[Instance] = []
    for number, source in enumerate(study.instances):
        try:
            expanded = expand_source(source, code, f"instances[{number}]", gates)
            for instance in [loaded[number]] if number in loaded else expanded:
                instances.append(instance)
                if len(instances) * study.runs_per_instance > MAX_RUNS:
                    raise KubestowError(
                        f"brings the study above {MAX_RUNS} runs; use fewer seeds or split it"
                    )
        except InputError:
            raise
        except KubestowError as error:
            raise InputError(file, "", f"instances[{number}]", str(error)) from None
    names: set[str] = set()
    for instance in instances:
        if instance.name in names:
            raise InputError(file, "", "instances", f"{instance.name} appears twice")
        names.add(instance.name)
    return instances


def expand_source(source: Source, code: UserCode, location: str, gates: Sequence[str]) -> Iterator[Instance]:
    """Yield the instances of the source at a `location` of its file, to be read under any of `gates`."""
    file = code.file
    if source.generate is not None:
        yield from generated(source, code)
    elif source.openb is not None:
        yield from instances_of_openb(source, source.openb, file, location)
    elif source.trace is not None:
        yield from instances_of_trace(source, source.trace, file, location)
    elif source.scenario is not None:
        yield from instances_of_scenario(source, file, gates)
    else:
        instances = list(_from_path(source, file))
        if source.name and len(instances) > 1:
            raise KubestowError(f"name: applies to one instance, but {source.path} matches {len(instances)}")
        yield from (_with_own_settings(source, instance) for instance in instances)


@dataclass(frozen=True)
class _FilesWithRules(Files):
    """Manifests with a release or feature gates of their own."""

    kube_version: KubeVersion | None = None
    gates: str = ""

    def definition(self) -> dict[str, Any]:
        return {"kubeVersion": self.kube_version, "featureGates": self.gates}

    def load(self, name: str, gates: FeatureGates) -> tuple[Snapshot, str]:
        own = FeatureGates.parse(self.gates)
        gates = replace(gates, off=gates.off | (own.off - gates.on), on=gates.on | (own.on - gates.off))
        snapshot, digest = super().load(name, gates)
        if self.kube_version is not None:
            snapshot = replace(snapshot, kube_version=self.kube_version, release_note="")
        return snapshot, digest


def _with_own_settings(source: Source, instance: Instance) -> Instance:
    origin = instance.origin
    if isinstance(origin, Files) and (source.kube_version or source.feature_gates):
        origin = _FilesWithRules(origin.path, (), source.kube_version, source.feature_gates or "")
    return replace(instance, name=source.name or instance.name, origin=origin)


def _from_path(source: Source, file: str) -> Iterator[Instance]:
    """Yield the instances of a path, a glob pattern or the name of a bundled instance."""
    pattern = source.path or ""
    location = resolve_path(file, pattern)
    if Path(location).exists() or Path(location).is_symlink():
        yield _read(pattern, source.family or pattern, location)
    elif has_magic(pattern):
        base = Path(file).parent if file != "-" else Path()
        matches = sorted(glob(str(Path(escape(str(base)), pattern)), recursive=True))
        if not matches:
            raise KubestowError(f"{pattern}: nothing matches this pattern")
        for match in matches:
            name = str(Path(match).relative_to(base)) if not Path(pattern).is_absolute() else match
            yield _read(name, source.family or pattern, match)
    else:
        yield _read(pattern, source.family or "bundled", catalogue.locate(pattern))


def _read(name: str, family: str, path: str) -> Instance:
    try:
        digest = digest_of(read_files([path]))
    except InputError:  # its runs fail, each with the reason
        digest = ""
    return Instance(name, family, Files(path), digest)


def generated(source: Source, code: UserCode) -> Iterator[Instance]:
    """Yield the instances of a built-in or user's generator."""
    return _own_generated(source, code) if ":" in (source.generate or "") else _built_in_generated(source)


def _own_generated(source: Source, code: UserCode) -> Iterator[Instance]:
    reference = source.generate or ""
    function, digest, name = code.function(reference), code.digest(reference), reference.partition(":")[2]
    if "seed" in source.arguments:
        raise KubestowError("with: seed is set by seeds; list its values there")
    try:
        inspect.signature(function, annotation_format=Format.STRING).bind(seed=0, **source.arguments)
    except TypeError as error:
        raise KubestowError(f"{reference} must take seed and the arguments under with: {error}") from None
    for combination in source.combinations():
        for seed in source.seeds:
            arguments = {**combination, "seed": seed}
            origin = OwnGenerated(reference, function, digest, arguments)
            yield Instance(with_arguments(name, arguments), source.family or name, origin)


def _built_in_generated(source: Source) -> Iterator[Instance]:
    generator = family_of(source.generate or "")
    for arguments in source.combinations():
        parameters = {name: generator.parameter(name).check(value) for name, value in arguments.items()}
        parameters_of(generator, parameters)  # raises if the values are valid alone but not together
        for seed in source.seeds:
            origin = Generated(generator.name, (*parameters.items(), ("seed", seed)))
            name = with_arguments(generator.name, {**parameters, "seed": seed})
            yield Instance(name, source.family or generator.name, origin)
