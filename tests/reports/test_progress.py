"""Live progress messages, which short runs omit."""

import io
import threading

import pytest

from kubestow.reports.terminal.progress import PLAIN_PACE, TERMINAL_PACE, ProgressReport, Step, describe
from kubestow.reports.terminal.verbose_log import VerboseLogger
from kubestow.runtime.lateness import ShortLimitNotice
from kubestow.runtime.progress import URGENT_REMARK
from kubestow.solver.options import Progress

UPDATE = Progress(tier="scheduled[priority=0]", sense="max", incumbent=12, bound=15, seconds=3.0)


class NotifyingStream(io.StringIO):
    """A stream that sets an event once the text `awaited` is written."""

    def __init__(self, terminal: bool = False, awaited: str = "gap 3") -> None:
        super().__init__()
        self.updated = threading.Event()
        self._terminal = terminal
        self._awaited = awaited

    def isatty(self) -> bool:
        return self._terminal

    def write(self, text: str) -> int:
        written = super().write(text)
        if self._awaited in self.getvalue():
            self.updated.set()
        return written


def test_line_shows_tier_incumbent_bound_and_gap():
    assert describe(UPDATE, 3.2) == "3 s  scheduled[priority=0]: best 12, bound 15, gap 3"


def test_unknown_values_are_omitted():
    assert describe(Progress("fallback", "min", None, 0, 1.0), 1.0) == "1 s  fallback: bound 0"
    assert describe(Progress("fallback", "min", None, None, 1.0), 1.0) == "1 s  fallback"
    assert describe(None, 4.0) == "4 s  starting"


@pytest.mark.parametrize(
    "step, expected",
    [
        pytest.param(
            Step("greedy, pass 1: pods", 1200, 8152), "greedy, pass 1: 1,200 of 8,152 pods", id="pods"
        ),
        pytest.param(Step("greedy, pass 1: pods", 0, 8152), "greedy, pass 1: 0 of 8,152 pods", id="none yet"),
        pytest.param(Step("validating: objects", 512), "validating: 512 objects", id="unknown total"),
        pytest.param(Step("finding classes: pods"), "finding classes", id="no count yet"),
        pytest.param(
            Step("discovering API resources"),
            "discovering API resources",
            id="phase without a unit",
        ),
        pytest.param(
            Step("reading a: b.yaml: bytes", 3 << 20, 9 << 20), "reading a: b.yaml: 3 of 9 MiB", id="bytes"
        ),
    ],
)
def test_step_shows_completed_and_total_counts(step, expected):
    assert describe(step, 12.0) == f"12 s  {expected}"


def test_old_update_is_not_shown_as_current():
    step = Step("finding classes: classes", 82, 83)
    assert describe(step, 60.0, age=50.0) == "60 s  working (last step: finding classes)"
    assert describe(Progress("desiredCount", "min", None, None, 1.0), 60.0, age=50.0) == "60 s  searching"
    assert describe(UPDATE, 60.0, age=50.0) == describe(UPDATE, 60.0)


def test_watched_step_is_written():
    file = NotifyingStream(awaited="greedy, pass 1: 1 of 2 pods")
    with ProgressReport(file, pace=(0.0, 0.001)) as progress:
        progress.watch("greedy, pass 1: pods", 1, 2)
        assert file.updated.wait(10)


def test_short_run_prints_nothing():
    file = NotifyingStream()
    with ProgressReport(file) as progress:
        progress(UPDATE)
    assert file.getvalue() == ""


def test_long_run_writes_plain_lines():
    file = NotifyingStream()
    with ProgressReport(file, pace=(0.0, 0.001)) as progress:
        progress(UPDATE)
        assert file.updated.wait(10)
    assert "0 s  scheduled[priority=0]: best 12, bound 15, gap 3\n" in file.getvalue()


def test_short_time_limit_is_announced_before_the_first_plain_line():
    file, notice = NotifyingStream(awaited="--time-limit 40 would do"), ShortLimitNotice()
    notice.show(20)
    try:
        with ProgressReport(file, pace=(3600.0, 3600.0)):
            assert file.updated.wait(10)
    finally:
        notice.close()
    assert not URGENT_REMARK.is_set()


def test_verbose_log_announces_a_short_time_limit_once():
    lines, notice = [], ShortLimitNotice()
    logger = VerboseLogger(lines.append)
    notice.show(20)
    try:
        logger.watch("greedy: pods")
        logger(UPDATE)
    finally:
        notice.close()
    assert sum("--time-limit 40 would do" in line for line in lines) == 1


def test_terminal_receives_progress(monkeypatch):
    monkeypatch.setenv("TERM", "xterm")
    file = NotifyingStream(terminal=True)
    with ProgressReport(file, pace=(0.0, 0.001)) as progress:
        progress(UPDATE)
        assert file.updated.wait(10)


def test_terminal_pace_is_faster_than_log_pace():
    assert TERMINAL_PACE < PLAIN_PACE
