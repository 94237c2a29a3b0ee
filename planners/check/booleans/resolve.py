"""Decide with the independent Boolean model whether any plan places a pod.

The model is a relaxation, so if it is infeasible, no plan exists. If it has a solution, that solution is
ordered into steps and replayed; a valid plan refutes the claim that there is none.
"""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

from ....framework.dra.allocation import Pick, allocation_from_picks
from ....framework.dra.index import claim_keys, device_index
from ....framework.state.moves import Bind, Deallocate, Leave, Mark
from ....framework.state.state import State
from ....outcomes.device_allocations import newest_devices
from ....outcomes.objective import evaluate_outcome
from ....outcomes.outcome import Outcome
from ....outcomes.replay import inadmissible, replay_moves
from .devices import add_devices
from .model import BooleanModel, TooLarge
from .pods import add_pods

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from ortools.sat.python import cp_model

    from ....framework.dra.allocation import Allocation
    from ....framework.index.cluster import Cluster
    from ....framework.state.moves import Move
    from .claim import ClaimVariables

UNMODELLED_KINDS = frozenset(
    {"topologySpread", "podAffinity", "podAntiAffinity", "volumeClaim", "minGroupCount"}
)
"""The kinds of rules that the model omits, completely or in part."""


def is_queried_pod_placeable(cluster: Cluster) -> bool | None:
    """Whether an admissible plan places a queried pod (`Snapshot.asked`); None if that is undecided."""
    try:
        booleans = BooleanModel(cluster)
        add_pods(booleans)
        claims = add_devices(booleans)
    except TooLarge:
        return None
    targets = [i for i in cluster.pending if i in cluster.queried_pods]
    booleans.model.add(booleans.placed(targets) >= 1)
    others = [i for i in cluster.pending if i not in cluster.queried_pods]
    # A solution with few other placements and few evictions is the most likely to pass the replay.
    solution = booleans.solve(minimise=[booleans.placed(others), *booleans.evicted.values()])
    if solution is False:  # the model is infeasible
        return False
    if solution is None:  # time ran out
        return None
    outcome = _outcome(booleans, claims, solution)
    if any(_is_plan(cluster, outcome, order) for order in _orders(cluster, outcome)):
        return True
    return None  # this solution of the relaxation is not a plan, but another one might be


def _outcome(
    booleans: BooleanModel, claims: Sequence[ClaimVariables], solution: cp_model.CpSolver
) -> Outcome:
    """Read a solution: the placements, the victims and the devices of each claim."""
    placed = {i: n for (i, n), is_placed in booleans.placement.items() if solution.value(is_placed)}
    victims = dict.fromkeys(v for v, is_evicted in booleans.evicted.items() if solution.value(is_evicted))
    allocations: dict[str, Allocation] = {}
    for claim in claims:
        for n, on_node in claim.on_node.items():
            if solution.value(on_node):
                allocations[claim.key] = _allocation(booleans.cluster, claim, n, solution)
    return Outcome(placed=placed, victims=victims, allocations=allocations, admissible=True)


def _allocation(cluster: Cluster, claim: ClaimVariables, n: int, solution: cp_model.CpSolver) -> Allocation:
    """Return the devices that a solution gives to a claim on node n, in the order of its requests."""
    index = device_index(cluster)
    assert index is not None
    # The Boolean model identifies a device by a plain (driver, pool, name).
    newest = {tuple(id_): device for id_, device in newest_devices(index).items()}
    alternatives = {
        alternative.result_name: alternative
        for request in index.specs.of(claim.spec).requests
        for alternative in request.alternatives
    }
    picks: list[Pick] = []
    for name, choice in claim.choices.items():  # a choice is a request, or one of its alternatives
        for (choice_name, id_), times_taken in claim.uses.items():
            if choice_name == name:
                for _ in range(solution.value(times_taken)):
                    picks.append(Pick(alternatives[name], newest[id_], choice.amounts.get(id_)))
    return allocation_from_picks(claim.key, picks, cluster.node_names[n])


def _orders(cluster: Cluster, outcome: Outcome) -> Iterator[tuple[Move, ...]]:
    """Yield the steps in two orders: with the queried pods bound last, and with them bound first.

    Both begin by releasing the idle claims that get new devices, and by evicting the victims.
    """
    keys, claims = claim_keys(cluster), State.initial(cluster).claims
    prefix: list[Move] = []
    if claims is not None:
        idle = [key for key in outcome.allocations if key in claims.allocations and claims.is_idle(key)]
        prefix += [Deallocate(keys.index(key)) for key in idle]
    for v in outcome.victims:
        prefix += [Leave(v)] if cluster.pods[v].terminating else [Mark(v), Leave(v)]
    bindings = [Bind(i, outcome.placed[i]) for i in cluster.pending if i in outcome.placed]
    queried = [binding for binding in bindings if binding.pod in cluster.queried_pods]
    others = [binding for binding in bindings if binding.pod not in cluster.queried_pods]
    yield *prefix, *others, *queried
    yield *prefix, *queried, *others


def _is_plan(cluster: Cluster, outcome: Outcome, moves: tuple[Move, ...]) -> bool:
    """Whether the steps pass the replay and form an admissible plan."""
    if replay_moves(cluster, moves, outcome.allocations).error:
        return False
    if any(True for _ in inadmissible(cluster, moves)):
        return False
    return evaluate_outcome(cluster, replace(outcome, moves=moves)).within_limits
