"""The closing lines of a drain, rebalance or consolidation report.

They list expected outages, say whether pods must be steered to their planned nodes, and show how to apply it.
"""

from collections.abc import Iterator

from rich.text import Text

from ...models.moves import conditions_to_accept
from ...models.results.execution import MoveAnswer
from ..terminal.text import listed


def to_apply(answer: MoveAnswer, command: str) -> str:
    """Return the line that says how to apply an answer."""
    first = "check the conditions, then save" if conditions_to_accept(answer.conditions) else "save"
    return f"To apply, {first} this answer with -o json and run: {command}"


def execution_lines(answer: MoveAnswer) -> Iterator[Text]:
    """Yield the closing lines; there are none if the answer has nothing to apply."""
    if not (execution := answer.execution):
        return
    yield Text()
    if execution.outages:
        yield Text(f"No ready replica at some step: {listed(execution.outages, 20)}.", style="bold")
    yield Text(f"Steering is {'needed' if execution.needs_steering else 'optional'}: {execution.reason}.")
    if execution.refusal:
        yield Text(f"No script can apply this answer: {execution.refusal}.")
    else:
        yield Text(to_apply(answer, execution.command))
