"""Explain a pod's placement: each node's shortfall, and whether preemption would help.

kube-scheduler reports only the first filter that rejects a node. Here every filter runs on every node, so
that near misses can be listed first.

`explain` replays the queue up to the pod's *turn* (`_turn`), and then builds one JSON row for each node
(`_nodes`). Pods (`i`, `j`) and nodes (`n`) are indices into the `Cluster`.
"""

from collections import Counter
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from difflib import get_close_matches
from typing import TYPE_CHECKING, Any, Final

import numpy as np

from ..framework.build import build_cluster
from ..framework.cycle.cycle import Cycle, apply, fill_in_details, schedule_one
from ..framework.cycle.filter_result import STATUS_OUTSIDE, FilterResult
from ..framework.cycle.pdb_tracker import PdbTracker
from ..framework.cycle.preemption import NOT_HELPFUL, Guarded, dry_run
from ..framework.cycle.runtime import Framework, framework_for
from ..framework.definitions.status import Code, Status
from ..framework.index.cluster import Cluster
from ..framework.index.shortfalls import Shortfall
from ..framework.plugins.scheduling_gates import gates_message
from ..framework.rules.budgets import budgets
from ..framework.rules.groups import Group, group_of
from ..framework.rules.supported import require_supported
from ..framework.runs.causes import causes, terminating_in_the_way
from ..framework.runs.pod_names import pending_pods_of
from ..framework.runs.quota_causes import quota_causes
from ..framework.state.state import State
from ..framework.workload.cycle import schedule_group
from ..framework.workload.outcome import MemberOutcome
from ..framework.workload.units import initial_state, scheduling_units
from ..models.errors import KubestowError
from ..models.kubernetes.queueing import UNQUEUED
from ..models.lifecycle.startup import Startup, has_not_started
from ..models.snapshot import Snapshot
from ..runtime.progress import ProgressListener, ignore_progress

if TYPE_CHECKING:
    from ..framework.cycle.candidate_cost import Candidate
    from ..models.kubernetes.pod import Pod

# The number of names suggested for an unknown pod, and their minimum similarity.
_MAX_SUGGESTIONS: Final = 3
_MIN_SIMILARITY: Final = 0.75


@dataclass(frozen=True, slots=True, eq=False)
class Rejection:
    """One filter's rejection of one node.

    Attributes
    ----------
    status : Status
    missing : tuple of Missing
    """

    status: Status
    missing: tuple[Shortfall, ...]

    def document(self) -> dict[str, Any]:
        """Return it as a JSON value."""
        return {
            "plugin": self.status.plugin,
            "code": self.status.code.text,
            "reasons": sorted(self.status.reasons),
            "missing": [item.document() for item in self.missing],
        }


@dataclass(frozen=True, slots=True, eq=False)
class _Turn:
    """A pod's cycle with the state and PDBs before it. A group member also has its group and placement."""

    state: State
    cycle: Cycle
    pdb_tracker: PdbTracker
    message: str
    group: str = ""
    placement: str = ""
    before_group: State | None = None
    group_victims: tuple[int, ...] = ()


