"""Encode NodeResourcesFit: the pods on a node must fit its resources and its pod limit.

For each node n and resource r, where y[c,n] counts the pods of class c placed on n:

    Σ request_r(c)·y[c,n] − Σ usage_r(v)·evicted[v] <= allocatable_r(n) − initial usage_r(n)

For the pod limit (*slots*), request and usage are 1. An overcommitted node rejects only pods that request the
resource, so its row is enforced only if such a pod is placed there. Checking the final state is enough,
because the last pod to be bound sees all others, and no victim leaves after its preemptor.

A pod's *usage* is what it occupies on its node. Its *request* is the part of that which its scheduler profile
checks: 0 for a resource that the profile ignores, and for all resources if the profile lacks this filter.

Units: milli-CPU, bytes, integer counts. Source: kube-scheduler 1.34.1 noderesources/fit.go.
"""

from __future__ import annotations

from bisect import bisect_left
from typing import TYPE_CHECKING, Final

import numpy as np

from ..framework.definitions import names
from .family import Family
from .linear import add_at_most
from .terms import Terms

if TYPE_CHECKING:
    from collections.abc import Sequence

    from numpy.typing import NDArray

    from ..framework.definitions.arrays import Ints
    from .context import Context
    from .problem import PodClass, Problem

name = names.NODE_RESOURCES_FIT

# A class of at most this many pods is bounded with one comparison for each pod, instead of a division.
_FEW_PODS: Final = 12

# The memory for the cached results of these comparisons.
_MAX_CACHED_BYTES: Final = 2**23


def applies(problem: Problem) -> bool:
    """Whether there are pending pods; every node has capacity limits."""
    return bool(problem.classes)


def encode(ctx: Context) -> None:
    """Add the capacity rows of every node on which a pending pod may be placed."""
    problem = ctx.problem
    resources = problem.cluster.resources
    for node, node_name in enumerate(problem.cluster.node_names):
        classes = problem.classes_filtered_by(name, ctx.classes_on(node))
        if not classes:
            continue
        victims = problem.victims_on.get(node, ())
        evicted = ctx.evicted(victims)
        # Transpose to one tuple per resource, with an amount for each class or victim class.
        requests = zip(*(c.request.tolist() for c in classes), strict=True)
        usages = zip(*(v.usage.tolist() for v in victims), strict=True) if victims else ((),) * len(resources)
        for r, (resource, request, usage) in enumerate(zip(resources, requests, usages, strict=True)):
            amounts = {
                c.index: amount
                for c, amount in zip(classes, request, strict=True)
                if amount > 0 and not (c.served_by_devices and _is_served_by_devices(c, r, node))
            }
            requesting = [c for c in classes if c.index in amounts]
            if requesting:
                terms = ctx.placed(requesting, [node]).weighted(list(amounts.values()))
                terms.extend(evicted.weighted([-amount for amount in usage]))
                free = int(problem.initial_free[r, node])
                _add_capacity_row(ctx, node, requesting, terms, free, f"{resource}[{node_name}]")
        slots = ctx.placed(classes, [node]).extend(evicted, -1)
        _add_capacity_row(ctx, node, classes, slots, int(problem.initial_slots[node]), f"pods[{node_name}]")


def _add_capacity_row(
    ctx: Context, node: int, requesting: Sequence[PodClass], terms: Terms, free: int, label: str
) -> None:
    """Add `terms <= free`; on an overcommitted node, only if a pod of `requesting` is placed there."""
    if node in ctx.bought and free > 0:
        # Provisioning may or may not buy this node, so the row becomes `terms <= free·bought[n]`.
        terms = Terms().extend(terms).add(ctx.bought[node], upper=1, coefficient=-free)
        free = 0
    args = (ctx.model, terms.coefficients, terms.variables, terms.uppers, free)
    if free >= 0:
        add_at_most(*args, name=label)
        return
    for cls in requesting:
        add_at_most(*args, when=ctx.placement_literal(cls, [node]), name=label)


def _is_served_by_devices(cls: PodClass, r: int, node: int) -> bool:
    """Whether the node provides extended resource r through DRA devices, which other rows limit."""
    return r in cls.served_by_devices and bool(cls.served_by_devices[r][node])


def must_bind_last(problem: Problem, cls: PodClass, others: Sequence[PodClass]) -> bool:
    """Whether a class uses capacity that its own profile does not check, but that of one of `others` does.

    If it were bound first, it could take capacity that the others need to pass their check. Bound last, it
    still passes its own.
    """
    uses_without_check = (problem.cluster.usage[cls.pod] > 0) & (cls.request == 0)  # by resource
    for other in others:
        only_other_checks_slots = other.checks_resources and not cls.checks_resources
        if only_other_checks_slots or (uses_without_check & (other.request > 0)).any():
            return True
    return False


def limit(problem: Problem, cls: PodClass) -> Ints | NDArray[np.uint8] | None:
    """Bound the class's pods on each node by its free capacity, with every possible victim evicted."""
    if not cls.checks_resources:
        return None
    if cls.size <= _FEW_PODS and not cls.served_by_devices:
        return problem.memo("fitting pods", lambda: _FittingPods(problem)).of(cls.request.tolist(), cls.size)
    max_pods = problem.max_slots
    for r, request in enumerate(cls.request.tolist()):
        if request > 0:
            fitting = problem.max_free[r] // request  # negative on an overcommitted node
            if r in cls.served_by_devices:  # no limit on the nodes where DRA devices provide the resource
                fitting = np.where(cls.served_by_devices[r], max_pods, fitting)
            max_pods = np.minimum(max_pods, fitting)
    return max_pods


class _FittingPods:
    """Counts how many of a few pods fit on each node, by the ranks of amounts, which have a small type."""

    def __init__(self, problem: Problem) -> None:
        self._with_slots = [(problem.max_slots >= count).view(np.uint8) for count in range(_FEW_PODS + 1)]
        rank_type = np.min_scalar_type(problem.cluster.n_nodes)
        distinct = [np.unique(free, return_inverse=True) for free in problem.max_free]
        self._amounts = [amounts.tolist() for amounts, _ in distinct]
        self._ranks = [ranks.astype(rank_type) for _, ranks in distinct]
        self._with_rank: dict[tuple[int, int], NDArray[np.uint8]] = {}

    def of(self, requests: Sequence[int], n_pods: int) -> NDArray[np.uint8]:
        """Return how many of `n_pods` fit on each node; shared."""
        max_pods = self._nodes_that_fit(requests, 1)
        for count in range(2, n_pods + 1):
            max_pods = max_pods + self._nodes_that_fit(requests, count)
        return max_pods

    def _nodes_that_fit(self, requests: Sequence[int], count: int) -> NDArray[np.uint8]:
        """Return 1 for each node that fits `count` pods, and 0 for the others."""
        fits = self._with_slots[count]
        for r, request in enumerate(requests):
            if request > 0 and (rank := bisect_left(self._amounts[r], count * request)):
                if (has_enough := self._with_rank.get((r, rank))) is None:
                    if len(self._with_rank) * fits.nbytes > _MAX_CACHED_BYTES:
                        self._with_rank.clear()
                    has_enough = self._with_rank[r, rank] = (self._ranks[r] >= rank).view(np.uint8)
                fits = fits & has_enough
        return fits


# `heedless` is the hook for classes that must be bound last.
FAMILY = Family(name, applies, encode, limit=limit, heedless=must_bind_last)
