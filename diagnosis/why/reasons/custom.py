"""The constraints that a user has registered. Lifting one disables its filter, and with it its encoder."""

from __future__ import annotations

from dataclasses import replace
from functools import partial
from typing import TYPE_CHECKING

from ....models.extensions import ACTIVE
from ....models.kubernetes.config import KubeSchedulerConfiguration, PluginRef
from ...edits import adding, at, dropping, in_turn
from .base import Reason, Subject, is_filtered_by

if TYPE_CHECKING:
    from collections.abc import Iterator

    from ....models.snapshot import Snapshot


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
    disable = in_turn(at("enabled", dropping(name=name)), at("disabled", adding(PluginRef(name=name))))
    configuration = snapshot.configuration or KubeSchedulerConfiguration()
    return replace(snapshot, configuration=at("profiles.plugins.pre_filter|filter", disable)(configuration))
