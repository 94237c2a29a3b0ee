"""The node of each pod during rebalancing's local search, held in a state of the compiled kernel.

The kernel enforces capacities, topology spread, pod affinity and host ports. The other constraints are left
to the filters that turn a placement into a plan (`order`).

`OUT` as a node means that a pod is *absent*: it has no node. The kernel's `cost` array has these entries:

    0 (`FORBIDDEN_TIER`)    by how much constraints are broken
    1 + rank                the absent pods of that rank (see `Placement`)
    last                    the running pods that are on another node than in the input

The array model (`model`) lists pods as *items*, class by class: first the pending pods and replacements, and
then the running pods, whose classes are *victim classes*. A placement has only the first part, because a
running pod shares the *position* of its replacement. With a pending pod p, and a running pod r that is
replaced by r':

    items of the model      p  r'  r
    positions               0  1   1

A *counter* represents one spread, affinity or port constraint, and its *carriers* are the classes that have
the constraint.
"""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING, Final

import numpy as np

from ...framework.rules.affinity import required_affinity
from ...framework.rules.affinity_groups import term_matcher
from ...models import tiers
from ...runtime.work import MOVE, STEP, charge
from ...solver.arrays.costs import FORBIDDEN_TIER
from ...solver.arrays.counters import Rule
from ...solver.arrays.model import OUT
from ...solver.kernel import search
from ...solver.kernel.search_state import EXTRA_MOVES, N_OVERLOADED, NO_PRIORITY, STEPS, TOTAL_OVERLOAD
from ...solver.local.state import Items, build_state, copy_state, set_free_capacity, usable_nodes
from ..packing.priced_model import base_model
from .value import pending_by_priority

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from ...encoders.problem import PodClass, Problem
    from ...framework.definitions.arrays import Bools, Ints
    from ...runtime.deadline import Deadline
    from ...solver.arrays.costs import Cost
    from ...solver.arrays.counters import DomainCounter
    from ...solver.arrays.model import ArrayModel
    from ...solver.kernel.compiler import Kernel

# Until the kernel is compiled, it runs as plain Python. A repair then gives up after at most
# `_INTERPRETED_PATIENCE` steps without a gain, and each step counts as `_INTERPRETED_SLOWDOWN` compiled ones.
_INTERPRETED_PATIENCE: Final = 32
_INTERPRETED_SLOWDOWN: Final = 100
# The entry of the kernel's `cost` array that counts the absent pods of rank 0.
_RUNNING_TIER: Final = 1
# The steps between two readings of the clock in `insert_each` and `insert_together`.
_STEPS_PER_CALL: Final = 2_000
# A call of `insert_together` to the kernel gains if it brings the overload below this share of the least.
_GAIN_RATIO: Final = 0.99


