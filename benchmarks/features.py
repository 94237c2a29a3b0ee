"""The CPU time of each command and its Python call, on a small and a large input."""

import argparse
import os
import subprocess
import sys
from collections.abc import Iterator, Mapping, Sequence
from contextlib import ExitStack
from math import isnan, nan
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Final, NamedTuple

import kubestow as ks
from kubestow.runtime.output_file import write_file

_SMALL_NODES: Final = 6
# Only rounds have a work limit. A planner that uses up its time limit shows only by how much it exceeds it.
_LIMITS: Final = {
    "work": "--work-limit=0.2 --workers=1",
    "work_keywords": "work_limit=0.2, workers=1",
    "limit": "--time-limit=2 --workers=1",
    "keywords": "time_limit=2, workers=1",
}


class Feature(NamedTuple):
    """A command and its Python call, if it has one, as templates over the fields of `_generate`.

    Both run on a fleet of a `shape`; the call finds it loaded as `cluster`. Its large input has `scale` times
    the usual nodes. With `reads_plan`, `plan.json` has greedy's plan.
    """

    command: str
    call: str = ""
    shape: str = "saas"
    scale: int = 1
    reads_plan: bool = False


FEATURES: Final = {
    "snapshot": Feature("snapshot {file} -o saved.json --force", "ks.load({file!r})", scale=10),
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
    "check": Feature("check plan.json {file}", "ks.check('plan.json', cluster)", reads_plan=True),
    "apply-plan": Feature("apply-plan plan.json", reads_plan=True),
    "report": Feature("report plan.json --instance={file} -o report.html", reads_plan=True),
    "exporter": Feature("exporter {file} --once {limit}"),
    "study": Feature("study {file} {work}"),
    "simulate": Feature("simulate {scenario}", "ks.simulate({scenario!r})"),
}


def main(arguments: Sequence[str]) -> None:
    """Print one line for each feature, size and entry point, with another checkout's figure first."""
    parser = argparse.ArgumentParser(prog="python -m benchmarks features", description=__doc__)
    parser.add_argument("names", nargs="*", metavar="NAME", help=f"of {', '.join(FEATURES)}; all by default")
    parser.add_argument(
        "--nodes", type=int, default=60, help="of the large input, which cheap features multiply; default: 60"
    )
    parser.add_argument("--quick", action="store_true", help="run only the small input, as a smoke test")
    parser.add_argument("--against", type=Path, metavar="DIR", help="also measure DIR/kubestow")
    options = parser.parse_args(arguments)
    if options.against and not (options.against / "kubestow" / "__init__.py").is_file():
        parser.error(f"--against: {options.against} has no checkout named kubestow; pass its parent")
    if unknown := [name for name in options.names if name not in FEATURES]:
        parser.error(f"no feature {unknown[0]!r}; there are {', '.join(FEATURES)}")
    has_failed = False
    rows = measure(options.names or list(FEATURES), None if options.quick else options.nodes, options.against)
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
        parents = [against.resolve(), None] if against else [None]
        checkouts = [_Checkout(parent, Path(folder, str(k)), stack) for k, parent in enumerate(parents)]
        for name in names:
            feature = FEATURES[name]
            for size in (_SMALL_NODES, nodes * feature.scale) if nodes else (_SMALL_NODES,):
                fields = _generate(Path(folder), feature.shape, size)
                label = f"{name:<16}{size:>6} nodes"
                yield f"{label}  command", [each.time_command(feature, fields) for each in checkouts]
                if feature.call:
                    yield f"{label}  Python ", [each.time_call(feature, fields) for each in checkouts]


def _generate(folder: Path, shape: str, nodes: int) -> dict[str, object]:
    """Write a fleet unless it exists, and return the fields of a `Feature`'s templates."""
    file = folder / f"{shape}-{nodes}.json"
    if not file.exists():
        arguments = "generate", "fleet", f"--nodes={nodes}", f"--set=shape={shape}", "-q", "-o", str(file)
        subprocess.run([sys.executable, "-P", "-m", ks.__name__, *arguments], check=True, capture_output=True)
    snapshot = ks.load(file).snapshot
    return _LIMITS | {
        "file": f"../{file.name}",
        "nodes": nodes,
        "pod": next(pod.key for pod in snapshot.pods if not pod.spec.node_name),
        "node": snapshot.nodes[0].name,
        "scenario": "rolling-update" if nodes == _SMALL_NODES else "zone-outage",
    }


class _Checkout:
    """Runs the kubestow in the folder `parent`, or else the installed one, in its own working `folder`."""

    def __init__(self, parent: Path | None, folder: Path, stack: ExitStack) -> None:
        folder.mkdir()
        self._folder = folder
        self._environment = {**os.environ, "PYTHONPATH": str(parent)} if parent else None
        self._worker = stack.enter_context(
            subprocess.Popen(
                [sys.executable, "-P", str(Path(__file__).with_name("features_worker.py"))],
                cwd=folder,
                env=self._environment,
                stdin=subprocess.PIPE,
                stdout=subprocess.PIPE,
                text=True,
            )
        )

    def time_command(self, feature: Feature, fields: Mapping[str, object]) -> float:
        """Return the seconds of a command, including its start."""
        if feature.reads_plan:
            self._run(f"solve {fields['file']} --scheduler=greedy -o json", self._folder / "plan.json")
        return self._run(feature.command.format_map(fields), self._folder / "output")

    def time_call(self, feature: Feature, fields: Mapping[str, object]) -> float:
        """Return the seconds of a call. On the small input it runs twice, so that imports do not count."""
        for _ in range(2 if fields["nodes"] == _SMALL_NODES else 1):
            self._evaluate(f"cluster = ks.load({fields['file']!r})")
            seconds = self._evaluate(feature.call.format_map(fields))
        return seconds

    def _run(self, arguments: str, output: Path) -> float:
        before = os.times()
        done = subprocess.run(
            [sys.executable, "-P", "-m", "kubestow", *arguments.split()],
            cwd=self._folder,
            env=self._environment,
            capture_output=True,
            text=True,
            check=False,
        )
        after = os.times()
        write_file(output, done.stdout)
        if done.returncode not in (0, 1):  # 1 is a negative result
            print(f"{arguments}: {done.stderr.strip()}", file=sys.stderr)
            return nan
        return after.children_user + after.children_system - before.children_user - before.children_system

    def _evaluate(self, statement: str) -> float:
        assert self._worker.stdout is not None
        print(statement, file=self._worker.stdin, flush=True)
        return float(self._worker.stdout.readline())
