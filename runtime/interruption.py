"""End a planner's search at Ctrl-C, and go on with its results so far."""

from ..models.errors import is_interrupt

SPENT_SHARE = 0.25
"""A time limit counts as spent if only this share is left, because each round keeps some for its replay."""


class Interruption:
    """A context manager that absorbs Ctrl-C. `occurred` stays true once that has ended one of its blocks."""

    occurred = False

    def __enter__(self) -> Interruption:
        """Return the object itself."""
        return self

    def __exit__(self, kind: object, error: BaseException | None, traceback: object) -> bool:
        """Suppress only an interrupt."""
        self.occurred |= is_interrupt(error)
        return is_interrupt(error)
