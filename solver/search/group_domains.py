"""The method for the pod groups that the node relaxation cannot decide: trees, and very many gangs."""

from __future__ import annotations

from functools import cached_property
from typing import TYPE_CHECKING

from ...framework.rules.groups import groups
from ..ordering.decoding import order_and_complete
from .domain_relaxation import DomainRelaxation
from .scheduler import Method

if TYPE_CHECKING:
    from collections.abc import Callable

    from ..deadline import Deadline
    from .state import SearchState


class GroupDomains(Method):
    """Choose a domain for each pod group first, and then nodes within each domain. It ignores evictions."""

    name = "group domains"

    def __init__(self, state: SearchState, has_integer_form: Callable[[int], bool]) -> None:
        super().__init__(state)
        self._has_integer_form = has_integer_form
        cluster = state.problem.cluster
        grouped = sum(len(group.pending) for group in groups(cluster)) / max(len(cluster.pending), 1)
        self.share = grouped**2 * (1 if state.problem.victims else 48)

    @cached_property
    def _relaxation(self) -> DomainRelaxation:
        return DomainRelaxation(self.state.problem, self.state.options)

    def applies(self, tier: int) -> bool:
        """Whether this is the first open tier of placements, and some groups have a domain to choose."""
        state = self.state
        if self._has_integer_form(tier) and not state.problem.cluster.snapshot.composite_pod_groups:
            return False
        placements = (
            k for k, gap in enumerate(state.gaps()) if gap and state.names[k].startswith("scheduled")
        )
        return self.share > 0 and tier == next(placements, None) and self._relaxation.applies

    def first_budget(self, tier: int) -> float:
        """Return a good share of the time: a turn does not continue the previous one."""
        return max(2.0, 0.3 * self.state.options.time_limit)

    def run(self, tier: int, deadline: Deadline) -> bool:
        """Offer a plan, and bound the tiers of placements."""
        state = self.state
        if (assignment := self._relaxation.plan(deadline)) is not None:
            state.offer(*order_and_complete(state.problem, state.sequencer, assignment, deadline))
        state.flush()
        for name, bound in self._relaxation.bounds(state.incumbent.valuation.by_name(), deadline).items():
            state.add_bound(name, bound, state.above(state.names.index(name)))
        return deadline.expired