def explain(
    snapshot: Snapshot,
    name: str,
    *,
    alone: bool = False,
    watch: ProgressListener = ignore_progress,
    diagnose: Callable[[Cluster, State, int], Mapping[str, str]] | None = None,
) -> dict[str, Any]:
    """Explain one pod.

    Parameters
    ----------
    snapshot : Snapshot
    name : str
        `namespace/name`, or the name alone if it is unique.
    alone : bool
        Whether the pod is tried before all others, in the state of the input, instead of at its turn in the
        queue, after the pods before it were placed.
    watch : ProgressListener
        Receives progress in pods indexed.
    diagnose : callable, optional
        Returns the `rootCause` of a pod that gets no node.

    Returns
    -------
    dict
        A JSON value with `pod`, `priority`, `place` in the `queue`, `result`, `node`, `message` and `nodes`.
        `nodes` lists the feasible nodes by descending score, then the others with the nearest miss first.

    Raises
    ------
    KubestowError
        If there is no such pod, or it is not waiting to be scheduled.
    """
    cluster = build_cluster(snapshot, watch)
    require_supported(cluster)
    i = find_pod(cluster, name)
    info = cluster.pods[i]
    document: dict[str, Any] = {"instance": snapshot.name, "pod": info.key, "priority": info.priority}
    if (limits := snapshot.limits.document()) is not None:
        document["limits"] = limits.model_dump(by_alias=True)
    queueing = info.pod.spec.queueing or UNQUEUED
    if queueing.status:
        document["queueStatus"] = queueing.status
    queue = [k for k in cluster.pending if (group := group_of(cluster, k)) is None or group.enqueued]
    if i not in queue:
        if diagnose:
            document["rootCause"] = diagnose(cluster, State.initial(cluster), i)
        return {
            **document,
            "place": None,
            "queue": len(queue),
            **_untried(cluster, i),
            "causes": [],
            "nodes": [],
        }
    document["place"] = None if alone else queue.index(i) + 1
    document["queue"] = len(queue)
    turn = _turn(cluster, i, alone=alone)
    rows = _nodes(cluster, turn)
    if diagnose and turn.cycle.node < 0:
        document["rootCause"] = diagnose(cluster, turn.before_group or turn.state, i)
    other_causes: list[dict[str, Any]] = []
    if turn.cycle.outcome != "bound":
        exceeded = quota_causes(cluster, turn.state, i)
        other_causes = [{"kind": "quota", **item.document()} for item in exceeded]
        other_causes += causes(rows)
    return {**document, **_outcome(cluster, turn), "causes": other_causes, "nodes": rows}


def find_pod(cluster: Cluster, name: str) -> int:
    """Return the pod that a user means.

    Raises
    ------
    KubestowError
        If the name matches no pod or several, or the pod is not to be placed.
    """
    matches = [pod for pod in cluster.snapshot.pods if name in (pod.key, pod.name)]
    instance = cluster.snapshot.name
    matches = matches or pending_pods_of(cluster.snapshot, name)
    if not matches:
        waiting = [cluster.pods[i] for i in (*cluster.pending, *cluster.gated, *cluster.untried)]
        choices = {info.key if "/" in name else info.pod.name for info in waiting}
        similar = sorted(get_close_matches(name, sorted(choices), n=_MAX_SUGGESTIONS, cutoff=_MIN_SIMILARITY))
        hint = ""
        if len(similar) == 1:
            hint = f"; did you mean {similar[0]}?"
        elif similar:
            hint = f"; did you mean {', '.join(similar[:-1])} or {similar[-1]}?"
        raise KubestowError(f"{instance}: there is no pod '{name}'{hint}")
    if len(matches) > 1:
        candidates = ", ".join(pod.key for pod in matches)
        raise KubestowError(f"{instance}: '{name}' matches {len(matches)} pods: {candidates}")
    return _pending_pod_index(cluster, matches[0])


def _pending_pod_index(cluster: Cluster, pod: Pod) -> int:
    """Return the number of a pod that is still to be placed."""
    i = cluster.pod_index.get(pod.key, -1)
    problem = ""
    if has_not_started(pod):
        obstacle = Startup(cluster.snapshot).obstacle(pod)
        raise KubestowError(
            f"{cluster.snapshot.name}: Pod {pod.key} is already on node {pod.spec.node_name}, but has not "
            f"started: {obstacle}; `kubectl describe pod` shows its events"
        )
    if pod.is_terminal:
        problem = f"has finished ({pod.status.phase})"
    elif pod.spec.node_name:
        note = "" if pod.spec.node_name in cluster.node_index else ", which is not in the input"
        problem = f"is already on node {pod.spec.node_name}{note}"
    elif cluster.pods[i].terminating:
        problem = "is being deleted"
    if problem:
        raise KubestowError(
            f"{cluster.snapshot.name}: Pod {pod.key} {problem}; only pending pods can be explained"
        )
    return i


def _untried(cluster: Cluster, i: int) -> dict[str, Any]:
    """Return the result fields of a pod that is not in the active queue."""
    info = cluster.pods[i]
    if i in cluster.gated:
        gates = [gate.name for gate in info.pod.spec.scheduling_gates]
        return {"result": "gated", "node": None, "message": gates_message(info.pod), "gates": gates}
    group = group_of(cluster, i)
    if group is not None and not group.enqueued:
        return {"result": "untried", "node": None, "message": group.waiting_reason}
    message = f"no scheduler profile matches the pod's schedulerName {info.scheduler!r}"
    return {"result": "untried", "node": None, "message": message}


