"""Encode the choice of devices for one ResourceClaim of a pod class on one node.

`active` is the number of pods that have the claim on that node. If the claim has a `matchAttribute`
constraint, these pods are split by the attribute's value v; otherwise there is a single v. For each request
r, each of its alternatives a and each kind κ of equivalent devices, taken[v,r,a] counts the pods that use the
alternative, and devices[v,r,a,κ] the devices that they get:

    Σ_v active[v] = active
    Σ_a taken[v,r,a] = active[v]
    Σ_κ devices[v,r,a,κ] = count(a)·taken[v,r,a]

A kind that lacks the attribute or has another value is excluded. If the Kubernetes release forbids two shares
of one device in a request, then

    devices[v,r,a,κ] <= taken[v,r,a]                             κ shared

This is sufficient, because each device's shares can be distributed round-robin among the pods.

A claim of a single pod (active <= 1) may also request all devices, pairwise distinct values, or several
matching attributes. has[j,w] means that constraint j uses the value w:

    Σ_{κ with value w} devices <= 1                              distinctAttribute
    devices[r,a,κ] <= count·Σ_{w of κ} has[j,w],  Σ_w has[j,w] <= 1      matchAttribute, constraint j

In an exported model, the variables active[v] are named `sharing[…]`, and taken[v,r,a] `alternative[…]`.

A kind whose attribute is a list (KEP-5491) can serve each of its values.

A request for all devices takes every matching exclusive device, and every matching shared device that is not
full (`SkippableDevice`; `devices.capacity` defines full).

Source: KEP-4381, KEP-4816, KEP-5075; k8s.io/dynamic-resource-allocation/structured.
"""

from __future__ import annotations

from collections import Counter
from dataclasses import dataclass
from typing import TYPE_CHECKING

from ...framework.dra.claims import MAX_RESULTS
from ...framework.dra.devices import elements
from ...runtime.checkpoints import with_checkpoints
from ..device_problem import may_merge
from ..terms import Terms

if TYPE_CHECKING:
    from ortools.sat.python import cp_model

    from ...framework.dra.claims import Alternative, ClaimSpec, Constraint, Request
    from ...framework.dra.devices import Attribute
    from ..context import Context
    from ..device_problem import DeviceKind, DeviceProblem


@dataclass(frozen=True, eq=False)
class DeviceCount:
    """How many devices of a kind serve an alternative of a request, for one value of the common attribute.

    This is devices[v,r,a,κ]. `request` is the index r, and `rank` the alternative's position in that request.
    """

    attribute_value: Attribute | None
    request: int
    alternative: Alternative
    rank: int
    kind: DeviceKind
    count: Terms


@dataclass(frozen=True, eq=False)
class SkippableDevice:
    """A shared device that a request for all devices may skip while the device is full.

    The claim belongs to a single pod, so `is_allocated` (the request) and `gets_device` are both 0 or 1.
    """

    alternative: Alternative
    kind: DeviceKind
    is_allocated: Terms
    gets_device: Terms


@dataclass(frozen=True, eq=False)
class ClaimAssignment:
    """One claim of the pods of a class on a node, or of a common claim for a node.

    Attributes
    ----------
    alternatives : dict
        (value, request, rank of the alternative) -> how many pods take it.
    device_counts : list of DeviceCount
    skippable_devices : list of SkippableDevice
    """

    spec: ClaimSpec
    node: int
    alternatives: dict[tuple[Attribute | None, int, int], Terms]
    device_counts: list[DeviceCount]
    skippable_devices: list[SkippableDevice]

    def variables(self) -> list[cp_model.IntVar]:
        """Return the variables of alternatives and devices, some of them more than once."""
        terms = (*self.alternatives.values(), *(device_count.count for device_count in self.device_counts))
        return [variable for item in terms for variable in item.variables]

    def ranks(self) -> Terms:
        """Sum of the ranks of the alternatives taken (tier `firstAvailable`)."""
        total = Terms()
        for (_, _, rank), pods in self.alternatives.items():
            total.extend(pods, rank)
        return total


def assign_devices(
    ctx: Context, devices: DeviceProblem, spec: ClaimSpec, node: int, active: Terms, label: str
) -> ClaimAssignment:
    """Add the variables and rows of a claim on a node.

    `active` counts the pods that have the claim there, and `label` becomes part of the variables' names.
    """
    return _AssignmentBuilder(ctx, devices, spec, node, active, label).build()


