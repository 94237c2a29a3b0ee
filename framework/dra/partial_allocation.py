"""The devices that one allocator search has chosen so far, with undo for backtracking.

`PartialAllocation` adds the search's choices to the usage of other claims, and enforces these rules:

- An exclusive device belongs to one claim. `adminAccess` ignores other claims, but not its own.
- A shared device is available while the total consumption stays within each of its capacities.
- Each chosen device consumes its counters, and a shared device does so only once.
- The claim's constraints hold (`ClaimConstraints`). An attribute may have several values (KEP-5491): devices
  match if all share a value, and are distinct if no two do. `distinctAttribute` has the meaning that the API
  documents, namely that all values differ pairwise.

Some releases leak counters: a device that passes the counter check but fails a taint or a constraint keeps
its counters consumed for the rest of the search. `PartialAllocation` reproduces this if `leaks_counters`.

An `Alternative` is an exact request, or one entry of a `firstAvailable` list. A device's `number` is unique.
Its `identity` is shared by all entries with its ID, in whichever slice or generation.

Source: k8s.io/dynamic-resource-allocation/structured at 1.34.1 (allocateDevice, checkAvailableCounters,
matchAttributeConstraint).
"""

from collections.abc import Hashable, Sequence
from typing import NamedTuple, Protocol

from .allocation import Pick
from .capacity import Amounts, is_within
from .claims import Alternative, ClaimSpec, Constraint
from .counters import Counters, CounterScope
from .devices import Attribute, Device, elements
from .taints import tolerated


class ConstraintTracker:
    """Checks one constraint as devices are added and removed.

    `_values` is a stack with an entry for each device: its own values for `distinctAttribute`, and for
    `matchAttribute` the values that it shares with all earlier devices.
    """

    __slots__ = ("_constraint", "_values")

    def __init__(self, constraint: Constraint) -> None:
        self._constraint = constraint
        self._values: list[frozenset[Attribute]] = []

    def covers(self, alternative: Alternative) -> bool:
        """Whether the constraint applies to an alternative's devices."""
        return self._constraint.covers(alternative)

    def add(self, device: Device) -> bool:
        """Add a device if the constraint allows it; return whether it was added."""
        device_values = elements(device.attributes.get(self._constraint.attribute))
        if self._constraint.distinct:
            allowed = bool(device_values) and all(device_values.isdisjoint(values) for values in self._values)
        else:
            if self._values:
                device_values &= self._values[-1]
            allowed = bool(device_values)
        if allowed:
            self._values.append(device_values)
        return allowed

    def pop(self) -> None:
        """Remove the last device."""
        self._values.pop()


class ClaimConstraints:
    """All constraints of a claim."""

    __slots__ = ("_all",)

    def __init__(self, spec: ClaimSpec) -> None:
        self._all = [ConstraintTracker(constraint) for constraint in spec.constraints]

    def add(self, alternative: Alternative, device: Device) -> bool:
        """Add a device to every constraint that covers its request, or to none if any rejects it."""
        added: list[ConstraintTracker] = []
        for tracker in self._all:
            if not tracker.covers(alternative):
                continue
            if not tracker.add(device):
                for earlier in added:
                    earlier.pop()
                return False
            added.append(tracker)
        return True

    def pop(self, alternative: Alternative) -> None:
        """Remove the last device of an alternative."""
        for tracker in self._all:
            if tracker.covers(alternative):
                tracker.pop()


class Usage(Protocol):
    """The devices and capacity that other claims hold."""

    def in_use(self, identity: int) -> bool:
        """Whether a device belongs to another claim alone."""

    def is_held(self, identity: int) -> bool:
        """Whether any claim holds a device, alone or with others."""

    def consumed(self, identity: int) -> Amounts:
        """Return the other claims' consumption of a shared device's capacities."""

    def counters_used(self, scope: CounterScope) -> int:
        """Return the sum of `scope.packed` over the held devices."""


class ConstraintError(Exception):
    """A device that must be chosen, and that a constraint does not allow."""


class _Chosen(NamedTuple):
    """A chosen device; `consumes_counters` is false if it has none, or is shared and was already held."""

    pick: Pick
    consumes_counters: bool


