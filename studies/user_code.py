"""Import the functions that a study or a suite names as `MODULE:FUNCTION`, and register its extensions."""

from __future__ import annotations

import hashlib
import importlib
import inspect
import os
import sys
from contextlib import AbstractContextManager, ExitStack, contextmanager
from dataclasses import dataclass, field
from pathlib import Path
from pkgutil import resolve_name
from typing import TYPE_CHECKING, Any, Final
from uuid import uuid4

from ..models.crash_sites import crash_message
from ..models.errors import InputError, KubestowError
from ..models.extensions import ACTIVE, Extension, attributed
from ..models.protected_inputs import record_input
from ..models.scoped import ScopedList
from ..solver.engines.shipping import pack
from ..solver.engines.source_files import SOURCES, Sources, importing_from, is_from_sources
from .code_files import module_files, object_files
from .origins import combined

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator, Mapping, Sequence

_STUDIES: Final[list[ExitStack]] = []
"""The blocks of `UserCode.extended` that are being executed."""

LISTED: Final[ScopedList[Extension]] = ScopedList()
"""The active extensions that a study or suite lists, as opposed to those of an enclosing `with` block."""


@dataclass(frozen=True)
class UserCode:
    """The functions of a study or suite.

    Attributes
    ----------
    file : str
        The study or suite file. Modules are looked up in its folder first.
    supplied : mapping
        Functions that a Python program has passed, by the reference that stands for them.
    """

    file: str
    supplied: Mapping[str, Callable[..., Any]] = field(default_factory=dict)
    _imported: dict[str, tuple[Callable[..., Any], Sources]] = field(default_factory=dict, compare=False)

    def function(self, reference: str) -> Callable[..., Any]:
        """Return a function; raise KubestowError if it cannot be imported."""
        if reference in self.supplied:
            return self.supplied[reference]
        if reference not in self._imported:
            self._imported[reference] = _import(reference, Path(self.file).parent)
        return self._imported[reference][0]

    def digest(self, reference: str) -> str:
        """Return a hash that changes when a function, its package or a module that it imports is edited."""
        function = self.function(reference)
        if reference in self.supplied:
            return digest_of_code(function)
        digests = [file.digest for file in self._imported[reference][1]]
        if len(digests) > 1:
            return combined(digests)
        return digests[0].hex() if digests else _source_digest(sys.modules[reference.partition(":")[0]])

    @contextmanager
    def extended(self, references: Sequence[str]) -> Iterator[None]:
        """Register the extensions that the file lists for a block, in which code is read only once."""
        n_active = len(ACTIVE)
        with ExitStack() as stack:
            _STUDIES.append(stack)
            stack.callback(_STUDIES.remove, stack)
            for number, reference in enumerate(references):
                try:
                    register(stack, reference, self.function(reference))
                except KubestowError as error:
                    raise InputError(self.file, "", f"extensions[{number}]", str(error)) from None
            for extension in ACTIVE[n_active:]:
                stack.enter_context(LISTED.including(extension))
            yield


def register(stack: ExitStack, reference: str, function: Callable[[], object]) -> None:
    """Enter the extensions that a function returns: a result of `ks.tier` or the like, or several."""
    result = attributed(reference, function)()
    for extension in result if isinstance(result, list | tuple) else [result]:
        if not isinstance(extension, AbstractContextManager):
            raise KubestowError(
                f"{reference} must return ks.tier(...), ks.constraint(...) or a plugin's registration, "
                f"or a list of them, not {type(extension).__name__}"
            )
        attributed(reference, stack.enter_context)(extension)


def import_function(reference: str, folder: str | Path) -> Callable[..., Any]:
    """Import `MODULE:FUNCTION`, from a folder if the module is there; raise KubestowError on failure."""
    return _import(reference, folder)[0]


def _import(reference: str, folder: str | Path) -> tuple[Callable[..., Any], Sources]:
    module, _, name = reference.partition(":")
    if not module or not name:
        raise KubestowError(f"must be MODULE:FUNCTION, such as idea:extensions, not {reference!r}")
    location = os.path.abspath(folder)
    sources = module_files([module], location)
    # A study that has already imported these files keeps that version.
    paths = {file.path for file in sources}
    sources = next((each for each in SOURCES if {file.path for file in each} == paths), sources)
    _retain(sources)
    for file in sources:
        record_input(file.path)
    importlib.invalidate_caches()
    sys.path.insert(0, location)
    try:
        with importing_from(sources):
            function = resolve_name(reference)
    except (Exception, SystemExit) as error:  # importing runs the user's code
        raise KubestowError(f"cannot import {reference}: {crash_message(error)}") from None
    finally:
        sys.path.remove(location)
    if not callable(function):
        raise KubestowError(f"{reference} is not a function")
    if location not in sys.path and any(Path(file.path).is_relative_to(location) for file in sources):
        sys.path.append(location)  # for imports whose names its functions compute
    return function, sources


def _retain(sources: Sources) -> None:
    """Import some code from these bytes, here and in workers, until the current study ends."""
    if _STUDIES and sources and sources not in SOURCES:
        _STUDIES[-1].enter_context(importing_from(sources))


def has_imported_code() -> bool:
    """Whether this process has imported a module from a study's folder."""
    return bool(SOURCES) or any(map(is_from_sources, list(sys.modules.values())))


def digest_of_code(value: object) -> str:
    """Hash a function or plugins as `digest_of_object` does, with the files that they need."""
    sources = object_files(value)
    _retain(sources)
    own_file = _source_digest(value)
    others = [file.digest for file in sources if file.digest.hex() != own_file]
    return digest_of_object(value) + (combined(others) if others else "")


def digest_of_object(value: object) -> str:
    """Hash an object and the file that defines it.

    Different objects get different hashes, but equal ones may too, which only repeats their runs.
    """
    try:
        return hashlib.sha256(pack(value) + _source_digest(value).encode()).hexdigest()
    except KubestowError:
        return uuid4().hex


def _source_digest(value: Any) -> str:
    try:
        return hashlib.sha256(Path(inspect.getfile(value)).read_bytes()).hexdigest()
    except TypeError, OSError:
        return ""
