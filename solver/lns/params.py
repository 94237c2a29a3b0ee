"""The tuning parameters of large-neighbourhood search."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Final


@dataclass(frozen=True, kw_only=True)
class LnsParams:
    """The parameters. A size is the number of nodes that a step may change, and times are in seconds."""

    first_size: int = 4
    min_size: int = 2
    max_size: int = 400
    growth: float = 1.02  # factor on an operator's size after a step is solved optimally within its target
    shrinkage: float = 0.9  # factor after a step is not solved optimally, or is slow
    slow_factor: float = 3  # a step is slow if it takes more than this multiple of its target time
    step_seconds: float = 0.02  # target time of a step; grows at a stall, shrinks after an improvement
    max_step_seconds: float = 0.5
    step_seconds_growth: float = 2
    step_seconds_shrinkage: float = 1.5
    step_time_factor: float = 4  # multiple of the target time at which a step is abandoned
    # The search has stalled after stall_sweeps * nodes / first_size + stall_steps steps without improvement.
    stall_sweeps: int = 10
    stall_steps: int = 50
    decay: float = 0.98  # factor on an operator's recorded improvements and time at each of its steps
    prior_gains: float = 1.0  # the improvements and time that each operator starts with
    prior_seconds: float = 2.0
    exploration: float = 0.2  # chance of choosing an operator uniformly instead of by its success
    group_preference: float = 0.8  # chance of drawing a group with unplaced members
    noises: tuple[float, ...] = (0.1, 0.3)  # scales of the noise on free capacity
    max_free: int = 20_000  # a step frees auxiliary variables only up to this total of free variables
    max_distance: int = 4  # longest chain of rows from a chosen node to a freed auxiliary variable
    unhinted_every: int = 2  # every n-th step drops the hint, to diversify
    max_empty_draws: int = 50  # the search ends after this many neighbourhoods with nothing to change


DEFAULT: Final = LnsParams()