class PartialAllocation:
    """A partial allocation that supports backtracking. `c` is the index of a claim in `specs`.

    Attributes
    ----------
    picks : list of list of Pick
        By claim.
    n_leaks : int
        The number of times that counters have leaked.
    """

    def __init__(
        self, specs: Sequence[ClaimSpec], usage: Usage, counters: Counters, *, leaks_counters: bool = False
    ) -> None:
        self._usage = usage
        self._leaks_counters = leaks_counters
        self.n_leaks = 0
        self._counters = counters
        self._constraints = [ClaimConstraints(spec) for spec in specs]
        self._chosen: list[list[_Chosen]] = [[] for _ in specs]
        # By device identity: the claims that hold an exclusive device, and the consumption of a shared one.
        self._holders: dict[int, list[int]] = {}
        self._consumed: dict[int, list[Amounts]] = {}
        self._free: dict[CounterScope, int] = {}  # the packed counters that are left
        alternatives = [
            alternative for spec in specs for request in spec.requests for alternative in request.alternatives
        ]
        # `kind` compares devices by these selections, capacity requests and attributes.
        self._selections = list(
            {item.selection.number: item.selection for item in alternatives if item.selection}.values()
        )
        self._with_capacity_requests = [
            alternative for alternative in alternatives if alternative.capacity_requests
        ]
        self._attributes = sorted({item.attribute for spec in specs for item in spec.constraints})
        self._kinds: dict[int, Hashable] = {}

    @property
    def picks(self) -> list[list[Pick]]:
        """The chosen devices, by claim."""
        return [[chosen.pick for chosen in claim] for claim in self._chosen]

    def size(self, c: int) -> int:
        """Return how many devices claim c has."""
        return len(self._chosen[c])

    def available(self, c: int, alternative: Alternative, device: Device) -> bool:
        """Whether no claim, not even c, holds the device exclusively; for `adminAccess`, only c matters."""
        claims = self._holders.get(device.identity, ())
        if alternative.admin:
            return c not in claims
        return not claims and not self._usage.in_use(device.identity)

    def has_capacity(self, alternative: Alternative, device: Device) -> bool:
        """Whether the device has the capacities that an alternative requests, with enough of each left."""
        if not device.shared and not alternative.capacity_requests:
            return True
        amounts = alternative.consumption(device)
        if amounts is None or not device.shared:
            return amounts is not None
        used = self._usage.consumed(device.identity)
        for chosen in self._consumed.get(device.identity, ()):
            used = {name: amount + used.get(name, 0) for name, amount in chosen.items()}
        return is_within(used, alternative.usage_limits(device))

    def choose(self, c: int, alternative: Alternative, device: Device, *, must: bool) -> bool:
        """Choose a device for claim c if every rule allows it; return whether it was chosen.

        Raises
        ------
        ConstraintError
            If only a constraint of the claim is in the way, and the device must be chosen.
        """
        if (
            device.needs_disabled_gate
            or not self.available(c, alternative, device)
            or not self.has_capacity(alternative, device)
        ):
            return False
        consumes_counters = bool(device.demand.guards) and not (
            device.shared and self._is_held(device.identity)
        )
        if consumes_counters and not self._counters_suffice(device):
            return False
        if device.taints and not tolerated(device.taints, alternative.tolerations):
            self._leak_counters(device, consumes_counters=consumes_counters)
            return False
        if not self._constraints[c].add(alternative, device):
            if must:
                raise ConstraintError
            self._leak_counters(device, consumes_counters=consumes_counters)
            return False
        consumed = alternative.consumption(device) if device.shared else None
        if consumed is None:
            self._holders.setdefault(device.identity, []).append(c)
        else:
            self._consumed.setdefault(device.identity, []).append(consumed)
        if consumes_counters:
            self._add_counter_usage(device, 1)
        self._chosen[c].append(_Chosen(Pick(alternative, device, consumed), consumes_counters))
        return True

    def undo(self, c: int) -> None:
        """Undo the last choice, which was for claim c."""
        (alternative, device, consumed), consumes_counters = self._chosen[c].pop()
        self._constraints[c].pop(alternative)
        if consumed is None:
            self._holders[device.identity].pop()
        else:
            self._consumed[device.identity].pop()
        if consumes_counters:
            self._add_counter_usage(device, -1)

    def kind(self, device: Device) -> Hashable:
        """Return a key that is equal for exclusive devices that are interchangeable in this search."""
        constant_part = self._kinds.get(device.number)
        if constant_part is None:
            constant_part = self._kinds[device.number] = (
                tuple(selection.match(device) for selection in self._selections),
                tuple(
                    alternative.consumption(device) is None for alternative in self._with_capacity_requests
                ),
                tuple(device.attributes.get(name) for name in self._attributes),
                None if device.nodes is None else device.nodes.tobytes(),
                device.shared,
                (device.slice.scope, device.demand.packed, device.demand.guards)
                if device.demand.guards
                else None,
                device.needs_disabled_gate,
                tuple((taint.key, taint.value, taint.effect) for taint in device.taints),
                self._usage.in_use(device.identity),
            )
        return constant_part, tuple(self._holders.get(device.identity, ()))

    def _leak_counters(self, device: Device, *, consumes_counters: bool) -> None:
        """Keep the counters of a rejected device consumed, in releases that do so."""
        if consumes_counters and self._leaks_counters:
            self._add_counter_usage(device, 1)
            self.n_leaks += 1

    def _is_held(self, identity: int) -> bool:
        return bool(self._consumed.get(identity)) or self._usage.is_held(identity)

    def _counters_suffice(self, device: Device) -> bool:
        scope = device.slice.scope
        if scope not in self._free:
            self._free[scope] = self._counters.free(scope, self._usage.counters_used(scope))
        return device.demand.fits(self._free[scope])

    def _add_counter_usage(self, device: Device, sign: int) -> None:
        """Consume a device's counters (`sign` 1), or give them back (-1)."""
        self._free[device.slice.scope] -= sign * device.demand.packed
