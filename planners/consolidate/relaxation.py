"""Apply the aggregate relaxation to consolidation, for bounds and for purchases to try.

It needs a round of its own, the *sample*, which has an optional new node of each offer. On a large cluster,
a child process builds that round and returns `FirstBounds`, while the parent builds the round of the input.
"""

from __future__ import annotations

import math
from collections import defaultdict
from typing import TYPE_CHECKING, NamedTuple

from ...encoders.build import build_problem
from ...models import tiers
from ...runtime.deadline import Deadline
from ...runtime.memory import bulk_allocation
from ...runtime.progress import ignore_progress
from ..rebalance.relaxation import MoveRelaxation

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ...encoders.problem import Problem
    from ...runtime.progress import ProgressListener
    from ..packing.aggregate.relaxation import TierValues
    from ..provision.limits import PurchaseLimits
    from ..provision.trial import Counts
    from .round import ConsolidationRequest


class Sample(NamedTuple):
    """The problem with at least one optional new node of each offer, and those nodes by offer."""

    problem: Problem
    nodes: list[list[int]]

    @property
    def placeable_pods(self) -> list[str]:
        """The pending pods and replacements that some node or offer accepts."""
        pods = self.problem.cluster.pods
        return [pods[i].key for cls in self.problem.classes if cls.mask.any() for i in cls.pods]


class FirstBounds(NamedTuple):
    """The pending pods that some node or offer accepts, purchases to try, and bounds on the price.

    Each bound comes with the values of the tiers above for which it holds.
    """

    placeable_pods: list[str]
    purchases: list[Counts]
    price_bounds: list[tuple[int, list[tuple[str, int]]]]


def build_sample(request: ConsolidationRequest, limits: PurchaseLimits, listener: ProgressListener) -> Sample:
    """Build the sample. Its new nodes are not prepaid: each costs its price only if it is used."""
    counts = tuple(max(count, 1) for count in limits.minimum)
    expanded = request.provisioning.expand_with_fitting_daemons(counts)
    round_ = request.round_on(expanded.snapshot, expanded, listener, prepaid=False)
    nodes = [[round_.cluster.node_index[name] for name in names] for names in expanded.nodes]
    with bulk_allocation():
        return Sample(build_problem(round_.cluster, listener, round_.mobility), nodes)


def relaxation_of(sample: Sample, names: Sequence[str], max_nodes: Counts) -> MoveRelaxation:
    """Return the relaxation of some tiers, with at most `max_nodes` of each offer."""
    # The problem has only a few nodes of each offer, so the first may be bought repeatedly. If an offer has 3
    # nodes and 10 can be useful, they get 8, 1 and 1 copies.
    copies = {}
    for (first, *others), count in zip(sample.nodes, max_nodes, strict=True):
        copies[first] = count - len(others)
        copies.update(dict.fromkeys(others, 1))
    return MoveRelaxation(sample.problem, names, copies)


def proposed_purchases(
    relaxation: MoveRelaxation, sample: Sample, limits: PurchaseLimits, placed: TierValues, deadline: Deadline
) -> list[Counts]:
    """Return the relaxation's purchase for placing some numbers of pods, rounded down and rounded up.

    The nodes of a group are spread evenly over its offers of equal price, which are its zones.
    """
    used = relaxation.suggested_use(deadline, placed)
    if not used:
        return []
    equivalent: dict[tuple[str, int], list[int]] = defaultdict(list)
    for k, offer in enumerate(limits.catalogue.offers):
        equivalent[offer.group, offer.price].append(k)
    rounded_down = rounded_up = limits.minimum
    for offers in equivalent.values():
        # The fractional number of nodes beyond the minimum purchase, from which both results start.
        count = sum(sum(used.get(node, 0) for node in sample.nodes[k]) - limits.minimum[k] for k in offers)
        for _ in range(math.floor(count)):
            rounded_down = limits.with_one_node(offers, rounded_down)
        for _ in range(math.ceil(count)):
            rounded_up = limits.with_one_node(offers, rounded_up)
    return list(dict.fromkeys((rounded_down, rounded_up)))


def first_bounds(request: ConsolidationRequest, limits: PurchaseLimits) -> FirstBounds:
    """Build the sample, and solve only the linear relaxation. This changes the request's `max_placed`."""
    provisioning, sample = request.provisioning, build_sample(request, limits, ignore_progress)
    placeable = [key for key in sample.placeable_pods if key in provisioning.pending]
    provisioning.set_placeable_pods(placeable)
    levels = list(map(tiers.scheduled, provisioning.levels))
    placed = list(zip(levels, provisioning.max_placed, strict=True))
    max_nodes = request.max_hosting_nodes(limits, len(sample.problem.cluster.pending))
    relaxation = relaxation_of(sample, [*levels, tiers.PRICE, tiers.MOVES], max_nodes)
    purchases = proposed_purchases(relaxation, sample, limits, placed, Deadline.after(0))
    bounds = []
    for above in (placed, []) if placed else ([],):  # the best plan may place fewer pods
        bound = relaxation.solve(tiers.PRICE, above, provisioning.options, Deadline.after(0)).bound
        if bound is not None:
            bounds.append((bound, above))
    return FirstBounds(placeable, purchases, bounds)
