"""The verifier's view of *cards*: devices of one node that pods share, and that have a single capacity.

Each card is a bin. A request counts on a node only if all the devices that it selects there are cards. It may
then use any card of the node, with the least amount that it takes of one.
"""

from __future__ import annotations

import math
from collections import Counter, defaultdict
from fractions import Fraction
from typing import TYPE_CHECKING, Final, NamedTuple

import numpy as np

from ...framework.definitions import names
from ...framework.dra.capacity import capacities
from ...framework.dra.index import device_index
from ...framework.state.state import State
from .dimensions import users_of_claims

if TYPE_CHECKING:
    from collections.abc import Callable, Hashable

    from ...framework.definitions.arrays import Bools, Ints
    from ...framework.dra.claims import Alternative
    from ...framework.dra.devices import Device, DeviceId
    from ...framework.dra.index import DeviceIndex
    from ...framework.dra.state import ClaimState
    from ...framework.index.cluster import Cluster

# With larger amounts the cards are omitted, so that sums fit in 64 bits.
_MAX_AMOUNT: Final = 2**50


class Holding(NamedTuple):
    """The amount that one claim has of a card, for as long as any of its `pods` stays."""

    amount: int
    pods: tuple[int, ...]


class Card(NamedTuple):
    """A card's `capacity` for new pods and for the `holdings` of possible victims."""

    capacity: int
    holdings: list[Holding]


