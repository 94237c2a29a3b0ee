"""A fast path that allocates device shares without a search.

It applies to one unconstrained claim with one request for shared, single-capacity devices. Such devices are
independent, so `search` would return the first ones with enough capacity, or fail if there are too few. All
other cases, including those that could time out, go to `search`.

Eligible devices are computed once for nodes with equivalent devices.

A device is *plain* if the fast path can handle it (`_is_plain`). A `View` holds the devices that one node can
access, and `Shares.want` is the request.
"""

from typing import TYPE_CHECKING, Final, NamedTuple

from .allocation import Pick
from .candidates import candidates
from .claims import MAX_RESULTS, Alternative, ClaimSpec
from .taints import tolerated

if TYPE_CHECKING:
    from collections.abc import Hashable, Sequence
    from fractions import Fraction

    from .capacity import Amounts
    from .devices import Device, View
    from .partial_allocation import Usage

MAX_DEVICES: Final = 12
"""The most candidates for which a multi-device search always finishes, even if it tries every subset."""


class Share(NamedTuple):
    """The share of a device that a request consumes.

    Attributes
    ----------
    position : int
        The device's index among all that the node can access.
    capacity : str
        The full name of its one capacity.
    consumed : dict
        The amount that the request consumes.
    max_used : Fraction
        The largest amount that other claims may have consumed for the request to still fit.
    """

    position: int
    capacity: str
    consumed: "Amounts"
    max_used: "Fraction"


class Shares(NamedTuple):
    """The devices that can provide a request's share, in order."""

    want: Alternative
    devices: "tuple[Share, ...]"

    def first(self, view: "View", usage: "Usage") -> list[list[Pick]] | None:
        """Return the first devices with enough free capacity, as `search.allocate` does; None if too few."""
        devices = _Devices.of(view).devices
        picks: list[Pick] = []
        for position, capacity, consumed, max_used in self.devices:
            device = devices[position]
            used = usage.consumed(device.identity).get(capacity)
            if (used is None or used <= max_used) and not usage.in_use(device.identity):
                picks.append(Pick(self.want, device, consumed))
                if len(picks) == self.want.count:
                    return [picks]
        return None


def plain_shares(view: "View", specs: "Sequence[ClaimSpec]", *, repeated: bool) -> Shares | None:
    """Compute the claims' possible shares of a view's devices; None if that needs a search.

    Parameters
    ----------
    view : View
    specs : sequence of ClaimSpec
    repeated : bool
        Whether a request may have several shares of one device.
    """
    if len(specs) != 1:
        return None
    [spec] = specs
    shape = _Devices.of(view).shape
    if shape is None:
        return None
    key = (shape, repeated)
    if key not in spec.cache:
        spec.cache[key] = _compute_shares(view, spec, repeated=repeated)
    shares: Shares | None = spec.cache[key]
    return shares


class _Devices(NamedTuple):
    """The devices of a view, in order.

    `shape` is equal for views with equivalent devices, and None if the fast path does not apply to the view.
    """

    devices: "tuple[Device, ...]"
    shape: "Hashable"

    @classmethod
    def of(cls, view: "View") -> "_Devices":
        entry: _Devices | None = view.cache.get("devices in order")
        if entry is None:
            devices = tuple(device for pool in view.pools for device in pool.devices)
            plain = not any(pool.invalid for pool in view.pools) and all(map(_is_plain, devices))
            shape = tuple(map(_equivalence_key, devices))
            entry = view.cache["devices in order"] = cls(devices, shape if plain else None)
        return entry


def _equivalence_key(device: "Device") -> "Hashable":
    """Return everything about a plain device that decides whether it can serve a request."""
    return (
        device.content,  # with the next, decides whether `candidates` lists it
        device.has_disabled_binding_conditions,
        device.capacity_class,  # the rest is read by `_share`
        device.needs_disabled_gate,
        device.taints,
    )


def _is_plain(device: "Device") -> bool:
    """Whether a device is shared, has one capacity and no counters, and has no node selection of its own."""
    plain = device.shared and not device.counters and device.nodes is None
    return plain and len(device.spec.capacity) == 1


def _compute_shares(view: "View", spec: ClaimSpec, *, repeated: bool) -> Shares | None:
    """Return the shares that the view's devices offer a claim; None if the claim needs the search."""
    if spec.constraints or spec.constraint_error is not None or len(spec.requests) != 1:
        return None
    [request] = spec.requests
    if len(request.alternatives) != 1:
        return None
    [alternative] = request.alternatives
    if (
        alternative.error is not None
        or alternative.all_devices
        or alternative.admin
        or not 0 < alternative.count <= MAX_RESULTS
    ):
        return None
    matches = candidates(view, alternative.selection)
    if alternative.count > 1 and (repeated or len(matches) > MAX_DEVICES):
        return None
    if any(error is not None for _, error in matches):
        return None
    matching = {device.number for device, _ in matches if device is not None}
    devices = enumerate(_Devices.of(view).devices)
    shares = (
        _share(alternative, position, device) for position, device in devices if device.number in matching
    )
    return Shares(alternative, tuple(share for share in shares if share is not None))


def _share(alternative: Alternative, position: int, device: "Device") -> Share | None:
    """Return an alternative's consumption of a plain device; None if the device cannot serve it."""
    consumed = alternative.consumption(device)
    if (
        consumed is None
        or device.needs_disabled_gate
        or not tolerated(device.taints, alternative.tolerations)
    ):
        return None
    [(name, amount)] = consumed.items()
    [capacity] = device.spec.capacity.values()
    max_used = capacity.value - amount
    return Share(position, name, consumed, max_used) if max_used >= 0 else None
