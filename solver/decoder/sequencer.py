"""Put a set of bindings and evictions in an order in which every step passes the framework's filters.

If the greedy and the even order get stuck, a depth-first search over the order-sensitive components finds an
order, proves a conflict, or stops at its limit. A *component* is a set of pods and victims whose filters
depend on each other (`components`). A *conflict* is a component whose steps have no valid order.

Source: docs/model.md.
"""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

from ...framework.state.moves import Bind, Deallocate, bound_nodes
from ...models.disjoint_sets import DisjointSets
from ...models.lazy_dataclass import dataclass
from ...outcomes.depth_first import DfsResult, Verdict
from ..model.solution import EMPTY, Component
from .context import GangTracker, OrderContext
from .deferring import apply_with_retries
from .even_order import even_order
from .greedy_order import GreedyOrder

if TYPE_CHECKING:
    from ...encoders.problem import Problem
    from ...framework.state.moves import Move
    from ...framework.state.state import State
    from ...runtime.deadline import Deadline
    from .assignment import Assignment


@dataclass(frozen=True)
class OrderResult:
    """The result of an order search. Both `moves` and `conflict` are None if it is undecided.

    Attributes
    ----------
    moves : tuple or None
        The order, if one was found.
    conflict : Component or None
        A component that is proven to have no order.
    relaxing : Component
        Pods outside the conflict: the victims on the nodes of its pods, and the possible preemptors of its
        victims. Evicting or placing more of them may permit an order; fewer never do.
    partial : tuple
        The steps that the greedy order took before it got stuck.
    """

    moves: tuple[Move, ...] | None
    conflict: Component | None = None
    relaxing: Component = EMPTY
    partial: tuple[Move, ...] = ()


