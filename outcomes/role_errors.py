"""Verify a plan's bindings and nominations, without the code that derives them (`roles`)."""

from __future__ import annotations

from typing import TYPE_CHECKING

from ..framework.cycle.runtime import framework_for
from ..framework.rules.composites import gang_of
from ..framework.state.moves import Bind, Deallocate
from ..framework.state.state import State
from .apply import apply_move, deallocate, device_rejection
from .measures.group_rules import group_violation_messages
from .nominations import derive_nominations
from .preemptors import preemptor_by_victim

if TYPE_CHECKING:
    from collections.abc import Iterator

    from ..framework.index.cluster import Cluster
    from ..models.plan import Plan
    from .outcome import Outcome


def role_errors(cluster: Cluster, plan: Plan, outcome: Outcome) -> Iterator[str]:
    """Yield the errors in the roles of a plan whose steps are valid, and match its placements."""
    mismatch = "nominations do not match the steps"
    nominated = frozenset(cluster.pod_index[each.pod] for each in plan.nominations)
    if plan.immediate_bindings:
        for error in (*binding_errors(cluster, plan, outcome), *_wait_errors(cluster, plan, outcome)):
            yield f"{mismatch}: {error}"
    elif plan.stats.admissible and plan.scheduler == "optimal":
        # Only the pods that need an eviction are nominated.
        derived = derive_nominations(cluster, State.initial(cluster), outcome.moves, outcome.allocations)
        if nominated != derived.nominations.keys():
            yield mismatch
    if not plan.stats.admissible or plan.scheduler != "optimal":
        return
    pods = cluster.pods
    victims: dict[str | None, list[str]] = {}
    evictions = {}
    for victim, preemptor in preemptor_by_victim(cluster, outcome.moves, nominated).items():
        info, preemptor_key = pods[victim], None if preemptor is None else pods[preemptor].key
        victims.setdefault(preemptor_key, []).append(info.key)
        if not info.terminating:
            evictions[info.key] = cluster.node_names[info.initial_node], preemptor_key
    if any(list(each.victims) != victims.get(each.pod, []) for each in plan.nominations):
        yield mismatch
    if {each.pod: (each.node, each.preemptor) for each in plan.evictions} != evictions:
        yield "an eviction's node or preemptor does not match the steps"


def binding_errors(cluster: Cluster, plan: Plan, outcome: Outcome) -> Iterator[str]:
    """Yield why a plan's bindings cannot be made alone and in order, with every victim still running."""
    index, chosen = cluster.pod_index, outcome.allocations
    bindings = {index[each.pod]: cluster.node_index[each.node] for each in plan.bindings}
    if list(bindings) != [pod for pod in outcome.placed if pod in bindings]:
        yield "the bindings are not in the order of the steps"
    for message in group_violation_messages(cluster, bindings, ()):
        yield f"with the bindings alone, {message}"
    preemptors = {each.pod for each in plan.nominations if each.victims} | {
        e.preemptor for e in plan.evictions
    }
    gangs = {gang_of(cluster, index[key]) for key in preemptors if key in index} - {None}
    for pod in bindings if gangs else ():
        if gang_of(cluster, pod) in gangs:
            yield f"{cluster.pods[pod].key} cannot be bound before its gang's victims have left"
    if all(isinstance(move, Bind) and move.pod in bindings for move in outcome.moves[: len(bindings)]):
        return  # they are the first steps, which have been replayed
    state = State.initial(cluster)
    for move in outcome.moves:
        if isinstance(move, Deallocate):
            deallocate(cluster, state, [move.claim])
        elif isinstance(move, Bind) and move.pod in bindings:
            status = framework_for(cluster, move.pod).verify_node(state, move.pod, move.node)
            if status.ok:
                reason = device_rejection(cluster, state, move.pod, move.node, chosen)
            else:
                reason = f"{status.plugin}: {status.message}"
            if reason:
                yield f"{cluster.pods[move.pod].key} cannot be bound yet: {reason}"
                return
            apply_move(cluster, state, move, chosen)


def _wait_errors(cluster: Cluster, plan: Plan, outcome: Outcome) -> Iterator[str]:
    later = {each.pod for each in plan.nominations} | {cluster.pods[victim].key for victim in outcome.victims}
    for nomination in plan.nominations:
        awaited = {*nomination.victims, *(nomination.waits_for or ())}
        if not awaited or nomination.pod in awaited or not awaited <= later:
            yield f"{nomination.pod} must wait for victims or for other nominated pods"
