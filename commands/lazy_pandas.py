"""Import CP-SAT's Python layer without pandas, whose import takes longer than solving a small round.

It needs pandas only for its `Series` methods, which kubestow does not call. They import it on first use.
"""

from __future__ import annotations

import builtins
import sys
from importlib import import_module
from importlib.machinery import ModuleSpec, PathFinder, SourceFileLoader
from types import ModuleType, SimpleNamespace
from typing import Any


class _Pandas:
    def __getattr__(self, name: str) -> Any:
        return getattr(import_module("pandas"), name)


def _import(name: str, *arguments: Any, **keywords: Any) -> Any:
    if name == "pandas":  # while the module loads, only its annotations refer to pandas
        return SimpleNamespace(Index=object, Series=object)
    return __import__(name, *arguments, **keywords)


class _Loader(SourceFileLoader):
    def exec_module(self, module: ModuleType) -> None:
        vars(module)["__builtins__"] = {**vars(builtins), "__import__": _import}
        super().exec_module(module)
        vars(module)["pd"] = _Pandas()


class _Finder:
    def find_spec(self, name: str, path: Any = None, target: object = None) -> ModuleSpec | None:
        spec = PathFinder.find_spec(name, path) if name == "ortools.sat.python.cp_model" else None
        if spec is not None and type(spec.loader) is SourceFileLoader:
            spec.loader = _Loader(name, spec.loader.path)
        return spec


def defer_pandas() -> None:
    """Install the import hook. It is for kubestow's own processes, and affects only that one module."""
    sys.meta_path.insert(0, _Finder())
