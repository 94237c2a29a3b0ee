"""Extensions as values, for a `with` block or an operation's `extensions`."""

from __future__ import annotations

from contextlib import AbstractContextManager, ContextDecorator, ExitStack, contextmanager
from functools import partial, wraps
from typing import TYPE_CHECKING

from ..models.errors import ExtensionError

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator
    from types import TracebackType


class ExtensionBlock(ContextDecorator, AbstractContextManager[None]):
    """The result of `ks.constraint`, `ks.tier` and the other functions that define an extension.

    Many operations may take it as an argument at the same time, but only one `with` block can use it.
    """

    def __init__(self, new_block: Callable[[], AbstractContextManager[None]]) -> None:
        self.new_block = new_block
        self._entered: AbstractContextManager[None] | None = None

    def __enter__(self) -> None:
        if self._entered is not None:
            raise ExtensionError("the extension is in use by another `with` block; pass it as `extensions=`")
        block = self.new_block()
        block.__enter__()
        self._entered = block

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, traceback: TracebackType | None
    ) -> bool | None:
        block, self._entered = self._entered, None
        return block.__exit__(kind, error, traceback) if block else None

    def _recreate_cm(self) -> ExtensionBlock:
        """Give each call of a decorated function its own block."""
        return ExtensionBlock(self.new_block)


def extension_block[**P](register: Callable[P, Iterator[None]]) -> Callable[P, ExtensionBlock]:
    """Work like `contextmanager`, but return a value that can be used many times."""

    @wraps(register)
    def define(*arguments: P.args, **keywords: P.kwargs) -> ExtensionBlock:
        return ExtensionBlock(partial(contextmanager(register), *arguments, **keywords))

    return define


@contextmanager
def registered_blocks(blocks: object) -> Iterator[None]:
    """Enter the blocks of an operation's keyword argument `extensions`."""
    if not isinstance(blocks, list | tuple) or not all(isinstance(b, ExtensionBlock) for b in blocks):
        raise ExtensionError(
            "extensions: must be a list of results of ks.constraint, ks.tier and the like, "
            f"such as [ks.constraint(MyFilter)], not {blocks!r}"
        )
    with ExitStack() as stack:
        for block in blocks:
            stack.enter_context(block.new_block())
        yield
