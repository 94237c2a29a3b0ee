"""Find the files of a user's code: a module, its package and its imports, or the files that a command names.

Imports are read from the source text. Those of installed libraries are not followed.
"""

from __future__ import annotations

import ast
import dis
import hashlib
import io
import os
import re
import shlex
import sys
import warnings
from contextlib import suppress
from dataclasses import replace
from functools import lru_cache
from importlib.machinery import PathFinder
from pathlib import Path
from types import CodeType, FunctionType, ModuleType
from typing import TYPE_CHECKING, Any, Final

from ..solver.engines.shipping import Pickler
from ..solver.engines.source_files import SourceFile, Sources, file_digest

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Sequence
    from importlib.machinery import ModuleSpec

_MAX_SENT_BYTES: Final = 16 * 2**20  # of one file
_LIBRARY_FOLDERS: Final = frozenset(("site-packages", "dist-packages"))
_OWN_PACKAGE: Final = __name__.partition(".")[0]
_OUTPUT_SUFFIXES: Final = (".log", ".out", ".prof", ".pyc", "~")
_OUTPUT_FLAG: Final = re.compile(r"-+(.*[-_])?(o|out|output|log|logs)([-_]?(file|path))?")


def module_files(modules: Iterable[str], folder: str) -> Sources:
    """Return the files of some modules, in that order, and then of all that belongs to them."""
    collector = _Collector()
    for module in modules:
        collector.add_module(module, folder, is_named=True)
    return collector.sources()


def command_files(command: Sequence[str], folder: str) -> Sources:
    """Return the files that a command names, and the imports of those that are Python programs."""
    collector = _Collector()
    words = list(_words(command))
    for before, word in zip(["", *words], words, strict=False):
        path = os.path.abspath(os.path.join(folder, word))
        if before == "-m":
            collector.add_module(word, folder, is_named=True)
        elif not (_OUTPUT_FLAG.fullmatch(before) or before in (">", ">>") or word.endswith(_OUTPUT_SUFFIXES)):
            file = collector.add_file(path, is_named=True)
            if file and (word.endswith(".py") or re.match(rb"#!.*python", file.content or b"")):
                collector.add_imports(file, os.path.dirname(path))
    return tuple(replace(file, module="") for file in collector.sources())  # it reads them from the disk


def data_paths(command: Sequence[str], folder: str, sources: Sources) -> list[str]:
    """Return the files, other than programs, that a command names or that are now in the code's packages."""
    paths = [os.path.abspath(os.path.join(folder, word)) for word in _words(command[1:])]
    packages = {Path(file.path).parent for file in sources if Path(file.path).stem == "__init__"}
    paths += (path for root in packages if root.parent not in packages for path, _ in _members("", root))
    return [path for path in paths if os.path.isfile(path) and not path.endswith((".py", ".sh", ".so"))]


def _words(command: Sequence[str]) -> Iterator[str]:
    """Yield the arguments, with the parts of `--flag=value` and of a shell's command."""
    for argument in command:
        parts = [argument]
        with suppress(ValueError):
            parts = shlex.split(argument)
        if parts != [argument]:
            yield argument
        for part in parts:
            yield from part.split("=", 1) if part.startswith("-") else dict.fromkeys((part, *part.split("=")))


def object_files(value: object) -> Sources:
    """Return the files of the modules to which an object's pickle refers, and of what those import."""
    recorder = _ModuleRecorder(io.BytesIO())
    with suppress(Exception):  # users' objects may raise anything; sending them reports it
        recorder.dump(value)
    collector = _Collector()
    for name in sorted(recorder.modules - {"__main__"}):  # a script's functions are sent by value
        if path := getattr(sys.modules.get(name), "__file__", None):
            depth = name.count(".") + (Path(path).stem == "__init__")
            if _is_own(name, path) and depth < len(Path(path).parents):
                collector.add_module(name, str(Path(path).parents[depth]))
    for name in sorted(recorder.imports):
        collector.add_module(name, os.path.abspath(sys.path[0] if sys.path else "."))
    return collector.sources()


class _ModuleRecorder(Pickler):
    def __init__(self, file: io.BytesIO) -> None:
        super().__init__(file)
        self.modules: set[str] = set()
        self.imports: set[str] = set()  # within the functions that are sent by value

    def reducer_override(self, value: Any) -> Any:
        if isinstance(value, ModuleType):
            self.modules.add(value.__name__)
        elif isinstance(value, type | FunctionType):
            self.modules.add(str(value.__module__))
        elif isinstance(value, CodeType):
            self.imports |= {
                each.argval for each in dis.get_instructions(value) if each.opname == "IMPORT_NAME"
            }
        return super().reducer_override(value)


def _is_own(name: str, path: str) -> bool:
    """Whether a module is neither kubestow's, Python's nor an installed library's."""
    is_standard = path.startswith(os.path.dirname(os.__file__) + os.sep)
    return name.partition(".")[0] != _OWN_PACKAGE and not (
        is_standard or _LIBRARY_FOLDERS & {*Path(path).parts}
    )


