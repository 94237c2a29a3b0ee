"""One run through the phases of a search: the tiers that are searched together, and until when."""

from __future__ import annotations

from dataclasses import dataclass
from functools import cached_property
from typing import TYPE_CHECKING

from ..deadline import Deadline
from ..model.round_model import together
from .local_search import LocalSearch

if TYPE_CHECKING:
    from collections.abc import Sequence

    from .params import SearchParams
    from .state import SearchState


@dataclass
class TierRun:
    """One run through the phases.

    Attributes
    ----------
    group : sequence of str
        The tiers searched together; the first one is bounded.
    names : sequence of str
        All tiers down to the last of the group.
    until : Deadline
        End of the run, on the monotonic clock.
    large : bool
        Whether the model counts as large.
    settled : bool
        Whether all tiers of the group are proven and fixed.
    """

    state: SearchState
    group: Sequence[str]
    names: Sequence[str]
    until: Deadline
    large: bool
    _local: LocalSearch | None
    settled: bool = False

    @cached_property
    def local(self) -> LocalSearch:
        """The local search, created on first use: it does not apply to problems with moves."""
        return self._local or LocalSearch(self.state)

    @classmethod
    def of(
        cls, state: SearchState, names: Sequence[str], k: int, local: LocalSearch | None = None
    ) -> TierRun:
        """Begin a run with the k-th tier and those that are searched together with it."""
        large = state.large or state.model.variables > state.params.small_model
        group = together(state.model.goals, names[k:], apart=large)
        # tiers below that are closed already need no time
        last = all(state.closed(name) for name in names[k + len(group) :])
        # in a large model, placing more pods may add evictions and so open them again
        last &= not (large and state.problem.victims and state.incumbent.valuation.tiers[k].sense == "max")
        return cls(
            state,
            group,
            names[: k + len(group)],
            _until(state, last=last),
            large,
            local,
        )

    @classmethod
    def before_model(
        cls, state: SearchState, names: Sequence[str], k: int, local: LocalSearch | None = None
    ) -> TierRun:
        """Begin a run of a large round through the phases that need no model.

        They treat all cost tiers together, so no time is reserved for the lower ones.
        """
        costs = {tier.name for tier in state.incumbent.valuation.tiers if tier.sense == "min"}
        last = all(name in costs or state.closed(name) for name in names[k:])
        return cls(
            state,
            names[k : k + 1],
            names[: k + 1],
            _until(state, last=last),
            True,
            local,
        )

    @property
    def params(self) -> SearchParams:
        """Shares and thresholds."""
        return self.state.params

    @property
    def name(self) -> str:
        """The tier that is bounded."""
        return self.group[0]

    def open(self) -> bool:
        """Whether there is time, and the first tier is not closed."""
        return not self.until.expired and not self.done()

    def done(self) -> bool:
        """Whether the first tier needs no other run, or there is no time for one."""
        state = self.state
        return state.interrupted or _seconds(state) <= 0 or state.closed(self.name) or state.moved()


def _seconds(state: SearchState) -> float:
    """Return the remaining seconds, minus the reserve for ordering the last solution."""
    params = state.params
    spare = min(params.max_order_reserve, params.order_reserve_share * state.options.time_limit)
    return max(state.seconds_left - spare, 0.0)


def _until(state: SearchState, *, last: bool) -> Deadline:
    """Return when a run ends: time is kept to put the last solution in order, and for open tiers below."""
    return Deadline.after(_seconds(state) * (1.0 if last else state.params.tier_share))
