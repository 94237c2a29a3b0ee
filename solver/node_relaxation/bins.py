"""The shared devices (*cards*) of the relaxation's program. Each is a bin with its own holders."""

from __future__ import annotations

import math
from typing import TYPE_CHECKING, Final, NamedTuple

import numpy as np

from ..kernel.tables import Lists, group_by

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ...framework.definitions.arrays import Ints
    from ..arrays.model import ArrayModel
    from ..kernel.tables import FloatMatrix, FloatVector

# The most amounts of a card's free capacity that pricing's table tells apart.
_MAX_LEVELS: Final = 129


class Bins(NamedTuple):
    """The cards of B node types, at most G on each, and what each of J variables takes of them."""

    share: FloatVector  # float[J]: a pending pod's amount on each of its cards
    share_count: Ints  # [J]: a pending pod's cards, or a victim's holdings
    free: FloatMatrix  # float[B, G]: before any eviction
    holders: Lists  # by node type: (holding, card, victim variable), ordered by holding
    holding_amount: FloatVector
    unit: float  # the amount of one level
    n_levels: int
    may_repeat: bool  # whether some pod may take several shares of one card, as older releases allow


def build_bins(
    model: ArrayModel, classes: Sequence[int], n_variables: int, type_of_node: Ints, node_of_type: Ints
) -> Bins:
    """Return the cards of a program. `classes` has one pod class for each pending variable."""
    shares, n_pending = model.shares, len(classes)
    links = [(k, each.card, victim) for k, each in enumerate(shares.holdings) for victim in each.victims]
    holding, card, victim = np.array(links, dtype=np.int64).reshape(-1, 3).T
    nodes = model.victim_node[model.n_pod_classes + victim]
    share, share_count = np.zeros(n_variables), np.bincount(n_pending + victim, minlength=n_variables)
    share[:n_pending], share_count[:n_pending] = shares.amount_per_card[classes], shares.n_cards[classes]
    amounts = np.array([each.amount for each in shares.holdings], dtype=np.int64)
    capacity, first_links = shares.free.copy(), np.unique(holding, return_index=True)[1]
    np.add.at(capacity, (nodes[first_links], card[first_links]), amounts)
    largest = int(capacity.max(initial=0))
    unit = math.gcd(*amounts.tolist(), *shares.amount_per_card.tolist()) or 1
    unit *= 1 + largest // unit // _MAX_LEVELS
    rows = np.column_stack((holding, card, n_pending + victim))
    return Bins(
        share=share,
        share_count=share_count,
        free=np.ascontiguousarray(shares.free[node_of_type], dtype=float),
        holders=group_by(type_of_node[nodes], rows, len(node_of_type)),
        holding_amount=amounts.astype(float),
        unit=float(unit),
        n_levels=1 + largest // unit,
        may_repeat=any(
            request.count > 1 and model.problem.cluster.release.repeats_shares(request.device_class)
            for request in shares.requests.values()
        ),
    )
