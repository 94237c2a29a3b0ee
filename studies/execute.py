"""Execute a study's remaining runs in parallel, saving each before it is reported.

A *run* solves one instance with one scheduler, set of settings and seed (`plan.Run`). An *engine* executes
*tasks* in worker processes, and returns `Lost` for a task whose process died. A task is one run, or all runs
of a *case*: an instance under one variant.
"""

from __future__ import annotations

from contextlib import closing
from dataclasses import replace
from functools import partial
from itertools import groupby
from typing import TYPE_CHECKING, Any

from ..models.errors import KubestowError
from ..models.results.study import ERROR, SKIPPED
from ..models.results.study_row import conditions_in
from ..models.results.study_run import StudySession
from ..solver.engines.base import Lost
from .origins import Loaded
from .outputs import record_outputs
from .rows import failed
from .solving import Case
from .workers import run_tasks

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence

    from ..solver.engines.base import Work
    from ..solver.options import SolveOptions
    from .folder import StudyWriter
    from .pace import RunCounter
    from .plan import Run
    from .rows import Solved


def execute(
    folder: StudyWriter | None,
    runs: Sequence[Run],
    options: SolveOptions,
    listener: RunCounter,
    work: Work,
    stopped: Callable[[], bool] = lambda: False,
    *,
    retry_errors: bool = False,
) -> StudySession:
    """Execute the runs that the folder lacks.

    Parameters
    ----------
    folder : StudyWriter or None
        Without a folder, only the listener receives the results, including those that Ctrl-C has cut short.
    options : SolveOptions
        Only `workers`, `engine` and `dask` are used.
    work : callable
        Executes one run: `solving.solve_run`.
    stopped : callable
        Whether to stop starting runs.
    retry_errors : bool
        Whether to repeat failed runs.
    """
    done = folder.done(errors=not retry_errors) if folder else set()
    remaining = _tasks(runs, done, by_case=folder is None)
    previously_done = sum(run.id in done for run in runs)
    completed = 0
    interrupted = False
    listener.begin(len(runs), previously_done)

    def save(task: Sequence[Run], results: Sequence[Solved]) -> None:
        nonlocal completed, interrupted
        for run, solved in zip(task, results, strict=False):  # an interrupted task ends early
            interrupted |= solved.interrupted
            if folder is not None:
                if run.external and solved.outputs:
                    record_outputs(folder.path, run.external.scheduler, solved.outputs)
                if solved.interrupted:
                    continue
                folder.add(solved.rows)
            if run.id not in done:
                completed += 1
                listener.finished(run, solved)

    def on_update(number: int, run_id: object) -> None:
        # A task's only updates are the ids of the runs that begin. It is shown as its first new run.
        shown = next(run for run in remaining[number] if run.id not in done)
        if run_id == shown.id:
            listener.started(shown)

    results = run_tasks(
        partial(_run_task, work),
        remaining,
        options,
        on_update,
        lambda: stopped() or interrupted,
        uses_services=any(run.external and run.external.scheduler.uses_services for run in runs),
        packed=_packed,
    )
    try:
        with closing(results):
            for number, result in results:
                task = remaining[number]
                is_lost = isinstance(result, Lost)
                save(task, [failed(run, str(result.error)) for run in task] if is_lost else result)
    except KeyboardInterrupt:
        interrupted = True
    stored = folder.rows() if folder else {}
    first_rows = [stored[run.id][0] for run in runs if run.id in stored]
    return StudySession(
        folder=str(folder.path) if folder else "",
        total=len(runs),
        before=previously_done,
        now=completed,
        failed=sum(row.status == ERROR for row in first_rows),
        interrupted=interrupted or previously_done + completed < len(runs),
        conditions=conditions_in(first_rows),
        notes=tuple(f"{row.instance}: {row.notes}" for row in first_rows if row.status == SKIPPED),
    )


def _tasks(runs: Sequence[Run], done: set[str], *, by_case: bool) -> list[tuple[Run, ...]]:
    """Return the tasks that have a run left. The runs of a case share a task if one starts from another."""
    tasks: list[tuple[Run, ...]] = []
    for _, group in groupby(runs, lambda run: run.case):
        case = list(group)
        if by_case or any(run.warm_start for run in case):
            # Users' schedulers come first, then the search, which also yields greedy's plan.
            tasks.append(tuple(sorted(case, key=lambda run: (not run.external, run.scheduler == "greedy"))))
        else:
            tasks += [(run,) for run in case]
    return [task for task in tasks if any(run.id not in done for run in task)]


def _packed(task: Sequence[Run]) -> tuple[Run, ...]:
    """Add the contents of its input files to a task. If they cannot be read, its runs fail."""
    instance = task[0].instance
    try:
        origin = instance.origin.packed()
    except KubestowError as error:
        origin = Loaded(str(error), instance.name)
    return tuple(replace(run, instance=replace(instance, origin=origin)) for run in task)


def _run_task(work: Work, shared: object, task: Sequence[Run], report: Callable[[Any], None]) -> list[Solved]:
    """Execute the runs of a task in a worker."""
    case = Case(needs_greedy=any(run.scheduler == "greedy" for run in task))
    results: list[Solved] = []
    for run in task:
        if results and results[-1].interrupted and not (case.greedy and run.scheduler == "greedy"):
            break
        results.append(work(case, run, report))
    return results
