"""Find and read a regression suite's file, `suite.yaml` (docs/regress.md)."""

from __future__ import annotations

import os
import re
from dataclasses import replace
from functools import partial
from glob import glob, has_magic
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final, get_args

from pydantic import ValidationError

from ...models.errors import InputError, KubestowError, OptionError
from ...models.inputs.study_file import OwnScheduler, Scheduler, Source
from ...models.inputs.suite import DEFAULT_LIMITS_RULE, Suite, SuiteInstance
from ...models.kubernetes.features import OPT_IN_SINCE, FeatureGates
from ...models.kubernetes.kube_version import DEFAULT_KUBE_VERSION, KubeVersion
from ...models.plan import Disruption, Rights
from ...models.results.study import GIVEN
from ...models.tiers import PREFERENCES
from ...models.validation.reading import first_error
from .. import catalogue
from ..parsing.documents import load_document
from ..parsing.field_reader import Section
from ..parsing.raw_objects import to_json_value
from ..profiles import names_configuration
from .best_known import load_known

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence


CATALOGUE: Final = "catalogue"
"""The name of the bundled suite."""

KIND: Final = "Suite"
SUITE_FILE: Final = "suite.yaml"
KNOWN_FILE: Final = "best-known.yaml"


def files_of(argument: str) -> tuple[Path, Path]:
    """Return the paths of a suite and its best-known values; neither needs to exist.

    A folder has `suite.yaml` and `best-known.yaml`; any other file NAME.yaml is paired with
    NAME.best-known.yaml. A path that does not exist and has no YAML extension is taken as a folder.
    """
    path = Path(argument)
    if argument == CATALOGUE and not path.exists():
        path = Path(__file__).with_name(f"{CATALOGUE}.yaml")
    if path.is_dir() or (not path.exists() and path.suffix not in (".yaml", ".yml")):
        path /= SUITE_FILE
    best_known = (
        KNOWN_FILE if path.name == SUITE_FILE else f"{path.name.removesuffix(path.suffix)}.{KNOWN_FILE}"
    )
    return path, path.with_name(best_known)


def load_suite(argument: str, overrides: Mapping[str, Any] | None = None) -> Suite:
    """Read a suite: a folder, a file, or the bundled one by its name.

    `overrides` replace top-level fields, or remove them if None. Gates and profiles join the suite's.

    Raises
    ------
    InputError
        If the file is not a valid suite. The contents of its instances are not checked.
    """
    if not argument:
        raise KubestowError("an empty argument names no suite; the current folder is '.'")
    path, best_known = files_of(argument)
    if not path.exists():
        raise InputError(
            argument,
            "",
            "",
            f"is not a suite: there is no {path}; `kubestow regress init {argument}` creates one",
        )
    file, document = load_document(path, "a suite", "one suite")
    if overrides:
        top = Section(file, "", to_json_value(document))
        maps = {"featureGates": _gates(top), "schedulerProfiles": _scheduler_profiles(top)}
        merged = {
            name: {**maps[name], **value} if name in maps else value for name, value in overrides.items()
        }
        document = {name: value for name, value in (document | merged).items() if value is not None}
    suite = read_suite(file, str(best_known), document)
    if "disruption" not in document:  # the suite keeps the setting of its records
        rules = [record.rules for record in load_known(suite.known_file).values()]
        if rules and not any(DEFAULT_LIMITS_RULE in each.split(", ") for each in rules):
            return replace(suite, disruption="any")
    return suite


def read_suite(file: str, known_file: str, document: Any) -> Suite:
    """Read the document of a suite; its paths are relative to the file."""
    top = Section(file, "", to_json_value(document))
    kind = top.text("kind", KIND)
    if kind != KIND:
        raise top.error("kind", f"must be {KIND}, not {kind!r}")
    version, gates = _version(top, None), _gates(top)
    entries = enumerate(top.list_of("instances"))
    instances = [each for index, raw in entries for each in _instances(raw, file, index, version, gates)]
    if top.flag("catalogue"):
        instances += [_bundled(name, version, gates) for name in catalogue.names()]
    suite = Suite(
        file=file,
        known_file=known_file,
        instances=tuple(instances),
        time_limit=top.parsed("timeLimit", _seconds, 60.0),
        work_limit=top.parsed("workLimit", _seconds, None),
        workers=top.parsed("workers", _workers, None),
        seed=top.integer("seed", 0),
        prefer=top.parsed("prefer", _preference, "none"),
        rights=top.parsed("rights", partial(_one_of, Rights), "full"),
        disruption=top.parsed("disruption", partial(_one_of, Disruption), "greedy"),
        scheduler=_given_scheduler(top, file),
        schedulers=_named_schedulers(top, file),
        extensions=top.parsed("extensions", _functions, _functions([])),
        scheduler_profiles=_scheduler_profiles(top),
        fail_if_worse_than_greedy=top.flag("failIfWorseThanGreedy"),
        fail_if_worse_overall=top.flag("failIfWorseOverall"),
    )
    top.close()
    _require_names(top, suite.instances)
    return suite


