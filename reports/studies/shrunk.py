"""A shrunk case: its report, and the text of its file."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

import orjson
from rich.text import Text

from ..files.yaml_text import yaml_text
from ..terminal.output import section
from ..terminal.text import count

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from rich.console import RenderableType

    from ...models.results.regress import MovedPod, ShrunkCase
    from ...models.snapshot import Snapshot

_UNCONFIRMED = "The recorded version may lose here too; pass it as --against-scheduler to isolate the change."


def pod_table(title: str, pods: Sequence[MovedPod], headings: tuple[str, str]) -> list[RenderableType]:
    """Return a table of pods with their nodes in two plans, and what has become of them."""
    rows = []
    for pod in pods:
        no_node = "evicted" if pod.change in ("evicted", "spared") else "pending"
        remark = f"{pod.workload} has one node or zone" if pod.workload else ""
        rows.append((pod.pod, str(pod.priority), pod.before or no_node, pod.now or no_node, remark))
    columns = ("pod", "priority", *headings, "")
    return section(title, columns, rows, right_aligned=[1], plural_noun="pods")


def shrunk_report(case: ShrunkCase) -> list[RenderableType]:
    """Return what was written, and how the scheduler loses there."""
    heading = [Text(), Text(headline(case), style="bold")]
    if case.file is None:
        return [*heading]
    if case.reference is None:
        return [*heading, Text(_loss(case))]
    headings = (case.reference.removeprefix("the "), case.scheduler)
    caveat = [Text(_UNCONFIRMED)] if case.unconfirmed else []
    return [*heading, *pod_table(_loss(case), case.differences, headings), *caveat]


def headline(case: ShrunkCase) -> str:
    """Return the file and the size of a case, or why there is none."""
    if case.file is None:
        return f"{case.instance} was not shrunk for {case.scheduler}: {case.error}"
    rest = "" if case.minimal else "; it may shrink further with more time"
    return f"{case.file}: {_size(case, 1)} of the {_size(case, 0)} of {case.instance}{rest}"


def _size(case: ShrunkCase, position: int) -> str:
    return f"{count(case.nodes[position], 'node')} and {count(case.pods[position], 'pod')}"


def _loss(case: ShrunkCase) -> str:
    if case.reference is None:
        return f"It still fails: {case.error}"
    return (
        f"{case.tier} is {case.value} for {case.scheduler}, and {case.reference_value} for {case.reference}"
    )


def case_text(case: ShrunkCase, manifests: Sequence[Mapping[str, Any]], original: Snapshot) -> str:
    """Return a case as YAML, below comments on its loss and on the settings that manifests cannot hold."""
    comments = [f"Shrunk from {case.instance}. {_loss(case)}."]
    for pod in case.differences:
        own, other = pod.now or "no node", pod.before or "no node"
        comments.append(f"{pod.pod}: {own} by {case.scheduler}, {other} by {case.reference}")
    gates = original.feature_gates
    if values := [f"{name}={str(name in gates.on).lower()}" for name in sorted(gates.off | gates.on)]:
        comments.append(f"Requires the feature gates {','.join(values)}.")
    if original.limits or original.weight_by:
        comments.append("Requires the same weights and limits on evictions as the original.")
    lines = "".join(f"# {''.join(c if c.isprintable() else ' ' for c in line)}\n" for line in comments)
    documents = orjson.loads(orjson.dumps(manifests))
    return lines + yaml_text(*documents, flow=True, width=110)
