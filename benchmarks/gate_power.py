"""The power of `regress check`: which missing plugins of the real kube-scheduler it catches."""

import json
import tempfile
from collections.abc import Iterator, Sequence
from dataclasses import replace
from pathlib import Path
from typing import Any

import kubestow as ks
from kubestow.api.suites import JudgedSuite, run_suite
from kubestow.framework.definitions import names
from kubestow.framework.definitions.default_plugins import FILTER, PLUGINS, SCORE
from kubestow.instances import catalogue
from kubestow.models.kubernetes.config import KubeSchedulerConfiguration
from kubestow.models.snapshot import Snapshot
from kubestow.reports.studies.regress import verdict_of
from kubestow.runtime.output_file import write_file
from kubestow.solver.api import solve_greedy

from .real_scheduler import decisions, missing_program
from .registry import BenchSpec, Column, Row, register

RELEASE = "1.34"
LATER_PLUGINS = ((FILTER, names.NODE_DECLARED_FEATURES), (SCORE, names.DYNAMIC_RESOURCES))
WITHOUT_EFFECT = {
    (FILTER, names.NODE_NAME): "a pending pod names no node",
    (SCORE, names.VOLUME_BINDING): "its feature gate is off",
}
DEFAULT_PLUGINS = [
    (point, name)
    for point in (FILTER, SCORE)
    for name, entry in PLUGINS.items()
    if point in entry.points and (point, name) not in LATER_PLUGINS
]


def configuration(point: str = "", plugin: str = "") -> dict[str, Any]:
    """Return the default configuration, without a plugin at an extension point."""
    plugins = {point: {"disabled": [{"name": plugin}]}} if point else {}
    head = {"apiVersion": "kubescheduler.config.k8s.io/v1", "kind": "KubeSchedulerConfiguration"}
    return head | {"profiles": [{"plugins": plugins}]}


def likeliest_first(examples: dict[str, Snapshot], point: str, plugin: str) -> Iterator[str]:
    """Yield the examples, the newest first, beginning with those in which greedy needs the plugin."""
    changed = KubeSchedulerConfiguration.model_validate(configuration(point, plugin))
    others = []
    for name, snapshot in reversed(examples.items()):
        before, after = solve_greedy(snapshot), solve_greedy(replace(snapshot, configuration=changed))
        if decisions(before) != decisions(after):
            yield name
        else:
            others.append(name)
    yield from others


class Gate:
    """A suite of the bundled examples, which records each one when it is first needed."""

    def __init__(self, folder: Path, repeats: int) -> None:
        self.recorded: list[str] = []
        self._folder = folder
        scheduler = {"binary": "kube-scheduler --config profile.json", "repeats": repeats}
        suite = {"instances": catalogue.names(), "scheduler": scheduler, "kubeVersion": RELEASE}
        write_file(folder / "suite.yaml", json.dumps(suite | {"workLimit": 1, "workers": 1}))

    def run(self, examples: Sequence[str], point: str = "", plugin: str = "") -> JudgedSuite:
        """Check some examples, without a plugin."""
        write_file(self._folder / "profile.json", json.dumps(configuration(point, plugin)))
        options = {"against": None, "max_ratio": None, "only": examples, "logs": str(self._folder / "logs")}
        return run_suite(str(self._folder), options)

    def catch(self, example: str, point: str, plugin: str) -> str:
        """Return how the check fails without a plugin; an empty string if it passes or skips the example."""
        if example not in self.recorded:
            judged = self.run([example])
            if judged.regression.never_ran or judged.unsolved_names:
                return ""
            judged.record()
            self.recorded.append(example)
        [item] = self.run([example], point, plugin).regression.instances
        if item.holds:
            return ""
        if "no valid order found" in (item.reason or ""):
            return "invalid placement"
        tiers = [each.first_difference for each in item.rounds if each.verdict == "worse"]
        return f"worse in `{tiers[0]}`" if tiers else verdict_of(item)


def measure(plugins: int, repeats: int) -> dict[str, Any]:
    if missing_program():
        return {"results": [], "control": "not run"}
    results = []
    examples = {name: ks.load(name, kube_version=RELEASE).snapshot for name in catalogue.names() if plugins}
    with tempfile.TemporaryDirectory() as folder:
        gate = Gate(Path(folder), repeats)
        for point, plugin in DEFAULT_PLUGINS[:plugins]:
            row = {"point": point, "plugin": plugin, "example": "", "result": "missed"}
            if reason := WITHOUT_EFFECT.get((point, plugin)):
                row["result"] = f"no round can show it: {reason}"
            for example in () if reason else likeliest_first(examples, point, plugin):
                if result := gate.catch(example, point, plugin):
                    row |= {"example": example, "result": result}
                    break
            results.append(row)
        holds = not gate.recorded or gate.run(gate.recorded).regression.holds
    return {"results": results, "control": "passes" if holds else "fails"}


def with_total(rows: Sequence[Row]) -> list[Row]:
    [row] = rows
    results = row["results"]
    n_caught = sum(bool(each["example"]) for each in results)
    total = f"{n_caught} of {len(results)} caught; unchanged, it {row['control']}"
    return [*results, {"point": "all", "plugin": "", "example": "", "result": total}]


GATE_POWER = register(
    BenchSpec(
        name="gate-power",
        title="What a regression suite catches",
        description=f"""
A [suite](regress.md) records kube-scheduler {RELEASE} on the bundled examples. Each default filter and score
is then disabled in turn, and the examples are checked until one fails. Last, the unchanged scheduler is
checked on the examples that were used.""",
        cases=({"plugins": len(DEFAULT_PLUGINS), "repeats": 10},),
        quick_cases=({"plugins": 0, "repeats": 1},),
        measure=measure,
        columns=(
            Column("disabled", "{point}"),
            Column("plugin", "{plugin}"),
            Column("caught by", "{example}"),
            Column("result", "{result}"),
        ),
        table_rows=with_total,
        skip_reason=missing_program,
    )
)
