"""Replay every plan step by step through the framework's filters before it is printed.

The replay is independent of the encoders and the solver. A plan passes if each binding passes every filter at
its step, evictions follow the rules, the lists match the steps, and every tier has its recomputed value.
A plan's bindings must also be valid alone (`role_errors`).
Source: docs/model.md.
"""

from __future__ import annotations

from operator import itemgetter
from typing import TYPE_CHECKING, ClassVar, Final, NamedTuple

from ..framework.cycle.runtime import framework_for
from ..framework.dra.index import claim_keys
from ..framework.rules.composites import Composite
from ..framework.rules.eviction_limits import broken_limits
from ..framework.rules.reclaiming import excess_victims
from ..framework.state.moves import Bind, Deallocate, Leave, Mark, Move, bound_nodes, pods_leaving
from ..framework.state.state import State
from ..models.errors import KubestowError
from ..runtime.memory import collection_paused
from ..runtime.progress import ProgressListener, ignore_progress
from .apply import apply_move, device_rejection, new_allocations, unallocated_claims, with_devices
from .default_limits import exceeded_default_limit, limits_of
from .device_allocations import allocation_documents, chosen_devices, device_errors
from .document import fallbacks_of
from .measures.group_rules import group_violation_messages, placements_of
from .measures.replicas import exposure_of
from .objective import ObjectiveVector, evaluate_outcome
from .objects import objects_of
from .outcome import Outcome
from .preemptors import preemptor_by_victim
from .role_errors import role_errors

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping, Sequence

    from ..framework.dra.allocation import Allocation
    from ..framework.index.cluster import Cluster
    from ..models.plan import Plan


_STEPS_PER_REPORT: Final = 64
_STEP_FIELDS: Final = itemgetter("bind", "node", "mark", "leave", "deallocate")


class ReplayFailure(KubestowError):
    """An invalid plan, reported with the failing step and exit code 1."""

    exit_code: ClassVar[int] = 1


@collection_paused()
def replay(
    cluster: Cluster, plan: Plan, prefer: str = "none", listener: ProgressListener = ignore_progress
) -> State:
    """Check a plan against the framework; return the state in which its steps end.

    `listener` receives the number of steps replayed.

    Raises
    ------
    ReplayFailure
        For the first step, list or tier that is wrong.
    """
    moves = moves_of(cluster, plan)
    chosen = chosen_devices(cluster, plan)
    run = replay_moves(cluster, moves, chosen, listener)
    if run.error:
        raise ReplayFailure(f"the plan fails its replay: {run.error}")
    if plan.stats.admissible:
        for error in inadmissible(cluster, moves):
            raise ReplayFailure(f"the plan is not admissible: {error}")
    outcome = outcome_of(plan, moves, chosen)
    violations = sum(bool(e.violates) for e in plan.evictions)
    for error in broken_limits(cluster, outcome.victims, violations):
        raise ReplayFailure(f"the plan breaks a limit: {error}")
    # Another scheduler's run may exceed the default limits, and is then reported as inadmissible.
    is_held_to_limits = plan.stats.admissible or plan.scheduler == "optimal"
    if is_held_to_limits and (error := exceeded_default_limit(cluster, outcome.victims)):
        raise ReplayFailure(f"the plan breaks a default limit: {error}")
    for error in (
        *_list_errors(cluster, plan, outcome, run.end),
        *_tier_errors(cluster, plan, outcome, run.end, prefer),
    ):
        raise ReplayFailure(f"the plan contradicts itself: {error}")
    return run.end


def moves_of(cluster: Cluster, plan: Plan) -> list[Move]:
    """Read a plan's steps back into indices.

    Raises
    ------
    ReplayFailure
        For a step that names a pod or node the cluster does not have.
    """
    moves: list[Move] = []
    for number, step in enumerate(plan.steps):
        bind, node_name, mark, leave, claim = fields = _STEP_FIELDS(vars(step))
        expected_fields = 1 if bind is None else 2  # a binding also names its node
        if len(fields) - fields.count(None) != expected_fields:
            raise ReplayFailure(f"the plan fails its replay: step {number} must specify exactly one action")
        if claim is not None:
            if claim not in (claims := claim_keys(cluster)):
                raise ReplayFailure(f"the plan fails its replay: step {number} names an unknown claim")
            moves.append(Deallocate(claims.index(claim)))
            continue
        pod = cluster.pod_index.get(bind or mark or leave or "")
        node = cluster.node_index.get(node_name or "")
        if pod is None or (bind is not None and node is None):
            raise ReplayFailure(f"the plan fails its replay: step {number} names an unknown pod or node")
        if bind is not None and node is not None:
            moves.append(Bind(pod, node))
        else:
            moves.append(Mark(pod) if mark is not None else Leave(pod))
    return moves


