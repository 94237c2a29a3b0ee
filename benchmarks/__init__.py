"""The benchmarks that generate docs/benchmarks.md: `python -m benchmarks --help`.

To add a benchmark, create a module in this folder that registers a `BenchSpec` on import.
"""

import importlib
import pkgutil

from .registry import SPECS, BenchSpec, Column, register

__all__ = ["SPECS", "BenchSpec", "Column", "load_all", "register"]


def load_all() -> dict[str, BenchSpec]:
    """Import every module in this folder and return the registered benchmarks by name."""
    for module in pkgutil.iter_modules(__path__):
        if module.name != "__main__":
            importlib.import_module(f"{__name__}.{module.name}")
    return dict(sorted(SPECS.items()))
