"""Provisioning on several threads, each of which remembers the model that it works on."""

import importlib
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest

from kubestow.solver.search.draft_methods import Patterns


@pytest.mark.slow
def test_draft_may_be_changed_by_a_thread_that_did_not_begin_it(monkeypatch):
    monkeypatch.syspath_prepend(Path(__file__).parents[2])
    measure = importlib.import_module("benchmarks.provision").measure
    change_draft = Patterns._change_draft  # noqa: SLF001

    def in_another_thread(*arguments):
        with ThreadPoolExecutor(1) as pool:
            return pool.submit(change_draft, *arguments).result()

    monkeypatch.setattr(Patterns, "_change_draft", in_another_thread)
    assert measure("generated", 12, 4, 6)["bought"]
