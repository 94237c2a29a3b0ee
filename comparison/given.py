"""Turn an external scheduler's placements into a replayed plan, or report the rule that they break.

`compare` shows the result as a third plan, the *given* one. Placements name only each pod's final node, so an
order of steps, and perhaps the victims, must be found here.
"""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

from ..encoders.build import build_problem
from ..framework.build import build_cluster
from ..framework.rules.composites import gang_of
from ..framework.rules.groups import group_of
from ..framework.rules.supported import require_supported
from ..framework.state.moves import Bind, Deallocate, Leave, Move, pods_leaving
from ..framework.state.state import State
from ..models.errors import InputError
from ..models.notes import Note
from ..models.other_systems import without_reservations
from ..models.plan import Plan, Stats
from ..outcomes.apply import new_allocations
from ..outcomes.device_allocations import read_allocations
from ..outcomes.document import build_plan
from ..outcomes.measures.group_rules import broken_groups, group_violation_messages
from ..outcomes.nominations import derive_nominations
from ..outcomes.objective import evaluate_outcome
from ..outcomes.outcome import SolvedRound
from ..outcomes.preemptors import preemptor_by_victim
from ..outcomes.replay import ReplayFailure, broken_rule_of, inadmissible, moves_of, replay, replay_moves
from ..runtime.deadline import Deadline
from ..solver.decoder.assignment import Assignment
from ..solver.decoder.sequencer import Sequencer
from .given_order import GivenOrder

if TYPE_CHECKING:
    from collections.abc import Collection, Mapping

    from ..framework.dra.allocation import Allocation
    from ..framework.index.cluster import Cluster
    from ..models.inputs.placements import Placements
    from ..models.snapshot import Snapshot
    from ..solver.options import SolveOptions


def score_given(
    snapshot: Snapshot, given: Placements | Plan, options: SolveOptions, source: str = "the given plan"
) -> SolvedRound:
    """Order, replay and evaluate the given placements. A `Plan` keeps its order, and is called `source`.

    Raises
    ------
    ReplayFailure
        If no order is found in which every binding passes every filter.
    """
    released = given.released_jobs
    cluster = build_cluster(without_reservations(options.applied_to(snapshot), released))
    require_supported(cluster)
    devices = read_allocations(cluster, given.allocations)
    notes: list[str] = []
    if isinstance(given, Plan):
        moves = moves_of(cluster, given)
    else:
        source, notes = given.source, list(given.notes)
        moves = _steps(cluster, given, devices, Deadline.after(options.time_limit), notes)
    run = replay_moves(cluster, moves, devices)
    initial, evicted = State.initial(cluster), pods_leaving(moves)
    if run.error:
        raise ReplayFailure("; ".join([f"{source}: no valid order found: {run.error}", *notes]))
    outcome = derive_nominations(cluster, initial, moves, new_allocations(initial, run.end))
    outcome = replace(outcome, placed={i: n for i, n in outcome.placed.items() if i not in evicted})
    is_observed = not isinstance(given, Plan) and given.observed
    enforced = _in_enforced_groups(cluster, outcome.placed) if is_observed else outcome.placed
    if violation := _group_violation(cluster, enforced, evicted):
        raise ReplayFailure(f"{source}: {violation}")
    value = evaluate_outcome(cluster, outcome, options.prefer, end=run.end)
    broken_rule = broken_rule_of(cluster, moves, value)
    if released:
        broken_rule = f"Kueue has evicted Workload {released[0]}, whose quota no plan can free"
    if broken_rule:
        notes.append(f"{source}: not admissible, so the bounds do not apply to it: {broken_rule}")
    outcome = replace(outcome, admissible=not broken_rule)
    plan = build_plan(
        cluster, outcome, value, None, "given", Stats(verified=True, admissible=not broken_rule)
    )
    plan = plan.model_copy(update={"notes": (*plan.notes, *notes), "released_jobs": released})
    return SolvedRound(plan, outcome, cluster, replay(cluster, plan, options.prefer))


def only_exceeds_default_limits(solved: SolvedRound) -> bool:
    """Whether a given plan is inadmissible, but would not be under `--disruption any`."""
    cluster, outcome = solved.cluster, solved.outcome
    if outcome.admissible or solved.plan.released_jobs or any(inadmissible(cluster, outcome.moves)):
        return False
    return bool(evaluate_outcome(cluster, outcome, end=solved.end).excess)


