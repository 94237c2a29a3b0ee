"""Solve one round with several methods under the same time limit, each in a separate process.

kubestow's time includes indexing the snapshot, the greedy baseline, the search and the replay. A baseline
solver's time starts after indexing. Its assignment is ordered, replayed through the framework's filters and
evaluated by kubestow's objective. An assignment that fails the replay counts as no plan.
"""

from __future__ import annotations

import multiprocessing
import resource
import time
import traceback
from contextlib import suppress
from dataclasses import asdict, dataclass, field
from importlib import import_module
from typing import TYPE_CHECKING, Any

from kubestow.runtime.deadline import Deadline

from .registry import Column, Row

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence
    from multiprocessing.connection import Connection

    from kubestow.models.plan import Plan
    from kubestow.models.snapshot import Snapshot

BASELINE_SOLVERS = {
    "booleans": "benchmarks.baseline_solvers.booleans",
    "counts": "benchmarks.baseline_solvers.counts",
    "mip": "benchmarks.baseline_solvers.mip",
}
"""The module of each baseline solver."""

PEERS = {"rebalancer": "benchmarks.baseline_solvers.rebalancer"}
"""The module of each solver that runs only if a benchmark names it, on one core for the same CPU time."""

METHODS = ("ours", *BASELINE_SOLVERS, "greedy")
"""The keys of the default methods. `ours` is kubestow's solver, and `greedy` its rebuilt kube-scheduler."""

WITHOUT_BASELINE_SOLVERS = ("ours", "greedy")
HEADINGS = {
    "ours": "kubestow",
    "booleans": "Boolean model",
    "counts": "count model",
    "mip": "HiGHS",
    "rebalancer": "Rebalancer",
    "greedy": "greedy",
}

GIB = 2**30
MAX_MEMORY = 10 * GIB
"""The address space that each method may add. A larger model is reported as "out of memory"."""

MAX_PAIRS = 5_000_000
"""Above this many pod-node pairs, the Boolean model needs gigabytes before its search starts."""

MAX_NODES = 5_000
"""Baseline solvers are skipped on larger clusters."""

GRACE_SECONDS = 30.0
"""A method is killed this long after its time limit. The margin covers indexing and the replay."""


@dataclass(frozen=True)
class Result:
    """The result of one method.

    Attributes
    ----------
    values : mapping or None
        The value of each tier, as evaluated by kubestow; None without a plan.
    senses : mapping
        Tier to `max` or `min`.
    bounds : mapping
        The bound of each tier that has one.
    proven : bool
        Whether every tier was proven.
    seconds, peak_mb : float
        Total time and peak memory.
    note : str
        Why there is no plan.
    """

    values: Mapping[str, int] | None = None
    senses: Mapping[str, str] = field(default_factory=dict)
    bounds: Mapping[str, int] = field(default_factory=dict)
    proven: bool = False
    seconds: float = 0.0
    peak_mb: float = 0.0
    note: str = ""

    @property
    def costs(self) -> tuple[int, ...] | None:
        """The tier values as a vector in which smaller is better; None without a plan."""
        if self.values is None:
            return None
        return tuple(-v if self.senses[name] == "max" else v for name, v in self.values.items())


def run_methods(
    snapshot: Snapshot, seconds: float, methods: Sequence[str] | None = None, workers: int = 2
) -> dict[str, Result]:
    """Solve the round with each method; by default, with all that can handle its size."""
    for package in ("ortools.sat.python.cp_model", "highspy"):  # keep imports out of the measured time
        with suppress(ImportError):
            import_module(package)
    methods = methods_for(snapshot) if methods is None else methods
    return {method: _run_in_process(method, snapshot, seconds, workers) for method in methods}


def methods_for(snapshot: Snapshot) -> list[str]:
    """Return the methods that can handle a round of this size."""
    if len(snapshot.nodes) > MAX_NODES:
        return list(WITHOUT_BASELINE_SOLVERS)
    pending = sum(1 for pod in snapshot.pods if not pod.spec.node_name)
    if pending * len(snapshot.nodes) > MAX_PAIRS:
        return [method for method in METHODS if method != "booleans"]
    return list(METHODS)


def _run_in_process(method: str, snapshot: Snapshot, seconds: float, workers: int) -> Result:
    context = multiprocessing.get_context("fork")
    receiver, sender = context.Pipe(duplex=False)
    process = context.Process(target=_solve_in_child, args=(sender, method, snapshot, seconds, workers))
    start = time.monotonic()
    process.start()
    sender.close()
    try:
        if receiver.poll(seconds * (workers if method in PEERS else 1) + GRACE_SECONDS):
            message = receiver.recv()
            if isinstance(message, str):
                raise RuntimeError(f"{method} failed:\n{message}")
            return Result(**message)
        return Result(seconds=time.monotonic() - start, note="over the limit")
    except EOFError:
        return Result(seconds=time.monotonic() - start, note="out of memory")
    finally:
        process.kill()
        process.join()
        receiver.close()


def _solve_in_child(
    connection: Connection, method: str, snapshot: Snapshot, seconds: float, workers: int
) -> None:
    """Send the fields of a `Result` to the parent process, or the traceback as a string."""
    with open("/proc/self/statm") as file:
        limit = int(file.read().split()[0]) * resource.getpagesize() + MAX_MEMORY
    resource.setrlimit(resource.RLIMIT_AS, (limit, limit))
    start = time.monotonic()
    try:
        result = _solve_with(method, snapshot, seconds, workers)
    except MemoryError:
        result = {"note": "out of memory"}
    except Exception:
        connection.send(traceback.format_exc())
        return
    result.setdefault("seconds", time.monotonic() - start)
    peak = resource.getrusage(resource.RUSAGE_SELF).ru_maxrss / 1024  # Linux counts in KiB
    connection.send({**result, "peak_mb": peak})
    connection.close()


