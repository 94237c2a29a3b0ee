"""Execute a study's remaining runs in parallel, saving each before it is reported.

A *run* solves one instance with one scheduler, set of settings and seed (`plan.Run`). An *engine* executes
runs in worker processes, and returns `Lost` for a run whose process died.
"""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

from ..models.errors import KubestowError
from ..models.results.study import ERROR
from ..models.results.study_row import conditions_in
from ..models.results.study_run import StudySession
from ..solver.engines.base import Lost
from ..solver.engines.engine import engine_for
from .rows import failed

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator, Sequence

    from ..solver.engines.base import Work
    from ..solver.options import SolveOptions
    from .folder import StudyWriter
    from .pace import RunCounter
    from .plan import Run
    from .rows import Solved


def execute(
    folder: StudyWriter,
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
    options : SolveOptions
        Only `workers`, `engine` and `dask` are used.
    work : callable
        Executes one run: `solving.solve_run`.
    stopped : callable
        Whether to stop starting runs.
    retry_errors : bool
        Whether to repeat failed runs.
    """
    done = folder.done(errors=not retry_errors)
    remaining = [run for run in runs if run.id not in done]
    previously_done = len(runs) - len(remaining)
    completed = 0
    interrupted = False
    listener.begin(len(runs), previously_done)

    submitted: list[Run] = []

    def save(run: Run, solved: Solved) -> None:
        nonlocal completed
        folder.add(solved.rows)
        completed += 1
        listener.finished(run, solved)

    def tasks() -> Iterator[Run]:
        for run in remaining:
            if stopped() or interrupted:
                return
            try:
                # A Dask worker may be on another machine, so it gets the contents of the input files.
                origin = run.instance.origin.packed() if options.engine == "dask" else run.instance.origin
            except KubestowError as error:
                save(run, failed(run, str(error)))
                continue
            submitted.append(run)
            yield replace(run, instance=replace(run.instance, origin=origin))

    def on_update(number: int, update: object) -> None:
        # A run's only update is the message that it has begun.
        listener.started(submitted[number])

    try:
        with engine_for(options, max(1, len(remaining)), isolated=True) as engine:
            for number, result in engine.run(work, None, tasks(), on_update):
                run = submitted[number]
                solved: Solved = failed(run, str(result.error)) if isinstance(result, Lost) else result
                if solved.interrupted:
                    interrupted = True
                    continue
                save(run, solved)
    except KeyboardInterrupt:
        interrupted = True
    planned = {run.id for run in runs}
    stored = folder.rows()
    failures = sum(rows[0].status == ERROR for run, rows in stored.items() if run in planned)
    return StudySession(
        folder=str(folder.path),
        total=len(runs),
        before=previously_done,
        now=completed,
        failed=failures,
        interrupted=interrupted or previously_done + completed < len(runs),
        conditions=conditions_in(rows[0] for run, rows in stored.items() if run in planned),
    )
