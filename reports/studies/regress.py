"""The terminal report of `kubestow regress`, which compares a suite's results with its best-known values.

A *suite* lists instances with recorded results (docs/regress.md). Each instance has a *state*. If that is
`compared`, the instance also has one `JudgedRound` for each scheduler, with a *verdict* such as `worse`.
`models.results.regress` defines all states and verdicts.
"""

from __future__ import annotations

import shlex
from collections import Counter
from typing import TYPE_CHECKING

from rich.console import Group
from rich.text import Text

from ...models.results.study import GIVEN
from ..terminal.output import section
from ..terminal.text import count
from .shrunk import pod_table, shrunk_report

if TYPE_CHECKING:
    from collections.abc import Iterator

    from rich.console import RenderableType

    from ...models.results.regress import JudgedInstance, JudgedRound, JudgedTier, Regression, Timing

_VERDICT_ORDER = (
    "contradiction",
    "worse",
    "missing",
    "failed",
    "changed",
    "dropped",
    "new",
    "incomplete",
    "unchecked",
    "untested",
    "skipped",
    "better",
    "tighter",
    "equal",
)
"""The verdicts on rounds and the states of instances, worst first."""
_VERDICT_LABELS = {
    "contradiction": "in contradiction",
    "missing": "missing",
    "incomplete": "recorded with different tiers",
    "unchecked": "without a run of the recorded scheduler",
    "untested": "newly skipped",
    "dropped": "no longer in the suite",
    "tighter": "with a tighter bound",
    "equal": "as best known",
}
_MAX_PODS = 10
_NO_SCHEDULER = (
    "The suite has results of your scheduler but does not name it. "
    "Pass --scheduler; `regress run --update` then stores it in the suite."
)


def regress_report(result: Regression, *, wide: bool = False) -> RenderableType:
    """Return the conclusion, a row for each tier that differs, and the timing of two versions.

    With `wide`, every tier has a row.
    """
    rows = [row for item in result.instances for row in _instance_rows(item, wide)]
    columns: tuple[str, ...] = (
        "instance",
        "scheduler",
        "",
        "tier",
        "best known",
        "now",
        "recorded bound",
        "bound now",
    )
    if not any(cell for row in rows for cell in row[-2:]):  # only the optimal scheduler has bounds
        rows, columns = [row[:-2] for row in rows], columns[:-2]
    parts = [
        Text(conclusion(result), style="bold"),
        *_against_greedy(result, wide=wide),
        *section(
            "Rounds" if wide else "Differences",
            columns,
            rows,
            right_aligned=range(4, len(columns)),
            plural_noun="tiers",
            max_rows=len(rows),
        ),
    ]
    for item in result.instances:
        parts += [
            Text(f"contradiction: {item.instance}, {round_.scheduler}: {detail}")
            for round_ in item.rounds
            for detail in round_.contradictions
        ]
    parts += _skipped_lines(result)
    for item in result.instances:
        parts += (
            part for round_ in item.effects or item.rounds for part in _changed_pods(item, round_, wide)
        )
    if any(item.state == "changed" for item in result.instances):
        parts.append(Text("To record a changed instance, use `regress run --update --accept-worse`."))
    parts += [
        Text(f"log: {each.instance}, {each.scheduler}: {each.file}", overflow="ignore", no_wrap=True)
        for each in result.logs
    ]
    for case in result.shrunk:
        parts += shrunk_report(case)
    unchecked = {r.scheduler for item in result.instances for r in item.rounds if r.verdict == "unchecked"}
    for name in sorted(unchecked):
        removed = (
            f"The suite no longer lists {name}. `regress run --update --accept-worse` drops its results."
        )
        parts.append(Text(_NO_SCHEDULER if name == GIVEN else removed))
    if result.timing is not None:
        parts += _timing_table(result.timing)
    return Group(*parts)


def created_report(result: Regression, known_file: str) -> RenderableType:
    """Return the report of a new suite."""
    return Group(
        Text(conclusion(result), style="bold"),
        *_against_greedy(result),
        *_skipped_lines(result),
        Text(f"Recorded in {known_file}. Check with: kubestow regress check {shlex.quote(result.suite)}"),
    )


