"""Register users' extensions in the workers that run this process's tasks."""

from __future__ import annotations

import threading
from contextlib import ExitStack, contextmanager
from typing import TYPE_CHECKING

from ..models.extensions import ACTIVE, Extension, registered

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence


class _Worker:
    """Registers the extensions of the tasks that a worker process runs.

    The registries are global to the process, so a task waits while tasks with other extensions are running.
    """

    def __init__(self) -> None:
        self._condition = threading.Condition()
        self._running_tasks = 0
        self._registered = ExitStack()

    @contextmanager
    def using(self, extensions: Sequence[Extension]) -> Iterator[None]:
        """Register a task's extensions; they are removed when no task is running any more."""
        with self._condition, ExitStack() as added:
            self._condition.wait_for(lambda: not self._running_tasks or list(extensions) == ACTIVE)
            for extension in extensions:
                if extension not in ACTIVE:
                    added.enter_context(registered(extension))
            self._registered.push(added.pop_all())
            self._running_tasks += 1
        try:
            yield
        finally:
            with self._condition:
                self._running_tasks -= 1
                if not self._running_tasks:
                    self._registered.close()
                    self._condition.notify_all()


using = _Worker().using
