"""Import two modules of our dependencies without slow imports that kubestow does not need.

CP-SAT's Python layer needs pandas only for its `Series` methods, and pydantic needs `importlib.metadata` only
to find plugins. Each is imported on first use instead. Importing pandas takes longer than a small round.
"""

from __future__ import annotations

import builtins
import sys
from importlib import import_module
from importlib.machinery import ModuleSpec, PathFinder, SourceFileLoader
from types import ModuleType, SimpleNamespace
from typing import Any, Final

from kubestow.models.deferred import DeferredModule

_IMPORTERS: Final = ("ortools.sat.python.cp_model", "pydantic.plugin._loader")


def _entry_points(**selection: Any) -> Any:
    return import_module("importlib.metadata").entry_points(**selection)


def _import(name: str, scope: Any = None, local_scope: Any = None, names: Any = (), level: int = 0) -> Any:
    if name == "pandas":  # while the module loads, only its annotations refer to pandas
        return SimpleNamespace(Index=object, Series=object)
    if (name, names) == ("importlib.metadata", ("entry_points",)):
        return SimpleNamespace(entry_points=_entry_points)
    return __import__(name, scope, local_scope, names, level)


class _Loader(SourceFileLoader):
    def exec_module(self, module: ModuleType) -> None:
        vars(module)["__builtins__"] = {**vars(builtins), "__import__": _import}
        super().exec_module(module)
        if "pd" in vars(module):
            vars(module)["pd"] = DeferredModule("pandas")


class _Finder:
    def find_spec(self, name: str, path: Any = None, target: object = None) -> ModuleSpec | None:
        spec = PathFinder.find_spec(name, path) if name in _IMPORTERS else None
        if spec is not None and type(spec.loader) is SourceFileLoader:
            spec.loader = _Loader(name, spec.loader.path)
        return spec


def defer_slow_imports() -> None:
    """Install the import hook. It is for kubestow's own processes, and affects only those two modules."""
    sys.meta_path.insert(0, _Finder())
