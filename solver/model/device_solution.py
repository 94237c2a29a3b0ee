"""Turn a solution's device counts into an allocation for each ResourceClaim.

The model decides only how many devices of each *kind* (a set of interchangeable devices) the pods of a class
get on a node. A *private* claim belongs to one pod, and a *common* claim is shared by several. Pods of a
class have equal private claims, so any distribution of the counted devices satisfies every pod
(`encoders.device_problem.may_merge`).

`read_devices` reads the counts. `allocate_devices` then takes that many actual devices from a `_DevicePool`,
and `_ClaimDevices` distributes them among the pods. A claim has *requests*, each with ranked *alternatives*,
and a `Pick` is one device, or one share of it, for one alternative.
"""

from __future__ import annotations

from collections import Counter, deque
from itertools import chain
from typing import TYPE_CHECKING, Any, NamedTuple

from ...encoders.terms import Terms
from ...framework.dra.allocation import Allocation, Pick, allocation_from_picks
from ...framework.dra.index import claim_keys
from ...models.lazy_dataclass import dataclass

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator, Mapping, Sequence

    from ortools.sat.python import cp_model

    from ...encoders.device_problem import DeviceProblem
    from ...encoders.devices.assignment import ClaimAssignment, DeviceCount
    from ...encoders.devices.variables import DeviceVariables
    from ...encoders.problem import Problem
    from ...framework.dra.devices import Device


class AlternativeKey(NamedTuple):
    """Identifies one alternative of a claim's request, for the pods whose devices have one attribute value.

    `attribute_value` is the value that a `matchAttribute` constraint requires the claim's devices to share,
    or None. `request` is the request's index, and `rank` the alternative's position in it.
    """

    attribute_value: Any
    request: int
    rank: int


@dataclass(frozen=True)
class ClaimSolution:
    """The values of the variables of one `ClaimAssignment`.

    `pods` is the number of pods that take each alternative. `device_counts` pairs each of the assignment's
    nonzero `DeviceCount` variables, which count the devices of one kind for one alternative, with its value.
    """

    assignment: ClaimAssignment
    pods: Mapping[AlternativeKey, int]
    device_counts: tuple[tuple[DeviceCount, int], ...]


@dataclass(frozen=True)
class DeviceSolution:
    """The device decisions of a solution.

    Attributes
    ----------
    private : mapping
        By (class, node), the solution of each private claim of those pods.
    common : mapping
        The solution of each common claim that is allocated.
    released : frozenset of str
        The claims that are deallocated.
    values : tuple of int
        The values of `DeviceVariables.decision_variables`, for nogoods.
    """

    private: Mapping[tuple[int, int], list[ClaimSolution]]
    common: Mapping[str, ClaimSolution]
    released: frozenset[str]
    values: tuple[int, ...] = ()


def read_devices(
    variables: DeviceVariables, evaluate: Callable[[Terms], int], counts: Mapping[tuple[int, int], int]
) -> DeviceSolution:
    """Read the device decisions, given `evaluate`, which returns the value of a linear expression.

    `counts` has the pods of each (class, node) pair; pairs without pods are skipped.
    """

    def read(assignment: ClaimAssignment) -> ClaimSolution:
        pods = {AlternativeKey(*key): evaluate(terms) for key, terms in assignment.alternatives.items()}
        device_counts = tuple((item, n) for item in assignment.device_counts if (n := evaluate(item.count)))
        return ClaimSolution(assignment, {key: n for key, n in pods.items() if n}, device_counts)

    def value_of(variable: cp_model.IntVar) -> int:
        return evaluate(Terms().add(variable, upper=1))  # `evaluate` does not read the upper bound

    def holds(literal: cp_model.IntVar) -> bool:
        return value_of(literal) == 1

    private = {
        key: [read(assignment) for assignment in assignments]
        for key, assignments in variables.private.items()
        if counts.get(key)
    }
    return DeviceSolution(
        private={
            key: solutions
            for key, solutions in private.items()
            if any(solution.pods for solution in solutions)
        },
        common={
            key: read(assignment)
            for (key, _node), (assignment, literal) in variables.common.items()
            if holds(literal)
        },
        released=frozenset(key for key, literal in variables.released.items() if holds(literal)),
        values=tuple(value_of(variable) for variable in variables.decision_variables()),
    )


