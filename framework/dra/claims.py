"""Claim requests in the allocator's representation.

Claims with equal `spec.devices` share one `ClaimSpec`, so it does not contain the claim's name.

Source: resource.k8s.io/v1; k8s.io/dynamic-resource-allocation/structured (validateDeviceRequest).
"""

from __future__ import annotations

from dataclasses import field
from typing import TYPE_CHECKING, Any, Final

from ...models.kubernetes import resource_api as api
from ...models.lazy_dataclass import dataclass
from .capacity import Amounts, UsageLimits, capacities, consumption
from .selection import AllocatorError, Selection, Selections

if TYPE_CHECKING:
    from collections.abc import Mapping
    from fractions import Fraction

    from ...models.kubernetes.features import FeatureGates
    from .devices import Device

MAX_RESULTS: Final = 32
"""The largest number of devices that one claim can hold."""


@dataclass(slots=True, eq=False)
class Alternative:
    """A number of devices of one kind: an exact request, or one alternative of a request.

    Attributes
    ----------
    name : str
        The alternative's own name, else the request's.
    request : str
        The request's name.
    result_name : str
        Its name in an allocation: `request`, or `request/alternative`.
    device_class : str
    selection : Selection or None
        None if the class does not exist.
    all_devices : bool
        Whether it requests every device that matches.
    count : int
        The number of devices requested, unless `all_devices` is set.
    admin : bool
        Whether it requests `adminAccess`.
    tolerations : tuple of DeviceToleration
    capacity_requests : dict
        The requested amount of each device capacity, by name.
    error : AllocatorError or None
        Why the allocator rejects it without a search.
    any_spelling : bool
        Whether it finds a capacity both with and without the driver's domain.
    """

    name: str
    request: str
    result_name: str
    device_class: str
    selection: Selection | None
    all_devices: bool
    count: int
    admin: bool
    tolerations: tuple[api.DeviceToleration, ...]
    capacity_requests: Mapping[str, Fraction]
    error: AllocatorError | None
    any_spelling: bool = field(default=False, kw_only=True)
    _consumption: dict[int, Amounts | None] = field(default_factory=dict)
    _usage_limits: dict[int, UsageLimits] = field(default_factory=dict)

    @property
    def names(self) -> frozenset[str]:
        """The names by which a constraint may refer to it."""
        return frozenset((self.request, self.result_name))

    def consumption(self, device: Device) -> Amounts | None:
        """Return the amounts that it consumes of a device's capacities; None if they do not suffice."""
        if device.capacity_class not in self._consumption:
            self._consumption[device.capacity_class] = consumption(
                device.spec, device.id.driver, self.capacity_requests, any_spelling=self.any_spelling
            )
        return self._consumption[device.capacity_class]

    def usage_limits(self, device: Device) -> UsageLimits:
        """Return how much of a device others may consume for its `consumption` to still fit."""
        if device.capacity_class not in self._usage_limits:
            available = capacities(device.spec, device.id.driver)
            self._usage_limits[device.capacity_class] = tuple(
                (name, *(available[name].value - amount).as_integer_ratio())
                for name, amount in (self.consumption(device) or {}).items()
            )
        return self._usage_limits[device.capacity_class]


@dataclass(slots=True, eq=False)
class Request:
    """A request: one exact `Alternative`, or if `prioritized`, the first satisfiable one of a list."""

    name: str
    alternatives: tuple[Alternative, ...]
    prioritized: bool


@dataclass(slots=True, eq=False)
class Constraint:
    """An attribute that the devices of some requests must share, or differ in if `distinct`.

    Attributes
    ----------
    attribute : str
        Fully qualified.
    requests : frozenset of str
        Empty for all.
    """

    attribute: str
    distinct: bool
    requests: frozenset[str]

    def covers(self, alternative: Alternative) -> bool:
        """Whether the constraint applies to an alternative's devices."""
        return (
            not self.requests
            or alternative.request in self.requests
            or alternative.result_name in self.requests
        )


