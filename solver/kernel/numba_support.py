"""Compile the kernels as one LLVM module each. This is the only use of Numba's internals.

By default Numba optimises every function together with all its callees, and passes a named tuple by value.
Either makes compiling take minutes. Here each function is lowered once, for the types in its annotations, and
the arrays are passed by reference.

A kernel must not use a negative index: testing for one would keep LLVM from simplifying the inner loops.
With `NUMBA_BOUNDSCHECK=1` and an empty cache, such an index raises an error.
"""

import hashlib
import inspect
import pickle
from collections.abc import Iterable, Iterator
from contextlib import contextmanager
from functools import cache
from types import FunctionType, ModuleType
from typing import Any, Final

from numba import typeof, types
from numba.core import cgutils, compiler
from numba.core.registry import cpu_target
from numba.core.typing.templates import AttributeTemplate, ConcreteTemplate, infer_global
from numba.extending import (
    infer_getattr,
    intrinsic,
    lower_builtin,
    lower_getattr_generic,
    models,
    register_jitable,
    register_model,
)
from numba.np import arrayobj

from ...framework.loops.types import SAMPLE_BY_TYPE
from .assignment import change_below, fits, overload_change, passes_static_filters
from .counters import blocks_domain, is_in_zones
from .device_options import added_overload
from .items import class_on, random_below
from .master import column_cost, dual_value, row_of, variable_price
from .master import random_below as master_random_below
from .master_state import MasterArrays
from .pod_placement import lowest_price
from .relaxation import run_task as relaxation_task
from .repair_moves import draw_smaller, shifts_overload
from .search import run_task as search_task
from .search_state import SearchArrays
from .tables import EMPTY_VALUE_BY_TYPE

# Inlining these is worth its compile time.
_INLINED: Final[frozenset[object]] = frozenset(
    {random_below, master_random_below, class_on, overload_change, fits, passes_static_filters, row_of}
    | {column_cost, dual_value, variable_price, blocks_domain, is_in_zones, added_overload, change_below}
    | {shifts_overload, lowest_price, draw_smaller}
)


class Reference(types.Type):
    """A pointer to a named tuple."""

    def __init__(self, target: Any) -> None:
        self.target = target
        super().__init__(f"Reference({target.instance_class.__name__})")


@register_model(Reference)
class _Model(models.PrimitiveModel):
    """Tells Numba that a `Reference` is stored as a pointer."""

    def __init__(self, manager: Any, ref_type: Reference) -> None:
        super().__init__(manager, ref_type, manager.lookup(ref_type.target).get_value_type().as_pointer())


@infer_getattr
class _Fields(AttributeTemplate):
    """Gives Numba the type of each field behind a `Reference`."""

    key = Reference

    def generic_resolve(self, ref_type: Reference, name: str) -> Any:
        return ref_type.target[ref_type.target.fields.index(name)]


@lower_getattr_generic(Reference)
def _field(context: Any, builder: Any, ref_type: Reference, pointer: Any, name: str) -> Any:
    """Generate the code that loads a field through a `Reference`."""
    field = builder.load(cgutils.gep_inbounds(builder, pointer, 0, ref_type.target.fields.index(name)))
    field.set_metadata("invariant.load", builder.module.add_metadata([]))  # a tuple never changes
    return field


@intrinsic
def reference(context: Any, tuple_type: Any) -> Any:
    """In compiled code, return a reference to a copy of a named tuple on the stack."""

    def generate_code(context: Any, builder: Any, signature: Any, values: Any) -> Any:
        return cgutils.alloca_once_value(builder, values[0])

    result_type = Reference(tuple_type)
    return result_type(tuple_type), generate_code  # calling a Numba type builds a signature


def run_search(arrays: Any, task: int, items: Any, tier: int, patience: int, steps: int) -> int:
    """Call `search.run_task`, with a reference to the arrays."""
    return search_task(reference(arrays), task, items, tier, patience, steps)


def run_relaxation(arrays: Any, task: int, items: Any, tier: int, patience: int, steps: int) -> int:
    """Call `relaxation.run_task` likewise. It has the same signature, and names the arguments differently."""
    return relaxation_task(reference(arrays), task, items, tier, patience, steps)


def entry_signature(entry: Any) -> tuple[Any, ...]:
    """Return the argument types of `run_search`, `run_relaxation` or a loop of the scheduling cycle."""
    if entry not in (run_search, run_relaxation):
        *arguments, _ = map(_type_of, entry.__annotations__.values())
        return tuple(arguments)
    arrays = _type_of("SearchArrays" if entry is run_search else "MasterArrays").target
    return arrays, types.int64, _type_of("IntVector"), types.int64, types.int64, types.int64