def allocate_devices(
    problem: Problem,
    devices: DeviceProblem,
    solution: DeviceSolution,
    placed: Mapping[int, int],
    victims: frozenset[int],
) -> tuple[dict[str, Allocation], tuple[int, ...]]:
    """Return each claim's allocation, and the claims to deallocate explicitly (indices in `claim_keys`)."""
    names = problem.cluster.node_names
    class_of = {i: c.index for c in problem.classes for i in c.pods}
    pods_on: dict[tuple[int, int], list[int]] = {}
    for pod, node in placed.items():
        pods_on.setdefault((class_of[pod], node), []).append(pod)
    pool = _DevicePool(devices)
    private = {key: pool.take(solutions) for key, solutions in solution.private.items() if key in pods_on}
    common = {key: pool.take([claim_solution]) for key, claim_solution in solution.common.items()}
    # Admin access does not take a device away from other claims, so these devices are chosen last.
    for claims in (*private.values(), *common.values()):
        pool.take_for_admin(claims)
    allocations: dict[str, Allocation] = {}
    for (cls, node), claims in private.items():
        picks_by_claim = [claim.distribute() for claim in claims]
        for pod in pods_on[cls, node]:
            for key, picks in zip(devices.private_keys(pod, node), picks_by_claim, strict=True):
                allocations[key] = allocation_from_picks(key, next(picks), names[node])
    for key, [claim] in common.items():
        allocations[key] = allocation_from_picks(key, next(claim.distribute()), names[claim.node])
    return allocations, _deallocated(problem, devices, solution, victims)


def _deallocated(
    problem: Problem, devices: DeviceProblem, solution: DeviceSolution, victims: frozenset[int]
) -> tuple[int, ...]:
    """Return the released claims that need a `Deallocate` step.

    A claim needs none if no pod needs its devices, or if evicting its consumers deallocates it anyway.
    """
    claim_solutions = chain(*solution.private.values(), solution.common.values())
    # The claims that now have devices which the solution gives to others.
    blocking_claims = {
        variable.kind.holder for claim in claim_solutions for variable, _ in claim.device_counts
    }
    # A released common claim that gets a new allocation must lose its old one first.
    blocking_claims |= set(solution.common)
    # With shared capacities or counters, a claim can be in the way of pods that get other devices.
    has_shared = any(kind.shared or kind.device.counters for kind in devices.kinds)
    keys = claim_keys(problem.cluster)
    claim_indices = []
    for key in sorted(solution.released):
        consumers = devices.claims.reserved.get(key, frozenset())
        is_implicit = bool(consumers) and consumers <= victims
        if (key in blocking_claims or has_shared) and not is_implicit:
            claim_indices.append(keys.index(key))
    return tuple(claim_indices)


