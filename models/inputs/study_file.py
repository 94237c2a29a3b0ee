"""The study file: instances × schedulers × variants × seeds (docs/studies.md).

An *instance* is the input of one scheduling round, and a *variant* is a named set of scheduling settings. A
*run* solves one combination of the four. The built-in schedulers are `optimal`, kubestow's solver, and
`greedy`, the simulated kube-scheduler. `StudyFile` is the root model.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from itertools import product
from typing import Annotated, Any, Final, Literal, Self, get_args

from pydantic import (
    BaseModel,
    BeforeValidator,
    ConfigDict,
    Field,
    PlainValidator,
    TypeAdapter,
    model_validator,
)
from pydantic.alias_generators import to_camel

from ..errors import OptionError
from ..kubernetes.base import parse_duration
from ..kubernetes.features import FeatureGates
from ..kubernetes.kube_version import DEFAULT_KUBE_VERSION, KubeVersion
from ..schedulers import BUILT_IN_SCHEDULERS
from ..search_methods import parse_methods

Scheduler = Literal["optimal", "greedy"]
"""The names that a user's scheduler cannot have."""

BuiltInName = Annotated[str, Field(json_schema_extra={"enum": [*BUILT_IN_SCHEDULERS]})]


MAX_RUNS: Final = 100_000
MAX_REPEATS: Final = 30


def _expand_seed_count(value: Any) -> Any:
    """A count of seeds means that many seeds, starting at 0."""
    if isinstance(value, int) and value > MAX_RUNS:
        raise ValueError(f"must be at most {MAX_RUNS}, not {value}")
    return tuple(range(value)) if isinstance(value, int) and not isinstance(value, bool) else value


Seeds = Annotated[
    tuple[Annotated[int, Field(ge=0, lt=2**31, strict=True)], ...],
    BeforeValidator(_expand_seed_count),
    Field(min_length=1),
]
"""A list of seeds, or their number."""


def _as_validator(parse: Callable[[Any], Any]) -> Callable[[Any], Any]:
    """Wrap the parser of a command-line option as a validator, whose errors omit the option."""

    def read(value: Any) -> Any:
        try:
            return parse(value)
        except OptionError as error:
            raise ValueError(error.problem) from None

    return read


def _parse_version(value: Any) -> Any:
    return KubeVersion.parse(value) if isinstance(value, str) else value


def gates_as_text(value: Any) -> Any:
    """Return a map of feature gates as `Name=false,...`; raise KubestowError if a gate is unknown."""
    if isinstance(value, dict):
        value = ",".join(f"{name}={str(on).lower()}" for name, on in value.items())
    if isinstance(value, str):
        FeatureGates.parse(value)
    return value


def _scalar(value: Any) -> Any:
    if not isinstance(value, bool | int | float | str):
        raise ValueError(f"must be a number, a string, true or false, not {value!r}")
    return value


def _scalar_or_list(value: Any) -> Any:
    if not isinstance(value, list | tuple):
        return _scalar(value)
    if not value:
        raise ValueError("must list at least one value")
    return tuple(map(_scalar, value))


def _text_or_map(value: Any) -> Any:
    if value is not None and not isinstance(value, str | dict):
        raise ValueError(f"must be a path or a map, not {value!r}")
    if value in ("", {}):
        raise ValueError("must not be empty")
    return value


Scalar = bool | int | float | str
Argument = Annotated[Any, BeforeValidator(_scalar_or_list)]
"""A `Scalar`, or a tuple of them to sweep."""

Path = Annotated[str, Field(min_length=1)]
Version = Annotated[KubeVersion, BeforeValidator(_as_validator(_parse_version))]
Gates = Annotated[str, BeforeValidator(_as_validator(gates_as_text))]


class StudyPart(BaseModel):
    """Part of a study file: frozen, camelCase, with unknown fields rejected."""

    model_config = ConfigDict(frozen=True, alias_generator=to_camel, populate_by_name=True, extra="forbid")


def _check_duration(value: Any) -> str:
    if not isinstance(value, str):
        raise ValueError(f"must be a duration such as 90s, not {value!r}")
    if not 0 <= parse_duration(value) < 1e9:
        raise ValueError(f"must be a non-negative duration, not {value!r}")
    return value


