"""The pages of results: each benchmark writes its own section between its own markers."""

import platform
import re
from collections.abc import Mapping, Sequence
from dataclasses import replace
from importlib.metadata import version
from pathlib import Path
from typing import Any, Final

from kubestow.runtime.cpus import available_cpus
from kubestow.runtime.output_file import write_file

from .registry import BenchSpec
from .revision import UNKNOWN

PAGE: Final = Path(__file__).resolve().parent.parent / "docs" / "benchmarks.md"
SELF_CHECKS: Final = PAGE.with_name("self-checks.md")
STORED: Final = Path(__file__).resolve().with_name("results.md")
"""The tables that the manual does not show."""
IMAGES: Final = PAGE.parent / "img"


def section(spec: BenchSpec, rows: Sequence[Mapping[str, Any]]) -> str:
    """Return a benchmark's section in Markdown, without its markers."""
    partial_note = "" if len(rows) >= len(spec.cases) else f", {len(rows)} of {len(spec.cases)} cases"
    revisions = " and ".join(dict.fromkeys(row.get("revision", UNKNOWN) for row in rows))
    lines = [
        f"## {spec.title}",
        "",
        spec.description.strip(),
        "",
        f"`python -m benchmarks {spec.name} --write`, {revisions}, {environment_summary()}{partial_note}:",
        "",
        *tables(spec, rows),
    ]
    if spec.draw is not None:
        lines += ["", f"![{spec.title}](img/{image_path(spec).name})"]
    return "\n".join(lines)


def image_path(spec: BenchSpec) -> Path:
    """Return the file of a benchmark's plot."""
    return IMAGES / f"benchmark-{spec.name}.svg"


def tables(spec: BenchSpec, rows: Sequence[Mapping[str, Any]]) -> list[str]:
    """Return the lines of a benchmark's table, and of its further one."""
    if (further := spec.further_table) is None:
        return table(spec, rows)
    selected = [row for row in rows if further.only_with in row]
    second = table(replace(spec, columns=further.columns), selected)
    return [*table(spec, rows), "", further.description.strip(), "", *second]


def table(spec: BenchSpec, rows: Sequence[Mapping[str, Any]]) -> list[str]:
    """Return the table as aligned lines of Markdown, numbers on the right."""
    cells = [[column.heading for column in spec.columns]]
    table_rows = rows if spec.table_rows is None else spec.table_rows(rows)
    cells += [[column.cell.format(**row) for column in spec.columns] for row in table_rows]
    widths = [max(len(line[k]) for line in cells) for k in range(len(spec.columns))]
    header, *body = (_table_line(line, widths) for line in cells)
    separator = "|" + "|".join("-" * (width + 1) + ":" for width in widths) + "|"
    return [header, separator, *body]


def _table_line(cells: Sequence[str], widths: Sequence[int]) -> str:
    return "| " + " | ".join(cell.rjust(width) for cell, width in zip(cells, widths, strict=True)) + " |"


def environment_summary() -> str:
    """Describe the hardware and software of this run."""
    cores = available_cpus()
    software = f"Python {platform.python_version()}, numpy {version('numpy')}"
    return f"{cores} cores of {cpu_model()}, {software}"


def cpu_model(cpuinfo: Path = Path("/proc/cpuinfo")) -> str:
    """Return the CPU's model name, or its architecture if the system gives none."""
    lines = cpuinfo.read_text().splitlines() if cpuinfo.exists() else []
    names = (line.partition(":")[2].strip() for line in lines if line.startswith("model name"))
    return next(names, platform.machine())


def replace_section(page: str, name: str, text: str) -> str:
    """Return the page with a section put between its markers; a new section comes last."""
    begin, end = f"<!-- benchmark: {name} -->\n", f"<!-- end: {name} -->\n"
    block = f"{begin}{text}\n{end}"
    before, start_marker, rest = page.partition(begin)
    if not start_marker:
        return f"{page.rstrip()}\n\n{block}"
    _, end_marker, after = rest.partition(end)
    if not end_marker:
        raise ValueError(f"the section of {name} has no end marker")
    return before + block + after


def with_links_to_manual(text: str) -> str:
    """Return a section whose links and pictures, written for the manual's folder, work from `STORED`."""
    return re.sub(r"\]\((?=[\w/-]+\.(?:md|svg))", "](../docs/", text)


def write_section(name: str, text: str, page: Path | None = None) -> None:
    """Write a section into a page: by default the manual's page that has it, or else `STORED`."""
    in_manual = (each for each in (PAGE, SELF_CHECKS) if f"<!-- end: {name} -->" in each.read_text("utf-8"))
    page = page or next(in_manual, STORED)
    if page == STORED:
        text = with_links_to_manual(text)
    write_file(page, replace_section(page.read_text(encoding="utf-8"), name, text))
