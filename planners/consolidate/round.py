"""A consolidation request, and the rebalancing round that follows each purchase of new nodes.

In that round the new nodes are already paid for, and an existing node is removed if it becomes empty. A
purchase (`Counts`) is a number of new nodes for each offer. An existing node is *owned* if it matches an
offer, which gives it a price.
"""

from __future__ import annotations

from dataclasses import dataclass, field, replace
from functools import cached_property
from typing import TYPE_CHECKING

import numpy as np

from ...encoders.build import build_problem
from ...framework.dra.index import claim_keys
from ...framework.state.moves import Bind, Deallocate
from ...runtime.memory import bulk_allocation
from ...solver.baseline import greedy_outcome
from ..rebalance.round import MoveRequest, MoveRound, move_round

if TYPE_CHECKING:
    from collections.abc import Mapping

    from ...encoders.problem import Problem
    from ...framework.state.moves import Move
    from ...models.moves import MoveOptions
    from ...models.snapshot import Snapshot
    from ...outcomes.moves.moving import MoveCluster
    from ...runtime.deadline import Deadline
    from ...runtime.progress import ProgressListener
    from ..provision.limits import PurchaseLimits
    from ..provision.trial import Counts, ExpandedCluster, ProvisioningProblem


@dataclass(frozen=True, eq=False)
class ConsolidationRequest:
    """A consolidation request.

    Attributes
    ----------
    provisioning : ProvisioningProblem
        The offers, with their limits reduced by the existing nodes.
    owned : mapping
        Node that has a price -> the index of its offer.
    min_group_size : mapping
        Group -> its minimum size, existing nodes included.
    moves : MoveOptions
    """

    provisioning: ProvisioningProblem
    owned: Mapping[str, int]
    min_group_size: Mapping[str, int]
    moves: MoveOptions
    # That of the first round, once it is built. Later rounds reuse its pods.
    _first_index: list[MoveCluster] = field(default_factory=list, init=False, repr=False)

    def price_of(self, name: str) -> int:
        """Return an existing node's price in millionths; 0 if it has none."""
        return self.provisioning.catalogue.offers[self.owned[name]].price if name in self.owned else 0

    @property
    def current_price(self) -> int:
        """The total price of the existing nodes."""
        return sum(map(self.price_of, self.owned))

    def max_hosting_nodes(self, limits: PurchaseLimits, n_pods: int, max_price: int | None = None) -> Counts:
        """Return the most nodes of each offer that can each host one of some pods, or replace their group."""
        useful = (max(n_pods, self.min_group_size[offer.group]) for offer in limits.catalogue.offers)
        return limits.capped(useful, max_price)

    def nodes_by_group(self, expanded: ExpandedCluster) -> dict[str, list[str]]:
        """Return the existing and new nodes of each group."""
        offers = self.provisioning.catalogue.offers
        members: dict[str, list[str]] = {group: [] for group in self.min_group_size}
        for name, k in self.owned.items():
            members[offers[k].group].append(name)
        for offer, names in zip(offers, expanded.nodes, strict=True):
            members[offer.group] += names
        return members

    def round_on(
        self, snapshot: Snapshot, expanded: ExpandedCluster, listener: ProgressListener, *, prepaid: bool
    ) -> MoveRound:
        """Return the round of moves on a cluster with nodes bought.

        Parameters
        ----------
        snapshot : Snapshot
            The cluster of the round: that of `expanded`, or a relaxed copy of it.
        expanded : ExpandedCluster
            Supplies the names of the new nodes of each offer.
        prepaid : bool
            Whether new nodes are paid for even if they end up empty.
        """
        request = MoveRequest(goal="cheapest", options=self.moves, waiting=True)
        like = self._first_index[0] if self._first_index else None
        with bulk_allocation():
            round_ = move_round(snapshot, request, listener, like)
        if like is None and snapshot is expanded.snapshot:
            self._first_index.append(round_.move_cluster)
            self.provisioning.reuse(round_.input_cluster)
        offers = self.provisioning.catalogue.offers
        new_prices = {
            name: offer.price for offer, names in zip(offers, expanded.nodes, strict=True) for name in names
        }
        names = round_.cluster.node_names
        prices = [new_prices.get(name, self.price_of(name)) for name in names]
        # An existing node stays if it is protected or has no price. A new one stays if it is paid for.
        stays = [
            prepaid if name in new_prices else is_protected or name not in self.owned
            for name, is_protected in zip(names, round_.mobility.cannot_be_freed.tolist(), strict=True)
        ]
        max_emptied = []  # the nodes of each group with a minimum size, and how many of them may be removed
        for group, members in self.nodes_by_group(expanded).items():
            if self.min_group_size[group]:
                nodes = tuple(round_.cluster.node_index[name] for name in members)
                max_emptied.append((nodes, max(len(members) - self.min_group_size[group], 0)))
        mobility = replace(
            round_.mobility,
            prices=np.array(prices, dtype=np.int64),
            cannot_be_freed=np.array(stays, dtype=np.bool_),
            max_emptied_by_group=tuple(max_emptied),
        )
        return replace(round_, mobility=mobility)


class PurchaseRound:
    """A purchase, and the problem of the moves after it.

    Attributes
    ----------
    counts : tuple of int
        The new nodes of each offer.
    expanded : ExpandedCluster
        The cluster with those nodes.
    move_round : MoveRound
        The rebalancing round on that cluster.
    """

    def __init__(self, request: ConsolidationRequest, counts: Counts, listener: ProgressListener) -> None:
        self.counts = counts
        self.expanded = request.provisioning.expand_with_fitting_daemons(counts)
        self.move_round = request.round_on(self.expanded.snapshot, self.expanded, listener, prepaid=True)
        self._listener = listener
        self._greedy_moves: tuple[Move, ...] | None = None if self.move_round.input_cluster.pending else ()

    @cached_property
    def problem(self) -> Problem:
        """The round in the form that the encoders and heuristics use."""
        with bulk_allocation():
            return build_problem(self.move_round.cluster, self._listener, self.move_round.mobility)

    def greedy_moves(self, deadline: Deadline) -> tuple[Move, ...]:
        """Return the bindings that kube-scheduler makes for the pending pods, or raise `OutOfTime`."""
        if self._greedy_moves is None:
            listener = deadline.enforcing(self._listener)
            outcome, _ = greedy_outcome(self.move_round.input_cluster, listener=listener)
            self._greedy_moves = tuple(outcome.moves) if outcome.admissible else ()
        return self._greedy_moves

    def renumbered(self, move: Move, source: PurchaseRound, renamed: Mapping[str, str] | None = None) -> Move:
        """Return a move of another purchase's round with this one's indices, and some nodes `renamed`."""
        old, new = source.move_round.cluster, self.move_round.cluster
        if isinstance(move, Deallocate):
            return Deallocate(claim_keys(new).index(claim_keys(old)[move.claim]))
        pod = new.pod_index[old.pods[move.pod].key]
        if isinstance(move, Bind):
            name = old.node_names[move.node]
            return Bind(pod, new.node_index[(renamed or {}).get(name, name)])
        return type(move)(pod)