def _against_greedy(result: Regression, *, wide: bool = False) -> list[RenderableType]:
    """Return a line for each user's scheduler, and a row for each round that one loses to greedy."""
    lines, rows = [], []
    for each in result.against_greedy:
        line = (
            f"{each.scheduler} against greedy: better in {count(each.better, 'round')}, "
            f"equal in {each.equal}, worse in {each.worse}"
        )
        line += f", not compared in {each.not_compared}" if each.not_compared else ""
        if each.worse_in_suite_tiers:
            line += f"; {count(each.worse_in_suite_tiers, 'tie')} worse in exposure, victims or preferences"
        lines.append(Text(line, style="bold"))
        for loss in each.losses:
            lost = [pod.pod for pod in loss.pods if pod.change in ("unscheduled", "evicted")]
            names = ", ".join(lost) if wide or len(lost) < 3 else f"{lost[0]} and {len(lost) - 1} more"
            rows.append(
                (loss.instance, each.scheduler, loss.tier, *map(_number, (loss.greedy, loss.value)), names)
            )
    columns = ("instance", "scheduler", "tier", "greedy", "yours", "pods lost")
    return [*lines, *section("Losses to greedy", columns, rows, right_aligned=(3, 4), max_rows=len(rows))]


def losses_to_greedy(result: Regression) -> str:
    """Name the schedulers whose losses to greedy fail the check."""
    return "; ".join(
        f"{each.scheduler} is worse than greedy in {count(each.worse, 'round')}"
        + ("" if result.fail_if_worse_than_greedy else f", and better in {each.better}")
        for each in result.behind_greedy
    )


def _changed_pods(item: JudgedInstance, round_: JudgedRound, wide: bool) -> list[RenderableType]:
    """Return the pods won and lost. A long table omits those that have only changed their node."""
    pods = list(round_.pods or ())
    title = f"{item.instance}: how {round_.scheduler} loses in {round_.first_difference}"
    if round_.verdict != "worse":
        title = f"{item.instance}: the pods that {round_.scheduler} wins and loses"
        pods = [pod for pod in pods if pod.change != "moved" or wide]
    title += ", in its median runs" if round_.runs else ""
    decisive = [pod for pod in pods if pod.change != "moved"]
    if decisive and len(pods) > max(_MAX_PODS, len(decisive)) and not wide:
        title += f"; {count(len(pods) - len(decisive), 'other pod')} moved"
        pods = decisive
    pods_by_message: dict[str, list[str]] = {}
    for pod in pods:
        if pod.message:
            pods_by_message.setdefault(pod.message, []).append(pod.pod)
    messages = [
        Text(f"  {names[0]}{f' and {len(names) - 1} more' if names[1:] else ''}: {message}")
        for message, names in pods_by_message.items()
    ]
    return [*pod_table(title, pods, ("before", "now")), *messages[: None if wide else _MAX_PODS]]


def _skipped_lines(result: Regression) -> list[Text]:
    labels = {"skipped": "skipped", "untested": _VERDICT_LABELS["untested"]}
    return [
        Text(f"{labels.get(each.verdict, 'in doubt')}: {item.instance}, {each.scheduler}: {each.reason}")
        for item in result.instances
        for each in item.rounds
        if each.reason
    ]


def never_ran(result: Regression) -> str:
    """Name the schedulers that were skipped on every instance."""
    return f"scheduler {', '.join(result.never_ran)} ran on no instance"


def verdict_of(item: JudgedInstance) -> str:
    """Return an instance's worst verdict, or its state if it has none."""
    if item.state != "compared":
        return item.state
    return min((round_.verdict for round_ in item.rounds), key=_VERDICT_ORDER.index)


