"""The terminal report of `kubestow apply-plan`, which lists what would be sent to the cluster.

A round's plan is applied by API *requests*. The answer of a drain, rebalance or consolidation is applied by
larger *operations*.
"""

from collections import Counter
from collections.abc import Iterable, Sequence

from rich.console import Group, RenderableType
from rich.text import Text

from ...models.plan import Plan
from ...planners.apply.operations import Operation
from ...planners.apply.request import Request
from ..terminal.output import section
from ..terminal.page import ROWS
from ..terminal.text import LongText, count

_DRY_RUN = "Nothing is sent; -o script prints a script for kubectl, which is a dry run unless APPLY=1"


def operations_report(instance: str, operations: Sequence[Operation]) -> RenderableType:
    """Return the report of the operations that apply a move answer."""
    rows = [
        (str(number), LongText(operation.description)) for number, operation in enumerate(operations, start=1)
    ]
    by_action = _action_counts(operation.action for operation in operations)
    return Group(
        Text.assemble(
            (instance, "bold"), f": applying this answer takes {count(len(operations), 'operation')}"
        ),
        *([Text(f"By action: {by_action}")] if len(operations) > ROWS else []),
        Text(_DRY_RUN),
        *section(
            "Operations, in order", ("", "operation"), rows, right_aligned=(0,), plural_noun="operations"
        ),
    )


def apply_report(plan: Plan, requests: Sequence[Request]) -> RenderableType:
    """Return the report of the requests that apply a plan, in order."""
    verb_counts = Counter(request.verb for request in requests)
    reads = verb_counts.pop("get", 0)
    by_action = _action_counts(request.action for request in requests)
    verbs = "".join(f", {number} {verb}" for verb, number in sorted(verb_counts.items()))
    rows = [
        (
            "" if request.step is None else str(request.step),
            request.action,
            f"only if that is refused: {request.description}"
            if request.only_if_eviction_refused
            else request.description,
        )
        for request in requests
    ]
    writes = count(sum(verb_counts.values()), "request")
    headline = f": applying this plan takes {writes}{verbs}; {count(reads, 'read')}"
    return Group(
        Text.assemble((plan.instance, "bold"), headline),
        *([Text(f"By action: {by_action}")] if len(requests) > ROWS else []),
        Text(_DRY_RUN),
        *section(
            "Requests, in order",
            ("step", "action", "request"),
            rows,
            right_aligned=(0,),
            plural_noun="requests",
        ),
    )


def _action_counts(actions: Iterable[str]) -> str:
    return ", ".join(f"{number} {action}" for action, number in Counter(actions).most_common())
