"""Shared devices in the array model, such as GPUs whose memory is divided among pods (KEP-5075).

A *card* is a node-local device with one consumable capacity that no claim holds exclusively. It is modelled
as a bin within its node. A class is supported if it requests a fixed share of a fixed number of cards, and on
each of its nodes its selector matches exactly the cards. The device requests of other classes are checked
only by the filters.

If several pending pods use one claim, their leader (`DeviceProblem.claim_leaders`) takes the share, and
its *followers* need it on their node. If they are equivalent, exchanging two gives any plan that form.

The relaxation also describes devices with several capacities, such as memory and cores, by one `capacity` at
a time. A class may then select only some of the cards, and counts with its smallest share.
"""

from __future__ import annotations

from dataclasses import dataclass, field, replace
from fractions import Fraction
from math import lcm
from typing import TYPE_CHECKING, Final, NamedTuple

import numpy as np

from ...framework.definitions import names
from ...framework.dra.allocation import Allocation, Pick, allocation_from_picks
from ...framework.dra.capacity import capacities
from ...models.checkpoints import with_checkpoints
from .capacities import capacities_of, device_requests

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping, Sequence

    from ...encoders.device_problem import DeviceKind, DeviceProblem
    from ...encoders.problem import Problem
    from ...framework.definitions.arrays import Ints
    from ...framework.dra.claims import Alternative
    from ...framework.dra.devices import Device

# A pod's cards are the bits of one integer, and amounts must be exact as floats.
_MAX_CARDS: Final = 32
_MAX_AMOUNT: Final = 2**48


class Holding(NamedTuple):
    """The amount of a card that one claim has. It is free once all pods of some victim classes have left."""

    card: int
    amount: int
    victims: tuple[int, ...]


@dataclass(frozen=True)
class Shares:
    """The cards of a round, with amounts scaled to integers. G is the largest number of cards on a node.

    Attributes
    ----------
    cards : mapping
        The devices of each node that has any.
    free : int64[N, G]
        The free capacity of each card.
    release : int64[V, G]
        The capacity that evicting one pod of a victim class frees on each card of its node. Pods that use one
        claim each get an equal part of it, which is an overestimate unless all of them leave.
    amount_per_card, n_cards : int64[C]
        One pod uses `amount_per_card` on each of `n_cards` cards.
    requests : mapping
        The device request of each supported class.
    holdings : sequence of Holding
        The claims that evictions can release.
    leaders : mapping
        For each class of followers, the class of their leader.
    """

    cards: Mapping[int, list[Device]]
    free: Ints
    release: Ints
    amount_per_card: Ints
    n_cards: Ints
    requests: Mapping[int, Alternative]
    holdings: Sequence[Holding] = ()
    leaders: Mapping[int, int] = field(default_factory=dict)

    def allocation(
        self, problem: Problem, cls: int, pod: int, node: int, card_bits: int
    ) -> dict[str, Allocation]:
        """Return a pod's allocation on some cards of a node: bit k of `card_bits` selects its card k."""
        assert problem.devices is not None
        request, [claim] = self.requests[cls], charged_claims(problem.devices, pod)
        devices = [device for bit, device in enumerate(self.cards[node]) if card_bits >> bit & 1]
        picks = [Pick(request, device, request.consumption(device)) for device in devices]
        return {claim: allocation_from_picks(claim, picks, problem.cluster.node_names[node])}

    def cards_of(self, node: int, allocation: Allocation) -> int:
        """Return the cards of an allocation as bits."""
        used = {result.id for result in allocation.results}
        return sum(1 << bit for bit, device in enumerate(self.cards.get(node, ())) if device.id in used)


def charged_claims(devices: DeviceProblem, pod: int) -> Sequence[str]:
    """Return the claims whose devices count as a pending pod's own."""
    return (
        [devices.claim_leaders[pod]] if pod in devices.claim_leaders else devices.private_claims.get(pod, ())
    )


