"""Minimise the cost of the preferences of a plan of moves, without worsening any tier.

`solver.preferences` chooses the targets, which pods move, and which nodes are freed.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from dataclasses import dataclass
from functools import partial
from typing import TYPE_CHECKING

import numpy as np

from ...framework.rules.spread import hard_constraints
from ...framework.state.moves import bound_nodes
from ...models import tiers
from ...models.kubernetes.node import ZONE
from ...models.lifecycle.node_states import is_down
from ...outcomes.depth_first import Verdict
from ...outcomes.measures.preferences import occupying_pods
from ...outcomes.node_conditions import risky_targets
from ...runtime.deadline import Deadline
from ...solver.arrays.capacities import capacities_of
from ...solver.arrays.model import OUT, Assignment
from ...solver.kernel.search_state import RISKY_MOVES, RISKY_TARGETS
from ...solver.preferences.costs import preference_terms
from ...solver.preferences.guards import keep_domains, keep_moved_memory, keep_squared_load, keep_total_skew
from ...solver.preferences.node_exchange import exchange_nodes
from ...solver.preferences.search import SEARCH_SHARE, PreferenceSearch, kernel_for
from ..packing.priced_model import has_array_model
from .assignment import Relocations
from .decoding import end_of, find_order, outcome_of, passes_replay
from .node_choice import eviction_limits
from .placement import Placement
from .value import freed_nodes, value_of

if TYPE_CHECKING:
    from collections.abc import Callable, Collection

    from numpy.typing import NDArray

    from ...encoders.problem import Problem
    from ...framework.definitions.arrays import Ints
    from ...framework.state.state import State
    from ...outcomes.outcome import Outcome
    from ...solver.preferences.terms import PreferenceTerms


def with_soft_constraints(problem: Problem, outcome: Outcome, prefer: str, seconds: float) -> Outcome:
    """Return a replayed plan that is no worse in any tier, and has the lowest cost of preferences found."""
    cluster, mobility = problem.cluster, problem.mobility
    assert mobility is not None

    def is_no_worse(candidate: Outcome, end: State) -> bool:
        value = value_of(cluster, mobility, candidate, end, prefer)
        return value.within_limits and value.costs <= costs

    if (
        not outcome.placed
        or (edit := PlacementEdit.of(problem, outcome, prefer, seconds, is_no_worse)) is None
    ):
        return outcome
    costs = value_of(cluster, mobility, outcome, edit.end, prefer).costs
    is_optional = np.zeros(cluster.n_nodes, dtype=np.bool_)
    if mobility.goal in ("free-nodes", "cheapest", "pack"):
        is_optional = ~mobility.cannot_be_freed
    prices = np.ones(cluster.n_nodes, dtype=np.int64) if mobility.prices is None else mobility.prices
    zones = cluster.domains(ZONE).ids.astype(np.int64)
    exchange = partial(exchange_nodes, edit.search, prices, is_optional, zones)
    edit.search.improve(edit.adopt, edit.seconds, then=exchange)
    return edit.outcome


def preferred_nodes(placement: Placement, prefer: str, seconds: float) -> Ints:
    """Return the nodes of a placement after the search for preferences. No filter has checked them."""
    problem, deadline = placement.problem, Deadline.after(seconds)
    changed = placement.node != placement.origin
    node_of = problem.state.node_of.copy()
    node_of[placement.original_pods[changed]] = OUT
    node_of[placement.pods[changed]] = placement.node[changed]
    search = search_of_moves(placement, node_of, prefer)
    search.state.open[:] &= placement.may_receive_pods
    search.state.movable[:] &= placement.kernel_may_move
    search.descend(max(deadline, Deadline.after(SEARCH_SHARE * seconds)))
    return search.assignment.nodes


@dataclass
class PlacementEdit:
    """A `search` from the state in which a plan ends. `adopt` replaces the `outcome` by a result."""

    problem: Problem
    outcome: Outcome
    end: State
    search: PreferenceSearch
    seconds: float
    _placement: Placement
    _start: Ints
    _is_acceptable: Callable[[Outcome, State], bool]

    @classmethod
    def of(
        cls,
        problem: Problem,
        outcome: Outcome,
        prefer: str,
        seconds: float,
        is_acceptable: Callable[[Outcome, State], bool],
        *,
        adds_moves: bool = False,
    ) -> PlacementEdit | None:
        """Prepare a search that leaves the freed nodes empty; None if there is no time or no kernel."""
        cluster, mobility = problem.cluster, problem.mobility
        assert mobility is not None
        if seconds <= 0 or not cluster.pending or not has_array_model(problem):
            return None
        kernel, seconds = kernel_for(len(cluster.pending), cluster, seconds)
        if kernel is None:
            return None
        end, placement = end_of(problem, outcome), Placement(problem, kernel, seed=0)
        search = search_of_moves(placement, end.node_of, prefer, adds_moves=adds_moves)
        if mobility.goal in ("free-nodes", "cheapest"):
            search.state.open[:] &= ~freed_nodes(cluster, mobility, end)
        return cls(problem, outcome, end, search, seconds, placement, search.assignment.nodes, is_acceptable)

    def adopt(self, assignment: Assignment) -> Collection[int] | None:
        """Take a placement's plan if it has an order and is acceptable, or else return the stuck pods."""
        problem, placement = self.problem, self._placement
        target = _relocations(problem, placement, self.outcome, self._start, assignment.nodes)
        order = find_order(problem, target)
        if order.verdict is not Verdict.FOUND:
            stuck = Counter(target.counts) - Counter(
                (int(placement.pod_class[placement.position[pod]]), node)
                for pod, node in bound_nodes(order.moves).items()
            )
            places = zip(placement.pod_class.tolist(), assignment.nodes.tolist(), strict=True)
            return [item for item, place in enumerate(places) if place in stuck]
        candidate, end = outcome_of(problem, order.moves)
        if not (self._is_acceptable(candidate, end) and passes_replay(problem, order.moves)):
            return ()
        self.outcome = candidate
        return None


