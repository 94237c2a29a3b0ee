"""Create a suite from a list of instances."""

from __future__ import annotations

import os
from pathlib import Path
from typing import TYPE_CHECKING, Any

from ...models.errors import KubestowError
from ...models.kubernetes.features import FeatureGates
from .. import catalogue
from ..sources import group_sources
from .file import KIND, files_of

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence


def suite_fields(options: Mapping[str, Any]) -> dict[str, Any]:
    """Return the fields of a suite that a command's options set; None for one that they remove."""
    gates, version = FeatureGates.parse(options.get("feature_gates", "")), options.get("kube_version")
    fields = {
        "kubeVersion": version.value if version else None,
        "featureGates": dict.fromkeys(sorted(gates.off), False) | dict.fromkeys(sorted(gates.on), True)
        or None,
        "timeLimit": None if options.get("work_limit") else options.get("time_limit"),
        "workLimit": options.get("work_limit"),
        "workers": options.get("workers"),
        "seed": options.get("seed"),
        "schedulerProfiles": options.get("scheduler_profiles") or None,
        "failIfWorseThanGreedy": options.get("fail_if_worse_than_greedy") or None,
        "failIfWorseOverall": options.get("fail_if_worse_overall") or None,
    }
    given = {name: value for name, value in fields.items() if value is not None}
    return {**given, "workLimit": None} if "timeLimit" in given else given


def new_suite(
    argument: str, instances: Sequence[str], fields: Mapping[str, Any]
) -> tuple[Path, Path, dict[str, Any]]:
    """Return the paths of a new suite and its best-known values, and the suite's document.

    Parameters
    ----------
    instances : sequence of str
        Files, folders and names of bundled instances, as they are named on the command line.
    fields : mapping
        The result of `suite_fields`.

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
    document |= {name: value for name, value in fields.items() if value is not None}
    document["instances"] = [
        _entry(each, path.parent) for each in group_sources(instances, keep_unreadable=True)
    ]
    return path, best_known_path, document


def _entry(sources: Sequence[str], folder: Path) -> str | dict[str, Any]:
    """Return a suite's entry for the sources of one cluster. A bundled name can only come first."""
    first, *others = (_named(each, folder) for each in sorted(sources, key=os.path.lexists))
    return {"source": first, "combineWith": others} if others else first


def _named(instance: str, folder: Path) -> str:
    """Return an instance's name in a suite in the given folder."""
    if Path(catalogue.locate(instance)) == Path(instance):
        return Path(os.path.relpath(instance, folder.resolve())).as_posix()
    return instance
