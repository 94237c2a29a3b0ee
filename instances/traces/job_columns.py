"""The columns of a job table: their default names, openb's, and a scenario's mapping of other ones."""

from __future__ import annotations

from dataclasses import dataclass, field, replace
from fractions import Fraction
from typing import TYPE_CHECKING, Any, Final

from ...models.inputs.scenario import SECOND
from ...models.kubernetes.base import parse_duration
from ...models.kubernetes.quantity import parse_quantity
from ..parsing.rows import column_name

if TYPE_CHECKING:
    from collections.abc import Callable, Collection, Mapping, Sequence

    from ..parsing.field_reader import Section
    from .table import Table


_TIMES: Final = ("arrival", "duration", "start", "end")
_FIELDS: Final = (*_TIMES, "name", "count", "topologyKey", "priority")
_DEFAULT_NAMES: Final = {
    "arrival": ("arrival",),
    "duration": ("duration",),
    "start": ("start",),
    "end": ("end",),
    "name": ("name",),
    "count": ("count", "pods"),
    "topologyKey": ("topologykey", "topology_key"),
    "priority": ("priority",),
}
_SUBJECTS: Final = {name: subject for subject, names in _DEFAULT_NAMES.items() for name in names}
_DEFAULT_RESOURCES: Final = {
    "cpu": "cpu",
    "memory": "memory",
    "gpu": "nvidia.com/gpu",
    "ephemeral-storage": "ephemeral-storage",
}
_LABEL_PREFIX: Final = "label."
OPENB_NAMES: Final = ("cpu_milli", "memory_mib", "num_gpu", "gpu_milli")
_OPENB_TIMES: Final = {"arrival": "creation_time", "start": "scheduled_time", "end": "deletion_time"}


@dataclass(frozen=True, slots=True)
class Column:
    """How to read a column.

    Attributes
    ----------
    name : str
    unit : Fraction or None
        What a plain number counts: nanoseconds, or an amount of a resource.
    date_format : str
        As for `strptime`.
    per_job : bool
        Whether a request is the total of the job's pods.
    values : mapping
        The priority, or the name of a PriorityClass, for each value of a cell.
    """

    name: str
    unit: Fraction | None = None
    date_format: str = ""
    per_job: bool = False
    values: Mapping[Any, Any] = field(default_factory=dict)


@dataclass(frozen=True, slots=True)
class JobColumns:
    """The columns of the `fields` of a job, of its `requests` by resource, and of its `labels` by key.

    With `is_openb`, the requests are read as openb defines them.
    """

    fields: Mapping[str, Column]
    requests: Mapping[str, Column]
    labels: Mapping[str, Column]
    is_openb: bool = False

    def names(self) -> list[str]:
        """Return the names of all columns that are read, except openb's."""
        return [column.name for each in (self.fields, self.requests, self.labels) for column in each.values()]

    def numeric_names(self) -> set[str]:
        """Return the names of the columns that may have numbers."""
        fields = _without(self.fields, ("name", "topologyKey"))
        return {column.name for column in (*fields.values(), *self.requests.values())}

    def likely_names(self) -> list[str]:
        """Return the names by which to recognise the header."""
        defaults = (name for names in _DEFAULT_NAMES.values() for name in names)
        return [*self.names(), *defaults, *_DEFAULT_RESOURCES, *OPENB_NAMES]

    def in_table(self, table: Table, known_keys: Collection[str]) -> JobColumns:
        """Return the columns as a table spells them, with those that have a default name.

        A column that is mapped to a field or request has no default meaning. A resource or label in the
        header keeps its spelling, unless only its case differs from one of `known_keys`.
        """
        mapped_fields, mapped_requests, mapped_labels = (
            {key: replace(column, name=table.column(column.name)) for key, column in each.items()}
            for each in (self.fields, self.requests, self.labels)
        )
        used = {column.name for column in (*mapped_fields.values(), *mapped_requests.values())}
        unused = [name for name in table.job_columns or table.header if name not in used]
        is_openb = set(OPENB_NAMES) <= set(map(column_name, table.header))
        fields = _by_subject(table, unused, mapped_fields, lambda name: _SUBJECTS.get(column_name(name)))
        requests = _by_subject(table, unused, mapped_requests, lambda name: _resource(name, known_keys))
        labels = _by_subject(table, unused, mapped_labels, lambda name: _label(name, known_keys))
        if table.job_columns:
            requests = {name: replace(column, per_job=True) for name, column in requests.items()}
        if is_openb:
            times = _without(_OPENB_TIMES, mapped_fields)
            if "duration" in (*fields, *mapped_fields) and "end" not in mapped_fields:
                times = _without(times, ("start", "end"))
            fields |= {subject: Column(table.column(name)) for subject, name in times.items()}
            labels |= {"qos": Column(table.column("qos"))} if "qos" in map(column_name, table.header) else {}
        fields |= mapped_fields
        if "duration" in fields and "end" not in mapped_fields:
            fields = _without(fields, ("start", "end"))
        elif "end" in fields:
            fields = _without(fields, ("duration",))
        for subject, alternative in (("arrival", "arrival"), ("duration", "end")):
            if not fields.keys() & {subject, alternative}:
                raise table.header_error(subject, "no such column; name another one in columns")
        return JobColumns(
            fields, requests | mapped_requests, labels | mapped_labels, is_openb and not self.requests
        )


