"""Compare the result of `compare` with an earlier one."""

from __future__ import annotations

from collections.abc import Mapping
from pathlib import Path

from ..instances.parsing.files import read_file
from ..models.errors import KubestowError
from ..models.plan import Comparison
from ..planners.comparison.compare import regressions
from ..reports.files.document import read_document, validated


def read_comparison(file: str) -> Comparison:
    """Read the JSON or YAML output of `kubestow compare`.

    Raises
    ------
    InputError
        If the file is not such a document.
    """
    return validated(file, "compare", Comparison, read_document(*read_file(file, "one comparison")))


def regressions_since(earlier: object, current: Comparison) -> list[str]:
    """Return a line for each scheduler that is worse than in an earlier comparison, or in a file of one."""
    name = "the result"
    if isinstance(earlier, str | Path):
        name, earlier = str(earlier), read_comparison(str(earlier))
    elif isinstance(earlier, Mapping):
        earlier = validated("earlier", "compare", Comparison, earlier)
    if not isinstance(earlier, Comparison):
        raise KubestowError("earlier: must be a result of compare, its document, or a file of it")
    if problem := mismatch(earlier, current.optimal.instance, current.optimal.weight_by):
        raise KubestowError(f"earlier: {name} {problem}")
    return regressions(earlier, current)


def mismatch(earlier: Comparison, instance: str, weight_by: str, option: str = "weight_by") -> str | None:
    """Say why an earlier comparison is no reference for an instance, or return None if it is one."""
    plan = earlier.optimal
    if _base(plan.instance) != _base(instance):
        return f"compares {plan.instance}, not {instance}"
    if plan.weight_by != weight_by:
        return f"requires {option} {plan.weight_by or 'pods'}"
    return None


def _base(instance: str) -> str:
    """Return an instance's name without its folder: a file may have moved since it was compared."""
    return instance.rstrip("/").rpartition("/")[2]
