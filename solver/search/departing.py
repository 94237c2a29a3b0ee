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
    state.bound_by_victim_sets(run.name, state.held, state.value(run.name), until)


def choose_departures(run: TierRun) -> None:
    """Round the solution behind that bound, and let local search repair it."""
    state = run.state
    if any(
        name.startswith("scheduled") for name in list(state.incumbent.valuation.by_name())[len(state.held) :]
    ):
        return  # the columns know only the pods of the tiers above
    if state.gangs is not None:
        return
    until = run.until.fraction(run.params.departures_share)
    found = state.departing.plan(run.name, state.held, until.fraction(0.7))
    for attempt in range(_ATTEMPTS):
        if found is not None and not (until.expired or run.done()):
            Random(attempt).shuffle(found[0])
            run.local.adopt(*found, until)