class StepRun(NamedTuple):
    """A sequence of moves applied step by step.

    Attributes
    ----------
    end : State
        The state after the last valid step.
    error : str
        Why the sequence is invalid with its chosen devices; empty if it is valid.
    """

    end: State
    error: str


def replay_moves(
    cluster: Cluster,
    moves: Sequence[Move],
    chosen: Mapping[str, Allocation],
    listener: ProgressListener = ignore_progress,
) -> StepRun:
    """Apply moves in order, and stop at the first that is invalid. `chosen` has the plan's devices."""
    state = State.initial(cluster)
    pending = frozenset(cluster.pending)
    claim_nodes: dict[str, int] = {}
    for number, (move, devices) in enumerate(with_devices(cluster, moves, chosen)):
        if number % _STEPS_PER_REPORT == 0:
            listener("replaying: steps", number, len(moves))
        if isinstance(move, Bind):
            error = _bind(cluster, state, move, devices, pending, claim_nodes)
        elif not (error := _removal_error(cluster, state, move)):
            apply_move(cluster, state, move, chosen)
        if error:
            return StepRun(state, f"step {number} {error}")
    return StepRun(state, next(device_errors(cluster, state, chosen, claim_nodes), ""))


def _bind(
    cluster: Cluster,
    state: State,
    move: Bind,
    chosen: Mapping[str, Allocation],
    pending: frozenset[int],
    claim_nodes: dict[str, int],
) -> str:
    """Apply a binding and add its newly allocated claims to `claim_nodes`, or return why it is invalid."""
    pod, node = move.pod, move.node
    if pod not in pending or state.node_of.item(pod) >= 0:
        return f"binds {cluster.pods[pod].key}, which is not pending"
    status = framework_for(cluster, pod).verify_node(state, pod, node)
    if not status.ok:
        return f"{_describe(cluster, move)}: {status.plugin}: {status.message}"
    # This is empty unless the pod needs devices.
    unallocated = () if state.claims is None else unallocated_claims(cluster, state, pod)
    if unallocated and (refused := device_rejection(cluster, state, pod, node, chosen)):
        return f"{_describe(cluster, move)} with {refused}"
    apply_move(cluster, state, move, chosen)
    if unallocated and state.claims is not None:
        allocated = state.claims.allocations
        claim_nodes.update((claim, node) for claim in unallocated if claim in allocated)
    return ""


def _describe(cluster: Cluster, move: Bind) -> str:
    return f"binds {cluster.pods[move.pod].key} to {cluster.node_names[move.node]}"


def _removal_error(cluster: Cluster, state: State, move: Mark | Leave | Deallocate) -> str:
    """Return why a step is invalid in a state, or an empty string if it is valid."""
    if isinstance(move, Deallocate):
        return _deallocation_error(state, claim_keys(cluster)[move.claim])
    info, is_terminating = cluster.pods[move.pod], state.terminating.item(move.pod)
    if state.node_of.item(move.pod) < 0:
        return f"moves {info.key}, which is not running"
    if isinstance(move, Mark):
        return f"marks {info.key}, which is already terminating" if is_terminating else ""
    return "" if is_terminating else f"removes {info.key} before it is marked"


def _deallocation_error(state: State, claim: str) -> str:
    """Return why a claim may not be deallocated, or an empty string if it may."""
    if state.claims is None or claim not in state.claims.allocations:
        return f"deallocates {claim}, which is not allocated"
    if not state.claims.is_idle(claim):
        return f"deallocates {claim}, which is reserved for other pods"
    return ""


def inadmissible(cluster: Cluster, moves: Sequence[Move]) -> Iterator[str]:
    """Yield why individually valid steps are not an admissible plan, such as a wasted eviction."""
    pods = cluster.pods
    pending = set(cluster.pending)
    marked = {move.pod for move in moves if isinstance(move, Mark)}
    evicted = pods_leaving(moves)
    for pod in sorted(marked - evicted):
        yield f"{pods[pod].key} is marked for eviction but never removed"
    for pod, preemptor in preemptor_by_victim(cluster, moves).items():
        if pod in pending:
            yield f"{pods[pod].key} is bound and evicted in the same round"
        elif preemptor is None:
            yield f"{pods[pod].key} is evicted but no preemptor is placed on its node"
    placed = {pod: node for pod, node in bound_nodes(moves).items() if pod not in evicted}
    yield from group_violation_messages(cluster, placed, evicted)
    for pod, owner in excess_victims(cluster, placed, evicted).items():
        yield f"{pods[pod].key} is evicted for another queue, but {owner} no longer borrows"


