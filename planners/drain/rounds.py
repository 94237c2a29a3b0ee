"""Use the solver to place the replacements of all departing pods in one round, without preemption.

The best plan shows whether all replacements fit in the final state. During the moves, however, pods that are
present only temporarily may help to satisfy rules such as affinity. A proof that the replacements do not fit
therefore ignores those rules.

In these functions, `pods` are the departing pods, and `closed` the cordoned nodes, which take no replacement.
"""

from __future__ import annotations

from dataclasses import dataclass, replace
from fractions import Fraction
from typing import TYPE_CHECKING, Final, cast

from ...framework.definitions import names
from ...models.eviction_limits import EvictionLimits
from ...models.lifecycle.node_factory import cordoned
from ...models.lifecycle.owners import with_spec, with_status
from ...models.lifecycle.pod_removal import without_pods
from ...models.tiers import scheduled
from ...solver.unchecked_proofs import note_unchecked

if TYPE_CHECKING:
    from collections.abc import Collection, Iterable

    from ...framework.index.cluster import Cluster
    from ...framework.state.state import State
    from ...models.kubernetes.config import PodTopologySpreadArgs
    from ...models.kubernetes.node import Node
    from ...models.kubernetes.pod import Pod
    from ...models.plan import Plan
    from ...models.snapshot import Snapshot
    from ...outcomes.moves.moving import MoveCluster
    from ...runtime.deadline import Deadline
    from ...solver.options import ProgressCallback, SolveOptions
    from ..moves.task import DrainTask

_NO_EVICTIONS: Final = EvictionLimits(evictions=0)

# The common priority of all replacements if only their number matters.
_COMMON_PRIORITY: Final = 0


@dataclass(frozen=True)
class DrainSolver:
    """Solves the rounds of a drain until its deadline."""

    options: SolveOptions
    deadline: Deadline
    progress: ProgressCallback | None = None

    def find_targets(
        self, task: DrainTask, state: State, pods: Collection[int], closed: Collection[int]
    ) -> dict[int, int]:
        """Map each running pod whose replacement is placed to that node, in the plan's order of bindings."""
        move_cluster, cluster = task.move_cluster, state.cluster
        priorities = {cluster.pods[i].priority for i in pods}
        lowest = min(priorities, default=0)
        # A nominated pod keeps its capacity against pods of the same or a lower priority.
        reserved = {i for i in move_cluster.rules.nominees if cluster.pods[i].priority >= lowest}
        # Only the placement of all replacements matters: one tier for each of their priorities.
        plan = self._solve(round_of(move_cluster, state, pods, closed, reserved), cluster, len(priorities))
        old = {cluster.pods[move_cluster.replacement_of(i)].key: i for i in pods}
        return {old[s.bind]: cluster.node_index[s.node] for s in plan.steps if s.bind in old and s.node}

    def max_placeable(
        self, task: DrainTask, state: State, pods: Collection[int], closed: Collection[int]
    ) -> int:
        """Return an upper bound on the replacements that fit at once, whichever pods are in transit."""
        # Default spread constraints would apply to the pods whose own ones are removed below.
        if self.deadline.expired or _has_hard_defaults(state.cluster):
            return len(pods)
        snapshot = round_of(task.move_cluster, state, pods, closed)
        bound = {item.key for item in snapshot.persistent_volume_claims if item.spec.volume_name}
        keys = {state.cluster.pods[task.move_cluster.replacement_of(i)].key for i in pods}
        relaxed = [_relaxed_for_counting(pod, bound) if pod.key in keys else pod for pod in snapshot.pods]
        # If several nodes roll together, the pods of the other ones may be evicted before these are placed.
        if (task.nodes_at_a_time or 1) > 1:
            relaxed = list(map(_without_anti_affinity, relaxed))
        plan = self._solve(replace(snapshot, pods=tuple(relaxed)), state.cluster, self.options.tiers)
        note_unchecked(plan)
        limits = [tier.bound for tier in plan.tiers if tier.name == scheduled(_COMMON_PRIORITY)]
        return min([len(pods), *(limit for limit in limits if limit is not None)])

    @property
    def remaining_options(self) -> SolveOptions:
        """The options with the remaining time, which must be positive even after the deadline."""
        return replace(self.options, time_limit=max(self.deadline.remaining, 1e-6))

    def _solve(self, snapshot: Snapshot, like: Cluster, tiers: int | None) -> Plan:
        """Solve a round; Ctrl-C aborts it, since a partial drain is of no use."""
        from ...solver.api import solve_round  # slow to import, and most drains do without it

        options = replace(self.remaining_options, tiers=tiers)
        plan = solve_round(snapshot, options, self.progress, like=like).plan
        if plan.stats.interrupted:
            raise KeyboardInterrupt
        return plan


