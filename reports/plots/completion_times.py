"""The figure of a simulation's completion times: each scheduler's cumulative distribution."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, Final

import numpy as np

from ...models.errors import KubestowError
from .images import new_figure
from .study_styles import scheduler_legend, scheduler_styles, time_unit

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping

    from matplotlib.figure import Figure

_LOG_SCALE_RATIO: Final = 100
"""The axis is logarithmic if the longest time is at least this multiple of the tenth percentile."""

_MAX_STEPS: Final = 2000
"""More steps would only make the file larger."""


def completion_times(jobs: Iterable[Mapping[str, Any]]) -> Figure:
    """Draw the share of the measured jobs that completed within a time, which unfinished jobs lower."""
    seconds: dict[str, list[float]] = {}
    for job in jobs:
        if job["measured"] and job["completionSeconds"] is not None:
            is_completed = job["state"] == "completed"
            seconds.setdefault(job["scheduler"], []).append(
                job["completionSeconds"] if is_completed else np.inf
            )
    finite = [time for times in seconds.values() for time in times if time < np.inf]
    if not finite:
        raise KubestowError("plot: no job has completed; give the jobs a run time, or lengthen the duration")
    is_logarithmic = 0 < _LOG_SCALE_RATIO * np.percentile(finite, 10) <= max(finite)
    unit, unit_seconds = time_unit(float(np.median(finite)) if is_logarithmic else max(finite))
    figure = new_figure(width=5.0, height=3.4)
    axes = figure.add_subplot()
    styles = scheduler_styles(seconds)
    for scheduler, times in seconds.items():
        ordered = np.sort([time for time in times if time < np.inf])
        ranks = np.unique(np.linspace(1, len(ordered), min(len(ordered), _MAX_STEPS)).round().astype(int))
        ends = np.array([min(finite), *ordered[ranks - 1], max(finite)])
        shares = 100 * np.array([0, *ranks, len(ordered)]) / len(times)
        axes.step(ends / unit_seconds, shares, where="post", **{**styles[scheduler], "marker": ""})
    if is_logarithmic:
        axes.set_xscale("log")
        axes.xaxis.set_major_formatter(lambda time, _: f"{time:,.10g}")
    else:
        axes.set_xlim(left=0)
    axes.set_ylim(0, 102)
    axes.set_xlabel(f"time from arrival to completion ({unit}{', log scale' if is_logarithmic else ''})")
    axes.set_ylabel("jobs completed (%)")
    axes.grid(color="#e4e4e4")
    scheduler_legend(figure, styles, marker="")
    return figure
