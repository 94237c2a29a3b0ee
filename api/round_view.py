"""`RoundView` for any kind of instance (docs/schedulers.md)."""

from __future__ import annotations

from typing import TYPE_CHECKING

from ..models.snapshot import Snapshot
from ..planners.policies import round_view

if TYPE_CHECKING:
    from .clusters import Instance


class RoundView(round_view.RoundView):
    """Nodes, pods and kube-scheduler's filters, for writing a scheduler.

    Parameters
    ----------
    instance : Cluster, Snapshot, str or Path
        It is not changed.
    """

    def __init__(self, instance: Instance) -> None:
        if not isinstance(instance, Snapshot):
            from .clusters import cluster_from

            instance = cluster_from(instance).snapshot
        super().__init__(instance)
