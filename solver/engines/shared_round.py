"""A round as other processes receive it."""

from dataclasses import field
from typing import Any

from ...framework.build import build_cluster
from ...framework.index.cluster import Cluster
from ...models.lazy_dataclass import dataclass
from ...models.snapshot import Snapshot
from ..options import SolveOptions


@dataclass(frozen=True)
class SharedRound:
    """The data that all tasks of a round share.

    `cached_cluster` is empty or holds the indexed cluster. It is not pickled: other processes rebuild it.
    """

    snapshot: Snapshot
    options: SolveOptions
    cached_cluster: list[Cluster] = field(default_factory=list, compare=False)

    def __getstate__(self) -> dict[str, Any]:
        return {"snapshot": self.snapshot, "options": self.options, "cached_cluster": []}

    @property
    def cluster(self) -> Cluster:
        """The whole cluster."""
        if not self.cached_cluster:
            self.cached_cluster.append(build_cluster(self.snapshot))
        return self.cached_cluster[0]
