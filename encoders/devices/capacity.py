"""Encode the limits that all ResourceClaims share: device counts, shared capacity and partition counters.

    Σ allocated devices of a kind <= free devices + devices of claims that are deallocated
    Σ consumed capacity of a shared device <= capacity not held by other claims
    Σ counters consumed by all allocated devices <= the counter's value

`adminAccess` is excluded from these sums, because it consumes nothing. But every allocation, including one
with `adminAccess`, needs enough counters and capacity at its own step:

    the pod's own devices + earlier allocations that are retained <= value

A request for all devices skips a shared device only if it is full, so the final state satisfies:

    skipped ->  Σ newly consumed capacity + capacity held before > capacity − requested amount

Amounts are fractions; each row is scaled by their common denominator to stay exact. An overcommitted resource
rejects only claims that request it.

Source: KEP-4815, KEP-5075; k8s.io/dynamic-resource-allocation/structured.

A *kind* is a set of equivalent devices (`DeviceKind`). Its *holder* is the claim that has them exclusively in
the input, if any. An allocation of the input is *retained* if the plan does not deallocate its claim. A
device's `identity` is the number that the inventory gives its ID. `key` is a claim's key, and `name` the name
of a capacity. `Terms.high` is the largest value that an expression can have.
"""

from __future__ import annotations

from fractions import Fraction
from functools import cached_property
from math import lcm
from typing import TYPE_CHECKING

from ...framework.dra.capacity import capacities
from ...runtime.checkpoints import with_checkpoints
from ..linear import add_at_most
from ..terms import Terms

if TYPE_CHECKING:
    from collections.abc import Iterable, Sequence

    from ortools.sat.python import cp_model

    from ...framework.dra.allocation import DeviceResult
    from ...framework.dra.claims import Alternative
    from ...framework.dra.devices import DeviceId
    from ..context import Context
    from ..device_problem import DeviceKind, DeviceProblem
    from .assignment import ClaimAssignment, DeviceCount, SkippableDevice
    from .variables import DeviceVariables

ScaledTerms = tuple[Terms, Fraction]
"""A count, and the amount that each unit of it consumes."""


def add_device_capacities(ctx: Context, devices: DeviceProblem, variables: DeviceVariables) -> None:
    """Add the constraints on device counts, shared capacities and counters."""
    rows = _CapacityRows(ctx, devices, variables)
    rows.limit_device_counts()
    rows.limit_shared_capacities()
    rows.limit_counters()


