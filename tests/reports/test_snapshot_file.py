"""A snapshot is written completely or not at all."""

import json

import pytest

from kubestow.reports.files.snapshot_file import snapshot_file

POD = {"kind": "Pod", "metadata": {"name": "p" * 100}}


@pytest.mark.parametrize("number", [0, 1, 3])
def test_standard_output_gets_whole_list(number, capfdbinary):
    with snapshot_file("-") as items:
        for _ in range(number):
            items.add(POD)
        assert capfdbinary.readouterr().out == b""
    assert json.loads(capfdbinary.readouterr().out)["items"] == [POD] * number


def abort_write(path, error):
    with snapshot_file(path) as items:
        for _ in range(1000):
            items.add(POD)
        raise error


@pytest.mark.parametrize("error", [KeyboardInterrupt, ValueError])
def test_aborted_write_prints_nothing(error, capfdbinary):
    with pytest.raises(error):
        abort_write("-", error)
    assert capfdbinary.readouterr().out == b""


@pytest.mark.parametrize("name", ["s.json", "s.json.gz"])
def test_aborted_write_preserves_existing_file(name, tmp_path):
    file = tmp_path / name
    file.write_text("of yesterday")
    with pytest.raises(KeyboardInterrupt):
        abort_write(str(file), KeyboardInterrupt)
    assert [(entry.name, entry.read_text()) for entry in tmp_path.iterdir()] == [(name, "of yesterday")]
