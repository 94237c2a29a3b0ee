"""Record one pass of kube-scheduler's algorithm as JSON: each pending pod is tried once, in queue order.

A victim stays on its node for the rest of the pass, as a terminating pod does; a nominated pod holds its node
against later pods of the same or lower priority.

The document has an entry for each pod's scheduling cycle, and one for each pod group. A group's *placement*
is the set of nodes in which its members were tried.
"""

from collections.abc import Sequence
from typing import TYPE_CHECKING, Any

from ...models.snapshot import Snapshot
from ...runtime.progress import ProgressListener, ignore_progress
from ..build import build_cluster
from ..cycle.cycle import Cycle, apply, fill_in_details, schedule_one
from ..cycle.pdb_tracker import PdbTracker
from ..cycle.runtime import framework_for
from ..definitions.arrays import Bools
from ..definitions.status import Status
from ..index.cluster import Cluster
from ..index.queue_order import queue_key
from ..rules.groups import Group, groups
from ..rules.supported import require_supported
from ..state.state import State
from ..workload.cycle import schedule_group
from ..workload.units import initial_state, scheduling_units

if TYPE_CHECKING:
    from ..cycle.filter_result import FilterResult
    from ..workload.outcome import GroupCycle


def trace(snapshot: Snapshot, watch: ProgressListener = ignore_progress) -> dict[str, Any]:
    """Return the trace document for one pass over a snapshot; `watch` receives progress in cycles.

    Raises
    ------
    KubestowError
        If a pending pod needs an unsupported feature.
    """
    cluster = build_cluster(snapshot, watch)
    require_supported(cluster)
    return trace_cluster(cluster, watch)


def trace_cluster(cluster: Cluster, watch: ProgressListener = ignore_progress) -> dict[str, Any]:
    """Return the trace document for one pass over a cluster."""
    state, pdb_tracker = initial_state(cluster), PdbTracker(cluster)
    cycles: list[dict[str, Any]] = []
    group_entries: list[dict[str, Any]] = []
    for unit in scheduling_units(cluster, cluster.pending):
        watch("tracing: cycles", len(cycles), len(cluster.pending))
        if isinstance(unit, Group):
            group = schedule_group(cluster, state, unit, pdb_tracker)
            if group is not None:
                entry = group.document(state, pdb_tracker)
                if entry is not None:
                    group_entries.append(entry)
                cycles += _describe_and_apply_group(cluster, state, group, pdb_tracker)
            continue
        cycle = schedule_one(framework_for(cluster, unit), state, unit, pdb_tracker)
        document = _describe_cycle(cluster, state, cycle)
        _add_cleared_nominations(cluster, document, apply(state, cycle, pdb_tracker))
        cycles.append(document)
    if not (groups(cluster) or cluster.snapshot.pod_groups):
        return {"version": 1, "cycles": cycles}
    gated = [cluster.pods[i].key for i in _kept_out(cluster)]
    return {"version": 1, "cycles": cycles, "groups": group_entries, "gated": gated}


def _kept_out(cluster: Cluster) -> list[int]:
    """Return the pods that PreEnqueue keeps out of the queue, in the order that they would have there."""
    waiting = {i for group in groups(cluster) if not group.enqueued for i in group.pending}
    gated = {i for i in cluster.gated if cluster.pods[i].scheduler in cluster.profiles}
    return sorted(waiting | gated, key=lambda i: (*queue_key(cluster.pods[i]), i))


def _add_cleared_nominations(cluster: Cluster, document: dict[str, Any], cleared: Sequence[int]) -> None:
    if cleared:
        document["clearedNominations"] = [cluster.pods[j].key for j in cleared]


def _describe_and_apply_group(
    cluster: Cluster, state: State, cycle: GroupCycle, pdb_tracker: PdbTracker
) -> list[dict[str, Any]]:
    """Describe and apply the cycles of a group's members, each with its group and placement."""
    documents: dict[int, dict[str, Any]] = {}
    for member in cycle.members(state, pdb_tracker):
        member_cycle = member.cycle
        document = {**_describe_cycle(cluster, state, member_cycle), "podGroup": member.group}
        if member_cycle.outcome != "bound":
            document["message"] = member.message
        if member.placement:
            document["placement"] = member.placement
        documents[member_cycle.pod] = document
    for i, cleared in cycle.apply_to(state, pdb_tracker).items():
        _add_cleared_nominations(cluster, documents[i], cleared)
    return list(documents.values())


def _describe_cycle(cluster: Cluster, state: State, cycle: Cycle) -> dict[str, Any]:
    """Describe one cycle; the state must be unchanged."""
    fill_in_details(framework_for(cluster, cycle.pod), state, cycle)
    names = cluster.node_names
    result = cycle.result
    document: dict[str, Any] = {"pod": cluster.pods[cycle.pod].key}
    if result is not None and result.pre_filter is not None:
        document["preFilter"] = _status(result.pre_filter)
    document["filter"] = {} if result is None else _rejections(cluster, result, cycle.considered_nodes)
    feasible = cycle.feasible.tolist()
    document["feasible"] = [names[n] for n in feasible]
    if cycle.scores:
        columns = {plugin: scores.tolist() for plugin, scores in cycle.scores.items()}
        document["scores"] = {
            names[n]: {plugin: scores[k] for plugin, scores in columns.items()}
            for k, n in enumerate(feasible)
        }
        document["totals"] = {
            names[n]: total for n, total in zip(feasible, cycle.totals.tolist(), strict=True)
        }
    document["result"] = cycle.outcome
    document["node"] = names[cycle.node] if cycle.node >= 0 else None
    document["victims"] = [cluster.pods[j].key for j in cycle.victims]
    document["pdbViolations"] = cycle.violations
    if cycle.allocations:
        document["allocations"] = [
            {"claim": key, "devices": allocation.document()} for key, allocation in cycle.allocations.items()
        ]
    if cycle.deallocated:
        document["deallocated"] = [cycle.deallocated]
    if cycle.outcome != "bound":
        document["message"] = cycle.message(cluster.n_nodes)
    if cycle.error and cluster.n_nodes:
        document["error"] = True
    return document


def _rejections(cluster: Cluster, result: FilterResult, within: Bools | None) -> dict[str, Any]:
    return {cluster.node_names[n]: _status(result.status(n)) for n in result.rejected(within)}


def _status(status: Status) -> dict[str, Any]:
    return {"plugin": status.plugin, "code": status.code.text, "reasons": sorted(status.reasons)}
