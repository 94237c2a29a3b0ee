"""Check the claims of an earlier result against its input, for `kubestow check`."""

from __future__ import annotations

from collections.abc import Mapping
from typing import TYPE_CHECKING, Any

from ..instances.parsing.files import read_file
from ..models.errors import InputError, KubestowError
from ..models.plan_model import check_version
from ..planners.check.documents import check_document, instance_of
from ..reports.files.document import read_document
from .clusters import QUOTAS_IGNORED, Instance, cluster_from
from .notes import dict_with_notes
from .results import Checked, Result

if TYPE_CHECKING:
    from pathlib import Path


def read_result(path: str, hint: str) -> tuple[dict[str, Any], str | None]:
    """Return a saved result and the instance that it names. `hint` ends the error for other files."""
    file, content = read_file(path, "one document")
    try:
        document = read_document(file, content)
    except InputError as error:
        raise InputError(file, "", "", f"{error.message}; {hint}") from None
    if {"apiVersion", "kind"} <= document.keys():
        raise InputError(file, "", "", f"is a Kubernetes object, not a kubestow result; {hint}")
    check_version(file, document)
    return document, instance_of(document)


def check(
    result: Result | Mapping[str, Any] | str | Path, instance: Instance | None = None, *, name: str = "result"
) -> Checked:
    """Replay a result's steps and recompute its sums, independently of the model that produced it.

    Parameters
    ----------
    result : result, mapping, str or Path
        From `solve`, `compare`, `why`, `drain` or `rebalance`: the result, its document, or a file of it.
    instance : Cluster, Snapshot, str or Path, optional
        The result's input; by default the one that it names.
    name : str
        The name in error messages, if the result is not a file.
    """
    document = result.to_dict() if isinstance(result, Result) else result
    if not isinstance(document, Mapping):
        name = str(document)
        document, _ = read_result(name, "pass the result first, then its input")
    check_version(name, document)
    instance = instance or instance_of(document)
    if instance is None:
        raise KubestowError(f"instance: is required, because {name} does not name one")
    cluster = cluster_from(instance)
    notes = document.get("notes")
    if isinstance(notes, list | tuple) and QUOTAS_IGNORED in notes:
        cluster = cluster.without_quotas()
    try:
        findings = check_document(cluster.snapshot, document)
    except InputError:
        raise
    except KubestowError as error:
        raise InputError(name, "", "", str(error)) from None
    holds = all(item.holds is not False for item in findings)
    summary = {"instance": cluster.name, "holds": holds, "claims": [item.document() for item in findings]}
    return Checked(dict_with_notes(summary, cluster.notes))
