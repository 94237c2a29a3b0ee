"""Generate a round's input and measure it, each in a fresh process."""

import hashlib
import json
import os
import subprocess
import sys
from pathlib import Path
from typing import NamedTuple

from kubestow.runtime.output_file import write_file

from .comparison import TierResult, Tiers
from .rounds import GateRound


class MeasurementError(Exception):
    """A generator or an operation failed."""


class GateInput(NamedTuple):
    """An argument for `ks.load`, and a digest that changes with the problem to solve."""

    source: str
    digest: str


class Measurement(NamedTuple):
    """The tiers of one run, and its CPU time without loading."""

    tiers: Tiers
    cpu_seconds: float


def prepare_input(gate_round: GateRound, seed: int, folder: Path) -> GateInput:
    """Write a round's manifests to a folder, so that every checkout reads the same input."""
    instance, file = gate_round.instance, folder / f"{gate_round.name}-{seed}.json"
    if callable(instance):
        write_file(file, json.dumps({"apiVersion": "v1", "kind": "List", "items": instance(seed)}))
        source, content = str(file), file.read_bytes()
    elif "=" in instance:
        family, *parameters = instance.split()
        settings = [f"--set={parameter}" for parameter in parameters]
        _run_python(["-m", "kubestow", "generate", family, f"--seed={seed}", *settings, "-o", str(file)])
        source, content = str(file), file.read_bytes()
    else:
        source, content = instance, instance.encode()
    options = dict(gate_round.options)
    content += b"".join(Path(file).read_bytes() for file in options.pop("node_groups", ()))
    content += json.dumps([gate_round.operation, options], sort_keys=True).encode()
    content += (gate_round.kube_version or "").encode()
    return GateInput(source, hashlib.sha256(content).hexdigest()[:16])


def measure(
    gate_round: GateRound, source: str, seed: int, scale: float, python_path: Path | None = None
) -> Measurement:
    """Run a round on one core, with its limit times `scale` and optionally another `kubestow` package."""
    limit = "work_limit" if gate_round.operation == "solve" else "time_limit"
    options = {**gate_round.options, limit: gate_round.limit * scale, "seed": seed, "workers": 1}
    request = {
        "operation": gate_round.operation,
        "instance": source,
        "kube_version": gate_round.kube_version,
        "options": options,
        "setting": gate_round.setting,
    }
    # -P keeps the worker's folder off the module path.
    arguments = ["-P", str(Path(__file__).with_name("worker.py"))]
    result = json.loads(_run_python(arguments, json.dumps(request), python_path))
    if python_path is not None and Path(result["package"]).parents[1] != python_path:
        raise MeasurementError(f"imported {result['package']} instead of the package in {python_path}")
    return Measurement(tuple(TierResult(*row) for row in result["tiers"]), result["cpu_seconds"])


def _run_python(arguments: list[str], stdin: str = "", python_path: Path | None = None) -> str:
    # In strict mode an internal error ends the run, instead of falling back to the best plan so far.
    environment = {**os.environ, "KUBESTOW_STRICT": "1"}
    if python_path is not None:
        environment["PYTHONPATH"] = str(python_path)
    process = subprocess.run(
        [sys.executable, *arguments],
        input=stdin,
        capture_output=True,
        text=True,
        env=environment,
        check=False,
    )
    if process.returncode:
        last_line = process.stderr.strip().rpartition("\n")[2]
        raise MeasurementError(f"exit code {process.returncode}: {last_line}")
    return process.stdout
