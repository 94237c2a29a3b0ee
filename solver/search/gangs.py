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
    until, held = state.deadline.fraction(run.params.domain_share), list(state.held)
    pricing = until.fraction(0.7)
    for name in list(state.incumbent.valuation.by_name())[len(held) :]:
        if (bound := gangs.bound(name, held, pricing)) is not None:
            state.tell(name, bound, held)
        if (known := state.incumbent.bound(name, state.costs_of(held))) is None:
            break
        held.append((name, known))
    counted = [k for k in range(len(state.held), len(held)) if gangs.counts(held[k][0])]
    for k in reversed(counted):  # if the bounds cannot be attained together, give up the lowest tiers
        if until.expired or all(state.value(name) == value for name, value in held[: k + 1]):
            return
        nodes, bound = gangs.plan(held[k][0], held[:k], until.fraction(0.7))
        if bound is not None:
            state.tell(held[k][0], bound, held[:k])
        if nodes is not None:
            run.local.adopt_nodes(nodes, until)
            return
