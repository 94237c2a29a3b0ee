"""Tables that are longer than a page have their rows grouped by kind, or are truncated with a count."""

import io

import pytest
from rich.console import Group

from kubestow.reports.terminal.output import section, show
from kubestow.reports.terminal.page import Layout
from kubestow.reports.terminal.section import RowGroup


class Terminal(io.StringIO):
    def isatty(self):
        return True


def printed(rows, kinds=(), layout=None, file=None, **more):
    file = file or io.StringIO()
    show(Group(*section("Pods", ("pod", "why"), rows, (), "pods", row_groups=kinds, **more)), file, layout)
    return file.getvalue().splitlines()[1:]


def pods(number, reasons=1):
    """Return `number` rows of pods that cycle through `reasons` reasons, and the group of each row."""
    rows = [(f"p{k}", f"reason {k % reasons}, {k}") for k in range(number)]
    return rows, [RowGroup([f"p{k}"], (f"reason {k % reasons}",)) for k in range(number)]


@pytest.mark.parametrize("number", [0, 1, 40, 41])
def test_short_table_is_not_grouped(number):
    rows, kinds = pods(number)
    text = printed(rows, kinds)
    assert len(text) == (3 + number if number else 0)
    assert [line.split()[0] for line in text[3:]] == [f"p{k}" for k in range(number)]


def test_long_table_is_grouped_by_kind():
    text = printed(*pods(1000, reasons=2))
    assert text[3].split(maxsplit=1) == ["p0", "reason 0, 0"]
    assert [line.strip() for line in text[12:]] == [
        "p9                                reason 1, 9",
        "495 pods: such as p10, p12, p14   reason 0",
        "495 pods: such as p11, p13, p15   reason 1",
        "990 pods grouped by kind (--all shows every row)",
    ]


def collapse_spaces(lines):
    return [" ".join(line.split()) for line in lines]


def test_groups_are_sorted_by_size_and_truncated():
    rows, kinds = pods(100, reasons=60)
    rare = RowGroup(["x", "y", "z"], ("three times",))
    text = printed([*rows, ("x, y, z", "three times")], [*kinds, rare])
    ungrouped, grouped = text[3:13], text[13:-1]
    assert [line.split()[0] for line in ungrouped] == [f"p{k}" for k in range(10)]
    assert len(grouped) == 30
    assert collapse_spaces(grouped[:2]) == ["3 pods: x, y, z three times", "2 pods: p10, p70 reason 10"]
    assert text[-1] == "  93 pods grouped by kind, 31 kinds omitted (--all shows every row)"


def test_group_counts_names_instead_of_rows():
    rows = [(f"p{k}, q{k}", f"{k}") for k in range(60)]
    kinds = [RowGroup([f"p{k}", f"q{k}"], ("all alike",)) for k in range(60)]
    assert collapse_spaces(printed(rows, kinds)[-2:-1]) == ["100 pods: such as p10, q10, p11 all alike"]


def test_rows_without_kinds_are_counted():
    rows, _ = pods(100)
    assert printed(rows)[-1] == "  and 60 more pods (--all shows every row)"


@pytest.mark.parametrize("kinds", [True, False], ids=["grouped", "counted"])
def test_all_shows_every_row(kinds):
    rows, row_groups = pods(200, reasons=3)
    text = printed(rows, row_groups if kinds else (), Layout(show_all=True))
    assert [line.split()[0] for line in text[3:]] == [f"p{k}" for k in range(200)]


def test_no_headers_prints_only_rows():
    rows, _ = pods(2)
    assert printed(rows, layout=Layout(headers=False)) == ["  p0   reason 0, 0", "  p1   reason 0, 1"]


def test_headings_do_not_widen_table_without_them():
    file = io.StringIO()
    show(Group(*section("t", ("a long heading", "b"), [("x", "y")])), file, Layout(headers=False))
    assert file.getvalue() == "\n  x   y\n"


@pytest.mark.parametrize(
    "lines, rows",
    [
        pytest.param("30", 25, id="rows fit with title and prompt"),
        pytest.param("8", 10, id="at least ten rows"),
        pytest.param("400", 40, id="at most as many rows as in a file"),
    ],
)
def test_row_limit_follows_terminal_height(lines, rows, monkeypatch):
    monkeypatch.setenv("LINES", lines)
    monkeypatch.setenv("TERM", "xterm")
    monkeypatch.setenv("NO_COLOR", "1")
    all_rows, _ = pods(500)
    text = printed(all_rows, file=Terminal())
    assert sum(line.lstrip().startswith("p") and "reason" in line for line in text) == rows
    assert text[-1].rstrip() == f"  and {500 - rows} more pods (--all shows every row)"


def test_pipe_ignores_terminal_height(monkeypatch):
    monkeypatch.setenv("LINES", "12")
    rows, _ = pods(500)
    assert printed(rows)[-1] == "  and 460 more pods (--all shows every row)"
