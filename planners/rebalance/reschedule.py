"""Schedule the running pods again from scratch, and compare their actual placement with the best one.

This is `compare --reschedule`. It runs two searches. The first makes the selected pods pending and solves
that round without evictions, which shows whether more pods could run. The second packs the same pods onto as
few nodes as possible, which shows how many nodes would suffice.
"""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

from ...comparison.compare import compare
from ...comparison.given_order import GivenOrder
from ...framework.build import build_cluster
from ...framework.rules.movable import DELETED_WITH_NODE, movable
from ...instances.inputs.placements import observed_placements
from ...models.eviction_limits import EvictionLimits
from ...models.inputs.placements import Placements
from ...models.kubernetes.annotations import SAFE_TO_EVICT
from ...models.lifecycle.owners import with_metadata
from ...models.lifecycle.pod_removal import without_pods
from ...models.moves import MoveOptions
from ...models.plan import Comparison, Hindsight
from ...outcomes.device_allocations import read_allocations
from ...outcomes.measures.group_rules import broken_groups
from ...runtime.deadline import Deadline
from ...runtime.progress import ProgressListener, ignore_progress
from .api import rebalance
from .round import MoveRequest

if TYPE_CHECKING:
    from collections.abc import Callable, Collection, Mapping

    from ...framework.index.cluster import Cluster
    from ...models.kubernetes.pod import Pod
    from ...models.snapshot import Snapshot
    from ...solver.options import ProgressCallback, SolveOptions


def compare_rescheduled(
    snapshot: Snapshot,
    selects: Callable[[Pod], bool],
    moves: MoveOptions,
    options: SolveOptions,
    progress: ProgressCallback | None = None,
    *,
    watch: ProgressListener = ignore_progress,
    waited: float = 0.0,
) -> Comparison:
    """Compare the current placement of the selected movable pods with the best one.

    Other running pods stay on their nodes, and none is evicted.
    """
    deadline, cluster = Deadline.after(options.time_limit), build_cluster(snapshot, watch)
    movability, pods = movable(cluster, moves), cluster.pods
    selected = {pods[i].key for i in movability.pods if selects(pods[i].pod)}
    pending_snapshot, current = _with_pods_pending(snapshot, selected)
    # The first search gets 60 % of the time, and scores the current placement as the given one.
    first_options = replace(
        options, limits=EvictionLimits(evictions=0), time_limit=max(0.6 * deadline.remaining, 0.01)
    )
    comparison = compare(pending_snapshot, first_options, progress, watch=watch, waited=waited, given=current)
    best = comparison.optimal.placed()
    # DaemonSet pods and others that are deleted with their node do not keep that node in use.
    initial_nodes = {
        pods[i].key: cluster.node_names[pods[i].initial_node]
        for i in cluster.bound
        if movability.unmovable_reasons.get(i) not in DELETED_WITH_NODE
    }
    # Collect the placements in which all running pods still run: the current one, the best plan if it
    # schedules them all, and the result of packing. The one with the fewest nodes is reported.
    placements = [initial_nodes]
    if current.nodes.keys() <= best.keys():
        placements.append(initial_nodes | {key: best[key] for key in current.nodes})
    if current.nodes and not comparison.optimal.stats.interrupted:
        remaining_options = replace(options, time_limit=max(deadline.remaining, 0.01))
        packed = rebalance(
            _free_to_move(snapshot, current.nodes),
            MoveRequest(goal="free-nodes", options=_PERMISSIVE_MOVES),
            remaining_options,
            progress,
            watch=watch,
        )
        placements.append(initial_nodes | {move.pod: move.target for move in packed.optimal.moves})
    result = Hindsight(
        rescheduled=tuple(current.nodes),
        admitted=tuple(sorted(best.keys() - current.nodes.keys())),
        displaced=tuple(sorted(current.nodes.keys() - best.keys())),
        nodes_used=len(set(initial_nodes.values())),
        nodes_sufficient=min(len(set(placement.values())) for placement in placements),
    )
    notes = [] if selected else ["no movable running pod is selected, so none is rescheduled"]
    if unmoved := sorted(selected - current.nodes.keys()):
        notes.append(
            f"pods kept in place because their node would reject them: {len(unmoved)}, such as {unmoved[0]}"
        )
    return comparison.model_copy(update={"hindsight": result, "notes": (*comparison.notes, *notes)})


_PERMISSIVE_MOVES = MoveOptions(delete_emptydir_data=True, ignore_host_path=True)


def _with_pods_pending(snapshot: Snapshot, selected: Collection[str]) -> tuple[Snapshot, Placements]:
    """Make the selected pods pending; return that snapshot and the pods' current placements.

    A pod stays running if it could not be bound to its own node again, for example because that is cordoned.
    """
    rescheduled, retried = set(selected), False
    while rescheduled:
        pending_snapshot = without_pods(snapshot, removed=(), recreated=rescheduled)
        current, cluster = observed_placements(pending_snapshot, snapshot), build_cluster(pending_snapshot)
        placed = {cluster.pod_index[key]: cluster.node_index[node] for key, node in current.nodes.items()}
        stuck = _cannot_return(cluster, placed, current)
        if not stuck:
            return pending_snapshot, replace(current, source="today's placement", evicted=frozenset())
        # Keeping one replica in place can block the next, so from the second attempt on keep whole workloads.
        if retried:
            stuck = _with_replicas(cluster, stuck, among=placed.keys())
        rescheduled -= {cluster.pods[i].key for i in placed if i in stuck}
        retried = True
    return snapshot, Placements("today's placement", {})


def _with_replicas(cluster: Cluster, pods: set[int], among: Collection[int]) -> set[int]:
    """Return the pods, and those of `among` that have the same namespace and labels as one of them."""

    def workload(i: int) -> tuple[str, frozenset[tuple[str, str]]]:
        return cluster.pods[i].namespace, frozenset(cluster.pods[i].labels.items())

    workloads = set(map(workload, pods))
    return pods | {i for i in among if workload(i) in workloads}


def _cannot_return(cluster: Cluster, placed: Mapping[int, int], current: Placements) -> set[int]:
    """Return some pods that cannot be bound to their own nodes again; empty if all can.

    The pods must be in the round, pass the filters, and follow the rules of their groups. Only the first of
    these tests that any pod fails is reported. `placed` has the pods and nodes of `current`, by index.
    """
    if outside_the_round := placed.keys() - set(cluster.pending):
        return outside_the_round
    devices = read_allocations(cluster, current.allocations)
    if rejected_by_node := GivenOrder(cluster, placed, victims=(), devices=devices).unbound_placements:
        return set(rejected_by_node)
    groups_breaking_a_rule = broken_groups(cluster, placed, victims=())
    return {i for group in groups_breaking_a_rule for i in group.pending if i in placed}


def _free_to_move(snapshot: Snapshot, keys: Collection[str]) -> Snapshot:
    """Return a snapshot of only the running pods, without PDBs, in which only `keys` are movable.

    The annotations of those pods are dropped, because one might forbid a move. All other pods are marked as
    not safe to evict. `weight_by` is cleared, because no pod is pending.
    """

    def marked(pod: Pod) -> Pod:
        annotations = {} if pod.key in keys else {**pod.metadata.annotations, SAFE_TO_EVICT: "false"}
        return with_metadata(pod, annotations=annotations)

    pods = tuple(marked(pod) for pod in snapshot.pods if pod.spec.node_name)
    return replace(snapshot, pods=pods, pod_disruption_budgets=(), weight_by="")
