"""Check the claims of an earlier result against its input, for `kubestow check`."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from contextlib import ExitStack
from dataclasses import replace
from datetime import datetime
from os import PathLike
from typing import TYPE_CHECKING, Any

from ..instances import stored_results
from ..instances.sources import sources_named
from ..models.errors import InputError, KubestowError
from ..models.extensions import ACTIVE, differing_rules, has_tier, recorded_extensions, registered
from ..models.moves import NEW_PODS_RUN
from ..models.plan_model import LoadOptions
from ..planners.check.answers import Finding
from ..planners.check.documents import check_document, instance_of
from .clusters import QUOTAS_IGNORED, Instance, cluster_from, load
from .notes import dict_with_notes, recorded_conditions
from .operations import operation
from .results import ORIGINS, Checked, Result

if TYPE_CHECKING:
    from pathlib import Path

    from ..models.snapshot import Snapshot
    from .extension_blocks import ExtensionBlock


def read_result(path: str, hint: str) -> tuple[dict[str, Any], str | None]:
    """Return a saved result and the instance that it names. `hint` ends the error for other files."""
    _, document = stored_results.read_result(path, "a kubestow result", hint)
    return document, instance_of(document)


def recorded_sources(name: str, instance: str) -> list[str]:
    """Return the sources of the instance that a result names; raise an InputError if they do not exist."""
    if not (sources := sources_named(instance)):
        message = f"{instance} is no file, folder or bundled instance; pass the input as the second argument"
        raise InputError(name, "", "instance", message)
    return sources


def load_arguments(name: str, document: Mapping[str, Any]) -> dict[str, Any]:
    """Return the keywords of `load` that a result records."""
    try:
        arguments = LoadOptions.model_validate(document.get("loadOptions", {})).model_dump(
            exclude_defaults=True
        )
        arguments.setdefault("expand", None if arguments.pop("expand_hand_written", False) else False)
        return arguments | ({"now": datetime.fromisoformat(arguments["now"])} if "now" in arguments else {})
    except ValueError:
        raise InputError(
            name, "", "loadOptions", "is invalid; remove it, and pass the options again"
        ) from None


@operation
def check(
    result: Result | Mapping[str, Any] | str | Path,
    instance: Instance | None = None,
    *,
    name: str = "result",
    extensions: Sequence[ExtensionBlock] = (),
) -> Checked:
    """Replay a result's steps and recompute its sums, independently of the model that produced it.

    Parameters
    ----------
    result : result, mapping, str or Path
        From `solve`, `compare`, `why`, `drain`, `rebalance` or `provision`: the result, document or file.
    instance : Cluster, Snapshot, str or Path, optional
        The result's input; by default the cluster that a result was made from, or that a document names.
    name : str
        The name in error messages, if the result is not a file.
    """
    document = result.to_dict() if isinstance(result, Result) else result
    if not isinstance(document, Mapping | str | PathLike):
        raise KubestowError(f"result: is a {type(result).__name__}; pass a whole result, a mapping or a file")
    if isinstance(document, Mapping):
        document = stored_results.upgrade(name, document)
    else:
        name = str(document)
        document, _ = read_result(name, "pass the result first, then its input")
    origin, inherited = ORIGINS.get(result, (None, ())) if isinstance(result, Result) else (None, ())
    instance = instance or origin or instance_of(document)
    if instance is None:
        raise KubestowError(f"instance: is required, because {name} does not name one")
    if isinstance(instance, str) and instance == instance_of(document):
        instance = load(recorded_sources(name, instance), **load_arguments(name, document))
    cluster = cluster_from(instance)
    notes = document.get("notes")
    if isinstance(notes, list | tuple) and QUOTAS_IGNORED in notes:
        cluster = cluster.without_quotas()
    with ExitStack() as stack:
        try:
            for extension in inherited:
                if str(extension) not in map(str, ACTIVE):
                    stack.enter_context(registered(extension))
            findings = _findings(cluster.snapshot, document)
        except InputError:
            raise
        except KubestowError as error:
            raise InputError(name, "", "", str(error)) from None
        holds = all(item.holds is not False for item in findings)
        summary = {"instance": cluster.name, "holds": holds, "claims": [item.document() for item in findings]}
        return Checked(dict_with_notes(summary, cluster.notes, recorded_conditions(name, document)))


def _findings(snapshot: Snapshot, document: Mapping[str, Any]) -> list[Finding]:
    """Check a document. If its custom rules differ from the registered ones, only replay its steps."""
    recorded = recorded_extensions(document)
    differing = differing_rules(recorded)
    if not has_tier(recorded):
        snapshot = replace(snapshot, ignores_custom_tiers=True)
    assumptions = document.get("assumptions")
    if isinstance(assumptions, list | tuple) and NEW_PODS_RUN in assumptions:
        from ..comparison.new_pods import with_new_pods_running

        snapshot = with_new_pods_running(snapshot)
    findings = check_document(snapshot, document)
    if not differing:
        return findings
    replays = [each for each in findings if each.claim == "every step passes every filter"]
    return [
        *(each._replace(claim="every step passes every registered filter") for each in replays),
        Finding(
            f"the other claims, which depend on {', '.join(differing)}",
            None,
            "not checked: call ks.check with the result's extensions registered",
        ),
    ]
