"""A fast path that allocates devices without a search.

It applies to one unconstrained claim with one request, for one device or for devices without counters. The
choices are then independent, so `search` would return the first available devices, or fail if there are too
few. All other cases, including those that could time out or leak counters, go to `search`.

Eligible devices are computed once for the views of one shape. A `View` holds the devices that one node can
access, and `Shares.want` is the request. The share of an exclusive device is the whole device.
"""

from typing import TYPE_CHECKING, Final, NamedTuple

from .allocation import Pick
from .candidates import candidates
from .capacity import is_within
from .claims import MAX_RESULTS, Alternative, ClaimSpec
from .taints import tolerated

if TYPE_CHECKING:
    from collections.abc import Sequence

    from .capacity import Amounts, UsageLimits
    from .counters import Counters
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
    consumed : dict or None
        The amounts that the request consumes; None for an exclusive device.
    limits : tuple
        The most that other claims may have consumed for the request to still fit.
    """

    position: int
    consumed: Amounts | None
    limits: UsageLimits


class Shares(NamedTuple):
    """The devices that can provide a request's share, in order."""

    want: Alternative
    devices: tuple[Share, ...]

    def first(self, view: View, usage: Usage, counters: Counters) -> list[list[Pick]] | None:
        """Return the first available devices, as `search.allocate` does; None if there are too few."""
        devices = view.devices
        picks: list[Pick] = []
        scope, free = None, 0
        for position, consumed, limits in self.devices:
            device = devices[position]
            _, packed, guards = device.demand
            if guards:
                if device.slice.scope is not scope:
                    scope = device.slice.scope
                    free = counters.free(scope, usage.counters_used(scope))
                is_exhausted = (free - packed) & guards != guards  # `CounterDemand.fits`, inlined
                if is_exhausted and not (device.shared and usage.is_held(device.identity)):
                    continue
            if (limits and not is_within(usage.consumed(device.identity), limits)) or usage.in_use(
                device.identity
            ):
                continue
            picks.append(Pick(self.want, device, consumed))
            if len(picks) == self.want.count:
                return [picks]
        return None


def plain_shares(view: View, specs: Sequence[ClaimSpec], *, repeated: bool) -> Shares | None:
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
    key = (view.shape(spec.attributes), repeated)
    if key not in spec.cache:
        spec.cache[key] = _compute_shares(view, spec, repeated=repeated)
    shares: Shares | None = spec.cache[key]
    return shares


def _compute_shares(view: View, spec: ClaimSpec, *, repeated: bool) -> Shares | None:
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
    if any(error is not None for _, error in matches) or any(pool.invalid for pool in view.pools):
        return None
    matching = {device for device, _ in matches if device is not None}
    several = alternative.count > 1
    if several and (len(matches) > MAX_DEVICES or (repeated and any(device.shared for device in matching))):
        return None
    if any(device.demand.guards and (several or device.taints) for device in matching):
        return None
    shares = (_share(alternative, k, device) for k, device in enumerate(view.devices) if device in matching)
    return Shares(alternative, tuple(share for share in shares if share is not None))


def _share(alternative: Alternative, position: int, device: Device) -> Share | None:
    """Return an alternative's consumption of a device; None if the device cannot serve it."""
    if device.needs_disabled_gate or not tolerated(device.taints, alternative.tolerations):
        return None
    if (device.shared or alternative.capacity_requests) and alternative.consumption(device) is None:
        return None
    if not device.shared:
        return Share(position, None, ())
    return Share(position, alternative.consumption(device), alternative.usage_limits(device))
