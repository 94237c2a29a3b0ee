"""Terminal reports that list and describe the bundled examples, scenarios and generator families.

An `entry` is the catalogue's description of one example or scenario, as printed by `-o json`.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from rich.console import Group, RenderableType
from rich.text import Text

from ..models.kubernetes.kube_version import DEFAULT_KUBE_VERSION
from .terminal.output import section

if TYPE_CHECKING:
    from collections.abc import Collection, Iterable, Mapping

    from ..models.inputs.generator import GeneratorFamily


def list_report(
    entries: Iterable[Mapping[str, Any]], scenarios: Iterable[Mapping[str, Any]]
) -> RenderableType:
    """Return the list of instances and scenarios."""
    rows = [(entry["name"], entry["title"], ", ".join(entry["needs"])) for entry in entries]
    scenario_rows = [(entry["name"], entry["title"]) for entry in scenarios]
    instances = section("Bundled instances", ("name", "title", "needs"), rows, max_rows=len(rows))
    return Group(
        *instances[1:],  # without the blank line that precedes a section
        *section("Bundled scenarios (kubestow simulate)", ("name", "title"), scenario_rows),
    )


def scenario_report(entry: Mapping[str, Any], *details: RenderableType) -> RenderableType:
    """Describe one scenario."""
    title = Text.assemble((entry["name"], "bold"), ": ", entry["title"])
    source = Text(f"source: {entry['source']}", style="dim")
    return Group(title, Text(""), Text(entry["story"]), *details, Text(""), source)


def story_report(entry: Mapping[str, Any]) -> RenderableType:
    """Describe one instance and each scheduler's expected result."""
    rows = [
        (scheduler, *_outcome_cells(entry["expect"][scheduler]), entry[scheduler])
        for scheduler in ("greedy", "optimal")
    ]
    columns = ("scheduler", "scheduled", "evictions", "violations", "fallbacks", "")
    expected = section("Expected result", columns, rows, right_aligned=(1, 2, 3, 4))
    return scenario_report(entry, *expected, *_version_hint(entry["kubeVersion"]))


def _version_hint(version: str) -> list[RenderableType]:
    """Name the `--kube-version` that an example needs, unless it is the default."""
    if version == DEFAULT_KUBE_VERSION:
        return []
    return [Text(""), Text(f"with --kube-version {version}")]


def _outcome_cells(outcome: Mapping[str, int]) -> tuple[str, ...]:
    return tuple(str(outcome[key]) for key in ("scheduled", "evictions", "violations", "fallbacks"))


def families_report(families: Collection[GeneratorFamily]) -> RenderableType:
    """Return the list of generator families."""
    rows = [(family.name, family.title) for family in families]
    table = section("Generator families", ("name", "title"), rows, max_rows=len(rows))
    return Group(*table[1:])  # without the blank line that precedes a section


def parameters_report(family: GeneratorFamily) -> RenderableType:
    """Return the parameters of a family."""
    rows = [
        (
            parameter.name,
            str(parameter.default),
            parameter.values,
            parameter.unit or "\N{EN DASH}",
            parameter.description,
        )
        for parameter in family.parameters
    ]
    columns = ("name", "default", "values", "unit", "description")
    return Group(
        Text.assemble((family.name, "bold"), ": ", family.title),
        *section("Parameters (--set NAME=VALUE)", columns, rows, max_rows=len(rows)),
    )
