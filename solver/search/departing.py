"""Phases that generate columns of victim sets: a bound, and a starting point for local search."""

from __future__ import annotations

from random import Random
from typing import TYPE_CHECKING

from ...models import tiers

if TYPE_CHECKING:
    from .tier_run import TierRun

_ATTEMPTS = 4


def count_departures(run: TierRun) -> None:
    """Bound a tier of evictions or violations."""
    state, until = run.state, run.until.fraction(run.params.relaxation_share)
    state.bound_by_victim_sets(run.name, state.held, state.value(run.name), until)


def choose_departures(run: TierRun) -> None:
    """Round the solution behind that bound, and let local search repair it."""
    state = run.state
    unknown = sum(c.size for c in state.problem.classes if tiers.scheduled(c.priority) not in run.names)
    if max(unknown / max(len(state.problem.cluster.pending), 1), state.grouped_share) > 0.1:
        return  # the columns know neither groups nor the pods of lower tiers; a few can be repaired
    until = run.until.fraction(run.params.departures_share)
    found = state.departing.plan(run.name, state.held, until.fraction(0.7))
    for attempt in range(_ATTEMPTS):
        if found is not None and not (until.expired or run.done()):
            Random(attempt).shuffle(found[0])
            run.local.adopt(*found, until)
