"""`load_scenario`, which reads a scenario whose jobs may come from a data frame."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

from ..instances import catalogue, scenarios
from ..instances.scenarios import loader
from ..models.kubernetes.features import FeatureGates
from .arguments import require_string
from .clusters import release, with_release
from .simulations import _notes_of

if TYPE_CHECKING:
    from pathlib import Path

    from ..models.inputs.scenario import Scenario


def load_scenario(
    scenario: str | Path, *, table: object = None, kube_version: str | None = None, feature_gates: str = ""
) -> Scenario:
    """Read a scenario for `simulate`, optionally with a job table from this program.

    Parameters
    ----------
    scenario : str or Path
        A file or the name of a bundled scenario.
    table : data frame, optional
        A table of pandas, Polars or Arrow, or a mapping from names to columns. It is read by the `jobs`
        events that name no `file`. If the scenario has no `jobs` event, it is replayed from the start.
    """
    require_string("feature_gates", feature_gates)
    path, gates = scenarios.locate(str(scenario)), FeatureGates.parse(feature_gates)
    loaded = loader.load_scenario(path, catalogue.locate, gates, frame=table)
    snapshot = loaded.snapshot
    if kube_version is not None or scenario not in scenarios.NAMES:
        snapshot = with_release(snapshot, None if kube_version is None else release(kube_version))
    notes = _notes_of(replace(loaded, snapshot=snapshot))
    return replace(loaded, snapshot=replace(snapshot, notes=tuple(notes)))