def _validated[Entry: (OwnScheduler, Source)](
    model: type[Entry], raw: Any, file: str, location: str
) -> Entry:
    """Read an entry that has the schema of a study file."""
    try:
        return model.model_validate(raw)
    except ValidationError as error:
        field, message = first_error(error)
        raise InputError(file, "", f"{location}.{field}".rstrip("."), message) from None


def _given_scheduler(top: Section, file: str) -> OwnScheduler | None:
    if not top.has("scheduler"):
        return None
    if isinstance(text := top.parsed("scheduler", lambda raw: raw, None), str) and names_configuration(text):
        return OwnScheduler(name=GIVEN, configuration=text)
    fields = top.mapping("scheduler")
    if "name" in fields:
        raise top.error("scheduler.name", "unknown field; list a scheduler with a name under schedulers")
    return _validated(OwnScheduler, {**fields, "name": GIVEN}, file, "scheduler")


def _named_schedulers(top: Section, file: str) -> tuple[OwnScheduler, ...]:
    schedulers = []
    taken = {
        "optimal",
        "greedy",
        "given",
        "input",
        "rules",
    }  # the other keys of an instance's best-known values
    for index, raw in enumerate(top.list_of("schedulers")):
        if raw in get_args(Scheduler):  # a suite always has these
            continue
        scheduler = _validated(OwnScheduler, raw, file, f"schedulers[{index}]")
        if scheduler.name in taken or not re.fullmatch(r"\w[\w.-]*", scheduler.name):
            problem = f"must be one word other than {', '.join(sorted(taken))}"
            raise top.error(f"schedulers[{index}].name", problem)
        taken.add(scheduler.name)
        schedulers.append(scheduler)
    return tuple(schedulers)


def _scheduler_profiles(top: Section) -> Mapping[str, str]:
    profiles = top.mapping("schedulerProfiles")
    for name, profile in profiles.items():
        if not isinstance(profile, str):
            raise top.error(f"schedulerProfiles.{name}", "must name a profile, such as default-scheduler")
    return profiles


def _functions(value: Any) -> tuple[str, ...]:
    references = value if isinstance(value, list) else [value]
    if not all(isinstance(each, str) for each in references):
        raise ValueError(f"must list functions as MODULE:FUNCTION, not {value!r}")
    return tuple(references)


def _instances(
    raw: Any, file: str, index: int, version: KubeVersion | None, gates: Mapping[str, bool]
) -> list[SuiteInstance]:
    """Read an entry of `instances`. A generator gives one for each seed and combination of arguments."""
    if not isinstance(raw, dict) or raw.keys().isdisjoint(("generate", "openb", "trace", "scenario")):
        return _files(raw, file, index, version, gates)
    numbers = {"with": _with_numbers(raw["with"])} if "with" in raw else {}
    source = _validated(Source, raw | numbers, file, f"instances[{index}]")
    entry = SuiteInstance(
        name=f"instances[{index}]",
        source="",
        kube_version=version or DEFAULT_KUBE_VERSION,
        gates_off=_off(gates),
        gates_on=tuple(filter(gates.get, OPT_IN_SINCE)),
        detect_release=version is None and source.generate is None,
        generator=source,
    )
    if source.generate is None:
        return [entry]
    name = source.family or source.generate.rpartition(":")[2]
    return [
        replace(
            entry,
            name=name + "".join(f" {key}={value}" for key, value in {**arguments, "seed": seed}.items()),
            generator=source.model_copy(update={"arguments": arguments, "seeds": (seed,)}),
        )
        for arguments in source.combinations()
        for seed in source.seeds
    ]


def _with_numbers(value: Any) -> Any:
    """Restore the floats among a generator's arguments, which `to_json_value` has turned into text."""
    if isinstance(value, dict):
        return {name: _with_numbers(item) for name, item in value.items()}
    if isinstance(value, list):
        return list(map(_with_numbers, value))
    return (
        float(value)
        if isinstance(value, str) and re.fullmatch(r"-?\d*\.\d*\d([eE][-+]?\d+)?", value)
        else value
    )


