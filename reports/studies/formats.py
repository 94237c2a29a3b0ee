"""Render a study's statistics as tables, Markdown, LaTeX or CSV."""

from __future__ import annotations

import csv
import io
import re
from typing import TYPE_CHECKING, Any, Final

from rich.console import Group, RenderableType
from rich.text import Text

from ...models.csv_cells import cell
from .narrow import TerminalTable
from .opening import caveat_lines, caveat_table
from .tables import conclusion, tables

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping

    from ...models.results.study_report import StudyReport
    from .table import Table

_LATEX_ESCAPES: Final = {
    "\\": r"\textbackslash{}",
    "~": r"\textasciitilde{}",
    "^": r"\textasciicircum{}",
    "<": r"\textless{}",
    "[": "{[}",  # At the start of a row, LaTeX would read [ as an argument of the preceding line break.
    ">": r"\textgreater{}",
    "|": r"\textbar{}",
    **{sign: f"\\{sign}" for sign in "&%$#_{}"},
}
_LABEL_FIELDS: Final = ("variant", "family", "scheduler", "first", "second", "tier", "priority")
"""The fields that say what a statistic is about. Each is a column of the CSV."""
_CURVE_AXES: Final = {"steps": "seconds", "points": "ratio"}
"""For each field that holds the points of a curve, the field of a point that is its horizontal position."""

CSV_COLUMNS: Final = ("statistic", *_LABEL_FIELDS, "n", "measure", "at", "value")


def statistics_report(report: StudyReport, name: str | None = None) -> RenderableType:
    """Return the conclusion and all tables, or that of a `name`, as a terminal report."""
    parts: list[RenderableType] = [Text(conclusion(report), style="bold")]
    for table in tables(report, name):
        if table == caveat_table(report):  # as lines, which are never cut
            parts += (Text(f"  {line}") for [line] in table.rows)
            continue
        parts.append(TerminalTable(table))
        if table.note:
            parts.append(Text(f"  {table.note}", style="dim"))
    return Group(*parts)


def statistics_markdown(report: StudyReport, name: str | None = None) -> str:
    """Return the conclusion and all tables, or only that of a `name`, in GitHub's Markdown."""
    parts = [] if name else [f"# {_escape_markdown(conclusion(report))}\n"]
    for table in tables(report, name):
        rules = ["---"] * table.text_columns + ["---:"] * (len(table.columns) - table.text_columns)
        lines = [table.columns, rules, *table.rows]
        cells = "\n".join(f"| {' | '.join(map(_escape_markdown, line))} |" for line in lines)
        note = f"\n{_escape_markdown(table.note)}\n" if table.note else ""
        parts.append(f"## {_escape_markdown(table.title)}\n\n{cells}\n{note}")
    return "\n".join(parts)


def statistics_latex(report: StudyReport, name: str | None = None) -> str:
    r"""Return all tables, or that of a `name`, as LaTeX that takes `\usepackage{booktabs}`."""
    lines = [f"% {' '.join(conclusion(report).split())}", *map(_latex_table, tables(report, name)), ""]
    return "\n".join(lines)


def statistics_csv(report: StudyReport, name: str | None = None) -> str:
    """Return all statistics as one tidy CSV: a line for each number, with its sample size `n`.

    With a `name`, return the cells of that table instead.
    """
    file = io.StringIO()
    if name is not None:
        for table in tables(report, name):
            csv.writer(file, lineterminator="\n").writerows(
                map(_csv_cell, row) for row in (table.columns, *table.rows)
            )
        return file.getvalue()
    writer = csv.DictWriter(file, CSV_COLUMNS, lineterminator="\n")
    writer.writeheader()
    document = report.model_dump(by_alias=False)
    for statistic in (
        "matchups",
        "shares",
        "gaps",
        "values",
        "differences",
        "contests",
        "survival",
        "profiles",
        "findings",
        "effects",
    ):
        for item in document[statistic]:
            names = {name: cell(item[name]) for name in _LABEL_FIELDS if item.get(name) is not None}
            if statistic in ("differences", "findings"):
                names["first"] = cell(f"{item['scheduler']}/{item['variant']}")
                names["second"] = cell(f"{item['baseline_scheduler']}/{item['baseline_variant']}")
            n = item["wins"] + item["ties"] + item["losses"] if statistic == "findings" else item["n"]
            labels = {"statistic": statistic, **names, "n": n}
            writer.writerows({**labels, **number} for number in _numbers(item))
    writer.writerows({"statistic": "conditions", "measure": cell(item.cause)} for item in report.conditions)
    texts = {"caveats": caveat_lines(report.caveats), "extensions": report.extensions, "notes": report.notes}
    for statistic, lines in texts.items():
        writer.writerows({"statistic": statistic, "measure": cell(text)} for text in lines)
    return file.getvalue()


def _csv_cell(text: str) -> object:
    """Keep negative numbers and their intervals, which `cell` would quote as formulas."""
    return text if re.fullmatch(r"-\d[-\d.,() %to]*", text) else cell(text)


def _numbers(item: Mapping[str, Any]) -> Iterator[dict[str, Any]]:
    """Yield the CSV cells of each number in a statistic, including the points of its curve."""
    for name, value in item.items():
        if isinstance(value, (int, float)) and name not in ("n", "priority"):
            yield {"measure": name, "value": int(value) if isinstance(value, bool) else value}
        axis = _CURVE_AXES.get(name)
        if axis:
            for point in value:
                for measure, number in point.items():
                    if measure != axis:
                        yield {"measure": measure, "at": point[axis], "value": number}


def _escape_markdown(text: str) -> str:
    return re.sub(r"([\\`*_\[\]<>|])", r"\\\1", _one_line(text)) if text not in ("---", "---:") else text


def _latex_table(table: Table) -> str:
    columns = "l" * table.text_columns + "r" * (len(table.columns) - table.text_columns)
    lines = [" & ".join(map(_escape_latex, line)) + r" \\" for line in (table.columns, *table.rows)]
    note = ["", rf"\par\smallskip\footnotesize {_escape_latex(table.note)}"] if table.note else []
    return "\n".join(
        [
            "",
            r"\begin{table}",
            r"\centering",
            rf"\caption{{{_escape_latex(table.title)}}}",
            rf"\begin{{tabular}}{{{columns}}}",
            r"\toprule",
            lines[0],
            r"\midrule",
            *lines[1:],
            r"\bottomrule",
            r"\end{tabular}",
            *note,
            r"\end{table}",
        ]
    )


def _escape_latex(text: str) -> str:
    return "".join(_LATEX_ESCAPES.get(character, character) for character in _one_line(text))


def _one_line(text: str) -> str:
    """Join the lines of a name or an error message, which would otherwise split its row."""
    return " ".join(text.split())
