"""kube-scheduler's messages for the many pods that lack resources on every node, even with preemption.

No later filter matters to such a pod. So in one state, the messages of those with the same static results and
priority differ only in how many nodes lack each resource. One of them has a cycle, and the others find these
numbers in the sorted free capacity.
"""

from bisect import bisect_left
from collections.abc import Hashable, Sequence
from typing import TYPE_CHECKING, Final

import numpy as np

from ...models.extensions import ACTIVE
from ..cycle.cycle import Cycle, run_post_filter
from ..cycle.dry_runs import inputs_of
from ..cycle.group_victims import nodes_with_atomic_groups
from ..definitions.arrays import Bools, Ints
from ..definitions.message import fit_error
from ..dra.extended import device_backed_resources
from ..index.caches import Dependency, cached, recently_used
from ..state.free_capacity import POD_SLOTS

if TYPE_CHECKING:
    from ..cycle.capacity_dry_runs import DryRunInputs
    from ..cycle.pdb_tracker import PdbTracker
    from ..cycle.runtime import Framework
    from ..index.cluster import Cluster
    from ..state.state import State

_MAX_TEMPLATES: Final = 64


def shortage_message(
    framework: Framework, state: State, i: int, pdb_tracker: PdbTracker
) -> tuple[str, frozenset[str]] | None:
    """Return pod i's message and the plugins that reject it; None unless it is such a pod."""
    cluster, info = framework.cluster, framework.cluster.pods[i]
    if ACTIVE or info.has_rare_fields or i in state.nominated or device_backed_resources(cluster, i):
        return None
    if (cycle := framework.pre_filter(state, i)).rejected or nodes_with_atomic_groups(
        cluster, state
    ) is not None:
        return None
    static = framework.static_result(cycle)
    later_filters = cycle.active_filters[len(static.runs) :]
    if not later_filters or later_filters[0][0] is not framework.resources_filter:
        return None
    inputs = inputs_of(framework, state, i, pdb_tracker)
    if (
        inputs is None
        or inputs.fit.exceeds_any_node(inputs.requests)  # preemption is not tried on such a node
        or np.count_nonzero(inputs.fitting(static.passed))
    ):
        return None
    key = (
        state.version,
        state.nominations_version,
        static,
        info.priority,
        info.preempts,
        *inputs.requests.rows,
    )
    template = recently_used(_templates(cluster), key, lambda: _Template(framework, inputs), _MAX_TEMPLATES)
    return template.message(inputs.requests.amounts), template.plugins


class _SortedCapacity:
    """The free pod slots and requested resources of some nodes, each in ascending order."""

    def __init__(self, inputs: DryRunInputs, free: Ints, nodes: Bools) -> None:
        self._reasons = inputs.fit.possible_reasons(inputs.requests)
        self._rows = [np.sort(free[r][nodes]).data for r in (POD_SLOTS, *inputs.requests.rows)]

    def count_shortages(self, amounts: Sequence[int]) -> dict[str, int]:
        """Return how many of the nodes have each reason to reject some requests."""
        return dict(zip(self._reasons, map(bisect_left, self._rows, (1, *amounts)), strict=True))


class _Template:
    """The results of one pod's cycle, whose numbers of shortages `message` replaces."""

    def __init__(self, framework: Framework, inputs: DryRunInputs) -> None:
        state, i, victims = inputs.state, inputs.i, inputs.victims
        result = framework.filter_all(state, i, nominated=True)
        cycle, nodes = Cycle(i, result), result.static.passed
        run_post_filter(framework, state, cycle, inputs.pdb_tracker)
        self.plugins = result.plugins
        self._n_nodes = n_nodes = state.cluster.n_nodes
        self._counts = dict(result.reason_counts())
        self._free = _SortedCapacity(inputs, inputs.fit.free_capacity(state, i), nodes)
        self._post_filter = list(cycle.post_filter)
        self._dry_runs: tuple[dict[str, int], _SortedCapacity] | None = None
        if (preemption := cycle.preemption) is not None and preemption.tried is not None:
            max_free = _SortedCapacity(inputs, victims.max_free.of(state, i), nodes & victims.has_pods)
            self._dry_runs = dict(preemption.reason_counts(n_nodes)), max_free
        elif preemption is not None:
            self._post_filter.append(preemption.message(n_nodes))

    def message(self, amounts: Sequence[int]) -> str:
        """Return the message of a pod with some requests."""
        post_filter = self._post_filter
        if self._dry_runs is not None:
            counts, max_free = self._dry_runs
            text = fit_error(self._n_nodes, counts | max_free.count_shortages(amounts))
            post_filter = [*post_filter, f"preemption: {text}"]
        counts = self._counts | self._free.count_shortages(amounts)
        return fit_error(self._n_nodes, counts, post_filter=", ".join(post_filter))


@cached(Dependency.STRUCTURE | Dependency.SNAPSHOT)
def _templates(cluster: Cluster) -> dict[Hashable, _Template]:
    return {}
