"""Build the pods of a job table's rows (docs/reference/scenario-format.md)."""

from __future__ import annotations

import re
from collections import Counter
from copy import deepcopy
from fractions import Fraction
from functools import partial
from typing import TYPE_CHECKING, Any, Final, NamedTuple
from unicodedata import normalize
from zlib import crc32

from ...models.errors import InputError
from ...models.kubernetes.pod import Pod
from ...models.kubernetes.quantity import format_quantity
from ..parsing.one_object import one_object
from ..parsing.rows import CsvRow, column_name
from ..size_limits import MAX_PODS
from . import cells
from .job_columns import OPENB_NAMES
from .job_rows import RowProblem, matches
from .openb import OPTIONAL_POD_COLUMNS, replay_pod_spec

if TYPE_CHECKING:
    from collections.abc import Callable, Collection, Mapping, Sequence

    from .cells import Cell
    from .job_columns import Column, JobColumns
    from .job_rows import Rows
    from .table import Table

_MISSING_TEXT: Final = frozenset(("#N/A", "\\N"))  # NA or None may be a team's name
_TOTALS: Final = ("total", "totals", "grand total")
_MAX_LABEL: Final = 63
_MAX_NAME: Final = 200


class JobShape(NamedTuple):
    """What a row says about its pods. `requests` and `labels` are in the order of their columns."""

    size: int
    requests: tuple[Fraction | None, ...]
    priority: int | str | None
    labels: tuple[str, ...]
    openb: tuple[str, ...]


def openb_names(table: Table, columns: JobColumns) -> list[str]:
    """Return the columns from which openb's pods are built."""
    names = (*OPENB_NAMES, *OPTIONAL_POD_COLUMNS) if columns.is_openb else ()
    return [name for name in table.header if column_name(name) in names]


