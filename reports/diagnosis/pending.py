"""Report pending pods by root cause.

This is the whole report of `kubestow explain` without a pod name, and a section of other reports.
"""

import shlex
from collections.abc import Mapping, Sequence
from typing import Any, Final

from rich.console import Group, RenderableType
from rich.text import Text

from ...models.fact_rules import FactRule
from ...models.pending import BrokenRule, Fact, PendingCause, PendingSummary, StartingPods
from ..terminal.entries import Entry, entries_section
from ..terminal.evictions import evictions_section
from ..terminal.text import count
from ..terminal.view import EVERYTHING, View
from .advice import CHECK, advice_lines, best_changes, command_lines
from .details import detail_lines
from .evidence import contradicted_pods, evidence_section, quoted, selectors_section

_MAX_CAUSES: Final = 10
_MAX_EMBEDDED_CAUSES: Final = 3
_MAX_RULES: Final = 4
_COMMAND_LINES: Final = 14
"""The lines for commands, which the causes share."""

_EXPLAIN: Final = "explain {source} {pod}"
_SUGGEST: Final = "suggest {source} {pod}"
_WHY: Final = "explain {source} {pod} --why"
_REBALANCE: Final = "rebalance {source} --goal admit"
_COMMANDS: Final = {
    "order": "compare {source}",
    "capacity": "provision {source}",
    "gang": _WHY,
    **dict.fromkeys(("quota", "nodes", "pinned", "size", "constraint"), _SUGGEST),
}
"""The command to suggest for each kind of cause. Other kinds get `explain`."""
_LIFTING_COMMANDS: Final = {
    "guarded": f"{_SUGGEST} --others-may-wait",
    **dict.fromkeys(("violation-limit", "eviction-limit"), "solve {source}"),
    **dict.fromkeys(("default-limit", "protected-pod"), "solve {source} --disruption any"),
    "queue-policy": "",
}
"""The command that lifts a rule against preemption, whatever other fixes exist; empty if none does."""
_COMMANDS_BY_RULE: Final = {
    **_LIFTING_COMMANDS,
    "device-constraint": _WHY,
    "conflict": _WHY,
    "would-fit": _SUGGEST,
    "fragmented": _REBALANCE,
}
"""The command for the first of a cause's facts that is listed here, in place of that for its kind."""
_HOLDS_WITH_STEPS: Final[tuple[FactRule, ...]] = ("no-flavor", "short-group", "shrunk-group")
"""The rules that keep pods from being tried, and that a step of `suggest` can change."""


def _command_by_rule(cause: PendingCause) -> str | None:
    facts = (*(cause.fact.tree() if cause.fact else ()), *(cause.details.facts if cause.details else ()))
    commands = (_COMMANDS_BY_RULE[each.rule] for each in facts if each.rule in _COMMANDS_BY_RULE)
    return next(commands, _SUGGEST if cause.kind == "capacity" and _has_second_rule(cause.fact) else None)


def _has_second_rule(fact: Fact | None) -> bool:
    """Whether a rule keeps the pods off capacity that is free, or that they could free."""
    facts = (*fact.tree(), fact.scope) if fact else ()
    return any(each and each.rule in ("allowed-nodes", "after-preemption") for each in facts)


def is_shortage(cause: PendingCause) -> bool:
    """Whether only capacity is missing, and no rule is to blame."""
    return cause.kind == "capacity" and _command_by_rule(cause) in (None, _REBALANCE)