def broken_rule_of(cluster: Cluster, moves: Sequence[Move], value: ObjectiveVector) -> str:
    """Return why valid steps with a given value are not admissible, or an empty string if they are."""
    if rule := next(inadmissible(cluster, moves), ""):
        return rule
    if value.excess:
        return f"it exceeds the default limits: {value.excess}"
    return "" if value.within_limits else "a guarded victim violates its PDB"


def outcome_of(plan: Plan, moves: Sequence[Move], chosen: Mapping[str, Allocation]) -> Outcome:
    """Return a plan as an outcome, from its steps alone."""
    placed: dict[int, int] = {}
    victims: dict[int, int | None] = {}
    for move in moves:
        if isinstance(move, Bind):
            placed[move.pod] = move.node
        elif isinstance(move, Leave):
            victims[move.pod] = None
            placed.pop(move.pod, None)
    return Outcome(tuple(moves), placed, {}, victims, chosen, plan.stats.admissible)


def _list_errors(cluster: Cluster, plan: Plan, outcome: Outcome, end: State) -> Iterator[str]:
    """Yield an error for each list in the plan document that does not follow from its steps."""
    pods, names = cluster.pods, cluster.node_names
    listed = len(plan.bindings) + len(plan.nominations)
    placed = {pods[i].key: names[n] for i, n in outcome.placed.items()}
    if plan.placed() != placed or listed != len(placed):
        yield "bindings and nominations do not match the steps"
        return
    evicted = {pods[v].key for v in outcome.victims if not cluster.pods[v].terminating}
    if {e.pod for e in plan.evictions} != evicted or len(plan.evictions) != len(evicted):
        yield "evictions do not match the steps"
    unbound_in_input = *cluster.pending, *cluster.gated, *cluster.untried
    unscheduled = {pods[i].key for i in unbound_in_input if i not in outcome.placed}
    if {u.pod for u in plan.unschedulable} != unscheduled:
        yield "unschedulable does not match the pods left pending"
    domains = {
        (isinstance(d.group, Composite), d.group.key, d.key, d.domain, d.scheduled)
        for d in placements_of(cluster, outcome.placed, outcome.victims)
    }
    stated = [
        *((False, p.pod_group, p.key, p.domain, p.scheduled) for p in plan.placements),
        *((True, p.composite_pod_group, p.key, p.domain, p.scheduled) for p in plan.composite_placements),
    ]
    if sorted(stated) != sorted(domains):
        yield "placements do not match the domains of the groups that gained members"
    allocations = {} if end.claims is None else new_allocations(State.initial(cluster), end)
    if plan.allocations != allocation_documents(allocations):
        yield "allocations do not match the steps"
    yield from role_errors(cluster, plan, outcome)
    if plan.limits != limits_of(cluster):
        yield "limits do not match the round's"
    if plan.fallbacks != fallbacks_of(cluster, outcome):
        yield "fallbacks do not match the steps"
    if plan.exposure is not None and plan.exposure != exposure_of(cluster, end, outcome.placed):
        yield "exposure does not match the steps"
    violating = {e.pod for e in plan.evictions if e.violates}
    touched = objects_of(cluster, plan.steps, outcome.moves, violating, outcome.allocations, end)
    if plan.objects and not (plan.objects.held_gangs or plan.immediate_bindings):  # it promises none
        touched = touched.model_copy(update={"held_gangs": ()})
    if plan.objects not in (None, touched):
        yield "objects do not match the steps"


def _tier_errors(cluster: Cluster, plan: Plan, outcome: Outcome, end: State, prefer: str) -> Iterator[str]:
    """Yield an error for each tier value, bound, violation or status that is inconsistent."""
    value = evaluate_outcome(cluster, outcome, prefer, end=end)
    if plan.stats.admissible and not value.within_limits:
        yield "a guarded victim violates its PDB, or the violation limit is exceeded"
    stated = [(t.name, t.sense, t.value) for t in plan.tiers]
    if stated != [(t.name, t.sense, t.value) for t in value.tiers]:
        yield f"tiers {stated} do not match the recomputed values {[(t.name, t.value) for t in value.tiers]}"
    for tier in plan.tiers:
        if tier.bound is not None and (
            tier.value > tier.bound if tier.sense == "max" else tier.value < tier.bound
        ):
            yield f"{tier.name} has value {tier.value} beyond its bound {tier.bound}"
    broken = {cluster.pods[v].key: budgets for v, budgets in value.violates.items()}
    if {e.pod: e.violates for e in plan.evictions if e.violates} != broken:
        yield "violates does not match the PDBs that the victims violate"
    if any(t.proven != (t.value == t.bound) for t in plan.tiers):
        yield "a tier's proven flag contradicts its value and bound"
    if (plan.status == "OPTIMAL") != all(t.proven for t in plan.tiers):
        yield f"status {plan.status} does not follow from the tiers"