class JobPods:
    """Reads the columns that describe pods. Jobs of equal shape share one template, made from `manifest`.

    Attributes
    ----------
    names, topology_keys : list of str
        Of each row; empty if it has none.
    """

    def __init__(
        self,
        rows: Rows,
        columns: JobColumns,
        manifest: Mapping[str, Any],
        priority_classes: Collection[str],
        *,
        on_cards: bool,
    ) -> None:
        self._rows = rows
        self._on_cards = on_cards
        self._columns = columns
        self._manifest = manifest
        self._priority_classes = priority_classes
        self._templates: dict[JobShape, Pod | RowProblem] = {}
        fields = columns.fields
        self.names = [name or "" for name in self._optional(fields.get("name"), _job_name)]
        self.topology_keys = [key or "" for key in self._optional(fields.get("topologyKey"), _topology_key)]
        self._sizes = self._optional(fields.get("count"), self._size, "are single pods")
        self._requests = [
            self._optional(column, partial(self._request, name), f"request no {name}")
            for name, column in columns.requests.items()
        ]
        self._priorities = self._optional(fields.get("priority"), self._priority)
        self._labels = [_label_values(rows[column.name]) for column in columns.labels.values()]
        self._openb = {column_name(name): rows[name] for name in openb_names(rows.table, columns)}

    def _optional(
        self, column: Column | None, parse: Callable[[Column, Cell], Any], if_missing: str = ""
    ) -> list[Any]:
        """Read a column whose cells may be missing, with a note on the consequence."""
        if column is None:
            return [None] * len(self._rows)
        if if_missing and (n_missing := sum(map(cells.is_missing, self._rows[column.name]))):
            self._rows.notes.append(f"{column.name}: jobs without a value, which {if_missing}: {n_missing:,}")
        return self._rows.convert(column.name, partial(parse, column))

    def _size(self, column: Column, cell: Cell) -> int | None:
        if cells.is_missing(cell):
            return None
        return cells.integer(cell, self._rows.decimal(column.name), 1, MAX_PODS)

    def _request(self, resource: str, column: Column, cell: Cell) -> Fraction | None:
        if cells.is_missing(cell):
            return None
        is_bytes = resource in ("memory", "ephemeral-storage") or resource.startswith("hugepages-")
        return cells.quantity(cell, column.unit, self._rows.decimal(column.name), is_bytes=is_bytes)

    def _priority(self, column: Column, cell: Cell) -> int | str | None:
        mapped = [priority for value, priority in column.values.items() if matches(cell, value)]
        value = str(mapped[0]) if mapped else cell
        if isinstance(value, str) and value in self._priority_classes:
            return value
        if not mapped and cells.is_missing(cell):
            return None
        if column.values and not mapped:
            raise ValueError(f"must be one of {', '.join(map(str, column.values))}, not {cells.quoted(cell)}")
        try:
            return cells.integer(value, self._rows.decimal(column.name), -(2**31), 2**31 - 1)
        except ValueError:
            raise ValueError(
                f"{cells.quoted(value)} is no integer or PriorityClass; map it with values"
            ) from None

    def shape(self, position: int) -> JobShape:
        """Return the shape of a valid row, with the requests of each pod."""
        size = self._sizes[position] or 1
        requests = (
            amount / size if (amount := amounts[position]) and column.per_job else amount
            for amounts, column in zip(self._requests, self._columns.requests.values(), strict=True)
        )
        return JobShape(
            size,
            tuple(requests),
            self._priorities[position],
            tuple(values[position] for values in self._labels),
            tuple(cells.text_of(column[position]) for column in self._openb.values()),
        )

    def resources(self, shape: JobShape) -> list[str]:
        """Return the resources whose requests a row supplies, rather than the manifest."""
        return [name for name, amount in zip(self._columns.requests, shape.requests, strict=True) if amount]

    def template(self, shape: JobShape) -> Pod | RowProblem:
        """Return the pod of a shape, or why it has none."""
        key = shape._replace(size=0)
        if key not in self._templates:
            try:
                self._templates[key] = self._template(shape)
            except InputError as error:  # of openb's columns
                self._templates[key] = RowProblem(error.field, error.message)
        return self._templates[key]

    def _template(self, shape: JobShape) -> Pod | RowProblem:
        raw = deepcopy(dict(self._manifest))
        spec, metadata = raw["spec"], raw["metadata"]
        resources = spec["containers"][0].setdefault("resources", {})
        requests = {}
        if self._openb:
            openb = replay_pod_spec(CsvRow("", 0, dict(zip(self._openb, shape.openb, strict=True))))
            requests = openb["containers"][0]["resources"]["requests"]
            spec |= {"affinity": openb["affinity"]} if "affinity" in openb else {}
            if self._on_cards and "resourceClaims" in openb:
                spec["resourceClaims"] = [*(spec.get("resourceClaims") or ()), *openb["resourceClaims"]]
        for (name, column), amount in zip(self._columns.requests.items(), shape.requests, strict=True):
            if amount and "/" in name and amount.denominator != 1:
                remedy = "count thousandths with unit: 1000, here and on the nodes"
                problem = f"gives a pod {float(amount):g} of {name}, which must be whole; {remedy}"
                return RowProblem(column.name, problem)
            if amount:
                step = 1000 if name == "cpu" else 1  # rounded up, as the scheduler does
                requests[name] = format_quantity(Fraction(-(-amount * step // 1), step))
        resources["requests"] = (resources.get("requests") or {}) | requests
        # The API server requires the limit of an extended resource to equal its request.
        limits = {name: text for name, text in requests.items() if "/" in name or "hugepages-" in name}
        resources["limits"] = (resources.get("limits") or {}) | limits
        if shape.priority is not None:
            field = "priorityClassName" if isinstance(shape.priority, str) else "priority"
            spec |= {"priority": None, "priorityClassName": None, field: shape.priority}
        labels = {key: value for key, value in zip(self._columns.labels, shape.labels, strict=True) if value}
        metadata["labels"] = (metadata.get("labels") or {}) | labels
        try:
            pod = one_object(Pod, raw, "")
        except InputError as error:
            return RowProblem("", f"gives an invalid pod: {error.field}: {error.message}")
        assert isinstance(pod, Pod)
        return pod


def _text(cell: Cell) -> str:
    return "" if cell in _MISSING_TEXT else cells.text_of(cell)


def _job_name(column: Column, cell: Cell) -> str:
    text = _text(cell).lower()
    if text in _TOTALS:
        raise ValueError("is a spreadsheet's total; delete the row, or rename the job")
    return re.sub(r"[^a-z0-9]+", "-", text)[:_MAX_NAME].strip("-")


def _topology_key(column: Column, cell: Cell) -> str:
    return "" if cells.is_missing(cell) else _text(cell)


def _label_values(column: Sequence[Cell]) -> list[str]:
    """Return valid label values. One that loses letters, or would equal another, gets a hash."""
    texts = {cell: normalize("NFKC", _text(cell)) for cell in set(column)}
    values = {text: re.sub(r"[^A-Za-z0-9_.-]+", "_", text).strip("_.-") for text in texts.values()}
    uses = Counter(values.values())
    for text, value in values.items():
        if not text.isascii() or len(value) > _MAX_LABEL or (value and value != text and uses[value] > 1):
            values[text] = f"{value[: _MAX_LABEL - 9]}-{crc32(text.encode()):08x}".lstrip("-")
    return [values[texts[cell]] for cell in column]
