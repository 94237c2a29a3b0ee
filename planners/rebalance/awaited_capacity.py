"""Find the pending pods that wait for something other than capacity, and need nodes that a plan empties.

Such a pod waits for a claim, a gate, a quota, another pod or the repair of a node. No plan can place it, so
no tier keeps its capacity. It is fitted here by its requests and its rules about nodes alone.
"""

from __future__ import annotations

from collections import defaultdict
from dataclasses import replace
from typing import TYPE_CHECKING, Final

import numpy as np

from ...framework.build import build_cluster
from ...framework.cycle.runtime import framework_for
from ...models.lifecycle.daemons import is_daemon
from ...models.lifecycle.node_states import DEPARTING, issue_of_taint, issues_of
from ...models.lifecycle.owners import is_active
from ...models.node_matching import first_untolerated, selects
from ...models.pending import first_names
from ...models.plan_model import VerdictCondition
from ..moves.placing import largest_first

if TYPE_CHECKING:
    from collections.abc import Collection, Hashable, Iterator

    from ...framework.definitions.arrays import Bools, Ints
    from ...framework.index.cluster import Cluster
    from ...framework.state.state import State
    from ...models.snapshot import Snapshot
    from .round import MoveRound

# The pods are indexed after the search has ended, so a longer backlog is a condition without any test.
_MAX_PODS: Final = 5_000


def awaited_capacity_conditions(
    snapshot: Snapshot, round_: MoveRound, end: State, emptied: Collection[str]
) -> tuple[VerdictCondition, ...]:
    """Return a condition if some pods that stay pending in the state `end` fit only on `emptied` nodes."""
    index = round_.cluster.pod_index
    waiting = tuple(
        pod
        for pod in (snapshot.pods if emptied else ())
        if not pod.spec.node_name
        and is_active(pod)
        and not (is_daemon(pod) or pod.status.nominated_node_name)
        if pod.key not in index or end.node_of[index[pod.key]] < 0
    )
    if not waiting:
        return ()
    if len(waiting) > _MAX_PODS:
        cause = "pending pods may need the nodes that the plan empties"
        return (VerdictCondition(cause=cause, pods=tuple(pod.key for pod in waiting)),)
    cluster = build_cluster(replace(round_.input_cluster.snapshot, pods=waiting))
    is_emptied = np.isin(cluster.node_names, list(emptied))
    lost = {i: n for i, n in _placements(cluster, round_.state, end, is_emptied) if is_emptied[n]}
    names = first_names(cluster.node_names[n] for n in lost.values())
    cause = f"pending pods wait for something other than capacity, and will need {names}; resolve that first"
    return (VerdictCondition(cause=cause, pods=tuple(cluster.pods[i].key for i in lost)),) if lost else ()


def _placements(cluster: Cluster, start: State, end: State, is_emptied: Bools) -> Iterator[tuple[int, int]]:
    """Fit the pods of `cluster` that have capacity in `start` into `end`, on emptied nodes last."""
    classes: dict[int, list[int]] = defaultdict(list)
    for info in cluster.pods:
        classes[info.cls_ignoring_claims].append(info.index)
    eligibility, free_before, free = _Eligibility(cluster), _free(cluster, start), _free(cluster, end)
    for first in largest_first(cluster, (members[0] for members in classes.values())):
        info = cluster.pods[first]
        request = np.array((*info.request, 1), dtype=np.int64)
        had_capacity = _copies(free_before, request) > 0
        if not (had_capacity.any() and (had_capacity & (eligible := eligibility.of(first))).any()):
            continue
        members = classes[info.cls_ignoring_claims]
        max_per_node = 1 if info.ports or info.terms.required_anti_affinity else len(members)
        copies = np.minimum(_copies(free, request), max_per_node) * eligible
        nodes = np.flatnonzero(copies)
        nodes = nodes[np.argsort(is_emptied[nodes], kind="stable")][: len(members)]
        for i, n in zip(members, np.repeat(nodes, copies[nodes]).tolist(), strict=False):
            free[:, n] -= request
            yield i, n


def _free(cluster: Cluster, state: State) -> Ints:
    """Return the free capacity in another index's state, by resource of `cluster` and then pod slots."""
    free = np.vstack((cluster.allocatable, cluster.allowed_pods - state.pod_count))
    for r, resource in enumerate(state.cluster.resources):
        if resource in cluster.resources:
            free[cluster.resources.index(resource)] -= state.requested[r]
    return np.maximum(free, 0).astype(np.int64)


def _copies(free: Ints, request: Ints) -> Ints:
    return np.asarray((free[request > 0] // request[request > 0, None]).min(axis=0), dtype=np.int64)


class _Eligibility:
    """Finds the nodes that a pod could use once its wait has ended and the nodes are repaired."""

    def __init__(self, cluster: Cluster) -> None:
        self._cluster = cluster
        issues = [issues_of(node) for node in cluster.nodes]
        self._has_issue = np.array(list(map(bool, issues)), dtype=np.bool_)
        self._will_last = np.array([DEPARTING not in each for each in issues], dtype=np.bool_)
        self._lasting_taints = [
            tuple(taint for taint in node.spec.taints if not issue_of_taint(taint.key, taint.value))
            for node in cluster.nodes
        ]
        self._masks: dict[Hashable, Bools] = {}

    def of(self, i: int) -> Bools:
        """Return the nodes for pod i; bool[N]."""
        cluster = self._cluster
        info = cluster.pods[i]
        spec = info.pod.spec
        required = spec.required_node_affinity
        key = spec.tolerations, tuple(spec.node_selector.items()), required and required.compiled
        if key not in self._masks:
            passes = [
                selects(info.pod, node) and first_untolerated(taints, spec.tolerations, cluster.gates) is None
                for node, taints in zip(cluster.nodes, self._lasting_taints, strict=True)
            ]
            self._masks[key] = np.array(passes, dtype=np.bool_) & self._will_last
        if info.scheduler in cluster.profiles and (static := framework_for(cluster, i).static_mask(i)).any():
            return self._masks[key] & (static | self._has_issue)  # with its volumes, unless it waits for them
        return self._masks[key]
