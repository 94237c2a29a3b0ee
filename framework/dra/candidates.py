"""The devices of a node that match a request's selectors, in the order in which the search tries them.

Selectors are evaluated on all devices at once, but errors are deferred: as upstream, one counts only if the
search reaches that device.
"""

from collections.abc import Iterator
from typing import NamedTuple

from .devices import Device, View
from .selection import AllocatorError, Selection


class DeviceCandidate(NamedTuple):
    """A matching device, or an error that ends the search if the search gets this far.

    A selector's error is skipped if its `device` is in use. The error of an invalid pool has no device.
    """

    device: Device | None
    error: AllocatorError | None


def candidates(view: View, selection: Selection | None) -> tuple[DeviceCandidate, ...]:
    """Return the candidates of a selection; none for a class that does not exist."""
    if selection is None:
        return ()
    matches: tuple[DeviceCandidate, ...] | None = view.cache.get(selection.number)
    if matches is None:
        shape, devices = view.shape(selection.attributes), view.devices
        if shape not in selection.positions:
            selection.positions[shape] = list(_scan(view, selection))
        matches = view.cache[selection.number] = tuple(
            [
                DeviceCandidate(None if k is None else devices[k], error)
                for k, error in selection.positions[shape]
            ]
        )
    return matches


def _scan(view: View, selection: Selection) -> Iterator[tuple[int | None, AllocatorError | None]]:
    """Yield the candidates of a selection, with each device as its position in the view."""
    start = 0
    for pool in view.pools:
        if pool.invalid and not view.skips_invalid_pools:
            yield None, AllocatorError(f"pool {pool.name} is invalid: {pool.invalid}")
        for position, device in enumerate(pool.devices, start):
            if device.has_disabled_binding_conditions:
                continue
            match = selection.match(device)
            if isinstance(match, AllocatorError):
                yield position, match
            elif match and device.accessible_from(view.node):
                yield position, None
        start += len(pool.devices)
