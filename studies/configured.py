"""A KubeSchedulerConfiguration as a user's scheduler: greedy follows it, so it needs no server."""

from __future__ import annotations

import hashlib
import os
from dataclasses import dataclass, replace
from typing import TYPE_CHECKING, Any

from ..instances.manifests import snapshot_of
from ..instances.parsing.files import read_file
from ..instances.parsing.unknown_fields import unknown_fields
from ..instances.profiles import with_default_profiles
from ..instances.what_if.file import parse_profile
from ..models.conditions import general_causes, group_settings
from ..models.errors import InputError, KubestowError
from ..models.kubernetes.config import ARGUMENTS, KubeSchedulerConfiguration
from .external import ExternalScheduler

if TYPE_CHECKING:
    from ..models.inputs.placements import Placements
    from ..models.plan import Plan
    from ..models.snapshot import Snapshot


@dataclass(frozen=True, kw_only=True)
class ConfiguredScheduler(ExternalScheduler):
    """Greedy with the configuration in a `file`, which is relative to `folder`, and has this `content`."""

    file: str
    content: bytes

    @classmethod
    def of_file(cls, file: str, timeout: float, name: str, folder: str) -> ConfiguredScheduler:
        """Read a configuration; raise KubestowError if it is invalid, or greedy would ignore part of it."""
        path = file if folder == os.getcwd() else os.path.normpath(os.path.join(folder, file))
        _, content = read_file(path, "one KubeSchedulerConfiguration")
        document = parse_profile(path, content)
        loaded = snapshot_of([document], name=path)
        _require_known_arguments(path, document)
        for note in loaded.notes:  # kube-scheduler refuses unknown fields too
            raise KubestowError(note.replace("unknown field ignored", "unknown field"))
        profiles = loaded.configuration.profiles if loaded.configuration else ()
        settings = (f"not modelled: {text}" for profile in profiles for text in group_settings(profile))
        for cause in (*general_causes(loaded), *settings):
            raise KubestowError(f"{path}: {cause}; run it with --scheduler 'kube-scheduler --config {file}'")
        return cls(
            name, timeout, folder, file=file, content=content, program=hashlib.sha256(content).digest()
        )

    @property
    def configuration(self) -> KubeSchedulerConfiguration:
        """The parsed content."""
        document = parse_profile(self.file, self.content)
        return snapshot_of([document]).configuration or KubeSchedulerConfiguration()

    def profile_names(self) -> list[str]:
        """Return the scheduler names of its profiles."""
        return [profile.scheduler_name for profile in self.configuration.profiles]

    def applied_to(self, snapshot: Snapshot) -> Snapshot:
        """Replace a round's configuration. A profile that the file lacks becomes its default or first."""
        profiles = (snapshot.configuration or KubeSchedulerConfiguration()).profiles
        names = [profile.scheduler_name for profile in profiles]
        configured = with_default_profiles(replace(snapshot, configuration=self.configuration), names)
        return replace(configured, notes=snapshot.notes)

    def timed_place(self, snapshot: Snapshot) -> tuple[Placements | Plan, float]:
        """Return greedy's plan and its wall time in seconds."""
        return super().timed_place(self.applied_to(snapshot))

    def in_checkout(self, folder: str) -> ExternalScheduler:
        """Return the file of the same name in another folder."""
        return self.of_file(self.file, self.timeout, self.name, os.path.abspath(folder))


def _require_known_arguments(file: str, document: dict[str, Any]) -> None:
    """Refuse a misspelt argument of a plugin, with which the default would be tested instead."""
    for entry in (
        each for profile in document.get("profiles") or () for each in profile.get("pluginConfig") or ()
    ):
        if (model := ARGUMENTS.get(entry["name"])) is None:
            continue
        for field in unknown_fields(model, entry.get("args") or {}):
            if field.path not in ("apiVersion", "kind"):
                remedy = f"did you mean {field.nearest}?" if field.nearest else "remove it"
                raise InputError(file, entry["name"], f"args.{field.path}", f"unknown field; {remedy}")
