"""Find the reads in a user's code that trials did not reach, and that could tell replicas apart.

A trial shows whether `x.name` reads a pod or a node. If no trial executes that read, it may read a pod.
"""

import dis
import inspect
import sys
import sysconfig
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from functools import cached_property, partial
from types import CodeType, FrameType, FunctionType, MethodType
from typing import Any, Final

from .watched import IDENTITY, Path

# The fields in which pods with equal owners and specs can differ, and the functions that read any field.
_REVEALING_NAMES: Final = frozenset(
    {
        *("key", "name", "uid", "generate_name", "resource_version", "pod_index", "finalizers"),
        *("created", "creation_timestamp", "deletion_timestamp", "start", "status", "condition"),
        *("claim_name", "resource_claims", "node_name", "nominated"),
        *("model_dump", "model_dump_json", "to_manifest", "getattr", "attrgetter", "vars", "repr", "hash"),
    }
)
_LOADS: Final = ("LOAD_ATTR", "LOAD_METHOD", "LOAD_GLOBAL")
_MESSAGE_HOOKS: Final = ("explain", "reasons")  # they cannot change a verdict
_LIBRARIES: Final = tuple({sysconfig.get_path(name) for name in ("stdlib", "purelib", "platlib")})
_OTHER_PACKAGES: Final = frozenset({"kubestow", *sys.stdlib_module_names})
_MAX_ITEMS: Final = 1000  # a larger collection holds data, not functions


@contextmanager
def counting_unreached_reads(root: object, reads: set[Path]) -> Iterator[None]:
    """Add `IDENTITY` to `reads` unless the block executes each revealing read of a class or function."""
    unreached = {code: offsets for code in _Reachable(root).codes if (offsets := _revealing_offsets(code))}
    if not unreached:
        yield
        return

    def trace(frame: FrameType, event: str, argument: object) -> Any:
        if not (offsets := unreached.get(frame.f_code)):
            return None
        frame.f_trace_opcodes = True
        if event == "opcode":
            offsets.discard(frame.f_lasti)
        return trace

    previous = sys.gettrace()
    sys._getframe().f_trace_opcodes = True  # noqa: SLF001  # without this, Python 3.12 reports no opcodes
    sys.settrace(trace)
    try:
        yield
    finally:
        sys.settrace(previous)
    if any(unreached.values()):
        reads.add(IDENTITY)


def _revealing_offsets(code: CodeType) -> set[int]:
    loads = (each for each in dis.get_instructions(code) if each.opname in _LOADS)
    return {each.offset for each in loads if each.argval in _REVEALING_NAMES}


class _Reachable:
    """The user's own code that a class or function refers to, directly or not."""

    def __init__(self, root: object) -> None:
        self.codes: list[CodeType] = []
        self._seen: dict[int, object] = {}
        self._names = {"__call__"}  # the attributes that the code uses
        self._holders: list[object] = []  # modules, classes and other objects
        owners = root.__mro__ if isinstance(root, type) else (root,)
        self._packages = {_package(getattr(each, "__module__", "")) for each in owners}
        self._packages -= _OTHER_PACKAGES
        for owner in owners if isinstance(root, type) else ():
            for name, member in vars(owner).items():
                if name not in _MESSAGE_HOOKS and _package(owner.__module__) in self._packages:
                    self._add(member)
        self._add(root)
        n_seen = 0
        while n_seen != len(self._seen):
            n_seen = len(self._seen)
            for holder in list(self._holders):
                for name in list(self._names):
                    self._add(inspect.getattr_static(holder, name, None))

    def _add(self, value: object) -> None:
        if id(value) in self._seen:
            return
        self._seen[id(value)] = value
        for part in self._parts(value):
            self._add(part)

    def _parts(self, value: object) -> list[object]:
        match value:
            case FunctionType() if self._is_own(value.__module__, value.__code__.co_filename):
                return self._parts_of_function(value)
            case MethodType():
                return [value.__func__, value.__self__]
            case partial():
                return [value.func, *value.args, *value.keywords.values()]
            case property():
                return [value.fget]
            case cached_property():
                return [value.func]
            case dict() | list() | tuple() | set() | frozenset():
                items = value.values() if isinstance(value, Mapping) else value
                return list(items) if len(value) <= _MAX_ITEMS else []
            case staticmethod() | classmethod():
                return [value.__func__]
        name = value.__name__ if inspect.ismodule(value) else getattr(_class_of(value), "__module__", "")
        if self._is_own(name, getattr(sys.modules.get(name), "__file__", None) or ""):
            self._holders.append(value)
        return [inspect.getattr_static(value, "__wrapped__", None)] if callable(value) else []

    def _parts_of_function(self, function: FunctionType) -> list[object]:
        codes = [function.__code__]
        for code in codes:  # with its comprehensions and inner functions
            codes += (each for each in code.co_consts if isinstance(each, CodeType))
        names = {name for code in codes for name in code.co_names}
        self.codes += codes
        self._names |= names
        parts = [function.__globals__.get(name) for name in names]
        parts += (*(function.__defaults__ or ()), *(function.__kwdefaults__ or {}).values())
        for cell in function.__closure__ or ():
            try:
                parts.append(cell.cell_contents)
            except ValueError:  # it is not assigned yet
                continue
        return parts

    def _is_own(self, module: str | None, file: str) -> bool:
        package = _package(module)
        if package in self._packages:
            return True
        return package not in _OTHER_PACKAGES and not file.startswith(_LIBRARIES)


def _package(module: object) -> str:
    return str(module).partition(".")[0]


def _class_of(value: object) -> type:
    return value if isinstance(value, type) else type(value)
