"""The exceptions that kubestow raises deliberately.

::

    Exception
    ├── KubestowError            a user error: one line, exit code 2
    │   ├── ExtensionError       a mistake in a user's plugin or tier, which it names
    │   ├── OptionError          an invalid value of an option: option, problem
    │   └── InputError           an error in an input: file, object, field, remedy
    └── InternalError            a bug in kubestow, exit code 70; carries a dump
        └── BoundContradiction   a bound that a known plan disproves

Every other exception, except a lack of memory, is a bug too and keeps its traceback.
"""

import errno
import re
from collections.abc import Mapping
from typing import Any, ClassVar

# The characters kept from each end of a long message, which may quote any amount of input.
_KEPT_PER_END = 1000
# A word longer than any namespace and name together is shortened to its two ends.
_LONG_WORD = re.compile(r"(\S{60})\S{261,}(\S{20})")

OUT_OF_MEMORY = "out of memory; raise the limit, or pass fewer --workers or a smaller input"

_ALLOCATION_FAILURES = (
    "failed to map segment from shared object",  # the dynamic loader
    "can't start new thread",  # Python, if there is no memory for a stack
    "std::bad_alloc",
    "Not enough memory to allocate buffer",  # orjson
)


class KubestowError(Exception):
    """An error that the user can fix, with a one-line message."""

    exit_code: ClassVar[int] = 2

    def __init__(self, message: str) -> None:
        line = _LONG_WORD.sub(r"\1…\2", " ".join(message.split()))
        if len(line) > 2 * _KEPT_PER_END:
            line = f"{line[:_KEPT_PER_END]} … {line[-_KEPT_PER_END:]}"
        super().__init__(line)


class ExtensionError(KubestowError, ValueError):
    """A mistake in a user's plugin or tier. The message names it."""


class OptionError(KubestowError):
    """An invalid value of an option. A file that sets it reports the `problem` under its own field."""

    def __init__(self, option: str, problem: str) -> None:
        self.option = option
        self.problem = problem
        super().__init__(f"{option}: {problem}")

    @property
    def keyword(self) -> str:
        """The option's name in Python, such as `time_limit` for `--time-limit`."""
        return self.option.lstrip("-").replace("-", "_")

    def __reduce__(self) -> tuple[Any, ...]:
        """Pickle both parts; by default the constructor would get only the joined line."""
        return type(self), (self.option, self.problem), self.__dict__


class InputError(KubestowError):
    """An error in an input.

    Parameters
    ----------
    file : str
        The file as the user named it, `-` for standard input.
    object : str
        Kind and key, such as `Pod default/web-0`; empty if the error concerns the whole file.
    field : str
        The API field path, such as `spec.containers[0].resources.requests.cpu`; empty if the error concerns
        the whole object.
    message : str
        The problem and its remedy.
    """

    def __init__(self, file: str, object: str, field: str, message: str) -> None:
        self.file = file
        self.object = object
        self.field = field
        self.message = message
        super().__init__(": ".join(part for part in (file, object, field, message) if part))

    def __reduce__(self) -> tuple[Any, ...]:
        """Pickle the four parts; by default the constructor would get only the joined line."""
        return type(self), (self.file, self.object, self.field, self.message), self.__dict__


class InternalError(Exception):
    """A bug in kubestow: an invariant was violated.

    Parameters
    ----------
    message : str
        The violated invariant.
    dump : mapping, optional
        JSON data to reproduce the error.
    """

    exit_code: ClassVar[int] = 70

    def __init__(self, message: str, dump: Mapping[str, Any] | None = None) -> None:
        self.dump: dict[str, Any] = dict(dump or {})
        super().__init__(message)


def is_interrupt(error: BaseException | None) -> bool:
    """Whether Ctrl-C caused an error; an interrupted import of a C module raises another exception."""
    while error is not None:
        if isinstance(error, KeyboardInterrupt):
            return True
        error = error.__cause__ or error.__context__
    return False


def is_out_of_memory(error: BaseException | None) -> bool:
    """Whether a failed allocation caused an error; native code reports that with other exceptions."""
    while error is not None:
        if isinstance(error, MemoryError) or getattr(error, "errno", None) == errno.ENOMEM:
            return True
        if not isinstance(error, KubestowError) and any(text in str(error) for text in _ALLOCATION_FAILURES):
            return True
        error = error.__cause__ or error.__context__
    return False


class Unreplayed(KeyboardInterrupt):
    """A second Ctrl-C arrived before the plan was built and replayed, so it is not printed."""


class BoundContradiction(InternalError):
    """A valid plan is better than a tier's proven bound."""