def build_shares(problem: Problem, capacity: str = "") -> Shares:
    """Describe the shared devices of a round; there are no cards if no class is supported."""
    devices = problem.devices
    if devices is None:
        return no_shares(problem)
    cards = _cards(devices, capacity)
    requests = dict(_requests(problem, devices, cards, capacity)) if cards else {}
    if not requests:
        return no_shares(problem)
    free, held = _occupancy(problem, devices, cards, capacity)
    released: dict[tuple[int, int], Fraction | int] = {}
    for (victims, card), amount in held.items():
        part = _simplest(Fraction(amount, sum(problem.victims[victim].size for victim in victims)))
        for victim in victims:
            released[victim, card] = released.get((victim, card), 0) + part
    sizes = [size for _, size in requests.values()]
    all_amounts = *free.values(), *held.values(), *released.values(), *sizes
    scale = lcm(*(amount.denominator for amount in all_amounts))
    if max(all_amounts) * scale > _MAX_AMOUNT:
        return no_shares(problem)
    width = max(map(len, cards.values()))
    shares = no_shares(problem, width)  # arrays of zeros, which are filled below
    for amounts, table in ((free, shares.free), (released, shares.release)):
        for position, amount in amounts.items():
            table[position] = max(int(amount * scale), 0)
    for c, (request, size) in requests.items():
        shares.amount_per_card[c], shares.n_cards[c] = int(size * scale), request.count
    return replace(
        shares,
        cards=cards,
        requests={c: request for c, (request, _) in requests.items()},
        holdings=[Holding(card, int(amount * scale), victims) for (victims, card), amount in held.items()],
        leaders={
            follower.index: c
            for c in requests
            if (claim := devices.claim_leaders.get(problem.classes[c].pod))
            for follower in problem.classes_among(devices.common[claim])
            if follower.index != c
        },
    )


def no_shares(problem: Problem, width: int = 0) -> Shares:
    """Return shares that describe no class, with `width` empty cards on each node."""
    free = np.zeros((problem.cluster.n_nodes, width), dtype=np.int64)
    release = np.zeros((len(problem.victims), width), dtype=np.int64)
    size = np.zeros(len(problem.classes), dtype=np.int64)
    return Shares({}, free, release, size, size.copy(), {})


def capacity_names(problem: Problem) -> list[str]:
    """Return the names of the capacities of all shared devices."""
    kinds = () if problem.devices is None else problem.devices.kinds
    devices = {kind.device.capacity_class: kind.device for kind in kinds if kind.shared}
    return sorted({name for device in devices.values() for name in capacities(device.spec, device.id.driver)})


def _is_card(kind: DeviceKind, capacity: str) -> bool:
    device = kind.device
    local = kind.shared and kind.holder is None and not kind.is_multi_node
    if capacity:
        return local and capacity in capacities(device.spec, device.id.driver)
    return local and not device.counters and len(device.spec.capacity) == 1


def _cards(devices: DeviceProblem, capacity: str) -> dict[int, list[Device]]:
    """Return the cards of each node that has some, but no more than `_MAX_CARDS`."""
    cards: dict[int, list[Device]] = {}
    for kind in devices.kinds:
        if _is_card(kind, capacity) and kind.accessible_nodes is not None and kind.accessible_nodes.any():
            cards.setdefault(int(kind.accessible_nodes.argmax()), []).append(kind.device)
    return {node: on_node for node, on_node in cards.items() if len(on_node) <= _MAX_CARDS}


