"""Run or resume a study file in a folder."""

from __future__ import annotations

from typing import TYPE_CHECKING

from ..solver.api import load_solver
from .execute import execute
from .folder import uses_release_detection, uses_warm_start, with_disruption, writing
from .plan import plan_of, require_programs
from .reading import read_study
from .rows import versions
from .solving import solve_run
from .user_code import UserCode

if TYPE_CHECKING:
    from collections.abc import Callable
    from pathlib import Path

    from ..models.inputs.study_file import StudyFile
    from ..models.results.study_run import StudySession
    from ..solver.options import SolveOptions
    from .pace import RunCounter
    from .parts import Format


def run_study(
    path: str | Path,
    into: str | Path,
    options: SolveOptions,
    listener: RunCounter,
    stopped: Callable[[], bool] = lambda: False,
    *,
    form: Format = "parquet",
    resume: bool = False,
    retry_errors: bool = False,
) -> StudySession:
    """Execute the study's runs that the folder lacks.

    Parameters
    ----------
    path, into : str or Path
        The study file and the folder.
    options : SolveOptions
        As for `execute`.
    form : str
        The storage format: `parquet` or `csv`.
    resume : bool
        Whether the folder has to hold a study already.

    Raises
    ------
    KubestowError
        If the study cannot start; nothing has run in that case.
    """
    file, study = read_study(path)
    if not uses_release_detection(into):
        study = _with_pinned_releases(study)
    if "warm_start" not in study.model_fields_set:
        study = study.model_copy(update={"warm_start": uses_warm_start(into)})
    study = with_disruption(study, into)
    with UserCode(file).extended(study.extensions):
        runs = plan_of(study, file, into=into)
        require_programs(runs, options)
        with writing(into, study, runs, form, versions(), resume=resume) as folder:
            load_solver()
            return execute(folder, runs, options, listener, solve_run, stopped, retry_errors=retry_errors)


def _with_pinned_releases(study: StudyFile) -> StudyFile:
    """Return the study as if each variant without a `kubeVersion` had named the default release.

    Normally such a variant takes the release from each instance, and its runs have other ids. Pinning lets
    a folder from before that rule keep its finished runs.
    """
    # The value stays the same, but pydantic now lists the field in `model_fields_set`.
    pinned = tuple(v.model_copy(update={"kube_version": v.kube_version}) for v in study.variants)
    return study.model_copy(update={"variants": pinned})
