"""The devices of a view that match a selection, in order and cached.

Selectors are evaluated on all devices at once, but errors are deferred: as upstream, one counts only if the
search reaches that device.
"""

from collections.abc import Iterator
from typing import NamedTuple

from .devices import Device, View
from .selection import Refusal, Selection


class Candidate(NamedTuple):
    """A matching device, or an error that ends a search which reaches it.

    An error is skipped if its `device` is in use. A pool's error has no device.
    """

    device: Device | None
    refusal: Refusal | None


def candidates(view: View, selection: Selection | None) -> tuple[Candidate, ...]:
    """Return the candidates of a selection; none for a class that does not exist."""
    if selection is None:
        return ()
    found: tuple[Candidate, ...] | None = view.found.get(selection.number)
    if found is None:
        found = view.found[selection.number] = tuple(_look(view, selection))
    return found


def _look(view: View, selection: Selection) -> Iterator[Candidate]:
    for pool in view.pools:
        if pool.invalid and not view.tolerant:
            yield Candidate(None, Refusal(f"pool {pool.name} is invalid: {pool.invalid}"))
        for device in pool.devices:
            if device.hidden:
                continue
            answer = selection.answer(device)
            if isinstance(answer, Refusal):
                yield Candidate(device, answer)
            elif answer and device.reached_from(view.node):
                yield Candidate(device, None)