def conclusion(result: Regression) -> str:
    """Return a one-sentence conclusion."""
    verdicts = Counter(verdict_of(item) for item in result.instances)
    counts = [
        f"{verdicts[verdict]} {_VERDICT_LABELS.get(verdict, verdict)}"
        for verdict in reversed(_VERDICT_ORDER)
        if verdicts[verdict]
    ]
    n_skipped = sum(any(each.verdict == "skipped" for each in item.rounds) for item in result.instances)
    n_uncounted = n_skipped - verdicts["skipped"]  # these instances have a worse verdict, or are new
    n_profiles = sum(item.state == "compared" and bool(item.reason) for item in result.instances)
    losses = losses_to_greedy(result)
    return (
        f"{count(len(result.instances), 'instance')} of {result.suite}: {', '.join(counts) or 'none'}"
        f"{f'; {n_profiles} with a changed profile' if n_profiles else ''}"
        f"{f'; {n_uncounted} of them skipped' if n_uncounted else ''}"
        f"{f'; {never_ran(result)}' if result.never_ran else ''}"
        f"{f'; {losses}' if losses else ''}"
        f"{'; too slow' if result.timing and result.timing.slower else ''}"
        f"{'; interrupted' if result.interrupted else ''}"
    )


def failures(result: Regression) -> str:
    """Return how many instances do not pass a check, and why, in a line."""
    verdicts = Counter(verdict_of(item) for item in result.instances if not item.holds)
    counts = [
        f"{verdicts[verdict]} {_VERDICT_LABELS.get(verdict, verdict)}"
        for verdict in _VERDICT_ORDER
        if verdicts[verdict]
    ]
    if result.never_ran:
        counts.append(never_ran(result))
    if result.failing_losses:
        counts.append(losses_to_greedy(result))
    timing = result.timing
    if timing is not None and timing.slower:
        counts.append(f"time ratio above {timing.max_ratio:g}: {', '.join(timing.slower)}")
    if timing is not None and any(item.error for item in timing.instances):
        counts.append(
            "not timed: " + ", ".join(item.instance or "" for item in timing.instances if item.error)
        )
    return "; ".join(counts)


def _instance_rows(item: JudgedInstance, wide: bool) -> Iterator[tuple[str, ...]]:
    if item.state != "compared":
        yield (item.instance, "", item.state, item.reason or "", "", "", "", "")
    for round_ in item.effects or item.rounds:
        for tier in round_.tiers:
            if wide or _differs(tier) or _varies(tier):
                yield (
                    item.instance,
                    round_.scheduler,
                    _tier_verdict(round_, tier),
                    tier.name,
                    _with_range(tier.known, tier.known_range),
                    _with_range(tier.value, tier.range),
                    _number(tier.known_bound),
                    _number(tier.bound),
                )


def _tier_verdict(round_: JudgedRound, tier: JudgedTier) -> str:
    """Return the verdict to show in a tier's row; empty if another tier causes the scheduler's verdict."""
    first_difference = round_.first_difference
    if round_.verdict == "incomplete":
        if tier.known is None:
            return "not recorded"
        return "vanished" if tier.value is None else ""
    if round_.runs:
        if first_difference == tier.name:
            return round_.verdict
        return "within chance" if first_difference is None and (_differs(tier) or _varies(tier)) else ""
    return round_.verdict if first_difference in (tier.name, None) and _differs(tier) else ""


def _differs(tier: JudgedTier) -> bool:
    return tier.known != tier.value or tier.known_bound != tier.bound


def _varies(tier: JudgedTier) -> bool:
    return any(low < high for low, high in filter(None, (tier.known_range, tier.range)))


def _number(value: float | None) -> str:
    return "" if value is None else f"{value:g}" if isinstance(value, float) else str(value)


def _with_range(value: float | None, runs: tuple[float, float] | None) -> str:
    varies = runs is not None and runs[0] < runs[1]
    return _number(value) + (f" ({_number(runs[0])} to {_number(runs[1])})" if runs and varies else "")


def _timing_table(timing: Timing) -> list[RenderableType]:
    columns = ("instance", timing.version, timing.other_version, "ratio", "")
    rows = []
    for item in timing.instances:
        name = item.instance or "all together"
        remark = item.error or ("slower" if name in timing.slower else "")
        cells = (item.seconds, item.other_seconds, item.ratio)
        rows.append((name, *("" if cell is None else f"{cell:.2f}" for cell in cells), remark))
    measure = "CPU seconds" if timing.subject == "kubestow" else "Seconds of the scheduler"
    title = f"{measure}, medians of {timing.repeats} alternating runs"
    return section(
        title, columns, rows, right_aligned=range(1, 4), plural_noun="instances", max_rows=len(rows)
    )