class Placement:
    """The node of each pending or movable pod. Its arrays are indexed by position.

    Pods have *ranks*: 0 for running pods, and then one for each priority of pending pods, highest first.

    Attributes
    ----------
    pods : int64[P]
        The cluster's index of the pending pod, or of the running pod's replacement.
    original_pods : int64[P]
        That of the pending pod, or of the running pod itself.
    position : dict
        The inverse of `pods`.
    pod_class, rank, origin : int64[P]
        Its class, its rank, and its node in the input or `OUT`.
    node : int64[P]
        Its node now, or `OUT`. Only the methods change it.
    kernel_may_move : bool[P]
        Pods that insertions and repairs may move.
    may_receive_pods : bool[N]
        Nodes that may receive pods.
    allowed : list of bool[N]
        The nodes of each class.
    size : float[P]
        Each pod's requests as one number.
    scheduled_tiers : list of str
        For each rank from 1 on, the name of the objective's tier that counts its placed pods.
    empty_state : SearchArrays
        The kernel's state without any pod on a node.
    """

    def __init__(self, problem: Problem, kernel: Kernel, seed: int) -> None:
        assert problem.mobility is not None
        self.problem = problem
        self.kernel = kernel
        model = base_model(problem)
        n_positions = int(model.first_item[model.n_pod_classes])  # the first item of a victim class
        self.pods = model.pods[:n_positions]
        original = {new: old for old, new in problem.mobility.replacement_by_pod.items()}
        self.original_pods = np.array([original.get(pod, pod) for pod in self.pods.tolist()], dtype=np.int64)
        self.pod_class = model.item_class[:n_positions]
        self.position = {pod: position for position, pod in enumerate(self.pods.tolist())}
        initial_class = self._initial_classes(model, problem.mobility.replacement_by_pod)
        self.origin = model.victim_node[initial_class]  # `OUT` for a class that is no victim class

        # The ranks, and the tiers that count their placed pods.
        priorities = sorted(pending_by_priority(problem.cluster, problem.mobility), reverse=True)
        self.scheduled_tiers = [tiers.scheduled(priority) for priority in priorities]
        rank_by_class = _ranks_by_class(problem, priorities)
        self.rank = np.array(rank_by_class, dtype=np.int64)[initial_class]

        # The kernel's state, with one item for each position.
        counters = [counter for counter in model.counters if _is_enforced(counter)]
        self.allowed = _allowed_nodes(model, counters)
        items = Items(initial_class, self.pod_class, self.origin)
        costed_model = _with_costs(model, rank_by_class, self.scheduled_tiers)
        self.empty_state = build_state(costed_model, items, self.allowed, counters, kernel)
        self._state = copy_state(self.empty_state, seed)
        # These three are the kernel's own arrays, not copies.
        self.node = self._state.node
        self.kernel_may_move = self._state.movable
        self.may_receive_pods = self._state.open
        self.size = self._state.size[initial_class]
        self.assign(self.origin)

    def _initial_classes(self, model: ArrayModel, replacement_by_pod: Mapping[int, int]) -> Ints:
        """Return each position's class in the input: a running pod's victim class, or else `pod_class`.

        A running pod has its victim class while it is on its original node. It then counts for the
        constraints of other pods, but its own constraints are not checked.
        """
        n_positions = len(self.pods)
        running_pods, victim_classes = model.pods[n_positions:], model.item_class[n_positions:]
        positions = [self.position[replacement_by_pod[pod]] for pod in running_pods.tolist()]
        classes = self.pod_class.copy()
        classes[positions] = victim_classes
        return classes

    @property
    def moved(self) -> Bools:
        """The running pods that have left their node."""
        return np.asarray((self.origin != OUT) & (self.node != self.origin))

    @property
    def n_moves(self) -> int:
        """The number of running pods that are on another node, or on none."""
        return int(self._state.cost[-1] + self._state.cost[_RUNNING_TIER])

    @property
    def n_absent_by_rank(self) -> tuple[int, ...]:
        """The number of pods of each rank that have no node."""
        return tuple(self._state.cost[_RUNNING_TIER:-1].tolist())

    @property
    def breaches(self) -> int:
        """By how much the placement breaks constraints between pods."""
        return int(self._state.cost[FORBIDDEN_TIER])

    @property
    def is_overloaded(self) -> bool:
        """Whether the pods of some node exceed its capacity."""
        return bool(self._state.scalars[N_OVERLOADED])

    def assign(self, nodes: Ints) -> None:
        """Give every pod a node, or `OUT`, without any check."""
        changed = np.flatnonzero(nodes != self.node)
        # ASSIGN reads each pod's new node from column 0 of `target`. Column 1, for devices, is not used here.
        self._state.target[changed, 0] = nodes[changed]
        self._run(search.ASSIGN, changed)

    def assign_despite_overload(self, nodes: Ints) -> None:
        """Assign nodes that the filters have accepted, and forgive any overload that the model sees there."""
        self.assign(nodes)
        set_free_capacity(self._state, np.maximum(self._state.free, 0))

    def insert(
        self, pods: Ints, *, max_absent: int, patience: int, extra_moves: int, deadline: Deadline
    ) -> None:
        """Insert absent pods of one rank in order, until only `max_absent` of that rank are absent.

        `pods` are positions. Each insertion overloads a node if it must, and then relocates and swaps pods;
        it gives up after `patience` steps without a gain. It may take `extra_moves` running pods off their
        original nodes, and unplace pods of later ranks.
        """
        state = self._state
        tier = _tier_of_rank(int(self.rank[pods[0]]))
        state.lower_bound[tier] = max_absent  # the kernel stops once the tier's cost is this low
        if tier == _RUNNING_TIER:
            extra_moves += 1  # the kernel counts the inserted pod itself as a move too
        state.scalars[EXTRA_MOVES] = extra_moves
        patience = self._capped(patience)
        while len(pods) and state.cost[tier] > max_absent:
            n_absent = state.cost[tier]
            # The kernel cannot read the clock, so it returns after about `limit` steps.
            n_tried = self._run(search.INSERT, pods, tier=tier, patience=patience, limit=patience)
            if state.cost[tier] == n_absent or deadline.expired:
                return  # the patience is for all pods together; the caller may try again with more
            pods = pods[n_tried:]

    def insert_each(
        self, pods: Ints, *, max_absent: int, patience: int, extra_moves: int, deadline: Deadline
    ) -> None:
        """Like `insert`, but each pod has its own patience, so none blocks the rest."""
        state = self._state
        tier = _tier_of_rank(int(self.rank[pods[0]]))
        state.lower_bound[tier] = max_absent
        state.scalars[EXTRA_MOVES] = extra_moves + (tier == _RUNNING_TIER)
        patience, steps = self._capped(patience), self._capped(_STEPS_PER_CALL)
        while len(pods) and state.cost[tier] > max_absent and not deadline.expired:
            pods = pods[self._run(search.INSERT, pods, tier=tier, patience=patience, limit=steps) :]

    def insert_together(self, pods: Ints, *, patience: int, max_moves: int, deadline: Deadline) -> bool:
        """Insert all of some absent pods, or change nothing; return whether they entered.

        They overload nodes all at once, so no pod takes the free capacity that a later one needs. The repair
        does not spare moves, but keeps the placement within `max_moves`.
        """
        state, nodes = self._state, self.node.copy()
        moves_tier, patience = len(state.cost) - 1, self._capped(patience)
        steps = min(patience, _STEPS_PER_CALL)
        have_entered = self._run(search.OVERFILL, pods, tier=moves_tier) == len(pods)
        min_overload, steps_without_gain = np.inf, 0
        while have_entered and self.n_moves <= max_moves and steps_without_gain < patience:
            extra_moves = max_moves - self.n_moves
            if not self._run(search.RELIEVE, pods[:0], tier=moves_tier, patience=extra_moves, limit=steps):
                return True
            if deadline.expired:
                break
            overload = float(state.totals[TOTAL_OVERLOAD])
            steps_without_gain = 0 if overload < _GAIN_RATIO * min_overload else steps_without_gain + steps
            min_overload = min(min_overload, overload)
        self.assign(nodes)
        return False

    def repair(self, patience: int, extra_moves: int) -> bool:
        """Remove all overload as `insert` does, or change nothing; return whether that succeeded."""
        no_pods = self.node[:0]
        return bool(self._run(search.REPAIR, no_pods, patience=self._capped(patience), limit=extra_moves))

    @property
    def is_interpreted(self) -> bool:
        """Whether the kernel is still the plain Python function, and not the compiled one."""
        return self.kernel is search.run_task

    def _capped(self, patience: int) -> int:
        return min(patience, _INTERPRETED_PATIENCE) if self.is_interpreted else patience

    def _run(self, task: int, pods: Ints, *, tier: int = 0, patience: int = 0, limit: int = 0) -> int:
        """Run a task of the kernel, and charge its steps to the work limit.

        All tasks share one signature, so the meaning of `limit` and of the result depends on the task:

            INSERT    limits the steps; returns how many of the pods were tried
            REPAIR    limits the extra moves; returns 1 on success
            OVERFILL  is unused; returns how many of the pods entered
            RELIEVE   limits the steps, and `patience` the extra moves; returns the overloaded nodes
            ASSIGN    uses neither
        """
        steps_before = int(self._state.scalars[STEPS])
        result = self.kernel(self._state, task, pods, tier, patience, limit)
        n_steps = int(self._state.scalars[STEPS]) - steps_before
        slowdown = _INTERPRETED_SLOWDOWN if self.is_interpreted else 1
        charge(MOVE + STEP * slowdown * n_steps)  # a fixed amount for the call, and more for each step
        return result