def _one_or_many(value: Any) -> Any:
    return value if isinstance(value, list | tuple) else (value,)


Time = Annotated[str, PlainValidator(_check_duration)]
"""A time as Go writes it (`90s`, `1h30m`), from the beginning of a trace."""


Functions = Annotated[tuple[str, ...], BeforeValidator(_one_or_many)]
"""Users' functions, each as `MODULE:FUNCTION`."""


class OpenbFiles(StudyPart):
    """The two tables of the openb trace; paths are relative to the study file."""

    nodes: Path
    pods: Path


_ORIGINS: Final = ("path", "generate", "openb", "trace", "scenario")
_ORIGINS_BY_FIELD: Final = {
    "seeds": ("generate", "openb", "scenario"),
    "with": ("generate", "openb", "scenario"),
    "cluster": ("trace",),
    "at": ("trace",),
    "every": ("trace",),
    "name": ("path",),
    "kubeVersion": ("path",),
    "featureGates": ("path",),
}
"""The fields of a `Source` that are valid only with certain origins."""


class Source(StudyPart):
    """A source of instances: a path, a generator with seeds, a trace, or a scenario.

    Attributes
    ----------
    path : str or None
        A file, a folder (one instance), a pattern with `*`, `?` or `[]` (an instance for each match), or the
        name of a bundled instance. Relative to the study file.
    generate : str or None
        The name of a generator, or `MODULE:FUNCTION`.
    openb : OpenbFiles or None
        The openb trace, as one batch.
    trace : str or None
        A trace of SimKube.
    scenario : str or None
        A scenario to simulate: a file, or the name of a bundled one.
    seeds : tuple of int
        Each seed gives one instance: a generated one, a shuffle of openb, or a scenario's draws.
    arguments : mapping
        `with` in a file: the generator's other arguments, the options of openb, or a scenario's `load`.
        A list is swept.
    cluster : str, mapping or None
        The cluster that a trace runs on: a path, or a map as in a scenario.
    at : tuple of str
        Times at which to take an instance from the trace.
    every : str or None
        An interval at which to take instances. Without `at` or `every`, the whole trace is one batch.
    family : str or None
        The report's grouping key; by default the generator, `bundled`, or the path as written.
    name, kube_version, feature_gates
        Of a `path`: its name in results, and its own release and gates. A variant's settings override them.
    """

    path: Path | None = None
    generate: str | None = None
    openb: OpenbFiles | None = None
    trace: Path | None = None
    scenario: Path | None = None
    seeds: Seeds = (0,)
    arguments: dict[str, Argument] = Field(default={}, alias="with")
    cluster: Annotated[str | dict[str, Any] | None, PlainValidator(_text_or_map)] = None
    at: Annotated[tuple[Time, ...], BeforeValidator(_one_or_many), Field(min_length=1)] = ()
    every: Time | None = None
    family: str | None = Field(default=None, min_length=1)
    name: str | None = Field(default=None, min_length=1)
    kube_version: Version | None = None
    feature_gates: Gates | None = None

    def combinations(self) -> Iterator[dict[str, Scalar]]:
        """Yield the arguments for each combination of the swept values."""
        values = [value if isinstance(value, tuple) else (value,) for value in self.arguments.values()]
        for combination in product(*values):
            yield dict(zip(self.arguments, combination, strict=True))

    @model_validator(mode="before")
    @classmethod
    def _string_as_path(cls, data: Any) -> Any:
        if isinstance(data, dict) and "path" not in data:  # `source` is another name for it
            return {"path" if key == "source" else key: value for key, value in data.items()}
        return {"path": data} if isinstance(data, str) else data

    @model_validator(mode="after")
    def _check_origin(self) -> Self:
        specified = [name for name in _ORIGINS if getattr(self, name) is not None]
        if len(specified) != 1:
            raise ValueError(
                f"must specify one of {', '.join(_ORIGINS)}; found {' and '.join(specified) or 'none'}"
            )
        fields = type(self).model_fields
        for name in self.model_fields_set:
            alias = fields[name].alias or name
            origins = _ORIGINS_BY_FIELD.get(alias, specified)
            if specified[0] not in origins:
                listed = " and ".join(filter(None, (", ".join(origins[:-1]), origins[-1])))
                raise ValueError(f"{alias} applies only to {listed}")
        if self.trace is not None and self.cluster is None:
            raise ValueError("a trace has no nodes of its own: set cluster to supply them")
        if self.at and self.every is not None:
            raise ValueError("must specify at or every, not both")
        return self