def next_command(cause: PendingCause, source: str = "INSTANCE", *, comparing: bool = False) -> str:
    """Return the next command to run for a cause, if any. `source` holds the input's arguments."""
    if cause.fact and cause.fact.rule == "recorded":  # no command can say more about this input
        return "kubestow explain --live"
    template = _COMMANDS.get(cause.kind, _EXPLAIN)
    if cause.fact and cause.fact.rule in _HOLDS_WITH_STEPS:
        template = _SUGGEST
    if (by_rule := _command_by_rule(cause)) == "":
        return ""
    if by_rule:
        template = by_rule
    elif cause.fact and cause.fact.rule == "extra-right" and cause.kind != "order":
        template = "solve {source}"
    if cause.fixes and cause.kind != "terminating" and by_rule not in _LIFTING_COMMANDS.values():
        # `suggest` has the alternatives and their commands; `provision` has nodes for all the pods
        is_partial = max(fix.places for fix in cause.fixes) < len(cause.pods)
        template = template if cause.kind == "capacity" and is_partial else _SUGGEST
    elif cause.fixes is not None and template == _SUGGEST:  # it is known to find nothing
        template = _EXPLAIN
    if template == _SUGGEST and any(fix.evicted or fix.displaced for fix in cause.fixes or ()):
        template += " --others-may-wait"
    if comparing and cause.kind == "order":  # `compare` does not suggest itself
        template = _WHY
    return "kubestow " + template.format(source=source, pod=shlex.quote(cause.pods[0]))


def root_cause_lines(document: Mapping[str, Any], pod: str, view: View) -> list[RenderableType]:
    """Return the root cause in an answer about one pod or group, and a command that finds a fix."""
    if not (cause := document.get("rootCause")):
        return []
    lines: list[RenderableType] = [Text.assemble("Why such pods stay pending: ", (cause["text"], "yellow"))]
    if cause.get("remedy"):
        lines.append(Text(f"  {CHECK}: {cause['remedy']}"))
    if cause["kind"] not in ("held", "rejected") or cause.get("rule") in _HOLDS_WITH_STEPS:
        template = _LIFTING_COMMANDS.get(
            cause.get("rule"), _WHY if cause.get("rule") == "extra-right" else _SUGGEST
        )
        command = "kubestow " + template.format(source=view.source, pod=shlex.quote(pod))
        lines.append(Text(f"  next: {command}", no_wrap=True, overflow="ignore"))
    return lines


def pending_report(summary: PendingSummary, view: View = EVERYTHING) -> RenderableType:
    """Return the counts, what the cluster recorded, and each cause with its numbers and fixes."""
    sections = [
        causes_section("Why pods stay pending", summary.causes, view, _MAX_CAUSES),
        evidence_section(summary.observations, view),
    ]
    if contradicted_pods(summary.observations):  # the cluster's own word comes first
        sections.reverse()
    starting = [_starting_entry(group, view) for group in summary.starting if view.shown(group.pods)]
    broken = [_broken_entry(rule) for rule in summary.broken_rules if view.shown(rule.pods)]
    return Group(
        Text.assemble((summary.instance, "bold"), ": ", _headline(summary)),
        *view.filter_note,
        *(line for section in sections for line in section),
        *evictions_section("Pods that kube-scheduler preempts", summary.victims, view),
        *([] if summary.complete else _unfinished_search(summary, view)),
        *entries_section("Scheduled, but not started", starting, view, _MAX_CAUSES),
        *entries_section("Running pods that break their own hard rules", broken, view, _MAX_CAUSES),
        *selectors_section(summary.ineffective_selectors, view),
    )


def _headline(summary: PendingSummary) -> str:
    if not summary.pending:
        headline = "no pod waits for a node" if summary.starting else "no pod is pending"
        failing = sum(each.kind == "uncreated" for each in summary.observations)
        return headline + (f", but {count(failing, 'workload')} cannot create pods" if failing else "")
    evictions = f" with {count(summary.evictions, 'eviction')}" if summary.evictions else ""
    placed, left = f"{summary.scheduled}{evictions}", f"{summary.pending - summary.scheduled} pending"
    outcome = f"places {placed} and leaves {left}"
    if n_contradicted := len(contradicted_pods(summary.observations)):
        outcome = (
            f"would place {placed} and leave {left}, but the cluster's record differs for {n_contradicted}"
        )
    return f"of {count(summary.pending, 'pending pod')}, kube-scheduler {outcome}"