class _Collector:
    """Reads each file once."""

    def __init__(self) -> None:
        self._files: dict[str, SourceFile] = {}
        self._named: list[str] = []
        self._seen: set[str] = set()
        self._unparsed: list[tuple[SourceFile, str]] = []

    def sources(self) -> Sources:
        """Follow the imports, and return the named files in order, and then the others."""
        while self._unparsed:
            file, folder = self._unparsed.pop()
            for name in _imports(file.content or b""):
                self.add_module(name, folder)
        others = sorted(self._files.keys() - {*self._named}, key=lambda path: self._files[path].digest)
        return tuple(self._files[path] for path in (*dict.fromkeys(self._named), *others))

    def add_file(self, path: str, module: str = "", *, is_named: bool = False) -> SourceFile | None:
        """Add a file if it can be read."""
        if path not in self._files:
            if "\0" in path or not (os.path.isfile(path) and os.access(path, os.R_OK)):
                return None
            is_sent = path.endswith(".py") or os.path.getsize(path) <= _MAX_SENT_BYTES
            content = Path(path).read_bytes() if is_sent else None
            digest = (file_digest(path) or b"") if content is None else hashlib.sha256(content).digest()
            self._files[path] = SourceFile(path, digest, content, module, os.access(path, os.X_OK))
        self._named += [path] if is_named else []
        return self._files[path]

    def add_imports(self, file: SourceFile, folder: str) -> None:
        """Add what a Python file imports, looking in a folder first."""
        self._unparsed.append((file, folder))

    def add_module(self, name: str, folder: str, *, is_named: bool = False) -> None:
        """Add a module with its whole package. An installed one counts only if it `is_named`."""
        prefix, locations = "", None
        for part in name.split("."):  # up to the first that is no namespace package
            prefix += f".{part}" if prefix else part
            spec = _spec(prefix, folder) if locations is None else _spec_in(prefix, locations)
            if spec is None or prefix == _OWN_PACKAGE:
                return
            locations = list(spec.submodule_search_locations or ())
            if spec.origin and spec.has_location:
                is_installed = _LIBRARY_FOLDERS & {*Path(spec.origin).parts}
                if prefix not in self._seen and (_is_own(prefix, spec.origin) or (is_named and is_installed)):
                    self._seen.add(prefix)
                    self._add_package(prefix, os.path.abspath(spec.origin), folder, is_named)
                return

    def _add_package(self, name: str, origin: str, folder: str, is_named: bool) -> None:
        members = _members(name, Path(origin).parent) if Path(origin).stem == "__init__" else [(origin, name)]
        for path, module in members:
            is_source = path.endswith(".py")
            is_module = path == origin or (is_source and all(map(str.isidentifier, module.split("."))))
            file = self.add_file(path, module if is_module else "", is_named=is_named and path == origin)
            if file and is_source:
                self.add_imports(file, folder)


def _spec(name: str, folder: str) -> ModuleSpec | None:
    """Find a top-level module as Python would with a folder first on its path, without importing it."""
    if not name or name in sys.builtin_module_names:
        return None
    local = _spec_in(name, [folder])
    if local and local.has_location:
        return local
    finders = (finder for finder in sys.meta_path if hasattr(finder, "find_spec"))
    with suppress(Exception):  # other packages' finders may raise anything
        specs = (finder.find_spec(name, None) for finder in finders)
        installed = next((spec for spec in specs if spec and not _is_in_memory(spec)), None)
        return installed if installed and (installed.has_location or not local) else local
    return local


def _is_in_memory(spec: ModuleSpec) -> bool:
    return type(spec.loader).__module__ == SourceFile.__module__


def _spec_in(name: str, folders: Sequence[str]) -> ModuleSpec | None:
    for folder in folders:
        sys.path_importer_cache.pop(folder, None)  # its list of files may be outdated
    # With its full name, a namespace package would look for its parent among the imported modules.
    spec = PathFinder.find_spec(name.rpartition(".")[2], list(folders))
    if spec and not spec.has_location:
        paths = (os.path.join(folder, name.rpartition(".")[2]) for folder in folders)
        spec.submodule_search_locations = list(filter(os.path.isdir, paths))
    return spec


def _members(package: str, root: Path) -> Iterator[tuple[str, str]]:
    """Yield the path and module name of each file of a package, without caches, logs and studies."""
    for parent, folders, files in os.walk(root):
        if parent != str(root) and {"study.json", "pyvenv.cfg"} & {*files}:
            folders.clear()
            continue
        folders[:] = sorted(name for name in folders if not name.startswith(".") and name != "__pycache__")
        for name in sorted(files):
            if not (name.startswith(".") or name.endswith(_OUTPUT_SUFFIXES)):
                parts = Path(parent, name).relative_to(root).with_suffix("").parts
                yield os.path.join(parent, name), ".".join((package, *parts)).removesuffix(".__init__")


@lru_cache(maxsize=1024)
def _imports(source: bytes) -> tuple[str, ...]:
    """Return the modules that a source may import by absolute names, also within functions."""
    try:
        with warnings.catch_warnings():
            warnings.simplefilter("ignore")
            tree = ast.parse(source)
    except SyntaxError, ValueError, RecursionError:  # importing it reports the error
        return ()
    names: list[str] = []
    for node in ast.walk(tree):
        match node:
            case ast.Import(names=aliases):
                names += (alias.name for alias in aliases)
            case ast.ImportFrom(module=str(module), level=0, names=aliases):
                names += (f"{module}.{alias.name}" for alias in aliases)
            case ast.Call(
                func=ast.Name(id="import_module" | "__import__") | ast.Attribute(attr="import_module"),
                args=[ast.Constant(value=str(module)), *_],
            ):
                names.append(module)
    return tuple(dict.fromkeys(names))