def _tier_of_rank(rank: int) -> int:
    """Return the entry of the kernel's `cost` array that counts the absent pods of a rank."""
    return _RUNNING_TIER + rank


def _ranks_by_class(problem: Problem, pending_priorities: Sequence[int]) -> list[int]:
    """Return the rank of each class of the array model: the pod classes, and then the victim classes."""
    rank_of = {priority: rank for rank, priority in enumerate(pending_priorities, start=1)}
    return [rank_of.get(cls.priority, 0) for cls in problem.classes] + [0] * len(problem.victims)


def _is_affinity(counter: DomainCounter) -> bool:
    """Whether a counter draws pods together. The others limit the pods in a domain."""
    return counter.rule in (Rule.AFFINITY, Rule.COLOCATION)


def _is_enforced(counter: DomainCounter) -> bool:
    """Whether the kernel enforces a counter: every limit, and an affinity only if it holds in every plan.

    The other affinity counters are stricter than the scheduler. They would, for example, stop replicas that
    attract each other from moving one by one. `_allowed_nodes` takes their place.
    """
    return not _is_affinity(counter) or counter.necessary


def _with_costs(
    model: ArrayModel, rank_by_class: Sequence[int], scheduled_tiers: Sequence[str]
) -> ArrayModel:
    """Return a model whose tiers count the absent pods of each rank, and then the moves."""
    names = ["running", *scheduled_tiers, tiers.MOVES]
    # A `Cost` consists of pairs (tier, amount). An absent pod costs 1 in the tier of its rank.
    absence: list[Cost] = [((_tier_of_rank(rank), 1),) for rank in rank_by_class]
    costs = replace(model.costs, names=names, ideal=[0] * len(names), absence_cost=absence)
    # The kernel lets a victim leave only for a pod of higher priority. Moves are exempt from that rule.
    victims = tuple(
        replace(v, min_preemptor_priority=NO_PRIORITY, min_priority_to_violate_pdb=None)
        for v in model.problem.victims
    )
    return replace(model, problem=replace(model.problem, victims=victims), costs=costs)


def _allowed_nodes(model: ArrayModel, counters: Sequence[DomainCounter]) -> list[Bools]:
    """Return the nodes that each class may use.

    If no counter enforces a class's pod affinity, it is restricted to the domains that satisfy it now.
    """
    enforced_classes: set[int] = set()
    for counter in filter(_is_affinity, counters):
        # A colocation counter has no carriers: it constrains the classes that it matches.
        enforced_classes.update(counter.carriers or counter.matching)
    problem = model.problem
    return [
        mask if cls.index in enforced_classes else _near_matches(problem, cls, mask)
        for cls, mask in zip(problem.classes, usable_nodes(model), strict=True)
    ]


def _near_matches(problem: Problem, cls: PodClass, mask: Bools) -> Bools:
    """Restrict some nodes to the domains that satisfy a class's pod affinity now, if there are any."""
    cluster = problem.cluster
    terms = required_affinity(cluster, cls.pod)
    for term in terms:
        domains = cluster.domains(term.topology_key)
        matcher = term_matcher(cluster, *terms)  # a pod satisfies the affinity only if it matches all terms
        if matcher is not None and (matches := problem.state.tally(matcher, domains.bins)).any():
            mask = mask & (domains.to_nodes(matches) > 0)
    return mask
