"""Pause garbage collection while many objects are allocated."""

import gc
from collections.abc import Iterator
from contextlib import contextmanager

_is_heap_frozen = False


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
    generation, which only a full collection traverses.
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