def _by_subject(
    table: Table, names: Sequence[str], mapped: Collection[str], subject_of: Callable[[str], str | None]
) -> dict[str, Column]:
    """Return the columns whose names stand for a subject that is not mapped."""
    columns: dict[str, Column] = {}
    for name in names:
        if (subject := subject_of(name)) and subject not in mapped:
            if subject in columns:
                other = columns[subject].name
                problem = f"and {other} both give {subject}; name one in columns"
                raise table.header_error(name, "appears twice" if other == name else problem)
            columns[subject] = Column(name)
    return columns


def _without[T](fields: Mapping[str, T], subjects: Collection[str]) -> dict[str, T]:
    return {subject: column for subject, column in fields.items() if subject not in subjects}


def _resource(name: str, known_keys: Collection[str]) -> str | None:
    if column_name(name) in _DEFAULT_RESOURCES:
        return _DEFAULT_RESOURCES[column_name(name)]
    domain, slash, rest = name.partition("/")
    if name.lower().startswith("hugepages-"):
        return _known(name, known_keys)
    if slash and "." in domain and " " not in name and not name.lower().startswith(_LABEL_PREFIX):
        return _known(f"{domain.lower()}/{rest}", (*known_keys, *_DEFAULT_RESOURCES.values()))
    return None


def _label(name: str, known_keys: Collection[str]) -> str | None:
    if not name.lower().startswith(_LABEL_PREFIX):
        return None
    return _known(name[len(_LABEL_PREFIX) :].replace(" ", "_"), known_keys)


def _known(key: str, known_keys: Collection[str]) -> str:
    return key if key in known_keys else min((k for k in known_keys if k.lower() == key.lower()), default=key)


def read_columns(section: Section) -> JobColumns:
    """Read the section `columns`."""
    fields = {name: _column(section, name, name) for name in _FIELDS if section.parsed(name, bool, False)}
    if "duration" in fields and fields.keys() & {"start", "end"}:
        raise section.error("duration", "cannot be combined with start or end")
    requests = {
        str(name): _column(section.section("requests"), name, "requests")
        for name in section.mapping("requests")
    }
    labels = {key: Column(name) for key, name in section.strings("labels").items()}
    section.close()
    return JobColumns(fields, requests, labels)


def _column(parent: Section, key: str, subject: str) -> Column:
    """Read a column's name, or a map with its options, in which the name defaults to the key."""
    if isinstance(name := parent.parsed(key, lambda value: value, None), str):
        return Column(name)
    section = parent.section(key)
    column = Column(section.text("column", str(key)))
    if subject in _TIMES:
        date_format = "" if subject == "duration" else section.text("format", "")
        column = replace(column, unit=section.parsed("unit", _time_unit, None), date_format=date_format)
    elif subject == "requests":
        per_job = section.choice("per", ("pod", "job")) == "job"
        column = replace(column, unit=section.parsed("unit", _resource_unit, None), per_job=per_job)
    elif subject == "priority":
        column = replace(column, values=section.mapping("values"))
    section.close()
    return column


def _time_unit(value: Any) -> Fraction:
    text = {"min": "m", "d": "24h"}.get(value, value) if isinstance(value, str) else value
    seconds = parse_duration(f"1{text}" if isinstance(text, str) and text.isalpha() else text)
    if not 1e-9 <= seconds < 1e9:
        raise ValueError(f"must be a unit such as ms, s, m, h or 5m, not {value!r}")
    return Fraction(round(seconds * SECOND))


def _resource_unit(value: Any) -> Fraction:
    text = f"1{value.removesuffix('B')}" if isinstance(value, str) and value.isalpha() else value
    if (unit := parse_quantity(text)) <= 0:
        raise ValueError(f"must be a unit such as m, Mi, Gi or 0.01, not {value!r}")
    return unit
