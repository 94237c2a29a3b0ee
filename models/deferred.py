"""Modules that are imported on first use, because imports take most of a small round's time.

A package defers the modules that only some rounds need. Code that all rounds load must name them as
`from ..kubernetes import storage`, and read `storage.StorageClass` only once it has found the feature.
`from ..kubernetes.storage import StorageClass` imports the module at once, as usual.
"""

import sys
from importlib import import_module
from typing import Any


class DeferredModule:
    """Stands for a module. Unlike `importlib.util.LazyLoader`, it stays out of `sys.modules` until used."""

    def __init__(self, name: str) -> None:
        self.__name__ = name

    def __getattr__(self, attribute: str) -> Any:
        module = import_module(self.__name__)
        self.__dict__ = vars(module)  # later reads are direct
        return getattr(module, attribute)


def defer_modules(package: str, *names: str) -> None:
    """Make `from package import name` put off the import until an attribute is read."""
    for name in names:
        setattr(sys.modules[package], name, DeferredModule(f"{package}.{name}"))