class _CapacityRows:
    """Adds the rows of the module's formulas, over the device assignments of all claims."""

    def __init__(self, ctx: Context, devices: DeviceProblem, variables: DeviceVariables) -> None:
        self._ctx = ctx
        self._devices = devices
        self._released = variables.released
        self._allocations = devices.claims.allocations
        # The claims that consume each device in the input, with their allocation results.
        self._allocations_of: dict[DeviceId, list[tuple[str, DeviceResult]]] = {}
        for key, allocation in self._allocations.items():
            for result in allocation.results:
                if not result.admin:
                    self._allocations_of.setdefault(result.id, []).append((key, result))
        # A pod's private claims are checked together. A common claim, which several pods use, stands alone.
        self._assignments_by_pod = [
            *variables.private.values(),
            *([assignment] for assignment, _ in variables.common.values()),
        ]
        device_counts = [
            device_count
            for assignments in self._assignments_by_pod
            for assignment in assignments
            for device_count in assignment.device_counts
        ]
        # Each counts the devices of one kind that one request gets. `adminAccess` consumes none.
        self._device_counts = [
            device_count for device_count in device_counts if not device_count.alternative.admin
        ]

    def limit_device_counts(self) -> None:
        """Allocate each exclusive device at most once, and no share of a device that is held exclusively.

        A claim may hold a shared device exclusively if it was allocated before the device became shared.
        """
        used: dict[int, Terms] = {}
        for device_count in with_checkpoints(self._device_counts):
            if not device_count.kind.shared or device_count.kind.holder is not None:
                used.setdefault(device_count.kind.index, Terms()).extend(device_count.count)
        for kind_index, terms in with_checkpoints(used.items()):
            kind = self._devices.kinds[kind_index]
            # A shared device has no limit on its number of shares. Its `max_uses` is only the big-M that
            # forbids all shares until its holder is deallocated.
            max_uses = max(terms.high, 1) if kind.shared else len(kind.devices)
            if kind.holder is None:  # no claim of the input holds these devices
                if terms.high > max_uses:
                    self._ctx.model.add(terms.expression() <= max_uses)
            elif kind.holder in self._released:  # usable only if the plan deallocates the holder
                self._ctx.model.add(terms.expression() <= max_uses * self._released[kind.holder])
            else:
                self._ctx.model.add(terms.expression() <= 0)

    # -- capacities --

    def limit_shared_capacities(self) -> None:
        """Keep the consumption of a shared device within each of its capacities."""
        shares_by_kind: dict[int, list[DeviceCount]] = {}
        for device_count in with_checkpoints(self._device_counts):
            if device_count.kind.shared:
                shares_by_kind.setdefault(device_count.kind.index, []).append(device_count)
        for kind_index, counts in with_checkpoints(shares_by_kind.items()):
            for name, value in self._capacities(kind_index).items():
                label = f"capacity[{kind_index},{name}]"
                self._add_limit(
                    _amounts(counts, name), self._allocated_capacity(kind_index, name), value, label
                )
        for assignments in self._assignments_by_pod:
            self._limit_skipping(assignments, shares_by_kind)
            self._capacity_for_admin(assignments)

    def _limit_skipping(
        self, assignments: Sequence[ClaimAssignment], shares_by_kind: dict[int, list[DeviceCount]]
    ) -> None:
        """Let one pod's requests for all devices skip only the shared devices that other pods fill."""
        own_shares = {share for assignment in assignments for share in assignment.device_counts}
        for assignment in assignments:
            for skippable in assignment.skippable_devices:
                shares = shares_by_kind.get(skippable.kind.index, ())
                self._skip_only_if_full(skippable, [share for share in shares if share not in own_shares])

    def _capacities(self, kind_index: int) -> dict[str, Fraction]:
        device = self._devices.kinds[kind_index].device
        return {name: item.value for name, item in capacities(device.spec, device.id.driver).items()}

    def _allocated_capacity(self, kind_index: int, name: str) -> list[ScaledTerms]:
        """Return, for each share of a device in the input, whether it is retained and what it consumes."""
        device = self._devices.kinds[kind_index].device
        return [
            (self._is_retained(key), dict(result.consumed).get(name, Fraction(0)))
            for key, result in self._allocations_of.get(device.id, ())
            if result.share
        ]

    def _skip_only_if_full(self, skippable: SkippableDevice, others: Sequence[DeviceCount]) -> None:
        """Let a request for all devices skip a shared device only if one of its capacities is too full.

        `others` are the shares of the device that other pods may newly get.
        """
        kind = skippable.kind
        gets_device_or_full = Terms().extend(skippable.gets_device)
        for name, value in self._capacities(kind.index).items():
            # This includes allocations that are not retained: they may still exist at the request's step.
            held_before = sum(
                (amount for _, amount in self._allocated_capacity(kind.index, name)), Fraction(0)
            )
            new = _amounts(others, name)
            # The most that new allocations of other pods may consume for the request to still fit.
            max_usage = value - _amount(skippable.alternative, kind, name) - held_before
            full = self._ctx.model.new_bool_var(f"full[{kind.device.id},{name}]")
            scale = lcm(max_usage.denominator, *(amount.denominator for _, amount in new))
            terms = Terms()
            for count, amount in new:
                terms.extend(count, -int(amount * scale))
            # full -> usage > max_usage, which in scaled integers is −usage <= −(max_usage + 1).
            bound = -(int(max_usage * scale) + 1) - terms.constant
            add_at_most(self._ctx.model, terms.coefficients, terms.variables, terms.uppers, bound, when=full)
            gets_device_or_full.add(full, upper=1)
        self._ctx.model.add(gets_device_or_full.expression() >= skippable.is_allocated.expression())

    def _capacity_for_admin(self, assignments: Sequence[ClaimAssignment]) -> None:
        """Allow an `adminAccess` share only if the retained allocations leave enough of the device."""
        device_counts = [
            device_count
            for assignment in assignments
            for device_count in assignment.device_counts
            if device_count.kind.shared
        ]
        admin_kinds = {chosen.kind.index: chosen.kind for chosen in device_counts if chosen.alternative.admin}
        for kind in admin_kinds.values():
            pod_counts = [device_count for device_count in device_counts if device_count.kind is kind]
            for name, value in self._capacities(kind.index).items():
                label = f"admin[{kind.index},{name}]"
                self._add_limit(
                    _amounts(pod_counts, name), self._allocated_capacity(kind.index, name), value, label
                )

    # -- counters --

    def limit_counters(self) -> None:
        """Keep the consumption of partitions within their shared counters.

        An exclusive device consumes its counters when it is allocated. A shared device consumes them once,
        however many claims use it, so a single literal stands for its new and its earlier allocations.
        """
        new_usage: dict[int, list[ScaledTerms]] = {}
        shares_by_kind: dict[int, list[Terms]] = {}
        for device_count in with_checkpoints(self._device_counts):
            if device_count.kind.shared:
                if device_count.kind.device.counters:
                    shares_by_kind.setdefault(device_count.kind.index, []).append(device_count.count)
            else:
                for counter, amount in device_count.kind.device.counters:
                    new_usage.setdefault(counter, []).append((device_count.count, amount))
        shared_identities: set[int] = set()
        for kind_index, counts in with_checkpoints(shares_by_kind.items()):
            device = self._devices.kinds[kind_index].device
            shared_identities.add(device.identity)
            literal = self._is_used(kind_index, counts)
            for counter, amount in device.counters:
                new_usage.setdefault(counter, []).append((literal, amount))
        values = self._devices.index.inventory.counters.values
        for counter, new in with_checkpoints(new_usage.items()):
            self._add_limit(
                new,
                self._allocated_counter(counter, without=shared_identities),
                values[counter],
                f"counter[{counter}]",
            )
        for assignments in self._assignments_by_pod:
            self._counters_for_admin(assignments)

    def _is_used(self, kind_index: int, counts: Iterable[Terms]) -> Terms:
        """Return a literal that is true if any claim holds a shared device in the final state."""
        device = self._devices.kinds[kind_index].device
        literal = self._ctx.model.new_bool_var(f"used[{device.id}]")
        for count in counts:
            self._ctx.model.add(count.expression() <= count.high * literal)
        for key in dict(self._allocations_of.get(device.id, ())):
            self._ctx.model.add(literal >= self._is_retained(key).expression())
        return Terms().add(literal, upper=1)

    def _allocated_counter(self, counter: int, without: Iterable[int] = ()) -> list[ScaledTerms]:
        """Return what earlier allocations still consume of a counter, except on the devices `without`."""
        amount_by_device = self._devices.index.inventory.counters.consumers[counter]
        holders = self._claims_by_device
        return [
            (self._is_held(identity, holders[identity]), amount)
            for identity, amount in amount_by_device.items()
            if identity in holders and identity not in without
        ]

    @cached_property
    def _claims_by_device(self) -> dict[int, list[str]]:
        """The earlier allocations of each device, by its identity."""
        identify = self._devices.index.inventory.identify
        return {identify(id_): list(dict(results)) for id_, results in self._allocations_of.items()}

    def _is_held(self, identity: int, keys: Sequence[str]) -> Terms:
        """Return a literal that is true if any of the given claims keeps a device."""
        if len(keys) == 1:
            return self._is_retained(keys[0])
        if any(key not in self._released for key in keys):
            return Terms(constant=1)
        return self._ctx.memo(("held", identity), lambda: self._any_retained(identity, keys))

    def _any_retained(self, identity: int, keys: Sequence[str]) -> Terms:
        literal = self._ctx.model.new_bool_var(f"held[{identity}]")
        for key in keys:
            self._ctx.model.add(literal >= self._is_retained(key).expression())
        return Terms().add(literal, upper=1)

    def _counters_for_admin(self, assignments: Sequence[ClaimAssignment]) -> None:
        """Allow `adminAccess` partitions only if the retained allocations leave enough of the counters."""
        device_counts = [
            chosen
            for assignment in assignments
            for chosen in assignment.device_counts
            if not chosen.kind.shared
        ]
        admin_kinds = [chosen.kind for chosen in device_counts if chosen.alternative.admin]
        admin_counters = {counter for kind in admin_kinds for counter, _ in kind.device.counters}
        for counter in sorted(admin_counters):
            new = [
                (chosen.count, dict(chosen.kind.device.counters).get(counter, Fraction(0)))
                for chosen in device_counts
            ]
            value = self._devices.index.inventory.counters.values[counter]
            self._add_limit(new, self._allocated_counter(counter), value, f"admin[{counter}]")

    # -- rows --

    def _is_retained(self, key: str) -> Terms:
        """Return an expression that is 1 if a claim keeps its initial allocation."""
        literal = self._released.get(key)
        return (
            Terms(constant=1) if literal is None else Terms(constant=1).add(literal, upper=1, coefficient=-1)
        )

    def _add_limit(
        self, new: Sequence[ScaledTerms], old: Sequence[ScaledTerms], value: Fraction, label: str
    ) -> None:
        """Add `new + old <= value`, for the consumption of new and of retained allocations.

        If `old` alone exceeds it, the row applies only once `new` is positive.
        """
        new = [(count, amount) for count, amount in new if amount]
        if not new:
            return
        parts = [*new, *((retained, amount) for retained, amount in old if amount)]
        scale = lcm(value.denominator, *(amount.denominator for _, amount in parts))
        terms = Terms()
        for count, amount in parts:
            terms.extend(count, int(amount * scale))
        when: cp_model.IntVar | None = None
        if sum((amount for _, amount in old), Fraction(0)) > value:
            when = self._ctx.model.new_bool_var(f"{label}.asked")
            for count, _ in new:
                self._ctx.model.add(count.expression() <= count.high * when)
        bound = int(value * scale) - terms.constant
        add_at_most(
            self._ctx.model, terms.coefficients, terms.variables, terms.uppers, bound, when=when, name=label
        )


def _amounts(device_counts: Iterable[DeviceCount], name: str) -> list[ScaledTerms]:
    """Return each consumer's amount of a capacity."""
    amounts = (
        (device_count.count, _amount(device_count.alternative, device_count.kind, name))
        for device_count in device_counts
    )
    return [(count, amount) for count, amount in amounts if amount]


def _amount(alternative: Alternative, kind: DeviceKind, name: str) -> Fraction:
    return (alternative.consumption(kind.device) or {}).get(name, Fraction(0))
