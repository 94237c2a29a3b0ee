"""Create a suite from a list of instances."""

from __future__ import annotations

import os
from pathlib import Path
from typing import TYPE_CHECKING, Any

from ...models.errors import KubestowError
from .. import catalogue
from .file import KIND, files_of

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping, Sequence

    from ...models.kubernetes.kube_version import KubeVersion


def new_suite(
    argument: str,
    instances: Sequence[str],
    kube_version: KubeVersion | None,
    gates_off: Iterable[str],
    effort: Mapping[str, Any],
    gates_on: Iterable[str] = (),
) -> tuple[Path, Path, dict[str, Any]]:
    """Return the paths of a new suite and its best-known values, and the suite's document.

    Parameters
    ----------
    instances : sequence of str
        Files, folders and names of bundled instances, as they are named on the command line.
    effort : mapping
        `timeLimit`, `workLimit`, `workers` and `seed`; None for the default.

    Raises
    ------
    KubestowError
        If either file already exists, or an instance is standard input.
    """
    path, best_known_path = files_of(argument)
    for each in (path, best_known_path):
        if each.exists():
            raise KubestowError(f"{argument}: {each} already exists; use `kubestow regress run`")
    if "-" in instances:
        raise KubestowError("a suite requires files, not standard input (-)")
    document: dict[str, Any] = {"kind": KIND}
    if kube_version is not None:
        document["kubeVersion"] = kube_version.value
    if gates := dict.fromkeys(sorted(gates_off), False) | dict.fromkeys(sorted(gates_on), True):
        document["featureGates"] = gates
    document |= {name: value for name, value in effort.items() if value is not None}
    document["instances"] = [_named(each, path.parent) for each in instances]
    return path, best_known_path, document


def _named(instance: str, folder: Path) -> str:
    """Return an instance's name in a suite in the given folder."""
    if Path(catalogue.locate(instance)) == Path(instance):
        return Path(os.path.relpath(instance, folder.resolve())).as_posix()
    return instance
