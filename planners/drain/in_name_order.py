"""The baseline drain: nodes in name order, with kube-scheduler placing replacements as they appear.

All nodes are cordoned first, unless the drain is rolling. The pods of each node, or of each batch of nodes,
are evicted in name order as soon as their budgets allow. After each attempt the scheduler tries the pending
pods, by priority, on the best-scoring node, without preemption. A node that cannot be emptied stops the
drain; in a rolling drain, an empty one is uncordoned whether or not its pods run again.

Source: kubectl drain.
"""

from __future__ import annotations

from collections import Counter
from functools import partial
from typing import TYPE_CHECKING

from ...framework.cycle.cycle import find_node
from ...framework.cycle.runtime import framework_for
from ...framework.state.moves import Bind, Cordon, Uncordon
from ...models.results.drain import DrainBaseline, RefusedEviction, StrandedPod
from ...outcomes.moves.batches import remove_pod
from ...outcomes.moves.placement import place_replacements
from ..moves.blocked import original_key, stranded_causes
from ..moves.placing import by_scores_preferring
from ..moves.staying import staying_pods

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ...framework.state.moves import Change
    from ...runtime.deadline import Deadline
    from ..moves.task import DrainTask


class InNameOrder:
    """Simulates the drain in name order, and records its steps in `changes`."""

    def __init__(self, task: DrainTask) -> None:
        self._move_cluster = task.move_cluster
        self._task = task
        self._state = task.start()
        self._uncordoned = task.move_cluster.nodes_except(task.initially_cordoned)
        # All uncordoned nodes count as preferred, so only scores decide. The mask is later changed in place.
        self._choose = by_scores_preferring(self._uncordoned)
        # For each replacement that is not bound yet: the evicted pod, and the node that it left.
        self._in_transit: dict[int, tuple[int, int]] = {}
        self._rules = task.move_cluster.rules
        self._n_evictions_by_job: Counter[str] = Counter()
        self.changes: list[Change] = []

    def run(self, deadline: Deadline) -> DrainBaseline:
        """Drain, and return the result. No further node is started after the deadline."""
        emptied: list[int] = []
        remaining: list[int] = []
        nodes, is_rolling = self._task.nodes, self._task.is_rolling
        if not is_rolling:
            self._cordon(nodes)
        size = self._task.nodes_at_a_time or 1
        for group in (nodes[first : first + size] for first in range(0, len(nodes), size)):
            if deadline.expired:
                return self._document(emptied, remaining, timed_out=True)
            if is_rolling:
                self._cordon(group)
            # Evict and schedule until neither makes progress. With `|`, both run in every iteration.
            while self._evict(group) | self._schedule():
                pass
            remaining = [i for n in group for i in self._pods_on(n)]
            # A live migration that found no target still occupies its source node.
            hosts = {node for pod, node in self._in_transit.values() if pod in self._rules.migrating}
            if remaining or hosts:
                emptied += [n for n in group if not self._pods_on(n) and n not in hosts]
                break
            emptied += group
            if is_rolling:
                self._uncordoned[list(group)] = True
                self.changes += [Uncordon(n) for n in group]
                self._schedule()
        return self._document(emptied, remaining)

    def message(self, old: int) -> str:
        """Return kube-scheduler's message for a stranded pod's replacement at the end."""
        cluster, new = self._move_cluster.cluster, self._move_cluster.replacement_of(old)
        with self._rules.reserving_nominees(self._state):
            cycle = find_node(framework_for(cluster, new), self._state, new, self._uncordoned)
        if cycle.outcome != "bound":
            return cycle.message(cluster.n_nodes)
        return (
            self._rules.why_binding_refused(self._state, new, cycle.node, self._uncordoned)
            or "its gang does not fit whole"
        )

    def _cordon(self, nodes: Sequence[int]) -> None:
        self.changes += [Cordon(n) for n in nodes if self._uncordoned[n]]
        self._uncordoned[list(nodes)] = False

    def _pods_on(self, node: int) -> list[int]:
        pods = self._move_cluster.cluster.pods
        return sorted(self._task.movable_on(self._state, node), key=lambda i: pods[i].key)

    def _evict(self, nodes: Sequence[int]) -> bool:
        """Evict the pods that their budgets allow; return whether any left."""
        any_evicted = False
        for node in nodes:
            for pod in self._pods_on(node):
                if self._rules.allowances.refusing_budget(self._state, pod) is None:
                    self._in_transit[self._move_cluster.replacement_of(pod)] = pod, node
                    self.changes += remove_pod(self._state, pod)
                    any_evicted = True
                    if limit := self._rules.allowances.job_of.get(pod):
                        self._n_evictions_by_job[limit.job] += 1
        return any_evicted

    def _schedule(self) -> bool:
        """Place the pending pods by priority; return whether any was placed."""
        pods = self._move_cluster.cluster.pods
        queue = sorted(self._in_transit, key=lambda i: (-pods[i].priority, i))
        pending = dict.fromkeys(queue, -1)  # -1: no node to avoid
        binds = place_replacements(self._rules, self._state, pending, self._choose, self._uncordoned)
        self.changes += binds
        for bind in binds:
            del self._in_transit[bind.pod]
        return bool(binds)

    def _document(
        self, emptied: Sequence[int], remaining: Sequence[int], *, timed_out: bool = False
    ) -> DrainBaseline:
        """Describe the outcome, given the nodes without movable pods and the pods that were not evicted."""
        key, name = partial(original_key, self._move_cluster), self._task.name
        blocked = Counter(each.node for each in staying_pods(self._task) if each.blocks)
        jobs = self._rules.allowances.jobs
        failed_jobs = sorted(job for job, n in self._n_evictions_by_job.items() if n > jobs[job].retries)
        # After a timeout, a pending pod may yet find a node, so it is not stranded.
        stranded = {} if timed_out else self._in_transit
        return DrainBaseline(
            finished=not (remaining or stranded or blocked or failed_jobs or timed_out),
            emptied=tuple(node for node in map(name, emptied) if node not in blocked),
            moves=sum(isinstance(change, Bind) for change in self.changes),
            stranded=tuple(
                StrandedPod(pod=key(i), node=name(n), message=self.message(i)) for i, n in stranded.values()
            ),
            refused=tuple(
                RefusedEviction(pod=key(i), node=name(int(self._state.node_of[i])), budget=budget.key)
                for i in remaining
                if (budget := self._rules.allowances.refusing_budget(self._state, i))
            ),
            blocked=blocked.total(),
            causes=stranded_causes(self._move_cluster, self._state, stranded, self._uncordoned),
            failed_jobs=tuple(failed_jobs),
            timed_out=timed_out,
        )
