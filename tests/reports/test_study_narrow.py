"""A study's table that is too wide for the terminal is split into narrower ones."""

import io

from kubestow.reports.studies.narrow import TerminalTable, split
from kubestow.reports.studies.table import Table
from kubestow.reports.terminal.output import show

TABLE = Table(
    "Title",
    ["name", "first", "second", "third", "fourth"],
    [["a", "1" * 20, "2" * 20, "3" * 20, "4" * 20], ["b", "5", "6", "", ""]],
    text_columns=1,
)


def test_table_that_fits_is_not_split():
    assert split(TABLE, 98) == [TABLE]


def test_parts_repeat_the_labels_and_omit_empty_rows():
    first, second = split(TABLE, 97)
    assert (first.columns, second.columns) == (["name", "first", "second", "third"], ["name", "fourth"])
    assert (second.title, second.rows) == ("Title (continued)", [["a", "4" * 20]])


def test_table_is_split_at_its_second_half():
    assert [len(part.columns) for part in split(TABLE._replace(second_half=3), 97)] == [3, 3]


def test_narrow_terminal_shows_tables_instead_of_records(monkeypatch):
    monkeypatch.setenv("COLUMNS", "60")
    show(TerminalTable(TABLE), file := io.StringIO())
    lines = file.getvalue().splitlines()
    assert ["name", "third", "fourth"] in map(str.split, lines)
    assert max(map(len, lines)) <= 60
