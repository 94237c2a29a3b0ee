"""Run ordered lists of optional steps with one deadline. Each result is complete, or missing."""

from __future__ import annotations

from contextlib import suppress
from typing import TYPE_CHECKING, Any, Self, cast

from ..runtime.deadline import NEVER, Deadline, OutOfTime
from ..runtime.held_interrupts import allowing_interrupts
from ..runtime.memory import collection_paused
from .engines.engine import BackgroundTask
from .failures import collecting_errors, containing_errors, report

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence

type Steps = "Sequence[Callable[[], Any]]"


def _result_of[T](step: Callable[[], T], deadline: Deadline) -> tuple[T | None, list[str]]:
    """Return a step's result, and the notes on its internal errors."""
    with collecting_errors() as notes, containing_errors(), suppress(OutOfTime), deadline.enforced():
        if not deadline.expired:
            return step(), notes
    return None, notes


def _send_results(steps: Steps, _: None, send: Callable[[Any], None]) -> None:
    for step in steps:
        send(_result_of(step, NEVER))


class _Chain:
    """Steps of which later ones may use the work of earlier ones, and their results so far."""

    def __init__(self, steps: Steps, *, forked: bool) -> None:
        self.steps, self.results = list(steps), list[Any]()
        self.process = BackgroundTask(_send_results, steps) if forked and steps else None

    def advance(self, deadline: Deadline) -> bool:
        """Add the next result; return False if the process has not sent it by a deadline."""
        message: tuple[Any, list[str]] | None
        if self.process is None:
            message = _result_of(self.steps[len(self.results)], deadline)
        else:
            with collection_paused():
                message = self.process.receive() if self.process.has_message_by(deadline) else None
        if message is not None:
            self.results.append(message[0])
            report(message[1])
        return message is not None


class OptionalSteps:
    """The results of some independent chains of steps. A context manager.

    If `forked`, a child process for each chain starts at once, and works until the block ends. So no step
    needs an estimate of its time, and one that ends after the deadline counts if nobody had to wait for it.
    Otherwise steps run on demand, and are aborted at a checkpoint. Ctrl-C ends all.
    """

    def __init__(self, chains: Sequence[Steps], deadline: Deadline, *, forked: bool) -> None:
        self._chains = [_Chain(steps, forked=forked) for steps in chains]
        self._deadline = deadline
        self.interrupted = False

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        for chain in self._chains:
            if chain.process is not None:
                chain.process.close()

    def result[T](self, step: Callable[[], T], by: Deadline | None = None) -> T | None:
        """Return a step's result; None if it is in no chain, or not there by the deadline."""
        if (chain := next((each for each in self._chains if step in each.steps), None)) is None:
            return None
        position = chain.steps.index(step)
        try:
            with allowing_interrupts():
                while len(chain.results) <= position and not self.interrupted:
                    if not chain.advance(by or self._deadline):
                        break
        except KeyboardInterrupt:
            self.interrupted = True
        return cast("T", chain.results[position]) if position < len(chain.results) else None