class _AssignmentBuilder:
    """Adds the variables and rows of the module's formulas for one claim on one node."""

    def __init__(
        self, ctx: Context, devices: DeviceProblem, spec: ClaimSpec, node: int, active: Terms, label: str
    ) -> None:
        self._ctx = ctx
        self._devices = devices
        self._spec = spec
        self._node = node
        self._active = active
        self._max_pods = active.high
        self._label = label
        self._release = devices.cluster.release
        # The constraint by whose values the pods are split. A claim that is counted for several pods
        # (`may_merge`) has at most one; the constraints of other claims get rows in `_add_constraints`.
        self._match_constraint = next(iter(spec.constraints), None) if may_merge(spec) else None
        self._assignment = ClaimAssignment(spec, node, {}, [], [])

    def build(self) -> ClaimAssignment:
        """Split the pods by attribute value, give each part its devices, and return all variables."""
        values: list[Attribute | None] = [None]
        if self._match_constraint is not None:
            values = self._candidate_values(self._match_constraint)
        for value, pods_with_value in self._split_by_value(values).items():
            for r, request in enumerate(self._spec.requests):
                self._add_request(value, r, request, pods_with_value)
        if not may_merge(self._spec):  # the claim belongs to a single pod
            self._add_constraints()
            self._limit_devices()
        return self._assignment

    def _split_by_value(self, values: list[Attribute | None]) -> dict[Attribute | None, Terms]:
        """Return active[v] for each value v, and add the row Σ_v active[v] = active."""
        if len(values) == 1:
            return {values[0]: self._active}
        pods_by_value: dict[Attribute | None, Terms] = {}
        balance = Terms()
        for value in values:
            variable = self._ctx.model.new_int_var(0, self._max_pods, f"sharing[{self._label},{value}]")
            pods_by_value[value] = Terms().add(variable, self._max_pods)
            balance.extend(pods_by_value[value], -1)
        self._ctx.model.add(balance.extend(self._active).expression() == 0)
        return pods_by_value

    def _add_request(self, value: Attribute | None, r: int, request: Request, pods_with_value: Terms) -> None:
        """Divide the pods with this attribute value among the alternatives of request r."""
        pods_by_rank: list[Terms] = []
        for rank, alternative in with_checkpoints(enumerate(request.alternatives)):
            if len(request.alternatives) == 1:
                pods = pods_with_value
            else:
                name = f"alternative[{self._label},{r},{rank},{value}]"
                pods = Terms().add(self._ctx.model.new_int_var(0, self._max_pods, name), self._max_pods)
            pods_by_rank.append(pods)
            self._assignment.alternatives[value, r, rank] = pods
            self._add_alternative(value, r, rank, alternative, pods)
        if len(pods_by_rank) > 1:
            balance = Terms().extend(pods_with_value, -1)
            for pods in pods_by_rank:
                balance.extend(pods)
            self._ctx.model.add(balance.expression() == 0)

    def _add_alternative(
        self, value: Attribute | None, r: int, rank: int, alternative: Alternative, pods: Terms
    ) -> None:
        """Give `pods` the devices of an alternative; `rank` is its position in the list of request r."""
        options = [
            (kind, devices)
            for kind, devices in self._devices.options(alternative, self._node)
            if self._match_constraint is None
            or not self._match_constraint.covers(alternative)
            or value in _attribute_values(kind, self._match_constraint)
        ]
        if alternative.all_devices:
            self._add_all_devices(value, r, rank, alternative, pods)
            return
        if len(options) == 1 and not options[0][0].shared:  # no choice, so no variable is needed
            [(kind, _)] = options
            count = Terms().extend(pods, alternative.count)
            self._assignment.device_counts.append(DeviceCount(value, r, alternative, rank, kind, count))
            return
        balance = Terms().extend(pods, -alternative.count)
        for kind, devices in with_checkpoints(options):
            one_share_per_pod = kind.shared and not self._release.repeats_shares(alternative.device_class)
            if one_share_per_pod:
                per_pod = 1
            elif kind.shared:
                per_pod = alternative.count
            else:
                per_pod = min(alternative.count, len(devices))
            upper = self._max_pods * per_pod
            variable = self._ctx.model.new_int_var(
                0, upper, f"devices[{self._label},{r},{rank},{kind.index}]"
            )
            count = Terms().add(variable, upper)
            if one_share_per_pod:
                self._ctx.model.add(variable <= pods.expression())
            balance.extend(count)
            self._assignment.device_counts.append(DeviceCount(value, r, alternative, rank, kind, count))
        self._ctx.model.add(balance.expression() == 0)

    def _add_all_devices(
        self, value: Attribute | None, r: int, rank: int, alternative: Alternative, pods: Terms
    ) -> None:
        """Add a request for all devices, which needs at least one device and skips only full shared ones."""
        exclusive, shared = self._devices.all_devices(alternative, self._node)
        usable = all(self._devices.usable(alternative, device) for device in exclusive)
        if not (exclusive or shared) or not usable:
            self._ctx.model.add(pods.expression() == 0)
            return
        for kind, number in Counter(map(self._devices.kind, exclusive)).items():
            self._assignment.device_counts.append(
                DeviceCount(value, r, alternative, rank, kind, Terms().extend(pods, number))
            )
        shared_count = Terms()
        for device in shared:
            kind = self._devices.kind(device)
            count = Terms()
            if self._devices.usable(alternative, device):
                variable = self._ctx.model.new_bool_var(f"has[{self._label},{r},{rank},{device.id}]")
                count.add(variable, 1)
                self._ctx.model.add(variable <= pods.expression())
                self._assignment.device_counts.append(DeviceCount(value, r, alternative, rank, kind, count))
                shared_count.extend(count)
            self._assignment.skippable_devices.append(SkippableDevice(alternative, kind, pods, count))
        if not exclusive:
            self._ctx.model.add(shared_count.expression() >= pods.expression())

    def _add_constraints(self) -> None:
        """Add the attribute constraints of a claim that belongs to a single pod."""
        for j, constraint in enumerate(self._spec.constraints):
            covered = [
                device_count
                for device_count in self._assignment.device_counts
                if constraint.covers(device_count.alternative)
            ]
            if constraint.distinct:
                self._add_distinct_attribute(constraint, covered)
            else:
                self._add_match_attribute(j, constraint, covered)

    def _limit_devices(self) -> None:
        """Keep the claim within the API's maximum number of allocated devices."""
        total = _total_count(self._assignment.device_counts)
        if total.high > MAX_RESULTS:
            self._ctx.model.add(total.expression() <= MAX_RESULTS)

    def _add_distinct_attribute(self, constraint: Constraint, covered: list[DeviceCount]) -> None:
        by_value: dict[Attribute, list[DeviceCount]] = {}
        for device_count in covered:
            values = _attribute_values(device_count.kind, constraint)
            if not values:
                self._ctx.model.add(device_count.count.expression() == 0)
            for value in values:
                by_value.setdefault(value, []).append(device_count)
        for counts in by_value.values():
            self._ctx.model.add(_total_count(counts).expression() <= 1)

    def _add_match_attribute(self, j: int, constraint: Constraint, covered: list[DeviceCount]) -> None:
        literals: dict[Attribute, cp_model.IntVar] = {}
        for device_count in covered:
            for value in _attribute_values(device_count.kind, constraint):
                if value not in literals:
                    literals[value] = self._ctx.model.new_bool_var(f"has[{self._label},{j},{value}]")
            has_value = sum(literals[value] for value in _attribute_values(device_count.kind, constraint))
            self._ctx.model.add(device_count.count.expression() <= device_count.count.high * has_value)
        self._ctx.model.add_at_most_one(literals.values())

    def _candidate_values(self, constraint: Constraint) -> list[Attribute | None]:
        """Return the values of an attribute among the devices that match any covered alternative."""
        values: dict[Attribute | None, None] = {}
        for request in self._spec.requests:
            for alternative in request.alternatives:
                if constraint.covers(alternative):
                    for kind, _ in self._devices.options(alternative, self._node):
                        values.update(dict.fromkeys(_attribute_values(kind, constraint)))
        # Without any value the claim cannot be allocated here, so return a value that no device has.
        return list(values) or [("", None)]