# -- the pod's turn --


def _turn(cluster: Cluster, i: int, *, alone: bool) -> _Turn:
    """Schedule the pods ahead of pod i in the queue, then try pod i."""
    state, pdb_tracker = initial_state(cluster), PdbTracker(cluster)
    if not alone:
        for unit in scheduling_units(cluster, cluster.pending):
            if isinstance(unit, Group):
                before = state.copy() if i in unit.pending else None
                group = schedule_group(cluster, state, unit, pdb_tracker)
                if group is None:
                    continue
                if i in unit.pending:
                    for member in group.members(state, pdb_tracker):
                        if member.cycle.pod == i:
                            victims = tuple(j for j, _ in group.evictions())
                            return replace(
                                _turn_of_member(state, member, pdb_tracker),
                                before_group=before,
                                group_victims=victims,
                            )
                group.apply_to(state, pdb_tracker)
            elif unit == i:
                break
            else:
                earlier_cycle = schedule_one(framework_for(cluster, unit), state, unit, pdb_tracker)
                apply(state, earlier_cycle, pdb_tracker)
    framework = framework_for(cluster, i)
    cycle = schedule_one(framework, state, i, pdb_tracker)
    fill_in_details(framework, state, cycle)
    return _Turn(state, cycle, pdb_tracker, cycle.message(cluster.n_nodes))


def _turn_of_member(state: State, member: MemberOutcome, pdb_tracker: PdbTracker) -> _Turn:
    """Return a group member's turn, in the state that includes the members placed before it."""
    cycle = member.cycle
    if cycle.result is not None:
        state = cycle.result.state
    return _Turn(state, cycle, pdb_tracker, member.message, member.group, member.placement)


def _outcome(cluster: Cluster, turn: _Turn) -> dict[str, Any]:
    cycle = turn.cycle
    victims = [cluster.pods[j].key for j in turn.group_victims or cycle.victims]
    return {
        "result": cycle.outcome,
        "node": cluster.node_names[cycle.node] if cycle.node >= 0 else None,
        "message": turn.message,
        **({"podGroup": turn.group} if turn.group else {}),
        **({"placement": turn.placement} if turn.placement else {}),
        **({"victims": victims} if victims else {}),
    }


# -- the nodes --


def _nodes(cluster: Cluster, turn: _Turn) -> list[dict[str, Any]]:
    """Return a row for each node: feasible ones by their totals, then the nearest misses."""
    cycle, state = turn.cycle, turn.state
    if not cluster.n_nodes:
        return []
    framework = framework_for(cluster, cycle.pod)
    result = cycle.result or framework.filter_all(state, cycle.pod, nominated=True)
    if result.error(cycle.considered_nodes):
        return []
    # The nominated pods of equal or higher priority, for which the pod must leave capacity.
    nominations = state.nominations.competitors_by_node(cycle.pod)
    # Each row comes with its sort key, which starts with 0 for a feasible node and 1 for a rejected one.
    rows: list[tuple[tuple[float, ...], dict[str, Any]]] = []
    for n, rejections in _rejections(framework, state, cycle, result, nominations):
        document: dict[str, Any] = {"node": cluster.node_names[n], "fits": not rejections}
        rank = float(cluster.name_ranks[n])
        if rejections:
            document |= rejections[0].document()
            document["also"] = [rejection.document() for rejection in rejections[1:]]
            document["nominated"] = [cluster.pods[j].key for j in nominations.get(n, ())]
            document["preemption"] = _preemption(cluster, turn, result, n)
            terminating = terminating_in_the_way(
                cluster, state, result, n, state.nominations.competitors_on(cycle.pod, n)
            )
            document["terminating"] = [cluster.pods[j].key for j in terminating]
            rows.append(((1.0, *_near_miss_key(rejections), rank), document))
        else:
            document |= _scores(cycle, n)
            document["chosen"] = n == cycle.node
            rows.append(((0.0, -float(document["total"] or 0), rank), document))
    return [document for _, document in sorted(rows, key=lambda row: row[0])]