class Variant(StudyPart):
    """One way to solve every instance.

    Attributes
    ----------
    kube_version, feature_gates
        The kube-scheduler release, and feature gates (`Name=false,...` or a map).
    configuration : str, dict or None
        A KubeSchedulerConfiguration, or its file, in place of the instance's own.
    changes : tuple of str
        Files in the format of `kubestow what-if --scenario`, applied in order.
    time_limit : float or None
        Seconds for a run; the study's own by default.
    prefer : str
        As `--prefer`.
    weight_by : str
        As `--weight-by`.
    max_evictions, max_violations : int or None
        Limits on evictions, for both schedulers.
    rights : str or None
        As `--rights`.
    disruption : str or None
        As `--disruption`. If it is not set, a folder whose runs all have `any` keeps that.
    methods : tuple of str or None
        As `--methods`.
    """

    name: str = Field(min_length=1)
    kube_version: Version = DEFAULT_KUBE_VERSION
    feature_gates: Gates = ""
    configuration: Annotated[str | dict[str, Any] | None, BeforeValidator(_text_or_map)] = None
    changes: tuple[Path, ...] = ()
    time_limit: float | None = Field(default=None, gt=0)
    prefer: Literal["none", "scores", "pack", "spread"] = "none"
    weight_by: str = "pods"
    max_evictions: int | None = Field(default=None, ge=0)
    max_violations: int | None = Field(default=None, ge=0)
    rights: Literal["full", "kube-scheduler"] | None = None
    disruption: Literal["greedy", "any"] | None = None
    methods: Annotated[tuple[str, ...] | None, BeforeValidator(_as_validator(parse_methods))] = None


class OwnScheduler(StudyPart):
    """A user's scheduler in a study or suite.

    Attributes
    ----------
    command, python, binary, program, extensions
        One of: a command, a function (`MODULE:FUNCTION`), a command that is built on kube-scheduler, one that
        reads KUBECONFIG, or greedy with more extensions.
    configuration : str
        Instead of those, the file of a KubeSchedulerConfiguration that greedy follows, relative to `folder`.
    folder : str
        Its working directory, relative to the file.
    timeout : float or None
        Seconds for a round; by default a study's time limit, and 60 in a suite.
    repeats : int or None
        Runs on each round, for a scheduler that decides at random.
    quiet_period : float or None
        The seconds without a decision after which a `program` is done.
    scheduler_name : str
        The `schedulerName` that a `binary` or `program` sees in all pending pods.
    outputs : tuple of str
        The files, folders or patterns that it writes, relative to `folder`. They are not part of its code.
    """

    name: str = Field(min_length=1)
    command: str | tuple[str, ...] = ""
    python: str = ""
    binary: str | tuple[str, ...] = ""
    program: str | tuple[str, ...] = ""
    quiet_period: float | None = Field(default=None, gt=0, lt=1e12)
    scheduler_name: str = ""
    extensions: Functions = ()
    configuration: str = ""
    folder: Path = "."
    outputs: Annotated[tuple[Path, ...], BeforeValidator(_one_or_many)] = ()
    timeout: float | None = Field(default=None, gt=0, lt=1e12)
    repeats: int | None = Field(default=None, ge=1, le=MAX_REPEATS, strict=True)

    @model_validator(mode="after")
    def _check_program_and_name(self) -> Self:
        kinds = self.command, self.python, self.binary, self.program, self.extensions, self.configuration
        if sum(map(bool, kinds)) != 1:
            raise ValueError(
                "must have either command or python, or else binary, program, extensions or configuration"
            )
        if self.name in get_args(Scheduler):
            raise ValueError(f"{self.name} is a built-in scheduler; choose another name")
        return self


