"""Limits of large-neighbourhood search."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Final


@dataclass(frozen=True, kw_only=True)
class LnsParams:
    """Sizes are in nodes and limits in seconds."""

    first_size: int = 4
    min_size: int = 2
    max_size: int = 400
    growth: float = 1.02  # of an operator's size after a step that was proven within `sub_limit`
    shrinkage: float = 0.9  # after a step that was not proven, or took `slow_factor` times as long
    slow_factor: float = 3
    sub_limit: float = 0.02  # target time of a step; it grows at a stall and shrinks after a gain
    max_sub_limit: float = 0.5
    sub_limit_growth: float = 2
    sub_limit_shrinkage: float = 1.5
    step_time_factor: float = 4  # multiple of `sub_limit` at which a step is abandoned
    stall_sweeps: int = 10  # a stall is this many idle steps per `first_size` nodes, plus `stall_steps`
    stall_steps: int = 50
    decay: float = 0.98  # of an operator's record at each of its steps
    prior_gains: float = 1.0  # the record that each operator starts with
    prior_seconds: float = 2.0
    exploration: float = 0.2  # share of uniform draws
    group_preference: float = 0.8  # chance of drawing a group with unplaced members
    noises: tuple[float, ...] = (0.1, 0.3)  # scales of the noise on free capacity
    max_free: int = 20_000  # auxiliary variables that a step frees
    max_distance: int = 4  # rows between a freed node and such a variable
    unhinted_every: int = 2  # every n-th step drops the hint, to diversify
    max_empty_draws: int = 50  # neighbourhoods without a choice after which the search ends


DEFAULT: Final = LnsParams()
