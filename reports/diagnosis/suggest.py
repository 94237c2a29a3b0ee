"""The terminal report of `kubestow suggest`, which finds the best changes that let a pending pod run.

There is one *answer* for each subject: a pod group, or a pod that stands for the pods `alike` it. An answer
has alternative *suggestions*, and each suggestion is a set of *steps*, such as adding a toleration. `menu` is
the number of steps that the search could choose from. The field `Suggestions.answer` is the outcome for
the subject, one of the keys of `_OUTCOME_LABELS`.
"""

from __future__ import annotations

from collections import Counter
from typing import TYPE_CHECKING, Final

from rich.console import Group, RenderableType
from rich.text import Text

from ..terminal.assumptions import assumptions_section
from ..terminal.output import section
from ..terminal.page import Details
from ..terminal.text import count, listed
from .advice import CHECK, condition_texts, doubt_text, loss_texts, stalls_text

if TYPE_CHECKING:
    from ...models.pending import SuggestedStep
    from ...models.results.suggest import SuggestDocument, Suggestion, Suggestions

_STYLES = {"placed": "green", "suggestions": "yellow"}
_OUTCOME_LABELS: Final = {
    "suggestions": "would run after a change",
    "placed": "would run without one",
    "nothing": "would not with any available change",
    "open": "ran out of time",
}
_MORE_TIME: Final = "If time ran out, raise --time-limit, or name one pod or group to give it all the time."


def suggest_report(document: SuggestDocument) -> RenderableType:
    """Return the steps, outcome and commands for each pod or group."""
    if not document.answers:
        text = "no pod is left unscheduled" + (
            "" if document.status == "OPTIMAL" else " by the best plan found"
        )
        return Text.assemble((f"{document.instance}: ", "bold"), text)
    parts: list[RenderableType] = []
    for number, answer in enumerate(document.answers):
        if number > 0:
            parts += [Text(""), Text("")]
        parts += _answer_report(document, answer)
    if len(document.answers) == 1:
        return Group(*parts, *assumptions_section(document.assumptions))
    details = Details([Text(""), *parts], _overview(document))
    return Group(_headline(document), details, *assumptions_section(document.assumptions))


def _headline(document: SuggestDocument) -> Text:
    outcomes: Counter[str] = Counter(answer.answer for answer in document.answers)
    counts = ", ".join(f"{outcomes[key]} {text}" for key, text in _OUTCOME_LABELS.items() if outcomes[key])
    total = f"{len(document.answers)} kinds of pending pods"
    return Text.assemble((document.instance, "bold"), f": of {total}, {counts}")


def _overview(document: SuggestDocument) -> list[RenderableType]:
    """Return a row for each answer: those with a change first, then those with the most pods."""
    rows = [
        (
            answer.subject,
            str(len(answer.alike)),
            "; ".join(f"{step.text} ({step.object})" for step in _steps(answer.suggestions[0]))
            if answer.suggestions
            else _verdict(answer),
        )
        for answer in sorted(document.answers, key=lambda entry: (not entry.suggestions, -len(entry.alike)))
    ]
    undecided = not document.interrupted and any(answer.answer == "open" for answer in document.answers)
    return [
        *section(
            "Answers",
            ("subject", "similar pods", "best change found"),
            rows,
            right_aligned=(1,),
            plural_noun="answers",
        ),
        Text(""),
        Text("Name a pod or group for its alternatives and kubectl commands, or add --all.", "dim"),
        *([Text(_MORE_TIME, "dim")] if undecided else []),
    ]


def _answer_report(document: SuggestDocument, answer: Suggestions) -> list[RenderableType]:
    kind, _, key = answer.subject.partition(" ")
    name = key if kind == "Pod" else f"group {key}"
    similar = f" and {count(len(answer.alike), 'pod')} like it" if answer.alike else ""
    if answer.alike and answer.answer in ("suggestions", "placed"):  # the answer holds for this pod only
        similar = f", one of {len(answer.alike) + 1} similar pending pods,"
    title = Text.assemble(
        (f"{document.instance}: {name}{similar}", "bold"),
        (f" {_verdict(answer)}", _STYLES.get(answer.answer, "red")),
        f" (priority {answer.priority})",
    )
    lines: list[RenderableType] = [title]
    if answer.violations:
        victims = (f"{each.pod} (PDB {', '.join(each.violates)})" for each in answer.violations)
        lines.append(Text(f"It evicts {listed(victims, 4)}."))
        lines.append(Text("For changes that violate no PDB, add --max-violations 0."))
    if answer.cause:
        lines.append(Text(f"Why such pods stay pending: {answer.cause}"))
    if answer.blocking and not answer.suggestions:
        lines.append(Text(f"Blocked by: {listed(answer.blocking, 4)}"))
    lines += _step_table(answer)
    for number, suggestion in enumerate(answer.suggestions, start=1):
        lines += _suggestion_details(number, suggestion, answer)
    if answer.answer != "placed":
        lines.append(Text(f"\n{_search_summary(document, answer)}", "dim"))
    return lines