class _ClaimDevices:
    """The devices set aside for one claim of the pods of a class on a node, to be distributed among them."""

    def __init__(self, solution: ClaimSolution) -> None:
        self.solution = solution
        self.node = solution.assignment.node
        self.devices: dict[AlternativeKey, deque[Pick]] = {}

    def add(self, variable: DeviceCount, device: Device) -> None:
        """Add a device."""
        pick = Pick(
            variable.alternative, device, variable.alternative.consumption(device) if device.shared else None
        )
        key = AlternativeKey(variable.attribute_value, variable.request, variable.rank)
        self.devices.setdefault(key, deque()).append(pick)

    def has(self, device: Device) -> bool:
        """Whether the device is set aside for this claim."""
        return any(pick.device is device for picks in self.devices.values() for pick in picks)

    def consumes(self, device: Device) -> bool:
        """Whether this claim uses the device other than through admin access."""
        return any(
            pick.device is device and not pick.alternative.admin
            for picks in self.devices.values()
            for pick in picks
        )

    def distribute(self) -> Iterator[list[Pick]]:
        """Yield the devices of each pod in turn."""
        requests = range(len(self.solution.assignment.spec.requests))
        remaining = dict(self.solution.pods)
        for attribute_value in dict.fromkeys(key.attribute_value for key in remaining):
            pods_by_request: Counter[int] = Counter()
            for key, pods in remaining.items():
                if key.attribute_value == attribute_value:
                    pods_by_request[key.request] += pods
            # Every pod takes one alternative of each request, so any one request gives the number of pods.
            n_pods = next(iter(pods_by_request.values()))
            for _ in range(n_pods):
                yield [pick for r in requests for pick in self._take_request(remaining, attribute_value, r)]

    def _take_request(
        self, remaining: dict[AlternativeKey, int], attribute_value: Any, request: int
    ) -> list[Pick]:
        """Give one pod the devices of a request, from the first alternative that still has pods to serve.

        `remaining` counts those pods, and is updated. An alternative that asks for all matching devices has
        no fixed count, so its picks are divided equally.

        The shares of one device are consecutive, and a pod may need different devices. With k pods left, a
        pod therefore takes every k-th share: of the shares A, A, B, B, each of two pods gets A and B.
        """
        key = next(
            key
            for key, pods in remaining.items()
            if key.attribute_value == attribute_value and key.request == request and pods > 0
        )
        pods_left = remaining[key]
        remaining[key] -= 1
        picks = self.devices[key]
        alternative = picks[0].alternative
        number = len(picks) // pods_left if alternative.all_devices else alternative.count
        stride = pods_left if any(pick.device.shared for pick in picks) else 1
        selected = [picks[k * stride] for k in range(number)]
        for k in reversed(range(number)):
            del picks[k * stride]
        return selected


class _DevicePool:
    """Hands out the free devices of each kind."""

    def __init__(self, devices: DeviceProblem) -> None:
        self._devices = devices
        self._used: set[int] = set()

    def take(self, solutions: Sequence[ClaimSolution]) -> list[_ClaimDevices]:
        """Set aside the devices for all claims of some equivalent pods, except those for admin access."""
        claims = [_ClaimDevices(solution) for solution in solutions]
        for claim in claims:
            for variable, number in claim.solution.device_counts:
                if not variable.alternative.admin:
                    self._take(claim, variable, number)
        return claims

    def _take(self, claim: _ClaimDevices, variable: DeviceCount, number: int) -> None:
        free = [
            d
            for d in self._matching(variable, claim.node)
            if variable.kind.shared or d.number not in self._used
        ]
        # A shared kind is a single device, which gives all the shares.
        for k in range(number):
            device = free[0] if variable.kind.shared else free[k]
            self._used.add(device.number)
            claim.add(variable, device)

    def take_for_admin(self, claims: Sequence[_ClaimDevices]) -> None:
        """Choose the devices for admin access, preferring unallocated ones.

        An exclusive device is skipped if the same claim already has it, or a later claim of the pod uses it.
        The allocator handles a pod's claims in order, and gives a later claim no device that is already
        picked. Admin access itself may take a device of an earlier claim.
        """
        for k, claim in enumerate(claims):
            for variable, number in claim.solution.device_counts:
                if not variable.alternative.admin:
                    continue
                for _ in range(number):
                    available = [
                        d
                        for d in self._matching(variable, claim.node)
                        if variable.kind.shared
                        or not (claim.has(d) or any(later.consumes(d) for later in claims[k + 1 :]))
                    ]
                    claim.add(variable, min(available, key=lambda d: (d.number in self._used, d.number)))

    def _matching(self, variable: DeviceCount, node: int) -> list[Device]:
        """Return a kind's devices on the node that match the request."""
        return [
            d
            for d in self._devices.matching(variable.alternative, node)
            if self._devices.kind(d) is variable.kind
        ]
