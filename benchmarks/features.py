"""The CPU time of each command and its Python call, on a small and a large input."""

import argparse
import os
import resource
import subprocess
import sys
from collections.abc import Iterator, Mapping, Sequence
from contextlib import ExitStack
from math import isnan, nan
from pathlib import Path
from statistics import median
from tempfile import TemporaryDirectory
from typing import Final, NamedTuple

from kubestow.runtime.output_file import write_file

from .features_inputs import SMALL_NODES, generate

# Only rounds have a work limit. A planner that uses up its time limit shows only by how much it exceeds it.
_LIMITS: Final = {
    "work": "--work-limit=0.2 --workers=1",
    "work_keywords": "work_limit=0.2, workers=1",
    "limit": "--time-limit=1 --workers=1",
    "keywords": "time_limit=1, workers=1",
}
_PLAN: Final = "solve {file} --scheduler=greedy -o json > plan-{nodes}.json"


class Feature(NamedTuple):
    """A command and its Python call, if it has one, as templates over the fields of `generate`.

    Both run on a fleet of a `shape`; the call finds it loaded as `cluster`. Its large input has `scale` times
    the usual nodes. With a `scale` of 0 the command has no input, and gets the median of its `repeats`.
    The command `setup` runs before, untimed.
    """

    command: str
    call: str = ""
    shape: str = "saas"
    scale: int = 1
    setup: str = ""
    repeats: int = 1


FEATURES: Final = {
    "start-up": Feature("solve", scale=0, repeats=7),
    "version": Feature("version", scale=0),
    "instances": Feature("instances", scale=0),
    "snapshot": Feature("snapshot {file} -o saved-{nodes}.json", "ks.load({file!r})", scale=10),
    "greedy": Feature("solve {file} --scheduler=greedy", "ks.greedy(cluster)", scale=10),
    "greedy-stateful": Feature("solve {file} --scheduler=greedy", "ks.greedy(cluster)", "stateful", 10),
    "greedy-wide": Feature("solve {file} --scheduler=greedy -o wide", scale=10),
    "greedy-yaml": Feature("solve {file} --scheduler=greedy -o yaml", scale=10),
    "generate-json": Feature(
        "generate fleet --nodes={nodes} --format=json", "ks.generate('fleet', nodes={nodes})", scale=3
    ),
    "generate-yaml": Feature(
        "generate fleet --nodes={nodes} --format=yaml", "cluster.to_manifest()", scale=3
    ),
    "solve": Feature("solve {file} {work}", "ks.solve(cluster, {work_keywords})"),
    "compare": Feature("compare {file} {work}", "ks.compare(cluster, {work_keywords})"),
    "explain": Feature("explain {file} {pod}", "ks.explain(cluster, {pod!r})"),
    "why": Feature("explain {file} {pod} --why {limit}", "ks.why(cluster, {pod!r}, {keywords})"),
    "suggest": Feature("suggest {file} {pod} {limit}", "ks.suggest(cluster, {pod!r}, {keywords})"),
    "trace": Feature("trace {file}", "ks.trace(cluster)"),
    "fit": Feature("fit {file} --pod={pod} {limit}", "ks.fit(cluster, {pod!r}, {keywords})"),
    "what-if": Feature(
        "what-if {file} --cordon={node} {limit}",
        "ks.what_if(cluster, {{'changes': [{{'cordon': {node!r}}}]}}, {keywords})",
    ),
    "provision": Feature("provision {file} {limit}", "ks.provision(cluster, {keywords})"),
    "drain": Feature("drain {file} {node} {limit}", "ks.drain(cluster, [{node!r}], {keywords})"),
    "rebalance": Feature(
        "rebalance {file} --goal=free-nodes {limit}", "ks.rebalance(cluster, 'free-nodes', {keywords})"
    ),
    "check": Feature("check plan-{nodes}.json {file}", "ks.check('plan-{nodes}.json', cluster)", setup=_PLAN),
    "apply-plan": Feature("apply-plan plan-{nodes}.json", setup=_PLAN),
    "report": Feature("report plan-{nodes}.json --instance={file} -o report-{nodes}.html", setup=_PLAN),
    "exporter": Feature("exporter {file} --once {limit}"),
    "study": Feature("study {file} {work}"),
    "simulate": Feature("simulate {scenario}", "ks.simulate({scenario!r})"),
    "study-report": Feature(
        "study-report results-{nodes}",
        setup="study ../study-{nodes}.json --into=results-{nodes} --rows=csv --workers=1",
    ),
    "regress": Feature("regress check suite-{nodes}", setup="regress init suite-{nodes} {file} {work}"),
    "queue": Feature("queue ../script-{nodes}.json", scale=10),
    "hints": Feature("hints ../cases-{nodes}.jsonl", scale=10),
}