def _solve_with(method: str, snapshot: Snapshot, seconds: float, workers: int) -> dict[str, Any]:
    from kubestow.solver.api import solve, solve_greedy
    from kubestow.solver.options import SolveOptions

    if method == "greedy":
        return _plan_fields(solve_greedy(snapshot))
    if method == "ours":
        return _plan_fields(solve(snapshot, SolveOptions(time_limit=seconds, workers=workers)))
    return _run_baseline_solver(method, snapshot, seconds, workers)


def _plan_fields(plan: Plan) -> dict[str, Any]:
    return {
        "values": {tier.name: tier.value for tier in plan.tiers},
        "senses": {tier.name: tier.sense for tier in plan.tiers},
        "bounds": {tier.name: tier.bound for tier in plan.tiers if tier.bound is not None},
        "proven": plan.status == "OPTIMAL",
        "seconds": plan.stats.wall_seconds,
    }


def _run_baseline_solver(method: str, snapshot: Snapshot, seconds: float, workers: int) -> dict[str, Any]:
    from kubestow.encoders.build import build_problem
    from kubestow.framework.build import build_cluster
    from kubestow.outcomes.nominations import derive_nominations
    from kubestow.outcomes.objective import evaluate_outcome
    from kubestow.outcomes.replay import inadmissible
    from kubestow.solver.decoder.sequencer import Sequencer

    problem = build_problem(build_cluster(snapshot))
    module = import_module((BASELINE_SOLVERS | PEERS)[method])
    start = time.monotonic()
    answer = module.plan(problem, seconds, workers)
    fields = {"bounds": dict(answer.bounds), "note": answer.note, "seconds": time.monotonic() - start}
    if answer.assignment is None:
        return fields
    cluster = problem.cluster
    order = Sequencer(problem).order(answer.assignment, Deadline.after(seconds))
    if order.moves is None:
        return {**fields, "note": "its solution has no admissible order"}
    outcome = derive_nominations(cluster, problem.state, order.moves, answer.assignment.allocations)
    error = next(iter(inadmissible(cluster, outcome.moves)), None)
    value = evaluate_outcome(cluster, outcome)
    if error is not None or not value.within_limits:
        return {**fields, "note": f"no plan: {error or 'a guarded victim violates its PDB'}"}
    return {
        **fields,
        "values": value.by_name(),
        "senses": {tier.name: tier.sense for tier in value.tiers},
        "proven": answer.proven,
    }


def is_better(one: Result, other: Result) -> bool:
    """Whether the first result is better than the second. Any plan is better than none."""
    if one.costs is None or other.costs is None:
        return one.costs is not None and other.costs is None
    return one.costs < other.costs


def format_result(result: Result) -> str:
    """Format a table cell: placed pods by priority, then evictions and violations."""
    if result.values is None:
        return f"– ({result.note})" if result.note else "–"
    placed = [value for name, value in result.values.items() if name.startswith("scheduled")]
    evictions = sum(value for name, value in result.values.items() if name.startswith("evicted"))
    violations = sum(value for name, value in result.values.items() if name.startswith("violations"))
    text = " + ".join(f"{value:,}" for value in placed)
    if evictions:
        text += f"; {evictions:,} evicted"
    if violations:
        text += f", {violations:,} violate"
    return text + (" ✓" if result.proven else "")


def format_placement_bounds(result: Result) -> str:
    """Format the bounds of the placement tiers, as `format_result` formats their values."""
    placed = [bound for name, bound in result.bounds.items() if name.startswith("scheduled")]
    return " + ".join(f"{bound:,}" for bound in placed) or "–"


def placement_gap(result: Result) -> float:
    """Return the relative gap of the first unproven placement tier."""
    for name, bound in result.bounds.items():
        if name.startswith("scheduled") and result.values is not None and result.values[name] != bound:
            return (bound - result.values[name]) / bound
    return 0.0


def raw_results(results: Mapping[str, Result]) -> dict[str, Any]:
    """Return the results as a row's `raw` field, from which `with_result_cells` formats the table."""
    return {"raw": {method: asdict(result) for method, result in results.items()}}


def with_result_cells(rows: Sequence[Row]) -> list[dict[str, Any]]:
    """Add formatted table cells to rows of raw results."""
    return [
        {**row, **_cells({method: Result(**fields) for method, fields in row["raw"].items()})} for row in rows
    ]


def _cells(results: Mapping[str, Result]) -> dict[str, Any]:
    ours = results["ours"]
    values = ours.values or {}
    proven_tiers = sum(values.get(name) == bound for name, bound in ours.bounds.items())
    return {
        **dict.fromkeys(HEADINGS, ""),
        **{method: format_result(result) for method, result in results.items()},
        "bound": format_placement_bounds(ours),
        "gap": placement_gap(ours),
        "proven_tiers": f"{proven_tiers} of {len(ours.bounds)}",
        "ours_seconds": ours.seconds,
        "ours_mb": ours.peak_mb,
    }


def method_columns(methods: Sequence[str] = METHODS) -> tuple[Column, ...]:
    """Return the columns that compare these methods."""
    return (
        *(Column(HEADINGS[method], f"{{{method}}}") for method in methods),
        Column("bound", "{bound}"),
        Column("gap", "{gap:.2%}"),
        Column("tiers proven", "{proven_tiers}"),
        Column("kubestow, s", "{ours_seconds:.1f}"),
        Column("MiB", "{ours_mb:,.0f}"),
    )