def forbid_admin_reuse(ctx: Context, assignments: list[ClaimAssignment]) -> None:
    """Prevent a pod from getting one device twice through `adminAccess`; claims are allocated in order.

    `adminAccess` ignores the allocations of other claims, but not its own, and a device allocated for it is
    not free for the claims that follow. So if a claim may get an exclusive kind with `adminAccess`:

        its devices of that kind + those of later claims without `adminAccess` <= the size of the kind
    """
    for k, assignment in with_checkpoints(enumerate(assignments)):
        by_kind: dict[int, list[DeviceCount]] = {}
        for device_count in assignment.device_counts:
            by_kind.setdefault(device_count.kind.index, []).append(device_count)
        for counts in by_kind.values():
            kind = counts[0].kind
            if kind.shared or not any(count.alternative.admin for count in counts):
                continue
            total = _total_count(counts)
            for later in assignments[k + 1 :]:
                for count in later.device_counts:
                    if count.kind.index == kind.index and not count.alternative.admin:
                        total.extend(count.count)
            if total.high > len(kind.devices):
                ctx.model.add(total.expression() <= len(kind.devices))


def _attribute_values(kind: DeviceKind, constraint: Constraint) -> list[Attribute]:
    """Return the values of a kind's attribute, in order."""
    return sorted(elements(kind.device.attributes.get(constraint.attribute)), key=repr)


def _total_count(device_counts: list[DeviceCount]) -> Terms:
    total = Terms()
    for item in device_counts:
        total.extend(item.count)
    return total
