"""The terminal report of `kubestow hints`.

A *case* is a pod that a plugin has rejected, together with a change to one object. Its *verdict* says whether
the plugin's queueing hint requeues the pod after that change.
"""

from collections.abc import Sequence

from rich.console import Group, RenderableType
from rich.text import Text

from ...framework.hints.verdicts import EventVerdict, Verdict
from ...models.inputs.recordings import HintCase
from ...models.kubernetes.meta import KubeObject
from ..terminal.text import count
from ..terminal.view import EVERYTHING, View


def hints_report(verdicts: Sequence[tuple[HintCase, Verdict]], view: View = EVERYTHING) -> RenderableType:
    """Return the report of `kubestow hints`: a row for each case."""
    requeued = sum(verdict.queue for _, verdict in verdicts)
    rows, kinds = [], []
    for case, verdict in verdicts:
        result = Text("requeued", style="green") if verdict.queue else Text("skipped", style="dim")
        reason = _verdict_reason(verdict)
        rows.append((case.name, case.pod.key, case.plugin, _change(case), result, reason))
        kinds.append((case.plugin, "", result.plain, reason))
    columns = ("case", "pod", "rejected by", "change", "result", "because")
    return Group(
        Text(f"{count(len(verdicts), 'case')}: {requeued} requeued, {len(verdicts) - requeued} skipped"),
        *view.filter_note,
        *view.table("Cases", columns, rows, "cases", kinds=kinds),
    )


def _change(case: HintCase) -> str:
    if case.time is not None:
        return "time passed"
    item = case.new if case.new is not None else case.old
    if item is None:
        return "an object of a kind that the scheduler does not watch"
    if case.old is None:
        return f"{_object_name(item)} added"
    if case.new is None:
        return f"{_object_name(item)} deleted"
    return f"{_object_name(item)} updated"


def _object_name(item: KubeObject) -> str:
    return f"{item.kind} {item.key}"


def _verdict_reason(verdict: Verdict) -> str:
    """Describe the deciding event, or else the verdict on each event."""
    if not verdict.events:
        return "no event for the scheduler"
    deciding = [item for item in verdict.events if item.answer.queue] or list(verdict.events)
    descriptions = dict.fromkeys(_describe(item) for item in deciding)
    return "; ".join(descriptions)


def _describe(item: EventVerdict) -> str:
    return f"{item.event}: {item.answer.why}"
