"""The interface of engines, which run independent tasks ("pieces") and know nothing of rounds.

    work(shared, piece, report) -> result

Deterministic work gives the same results in every engine. An exception in `work` ends the run. If a process
dies, its result is `Lost` and the others continue. Engines that support progress forward each `report(news)`
call to `watch(number, news)`.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any, Protocol

if TYPE_CHECKING:
    from ...models.errors import InternalError

Work = Callable[[Any, Any, Callable[[Any], None]], Any]
PartListener = Callable[[int, Any], None]


@dataclass(frozen=True)
class Lost:
    """The result of a task whose process was killed or crashed."""

    error: InternalError


class Engine(Protocol):
    """Runs up to `slots` tasks at once."""

    slots: int

    def run(
        self, work: Work, shared: Any, pieces: Iterable[Any], watch: PartListener
    ) -> Iterator[tuple[int, Any]]:
        """Yield each piece's number and result, in the order in which they are done.

        A piece is taken from the iterable when a slot is free. After Ctrl-C no further piece is taken;
        running pieces are notified and return their partial results, if any.
        """
