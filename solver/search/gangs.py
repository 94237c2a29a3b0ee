"""The phase for gangs that compete for small domains (`solver.bounds.gang_relaxation`)."""

from __future__ import annotations

from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from .tier_run import TierRun


def decompose_by_domain(run: TierRun) -> None:
    """Bound this tier and each one below given the bounds above it, and look for a plan that attains them."""
    state, gangs = run.state, run.state.gangs
    if gangs is None:
        return
    until, fixed = state.deadline.fraction(run.params.domain_share), list(state.fixed)
    pricing = until.fraction(0.7)
    for name in list(state.incumbent.valuation.by_name())[len(fixed) :]:
        if (bound := gangs.bound(name, fixed, pricing)) is not None:
            state.add_bound(name, bound, fixed)
        if (known := state.incumbent.bound(name, state.costs_of(fixed))) is None:
            break
        fixed.append((name, known))
    counted = [k for k in range(len(state.fixed), len(fixed)) if gangs.counts(fixed[k][0])]
    for k in reversed(counted):  # if the bounds cannot be attained together, give up the lowest tiers
        if until.expired or all(state.value(name) == value for name, value in fixed[: k + 1]):
            return
        nodes, bound = gangs.plan(fixed[k][0], fixed[:k], until.fraction(0.7))
        if bound is not None:
            state.add_bound(fixed[k][0], bound, fixed[:k])
        if nodes is not None:
            run.local.adopt_nodes(nodes, until)
            return
