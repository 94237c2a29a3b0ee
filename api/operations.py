"""What every public operation, such as `ks.solve`, does before and after its work."""

from __future__ import annotations

from contextlib import contextmanager
from contextvars import ContextVar
from functools import wraps
from typing import TYPE_CHECKING

from ..models.protected_inputs import protecting_inputs
from ..runtime.memory import collect_if_due
from .extension_blocks import registered_blocks

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator

    from .results import Result


_is_command = ContextVar("is_command", default=False)


@contextmanager
def running_command() -> Iterator[None]:
    """Let operations return an interrupted result, which a command prints before it exits."""
    token = _is_command.set(True)
    try:
        with protecting_inputs():
            yield
    finally:
        _is_command.reset(token)


def operation[**P, R: "Result"](function: Callable[P, R]) -> Callable[P, R]:
    """Run a function with its `extensions`, protect its input files, and let Ctrl-C stop its caller.

    The KeyboardInterrupt has the attribute `result`: the best result so far, or None.
    """

    @wraps(function)
    def run(*arguments: P.args, **keywords: P.kwargs) -> R:
        with registered_blocks(keywords.get("extensions", ())), protecting_inputs():
            if _is_command.get():
                return function(*arguments, **keywords)
            result = None
            try:
                collect_if_due()
                result = function(*arguments, **keywords)
                if result.interrupted:
                    raise KeyboardInterrupt
            except KeyboardInterrupt as interrupt:
                vars(interrupt)["result"] = result
                raise
            return result

    return run
