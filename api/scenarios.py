"""`load_scenario`, which reads a scenario whose jobs may come from a data frame."""

from __future__ import annotations

from typing import TYPE_CHECKING

from .simulations import read_scenario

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
    return read_scenario(str(scenario), kube_version, feature_gates, table=table)
