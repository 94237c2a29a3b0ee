"""Capacity constraints of the domain-level model (`domains.master`).

The pods placed in a topology domain must fit the total capacity that its nodes would have with every possible
victim evicted. This covers resources, pod slots and devices.
"""

from __future__ import annotations

from collections import defaultdict
from operator import mul
from typing import TYPE_CHECKING, Final, NamedTuple

import numpy as np

from ..linear import add_at_most
from ..terms import Terms

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from ortools.sat.python import cp_model

    from ...framework.definitions.arrays import Bools
    from ..device_problem import DeviceProblem
    from ..problem import PodClass, Problem
    from .tree import DomainOption

# The number of distinct request sizes per resource, largest first, that get a rounding cut in each domain.
_MAX_SIZES: Final = 12


class PlacedPods(NamedTuple):
    """The pods of a class that are placed in a domain, whose number is `unit * variable`.

    `upper` bounds the variable. `unit` is 1 if it counts pods, and a gang's size if it counts gangs.
    """

    cls: PodClass
    variable: cp_model.IntVar
    upper: int
    unit: int


class DomainCapacity:
    """Adds domain capacity constraints to a model."""

    def __init__(self, problem: Problem, model: cp_model.CpModel) -> None:
        self._problem = problem
        self._model = model

    def add(
        self, nodes: Bools, placed: Sequence[PlacedPods], label: str, options: Sequence[DomainOption]
    ) -> None:
        """Add the capacity rows of one domain, given as a node mask (bool[N]).

        `placed` are the pods placed in it, and `options` the CompositePodGroups that may choose it.
        """
        problem = self._problem
        free = np.maximum(problem.max_free, 0)[:, nodes]
        slots = np.maximum(problem.max_slots, 0)
        # Each row is (the amount that one pod of each entry of `placed` uses, the domain's capacity).
        # The first row is for pod slots, which only pods with a resource filter (`checks_resources`) need.
        rows = [([int(pods.cls.checks_resources) for pods in placed], int(slots[nodes].sum()))]
        for r in range(len(problem.cluster.resources)):
            if any(r in pods.cls.served_by_devices for pods in placed):
                continue  # DRA devices may provide the resource
            requests = [int(pods.cls.request[r]) for pods in placed]
            rows.append((requests, int(free[r].sum())))
            # Rounding cuts: a pod cannot be split, so each node holds only whole multiples of a size.
            for size in sorted({amount for amount in requests if amount}, reverse=True)[:_MAX_SIZES]:
                rows.append(([amount // size for amount in requests], int((free[r] // size).sum())))
        max_pods = [pods.upper * pods.unit for pods in placed]
        for amounts, bound in rows:
            if sum(map(mul, amounts, max_pods)) <= bound:
                continue
            usage = Terms()
            for amount, pods in zip(amounts, placed, strict=True):
                usage.add(pods.variable, pods.upper, amount * pods.unit)
            self._at_most(usage, bound, label)
            for option in options:
                self._limit_by_choice(option, placed, amounts, bound, label)
        if problem.devices is not None:
            self._limit_devices(problem.devices, nodes, placed, label)

    def _limit_by_choice(
        self, option: DomainOption, placed: Sequence[PlacedPods], amounts: list[int], bound: int, label: str
    ) -> None:
        """Bound a group's usage by the domain's capacity if it chooses the domain, and otherwise by 0.

        `amounts[k]` is the usage of one pod of `placed[k]`, and `bound` is the capacity.
        """
        usage = Terms()
        for amount, pods in zip(amounts, placed, strict=True):
            if amount and pods.cls.pod in option.members:
                usage.add(pods.variable, pods.upper, amount * pods.unit)
        if usage.high > bound:
            self._at_most(usage.add(option.literal, 1, -bound), 0, f"claimed[{label}]")

    def _at_most(self, usage: Terms, bound: int, label: str) -> None:
        add_at_most(self._model, usage.coefficients, usage.variables, usage.uppers, bound, name=label)

    def _limit_devices(
        self, devices: DeviceProblem, nodes: Bools, placed: Sequence[PlacedPods], label: str
    ) -> None:
        """Add Hall's condition: requests that can only use a set of devices need at most that many.

        Each request defines one such set, its `candidates`: the numbers of the devices that could serve it. A
        *demand* pairs some placed pods with the number of devices that each of them requests.
        """
        demands_by_candidates: dict[frozenset[int], list[tuple[PlacedPods, int]]] = defaultdict(list)
        devices_on: dict[int, set[int]] = defaultdict(set)
        for pods in placed:
            for candidates_by_node, count in _exact_requests(devices, pods.cls, nodes):
                demands_by_candidates[frozenset().union(*candidates_by_node.values())].append((pods, count))
                for node, node_devices in candidates_by_node.items():
                    devices_on[node].update(node_devices)
        for candidates in demands_by_candidates:
            demands = []
            for other_candidates, other_demands in demands_by_candidates.items():
                if other_candidates <= candidates:
                    demands += other_demands
            # `supply[size]` is the number of bundles of that many devices. Sizes above 1 give rounding cuts,
            # as for resources, because all devices of a request must be accessible from one node.
            supply = {1: len(candidates)}
            for size in sorted({count for _, count in demands if count > 1}, reverse=True)[:_MAX_SIZES]:
                supply[size] = sum(len(on_node & candidates) // size for on_node in devices_on.values())
            for size, n_bundles in supply.items():
                usage = Terms()
                for pods, count in demands:
                    usage.add(pods.variable, pods.upper, count // size * pods.unit)
                self._at_most(usage, n_bundles, f"devices[{label}]")


def _exact_requests(
    devices: DeviceProblem, cls: PodClass, nodes: Bools
) -> Iterator[tuple[dict[int, list[int]], int]]:
    """Yield (the candidate devices by node, the number requested) for each exact request of a class.

    Only requests for a fixed number of exclusive devices count: others may need no free device of their own.
    """
    node_list = np.flatnonzero(nodes & cls.mask).tolist()
    for key in devices.private_claims.get(cls.pod, ()):
        for request in devices.spec(key).requests:
            alternative = request.alternatives[0]
            if len(request.alternatives) > 1 or alternative.admin or alternative.all_devices:
                continue
            candidates: dict[int, list[int]] = {node: [] for node in node_list}
            may_share = False
            for node in node_list:
                for kind, usable_devices in devices.options(alternative, node):
                    may_share |= kind.shared
                    if devices.may_be_free(kind):
                        candidates[node] += [device.number for device in usable_devices]
            if may_share:
                continue
            yield candidates, alternative.count
