"""Build HTML pages, figures and statistics from stored results, for `report` and `study-report`."""

from __future__ import annotations

from contextlib import contextmanager
from dataclasses import replace
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final

from ..framework.build import build_cluster
from ..instances import stored_results
from ..instances.parsing.files import read_file
from ..models.errors import KubestowError
from ..models.eviction_limits import EvictionLimits
from ..models.kubernetes.kube_version import KubeVersion
from ..models.results.study import Study
from ..outcomes.replay import ReplayFailure
from ..reports.html.reading import (
    EXPECTED_DOCUMENT,
    INSTALL,
    ChangeAnswer,
    Document,
    Rounds,
    Simulated,
    read_document,
)
from ..reports.html.timeline import timelines
from ..reports.html.whys import read_whys
from ..reports.plots.figures import draw
from ..reports.plots.images import save
from ..reports.plots.studies import figure_of, images_of
from ..reports.rounds.outcomes import SAME_RULES
from ..reports.studies.formats import statistics_csv, statistics_latex, statistics_markdown
from ..studies.folder import MANIFEST
from ..studies.report import report_of
from ..studies.statistics.intervals import Intervals
from .reopen import reopen

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from ..models.results.study_report import StudyReport
    from ..models.snapshot import Snapshot
    from ..outcomes.outcome import SolvedRound
    from ..runtime.progress import ProgressListener


def read_result(path: str) -> Document | ChangeAnswer:
    """Read the JSON or YAML output of a command."""
    return read_document(*stored_results.read_result(path, EXPECTED_DOCUMENT))


class Report:
    """A result with its replayed plans, its simulation log and the answers of `explain --why`."""

    def __init__(
        self,
        result: Document | ChangeAnswer,
        snapshot: Snapshot | None,
        log: str | None,
        whys: Sequence[str],
        watch: ProgressListener,
    ) -> None:
        self._result, self._snapshot = result, snapshot
        self._solved = self._timelines = None
        if isinstance(result, Rounds):
            self._solved = None if snapshot is None else _replay_plans(result, snapshot, watch)
            expected = "an answer of explain --why -o json"
            self._why_headlines = read_whys(
                [stored_results.read_result(why, expected) for why in whys], result
            )
        elif isinstance(result, Simulated) and log is not None:
            self._timelines = timelines(result, *read_file(log, "one log"))

    def plot(self, path: str, figure: str | None) -> None:
        """Write one figure."""
        if isinstance(self._result, ChangeAnswer):
            raise KubestowError("a planner's answer has no figure")
        draw(path, self._result, figure, self._solved, self._timelines)

    def page(self, topology_key: str | None, source: str = "", file: str = "-") -> str:
        """Return the HTML page, whose commands name the input as `source` and the result as `file`."""
        with _report_extra("kubestow report"):
            from ..reports.html.page import changes_page, round_page, simulation_page, study_page
        match result := self._result:
            case Study():
                return study_page(result)
            case Rounds():
                return round_page(result, self._solved, topology_key, self._why_headlines, source)
            case Simulated():
                return simulation_page(result, self._timelines)
            case _:
                return changes_page(result, self._snapshot, file)


def _replay_plans(rounds: Rounds, snapshot: Snapshot, watch: ProgressListener) -> dict[str, SolvedRound]:
    first = next(iter(rounds.plans.values()))
    snapshot = replace(snapshot, limits=EvictionLimits.of(first), weight_by=first.weight_by)
    # The plans of an upgrade are named after their releases, and each needs a cluster of its own release.
    shared = None if rounds.upgrade else build_cluster(snapshot, watch)
    solved = {}
    for name, plan in rounds.plans.items():
        cluster = shared or build_cluster(replace(snapshot, kube_version=KubeVersion.parse(name)))
        if name == SAME_RULES:
            cluster = build_cluster(replace(snapshot, limits=EvictionLimits.of(plan)))
        try:
            solved[name] = reopen(cluster, plan, watch)
        except ReplayFailure as error:
            hint = "a report needs the plan's instance, loaded with the same options"
            raise ReplayFailure(f"{snapshot.name}: {error} ({hint})") from None
    return solved


@contextmanager
def _report_extra(feature: str) -> Iterator[None]:
    """Turn a missing package of the `report` extra into an error that names the feature that needs it."""
    try:
        yield
    except ModuleNotFoundError as error:
        raise KubestowError(f"{feature} needs {error.name}: {INSTALL}") from None


def is_study(path: str) -> bool:
    """Whether a path is the folder of a study."""
    return (Path(path) / MANIFEST).is_file()


def study_statistics(
    folder: str,
    plot: str | None,
    figure: str,
    parameter: str | None = None,
    tier: str | Sequence[str] | None = None,
    baseline: str | None = None,
    **settings: Any,
) -> StudyReport:
    """Compute the statistics of a study folder, and write a figure to `plot`."""
    report = report_of(folder, Intervals(**settings), tier, baseline)
    if not figure and report.effects:
        figure = "effects"
    figure = figure or ("survival" if report.survival and parameter is None else "values")
    if plot is not None:
        save(plot, lambda: figure_of(report, figure, parameter))
    return report


def page_of_study(path: str) -> str:
    """Return the page of a study folder."""
    return _statistics_page(report_of(path))


def _statistics_page(report: StudyReport, table: str | None = None) -> str:
    with _report_extra("-o html"):
        from ..reports.html.page import statistics_page
    return statistics_page(report, {} if table else images_of(report), table)


STUDY_FORMATS: Final = {
    "csv": statistics_csv,
    "markdown": statistics_markdown,
    "latex": statistics_latex,
    "html": _statistics_page,
}
