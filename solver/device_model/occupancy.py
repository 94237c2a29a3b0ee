"""Read what the allocated claims hold of each node's meters, and scale all amounts to integers."""

from __future__ import annotations

import math
from collections import defaultdict
from fractions import Fraction
from typing import TYPE_CHECKING, Final, NamedTuple

import numpy as np

from ...runtime.checkpoints import with_checkpoints
from .layouts import node_devices

if TYPE_CHECKING:
    from collections.abc import Hashable, Iterable, Sequence

    from ...encoders.device_problem import DeviceProblem
    from ...encoders.problem import Problem
    from ...framework.definitions.arrays import Ints
    from .layouts import Amount, Layout, Measure, Use

PERMANENT: Final = -1
"""The holders of a claim if one of its consumers stays in every plan."""
UNUSED: Final = -2
"""The holders of a claim without a running pod on the node. Some plan may deallocate it."""
IDLE: Final = -3
"""Likewise for one of the `outranked_idle_claims`, whose devices local search takes as free."""

# Larger amounts are rounded down, so that sums are exact as floats.
_MAX_AMOUNT: Final = 2**42


class Occupancy(NamedTuple):
    """The allocated devices.

    Attributes
    ----------
    holders : list of tuple of int
        The distinct sets of victim classes that hold a claim.
    uses : list of list
        By layout: the distinct uses of its meters.
    results : int64[any, 4]
        For each allocated device: its node, its position there, its use, and its holders.
    """

    holders: list[tuple[int, ...]]
    uses: list[list[Use]]
    results: Ints


def outranked_idle_claims(problem: Problem, devices: DeviceProblem) -> set[str]:
    """Return the claims that may be deallocated, and whose pods rank below another that needs devices."""
    pods, claims = problem.cluster.pods, devices.claims
    highest = max((c.priority for c in problem.classes if devices.index.needs_devices(c.pod)), default=0)
    return {
        key
        for key, users in devices.common.items()
        if key in claims.allocations
        and claims.is_idle(key)
        and all(pods[i].priority < highest for i in users)
    }


def read_occupancy(
    problem: Problem, devices: DeviceProblem, layouts: Sequence[Layout], layout_of: Sequence[int]
) -> Occupancy:
    """Return the allocated devices of the nodes that have a meter."""
    allocated = defaultdict(list)
    for key, allocation in with_checkpoints(devices.claims.allocations.items()):
        for result in allocation.results:
            if not result.admin:
                allocated[result.id].append((key, result))
    pods, victim_of = problem.cluster.pods, problem.victim_of
    holders: dict[tuple[int, ...], int] = {}
    uses: list[list[Use]] = [[] for _ in layouts]
    use_numbers: dict[Hashable, int] = {}
    idle = outranked_idle_claims(problem, devices)

    def holders_of(claim: str, node: int) -> int:
        if claim in idle:
            return IDLE
        consumers = devices.claims.reserved.get(claim, ())
        if not all(isinstance(i, int) for i in consumers):  # only a pod can leave
            return PERMANENT
        running = [i for i in consumers if isinstance(i, int) and pods[i].initial_node == node]
        if not running or not all(i in victim_of for i in running):
            return PERMANENT if running else UNUSED
        # All pods of a victim class have the same reserved claims.
        return holders.setdefault(tuple(sorted({victim_of[i].index for i in running})), len(holders))

    rows = []
    for node, number in with_checkpoints(enumerate(layout_of)):
        layout = layouts[number]
        for position, device in enumerate(node_devices(devices, node) if layout.capacity else ()):
            for claim, result in allocated.get(device.id, ()):
                is_share = bool(result.share) and devices.index.sharing_enabled
                if is_share and not device.shared:  # the allocator takes the device for free
                    continue
                bundle = layout.bundle_of[position]
                use = use_numbers.setdefault((number, bundle, is_share, result.consumed), len(uses[number]))
                if use == len(uses[number]):
                    uses[number].append(layout.use_of(bundle, dict(result.consumed) if is_share else None))
                rows.append((node, position, use, holders_of(claim, node)))
                if not is_share:  # a second claim on the device takes nothing more
                    break
    return Occupancy(list(holders), uses, np.array(rows, dtype=np.int64).reshape(-1, 4))


class Scales:
    """A factor for each measure that makes its amounts integers, which `divisor` divides if possible."""

    def __init__(self, layouts: Sequence[Layout], uses: Iterable[Sequence[Use]], divisor: int) -> None:
        amounts: dict[Measure, set[Amount]] = defaultdict(set)
        for layout, own in zip(layouts, uses, strict=True):
            for use in (dict(enumerate(layout.capacity)), *own):
                for meter, amount in use.items():
                    amounts[layout.measures[meter]].add(amount)
        self._factor: dict[Measure, Amount] = {}
        for measure, values in amounts.items():
            factor = divisor * math.lcm(*(value.denominator for value in values))
            is_exact = factor * max(values) <= _MAX_AMOUNT
            self._factor[measure] = factor if is_exact else Fraction(_MAX_AMOUNT) / max(values)

    def matrix(self, layout: Layout, uses: Sequence[Use]) -> Ints:
        """Return a row for each use. Amounts that fit together still do when all are rounded down."""
        matrix = np.zeros((len(uses), len(layout.capacity)), dtype=np.int64)
        for row, use in enumerate(uses):
            for meter, amount in use.items():
                matrix[row, meter] = int(max(amount, 0) * self._factor[layout.measures[meter]])
        return matrix
