"""The bytes of a user's code, from which every process imports it, whatever its own disk holds."""

from __future__ import annotations

import hashlib
import os
import sys
from contextlib import contextmanager
from dataclasses import dataclass, field, replace
from importlib.machinery import ModuleSpec, SourceFileLoader
from importlib.util import spec_from_file_location
from pathlib import Path
from tempfile import TemporaryDirectory
from threading import Lock
from typing import TYPE_CHECKING, Final, NoReturn

from ...models.errors import KubestowError
from ...runtime.output_file import write_file

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator


@dataclass(frozen=True)
class SourceFile:
    """A file as it was read.

    Attributes
    ----------
    path : str
        Absolute.
    digest : bytes
        Its SHA-256.
    content : bytes or None
        None if it is too large to send.
    module : str
        The name under which Python imports it, if it does.
    """

    path: str
    digest: bytes
    content: bytes | None = field(repr=False, compare=False)
    module: str = ""
    is_executable: bool = False

    @property
    def is_in_memory(self) -> bool:
        """Whether it is imported from `content`, and so need not be on the disk."""
        return bool(self.module) and self.path.endswith(".py")


def file_digest(path: str) -> bytes | None:
    """Return a file's SHA-256; None if it is missing or unreadable."""
    if not (os.path.isfile(path) and os.access(path, os.R_OK)):
        return None
    with open(path, "rb") as file:
        return hashlib.file_digest(file, "sha256").digest()


Sources = tuple[SourceFile, ...]

SOURCES: Final[list[Sources]] = []
"""The code that this process imports from memory, and sends with its tasks. Later entries take precedence."""

_COPIES: Final[dict[Sources, TemporaryDirectory[str]]] = {}
_LOCK: Final = Lock()  # a Dask worker may have several threads


def differing(sources: Iterable[SourceFile]) -> list[SourceFile]:
    """Return the files that programs read from the disk, and that differ there."""
    return [file for file in sources if not file.is_in_memory and file_digest(file.path) != file.digest]


def copy_of(sources: Sources) -> str:
    """Return a folder that has the files below their absolute paths, until this process ends.

    Raises
    ------
    KubestowError
        If one was too large to send, and differs on this machine.
    """
    with _LOCK:
        if sources not in _COPIES:
            folder = TemporaryDirectory(prefix="kubestow-code-")
            for file in sources:
                target = Path(folder.name + file.path)
                target.parent.mkdir(parents=True, exist_ok=True)
                if file.content is not None:
                    write_file(target, file.content)
                    target.chmod(0o700 if file.is_executable else 0o600)
                elif file_digest(file.path) == file.digest:
                    target.symlink_to(file.path)
                else:
                    raise KubestowError(
                        f"{file.path}: is too large to send; install the same file on the workers"
                    )
            _COPIES[sources] = folder
        return _COPIES[sources].name


def on_this_machine(sources: Sources) -> Sources:
    """Return code whose packages find their data: in a copy, if that differs on this machine."""
    if not differing(sources):
        return sources
    root = copy_of(sources)
    return tuple(replace(file, path=root + file.path) for file in sources)


class _Loader(SourceFileLoader):
    """Compiles a module's bytes. Cached bytecode can miss an edit that keeps the size of a file."""

    def __init__(self, file: SourceFile) -> None:
        super().__init__(file.module, file.path)
        self.file = file

    def get_data(self, path: str) -> bytes:
        return (self.file.content or b"") if path == self.path else super().get_data(path)

    def path_stats(self, path: str) -> NoReturn:
        raise OSError  # Python then neither reads nor writes bytecode


class _Finder:
    """Finds the modules of `SOURCES`, and the namespace packages that contain them."""

    @staticmethod
    def find_spec(name: str, path: object = None, target: object = None) -> ModuleSpec | None:
        for sources in reversed(SOURCES):
            if file := next((each for each in sources if each.module == name), None):
                return spec_from_file_location(
                    name, file.path, loader=_Loader(file) if file.is_in_memory else None
                )
            if file := next((each for each in sources if each.module.startswith(f"{name}.")), None):
                depth = file.module.count(".") - name.count(".") + file.path.endswith("__init__.py")
                spec = ModuleSpec(name, None, is_package=True)
                spec.submodule_search_locations = [str(Path(file.path).parents[depth - 1])]
                return spec
        return None


def is_from_sources(module: object) -> bool:
    """Whether a module was imported from `SOURCES`."""
    return isinstance(getattr(module, "__loader__", None), _Loader)


def _is_replaceable(name: str) -> bool:
    """Whether a module is imported, and is not Python's own."""
    module = sys.modules.get(name)
    is_standard = name.partition(".")[0] in sys.stdlib_module_names and not is_from_sources(module)
    return module is not None and not is_standard


def _is_outdated(file: SourceFile) -> bool:
    """Whether this process has imported another version of a module, or another module of that name."""
    module = sys.modules.get(file.module)
    if isinstance(loader := getattr(module, "__loader__", None), _Loader):
        return (loader.file.path, loader.file.digest) != (file.path, file.digest)
    return file_digest(getattr(module, "__file__", None) or "") != file.digest


@contextmanager
def importing_from(sources: Sources) -> Iterator[None]:
    """Import some code from its bytes within a block, in place of any other version."""
    modules = [file for file in sources if _is_replaceable(file.module)]
    with _LOCK:
        if any(map(_is_outdated, modules)):  # the others may hold objects of that module
            packages = {file.module.partition(".")[0] for file in modules}
            for name in [name for name in list(sys.modules) if name.partition(".")[0] in packages]:
                del sys.modules[name]
        SOURCES.append(sources)
        if _Finder not in sys.meta_path:
            sys.meta_path.insert(0, _Finder)
    try:
        yield
    finally:
        with _LOCK:
            del SOURCES[max(k for k, each in enumerate(SOURCES) if each is sources)]
