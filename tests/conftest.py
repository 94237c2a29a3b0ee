"""Shared test setup: repeatable Hypothesis runs, no network access and plain-text output."""

import gc
import itertools
import os
import signal
import socket
import threading
from pathlib import Path

import pytest
from hypothesis import HealthCheck, settings
from support.paths import ROOT
from support.quick_sample import (
    CostRecorder,
    mark_costly_cases_slow,
    mark_later_seeds_slow,
    stored_costly_cases,
)
from support.sweeps import is_in_slice, parse_slice, sweep_all

import kubestow
from kubestow.runtime.memory import bulk_allocation

# No deadlines, so that slow machines pass, and fixed seeds, so that failures reproduce everywhere.
# To try other seeds: pytest --hypothesis-profile=explore.
settings.register_profile(
    "kubestow", deadline=None, derandomize=True, suppress_health_check=[HealthCheck.too_slow]
)
settings.register_profile("explore", deadline=None, max_examples=1000)
settings.load_profile("kubestow")

# Full collections would otherwise walk all collected tests again and again.
gc.set_threshold(50_000, 10, 10)

# Internal errors of a search are fatal here, and in the processes that tests start.
os.environ["KUBESTOW_STRICT"] = "1"

# Shells start background jobs with SIGINT ignored, and the tests' subprocesses would inherit that.
if signal.getsignal(signal.SIGINT) is signal.SIG_IGN:
    signal.signal(signal.SIGINT, signal.default_int_handler)

# Collected only when named on the command line, as `make test-cluster` does.
collect_ignore = ["cluster"]

_PATH_LENGTH = 71
_FOLDER_NUMBERS = itertools.count()


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption("--sweep", action="store_true", help="all rounds of the sweeps, not a sample of each")
    parser.addoption(
        "--sweep-slice", type=parse_slice, metavar="K/N", help="only this part of the full sweeps"
    )
    parser.addoption("--record-costs", action="store_true", help="measure which cases `make test` omits")


def pytest_configure(config: pytest.Config) -> None:
    installed = Path(kubestow.__file__).parent
    if not installed.samefile(ROOT):
        raise pytest.UsageError(
            f"kubestow is imported from {installed}, not {ROOT}; run `make install` and use .venv"
        )
    config.addinivalue_line("markers", "quick: stays in `make test` even if it is costly")
    if config.getoption("--record-costs"):
        if config.getoption("numprocesses", None):
            raise pytest.UsageError("--record-costs needs a single process; omit -n")
        config.pluginmanager.register(CostRecorder())
    sweep_all(enabled=config.getoption("--sweep") or bool(config.getoption("--sweep-slice")))


@pytest.hookimpl(wrapper=True)
def pytest_collection():
    with bulk_allocation():
        return (yield)


def pytest_collection_modifyitems(config: pytest.Config, items: list[pytest.Item]) -> None:
    if chosen := config.getoption("--sweep-slice"):
        items[:] = [item for item in items if is_in_slice(item, *chosen)]


@pytest.hookimpl(wrapper=True)
def pytest_pycollect_makeitem(collector: pytest.Collector):
    """Receives the cases of one test function in their written order, before any shuffling or selection."""
    collected = yield
    if isinstance(collected, list):
        mark_later_seeds_slow(collected)
        if not collector.config.getoption("--record-costs"):
            mark_costly_cases_slow(collected, stored_costly_cases())
    return collected


@pytest.fixture
def tmp_path(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """An empty folder whose path has the same length in every run, so that reports wrap at the same words."""
    base = tmp_path_factory.getbasetemp()
    path = base / f"case{next(_FOLDER_NUMBERS)}".ljust(_PATH_LENGTH - len(f"{base}/"), "_")
    path.mkdir(mode=0o700)
    return path


@pytest.fixture(autouse=True)
def _no_network(monkeypatch: pytest.MonkeyPatch) -> None:
    """A test that reaches beyond this machine fails at once, with its own line in the traceback."""
    connect = socket.socket.connect

    def refuse(self, address, *args):
        if isinstance(address, tuple) and address[0] not in ("127.0.0.1", "::1", "localhost"):
            raise AssertionError("tests must not use the network")
        return connect(self, address, *args)

    monkeypatch.setattr(socket.socket, "connect", refuse)


@pytest.fixture(autouse=True)
def _ctrl_c() -> None:
    """Reinstall Python's SIGINT handler, which a native solver in an earlier test may have replaced."""
    if threading.current_thread() is threading.main_thread():
        signal.signal(signal.SIGINT, signal.getsignal(signal.SIGINT))


@pytest.fixture(autouse=True)
def _plain(monkeypatch: pytest.MonkeyPatch) -> None:
    """Output is plain text of 120 columns, as in the docs, whatever terminal or test runner is around."""
    monkeypatch.setenv("COLUMNS", "120")
    for name in ("FORCE_COLOR", "NO_COLOR", "TTY_COMPATIBLE", "TTY_INTERACTIVE"):
        monkeypatch.delenv(name, raising=False)
