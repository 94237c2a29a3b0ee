"""Pause garbage collection while many objects are allocated, and catch up between rounds."""

import gc
import sys
from collections.abc import Iterator
from contextlib import contextmanager

_GROWTH_PER_COLLECTION = 1.1  # so the cost of full collections is proportional to that of the allocations

_is_heap_frozen = False
_blocks_after_collection: int | None = None  # None before the first round


@contextmanager
def collection_paused() -> Iterator[None]:
    """Disable cyclic garbage collection, since a full one may take longer than the work it interrupts.

    Objects created meanwhile are in the young generation afterwards, as they would be otherwise.
    """
    was_enabled = gc.isenabled()
    gc.disable()
    try:
        yield
    finally:
        if was_enabled:
            gc.enable()


@contextmanager
def bulk_allocation() -> Iterator[None]:
    """Disable cyclic garbage collection while creating many long-lived objects.

    It would traverse millions of new objects and find no garbage. Afterwards they are in the oldest
    generation, which only a full collection traverses. Python does not count them towards its next full
    collection, so a loop over rounds must call `collect_if_due`.
    """
    was_enabled = gc.isenabled()
    with collection_paused():
        try:
            yield
        finally:
            if was_enabled and not _has_frozen_objects():
                # Freezing and unfreezing moves every object to the oldest generation without a collection.
                gc.freeze()
                gc.unfreeze()


def _has_frozen_objects() -> bool:
    """Whether any code has frozen the heap. Counting walks all frozen objects, so a yes is remembered."""
    global _is_heap_frozen
    _is_heap_frozen = _is_heap_frozen or gc.get_freeze_count() > 0
    return _is_heap_frozen


def freeze_heap() -> None:
    """Exempt all existing objects from collection, for the rest of this process."""
    global _is_heap_frozen
    _is_heap_frozen = True
    gc.freeze()


def collect_young() -> None:
    """Collect the young generations, within `bulk_allocation`; old objects are not walked."""
    gc.collect(1)


@contextmanager
def reading_input() -> Iterator[None]:
    """Allocate in bulk, and do not count that growth towards `collect_if_due`: an input is no garbage."""
    global _blocks_after_collection
    before = sys.getallocatedblocks()
    with bulk_allocation():
        yield
    if _blocks_after_collection is not None:
        _blocks_after_collection += max(sys.getallocatedblocks() - before, 0)


def collect_if_due() -> None:
    """Free the reference cycles of earlier rounds if the heap has grown enough. Call it between rounds."""
    global _blocks_after_collection
    if _blocks_after_collection is None:
        _blocks_after_collection = sys.getallocatedblocks()
    elif gc.isenabled() and sys.getallocatedblocks() >= _GROWTH_PER_COLLECTION * _blocks_after_collection:
        gc.collect()
        _blocks_after_collection = sys.getallocatedblocks()