def search_of_moves(
    placement: Placement,
    node_of: NDArray[np.int32],
    prefer: str = "none",
    *,
    adds_moves: bool = False,
    all_move: bool = False,
) -> PreferenceSearch:
    """Return the search from each pod's node after some moves. Its items are the placement's positions.

    With `all_move`, as in a drain, staying is no choice.
    """
    problem = placement.problem
    cluster, mobility = problem.cluster, problem.mobility
    assert mobility is not None
    item_pods = np.column_stack((placement.original_pods, placement.pods))
    nodes = node_of[item_pods].max(axis=1).astype(np.int64)  # at most one of the two has a node
    additional = placement.pods[(node_of[placement.pods] < 0) & adds_moves]
    terms = preference_terms(
        cluster, np.unique(item_pods[nodes != OUT]), with_scores=prefer == tiers.SCORES, additional=additional
    )
    for targets, replacements in risky_targets(cluster, mobility.replacement_by_pod):
        terms.add_penalty(RISKY_TARGETS, targets, 1, np.array(replacements))
    if not all_move:
        terms.add_penalty(RISKY_MOVES, np.ones(cluster.n_nodes, np.bool_), 1, _risky_moves(problem))
    if "spread" in (mobility.goal, prefer):
        keep_squared_load(terms)
    if mobility.goal == tiers.SKEW:
        keep_total_skew(terms)
    if mobility.minimises_moved_memory and not adds_moves:
        keep_moved_memory(terms, mobility.replacement_by_pod)
    _keep_even_domains(terms, problem, placement, nodes)
    start = Assignment(nodes, np.zeros_like(nodes))
    search = PreferenceSearch(placement.empty_state, terms, item_pods, node_of, start, placement.kernel)

    # The kernel does not know the rules of these pods, nor the capacity that nominated pods reserve.
    rules = mobility.rules
    limited = [pod for amounts, _ in eviction_limits(mobility) for pod in amounts if node_of[pod] >= 0]
    is_pinned = np.isin(item_pods, [*rules.cohort, *rules.spread.original_pods, *limited]).any(axis=1)
    is_pinned |= np.isin(placement.pod_class, list(capacities_of(problem).uncounted))
    is_pinned |= (nodes == placement.origin) & (node_of[placement.pods] >= 0)  # recreated on its own node
    search.state.movable[is_pinned] = False
    search.state.open[[node for pod, node in rules.nominees.items() if node_of[pod] < 0]] = False
    if "pack" in (mobility.goal, prefer):
        search.state.open[:] &= np.isin(np.arange(cluster.n_nodes), node_of[occupying_pods(cluster)])
    return search


def _risky_moves(problem: Problem) -> Ints:
    """Return the replacements of a workload's only ready replica, and of pods on a node that is down."""
    cluster, mobility = problem.cluster, problem.mobility
    assert mobility is not None
    down = {index for index, node in enumerate(cluster.nodes) if is_down(node)}
    only_replicas = set(mobility.rules.allowances.replicas.only_replicas)
    replacements = [
        new
        for old, new in mobility.replacement_by_pod.items()
        if old in only_replicas or cluster.pods[old].initial_node in down
    ]
    return np.array(replacements, dtype=np.int64)


def _keep_even_domains(terms: PreferenceTerms, problem: Problem, placement: Placement, nodes: Ints) -> None:
    """Keep pods in their zones if a hard constraint evens those out, since its order has little slack."""
    cluster = problem.cluster
    classes_by_label: dict[str, list[int]] = defaultdict(list)
    for cls in problem.classes:
        for constraint in hard_constraints(cluster, cls.pod):
            if constraint.max_skew == 1 and not terms.keys.is_per_node(terms.key(constraint.topology_key)):
                classes_by_label[constraint.topology_key].append(cls.index)
    for label, classes in classes_by_label.items():
        items = np.flatnonzero(np.isin(placement.pod_class, classes) & (nodes != OUT))
        keep_domains(terms, label, placement.pods[items], nodes[items])


def _relocations(
    problem: Problem, placement: Placement, outcome: Outcome, old: Ints, new: Ints
) -> Relocations:
    """Return the evictions and bindings of a plan after its pods have changed from `old` to `new` nodes."""
    assert problem.mobility is not None
    placed = dict(outcome.placed)
    for item in np.flatnonzero(old != new).tolist():
        pod = int(placement.pods[item])
        placed[pod] = int(new[item])
        if new[item] == placement.origin[item]:
            del placed[pod]
    victims = sorted(
        pod for pod, replacement in problem.mobility.replacement_by_pod.items() if replacement in placed
    )
    counts = Counter(
        (int(placement.pod_class[placement.position[pod]]), node) for pod, node in placed.items()
    )
    return Relocations(tuple(victims), dict(sorted(counts.items())))
