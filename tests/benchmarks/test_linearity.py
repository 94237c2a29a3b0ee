"""The work outside the search grows linearly with the input. Calls are counted, not timed."""

import importlib
import sys
from pathlib import Path

import pytest

import kubestow


@pytest.fixture
def linearity(monkeypatch):
    """The benchmark's module, which is in the checkout and not installed."""
    monkeypatch.syspath_prepend(str(Path(kubestow.__file__).parent))
    return importlib.import_module("benchmarks.linearity")


def count_calls(linearity, dimension, size):
    """Return the number of Python function calls and generator steps in all stages."""
    content, calls = linearity.cluster_text(dimension, size), 0

    def count(frame, event, argument):
        nonlocal calls
        calls += 1

    previous = sys.gettrace()
    sys.settrace(count)
    try:
        linearity.run_stages(content, lambda stage: None)
    finally:
        sys.settrace(previous)
    return calls


@pytest.mark.slow
@pytest.mark.parametrize("dimension", ["workloads", "requests", "terms", "pdbs", "namespaces", "labels"])
def test_ten_times_the_input_takes_at_most_eleven_times_the_calls(linearity, dimension):
    # Warm up imports and schema caches.
    linearity.run_stages(linearity.cluster_text(dimension, 4), lambda stage: None)
    assert count_calls(linearity, dimension, 200) <= 11 * count_calls(linearity, dimension, 20)
