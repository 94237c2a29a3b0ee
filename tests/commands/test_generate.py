"""`kubestow generate`: what is printed, written and refused."""

import gzip
import json
import os
from pathlib import Path

import pytest
import yaml
from click.testing import CliRunner

from kubestow.cli import main
from kubestow.instances.generators.registry import FAMILIES, generate


def run(*arguments, code=0):
    result = CliRunner().invoke(main, ["generate", *map(str, arguments)])
    assert result.exit_code == code, result.output
    return result


def test_families_are_listed():
    listing = run().stdout
    assert all(f"\n  {name} " in listing for name in FAMILIES)
    assert run("--list").stdout == listing


def test_family_parameters_are_listed():
    listing = run("devices", "--list").stdout
    assert all(f"\n  {parameter.name} " in listing for parameter in FAMILIES["devices"].parameters)
    assert "whole, shared, partitioned" in listing


def test_yaml_has_one_document_per_object():
    output = run("spread", "--seed", 2, "--nodes", 4, "--set", "in-use=0").stdout
    assert list(yaml.safe_load_all(output)) == generate("spread", 2, nodes=4, in_use=0.0)
    assert "&id" not in output


def test_json_is_list():
    output = json.loads(run("devices", "--format", "json").stdout)
    assert output == {"apiVersion": "v1", "kind": "List", "items": generate("devices")}


@pytest.mark.slow
@pytest.mark.parametrize("name, read", [
    pytest.param("r.yaml", lambda data: list(yaml.safe_load_all(data)), id="YAML file extension"),
    pytest.param("r.yaml.gz", lambda data: list(yaml.safe_load_all(gzip.decompress(data))), id="YAML, gzip"),
    pytest.param("r.json", lambda data: json.loads(data)["items"], id="JSON file extension"),
    pytest.param("r.json.gz", lambda data: json.loads(gzip.decompress(data))["items"], id="JSON, gzip"),
    pytest.param("r", lambda data: list(yaml.safe_load_all(data)), id="unknown extension defaults to YAML"),
])  # fmt: skip
def test_file_extension_selects_format(name, read, tmp_path):
    file = tmp_path / name
    assert run("volumes", "-o", file).stdout == ""
    assert read(file.read_bytes()) == generate("volumes")
    assert [entry.name for entry in tmp_path.iterdir()] == [name]


@pytest.mark.parametrize("name", ["json", "yaml", "table", "wide"])
@pytest.mark.parametrize("options", [(), ("--count", 1)])
def test_format_name_as_output_file_is_rejected(name, options, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    stderr = run("spread", "-o", name, *options, code=2).stderr
    assert "-o is a file or folder" in stderr
    assert (f"--format {name}" in stderr) == (name in ("json", "yaml"))
    assert not list(tmp_path.iterdir())
    run("spread", "-o", f"./{name}", *options)
    assert (tmp_path / name).exists()


@pytest.mark.parametrize("name", ["/dev/stdout", "/dev/fd/1"])
def test_dev_stdout_writes_to_standard_output(name):
    assert run("one-app", "-o", name).stdout == run("one-app").stdout


@pytest.mark.skipif(not Path("/dev/fd").exists(), reason="the system has no names for open files")
def test_output_to_dev_fd_pipe_works():
    """A shell's process substitution, such as `>(gzip > round.gz)`, passes a path of this form."""
    reading, writing = os.pipe()
    assert run("one-app", "-o", f"/dev/fd/{writing}").stdout == ""
    os.close(writing)
    with os.fdopen(reading) as pipe:
        assert pipe.read() == run("one-app").stdout


def test_count_writes_one_file_per_seed(tmp_path):
    folder = tmp_path / "new" / "rounds"
    output = run("spread", "--seed", 5, "--count", 2, "-o", folder, "--format", "json").stdout
    files = [folder / "spread-5.json", folder / "spread-6.json"]
    assert output.split() == [str(file) for file in files]
    assert sorted(folder.iterdir()) == files
    assert json.loads(files[1].read_text())["items"] == generate("spread", 6)


def test_existing_files_are_overwritten_only_with_force(tmp_path):
    arguments = ("spread", "--count", 1, "-o", tmp_path)
    run(*arguments)
    file = tmp_path / "spread-0.yaml"
    first = file.read_text()
    result = run(*arguments, "--nodes", 3, code=2)
    assert f"{tmp_path}: already contains spread-0.yaml; --force overwrites it" in result.stderr
    assert file.read_text() == first
    run(*arguments, "--nodes", 3, "--force")
    assert file.read_text() != first


def test_folder_with_other_files_is_left_alone(tmp_path):
    (tmp_path / "notes.txt").touch()
    result = run("spread", "--count", 1, "-o", tmp_path, "--force", code=2)
    assert "unrelated file notes.txt; choose another folder" in result.stderr
    assert [entry.name for entry in tmp_path.iterdir()] == ["notes.txt"]


REFUSED = {
    "an unknown family": (("sprea",), "there is no family 'sprea'"),
    "an unknown parameter": (("spread", "--set", "x=1"), "spread has no parameter 'x'"),
    "a parameter without a value": (("spread", "--set", "density"), "expected NAME=VALUE"),
    "a value out of range": (("spread", "--set", "density=2"), "density=2.0: the value must be a number"),
    "a value of another type": (("spread", "--nodes", "many"), "nodes=many: the value must be an integer"),
    "a seed below zero": (("spread", "--seed", "-1"), "-1 is not in the range"),
    "a count without a folder": (("spread", "--count", "2"), "--count takes a folder: -o DIR"),
    "parameters without a family": (("--nodes", "3"), "--nodes requires a FAMILY"),
    "a seed without a family": (("--seed", "3"), "--seed requires a FAMILY"),
    "a format without a family": (("--list", "--format", "json"), "--format requires a FAMILY"),
    "output file with --list": (("spread", "--list", "-o", "x"), "-o cannot be combined with --list"),
    "seed with --list": (("spread", "--list", "--seed", "0"), "--seed cannot be combined with --list"),
    "parameter set by two options": (("spread", "--nodes", "3", "--set", "nodes=5"), "nodes is given twice"),
    "one parameter twice": (("spread", "--set", "in_use=0", "--set", "in-use=1"), "in_use is given twice"),
    "force for one file": (("spread", "--force", "-o", "x"), "--force requires --count"),
    "a folder that is a file": (("spread", "--count", "1", "-o", __file__), "cannot be used as a folder"),
}  # fmt: skip


@pytest.mark.parametrize("arguments, message", REFUSED.values(), ids=REFUSED)
def test_bad_usage_is_one_line(arguments, message):
    error = run(*arguments, code=2).stderr
    assert message in error
    assert len(error.splitlines()) == 1
