"""`python -m benchmarks steps`: the time and memory of each step around the search of a large round."""

import argparse
import json
import os
import subprocess
import sys
from collections.abc import Iterator, Sequence
from contextlib import ExitStack, suppress
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any

import kubestow
from kubestow.instances.generators.fleet.shapes import SHAPES


def main(arguments: Sequence[str]) -> None:
    """Print one line for each size and step, with another checkout's figures first if one is given."""
    parser = argparse.ArgumentParser(prog="python -m benchmarks steps", description=__doc__)
    parser.add_argument("--nodes", type=int, nargs="+", default=[500, 5000], help="default: 500 5000")
    parser.add_argument(
        "--shape", default="saas", help="of a fleet, or a production situation; default: saas"
    )
    parser.add_argument("--against", type=Path, metavar="DIR", help="also measure DIR/kubestow")
    options = parser.parse_args(arguments)
    if options.against and not (options.against / "kubestow" / "__init__.py").is_file():
        parser.error(f"--against: {options.against} has no checkout named kubestow; pass its parent")
    checkouts = [options.against.resolve(), None] if options.against else [None]
    with TemporaryDirectory() as folder:
        file = Path(folder, "cluster.json")
        for nodes in options.nodes:
            generator, field = ("fleet", "shape") if options.shape in SHAPES else ("production", "situation")
            settings = f"--set=nodes={nodes}", f"--set={field}={options.shape}"
            generate = "-m", kubestow.__name__, "generate", generator, *settings, "-o", str(file)
            subprocess.run([sys.executable, "-P", *generate], stdout=subprocess.DEVNULL, check=True)
            for step, costs in _steps_in_turns(checkouts, file):
                seconds, mib = (
                    " -> ".join(f"{cost[k]:.{digits}f}" if cost else "none" for cost in costs)
                    for k, digits in ((0, 2), (1, 0))
                )
                print(f"{nodes:>5} nodes  {step:<14} {seconds:>16} CPU s  {mib:>12} MiB at most", flush=True)


def _steps_in_turns(checkouts: Sequence[Path | None], file: Path) -> Iterator[tuple[str, list[list[float]]]]:
    """Yield each step with every checkout's seconds and MiB, which are empty if it lacks the step.

    The checkouts take turns at each step, because a machine's speed changes within minutes.
    """
    command = [sys.executable, "-P", str(Path(__file__).with_name("steps_worker.py")), str(file)]
    with ExitStack() as stack:
        workers = [
            stack.enter_context(
                subprocess.Popen(
                    command,
                    env={**os.environ, "PYTHONPATH": str(checkout)} if checkout else None,
                    stdin=subprocess.PIPE,
                    stdout=subprocess.PIPE,
                    bufsize=0,
                )
            )
            for checkout in checkouts
        ]
        while (rows := [_next_step(worker) for worker in workers])[-1]:
            yield rows[-1][0], [row[1:] for row in rows]


def _next_step(worker: "subprocess.Popen[bytes]") -> list[Any]:
    """Let a worker run one step; return its row, or an empty one after the last step."""
    assert worker.stdin is not None
    assert worker.stdout is not None
    with suppress(BrokenPipeError):
        worker.stdin.write(b"\n")
    if line := worker.stdout.readline():
        return list(json.loads(line))
    if worker.wait():
        raise subprocess.CalledProcessError(worker.returncode, worker.args)
    return []