def _files(
    raw: Any, file: str, index: int, version: KubeVersion | None, gates: Mapping[str, bool]
) -> list[SuiteInstance]:
    """Read a path, a pattern or a bundled name, alone or in a map."""
    section = Section(file, f"instances[{index}]", {"source": raw} if isinstance(raw, str) else raw)
    field = "path" if section.has("path") else "source"
    source = section.text(field)
    if not source or source == "-":
        raise section.error(field, "must be a path or the name of a bundled instance")
    name = section.text("name", "")
    section.text("family", "")  # only the reports of studies group instances
    version, gates = _version(section, version), {**gates, **_gates(section)}
    folder = Path(file).parent
    more = tuple(os.path.normpath(folder / each) for each in section.texts("combineWith"))
    section.close()
    is_pattern = has_magic(source) and not (folder / source).exists()
    matches = sorted(glob(source, root_dir=folder, recursive=True)) if is_pattern else ()
    found = (_instance(each, name or each, file, version, gates) for each in matches or [source])
    return [replace(each, more_sources=more) for each in found]


def _instance(
    source: str, name: str, file: str, version: KubeVersion | None, gates: Mapping[str, bool]
) -> SuiteInstance:
    path = Path(file).parent / source
    if source in catalogue.names() and not path.exists():
        return _bundled(source, version, gates, name)
    return SuiteInstance(
        name=name,
        # the folder of a new suite does not exist yet
        source=str(path) if path.exists() else os.path.normpath(path),
        kube_version=version or DEFAULT_KUBE_VERSION,
        detect_release=version is None,
        gates_off=_off(gates),
        gates_on=tuple(filter(gates.get, OPT_IN_SINCE)),
    )


def _bundled(
    source: str, version: KubeVersion | None, gates: Mapping[str, bool], name: str | None = None
) -> SuiteInstance:
    """Return a bundled instance; its release defaults to the one in the catalogue."""
    return SuiteInstance(
        name=name or source,
        source=str(catalogue.path(source)),
        kube_version=version or catalogue.describe(source).kube_version,
        gates_off=_off(gates),
        gates_on=tuple(filter(gates.get, OPT_IN_SINCE)),
    )


def _version(section: Section, default: KubeVersion | None) -> KubeVersion | None:
    def parse(value: Any) -> KubeVersion:
        # 1.36 without quotation marks is a number in YAML
        try:
            return KubeVersion.parse(str(value))
        except OptionError as error:
            raise ValueError(error.problem) from None

    version: KubeVersion | None = section.parsed("kubeVersion", parse, default)
    return version


def _off(gates: Mapping[str, bool]) -> tuple[str, ...]:
    return tuple(sorted(name for name, on in gates.items() if not on))


def _gates(section: Section) -> Mapping[str, bool]:
    """Read the feature gates, a map as in a component's configuration, or the value of its flag."""
    if (text := section.parsed("featureGates", lambda value: value, None)) and isinstance(text, str):
        try:
            parsed = FeatureGates.parse(text)
        except OptionError as error:
            raise section.error("featureGates", error.problem) from None
        return dict.fromkeys(parsed.off, False) | dict.fromkeys(parsed.on, True)
    gates = section.mapping("featureGates")
    for name, value in gates.items():
        if not isinstance(value, bool):
            raise section.error(f"featureGates.{name}", f"must be true or false, not {value!r}")
    flag_value = ",".join(f"{name}={str(value).lower()}" for name, value in gates.items())
    try:
        FeatureGates.parse(flag_value)
    except OptionError as error:
        raise section.error("featureGates", error.problem) from None
    return gates


def _seconds(value: Any) -> float:
    if isinstance(value, str) and value.replace(".", "", 1).isdecimal():
        value = float(value)  # `to_json_value` turns YAML floats into text, for versions such as 1.30
    if isinstance(value, bool) or not isinstance(value, (int, float)) or not 0 < value < 1e12:
        raise ValueError(f"must be a positive number of seconds, not {value!r}")
    return float(value)


def _workers(value: Any) -> int:
    if isinstance(value, bool) or not isinstance(value, int) or not 0 < value <= 10_000:
        raise ValueError(f"must be an integer from 1 to 10000, not {value!r}")
    return value


def _preference(value: Any) -> str:
    if value not in PREFERENCES:
        raise ValueError(f"must be one of {', '.join(PREFERENCES)}, not {value!r}")
    return str(value)


def _one_of(literal: Any, value: Any) -> Any:
    if value not in get_args(literal):
        raise ValueError(f"must be one of {', '.join(get_args(literal))}, not {value!r}")
    return value


def _require_names(top: Section, instances: Sequence[SuiteInstance]) -> None:
    if not instances:
        raise top.error("instances", "required: at least one, or `catalogue: true`")
    seen: set[str] = set()
    for instance in instances:
        if instance.name in seen:
            raise top.error("instances", f"two have the name {instance.name!r}; set a unique `name`")
        seen.add(instance.name)