def _broken_entry(rule: BrokenRule) -> Entry:
    advice = f"{CHECK}: these rules apply only during scheduling, so evict one pod if another node suits it"
    return Entry(rule.pods, f"{rule.workload}: {rule.plugin} would now reject the node", [rule.text, advice])


def _starting_entry(group: StartingPods, view: View) -> Entry:
    """Describe pods that kubectl shows as Pending or ContainerCreating although they have a node."""
    pods = view.shown(group.pods)
    namespace, _, name = pods[0].partition("/")
    command = shlex.join(("kubectl", "describe", "pod", name, "-n", namespace))
    is_quoted = group.message and pods[0] == group.pods[0]
    lines = [f"the kubelet reported{quoted(group.message)}"] if is_quoted else []
    return Entry(pods, group.text, lines, [f"next: {command}"])


def _unfinished_search(summary: PendingSummary, view: View) -> list[RenderableType]:
    """Say that the count of pods that only need another order is missing, or may be too low."""
    others = "more" if any(cause.kind == "order" for cause in summary.causes) else "any"
    question = f"whether {others} of these pods fit, but not in kube-scheduler's order"
    when = "before the interrupt" if summary.interrupted else "within the time limit"
    return [
        Text(""),
        Text(f"Not decided {when}: {question}"),
        Text(f"  next: kubestow compare {view.source}", no_wrap=True, overflow="ignore"),
    ]


def _conflict_lines(cause: PendingCause) -> list[str]:
    """Name the rules of a conflict, unless the cause's sentence has them all."""
    if (
        cause.conflict is None
        or len(cause.conflict) == 1
        or (cause.fact and cause.fact.rule in ("conflict", "recorded", "no-nodes"))
    ):
        return []
    if not cause.conflict:
        return ["by the filters' counts; no minimal conflict was proven"]
    texts = [each.text for each in cause.conflict]
    others = [f"{len(texts) - _MAX_RULES} more (see -o json)"] if len(texts) > _MAX_RULES else []
    return [f"minimal conflict: {' + '.join(texts[:_MAX_RULES] + others)}"]


def for_pods(cause: PendingCause, pods: Sequence[str]) -> PendingCause:
    """Return a cause for some of its pods. Its details and fixes are omitted with its first pod."""
    about_first = (
        {} if cause.pods[0] in pods[:1] else dict.fromkeys(("details", "fixes", "unconfirmed", "conflict"))
    )
    return cause.model_copy(update={"pods": tuple(pods), **about_first})


def causes_section(
    title: str,
    causes: Sequence[PendingCause],
    view: View,
    limit: int = _MAX_EMBEDDED_CAUSES,
    *,
    comparing: bool = False,
    commands: bool = True,
) -> list[RenderableType]:
    """Return a section with the causes that affect the most pods.

    The scheduling order is always listed if it is a cause, because fixing it needs no change to the cluster.
    `comparing` is set in the report of `kubestow compare`, which then does not suggest running itself.
    `commands` is false if the causes hold in a changed cluster, which no further command would see.
    """
    filtered = (for_pods(cause, view.shown(cause.pods)) for cause in causes)
    ranked = sorted((cause for cause in filtered if cause.pods), key=lambda cause: -len(cause.pods))
    late_order = [cause for cause in ranked[limit:] if cause.kind == "order"]
    ranked = [*ranked[:limit], *late_order, *(cause for cause in ranked[limit:] if cause.kind != "order")]
    sizes = {cause.pods[0]: len(cause.pods) for cause in causes}  # a fix counts the hidden pods too
    entries = []
    for cause in ranked:
        lines = [
            *_conflict_lines(cause),
            *detail_lines(cause),
            *advice_lines(cause, sizes.get(cause.pods[0], 0)),
        ]
        steps = command_lines(
            best_changes(cause), None if view.show_all else max(_COMMAND_LINES // len(ranked), 1)
        )
        if commands and (command := next_command(cause, view.source, comparing=comparing)):
            steps.append(f"next: {command}")
        entries.append(Entry(cause.pods, cause.text, lines, steps))
    return entries_section(title, entries, view, limit + len(late_order))
