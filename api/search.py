"""Convert the search keywords of API functions, such as `time_limit`, into validated `SolveOptions`."""

from __future__ import annotations

import inspect
from collections.abc import Sequence
from numbers import Integral, Real
from typing import TYPE_CHECKING, Any, Final, TypedDict, get_type_hints

from ..models.errors import KubestowError, OptionError
from ..models.eviction_limits import EvictionLimits
from ..solver.options import SolveOptions

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping


class Search(TypedDict, total=False):
    """Keyword arguments of every operation that searches. `SolveOptions` has their meanings and defaults."""

    time_limit: float
    work_limit: float | None
    workers: int
    seed: int
    prefer: str
    engine: str
    dask: str | None
    tiers: int | None
    limits: EvictionLimits
    methods: Sequence[str] | None


_INTEGER: Final = ((Integral,), "an integer")
_TEXT: Final = ((str,), "a string")
TYPES: Final[Mapping[str, tuple[tuple[type, ...], str]]] = {
    "time_limit": ((Real,), "a number of seconds"),
    "work_limit": ((Real, type(None)), "a number or None"),
    "workers": _INTEGER,
    "seed": _INTEGER,
    "prefer": _TEXT,
    "engine": _TEXT,
    "dask": ((str, type(None)), "an address or None"),
    "tiers": ((Integral, type(None)), "an integer or None"),
    "limits": ((EvictionLimits,), "EvictionLimits"),
    "methods": ((str, list, tuple, type(None)), "a list of names or None"),
}
"""The accepted types of each `SolveOptions` field, and their description in errors."""


def with_search_keywords[F: "Callable[..., Any]"](function: F) -> F:
    """List the `Search` keywords, with types and defaults, in a function's run-time signature."""
    signature, defaults = inspect.signature(function), SolveOptions()
    *named_parameters, var_keywords = signature.parameters.values()
    keywords = (
        inspect.Parameter(name, var_keywords.KEYWORD_ONLY, default=getattr(defaults, name), annotation=kind)
        for name, kind in get_type_hints(Search).items()
    )
    vars(function)["__signature__"] = signature.replace(
        parameters=[*named_parameters, *keywords, var_keywords]
    )
    return function


def search_options(search: Mapping[str, Any], *, one_round: bool = False) -> SolveOptions:
    """Return the options of a search. `one_round` is set by the operations that support `work_limit`.

    Raises
    ------
    KubestowError
        If an option is unknown, or a value has the wrong type or is out of range.
    """
    for name, value in search.items():
        if name not in TYPES:
            raise KubestowError(f"{name}: unknown search option; choose from {', '.join(TYPES)}")
        types, expected = TYPES[name]
        if isinstance(value, bool) or not isinstance(value, types):
            raise KubestowError(f"{name}: must be {expected}, not {value!r}")
    if search.get("work_limit") is not None and not one_round:
        raise KubestowError("work_limit: only solve, compare and studies support it; use time_limit")
    if search.get("methods") is not None and not one_round:
        raise KubestowError("methods: only solve, compare and studies support it; omit it")
    try:
        return SolveOptions(**search)
    except OptionError as error:  # Name the keyword, not the command-line flag.
        raise OptionError(error.keyword, error.problem) from None


def usable_options(search: Mapping[str, Any]) -> SolveOptions:
    """Validate a command's search options and their engine before it loads its input. Errors name flags."""
    options = SolveOptions(**search)
    if options.engine != "local":
        from ..solver.engines.engine import require_engine

        require_engine(options)
    return options
