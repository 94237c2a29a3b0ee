"""The constraints that a user has registered. Lifting one disables its filter, and with it its encoder."""

from __future__ import annotations

from dataclasses import replace
from functools import partial
from typing import TYPE_CHECKING

from .....models.extensions import ACTIVE
from .....models.kubernetes.config import KubeSchedulerConfiguration, PluginRef, PluginSet
from .base import Reason, Subject, is_filtered_by

if TYPE_CHECKING:
    from collections.abc import Iterator

    from .....models.snapshot import Snapshot


def reasons(subject: Subject) -> Iterator[Reason]:
    """Yield each custom constraint that filters one of the pods."""
    for name in (extension.name for extension in ACTIVE if extension.kind == "constraint"):
        if any(is_filtered_by(subject, info, name) for info in subject.representatives):
            yield Reason(
                kind="custom",
                object=f"Plugin {name}",
                field="filter",
                text=f"the custom constraint {name}",
                lift=partial(_without_plugin, name),
            )


def _without_plugin(name: str, snapshot: Snapshot) -> Snapshot:
    def without(plugins: PluginSet) -> PluginSet:
        enabled = tuple(ref for ref in plugins.enabled if ref.name != name)
        return PluginSet(enabled=enabled, disabled=(*plugins.disabled, PluginRef(name=name)))

    configuration = snapshot.configuration or KubeSchedulerConfiguration()
    profiles = []
    for profile in configuration.profiles:
        points = {point: without(getattr(profile.plugins, point)) for point in ("pre_filter", "filter")}
        profiles.append(profile.model_copy(update={"plugins": profile.plugins.model_copy(update=points)}))
    return replace(snapshot, configuration=configuration.model_copy(update={"profiles": tuple(profiles)}))