def _has_hard_defaults(cluster: Cluster) -> bool:
    """Whether a profile has hard spread constraints for pods that have none of their own."""
    return any(
        constraint.is_hard
        for profile in cluster.profiles.values()
        for constraint in cast(
            "PodTopologySpreadArgs", profile.args(names.POD_TOPOLOGY_SPREAD)
        ).default_constraints
    )


def round_of(
    move_cluster: MoveCluster,
    state: State,
    pods: Iterable[int],
    closed: Collection[int],
    reserved: Collection[int] = (),
) -> Snapshot:
    """Return the round of a state's placed pods, with the departing ones swapped for replacements.

    The nominated pods in `reserved` are put on their nodes. The `closed` nodes are cordoned and lose their
    pod slots, so that they take no pod at all. The round allows no eviction.
    """
    cluster = move_cluster.cluster
    departing = frozenset(pods)
    node_names = cluster.node_names
    replacements = {move_cluster.replacement_of(i) for i in departing}
    round_pods: list[Pod] = []
    removed: set[str] = set()
    for pod in cluster.snapshot.pods:
        i = cluster.pod_index.get(pod.key)
        if i is None:
            continue
        node = int(state.node_of[i])
        if i in replacements:
            # The index has some hard spread constraints softened, because the move rules check them. The
            # solver does not know those rules, so it gets the pod with its original constraints.
            round_pods.append(move_cluster.rules.spread.original_pods.get(i, pod))
        elif i in reserved:
            round_pods.append(with_spec(pod, node_name=node_names[move_cluster.rules.nominees[i]]))
        elif i in departing or node < 0:
            # The pod is kept for now, so that `without_pods` below also releases its claims and quota.
            removed.add(pod.key)
            round_pods.append(pod)
        elif pod.spec.node_name:
            round_pods.append(pod)
        else:
            # A replacement that an earlier move has bound.
            round_pods.append(with_spec(pod, node_name=node_names[node]))
    cordoned_names = {node_names[n] for n in closed}
    snapshot = replace(
        cluster.snapshot,
        pods=tuple(round_pods),
        nodes=tuple(
            _without_pod_slots(cordoned(node)) if node.name in cordoned_names else node
            for node in cluster.snapshot.nodes
        ),
        limits=_NO_EVICTIONS,
        asked=(),
    )
    return without_pods(snapshot, removed, recreated=())


def _without_pod_slots(node: Node) -> Node:
    """Return a node that keeps its pods and takes no more, not even those that tolerate a cordon."""
    offered = {**node.status.allocatable, "pods": Fraction(0)}
    return with_status(node, allocatable=offered)


def _relaxed_for_counting(pod: Pod, bound_claims: Collection[str]) -> Pod:
    """Return a copy of a pod with fewer rules, for an upper bound on the replacements that fit.

    It lacks the rules that other pods could help to satisfy: affinity, spread and its gang. It also lacks its
    ResourceClaims and unbound volumes, which only relaxes the round. It gets `_COMMON_PRIORITY`, so that one
    tier counts all replacements.
    """
    spec, affinity = pod.spec, pod.spec.affinity
    if affinity is not None:
        affinity = affinity.model_copy(update={"pod_affinity": None})
    bound_volumes = tuple(
        volume
        for volume in spec.volumes
        if volume.ephemeral is None
        and (
            (claim := volume.persistent_volume_claim) is None
            or f"{pod.namespace}/{claim.claim_name}" in bound_claims
        )
    )
    return with_spec(
        pod,
        affinity=affinity,
        topology_spread_constraints=(),
        scheduling_group=None,
        workload_ref=None,
        resource_claims=(),
        volumes=bound_volumes,
        priority=_COMMON_PRIORITY,
    )


def _without_anti_affinity(pod: Pod) -> Pod:
    affinity = pod.spec.affinity
    if affinity is None or affinity.pod_anti_affinity is None:
        return pod
    affinity = affinity.model_copy(update={"pod_anti_affinity": None})
    return with_spec(pod, affinity=affinity)
