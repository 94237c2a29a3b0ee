"""Prepare the arguments of `loops.dry_runs`, and keep its results for the next equal preemptor."""

from collections.abc import Hashable
from typing import TYPE_CHECKING, Final

import numpy as np

from ..definitions.arrays import Bools, Ints
from ..index.caches import Dependency, ProbationCache, cached
from ..loops.active import Loops, loops_for
from ..loops.dry_runs import MAX_RESOURCES, N_RESULT_COLUMNS
from .candidate_cost import Candidate
from .capacity_dry_runs import MAX_TABLES, DryRunInputs, candidate_of, pod_table

if TYPE_CHECKING:
    from ..index.cluster import Cluster

_EMPTY: Final[Ints] = np.zeros(0, dtype=np.int64)


class CompiledDryRuns:
    """The last dry run on each node, for the preemptors that share a `DryRunInputs.key`."""

    __slots__ = ("_loops", "_other_usage", "_results", "_versions")

    def __init__(self, loops: Loops, inputs: DryRunInputs) -> None:
        n_nodes = inputs.state.cluster.n_nodes
        self._loops = loops
        self._other_usage = inputs.capacities[0].usage if inputs.capacities else _EMPTY
        self._versions: Ints = np.zeros(n_nodes, dtype=np.int64)  # no prepared row has the version 0
        self._results: Ints = np.empty((n_nodes, N_RESULT_COLUMNS), dtype=np.int64)

    def search(
        self,
        inputs: DryRunInputs,
        promising: Bools,
        special: Bools,
        start: int,
        n_missing: int,
        *,
        has_compliant: bool,
    ) -> tuple[int, int, Candidate | None]:
        """Run `search_candidates`; return its `stop`, its `n_missing` and the cheapest candidate."""
        cluster, victims = inputs.state.cluster, inputs.victims
        evicted = np.empty(victims.pods.shape[1], dtype=np.int64)
        stop, n_missing, n, n_victims, n_violations = self._loops.search_candidates(
            start,
            n_missing,
            has_compliant,
            promising,
            special,
            victims.is_stale,
            inputs.fit.free_capacity(inputs.state, inputs.i),
            inputs.requests.table,
            inputs.capacities[0].spare if inputs.capacities else _EMPTY,
            self._other_usage,
            _EMPTY if inputs.forced is None else inputs.forced,
            victims.pods,
            victims.sizes,
            victims.n_compliant,
            pod_table(cluster),
            cluster.name_ranks,
            victims.versions,
            self._versions,
            self._results,
            evicted,
        )
        return stop, n_missing, None if n < 0 else candidate_of(cluster, n, evicted[:n_victims], n_violations)


def compiled_dry_runs(inputs: DryRunInputs) -> CompiledDryRuns | None:
    """Return the dry runs of the preemptors that are like one; None if no compiled loop covers them."""
    cluster = inputs.state.cluster
    is_covered = len(inputs.capacities) <= 1 <= len(inputs.requests.rows) <= MAX_RESOURCES
    if not is_covered or (loops := loops_for(cluster)) is None:
        return None
    return _recent(cluster).get(inputs.key, lambda: CompiledDryRuns(loops, inputs))


@cached(Dependency.NODES | Dependency.PODS | Dependency.START_TIMES)
def _recent(cluster: Cluster) -> ProbationCache[Hashable, CompiledDryRuns]:
    return ProbationCache(MAX_TABLES)
