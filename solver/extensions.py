"""Register users' scheduler plugins, in this process and in the workers that run its tasks."""

from __future__ import annotations

import threading
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass, field
from typing import TYPE_CHECKING
from uuid import UUID, uuid4

from ..encoders import ENCODERS
from ..framework.definitions.default_plugins import PLUGINS
from ..framework.plugins import FACTORIES, Plugin, check_factories

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from ..encoders.family import Family
    from ..framework.definitions.registry import PluginEntry


@dataclass(frozen=True)
class Extension:
    """A user's plugin. A filter plugin also has a `family`, which encodes it in the CP-SAT model.

    `identity` makes a copy in another process compare equal to the original.
    """

    entry: PluginEntry
    plugin: type[Plugin] = field(compare=False)
    family: Family | None = field(default=None, compare=False)
    identity: UUID = field(default_factory=uuid4)


ACTIVE: list[Extension] = []
"""The extensions that are registered in this process."""


@contextmanager
def registered(extension: Extension) -> Iterator[None]:
    """Register a plugin for the duration of a block; raise ValueError if its name is taken."""
    name = extension.entry.name
    if name in PLUGINS:
        raise ValueError(f"a plugin named {name} is already registered")
    PLUGINS[name], FACTORIES[name] = extension.entry, extension.plugin
    ACTIVE.append(extension)
    if extension.family is not None:
        ENCODERS.append(extension.family)
    try:
        check_factories(PLUGINS, FACTORIES)
        yield
    finally:
        if extension.family is not None:
            ENCODERS.remove(extension.family)
        ACTIVE.remove(extension)
        del FACTORIES[name], PLUGINS[name]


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