def _verdict(answer: Suggestions) -> str:
    match answer.answer:
        case "placed" if answer.violations:
            return "runs in an optimal plan, but that plan violates a PDB"
        case "placed":
            return "runs in an optimal plan without any change"
        case "suggestions":
            return f"would {'run' if answer.subject.startswith('Pod ') else 'start'} after a change"
        case "nothing":
            return "stays pending; no available change helps"
        case "open":
            return "stays pending; time ran out before a helpful change was found"


def _steps(suggestion: Suggestion) -> tuple[SuggestedStep, ...]:
    return (suggestion.fix or suggestion).steps


def _cost(suggestion: Suggestion) -> int:
    return sum(each.cost for each in _steps(suggestion))


def _step_table(answer: Suggestions) -> list[RenderableType]:
    """Return a row for each step. Only a suggestion's first row shows its number and cost."""
    rows = [
        (
            str(number) if position == 0 else "",
            str(_cost(suggestion)) if position == 0 else "",
            step.text,
            step.object,
        )
        for number, suggestion in enumerate(answer.suggestions, start=1)
        for position, step in enumerate(_steps(suggestion))
    ]
    return section(
        "Suggested changes", ("", "cost", "step", "of"), rows, right_aligned=(0, 1), plural_noun="steps"
    )


def _suggestion_details(number: int, suggestion: Suggestion, answer: Suggestions) -> list[RenderableType]:
    nodes, later = sorted(set(suggestion.placed.values())), answer.suggestions[number:]
    subject = "pod" if answer.subject.startswith("Pod ") else "group"
    place = f"{'nodes' if nodes[1:] else 'node'} {listed(nodes, 3)}"
    parts = [f"the {subject} then runs on {place}", *loss_texts(_steps(suggestion))]
    if suggestion.also_placed:
        parts.append(f"{count(len(suggestion.also_placed), 'similar pod')} would run too")
    if suggestion.evicted:
        parts.append(f"{listed(suggestion.evicted, 3)} would be evicted")
    if suggestion.left_out:
        parts.append(f"{listed(suggestion.left_out, 3)} would be left unscheduled")
    if doubt := doubt_text(suggestion.fix) if suggestion.fix else stalls_text(suggestion.stalls):
        parts.append(f"but {doubt} (unconfirmed)")
    elif suggestion.fix is None:
        parts.append("unconfirmed")
    if suggestion.fix:
        parts += condition_texts(suggestion.fix.conditions)
    if not suggestion.cheapest and all(suggestion.cost <= each.cost for each in later):
        parts.append("a cheaper change may exist")
    if not suggestion.proven:
        parts.append("the plan is not proven optimal")
    lines: list[RenderableType] = [Text(f"\n{number}: {'; '.join(parts)}", "bold")]
    lines += [
        Text(f"  {line}", no_wrap=True, overflow="ignore")
        for line in "\n".join(suggestion.kubectl).splitlines()
    ]
    return lines


def _search_summary(document: SuggestDocument, answer: Suggestions) -> str:
    """Say what the search has proven, or what to try if it found nothing."""
    steps_text = f"The search considered {count(answer.menu, 'step')}."
    if answer.answer == "nothing":
        if answer.remedy:
            return f"No set of these steps helps. {steps_text} Instead, {CHECK}: {answer.remedy}."
        others = "" if document.others_may_wait else "--others-may-wait allows displacing pods, "
        return (
            f"No set of these steps helps. {steps_text} Beyond them, {others}rebalance moves several pods, "
            "and provision adds several nodes."
        )
    if not answer.suggestions and document.interrupted:
        return "The search was interrupted."
    if not answer.suggestions:
        remedy = _MORE_TIME if len(document.answers) > 1 else "Raise --time-limit to search longer."
        return f"{steps_text} {remedy}" if answer.menu else remedy
    claim = "The first is the cheapest that helps"
    if not document.others_may_wait:
        claim += " and leaves no other pod worse off"
    if not answer.suggestions[0].cheapest:
        claim = "A cheaper one than the first may exist"
    if any(_cost(each) < _cost(answer.suggestions[0]) for each in answer.suggestions):
        claim = "Changes that work and give up least come first, even if they cost more"
    end = "; there is no further alternative" if answer.complete else ""
    beyond = f" Beyond them, {CHECK}: {answer.remedy}" if answer.remedy else ""
    return f"{claim}{end}. {steps_text}{beyond}"