def _near_miss_key(rejections: Sequence[Rejection]) -> tuple[float, float, float]:
    """Return a sort key for near misses: failed filters, whether any is unresolvable, the largest gap."""
    is_unresolvable = any(rejection.status.code is Code.UNRESOLVABLE for rejection in rejections)
    gaps = [item.gap for rejection in rejections for item in rejection.missing]
    return float(len(rejections)), float(is_unresolvable), max(gaps, default=1.0)


def _scores(cycle: Cycle, n: int) -> dict[str, Any]:
    """Return the scores of a feasible node; nulls if it was the only one."""
    place = np.flatnonzero(cycle.feasible == n)
    if not cycle.scores or not place.size:
        return {"scores": None, "total": None}
    scores = {plugin: int(values[place[0]]) for plugin, values in cycle.scores.items()}
    return {"scores": scores, "total": sum(scores.values())}


def _rejections(
    framework: Framework,
    state: State,
    cycle: Cycle,
    result: FilterResult,
    nominations: Mapping[int, Sequence[int]],
) -> Iterator[tuple[int, list[Rejection]]]:
    """Run every filter on every node. The first rejection of each node is the one upstream reports.

    An expensive filter (`FilterPlugin.skips_rejected_nodes`) reports only on nodes that pass the others.
    """
    i = cycle.pod
    rejection = result.pre_filter
    placement_nodes = cycle.considered_nodes  # those of a pod group's placement; None for all
    excluded_nodes = result.cycle_state.excluded_nodes  # the pod's node affinity names other nodes
    for n in range(framework.cluster.n_nodes):
        if placement_nodes is not None and not placement_nodes[n]:
            continue
        if rejection is not None:
            yield n, [Rejection(rejection, ())]
        elif excluded_nodes is not None and excluded_nodes[n]:
            yield n, [Rejection(STATUS_OUTSIDE, ())]
        else:
            rejections = _filter_node(result, state, i, n, nominations.get(n, ()))
            if not rejections and n in nominations:
                # The pod must also pass without the nominated pods.
                rejections = _filter_node(result, state, i, n, ())
            yield n, rejections


def _filter_node(
    result: FilterResult, state: State, i: int, n: int, nominees: Sequence[int]
) -> list[Rejection]:
    """Run all filters on node n, with the given nominated pods added to it."""
    rejections: list[Rejection] = []
    for plugin, data in result.cycle_state.active_filters:
        if plugin.skips_rejected_nodes and rejections:
            continue
        fork = plugin.fork(data, state, i, n)
        for j in nominees:
            plugin.add(fork, j)
        verdict = plugin.check(fork)
        if verdict:
            rejections.append(
                Rejection(plugin.status(fork, verdict), plugin.shortfalls(fork, verdict, state, i))
            )
    return rejections


def _preemption(cluster: Cluster, turn: _Turn, result: FilterResult, n: int) -> dict[str, Any] | None:
    """Describe the effect of evictions on a node; None if the pod may not or need not evict."""
    cycle, preemption = turn.cycle, turn.cycle.preemption
    if preemption is None or preemption.ineligible or cycle.result is None:
        return None
    candidate: Candidate | Status = NOT_HELPFUL
    if result.codes[n] == Code.UNSCHEDULABLE:
        framework = framework_for(cluster, cycle.pod)
        candidate = dry_run(framework, turn.state, cycle.pod, n, result, turn.pdb_tracker)
    if isinstance(candidate, Status):
        guard = {"guard": candidate.guard} if isinstance(candidate, Guarded) else {}
        return {"helps": False, "reasons": list(candidate.reasons), **guard}
    tracker = turn.pdb_tracker
    charges = Counter(b for j in candidate.victims for b in tracker.budgets_to_charge(j))
    violated = sorted(budgets(cluster)[b].key for b, used in charges.items() if used > tracker.allowed[b])
    return {
        "helps": True,
        "victims": [
            {"pod": cluster.pods[j].key, "priority": cluster.pods[j].priority} for j in candidate.victims
        ],
        "violations": candidate.violations,
        **({"violates": violated} if violated and candidate.violations else {}),
        "chosen": preemption.best is not None and preemption.best.node == n,
    }
