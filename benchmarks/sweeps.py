"""Run the test suite's seeded sweeps in full. A normal test run only samples them."""

import re
import resource
import subprocess
import sys
from pathlib import Path
from typing import Any

from .registry import BenchSpec, Column, register

TESTS = Path(__file__).parents[1] / "tests"


def sweep_files() -> list[str]:
    """Return the test files that contain a sweep, sorted."""
    files = sorted(TESTS.rglob("test_*.py"))
    return [str(file.relative_to(TESTS)) for file in files if "support.sweeps import" in file.read_text()]


def measure(file: str) -> dict[str, Any]:
    """Run one test file with its full sweeps.

    Raises
    ------
    RuntimeError
        If a test fails; the message is the end of pytest's output.
    """
    command = [sys.executable, "-m", "pytest", "--sweep", "--timeout=0", "-q", "-n", "0", f"tests/{file}"]
    before = _cpu_seconds()
    run = subprocess.run(command, cwd=TESTS.parent, capture_output=True, text=True, check=False)
    if run.returncode:
        raise RuntimeError(run.stdout[-2000:] + run.stderr[-2000:])
    passed = re.search(r"(\d+) passed", run.stdout)
    return {"passed": int(passed.group(1)) if passed else 0, "processor": _cpu_seconds() - before}


def _cpu_seconds() -> float:
    usage = resource.getrusage(resource.RUSAGE_CHILDREN)
    return usage.ru_utime + usage.ru_stime


SWEEPS = register(
    BenchSpec(
        name="sweeps",
        title="Sweeps of the test suite",
        description="""
The test files that solve many seeded rounds, with all their seeds; a normal test run takes a fixed sample.
A failing test ends the benchmark with pytest's output. CPU time includes pytest's child processes.""",
        cases=tuple({"file": file} for file in sweep_files()),
        quick_cases=({"file": "properties/test_affinity.py"},),
        measure=measure,
        columns=(
            Column("file", "{file}"),
            Column("tests passed", "{passed:,}"),
            Column("CPU, s", "{processor:.1f}"),
        ),
    )
)
