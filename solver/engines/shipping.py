"""Serialise tasks, with the user's plugins, for processes that share no memory with this one."""

from __future__ import annotations

from annotationlib import Format, get_annotations
from contextlib import ExitStack
from functools import lru_cache
from io import BytesIO
from types import FunctionType
from typing import TYPE_CHECKING, Any

import cloudpickle

from ...models.errors import KubestowError
from ...models.extensions import ACTIVE, Extension, registered
from ...models.scoped import separate_scope
from .source_files import SOURCES, importing_from, on_this_machine

if TYPE_CHECKING:
    from collections.abc import Callable

    from .base import Work


class Pickler(cloudpickle.Pickler):  # type: ignore[misc]
    """Also sends functions whose annotations name something that only type checkers import."""

    def reducer_override(self, value: Any) -> Any:
        """Turn such annotations into text, since cloudpickle would evaluate them."""
        if isinstance(value, FunctionType):
            try:
                get_annotations(value)
            except NameError:
                value.__annotations__ = get_annotations(value, format=Format.STRING)
        return super().reducer_override(value)


def pack(value: object) -> bytes:
    """Serialise a value, including functions and classes that a script or notebook defines."""
    content = BytesIO()
    try:
        Pickler(content).dump(value)
    except Exception as error:  # users' objects may raise anything
        raise KubestowError(
            f"a plugin or scheduler cannot be sent to a worker: {error}; make it picklable"
        ) from None
    return content.getvalue()


def unpack(content: bytes) -> Any:
    """Reverse `pack`."""
    try:
        return cloudpickle.loads(content)
    except (ImportError, AttributeError) as error:
        raise KubestowError(f"a worker cannot load its task: {error}; install the same code there") from None


def pack_task(work: Work, task: Any) -> bytes:
    """Serialise a task with the plugins that are registered now, and the code that they need."""
    return pack((SOURCES, pack((tuple(ACTIVE), work, task))))


def run_task(shared: bytes, task: bytes, report: Callable[[Any], None] = lambda progress: None) -> Any:
    """Run the result of `pack_task` on packed shared data."""
    code, content = unpack(task)
    with ExitStack() as stack:
        for sources in code:
            stack.enter_context(importing_from(on_this_machine(sources)))
        extensions, work, argument = unpack(content)
        stack.enter_context(separate_scope())
        for extension in extensions:
            stack.enter_context(registered(extension))
        return work(_unpack_once(shared, *extensions), argument, report)


@lru_cache(maxsize=1)
def _unpack_once(shared: bytes, *extensions: Extension) -> Any:
    """Unpack the shared data, and reuse it for later tasks so that its cluster index is built only once.

    The index depends on the plugins, so `extensions` are part of the cache key.
    """
    return unpack(shared)
