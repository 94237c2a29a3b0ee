"""Record the installed kubestow in data/compat: its stored files, and its new flags and fields.

Usage: `PYTHONPATH=tests python -m support.record_release [FOLDER]`; the folder defaults to the version.
"""

import json
import re
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

import click

import kubestow
from kubestow.cli import main
from support.public_surface import SURFACES, fields, recorded, value_at
from support.stored_files import COMPAT

ANSWERS = {
    "plan.json": "solve snapshot.json.gz --workers 1",
    "weighted.json": "solve snapshot.json.gz --weight-by cpu --workers 1",
    "comparison.json": "compare snapshot.json.gz --workers 1",
    "why.json": "explain snapshot.json.gz mill/giant-0 --why --workers 1",
    "drain.json": "drain snapshot.json.gz n-1 --workers 1",
    "rebalance.json": "rebalance snapshot.json.gz --goal free-nodes --workers 1",
    "provision.json": "provision snapshot.json.gz --node-groups node-groups.yaml --workers 1",
    "what-if.json": "what-if snapshot.json.gz --scenario what-if.yaml --workers 1",
    "simulation.json": "simulate scenario.yaml",
}
FOLDERS = {
    "suite": "regress init suite snapshot.json.gz guard-service --workers 1",
    "study-done": "study study.yaml --into study-done --workers 1",
    "study-half": "study study.yaml --into study-half --rows csv --workers 1",
}
STABLE_FIELD = re.compile(r"((\[\])*\.(?!progress\b|methods\b)[a-z][A-Za-z]*)+")
"""A path without the name of an object, and outside the parts that depend on the course of a search."""


def run(line, folder):
    command = [sys.executable, "-m", "kubestow", *line.split()]
    return subprocess.run(command, cwd=folder, stdout=subprocess.PIPE, text=True, check=True).stdout


def store_files(work, target):
    """Write the answers, the suite and the studies in `work`, and copy them to `target`."""
    for name, line in ANSWERS.items():
        (work / name).write_text(run(f"{line} -q -o json", work))
        shutil.copy(work / name, target)
    for line in FOLDERS.values():
        run(f"{line} -q", work)
    shutil.rmtree(work / "study-half" / "runs")
    for name in FOLDERS:
        shutil.copytree(work / name, target / name, ignore=shutil.ignore_patterns(".*", "*lock"))


def commands(command=main, name=""):
    """Yield the name of each command and its flags."""
    options = [option for option in command.params if isinstance(option, click.Option)]
    yield name, [flag_record(option) for option in options]
    for word in command.list_commands(click.Context(command)) if isinstance(command, click.Group) else ():
        yield from commands(command.get_command(click.Context(command), word), f"{name} {word}".strip())


def flag_record(option):
    record = {"names": option.opts, "value": not option.is_flag}
    if isinstance(option.type, click.Choice):
        record["choices"] = list(option.type.choices)
    return record | ({"required": True} if option.required else {})


def new_commands():
    known = {
        (name, flag, choice)
        for name, about in recorded("commands")
        for old in about["flags"]
        for flag in old["names"]
        for choice in (None, *old.get("choices", ()))
    }
    for name, flags in commands():
        new_flags = [
            new
            for new in flags
            if any((name, f, c) not in known for f in new["names"] for c in (None, *new.get("choices", ())))
        ]
        if new_flags:
            yield name, {"flags": new_flags}


def new_metrics(work):
    text = run("exporter --once snapshot.json.gz --workers 1 -q", work)
    for name, kind in re.findall(r"(?m)^# TYPE (kubestow_\w+) (\w+)", text):
        labels = re.findall(r'(\w+)="', "".join(re.findall(rf"(?m)^{name}{{(.*)}}", text)))
        if (name, record := {"type": kind, "labels": sorted(set(labels))}) not in recorded("metrics"):
            yield name, record


def uses(work):
    """Yield each earlier use with its present values, and with the fields that no record has yet."""
    earlier = [use for surface in SURFACES.values() for use in surface["uses"]]
    for line, use in {use["run"]: use for use in earlier}.items():
        output = run(line, work)
        if "fields" not in use:
            yield {"run": line}
            continue
        document = json.loads(output)
        known = {path for each in earlier if each["run"] == line for path in each["fields"]}
        yield {
            "run": line,
            "values": {path: value_at(document, path) for path in use["values"]},
            "fields": sorted(filter(STABLE_FIELD.fullmatch, set(fields(document)) - known)),
        }


def surface_text(surface):
    """Format a record as JSON with one line for each entry."""
    sections = []
    for name, entries in surface.items():
        if isinstance(entries, dict):
            lines, brackets = [f"{json.dumps(key)}: {json.dumps(entries[key])}" for key in entries], "{}"
        else:
            lines, brackets = list(map(json.dumps, entries)), "[]"
        body = ",".join(f"\n  {line}" for line in lines)
        sections.append(f'"{name}": {brackets[0]}{body}\n{brackets[1]}')
    return "{\n" + ",\n".join(sections) + "\n}\n"


def record(target):
    target.mkdir()  # a release is recorded once
    with tempfile.TemporaryDirectory() as folder:
        work = shutil.copytree(COMPAT / "inputs", Path(folder) / "work")
        store_files(work, target)
        surface = {
            "commands": dict(new_commands()),
            "metrics": dict(new_metrics(work)),
            "uses": list(uses(work)),
        }
    (target / "surface.json").write_text(surface_text(surface))


if __name__ == "__main__":
    record(COMPAT / (sys.argv[1] if sys.argv[1:] else kubestow.__version__))
