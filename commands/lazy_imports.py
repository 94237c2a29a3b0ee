"""Shorten the imports of the command line, which take longer than a small round.

Some modules of our dependencies get stand-ins for what they import. CP-SAT's Python layer needs pandas only
for its `Series` methods, and pydantic needs `importlib.metadata` only to find plugins. PyYAML's pattern is
compiled on first use.
"""

from __future__ import annotations

import builtins
import re
import sys
from functools import partial
from importlib import import_module
from importlib.machinery import ModuleSpec, PathFinder, SourceFileLoader
from os.path import isfile
from types import ModuleType, SimpleNamespace
from typing import Any, Final

from kubestow.models.deferred import DeferredModule

_IMPORTERS: Final = ("ortools.sat.python.cp_model", "pydantic.plugin._loader", "yaml.reader")


def _entry_points(**selection: Any) -> Any:
    return import_module("importlib.metadata").entry_points(**selection)


def _import(name: str, scope: Any = None, local_scope: Any = None, names: Any = (), level: int = 0) -> Any:
    if name == "pandas":  # while the module loads, only its annotations refer to pandas
        return SimpleNamespace(Index=object, Series=object)
    if (name, names) == ("importlib.metadata", ("entry_points",)):
        return SimpleNamespace(entry_points=_entry_points)
    if name == "re" and scope["__name__"] == "yaml.reader":  # its one pattern is slow, and libyaml needs none
        return SimpleNamespace(compile=lambda pattern: SimpleNamespace(search=partial(re.search, pattern)))
    return __import__(name, scope, local_scope, names, level)


class _Loader(SourceFileLoader):
    def exec_module(self, module: ModuleType) -> None:
        vars(module)["__builtins__"] = {**vars(builtins), "__import__": _import}
        super().exec_module(module)
        if "pd" in vars(module):
            vars(module)["pd"] = DeferredModule("pandas")


class _Finder:
    def find_spec(self, name: str, path: Any = None, target: object = None) -> ModuleSpec | None:
        # The standard search also tries other finders and suffixes, for each of our many modules.
        if name.startswith("kubestow.") and isfile(file := f"{path[0]}/{name.rpartition('.')[2]}.py"):
            own = ModuleSpec(name, SourceFileLoader(name, file), origin=file)
            own.has_location = True
            return own
        spec = PathFinder.find_spec(name, path) if name in _IMPORTERS else None
        if spec is not None and type(spec.loader) is SourceFileLoader:
            spec.loader = _Loader(name, spec.loader.path)
        return spec


def defer_slow_imports() -> None:
    """Install the import hook. It is for kubestow's own processes, not for programs that import it."""
    sys.meta_path.insert(0, _Finder())
