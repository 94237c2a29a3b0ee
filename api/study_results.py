"""The results of a study, in memory or in a folder. Both have the same statistics, tables and figures."""

from __future__ import annotations

from dataclasses import dataclass
from itertools import zip_longest
from typing import TYPE_CHECKING, Any

from ..models.errors import KubestowError
from .arguments import require_one_of
from .frames import Frame, frame
from .results import Result

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence
    from pathlib import Path

    from matplotlib.figure import Figure
    from rich.console import RenderableType

    from ..models.results.study import Study
    from ..models.results.study_report import StudyReport
    from ..studies.folder import StudyContents, StudyFolder


def _with_parameters(fields: dict[str, Any], parameters: Mapping[str, object]) -> dict[str, Any]:
    return fields | {f"knob_{name}" if name in fields else name: value for name, value in parameters.items()}


class _Runs(Result):
    """The runs of a study."""

    def _contents(self) -> StudyContents:
        raise NotImplementedError

    def _statistics(
        self, tier: str | Sequence[str] | None = None, baseline: str | None = None
    ) -> StudyReport:
        from ..studies.report import statistics_of

        return statistics_of(self._contents(), tier=tier, baseline=baseline)

    def _statistics_report(self) -> RenderableType:
        from ..reports.studies.formats import statistics_report

        return statistics_report(self.statistics.model_copy(update={"conditions": ()}))  # `Result` adds them

    @property
    def statistics(self) -> StudyReport:
        """The document of `kubestow study-report -o json`."""
        return self._statistics()

    def runs(self) -> Frame:
        """Return a data frame with a row for each tier of each run that is done, or for its error."""
        from ..studies.axes import axes_of, typed

        rows = self._contents().rows_in_plan_order()
        axes = axes_of({row.instance: row.family for row in rows})
        return frame(
            _with_parameters(row.model_dump() | {"instance_name": row.instance}, typed(axes[row.instance]))
            for row in rows
        )

    def tables(
        self,
        output: str = "markdown",
        *,
        tier: str | Sequence[str] | None = None,
        baseline: str | None = None,
        table: str | None = None,
    ) -> str:
        """Return the tables of `study-report` as `markdown`, `latex`, `csv` or `html`.

        `tier`, `baseline` and `table` are as its options.
        """
        from .reporting import STUDY_FORMATS

        require_one_of("output", output, tuple(STUDY_FORMATS))
        return STUDY_FORMATS[output](self._statistics(tier, baseline), table)

    def plot(
        self,
        path: str | Path | None = None,
        figure: str = "values",
        *,
        tier: str | Sequence[str] | None = None,
        parameter: str | None = None,
    ) -> Figure:
        """Return a matplotlib figure of `study-report`, and write it to any `.svg`, `.png` or `.pdf` file."""
        from ..reports.plots.images import save
        from ..reports.plots.studies import figure_of

        return save(path, lambda: figure_of(self._statistics(tier), figure, parameter))


@dataclass(frozen=True, eq=False, repr=False)
class Studied(_Runs):
    """Many instances, each solved by several schedulers.

    A study of scenarios, or without optimal or greedy, has no tiers in `study`. It prints its statistics,
    and its `to_frame` is `runs`.

    Attributes
    ----------
    study : Study
        The document of `kubestow study`.
    """

    study: Study
    _runs: StudyContents | None = None
    _cases: tuple[tuple[str, str], ...] = ()

    def _contents(self) -> StudyContents:
        if self._runs is None:
            raise KubestowError("this result has no runs; use the result of Study.run")
        return self._runs

    @property
    def _has_table(self) -> bool:
        """Whether `study` has the values of all runs."""
        rows = self._runs.rows_in_plan_order() if self._runs else []
        has_both = {"optimal", "greedy"} <= {row.scheduler for row in rows}
        return not rows or (has_both and all(row.measurement is None for row in rows))

    def report(self) -> RenderableType:
        """Return the report of `kubestow study`."""
        from ..reports.studies.summary import study_report

        return study_report(self.study) if self._has_table else self._statistics_report()

    def plot(
        self,
        path: str | Path | None = None,
        figure: str = "",
        *,
        tier: str | Sequence[str] | None = None,
        parameter: str | None = None,
    ) -> Figure:
        """Return a matplotlib figure of `study-report`, and write it to any `.svg`, `.png` or `.pdf` file.

        The default is each instance's gaps to the bound, or `values` with a `tier` or `parameter`.
        """
        from ..reports.plots.figures import gaps
        from ..reports.plots.images import save

        if figure or tier or parameter or not self._has_table:
            return super().plot(path, figure or "values", tier=tier, parameter=parameter)
        return save(path, lambda: gaps(self.study))

    def to_frame(self) -> Frame:
        """Return a data frame with a row for each tier of each instance, and a column for each scheduler."""
        if not self._has_table:
            return self.runs()
        rows: list[dict[str, Any]] = []
        for item, case in zip_longest(self.study.instances, self._cases):
            fields = item.model_dump(exclude={"tiers", "knobs", "named_admissible"})
            fields = _with_parameters(fields, item.knobs or {})
            for tier in item.tiers or [None]:
                row = fields | (tier.model_dump(exclude={"named"}) if tier else {})
                named = tier.named if tier and tier.named else {}
                row |= {f"scheduler_{name}" if name in row else name: value for name, value in named.items()}
                instance, variant = case or (item.instance, "default")
                row.setdefault("instance_name", instance)
                row.setdefault("variant", variant)
                rows.append(row)
        return self._frame(rows)


@dataclass(frozen=True, eq=False, repr=False)
class StudiedFolder(_Runs):
    """The current contents of a study folder.

    Attributes
    ----------
    folder : StudyFolder
        The output of `kubestow study STUDY.yaml --into DIR`, which may still be running.
    """

    folder: StudyFolder

    def _contents(self) -> StudyContents:
        return self.folder.contents()

    @property
    def _document(self) -> StudyReport:
        return self.statistics

    def report(self) -> RenderableType:
        """Return the report of `kubestow study-report`."""
        return self._statistics_report()

    def to_frame(self) -> Frame:
        """Return the same data frame as `runs`."""
        return self.runs()
