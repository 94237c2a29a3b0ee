"""Users' plugins: their registration in this process, and in the workers that run its tasks."""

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
    """A plugin, with its encoder if it filters. Copies in other processes compare equal."""

    entry: PluginEntry
    plugin: type[Plugin] = field(compare=False)
    family: Family | None = field(default=None, compare=False)
    identity: UUID = field(default_factory=uuid4)


ACTIVE: list[Extension] = []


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
    """The threads of a worker share the registries, so tasks with different extensions take turns."""

    def __init__(self) -> None:
        self._turn = threading.Condition()
        self._tasks = 0
        self._registered = ExitStack()

    @contextmanager
    def using(self, extensions: Sequence[Extension]) -> Iterator[None]:
        with self._turn, ExitStack() as added:
            self._turn.wait_for(lambda: not self._tasks or list(extensions) == ACTIVE)
            for extension in extensions:
                if extension not in ACTIVE:
                    added.enter_context(registered(extension))
            self._registered.push(added.pop_all())
            self._tasks += 1
        try:
            yield
        finally:
            with self._turn:
                self._tasks -= 1
                if not self._tasks:
                    self._registered.close()
                    self._turn.notify_all()


using = _Worker().using
