"""A round on the simulation's own index, whose cost depends on its jobs and not on the cluster.

It serves rounds in which every unit has a `JobKind`, and plans without evictions. `Targets` are the nodes of
the placed pods, by their keys.
"""

from __future__ import annotations

from collections import Counter
from functools import cached_property
from typing import TYPE_CHECKING

import numpy as np

from ..framework.cycle.cycle import find_node
from ..framework.cycle.runtime import framework_for
from ..framework.workload.cycle import schedule_group
from .shortages import lowest_running_priority

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from ..framework.definitions.arrays import Ints
    from ..framework.queue.queued_pod import QueuedPod
    from ..framework.state.state import State
    from .effects import Effects
    from .job_kinds import JobKind, JobKinds

type Targets = "Mapping[str, str]"
type Job = "tuple[Sequence[QueuedPod], JobKind]"


class LiveRound:
    """The `jobs` of a round in greedy's order. It is valid until the cluster changes."""

    def __init__(self, effects: Effects, kinds: JobKinds, jobs: Sequence[Job]) -> None:
        self.effects = effects
        self.index = effects.world.index
        self.kinds = kinds
        self.cluster, self.state = kinds.cluster, kinds.state
        self.jobs = jobs

    @cached_property
    def _n_fitting(self) -> dict[JobKind, int]:
        kinds = dict.fromkeys([kind for _, kind in self.jobs])
        return {kind: self.kinds.n_fitting(self.state, kind) for kind in kinds}

    @cached_property
    def candidates(self) -> list[Job]:
        """The first jobs of each kind, as many as would fit without the other kinds."""
        remaining, jobs = self._n_fitting.copy(), []
        for job in self.jobs if any(remaining.values()) else ():
            if remaining[job[1]]:
                remaining[job[1]] -= 1
                jobs.append(job)
        return jobs

    def may_evict(self) -> bool:
        """Whether a plan could place a job that has possible victims, or use a terminating pod's capacity."""
        state, shortages = self.state, self.kinds.shortages
        preemptors = [kind for kind in self._n_fitting if kind.demand.evicts_below is not None]
        lowest = lowest_running_priority(self.cluster, state) if preemptors else 0
        return any(
            kind.priority > lowest and shortages.n_fitting(state, kind.demand, evicting=True) >= kind.size
            for kind in preemptors
        )

    def useful_nodes(self) -> Ints:
        """Return the nodes on which a pod of a candidate fits."""
        demands = {kind.demand for _, kind in self.candidates}
        return np.flatnonzero(sum(self.kinds.shortages.n_fitting_by_node(self.state, d) for d in demands))

    def greedy(self) -> Targets:
        """Run the cycles of the candidates that still fit in their turn."""
        cluster, targets = self.cluster, {}
        state = self.state.copy() if len(self.candidates) > 1 else self.state
        for items, kind in self.candidates:
            if not self.kinds.n_fitting(state, kind):
                continue
            if kind.is_gang:
                group = self.kinds.group(items)
                assert group is not None
                result = schedule_group(cluster, state, group, self.effects.disruptions.pdb_tracker(cluster))
                cycles = result.outcomes() if result and result.placed else []
            else:
                i = self.index.index_of(items[0].key)
                cycles = [find_node(framework_for(cluster, i), state, i)]
            for cycle in cycles if all(cycle.outcome == "bound" for cycle in cycles) else ():
                targets[cluster.pods[cycle.pod].key] = cluster.node_names[cycle.node]
                if state is not self.state:
                    state.place(cycle.pod, cycle.node)
        return targets

    def places_most_pods(self, targets: Targets) -> bool:
        """Whether counting proves that, without evictions, no priority can gain pods or weight."""
        pods: Counter[int] = Counter()
        for _, kind in self.candidates:
            pods[kind.demand.row] += kind.size
        if len(targets) == pods.total():
            return True
        are_pods_equal = len({(kind.priority, kind.weight_key) for _, kind in self.candidates}) == 1
        return are_pods_equal and len(targets) >= self.kinds.shortages.max_pods(self.state, pods)

    def replayed(self, targets: Targets) -> State | None:
        """Return the state after some bindings; None unless they pass all filters and start whole jobs."""
        if not targets:
            return self.state
        cluster, state, n_bound = self.cluster, self.state.copy(), 0
        for items, kind in self.jobs:
            if items[0].key not in targets:
                continue
            nodes = [cluster.node_index.get(targets.get(item.key, ""), -1) for item in items]
            if min(nodes) < 0:
                return None
            if kind.domains and not 0 <= (ids := kind.domains.ids[nodes]).min() == ids.max():
                return None
            for item, n in zip(items, nodes, strict=True):
                i = self.index.index_of(item.key)
                if not framework_for(cluster, i).filter_node(state, i, n).ok:
                    return None
                state.place(i, n)
            n_bound += len(items)
        return state if n_bound == len(targets) else None