def _parse_scheduler(value: Any) -> Any:
    """Parse a map as a user's scheduler and anything else as a built-in one, so that errors fit the form."""
    if isinstance(value, dict | OwnScheduler):
        return TypeAdapter(OwnScheduler).validate_python(value)
    if not isinstance(value, str) or value not in BUILT_IN_SCHEDULERS:
        raise ValueError(f"must be one of {', '.join(BUILT_IN_SCHEDULERS)}, or a map, not {value!r}")
    return value


class StudyFile(StudyPart):
    """A whole study.

    Attributes
    ----------
    time_limit : float
        Seconds per run, unless the variant overrides it.
    work_limit : float or None
        Deterministic work units for each run, instead of any time limit.
    threads : int
        Solver threads per run. They are part of a run's identity, unlike the number of parallel runs.
    seeds : tuple of int
        Seeds of the search; greedy has none and runs once.
    extensions : tuple of str
        Functions that return the tiers, constraints and plugins of all runs.
    warm_start : bool
        Whether the search starts from the best plan of the users' schedulers. If it is not set, an existing
        folder keeps its setting.
    control : mapping
        One swept argument and its value in the instances that the others are compared with.
    """

    kind: Literal["Study"] = "Study"
    name: str = Field(default="", max_length=200)
    instances: tuple[Source, ...] = Field(min_length=1)
    schedulers: tuple[Annotated[BuiltInName | OwnScheduler, BeforeValidator(_parse_scheduler)], ...] = Field(
        default=("optimal", "greedy"), min_length=1
    )
    variants: tuple[Variant, ...] = Field(default=(Variant(name="default"),), min_length=1)
    seeds: Seeds = (0,)
    time_limit: float = Field(default=60.0, gt=0)
    work_limit: float | None = Field(default=None, gt=0)
    threads: int = Field(default=1, ge=1, le=10_000)
    extensions: Functions = ()
    warm_start: bool = True
    control: dict[str, Annotated[Any, BeforeValidator(_scalar)]] = {}

    @model_validator(mode="before")
    @classmethod
    def _limit_total_seeds(cls, data: Any) -> Any:
        """Refuse too many seeds in total, before each source's count is expanded to a list of seeds."""
        sources = data.get("instances") if isinstance(data, dict) else None
        if not isinstance(sources, list):
            return data
        counts = [source.get("seeds") for source in sources if isinstance(source, dict)]
        total = sum(count for count in counts if isinstance(count, int))
        if total > MAX_RUNS:
            raise ValueError(f"instances: must have at most {MAX_RUNS} seeds in total, not {total}")
        return data

    @property
    def runs_per_instance(self) -> int:
        """The number of runs of each instance."""
        runs_per_variant = sum(len(self.seeds) if item == "optimal" else 1 for item in self.schedulers)
        return len(self.variants) * runs_per_variant

    @model_validator(mode="after")
    def _require_scenarios(self) -> Self:
        rounds = [number for number, source in enumerate(self.instances) if source.scenario is None]
        for name in self.schedulers:
            if rounds and isinstance(name, str) and BUILT_IN_SCHEDULERS[name].needs_scenario:
                raise ValueError(f"{name} runs only over time, but instances[{rounds[0]}] is not a scenario")
        return self

    @model_validator(mode="after")
    def _check_control(self) -> Self:
        if len(self.control) > 1:
            raise ValueError(f"control must name one argument, not {' and '.join(self.control)}")
        if self.control and ("optimal" not in self.schedulers or len(self.schedulers) < 2):
            raise ValueError(
                "control compares losses against the optimum: list optimal and another scheduler"
            )
        return self

    @model_validator(mode="after")
    def _require_unique_entries(self) -> Self:
        for noun, names in (
            ("schedulers", tuple(s if isinstance(s, str) else s.name for s in self.schedulers)),
            ("seeds", self.seeds),
            ("variant names", tuple(variant.name for variant in self.variants)),
        ):
            if len(set(names)) < len(names):
                raise ValueError(f"{noun} must be unique")
        return self
