"""The built-in schedulers of a simulation (docs/simulate.md)."""

from typing import Final, NamedTuple


class BuiltInScheduler(NamedTuple):
    """What a scheduler knows, and whether it also runs on a single round."""

    knows_run_times: bool
    needs_scenario: bool = True


BUILT_IN_SCHEDULERS: Final = {
    "greedy": BuiltInScheduler(knows_run_times=False, needs_scenario=False),
    "optimal": BuiltInScheduler(knows_run_times=False, needs_scenario=False),
    "fifo": BuiltInScheduler(knows_run_times=False),
    "shortest-first": BuiltInScheduler(knows_run_times=True),
    "easy-backfill": BuiltInScheduler(knows_run_times=True),
    "shortest-backfill": BuiltInScheduler(knows_run_times=True),
    "hindsight": BuiltInScheduler(knows_run_times=True),
}
"""`planners.simulate.scenarios.simulation_of` runs each."""
