"""Running CP-SAT: solver settings, Ctrl-C, statuses, and the conversion of its bound to an integer."""

from __future__ import annotations

import math
from typing import TYPE_CHECKING, Literal

import numpy as np
from ortools.sat.python import cp_model

from ...models.lazy_dataclass import dataclass
from ...runtime import work
from ...runtime.interrupts import run_interruptibly

if TYPE_CHECKING:
    from collections.abc import Callable

    from ...framework.definitions.arrays import Ints
    from ..options import SolveOptions


def cp_solver(seconds: float = math.inf, *, workers: int = 1, seed: int = 0) -> cp_model.CpSolver:
    """Return a solver with CP-SAT's default search settings."""
    solver = cp_model.CpSolver()
    # CP-SAT's own handler would swallow Ctrl-C and would not restore Python's handler afterwards.
    solver.parameters.catch_sigint_signal = False
    solver.parameters.max_time_in_seconds = max(seconds, 0.01)
    solver.parameters.num_workers = workers
    solver.parameters.random_seed = seed
    return solver


def new_solver(options: SolveOptions, seconds: float) -> cp_model.CpSolver:
    """Return a solver without the presolve steps that lose constraints or hints (docs/dependencies.md)."""
    solver = cp_solver(seconds, workers=options.workers, seed=options.seed)
    solver.parameters.presolve_inclusion_work_limit = 0
    solver.parameters.symmetry_level = 0
    if options.workers == 1:
        solver.parameters.max_deterministic_time = max(seconds, 0.01)
    return solver


def make_repeatable(solver: cp_model.CpSolver, work_units: float) -> None:
    """Let a single worker search, with the fullest LP, for at most some work."""
    parameters, deterministic_seconds = solver.parameters, work_units / work.PER_DETERMINISTIC_SECOND
    parameters.num_workers = 1
    parameters.max_deterministic_time = min(parameters.max_deterministic_time, deterministic_seconds)
    parameters.linearization_level = 2  # adds conditional rows, such as those of a zone that exceeds maxSkew


def integer_bound(bound: float, *, maximize: bool) -> int:
    """Convert a float bound on an integer objective; rounding error never makes the result tighter.

    CP-SAT may report 1048576 as 1048575.9999999999, and the error grows with the magnitude.
    """
    tolerance = max(1e-3, 4 * math.ulp(bound))
    return math.floor(bound + tolerance) if maximize else math.ceil(bound - tolerance)


@dataclass(frozen=True)
class Result:
    """The outcome of one run; read the solution from the solver.

    Attributes
    ----------
    has_solution : bool
        Whether there is a solution.
    optimal : bool
        Whether it is optimal, within the solver's gap limit.
    infeasible : bool
        Whether no solution exists; set only for `if_infeasible="proof"`.
    bound : int or None
        A proven bound on the objective, which must have integer coefficients.
    invalid : bool
        Whether CP-SAT rejected the model, usually because a sum may overflow.
    """

    has_solution: bool
    optimal: bool
    infeasible: bool
    bound: int | None
    interrupted: bool
    invalid: bool


class Incumbent(cp_model.CpSolverSolutionCallback):
    """The improving solution that `on_solution` receives; valid only during that call."""

    def __init__(self, listener: Callable[[Incumbent], None], *, maximize: bool) -> None:
        super().__init__()
        self._listener, self._maximize = listener, maximize

    @property
    def bound(self) -> int:
        """The bound on the objective so far."""
        return integer_bound(self.best_objective_bound, maximize=self._maximize)

    def on_solution_callback(self) -> None:
        """Call the listener."""
        self._listener(self)


def solve(
    solver: cp_model.CpSolver,
    model: cp_model.CpModel,
    *,
    if_infeasible: Literal["proof", "no_solution"],
    if_interrupted: Literal["raise", "return"] = "raise",
    on_solution: Callable[[Incumbent], None] | None = None,
    early_bounds: bool = False,
) -> Result:
    """Run a solver on a model.

    Parameters
    ----------
    if_infeasible : {"proof", "no_solution"}
        "proof" if the model admits every case that the caller then rules out. With "no_solution", an
        infeasible model reads like a timeout: no solution and no bound.
    if_interrupted : {"raise", "return"}
        Whether Ctrl-C raises KeyboardInterrupt or returns the result so far.
    early_bounds : bool
        Also report a bound that was proven before any solution was found.
    """
    maximize = model.has_objective() and model.proto.objective.scaling_factor < 0
    callback = None if on_solution is None else Incumbent(on_solution, maximize=maximize)
    bounds: list[float] = []
    if early_bounds:
        solver.best_bound_callback = bounds.append
    if work.is_metering():
        _limit_work_instead_of_time(solver)
    status, interrupted = run_interruptibly(lambda: solver.solve(model, callback), solver.stop_search)
    if work.is_metering():
        model_entries = len(model.proto.variables) + len(model.proto.constraints)
        work.charge(spent(solver) + work.PER_MODEL_ENTRY * model_entries)
    if interrupted and if_interrupted == "raise":
        raise KeyboardInterrupt
    has_solution = status in (cp_model.OPTIMAL, cp_model.FEASIBLE)
    if has_solution:  # without a solution the response may hold 0.0, which is not a bound
        bounds = [solver.best_objective_bound]
    elif status != cp_model.UNKNOWN:
        bounds = []
    return Result(
        has_solution=has_solution,
        optimal=status == cp_model.OPTIMAL,
        infeasible=status == cp_model.INFEASIBLE and if_infeasible == "proof",
        bound=integer_bound(bounds[-1], maximize=maximize) if bounds else None,
        interrupted=interrupted,
        invalid=status == cp_model.MODEL_INVALID,
    )


def _limit_work_instead_of_time(solver: cp_model.CpSolver) -> None:
    """Make a run repeatable, with one worker and a limit on CP-SAT's deterministic time.

    Under a work limit (`runtime.work`), all "seconds" are work units, including the solver's time limit.
    """
    parameters = solver.parameters
    work_units = parameters.max_time_in_seconds
    deterministic_seconds = work_units / work.PER_DETERMINISTIC_SECOND
    parameters.max_deterministic_time = min(parameters.max_deterministic_time, deterministic_seconds)
    parameters.max_time_in_seconds = math.inf
    parameters.num_workers = 1


def spent(solver: cp_model.CpSolver) -> float:
    """Return the seconds of the solver's last run, or its work units under a work limit."""
    if work.is_metering():
        return work.PER_SOLVER_CALL + work.PER_DETERMINISTIC_SECOND * solver.deterministic_time
    return solver.wall_time


def values(source: cp_model.CpSolver | Incumbent) -> Ints:
    """Return the value of every variable in the current solution."""
    return np.array(list(source.response_proto.solution), dtype=np.int64)


def set_hint(model: cp_model.CpModel, solution: Ints | list[int] | None) -> None:
    """Let the next search of a model start from the values of all variables, or from nothing."""
    model.proto.clear_solution_hint()
    if solution is not None:
        model.proto.solution_hint.vars.extend(range(len(solution)))
        model.proto.solution_hint.values.extend(np.asarray(solution).tolist())