def enable_checked_cache(dispatcher: Any) -> None:
    """Cache a kernel with a checksum. Damaged machine code would load, and then crash the process."""
    dispatcher.enable_caching()
    store = dispatcher._cache  # noqa: SLF001
    store.load_overload = store._load_overload  # noqa: SLF001 - without importing what only compiling needs
    files = store._cache_file  # noqa: SLF001
    dump = files._dump  # noqa: SLF001
    files._dump = lambda content: pickle.dumps(_Checksummed(dump(content)))  # noqa: SLF001


class _Checksummed:
    """A pickle that is verified when it is read.

    Unpickling calls `_verified`, so Numba's code for loading needs no patch.
    """

    def __init__(self, content: bytes) -> None:
        self._content = content

    def __reduce__(self) -> tuple[Any, ...]:
        return _verified, (self._content, hashlib.sha256(self._content).digest())


def _verified(content: bytes, checksum: bytes) -> Any:
    if hashlib.sha256(content).digest() != checksum:
        raise pickle.UnpicklingError("wrong checksum")
    return pickle.loads(content)


@cache
def _type_of(annotation: str) -> Any:
    """Return the Numba type for the text of an annotation, by asking Numba for the type of an empty value.

    The kernel modules postpone their annotations, so those are strings, or `ForwardRef`s in a named tuple.
    """
    if annotation.startswith("tuple["):
        return types.BaseTuple.from_types(
            [_type_of(name) for name in annotation.removeprefix("tuple[").removesuffix("]").split(", ")]
        )
    for arrays in (SearchArrays, MasterArrays):
        if annotation == arrays.__name__:
            fields = (EMPTY_VALUE_BY_TYPE[field.__forward_arg__] for field in arrays.__annotations__.values())
            return Reference(typeof(arrays(*fields)))
    return typeof({**EMPTY_VALUE_BY_TYPE, **SAMPLE_BY_TYPE, "None": None}[annotation])


@cache
def register(modules: Iterable[ModuleType]) -> None:
    """Let compiled code call the functions of one kernel's modules."""
    library = cpu_target.target_context.codegen().create_library("kernel")
    for module in modules:
        for _, function in inspect.getmembers(module, inspect.isfunction):
            if function.__module__ == module.__name__:
                _register(function, library)


@cache
def register_helpers(module: ModuleType) -> None:
    """Let the loops of the scheduling cycle inline the functions of a module."""
    for _, function in inspect.getmembers(module, inspect.isfunction):
        if function.__module__ == module.__name__:
            register_jitable(_nrt=False, error_model="numpy", forceinline=True)(function)


def _plain_index(context: Any, builder: Any, index_type: Any, index: Any, _size: Any) -> Any:
    """Generate the code that widens an array's index. Numba's own also adds the size to a negative one."""
    return context.cast(builder, index, index_type, types.intp if index_type.signed else types.uintp)


@contextmanager
def _without_negative_indices() -> Iterator[None]:
    """Use `_plain_index` in a block. Numba compiles in one thread at a time, so no other code gets it."""
    original, arrayobj.fix_integer_index = arrayobj.fix_integer_index, _plain_index
    try:
        yield
    finally:
        arrayobj.fix_integer_index = original


def _register(function: FunctionType, library: Any) -> None:
    """Declare a function's signature to Numba, and compile it into `library` when it is first called."""
    *arguments, result = map(_type_of, function.__annotations__.values())
    # Numba expects a subclass of `ConcreteTemplate` that lists the function's signatures.
    infer_global(function)(type("Template", (ConcreteTemplate,), {"cases": [result(*arguments)]}))

    @cache
    def descriptor() -> Any:
        flags = compiler.Flags()
        flags.no_compile = True  # only emit LLVM code; the whole library is optimised once, later
        flags.no_cpython_wrapper = flags.no_cfunc_wrapper = True  # only compiled code calls the function
        flags.no_rewrites = True  # these passes serve array expressions, which the kernels do not use
        flags.nrt = False  # the kernels allocate nothing, so they need no reference counting
        flags.error_model = "numpy"  # no checks for division by zero
        flags.forceinline = function in _INLINED
        contexts = cpu_target.typing_context, cpu_target.target_context
        with _without_negative_indices():
            return compiler.compile_extra(
                *contexts, function, tuple(arguments), result, flags, {}, library
            ).fndesc

    @lower_builtin(function, *arguments)
    def call(context: Any, builder: Any, signature: Any, values: Any) -> Any:
        callee = descriptor()
        if context.active_code_library is not library:
            context.add_linking_libs([library])
        return context.call_internal(builder, callee, signature, values)
