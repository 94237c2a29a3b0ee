"""The closing lines of a move answer: whether it needs steering, and how to apply it."""

from collections.abc import Iterator

from rich.text import Text

from ..models.results.execution import MoveAnswer


def execution_lines(answer: MoveAnswer) -> Iterator[Text]:
    """Yield the lines, if the answer has anything to apply."""
    if execution := answer.execution:
        yield Text(
            f"\nSteering is {'needed' if execution.needs_steering else 'optional'}: {execution.reason}."
        )
        yield Text(f"To apply, save this answer with -o json and run: {execution.command}")
