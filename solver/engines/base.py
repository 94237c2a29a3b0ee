"""The interface of engines, which run independent tasks in this process, in child processes or on Dask.

An engine calls

    work(shared, task, report) -> result

for each task, where `shared` is the input common to all tasks. Deterministic work gives the same results in
every engine. An exception in `work` ends the run. If a process dies, its result is `Lost` and the others
continue. Engines that support progress forward each `report(progress)` call to `listener(task number,
progress)`.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator
from typing import TYPE_CHECKING, Any, Protocol

from ...models.lazy_dataclass import dataclass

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
        self, work: Work, shared: Any, tasks: Iterable[Any], listener: PartListener
    ) -> Iterator[tuple[int, Any]]:
        """Yield each task's number and result, in order of completion.

        A task is taken from the iterable when a slot is free. After Ctrl-C no further task is taken;
        running tasks are notified and return their partial results, if any.
        """
