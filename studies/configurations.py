"""Read a KubeSchedulerConfiguration that is the scheduler under test, and give it to a round."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING, Any

from ..instances.manifests import snapshot_of
from ..instances.parsing.files import read_file
from ..instances.parsing.unknown_fields import unknown_fields
from ..instances.profiles import with_default_profiles
from ..instances.what_if.file import parse_profile
from ..models.conditions import general_causes, group_settings
from ..models.errors import InputError, KubestowError
from ..models.kubernetes.config import ARGUMENTS, KubeSchedulerConfiguration

if TYPE_CHECKING:
    from ..models.snapshot import Snapshot


def read_configuration(path: str) -> bytes:
    """Return a file's content; raise KubestowError if it is invalid, or greedy would ignore part of it."""
    _, content = read_file(path, "one KubeSchedulerConfiguration")
    document = parse_profile(path, content)
    loaded = snapshot_of([document], name=path)
    _require_known_arguments(path, document)
    for note in loaded.notes:  # kube-scheduler refuses unknown fields too
        raise KubestowError(note.replace("unknown field ignored", "unknown field"))
    profiles = loaded.configuration.profiles if loaded.configuration else ()
    settings = (f"not modelled: {text}" for profile in profiles for text in group_settings(profile))
    for cause in (*general_causes(loaded), *settings):
        raise KubestowError(f"{path}: {cause}; run it with --scheduler 'kube-scheduler --config {path}'")
    return content


def parse_configuration(content: bytes) -> KubeSchedulerConfiguration:
    """Parse the result of `read_configuration`."""
    return snapshot_of([parse_profile("", content)]).configuration or KubeSchedulerConfiguration()


def with_configuration(snapshot: Snapshot, configuration: KubeSchedulerConfiguration) -> Snapshot:
    """Replace a round's configuration. A profile that the new one lacks becomes its default or first."""
    profiles = (snapshot.configuration or KubeSchedulerConfiguration()).profiles
    names = [profile.scheduler_name for profile in profiles]
    configured = with_default_profiles(replace(snapshot, configuration=configuration), names)
    return replace(configured, notes=snapshot.notes)


def _require_known_arguments(file: str, document: dict[str, Any]) -> None:
    """Refuse a misspelt argument of a plugin, with which the default would be tested instead."""
    profiles = document.get("profiles") or ()
    for entry in (each for profile in profiles for each in profile.get("pluginConfig") or ()):
        if (model := ARGUMENTS.get(entry["name"])) is None:
            continue
        for field in unknown_fields(model, entry.get("args") or {}):
            if field.path not in ("apiVersion", "kind"):
                remedy = f"did you mean {field.nearest}?" if field.nearest else "remove it"
                raise InputError(file, entry["name"], f"args.{field.path}", f"unknown field; {remedy}")
