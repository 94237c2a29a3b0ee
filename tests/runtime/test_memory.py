"""Context managers that pause the garbage collector."""

import gc
import weakref

import pytest

import kubestow as ks
from kubestow.api.monitoring import Monitor
from kubestow.runtime.memory import bulk_allocation, collect_if_due, collection_paused, reading_input
from kubestow.solver.engines.engine import Processes
from kubestow.solver.options import SolveOptions


def is_in(objects, target):
    return any(item is target for item in objects)


@pytest.mark.slow
def test_bulk_allocation_moves_objects_to_oldest_generation():
    with bulk_allocation():
        assert not gc.isenabled()
        allocated = [{}]
    assert gc.isenabled()
    assert is_in(gc.get_objects(generation=2), allocated)


@pytest.mark.slow
def test_paused_collection_keeps_objects_young():
    with collection_paused():
        assert not gc.isenabled()
        allocated = [{}]
    assert gc.isenabled()
    assert not is_in(gc.get_objects(generation=2), allocated)


@pytest.mark.slow
def test_bulk_allocation_keeps_frozen_objects_and_counts_them_once(monkeypatch):
    monkeypatch.setattr("kubestow.runtime.memory._is_heap_frozen", False)
    gc.freeze()
    try:
        with bulk_allocation():
            pass
        assert gc.get_freeze_count() > 0
        monkeypatch.setattr(gc, "get_freeze_count", pytest.fail)
        with bulk_allocation():
            pass
    finally:
        gc.unfreeze()


def counts_frozen_objects(_shared, _task, _listener):
    calls = []
    gc.get_freeze_count = lambda: calls.append(1) or 1  # this process ends with the task
    with bulk_allocation():
        pass
    return bool(calls)


def test_bulk_allocation_in_a_worker_does_not_walk_the_inherited_objects():
    assert list(Processes(1).run(counts_frozen_objects, None, [None], print)) == [(0, False)]


@pytest.fixture
def _without_collection():
    gc.disable()
    yield
    gc.enable()


@pytest.mark.usefixtures("_without_collection")
def test_bulk_allocation_keeps_collection_disabled():
    with bulk_allocation():
        pass
    assert not gc.isenabled()


class Cycle:
    def __init__(self):
        self.itself = self


def old_garbage():
    with bulk_allocation():
        return weakref.ref(Cycle())


@pytest.mark.slow
@pytest.mark.parametrize(
    "next_round",
    [
        lambda: ks.greedy("guard-service"),
        lambda: Monitor(lambda: ks.load("guard-service"), SolveOptions(workers=1)).round(),
    ],
    ids=["operation", "exporter"],
)
def test_next_round_frees_the_cycles_of_a_bulk_allocation(monkeypatch, next_round):
    garbage = old_garbage()
    monkeypatch.setattr("kubestow.runtime.memory._blocks_after_collection", 0)
    next_round()
    assert garbage() is None


def test_collection_waits_until_the_heap_has_grown_by_a_tenth(monkeypatch):
    collections, counts = [], []
    with monkeypatch.context() as patch:
        patch.setattr("kubestow.runtime.memory._blocks_after_collection", 1000)
        patch.setattr(gc, "collect", lambda: collections.append(1))
        for blocks in (1050, 1150, 1200, 1300):
            patch.setattr("sys.getallocatedblocks", lambda blocks=blocks: blocks)
            collect_if_due()
            counts.append(len(collections))
    assert counts == [0, 1, 1, 2]


@pytest.mark.parametrize("before", [None, 1000], ids=["first round", "later round"])
def test_reading_an_input_makes_no_collection_due(monkeypatch, before):
    with monkeypatch.context() as patch:
        patch.setattr("kubestow.runtime.memory._blocks_after_collection", before)
        patch.setattr(gc, "collect", pytest.fail)
        patch.setattr("sys.getallocatedblocks", iter([1000, 5000, 5000]).__next__)
        with reading_input():
            assert not gc.isenabled()
        collect_if_due()
