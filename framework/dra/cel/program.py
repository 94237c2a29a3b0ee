"""Compile a CEL device selector and evaluate it on a device, with upstream's error messages.

The runtime is the package `cel_expr_python`. `functions` adds Kubernetes' libraries to it, and `rewriting`
adapts each expression before it is compiled.
"""

import re
from collections.abc import Iterable, Mapping
from functools import lru_cache
from typing import Any, Final, Protocol

DeviceValues = Mapping[str, Any]
"""A device as a selector sees it, built by `device_values`."""


class CompileError(Exception):
    """A selector that does not compile; the text says why."""


class EvaluationError(Exception):
    """A selector that fails on a device; the message is upstream's, if known."""


class _Value(Protocol):
    def value(self) -> Any: ...
    def type(self) -> Any: ...


class _Expression(Protocol):
    def eval(self, *, data: DeviceValues) -> _Value: ...
    def return_type(self) -> Any: ...


def device_values(
    driver: str,
    attributes: Mapping[str, Mapping[str, Any]],
    capacity: Mapping[str, Mapping[str, Any]],
    *,
    shared: bool,
) -> DeviceValues:
    """Return the variables of a selector.

    Parameters
    ----------
    driver : str
    attributes, capacity : mapping
        The values by domain and then by name. Versions and quantities are encoded as in `values`.
    shared : bool
        Whether the device allows multiple allocations.
    """
    return {
        "device.driver": driver,
        "device.attributes": attributes,
        "device.capacity": capacity,
        "device.allowMultipleAllocations": shared,
    }


@lru_cache(maxsize=1)
def _environment() -> Any:
    """Return the environment of all selectors; imports the runtime."""
    from cel_expr_python import cel
    from cel_expr_python.ext import ext_bindings, ext_optional, ext_strings

    from .functions import functions

    kind = cel.Type
    # Kubernetes' own types are encoded as plain maps and lists (see `values`).
    packed = kind.Map(kind.STRING, kind.STRING)
    packed_version = kind.List(kind.STRING)
    types = {
        "bool": kind.BOOL,
        "int": kind.INT,
        "double": kind.DOUBLE,
        "string": kind.STRING,
        "dyn": kind.DYN,
        "list": kind.List(kind.DYN),
        "strings": kind.List(kind.STRING),
        "query": kind.Map(kind.STRING, kind.List(kind.STRING)),
        "quantity": packed,
        "semver": packed_version,
        "ip": packed,
        "cidr": packed,
        "url": packed,
    }
    by_name: dict[str, list[Any]] = {}
    for number, item in enumerate(functions()):
        overload = cel.Overload(
            f"{item.name}_{number}",
            types[item.returns],
            [types[name] for name in item.parameters],
            is_member=item.member,
            impl=item.run,
        )
        by_name.setdefault(item.name, []).append(overload)
    return cel.NewEnv(
        variables={
            "device.driver": kind.STRING,
            "device.attributes": kind.Map(kind.STRING, kind.Map(kind.STRING, kind.DYN)),
            "device.capacity": kind.Map(kind.STRING, kind.Map(kind.STRING, packed)),
            "device.allowMultipleAllocations": kind.BOOL,
        },
        extensions=[ext_bindings.ExtBindings(), ext_optional.ExtOptional(), ext_strings.ExtStrings()],
        functions=[cel.FunctionDecl(name, overloads) for name, overloads in by_name.items()],
    )


_MISSING_KEY: Final = re.compile(r'NOT_FOUND: Key not found in map : "?(.*?)"?')
_STATUS_CODE: Final = re.compile(r"^[A-Z_]+: | \[[A-Z_]+\]$")


def _runtime_message(text: str) -> str:
    """Translate a runtime error into upstream's message."""
    missing = _MISSING_KEY.fullmatch(text)
    if missing is not None:
        return f"no such key: {missing[1]}"
    if "No matching overloads found" in text:
        return "no such overload"
    return _STATUS_CODE.sub("", text).replace("divide by zero", "division by zero")


_TOO_DEEP: Final = re.compile(r"recursion (?:depth of|limit exceeded\. limit:) (\d+)")
_ERROR_POSITION: Final = re.compile(r"^(?:[A-Z_]+: )?ERROR: <input>:\d+:(\d+):")


def _compile_message(error: Exception) -> str:
    """Return the first error in the runtime's compile output, without its error code."""
    first = str(error).split("\n", 1)[0]
    deep = _TOO_DEEP.search(first)
    if deep is not None:
        return f"nested deeper than the CEL runtime's limit of {deep[1]} levels (docs/reference/dra.md)"
    message = _ERROR_POSITION.sub(r"column \1:", first)
    for _ in range(2):  # a pass strips one code from each end, and "A: B: text [B] [A]" has two
        message = _STATUS_CODE.sub("", message)
    return message


def _error_of_original(environment: Any, expression: str, otherwise: Exception) -> Exception:
    """Return the compile error of the original expression, whose column numbers match the user's text.

    If the original compiles, return `otherwise`, the error of the rewritten expression.
    """
    try:
        environment.compile(expression)
    except RuntimeError as error:
        return error
    return otherwise


class Program:
    """A compiled selector.

    Parameters
    ----------
    expression : str

    Raises
    ------
    CompileError
        If the expression is not valid CEL, or cannot be a bool.
    """

    __slots__ = ("_run", "attributes", "expression")

    def __init__(self, expression: str) -> None:
        from .reads import attributes_read
        from .rewriting import rewrite

        self.expression = expression
        self.attributes = attributes_read(expression)
        environment = _environment()
        try:
            self._run: _Expression = environment.compile(rewrite(expression))
        except RuntimeError as error:
            raise CompileError(_compile_message(_error_of_original(environment, expression, error))) from None
        result = self._run.return_type().name()
        if result not in ("BOOL", "DYN"):
            raise CompileError(f"must evaluate to bool or the unknown type, not {result.lower()}")

    def matches(self, device: DeviceValues) -> bool:
        """Whether the selector matches a device.

        Raises
        ------
        EvaluationError
            If it fails at run time, does not return a bool, or exceeds the runtime's limit.
        """
        try:
            result = self._run.eval(data=device)
        except RuntimeError as error:  # fatal errors are raised; errors of an operation are returned
            raise EvaluationError(_runtime_message(str(error))) from None
        kind = result.type().name()
        if kind == "BOOL":
            return bool(result.value())
        if kind == "ERROR":
            raise EvaluationError(_runtime_message(str(result.value())))
        raise EvaluationError(f"CEL result of type {kind.lower()} could not be converted to bool")


def attributes_of(programs: Iterable[Program]) -> tuple[str, ...] | None:
    """Return the full names of the attributes that some programs read; None if they may read any."""
    names: set[str] = set()
    for program in programs:
        if program.attributes is None:
            return None
        names.update(program.attributes)
    return tuple(sorted(names))


@lru_cache(maxsize=4096)
def compiled(expression: str) -> Program:
    """Return the program of an expression, compiled once.

    Raises
    ------
    CompileError
        If it does not compile.
    """
    return Program(expression)
