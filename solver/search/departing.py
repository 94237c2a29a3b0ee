"""Phases that generate columns of victim sets: a bound, and a starting point for local search."""

from __future__ import annotations

from random import Random
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from .tier_run import TierRun

_ATTEMPTS = 4


def count_departures(run: TierRun) -> None:
    """Bound a tier of evictions or violations."""
    state, until = run.state, run.until.fraction(run.params.relaxation_share)
    state.bound_by_victim_sets(run.name, state.fixed, state.value(run.name), until)


def choose_departures(run: TierRun) -> None:
    """Round the solution behind that bound, and let local search repair it."""
    state = run.state
    if state.grouped_share > 0.1:
        return  # the columns ignore pod groups; a few can be repaired
    until = run.until.fraction(run.params.departures_share)
    bound = state.departing.bound(run.name, state.fixed, state.value(run.name), until.fraction(0.3))
    if bound is None or 2 * bound < state.bound(run.name):
        return  # other constraints than capacity decide this tier
    found = state.departing.plan(run.name, state.fixed, until.fraction(0.7))
    for attempt in range(_ATTEMPTS):
        if found is not None and not (until.expired or run.done()):
            Random(attempt).shuffle(found[0])
            run.local.adopt(*found, until)
