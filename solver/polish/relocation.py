"""Move newly placed pods to the nodes that their preferences favour, without worsening any tier.

`solver.preferences` chooses the nodes. This module tells it what else a round must keep, and turns its
placement into steps, which pass through the filters.
"""

from __future__ import annotations

from collections import Counter
from typing import TYPE_CHECKING, Final

import numpy as np

from ...encoders.build import build_problem
from ...framework.rules.composites import ancestors_of
from ...framework.rules.queue_preemption import queue_class_of
from ...framework.state.moves import Bind, Deallocate, Leave, Mark
from ...models import tiers
from ...outcomes.measures.group_preferences import domain_nodes, gaining
from ...outcomes.measures.preferences import occupied_nodes
from ...outcomes.measures.replicas import has_visible_cost
from ...runtime.deadline import Deadline
from ..arrays.capacities import capacities_of
from ..arrays.decoding import assignment_of, has_alternatives, round_robin_ranks, with_chosen_devices
from ..arrays.model import OUT
from ..arrays.node_costs import known_node_costs, relative_costs
from ..arrays.round_model import array_model
from ..kernel.search_state import LOST_POINTS
from ..preferences.costs import preference_terms
from ..preferences.guards import keep_squared_load
from ..preferences.search import PreferenceSearch, kernel_for

if TYPE_CHECKING:
    from collections.abc import Collection, Iterator, Mapping

    from numpy.typing import NDArray

    from ...encoders.problem import Problem
    from ...framework.definitions.arrays import Bools
    from ...framework.dra.allocation import Allocation
    from ...framework.state.moves import Move
    from ..arrays.model import ArrayModel, Assignment
    from .candidate import EditablePlan

# The share of the pass's time that is granted even if building its arrays took more than the rest.
_MIN_SHARE_AFTER_PREPARATION: Final = 0.5


def relocate(
    plan: EditablePlan, baseline: Mapping[int, int], seconds: float, problem: Problem | None = None
) -> None:
    """Minimise the cost of a plan's preferences. Ties go to the `baseline`, the node that greedy gave a pod.

    Greedy's own placement stays if it meets all soft constraints and exposes no workload.
    """
    cluster, placed = plan.cluster, plan.outcome.placed
    if not placed or cluster.n_nodes < 2:
        return
    own_costs = problem and known_node_costs(problem)
    if plan.prefer != tiers.SCORES and placed == baseline and not has_visible_cost(cluster, plan.end, placed):
        return
    kernel, seconds = kernel_for(len(placed), cluster, seconds)
    deadline = Deadline.after(seconds)
    if kernel is None or (model := array_model(problem or build_problem(cluster))) is None:
        return
    with_scores = plan.prefer == tiers.SCORES and not own_costs
    terms = preference_terms(cluster, np.array(list(placed)), with_scores=with_scores)
    if own_costs:  # a custom tier takes the place of the scores
        for cls, (_, factor, extra) in zip(
            model.problem.classes, relative_costs(own_costs, model.problem), strict=True
        ):
            terms.add_penalty(
                LOST_POINTS, np.minimum(extra, 2**31 - 1), min(factor, 2**31 - 1), np.array(cls.pods)
            )
    if plan.prefer == "spread":
        keep_squared_load(terms)
    from ..local.search import empty_state

    empty = empty_state(model, kernel)
    start = assignment_of(model, plan.outcome)
    greedy_nodes = np.array([baseline.get(pod, OUT) for cls in model.problem.classes for pod in cls.pods])
    item_pods = np.column_stack((model.pods, model.pods))
    node_of = model.problem.state.node_of.copy()
    node_of[model.pods] = start.nodes
    search = PreferenceSearch(empty, terms, item_pods, node_of, start, kernel, greedy_nodes)
    search.state.movable[_pinned_classes(model, placed)[model.item_class]] = False
    search.state.open[:] = _open_nodes(plan, node_of)
    seconds = max(deadline.remaining, _MIN_SHARE_AFTER_PREPARATION * seconds)
    search.improve(lambda assignment: _adopt(plan, model, start, assignment), seconds)


def _pinned_classes(model: ArrayModel, placed: Mapping[int, int]) -> Bools:
    """Return the classes of pods and victims whose rules or tiers the kernel does not know."""
    problem, cluster = model.problem, model.problem.cluster
    pinned = np.zeros(len(model.class_size), dtype=np.bool_)
    pinned[list(capacities_of(problem).uncounted - model.devices.complete)] = True
    pinned[[cls.index for cls in problem.classes if has_alternatives(problem, cls.pod)]] = True
    pods = list(_with_shared_volume_claims(problem, placed))
    for group, members in gaining(cluster, placed):
        if any(each.preferred_keys for each in (group, *ancestors_of(cluster, group))):
            pods += members
    pinned[[cls.index for cls in problem.classes_among(pods)]] = True
    pinned[model.n_pod_classes :] = [
        v.terminating or v.unit is not None or bool(queue_class_of(cluster, v.pod)) for v in problem.victims
    ]
    pinned[list(model.gangs.running_members)] = True
    return pinned


