"""`python -m benchmarks steps`: the time and memory of each step around the search of a large round."""

import argparse
import json
import os
import subprocess
import sys
from collections.abc import Sequence
from pathlib import Path
from tempfile import TemporaryDirectory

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
            _python(None, "-m", kubestow.__name__, "generate", generator, *settings, "-o", str(file))
            worker = str(Path(__file__).with_name("steps_worker.py"))
            runs = [json.loads(_python(checkout, worker, str(file))) for checkout in checkouts]
            for step in runs[-1]:
                seconds, mib = (
                    " -> ".join(f"{run[step][k]:.{digits}f}" if step in run else "none" for run in runs)
                    for k, digits in ((0, 2), (1, 0))
                )
                print(f"{nodes:>5} nodes  {step:<14} {seconds:>16} CPU s  {mib:>12} MiB at most", flush=True)


def _python(checkout: Path | None, *arguments: str) -> bytes:
    environment = {**os.environ, "PYTHONPATH": str(checkout)} if checkout else None
    return subprocess.run(
        [sys.executable, "-P", *arguments], env=environment, stdout=subprocess.PIPE, check=True
    ).stdout
