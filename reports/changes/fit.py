"""The terminal report of `kubestow fit`: how many more copies of a pod or workload the cluster can take.

*Greedy* is the simulated kube-scheduler, whose count is shown next to the optimal one.
"""

from rich.console import Group, RenderableType
from rich.text import Text

from ...models.results.fit import Fit, Fitting
from ..diagnosis.advice import CHECK
from ..rounds.conditions import greedy_label
from ..rounds.plan import describe_limits
from ..terminal.assumptions import assumptions_section
from ..terminal.output import section
from ..terminal.text import Loss, count


def fit_report(answer: Fit) -> RenderableType:
    """Return the copies that fit at best and with greedy, by node, and why one more does not fit."""
    best, greedy = answer.optimal, answer.greedy
    copy_size = "" if answer.pods_per_copy == 1 else f" ({answer.pods_per_copy} pods each)"
    lines = [
        Text.assemble(
            (answer.instance, "bold"), f": further copies of {answer.template} that fit{copy_size}"
        ),
        Text(f"  most:   {_copies_text(best)}{_proof_suffix(answer)}", style="bold"),
        Text(f"  greedy: {_copies_text(greedy)} ({greedy_label(answer.extensions)})"),
    ]
    if answer.rejected:
        lines.append(Text(f"  admission rejects the next copy: {answer.rejected}"))
    lines += [Text(f"  quota limits the next copy: {text}") for text in answer.quotas]
    if answer.cause and not answer.quotas and answer.cause.kind != "order":
        remedy = f"\n  {CHECK}: {answer.cause.remedy}" if answer.cause.remedy else ""
        lines.append(Text(f"  why further copies stay pending: {answer.cause.text}{remedy}"))
    if answer.evict and (limits := describe_limits(answer.limits)):
        lines.append(Text(f"  eviction limits: {limits}"))
    return Group(
        *lines,
        *_nodes(answer),
        *_evictions(best),
        *_next_copy_rejections(answer),
        *assumptions_section(answer.assumptions),
    )


def _copies_text(fitting: Fitting) -> str:
    parts = ["1 copy" if fitting.copies == 1 else f"{fitting.copies} copies"]
    if fitting.waiting_scheduled:
        parts.append(f"after placing {count(fitting.waiting_scheduled, 'pending pod')}")
    if fitting.evictions:
        parts.append(f"with {count(len(fitting.evictions), 'eviction')}")
    return " ".join(parts)


def _proof_suffix(answer: Fit) -> str:
    best = answer.optimal
    if answer.enough:
        return ", as many as requested"
    if best.proven:
        return ", proven (unchecked)" if best.checked is False else ", proven"
    if best.bound is not None:
        return f", not proven: at most {best.bound}"
    return (
        ", not proven: all that were tried fit, so more may"
        if best.copies == answer.tried
        else ", not proven"
    )


def _nodes(answer: Fit) -> list[RenderableType]:
    """Return a row for each node that takes copies with either scheduler."""
    best = {entry.node: entry.pods for entry in answer.optimal.nodes}
    greedy = {entry.node: entry.pods for entry in answer.greedy.nodes}
    nodes = sorted(best.keys() | greedy.keys(), key=lambda name: (-best.get(name, 0), name))
    rows = [(name, str(best.get(name, 0)), str(greedy.get(name, 0))) for name in nodes]
    return section(
        "New pods per node", ("node", "most", "greedy"), rows, right_aligned=(1, 2), plural_noun="nodes"
    )


def _evictions(best: Fitting) -> list[RenderableType]:
    rows = [
        (item.pod, item.node, item.preemptor or "", Loss(", ".join(item.violates))) for item in best.evictions
    ]
    return section("Evictions", ("pod", "node", "preemptor", "violates"), rows, plural_noun="evictions")


def _next_copy_rejections(answer: Fit) -> list[RenderableType]:
    rows = [
        (name, fitting.next.message)
        for name, fitting in (("most", answer.optimal), ("greedy", answer.greedy))
        if fitting.next is not None
    ]
    return section("Why the next copy fits nowhere", ("", "kube-scheduler's message"), rows)
