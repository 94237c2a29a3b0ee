"""Flags, JSON fields, metrics and stored files of every release keep working.

Each folder of data/compat was recorded with the release that it is named after. Do not regenerate them.
`support.record_release` records a new one.
"""

import json
import re
from pathlib import Path

import pytest
import yaml
from click.testing import CliRunner
from support.paths import ROOT
from support.public_surface import SURFACES, fields, recorded, value_at
from support.stored_files import RELEASES, copy_stored_files

from kubestow import __version__
from kubestow.cli import main


def run(line, code=0):
    result = CliRunner().invoke(main, line.split())
    assert result.exit_code == code, result.output
    return result


@pytest.fixture
def release():
    """The release whose files `stored` has, unless a test has this parameter."""
    return RELEASES[0]


@pytest.fixture
def stored(release, tmp_path, monkeypatch):
    """Work in a copy of the files that a release stored."""
    monkeypatch.chdir(copy_stored_files(release, tmp_path / "stored"))
    # A study resumes only with the versions that started it.
    manifest = Path("study-half/study.json")
    study = json.loads(manifest.read_text())
    study["versions"].update(
        re.findall(r"(kubestow|ortools|python) ([^\s,)]+)", run("version").stdout.lower())
    )
    manifest.write_text(json.dumps(study))


def test_every_release_in_the_changelog_is_recorded():
    released = re.findall(r"(?m)^## (\d\S+)", (ROOT / "CHANGELOG.md").read_text())
    assert released
    assert set(released) <= set(RELEASES)
    assert released[0] == __version__


@pytest.mark.parametrize("name", dict(recorded("commands")))
def test_released_flags_are_accepted(name):
    command = main
    for word in name.split():
        command = command.commands[word]
    options = {flag: option for option in command.params for flag in option.opts if flag.startswith("-")}
    records = [old for each, about in recorded("commands") if each == name for old in about["flags"]]
    old_flags = [(flag, old) for old in records for flag in old["names"]]
    for flag, old in old_flags:
        took_value, takes_value = old["value"], not options[flag].is_flag
        assert takes_value == took_value, flag
        for choice in old.get("choices", ()):  # Raises if the value is no longer accepted.
            options[flag].process_value(
                command.context_class(command), [choice] if options[flag].multiple else choice
            )
        assert old.get("required") or not options[flag].required, flag
    assert {flag for flag, option in options.items() if option.required} <= dict(old_flags).keys()


@pytest.mark.parametrize(
    "release, use",
    [
        pytest.param(release, use, id=f"{release}: {use['run']}")
        for release, surface in SURFACES.items()
        for use in surface["uses"]
    ],
)
def test_stored_files_load_and_json_fields_remain(use, stored):
    result = run(use["run"])
    if "fields" in use:
        document = json.loads(result.stdout)
        assert set(use["fields"]) <= set(fields(document))
        assert {path: value_at(document, path) for path in use["values"]} == use["values"]
        assert all(
            item["formatVersion"] == 1 for item in (document if isinstance(document, list) else [document])
        )


def test_released_metrics_are_exported(stored):
    text = run("exporter --once snapshot.json.gz --workers 1").stdout
    for name, old in recorded("metrics"):
        assert f"# TYPE {name} {old['type']}\n" in text
        assert all(re.search(rf'(?m)^{name}{{.*\b{label}="', text) for label in old["labels"]), name


@pytest.mark.parametrize(
    "file, line",
    [
        ("plan.json", "check plan.json"),
        ("why.json", "check why.json"),
        ("why.json", "report comparison.json --why why.json -o page.html"),
        ("simulation.json", "report simulation.json -o page.html"),
        ("comparison.json", "apply-plan comparison.json --scheduler optimal"),
        ("comparison.json", "compare snapshot.json.gz --fail-on-regression comparison.json"),
        ("purchase.yaml", "what-if snapshot.json.gz --scenario purchase.yaml"),
        ("suite/suite.yaml", "regress check suite"),
        ("suite/best-known.yaml", "regress check suite"),
    ],
)
def test_later_format_version_is_refused(file, line, stored):
    Path(file).write_text(json.dumps({**yaml.safe_load(Path(file).read_text()), "formatVersion": 2}))
    [error] = run(f"{line} -q", code=2).stderr.splitlines()
    assert f"{file}: formatVersion: " in error
    assert "not 2; upgrade kubestow" in error
