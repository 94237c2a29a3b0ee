"""Build the fields that all result rows of a run share, and the single row of a failed run.

A successful run has one `StudyRow` for each tier of its plan (`solving`).
"""

from __future__ import annotations

from functools import cache
from traceback import print_exception
from typing import TYPE_CHECKING, Any, NamedTuple

from .. import __version__
from ..models.errors import KubestowError, is_interrupt
from ..models.extensions import ACTIVE
from ..models.results.study import ERROR
from ..models.results.study_row import StudyRow

if TYPE_CHECKING:
    from ..models.plan_model import VerdictCondition
    from .plan import Run


class Solved(NamedTuple):
    """A run's rows, whether an interrupt cut it short, and its conditions with their pods."""

    rows: tuple[StudyRow, ...]
    interrupted: bool = False
    conditions: tuple[VerdictCondition, ...] = ()
    outputs: tuple[str, ...] = ()  # the files that a user's scheduler was found to write


def failed(run: Run, reason: str) -> Solved:
    """Return the one row of a run that failed."""
    return Solved((StudyRow(**run_fields(run, run.instance.digest), status=ERROR, error=reason),))


@cache
def versions() -> dict[str, str]:
    """Return the kubestow, OR-Tools and Python versions."""
    from importlib.metadata import version
    from platform import python_version

    return {"kubestow": __version__, "ortools": version("ortools"), "python": python_version()}


def run_fields(run: Run, digest: str) -> dict[str, Any]:
    """Return a row with the run's identity and zero results."""
    variant = run.loaded_variant.variant
    return {
        "run": run.id,
        "instance": run.instance.name,
        "family": run.instance.family,
        "input_hash": digest,
        "scheduler": run.scheduler,
        "variant": variant.name,
        "seed": run.seed,
        "kube_version": variant.kube_version.value,
        "time_limit": run.time_limit,
        "work_limit": run.work_limit,
        "methods": ",".join(run.methods or ()) or None,
        "threads": run.threads,
        **versions(),
        "extensions": "\n".join(map(str, ACTIVE)) or None,
        "nodes": 0,
        "pending": 0,
        "running": 0,
        "admissible": False,
        "seconds": 0.0,
    }


def failure_reason(error: Exception) -> str:
    """Describe the error that ended one run, so that the others can go on. An interrupt is raised again."""
    if isinstance(error, KubestowError):
        return str(error)
    if is_interrupt(error):
        raise KeyboardInterrupt from None
    print_exception(error)
    return f"a bug in kubestow: {type(error).__name__}: {error}"
