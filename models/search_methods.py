"""The names by which a user selects the methods of a round's search (docs/algorithms.md)."""

from __future__ import annotations

from typing import Final

from .errors import OptionError

CP_SAT: Final = "cp-sat"
LOCAL_SEARCH: Final = "local-search"
NODE_RELAXATION: Final = "node-relaxation"

METHODS: Final[dict[str, str | None]] = {
    CP_SAT: None,
    LOCAL_SEARCH: None,
    NODE_RELAXATION: LOCAL_SEARCH,
    "rounding": NODE_RELAXATION,
    "patterns": NODE_RELAXATION,
    "rack-branching": NODE_RELAXATION,
    "integer-program": NODE_RELAXATION,
    "neighbourhood-search": None,
    "group-domains": None,
    "lp-relaxation": None,
    "regrouping": None,
    "preferences": None,
}
"""Each method, and the one whose results it needs."""

_SYNONYMS: Final = {"dive": "patterns"}
"""Second spellings, and the methods that they select."""


def option_name(method: str) -> str:
    """Return the name that selects a method, given its name in a plan's statistics."""
    name = method.lower().replace(" ", "-")
    return _SYNONYMS.get(name, name)


def _prerequisites(name: str) -> list[str]:
    return [needed, *_prerequisites(needed)] if (needed := METHODS[name]) else []


def parse_methods(value: object) -> tuple[str, ...] | None:
    """Return the methods of a list, or of a string with commas, in a fixed order; None for `all`.

    Raises
    ------
    KubestowError
        If a name is unknown, or a method lacks one that it needs.
    """
    names = value.split(",") if isinstance(value, str) else value
    if value is None:
        return None
    if not isinstance(names, list | tuple) or not names or not all(isinstance(name, str) for name in names):
        raise OptionError("--methods", f"must be a list of names, such as [{CP_SAT}], not {value!r}")
    selected = {option_name(name.strip()): name.strip() for name in names}
    for name in selected:
        if name != "all" and name not in METHODS:
            raise OptionError("--methods", f"'{name}' is not one of all, {', '.join(METHODS)}")
    if "all" in selected:
        return None
    for name, as_written in selected.items():
        if missing := [needed for needed in _prerequisites(name) if needed not in selected]:
            remedy = "add that" if len(missing) == 1 else "add those"
            raise OptionError("--methods", f"{as_written} needs {' and '.join(missing)}; {remedy}")
    return tuple(name for name in METHODS if name in selected)