def main(arguments: Sequence[str]) -> None:
    """Print one line for each feature, size and entry point, with another checkout's figure first."""
    parser = argparse.ArgumentParser(prog="python -m benchmarks features", description=__doc__)
    parser.add_argument("names", nargs="*", metavar="NAME", help=f"of {', '.join(FEATURES)}; all by default")
    parser.add_argument(
        "--nodes", type=int, default=60, help="of the large input, which cheap features multiply; default: 60"
    )
    parser.add_argument("--quick", action="store_true", help="run only the small input, as a smoke test")
    parser.add_argument(
        "--against", type=Path, metavar="DIR", help="also measure the checkout DIR, or DIR/kubestow"
    )
    options = parser.parse_args(arguments)
    against = options.against
    if against and (against / "kubestow").is_dir():
        against /= "kubestow"
    if against and not (against / "__main__.py").is_file():
        parser.error(f"--against: {options.against} is no checkout of kubestow, and contains none")
    if unknown := [name for name in options.names if name not in FEATURES]:
        parser.error(f"no feature {unknown[0]!r}; there are {', '.join(FEATURES)}")
    has_failed = False
    rows = measure(options.names or list(FEATURES), None if options.quick else options.nodes, against)
    for label, seconds in rows:
        figures = " -> ".join("none" if isnan(each) else f"{each:.2f}" for each in seconds)
        ratio = f"  ratio {seconds[1] / seconds[0]:.2f}" if len(seconds) > 1 and seconds[0] > 0 else ""
        print(f"{label} {figures:>16} CPU s{ratio}", flush=True)
        has_failed |= isnan(seconds[-1])
    if has_failed:
        sys.exit("features: some failed in this checkout")


def measure(
    names: Sequence[str], nodes: int | None, against: Path | None
) -> Iterator[tuple[str, list[float]]]:
    """Yield each row's label and the seconds of each checkout, NaN for a failure; this checkout comes last.

    The checkouts take turns at each row, because a machine's speed changes within minutes.
    """
    with TemporaryDirectory() as folder, ExitStack() as stack:
        roots = [against.resolve(), None] if against else [None]
        checkouts = [_Checkout(root, Path(folder, str(k)), stack) for k, root in enumerate(roots)]
        for checkout in checkouts if nodes else ():
            checkout.run("--compile")  # or else one row would pay for it
        for name in names:
            feature = FEATURES[name]
            if not feature.scale:
                turns = [[each.run(feature.command) for each in checkouts] for _ in range(feature.repeats)]
                yield f"{name:<28}  command", [median(seconds) for seconds in zip(*turns, strict=True)]
                continue
            for size in (SMALL_NODES, nodes * feature.scale) if nodes else (SMALL_NODES,):
                fields = _LIMITS | generate(Path(folder), feature.shape, size)
                label = f"{name:<16}{size:>6} nodes"
                yield f"{label}  command", [each.time_command(feature, fields) for each in checkouts]
                if feature.call:
                    yield f"{label}  Python ", [each.time_call(feature, fields) for each in checkouts]


class _Checkout:
    """Runs the checkout at `root`, or else the installed kubestow, in its own working `folder`.

    A checkout runs in its `.venv` if it has one.
    """

    def __init__(self, root: Path | None, folder: Path, stack: ExitStack) -> None:
        folder.mkdir()
        self._folder, self._python = folder, Path(sys.executable)
        self._prepared: set[str] = set()
        # Users run with cached bytecode.
        self._environment = {k: v for k, v in os.environ.items() if k != "PYTHONDONTWRITEBYTECODE"}
        if root and (own_python := root / ".venv" / "bin" / "python").exists():
            self._python = own_python
            self._environment.pop("PYTHONPATH", None)
        elif root:
            (folder / "kubestow").symlink_to(root)
            self._environment["PYTHONPATH"] = str(folder)
        self._worker = stack.enter_context(
            subprocess.Popen(
                [self._python, "-P", Path(__file__).with_name("features_worker.py")],
                cwd=folder,
                env=self._environment,
                stdin=subprocess.PIPE,
                stdout=subprocess.PIPE,
                text=True,
            )
        )

    def time_command(self, feature: Feature, fields: Mapping[str, object]) -> float:
        """Return the seconds of a command, including its start."""
        if (setup := feature.setup.format_map(fields)) and setup not in self._prepared:
            self._prepared.add(setup)
            self.run(setup)
        return self.run(feature.command.format_map(fields))

    def time_call(self, feature: Feature, fields: Mapping[str, object]) -> float:
        """Return the seconds of a call; on the small input the best of three, to omit one-time costs."""
        seconds = []
        for _ in range(3 if fields["nodes"] == SMALL_NODES else 1):
            self._evaluate(f"cluster = ks.load({fields['file']!r})")
            seconds.append(self._evaluate(feature.call.format_map(fields)))
        return min(seconds)

    def run(self, command: str) -> float:
        """Return the seconds of a command, which may end in `> FILE`."""
        arguments, _, output = command.partition(" > ")
        before = resource.getrusage(resource.RUSAGE_CHILDREN)
        done = subprocess.run(
            [self._python, "-P", "-m", "kubestow", *arguments.split()],
            cwd=self._folder,
            env=self._environment,
            capture_output=True,
            text=True,
            check=False,
        )
        after = resource.getrusage(resource.RUSAGE_CHILDREN)
        if output:
            write_file(self._folder / output, done.stdout)
        if done.returncode not in (0, 1):  # 1 is a negative result
            print(f"{arguments}: {done.stderr.strip()}", file=sys.stderr)
            return nan
        return after.ru_utime + after.ru_stime - before.ru_utime - before.ru_stime

    def _evaluate(self, statement: str) -> float:
        assert self._worker.stdout is not None
        print(statement, file=self._worker.stdin, flush=True)
        return float(self._worker.stdout.readline())