def _in_enforced_groups(cluster: Cluster, placed: Mapping[int, int]) -> dict[int, int]:
    """Omit the pods of Kueue's and operators' jobs that start in part, which no scheduler prevents."""
    loose = {
        item.key for item in cluster.snapshot.pod_groups if item.spec.translated_from in ("Kueue", "Job")
    }
    incomplete = {
        gang_of(cluster, i)
        for i in cluster.pending
        if i not in placed and (group := group_of(cluster, i)) and group.key in loose
    } - {None}
    return {i: n for i, n in placed.items() if gang_of(cluster, i) not in incomplete}


def _group_violation(cluster: Cluster, placed: Mapping[int, int], evicted: Collection[int]) -> str:
    """Return a message if the placements break a rule of a pod group, or else an empty string.

    They must do so both with and without the evictions.
    """
    # A rule that only the evictions break is tolerated, because kube-scheduler itself evicts gang members.
    violation_without_evictions = next(group_violation_messages(cluster, placed, victims=()), "")
    # The evictions may also repair a group, for example by removing a member from another topology domain.
    is_broken_with_evictions = bool(broken_groups(cluster, placed, evicted))
    return violation_without_evictions if is_broken_with_evictions else ""


def _steps(
    cluster: Cluster,
    given: Placements,
    devices: Mapping[str, Allocation],
    deadline: Deadline,
    notes: list[str],
) -> list[Move]:
    """Return moves that produce the given placements, and append any remarks to `notes`.

    If no valid order is found, the pods that could not be bound come last, so that the replay names one.
    """
    placed, victims = _decisions(cluster, given, notes)

    def try_order(victims: frozenset[int]) -> tuple[GivenOrder, list[Move] | None]:
        """Try `GivenOrder`, and search if that leaves a pod unbound.

        Return the `GivenOrder`, and the moves of a valid order, or None if neither finds one.
        """
        order = GivenOrder(cluster, placed, victims, devices)
        if not order.unbound_placements:
            return order, order.moves
        return order, _search_order(cluster, order, Assignment(placed, victims, devices), deadline) or None

    order, moves = try_order(victims)
    # If that fails, add the victims that the placements need, and try once more.
    if moves is None and (needed := order.evict_for_unbound(may_evict_running=given.evicted is None)):
        if count := sum(not cluster.pods[v].terminating for v in needed):
            text = f"{given.source} names no victims; evictions inferred by kube-scheduler's rule"
            notes.append(Note(f"{text}: {count}", uncounted=text))
        order, moves = try_order(victims | needed)
    if moves is not None:
        return moves
    return [*order.moves, *(Bind(*pair) for pair in order.unbound_placements.items())]


def _decisions(
    cluster: Cluster, given: Placements, notes: list[str]
) -> tuple[dict[int, int], frozenset[int]]:
    """Return the node of each placed pod, and the victims, as indices. Append any remarks to `notes`.

    Placements that were observed in a later snapshot may include pods outside this round, which are ignored.
    In other placements, such a pod is an error.
    """
    is_from_later_snapshot = given.observed
    pending = {cluster.pods[i].key: i for i in cluster.pending}
    if outside := [key for key in given.nodes if key not in pending]:
        reason = "is not in the round; check its scheduling gates, and that its schedulerName has a profile"
        if not is_from_later_snapshot:
            raise InputError(given.source, f"pod {outside[0]}", "", reason)
        notes.append(f"{given.source}: placements ignored: {len(outside)}; {outside[0]} {reason}")
    placed = {pending[key]: cluster.node_index[node] for key, node in given.nodes.items() if key in pending}
    victims = [
        i
        for i in cluster.bound
        if cluster.pods[i].key in (given.evicted or ()) and not cluster.pods[i].terminating
    ]
    if is_from_later_snapshot:  # pods may also have ended by themselves since
        preemptor_of = preemptor_by_victim(
            cluster, [*map(Leave, victims), *(Bind(*pair) for pair in placed.items())]
        )
        victims = [v for v in victims if preemptor_of[v] is not None or cluster.pods[v].key in given.requeued]
        if count := len(preemptor_of) - len(victims):
            text = f"{given.source}: pods that are gone without a preemptor count as running"
            notes.append(Note(f"{text}: {count}", uncounted=text))
    return placed, frozenset(victims)


def _search_order(
    cluster: Cluster, order: GivenOrder, assignment: Assignment, deadline: Deadline
) -> list[Move]:
    """Search other orders; empty if none is found."""
    problem = build_problem(cluster)
    evictable = {pod for victims in problem.victims for pod in victims.pods}
    if not assignment.victims <= evictable:  # the search can order only the solver's possible victims
        return []
    released = tuple(move.claim for move in order.moves if isinstance(move, Deallocate))
    return list(Sequencer(problem).order(replace(assignment, deallocated=released), deadline).moves or ())
