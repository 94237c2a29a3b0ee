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
        free = np.maximum(problem.most_free, 0)[:, nodes]
        slots = np.maximum(problem.most_slots, 0)
        # Each row is (the amount that one pod of each entry of `placed` uses, the domain's capacity).
        # The first row is for pod slots, which only pods with a resource filter (`bounded`) need.
        rows = [([int(pods.cls.bounded) for pods in placed], int(slots[nodes].sum()))]
        for r in range(len(problem.cluster.resources)):
            if any(r in pods.cls.served for pods in placed):  # DRA devices may provide the resource
                continue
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
        """Bound a group's usage by the domain's capacity if it chooses the domain, and otherwise by 0."""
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
        """For each request's set of candidate devices, bound the demand of all requests within that set."""
        requests: dict[frozenset[int], list[tuple[PlacedPods, int]]] = defaultdict(list)
        on_node: dict[int, set[int]] = defaultdict(set)
        for pods in placed:
            for candidates, count in _exact_requests(devices, pods.cls, nodes):
                requests[frozenset().union(*candidates.values())].append((pods, count))
                for node, node_devices in candidates.items():
                    on_node[node].update(node_devices)
        for ids in requests:
            within = [request for other, each in requests.items() if other <= ids for request in each]
            # Rounding cuts, as for resources: all devices of a request are accessible from one node.
            sizes = sorted({count for _, count in within if count > 1}, reverse=True)[:_MAX_SIZES]
            limits = {size: sum(len(each & ids) // size for each in on_node.values()) for size in sizes}
            for size, limit in {1: len(ids), **limits}.items():
                usage = Terms()
                for pods, count in within:
                    usage.add(pods.variable, pods.upper, count // size * pods.unit)
                self._at_most(usage, limit, f"devices[{label}]")


def _exact_requests(
    devices: DeviceProblem, cls: PodClass, nodes: Bools
) -> Iterator[tuple[dict[int, list[int]], int]]:
    """Yield for each exact request of a class its matching devices by node of the domain, and its count."""
    node_list = np.flatnonzero(nodes & cls.mask).tolist()
    for key in devices.private.get(cls.pod, ()):
        for request in devices.spec(key).requests:
            alternative = request.alternatives[0]
            if len(request.alternatives) > 1 or alternative.admin or alternative.all_devices:
                continue
            options = {node: devices.options(alternative, node) for node in node_list}
            if any(kind.shared for each in options.values() for kind, _ in each):
                continue
            candidates = {
                node: [d.number for kind, of_kind in each if devices.may_be_free(kind) for d in of_kind]
                for node, each in options.items()
            }
            yield candidates, alternative.count