@dataclass(slots=True, eq=False)
class ClaimSpec:
    """The requests and constraints shared by equivalent claims.

    Attributes
    ----------
    number : int
        Equal for equal claims.
    constraint_error : AllocatorError or None
        The error for an empty or feature-gated constraint.
    attributes : tuple of str, or None
        The attributes that its selectors and constraints read; None if they may read any.
    cache : dict
        A cache of derived data.
    """

    number: int
    requests: tuple[Request, ...]
    constraints: tuple[Constraint, ...]
    constraint_error: AllocatorError | None
    cache: dict[Any, Any] = field(default_factory=dict)
    attributes: tuple[str, ...] | None = field(init=False)

    def __post_init__(self) -> None:
        selections = (item.selection for request in self.requests for item in request.alternatives)
        read = [selection.attributes for selection in selections if selection is not None]
        read.append(tuple(constraint.attribute for constraint in self.constraints))
        self.attributes = None if None in read else tuple(sorted({a for names in read for a in names or ()}))


class ClaimSpecs:
    """Converts claims to `ClaimSpec`s, with one shared object for equal claims."""

    def __init__(self, gates: FeatureGates, selections: Selections, *, any_spelling: bool = False) -> None:
        self._any_spelling = any_spelling
        self._gates = gates
        self._selections = selections
        self._specs: dict[str, ClaimSpec] = {}

    def of(self, claim: api.DeviceClaim) -> ClaimSpec:
        """Return the `ClaimSpec` of a claim's `spec.devices`."""
        key = claim.model_dump_json()
        spec = self._specs.get(key)
        if spec is None:
            spec = self._specs[key] = self._read(claim)
        return spec

    def _read(self, claim: api.DeviceClaim) -> ClaimSpec:
        constraints: list[Constraint] = []
        error: AllocatorError | None = None
        allows_distinct = self._gates.enabled("DRAConsumableCapacity")
        for k, item in enumerate(claim.constraints):
            if item.match_attribute is not None:
                constraints.append(Constraint(item.match_attribute, False, frozenset(item.requests)))
            elif item.distinct_attribute is not None and allows_distinct:
                constraints.append(Constraint(item.distinct_attribute, True, frozenset(item.requests)))
            else:
                text = f", constraint #{k}: empty constraint (unsupported constraint type?)"
                error = error or AllocatorError(text, of_claim=True)
        requests = tuple(self._request(item) for item in claim.requests)
        return ClaimSpec(len(self._specs), requests, tuple(constraints), error)

    def _request(self, item: api.DeviceRequest) -> Request:
        if item.exactly is not None:
            return Request(item.name, (self._alternative(item.name, "", item.exactly),), prioritized=False)
        alternatives = tuple(
            self._alternative(item.name, alternative.name, alternative)
            for alternative in item.first_available
        )
        return Request(item.name, alternatives, prioritized=True)

    def _alternative(
        self, request: str, alternative: str, item: api.ExactDeviceRequest | api.DeviceSubRequest
    ) -> Alternative:
        name = alternative or request
        admin = isinstance(item, api.ExactDeviceRequest) and item.admin_access
        error = None
        if item.capacity is not None and not self._gates.enabled("DRAConsumableCapacity"):
            kind = "subrequest" if alternative else "request"
            error = (
                f", {kind} {name}: has capacity requests, but the DRAConsumableCapacity feature is disabled"
            )
        elif admin and not self._gates.enabled("DRAAdminAccess"):
            error = f", request {name}: admin access is requested, but the feature is disabled"
        return Alternative(
            name=name,
            request=request,
            result_name=f"{request}/{alternative}" if alternative else request,
            device_class=item.device_class_name,
            selection=self._selections.of(item.device_class_name, item.selectors),
            all_devices=item.allocation_mode == "All",
            count=item.count,
            admin=admin,
            tolerations=item.tolerations,
            capacity_requests={} if item.capacity is None else item.capacity.requests,
            error=None if error is None else AllocatorError(error, of_claim=True),
            any_spelling=self._any_spelling,
        )