def _requests(
    problem: Problem, devices: DeviceProblem, cards: Mapping[int, list[Device]], capacity: str
) -> Iterator[tuple[int, tuple[Alternative, Fraction]]]:
    """Yield each supported class with its request and the size of its share."""
    # For each claim specification: the number of its size on each node or -1, and the numbers of the sizes.
    sizes: dict[int, tuple[Ints, dict[Fraction | None, int]]] = {}
    # `capacities_of` describes the requests for exclusive, node-local devices. It lists a class as
    # `uncounted` if it may use other devices, such as cards, or if a request is not *plain*. A plain request
    # asks for a fixed number of devices, without admin access, in one of the `charged_claims`. Of these
    # classes, only those whose requests are all plain can be supported.
    candidates = [problem.classes[c] for c in sorted(capacities_of(problem).uncounted)]
    for cls in problem.classes_filtered_by(names.DYNAMIC_RESOURCES, candidates):
        claims = charged_claims(devices, cls.pod)
        requests, are_all_plain = device_requests(devices, cls, claims)  # each is a list of alternatives
        has_single_request = len(requests) == 1 and len(requests[0]) == 1
        if not are_all_plain or len(claims) != 1 or not has_single_request:
            continue
        [claim], [[request]] = claims, requests
        spec = devices.spec(claim)
        numbers, known = sizes.setdefault(spec.number, (np.full(len(cls.mask), -1), {}))
        for node in with_checkpoints(np.flatnonzero(cls.mask & (numbers < 0)).tolist()):
            size = _share_size(devices, request, node, cards.get(node, []), capacity)
            numbers[node] = known.setdefault(size, len(known))
        used = set(numbers[cls.mask].tolist())
        distinct = {size for size, number in known.items() if number in used}
        if capacity and distinct:
            distinct = {min(size or Fraction(0) for size in distinct)}
        size = distinct.pop() if len(distinct) == 1 else None  # it must be known, and equal on all nodes
        if size and (capacity or not spec.constraints):
            yield cls.index, (request, size)


def _share_size(
    devices: DeviceProblem, request: Alternative, node: int, cards: list[Device], capacity: str
) -> Fraction | None:
    """Return the amount that a request uses on each card of a node.

    The result is None if the amount differs between cards, or if the request does not select exactly the
    node's cards.
    """
    usable = [device for _, kind_devices in devices.options(request, node) for device in kind_devices]
    if capacity and {device.number for device in usable} <= {device.number for device in cards}:
        return min(((request.consumption(d) or {}).get(capacity, Fraction(0)) for d in usable), default=None)
    if {device.number for device in usable} != {device.number for device in cards}:
        return None
    unlike = {device.capacity_class: device for device in usable}.values()
    amounts = {amount for device in unlike for amount in (request.consumption(device) or {}).values()}
    return amounts.pop() if len(amounts) == 1 else None


def _occupancy(
    problem: Problem, devices: DeviceProblem, cards: Mapping[int, list[Device]], capacity: str
) -> tuple[dict[tuple[int, int], Fraction | int], dict[tuple[tuple[int, ...], int], Fraction | int]]:
    """Return the free capacity by node and card, and the held amounts by victim classes and card.

    A claim without a running consumer on the node counts as deallocated. All pods of a victim class have the
    same reserved claims.
    """
    position, free = {}, {}
    for node, on_node in cards.items():
        for bit, device in enumerate(on_node):
            [total] = (
                c for name, c in capacities(device.spec, device.id.driver).items() if capacity in ("", name)
            )
            position[device.id], free[node, bit] = (node, bit), _simplest(total.value)
    victim_of, pods = problem.victim_of, problem.cluster.pods
    held: dict[tuple[tuple[int, ...], int], Fraction | int] = {}
    for key, allocation in with_checkpoints(devices.claims.allocations.items()):
        for result in allocation.results:
            node, bit = position.get(result.id, (-1, -1))
            if node < 0:  # the device is not a card
                continue
            consumers = devices.claims.reserved.get(key, ())
            holders = [i for i in consumers if isinstance(i, int) and pods[i].initial_node == node]
            if holders and not result.admin:
                amount = sum([_simplest(each) for name, each in result.consumed if capacity in ("", name)])
                free[node, bit] -= amount
                if all(i in victim_of for i in holders):
                    slot = tuple(sorted({victim_of[i].index for i in holders})), bit
                    held[slot] = held.get(slot, 0) + amount
    return free, held


def _simplest(amount: Fraction) -> Fraction | int:
    """Return a whole amount as an integer, with which arithmetic is many times faster."""
    return amount.numerator if amount.denominator == 1 else amount
