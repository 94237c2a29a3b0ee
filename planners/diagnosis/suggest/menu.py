"""The menu: all steps that are available for a pod or group, with their configured costs."""

from __future__ import annotations

from typing import TYPE_CHECKING

from .cluster_steps import cluster_steps
from .group_steps import group_steps, priority_steps
from .move_steps import move_steps
from .pod_steps import pod_steps
from .quota_steps import quota_steps
from .requests import request_steps
from .step import Menu

if TYPE_CHECKING:
    from .step import MenuInputs


def menu_of(inputs: MenuInputs) -> Menu:
    """Return all steps, grouped by series."""
    return Menu(
        (
            *pod_steps(inputs),
            *request_steps(inputs),
            *group_steps(inputs),
            *priority_steps(inputs),
            *cluster_steps(inputs),
            *quota_steps(inputs),
            *move_steps(inputs),
        )
    )
