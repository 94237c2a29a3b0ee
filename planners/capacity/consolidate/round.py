"""The round after a purchase: new nodes are paid for, and existing nodes are removed if emptied."""

from __future__ import annotations

from dataclasses import dataclass, replace
from functools import cached_property
from typing import TYPE_CHECKING

import numpy as np

from ....encoders.build import build_problem
from ....framework.dra.index import claim_keys
from ....framework.state.moves import Bind, Deallocate, Leave, Mark
from ....solver.plans.greedy_baseline import greedy_outcome
from ...disruption.rebalance.round import MoveRound, MoveWishes, move_round

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping

    from ....encoders.problem import Problem
    from ....framework.state.moves import Move
    from ....models.moves import MoveOptions
    from ....models.progress import ProgressListener
    from ....models.snapshot import Snapshot
    from ..provision.trial import Bought, Counts, Market

    Named = tuple[type[Move], str, str]
    """A move by names: its kind, its pod (or claim), and the node of a binding."""


@dataclass(frozen=True, eq=False)
class Ask:
    """A consolidation request.

    Attributes
    ----------
    market : Market
        The offers, with their limits reduced by the existing nodes.
    owned : mapping
        Node that has a price -> place of its offer.
    minimum : mapping
        Group -> its minimum size, existing nodes included.
    moves : MoveOptions
    """

    market: Market
    owned: Mapping[str, int]
    minimum: Mapping[str, int]
    moves: MoveOptions

    def price_of(self, name: str) -> int:
        """Return an existing node's price in millionths; 0 if it has none."""
        return self.market.catalogue.offers[self.owned[name]].price if name in self.owned else 0

    @property
    def price_now(self) -> int:
        """The total price of the existing nodes."""
        return sum(map(self.price_of, self.owned))

    def members(self, bought: Bought) -> dict[str, list[str]]:
        """Return the existing and new nodes of each group."""
        offers = self.market.catalogue.offers
        found: dict[str, list[str]] = {group: [] for group in self.minimum}
        for name, k in self.owned.items():
            found[offers[k].group].append(name)
        for offer, names in zip(offers, bought.nodes, strict=True):
            found[offer.group] += names
        return found

    def round_on(
        self, snapshot: Snapshot, bought: Bought, watch: ProgressListener, *, paid: bool
    ) -> MoveRound:
        """Return the round of moves on a cluster with nodes bought.

        Parameters
        ----------
        paid : bool
            Whether new nodes are paid for even if they end up empty.
        """
        wishes = MoveWishes(goal="cheapest", options=self.moves, waiting=True)
        found = move_round(snapshot, wishes, watch)
        offers = self.market.catalogue.offers
        new = {name: offer.price for offer, names in zip(offers, bought.nodes, strict=True) for name in names}
        names = found.cluster.node_names
        stays = [name not in self.owned and (paid or name not in new) for name in names]
        mobility = replace(
            found.mobility,
            prices=np.array([new.get(name, self.price_of(name)) for name in names], dtype=np.int64),
            kept=(found.mobility.kept & np.array([name not in new for name in names], dtype=np.bool_))
            | np.array(stays, dtype=np.bool_),
            floors=tuple(
                (
                    tuple(found.cluster.node_index[name] for name in members),
                    max(len(members) - self.minimum[group], 0),
                )
                for group, members in self.members(bought).items()
                if self.minimum[group]
            ),
        )
        return replace(found, mobility=mobility)


class BoughtRound:
    """A purchase, and the problem of the moves after it.

    Attributes
    ----------
    counts : tuple of int
    bought : Bought
    round : MoveRound
    """

    def __init__(self, ask: Ask, counts: Counts, watch: ProgressListener) -> None:
        self.counts = counts
        self.bought = ask.market.stripped(counts)
        self.round = ask.round_on(self.bought.snapshot, self.bought, watch, paid=True)
        self._watch = watch

    @cached_property
    def problem(self) -> Problem:
        """The round in the form that the encoders and heuristics use."""
        return build_problem(self.round.cluster, self._watch, self.round.mobility)

    @cached_property
    def greedy(self) -> tuple[Move, ...]:
        """The bindings that kube-scheduler makes for the pending pods."""
        found, _ = greedy_outcome(self.round.plain, watch=self._watch)
        return tuple(found.moves) if found.admissible else ()

    def named(self, moves: Iterable[Move]) -> list[Named]:
        """Return moves by names: numbers change from one purchase to the next."""
        cluster = self.round.cluster
        found: list[Named] = []
        for move in moves:
            match move:
                case Bind(pod, node):
                    found.append((Bind, cluster.pods[pod].key, cluster.node_names[node]))
                case Mark(pod) | Leave(pod):
                    found.append((type(move), cluster.pods[pod].key, ""))
                case Deallocate(claim):
                    found.append((Deallocate, claim_keys(cluster)[claim], ""))
        return found

    def numbered(self, moves: Iterable[Named]) -> list[Move]:
        """Return moves by number."""
        cluster = self.round.cluster
        found: list[Move] = []
        for kind, key, node in moves:
            if kind is Deallocate:
                found.append(Deallocate(claim_keys(cluster).index(key)))
            elif kind is Bind:
                found.append(Bind(cluster.pod_index[key], cluster.node_index[node]))
            else:
                i = cluster.pod_index[key]
                found.append(Mark(i) if kind is Mark else Leave(i))
        return found
