"""The search method for pod groups that compete for topology domains: trees of groups, and gangs.

It runs `DomainRelaxation`, which chooses a domain for each group, and gives both plans and bounds.
"""

from __future__ import annotations

from functools import cached_property
from typing import TYPE_CHECKING, Final

from ...framework.rules.groups import groups
from ...models.tiers import kind_of
from ...outcomes.bound import Source
from .scheduler import Method

if TYPE_CHECKING:
    from ...runtime.deadline import Deadline
    from .domain_relaxation import DomainRelaxation
    from .state import SearchState

# The method's weight in the scheduler (`Method.time_weight`) if all pending pods are in groups and no pod can
# be evicted. With victims, which the method ignores, the weight is 1.
_WEIGHT_WITHOUT_VICTIMS: Final = 48
# The first turn: a share of the time limit, and at least some seconds.
_BUDGET_SHARE: Final = 0.2
_MIN_BUDGET: Final = 2.5
# The share of a turn that goes to the plan. The bounds get the rest.
_PLAN_SHARE: Final = 0.7


class GroupDomains(Method):
    """Choose a domain for each pod group first, and then nodes within each domain. It ignores evictions."""

    name = "group domains"

    def __init__(self, state: SearchState) -> None:
        super().__init__(state)
        cluster = state.problem.cluster
        grouped_share = sum(len(group.pending) for group in groups(cluster)) / max(len(cluster.pending), 1)
        # The square leaves the method little time if only a few of the pods are in groups.
        self.time_weight = grouped_share**2 * (1 if state.problem.victims else _WEIGHT_WITHOUT_VICTIMS)

    @cached_property
    def _relaxation(self) -> DomainRelaxation:
        from .domain_relaxation import DomainRelaxation

        return DomainRelaxation(self.state.problem, self.state.options)

    def applies(self, tier: int) -> bool:
        """Whether this is the first open tier of placements, and some groups have a domain to choose."""
        state = self.state
        placements = (
            k for k, gap in enumerate(state.gaps()) if gap and kind_of(state.names[k]) == "scheduled"
        )
        return self.time_weight > 0 and tier == next(placements, None) and self._relaxation.applies

    def is_urgent(self, tier: int) -> bool:
        """Whether it has yet to run, on a round of mostly groups and no victims, which it often closes."""
        return self.time_weight > _WEIGHT_WITHOUT_VICTIMS / 2 and not self.state.tally(self.name).turns

    def first_budget(self, tier: int) -> float:
        """Return a long first turn, because the work of a turn that is cut short must be repeated."""
        return max(_MIN_BUDGET, _BUDGET_SHARE * self.state.options.time_limit)

    def run(self, tier: int, deadline: Deadline) -> bool:
        """Offer a plan, and bound the tiers of placements; return whether time ran out for either."""
        state = self.state
        plan_deadline = deadline.fraction(_PLAN_SHARE)
        assignment = self._relaxation.plan(plan_deadline)
        is_cut_short = plan_deadline.expired
        if assignment is not None:
            state.offer_assignment(assignment)
        state.commit_candidate()
        values, closed = state.incumbent.valuation.by_name(), set(filter(state.is_proven, state.names))
        for name, bound in self._relaxation.bounds(values, deadline, closed).items():
            state.add_bound(name, bound, state.values_above(state.names.index(name)), Source.GROUP_DOMAINS)
        return is_cut_short or deadline.expired