def _with_shared_volume_claims(problem: Problem, placed: Collection[int]) -> Iterator[int]:
    """Yield the new pods that share an unbound PersistentVolumeClaim, which ties them to its location."""
    cluster = problem.cluster
    unbound = {claim.key for claim in cluster.snapshot.persistent_volume_claims if not claim.spec.volume_name}
    uses = [
        (pod, key)
        for pod in (placed if unbound else ())
        for volume in cluster.pods[pod].pod.spec.volumes
        if (claim := volume.persistent_volume_claim)
        and (key := f"{cluster.pods[pod].namespace}/{claim.claim_name}") in unbound
    ]
    n_users = Counter(key for _, key in uses)
    return (pod for pod, key in uses if n_users[key] > 1)


def _open_nodes(plan: EditablePlan, node_of: NDArray[np.int32]) -> Bools:
    """Return the nodes that may gain pods: none that `pack` leaves empty or that `desiredCount` relies on."""
    cluster, placed = plan.cluster, plan.outcome.placed
    is_open = np.ones(cluster.n_nodes, dtype=np.bool_)
    if plan.prefer == "pack":
        is_open = occupied_nodes(cluster, plan.end, np.flatnonzero(node_of >= 0))
    for group, members in gaining(cluster, placed):
        if group.topology_keys and (group.desired_count or 0) > (node_of[list(group.members)] >= 0).sum():
            is_open &= ~domain_nodes(cluster, group, placed[members[0]])
    return is_open


def _adopt(plan: EditablePlan, model: ArrayModel, old: Assignment, new: Assignment) -> Collection[int] | None:
    """Replace the plan by a placement's steps if they are valid, or else return the rejected items."""
    problem = model.problem
    allocations: dict[str, Allocation] = dict(plan.outcome.allocations)
    changed = np.flatnonzero((new.nodes != old.nodes) | (new.cards != old.cards))
    bindings = []
    bound_last = set()  # the allocator chooses their devices, and must not take those of other pods
    for item in changed[model.item_class[changed] < model.n_pod_classes].tolist():
        cls, pod = int(model.item_class[item]), int(model.pods[item])
        for claim in problem.devices.private_claims.get(pod, ()) if problem.devices else ():
            allocations.pop(claim, None)
            bound_last.add(pod)
        bindings.append((cls, pod, int(new.nodes[item]), int(new.cards[item])))
    allocations = with_chosen_devices(model, new, bindings, allocations)
    if any(plan.try_replace(order, allocations) for order in _orders(plan, model, new, bound_last)):
        return None
    return [int(item) for item in np.flatnonzero(np.isin(model.pods, plan.rejected))]


def _orders(
    plan: EditablePlan, model: ArrayModel, new: Assignment, bound_last: Collection[int]
) -> Iterator[list[Move]]:
    """Yield the orders to try for a plan's steps with a new placement.

    If all victims leave first, any new pod on their node can be their preemptor. That fails if a pod needs a
    victim while it binds, as with pod affinity, so the plan's own order is tried next.
    """
    outcome, pods = plan.outcome, model.pods.tolist()
    node_of = dict(zip(pods, new.nodes.tolist(), strict=True))
    is_evicted = (model.item_class >= model.n_pod_classes) & (new.nodes == OUT)
    new_victims = [pod for pod in model.pods[is_evicted].tolist() if pod not in outcome.victims]
    steps: list[Move] = [step(victim) for victim in new_victims for step in (Mark, Leave)]
    for move in outcome.moves:
        if isinstance(move, Bind):
            steps.append(Bind(move.pod, node_of[move.pod]))
        elif isinstance(move, Deallocate) or node_of.get(move.pod, OUT) == OUT:
            steps.append(move)
    steps.sort(key=lambda move: isinstance(move, Bind) and move.pod in bound_last)
    # Pods with a hard spread constraint take turns over their domains, in the positions that they had.
    ranks = dict(zip(pods, round_robin_ranks(model, new.nodes).tolist(), strict=True))
    bindings = [move for move in steps if isinstance(move, Bind)]
    ranked = [move for move in bindings if ranks[move.pod] and move.pod not in bound_last]
    in_turns = dict(zip(ranked, sorted(ranked, key=lambda move: ranks[move.pod]), strict=True))
    other_steps = [move for move in steps if not isinstance(move, Bind)]
    evictions_first = [*other_steps, *(in_turns.get(move, move) for move in bindings)]
    yield evictions_first
    if other_steps and steps != evictions_first:
        yield steps
