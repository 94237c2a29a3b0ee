"""Flags, Python names, JSON fields, metrics and stored files of release 0.1.0 keep working.

The files in data/compat were recorded with that release. Do not regenerate them.
"""

import inspect
import json
import re
import shutil
from importlib import import_module
from pathlib import Path

import pytest
import yaml
from click.testing import CliRunner
from support.paths import DATA

from kubestow.cli import main

SURFACE = json.loads((DATA / "compat" / "surface.json").read_text())


def run(line, code=0):
    result = CliRunner().invoke(main, line.split())
    assert result.exit_code == code, result.output
    return result


@pytest.fixture
def stored(tmp_path, monkeypatch):
    monkeypatch.chdir(shutil.copytree(DATA / "compat" / "stored", tmp_path / "stored"))
    # A study resumes only with the versions that started it.
    manifest = Path("study-half/study.json")
    study = json.loads(manifest.read_text())
    study["versions"].update(
        re.findall(r"(kubestow|ortools|python) ([^\s,)]+)", run("version").stdout.lower())
    )
    manifest.write_text(json.dumps(study))


@pytest.mark.parametrize("name", SURFACE["commands"])
def test_released_flags_are_accepted(name):
    command = main
    for word in name.split():
        command = command.commands[word]
    options = {flag: option for option in command.params for flag in option.opts if flag.startswith("-")}
    recorded = {flag: old for old in SURFACE["commands"][name]["flags"] for flag in old["names"]}
    for flag, old in recorded.items():
        assert options[flag].is_flag != old["value"], flag
        for choice in old.get("choices", ()):  # Raises if the value is no longer accepted.
            options[flag].process_value(command.context_class(command), choice)
    assert all(recorded[flag].get("required") for flag, option in options.items() if option.required)


def resolve(name):
    module, _, path = name.partition(":")
    target = import_module(module)
    for part in path.split("."):
        if part in getattr(target, "__dataclass_fields__", ()):
            return None
        target = getattr(target, part[:-2])("x") if part.endswith("()") else getattr(target, part)
    return target


@pytest.mark.filterwarnings("ignore::pydantic.PydanticDeprecationWarning")
def test_released_names_and_parameters_exist():
    for name, old in SURFACE["python"].items():
        target = resolve(name)
        if old is None:
            continue
        new = inspect.signature(target).parameters
        required = {p.name for p in new.values() if p.default is p.empty and "VAR" not in p.kind.name}
        assert required <= {parameter for parameter, _, needed in old if needed}, name
        for position, (parameter, kind, _) in enumerate(old):
            assert parameter in new, name
            if "POSITIONAL" in kind:
                assert (list(new).index(parameter), new[parameter].kind.name) == (position, kind), name


def fields(value, path=""):
    yield path
    if isinstance(value, dict):
        for key, item in value.items():
            yield from fields(item, f"{path}.{key}")
    elif isinstance(value, list):
        for item in value:
            yield from fields(item, f"{path}[]")


def value_at(value, path):
    for key in path.split("."):
        value = value[key]
    return (
        {tier["name"]: tier["value"] for tier in value if tier["value"]} if path.endswith("tiers") else value
    )


@pytest.mark.parametrize("use", SURFACE["uses"], ids=lambda use: use["run"])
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
    for name, old in SURFACE["metrics"].items():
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