class Sequencer:
    """Finds orders for assignments of one problem. One depth-first search expands at most `limit` states."""

    def __init__(self, problem: Problem, *, limit: int = 20_000) -> None:
        self._problem = problem
        self.context = OrderContext(problem)
        self._limit = limit

    def order(self, assignment: Assignment, deadline: Deadline) -> OrderResult:
        """Find an order, or prove that there is none."""
        greedy = GreedyOrder(self.context, assignment)
        if greedy.run():
            return OrderResult(tuple(greedy.moves))
        if (evenly := even_order(self.context, assignment, deadline)) is not None:
            return OrderResult(tuple(evenly))
        # Evict the victims outside all components, order each component, and bind the other pods last.
        # `moves` starts with the deallocations and evictions that lead to the state `base`. Components do not
        # affect each other, so each is searched from that same state, and its steps are appended.
        base, moves = self.context.start(assignment)
        independent_victims = [v for v in sorted(assignment.victims) if self._victim_component(v) is None]
        for v in independent_victims:
            self.context.evict(base, moves, v, assignment)
        partial = tuple(greedy.moves)
        for component in self._merged(assignment):
            result = self._search(moves, assignment, component, base, self._limit, deadline)
            if result.verdict is not Verdict.FOUND:
                return self._failure(result.verdict, component, assignment, partial)
            moves = list(result.moves)
        already_bound = bound_nodes(moves)
        late = sorted((i for i in assignment.placed if i not in already_bound), key=self._late_rank)
        moves += [Bind(i, assignment.placed[i]) for i in late]
        if apply_with_retries(self._problem.cluster, moves, assignment.allocations).moves == moves:
            return OrderResult(tuple(moves))
        return self._search_all_steps(assignment, partial, deadline)

    def _late_rank(self, pod: int) -> tuple[bool, int]:
        """Sort key of a pod that no filter counts: `bound_last` classes last, otherwise queue order."""
        context = self.context
        return context.class_of[pod].index in context.relations.bound_last, context.rank[pod]

    def _search_all_steps(
        self, assignment: Assignment, partial: tuple[Move, ...], deadline: Deadline
    ) -> OrderResult:
        """Search all steps as one component, after the separate orders of the components failed together."""
        problem = self._problem
        everything = Component(
            classes=frozenset(c.index for c in problem.classes),
            victims=frozenset(v.index for v in problem.victims),
            depends_on_devices=problem.devices is not None,
        )
        base, moves = self.context.start(assignment)
        limit = self._limit // 10  # a last resort, in which each state has many more successors
        result = self._search(moves, assignment, everything, base, limit, deadline)
        if result.verdict is Verdict.FOUND:
            return OrderResult(result.moves)
        only_counts_devices = problem.devices is not None and not problem.devices.distinct_devices
        if only_counts_devices:
            # Another choice of devices might have an order, so no conflict is proven. This is more cautious
            # than `_failure`, because the components have affected each other in an unforeseen way.
            return OrderResult(None, partial=partial)
        return self._failure(result.verdict, everything, assignment, partial)

    def _search(
        self,
        moves: list[Move],
        assignment: Assignment,
        component: Component,
        base: State,
        limit: int,
        deadline: Deadline,
    ) -> DfsResult[Move]:
        """Search for an order of one component, and return it appended to `moves`.

        Claims are first deallocated as early as possible. If that finds no order, they may be deallocated at
        any step, because the allocator's choice for one claim can depend on another that is still allocated.
        """
        from .dfs_order import DfsOrder

        result = DfsOrder(self.context, assignment, component, base, limit, deadline).run()
        if result.verdict is Verdict.FOUND:
            return replace(result, moves=(*moves, *result.moves))
        if result.verdict is Verdict.LIMIT_REACHED or not (
            component.depends_on_devices and assignment.deallocated
        ):
            return result
        # Rebuild `base` with the same evictions, and no deallocations. `moves` already has those evictions.
        still_allocated = replace(assignment, deallocated=())
        state, _ = self.context.start(still_allocated)
        for v in sorted(assignment.victims):
            is_evicted_in_base = base.node_of[v] < 0
            if is_evicted_in_base:
                self.context.evict(state, [], v, still_allocated)
        result = DfsOrder(
            self.context, still_allocated, component, state, limit, deadline, claims=assignment.deallocated
        ).run()
        if result.verdict is not Verdict.FOUND:
            return result
        # The deallocations are now among the component's steps.
        earlier_moves = (move for move in moves if not isinstance(move, Deallocate))
        return replace(result, moves=(*earlier_moves, *result.moves))

    def _failure(
        self, verdict: Verdict, component: Component, assignment: Assignment, partial: tuple[Move, ...]
    ) -> OrderResult:
        """Return the result of a failed search.

        The component is a conflict only if the search was exhaustive and other devices could not have helped.
        Other devices could help if it matters which device a claim gets, while the model only counts them.
        """
        devices = self._problem.devices
        other_devices_may_help = (
            devices is not None and component.depends_on_devices and devices.ignores_identity
        )
        if verdict is Verdict.LIMIT_REACHED or other_devices_may_help:
            return OrderResult(None, partial=partial)
        return OrderResult(None, component, self._relaxing(component, assignment), partial)

    def _relaxing(self, component: Component, assignment: Assignment) -> Component:
        """Find the classes and victims outside a component that could make it orderable."""
        problem = self._problem
        target_nodes = {
            n for i, n in assignment.placed.items() if self.context.class_of[i].index in component.classes
        }
        victims_on_targets = {v.index for n in target_nodes for v in problem.victims_on.get(n, ())}
        victims = [v for v in assignment.victims if self.context.victim_class[v].index in component.victims]
        preemptors = {
            c.index
            for c in problem.classes
            if any(
                c.mask[list(self.context.preemptor_nodes_of[v])].any() and self.context.may_preempt(c.pod, v)
                for v in victims
            )
        }
        return Component(
            frozenset(preemptors) - component.classes, frozenset(victims_on_targets) - component.victims
        )

    def _victim_component(self, victim: int) -> int | None:
        return self.context.relations.component_of_victim.get(self.context.victim_class[victim].index)

    def _merged(self, assignment: Assignment) -> list[Component]:
        """Return the assignment's components, merged if a victim of one makes way for a pod of another.

        For example, a victim of component A is evicted from the node on which a pod of component B is placed.
        The pod may need the victim's capacity, or be its preemptor, so the steps of A and B must be ordered
        together.
        """
        sets = DisjointSets(len(self.context.relations.components))
        # The components to merge, for each node on which a victim's preemptor may be placed.
        components_on: dict[int, set[int]] = {}
        used: set[int] = set()
        for v in assignment.victims:
            k = self._victim_component(v)
            if k is not None:
                used.add(k)
                for n in self.context.preemptor_nodes_of[v]:
                    components_on.setdefault(n, set()).add(k)
        gangs = GangTracker(self._problem.cluster, assignment.placed)
        for i, node in assignment.placed.items():
            k = self.context.relations.component_of_class.get(self.context.class_of[i].index)
            if k is not None:
                used.add(k)
                for n in gangs.nodes_affected_by_binding(i, node) & components_on.keys():
                    components_on[n].add(k)
        for together in components_on.values():
            first, *rest = sorted(together)
            for k in rest:
                sets.union(k, first)
        merged: dict[int, Component] = {}
        for k in sorted(used):
            component = self.context.relations.components[k]
            root = sets.find(k)
            merged[root] = merged[root] | component if root in merged else component
        return list(merged.values())