class Cards:
    """The cards of a round. `class_key` is equal for pending pods that the other rows do not tell apart.

    Attributes
    ----------
    request_of : int64[P]
        The number of a pending pod's request; 0 stands for none.
    shares, counts : int64[N, requests], int64[requests]
        The amount that a request takes of each of its cards, and the number of those.
    may_repeat : bool
        Whether a request may take several shares of one card.
    leader_of : dict
        For each of several pods that use one new claim, their *leader*, which alone has the request.
    followers : set
        The pods that need their leader on their node. They are equivalent to it, so exchanging two of them
        gives any plan that form.
    """

    def __init__(self, cluster: Cluster, class_key: Callable[[int], Hashable] | None) -> None:
        self._cluster = cluster
        self.request_of = np.zeros(len(cluster.pods), dtype=np.int64)
        self.shares, self.counts = np.zeros((cluster.n_nodes, 1), np.int64), np.zeros(1, np.int64)
        self.may_repeat = False
        self.leader_of: dict[int, int] = {}
        self.followers: set[int] = set()
        self._cards: dict[int, list[Card]] = defaultdict(list)  # by node, before any eviction
        if class_key and (index := device_index(cluster)) and (claims := State.initial(cluster).claims):
            self._read(index, claims, class_key)

    def on_node(self, node: int, is_victim: Bools) -> list[Card]:
        """Return a node's cards, given the pods that may be evicted."""
        result = []
        for free, holdings in self._cards[node]:
            releasable = [each for each in holdings if all(map(is_victim.item, each.pods))]
            result.append(Card(free + sum(each.amount for each in releasable), releasable))
        return result

    def _read(self, index: DeviceIndex, claims: ClaimState, class_key: Callable[[int], Hashable]) -> None:
        from ...framework.dra.candidates import candidates

        requests = self._requests(index, claims)
        selected = {
            key: [
                [each.device for each in candidates(index.inventory.view(node), selection) if each.device]
                for node in range(self._cluster.n_nodes)
            ]
            for key, selection in {id(request.selection): request.selection for request in requests}.items()
        }
        devices = {(n, d.id): d for by_node in selected.values() for n, ds in enumerate(by_node) for d in ds}
        n_nodes = Counter(device_id for _, device_id in devices)
        cards = {
            device.id: (node, device)
            for (node, _), device in devices.items()
            if device.shared and len(device.spec.capacity) == 1 and n_nodes[device.id] == 1
        }
        if not cards:
            return
        shares = [
            [_least_share(r, on_node, cards) for on_node in selected[id(r.selection)]] for r in requests
        ]
        totals = {
            key: sum(each.value for each in capacities(device.spec, key.driver).values())
            for key, (_, device) in cards.items()
        }
        held = self._held(claims, cards)
        amounts = {*totals.values(), *(a for each in held.values() for a, _ in each)}.union(*shares)
        scale = math.lcm(*(amount.denominator for amount in amounts))
        if max(amounts) * scale > _MAX_AMOUNT:
            return
        for key, (node, _) in cards.items():
            holdings = [Holding(int(amount * scale), pods) for amount, pods in held[key]]
            free = int(totals[key] * scale) - sum(each.amount for each in holdings)
            self._cards[node].append(Card(max(free, 0), holdings))
        self.shares = np.column_stack((self.shares, *([int(a * scale) for a in row] for row in shares)))
        self.counts = np.array([0, *(request.count for request in requests)])
        for number, (request, users) in enumerate(requests.items(), start=1):
            self.may_repeat |= request.count > 1 and self._cluster.release.repeats_shares(
                request.device_class
            )
            is_local = all(n_nodes[d.id] == 1 for on_node in selected[id(request.selection)] for d in on_node)
            for pods in users:
                leader = min(pods, key=lambda pod: (-self._cluster.pods[pod].priority, pod))
                self.request_of[leader] = number
                self.leader_of.update(dict.fromkeys(pods if len(pods) > 1 else (), leader))
                if is_local and len(set(map(class_key, pods))) == 1:
                    self.followers.update(set(pods) - {leader})

    def _requests(self, index: DeviceIndex, claims: ClaimState) -> dict[Alternative, list[list[int]]]:
        """Return the users of each new claim that is their only one, by its only request."""
        cluster, result = self._cluster, defaultdict(list)
        for key, pods in users_of_claims(cluster, index).items():
            is_only_claim = all(len(cluster.pods[pod].pod.spec.resource_claims) == 1 for pod in pods)
            is_checked = all(cluster.profile(pod).filters(names.DYNAMIC_RESOURCES) for pod in pods)
            if key in claims.allocations or not (is_only_claim and is_checked):
                continue
            requests = [each for request in index.spec(key).requests for each in request.alternatives]
            if len(requests) == 1 and not (requests[0].all_devices or requests[0].admin):
                result[requests[0]].append(pods)
        return result

    def _held(
        self, claims: ClaimState, cards: dict[DeviceId, tuple[int, Device]]
    ) -> dict[DeviceId, list[tuple[Fraction | int, tuple[int, ...]]]]:
        """Return the amounts and holders of each card. A claim without a pod on the node holds nothing."""
        held = defaultdict(list)
        for key, allocation in claims.allocations.items():
            users = [pod for pod in claims.reserved.get(key, ()) if isinstance(pod, int)]
            for result in allocation.results:
                if result.id in cards and not result.admin:
                    node, _ = cards[result.id]
                    if pods := tuple(pod for pod in users if self._cluster.pods[pod].initial_node == node):
                        amount: Fraction | int = sum(amount for _, amount in result.consumed)
                        held[result.id].append((amount, pods))
        return held


def _least_share(
    request: Alternative, devices: list[Device], cards: dict[DeviceId, tuple[int, Device]]
) -> Fraction | int:
    """Return the least that a request takes of any of the devices that it fits; 0 unless all are cards."""
    if not devices or not all(device.id in cards for device in devices):
        return 0
    unlike = {device.capacity_class: device for device in devices}.values()
    consumed = [amounts for device in unlike if (amounts := request.consumption(device)) is not None]
    return min((min(amounts.values(), default=Fraction(0)) for amounts in consumed), default=0)


def card_columns(cards: Cards, node: int, pods: Ints) -> Ints:
    """Return three columns for some pods on a node: the share, the number of cards, and the pod itself."""
    requests = cards.request_of[pods]
    shares = cards.shares[node, requests]
    return np.column_stack((shares, cards.counts[requests] * (shares > 0), pods))
