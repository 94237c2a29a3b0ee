"""The device model as the tables with which pricing packs a node card by card (`solver.kernel.card_entries`).

A pod may use several *families* of cards, such as GPUs and NICs. Pricing packs the family with the most cards
on the node, and of a pending pod only the largest demand there, its *request*. The totals cover the rest.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from typing import TYPE_CHECKING, NamedTuple

import numpy as np

from ...runtime.checkpoints import with_checkpoints
from ..device_model.states import state_graph
from ..kernel.tables import Lists, group_by

if TYPE_CHECKING:
    from collections.abc import Hashable, Sequence

    from ...framework.definitions.arrays import Ints
    from ..arrays.model import ArrayModel
    from ..device_model.cards import CardLayout
    from ..device_model.model import DeviceModel
    from ..device_model.parts import Demand, Shape
    from ..kernel.tables import FloatMatrix


class Bins(NamedTuple):
    """The cards of B node types, at most G on each, with at most W meters, and their use by J variables.

    A *use* is an amount of each meter of one type of card. Use 0 and request 0 are empty.
    """

    layout: Ints  # [B]
    shape: Ints  # [J]
    request_of: Ints  # [layouts, shapes]
    requests: Ints  # [any, 4]: (first option, end of options, copies, whether copies may repeat an option)
    options: Ints  # [any, 2]: (card, use)
    n_holdings: Ints  # [J]: a victim's *holdings*, each what its claims have of one card
    holders: Lists  # by node type: (holding, card, victim variable, use, holding pods), ordered by holding
    n_cards: Ints  # [B]
    card_capacity: FloatMatrix  # float[B, G * W]: once all victims have left
    card_state: Ints  # [B, G]: the same, as a state of the card's graph
    use_amounts: FloatMatrix  # float[uses, W]
    successor: Ints  # [uses, states]: the state after a use; -1 if it does not fit


def device_signatures(devices: DeviceModel) -> Ints:
    """Number the nodes, alike if they differ only in the order of equal cards."""
    signatures = np.zeros(len(devices.layout_of), dtype=np.int64)
    numbers: dict[Hashable, int] = {}
    for number, layout in enumerate(devices.layouts):
        cards = list(zip(map(layout.card_types.index, layout.card_types), layout.cards, strict=True))
        for node in np.flatnonzero(devices.layout_of == number) if cards else ():
            free = sorted((card_type, devices.free[node, card].tobytes()) for card_type, card in cards)
            signatures[node] = numbers.setdefault((number, *free), len(numbers) + len(devices.layouts))
    return np.where(signatures, signatures, devices.layout_of)


def _family_ranks(layout: CardLayout) -> Ints:
    """Rank each card by its family's number of cards and meters. A counted card, and card -1, get 0."""
    families = [tuple(sorted(set(layout.measures[card]))) for card in layout.cards]
    sizes = Counter(families)
    order = sorted(sizes, key=lambda family: (sizes[family], len(family)))
    ranks = np.array([1 + order.index(family) for family in families], dtype=np.int64)
    return np.append(ranks * ~layout.is_counted, 0)


def _request(layout: CardLayout, ranks: Ints, shape: Shape) -> Demand | None:
    """Return the demand that pricing packs. One without any option keeps the pod off the node."""
    importance = {}
    for demand in shape:
        if not (options := layout.options_of(demand.part)):
            return demand
        if rank := ranks[layout.card_of_option[options]].min():
            importance[demand] = rank, demand.copies * layout.use[options].sum(axis=1).min()
    return max(importance, key=importance.__getitem__, default=None)


class _Graphs:
    """Numbers the uses and collects the starting amounts of each type of card, and builds their graphs."""

    def __init__(self) -> None:
        self._uses: dict[Hashable, dict[tuple[int, ...], int]] = defaultdict(dict)
        self._starts: dict[Hashable, list[tuple[Ints, int, Ints]]] = defaultdict(list)
        self._n_uses = 1

    def uses(self, card_type: Hashable, amounts: Ints) -> list[int]:
        known, numbers = self._uses[card_type], []
        for row in amounts.tolist():
            numbers.append(known.setdefault(tuple(row), self._n_uses))
            self._n_uses += numbers[-1] == self._n_uses
        return numbers

    def add_starts(self, card_type: Hashable, node_types: Ints, card: int, amounts: Ints) -> None:
        if len(node_types):
            self._starts[card_type].append((node_types, card, amounts))

    def tables(self, n_types: int, n_cards: int) -> tuple[FloatMatrix, Ints, FloatMatrix, Ints]:
        """Return the last four fields of `Bins`."""
        width = max((len(use) for uses in self._uses.values() for use in uses), default=0)
        capacity, state = np.zeros((n_types, n_cards, width)), np.zeros((n_types, n_cards), np.int64)
        use_amounts, graphs = np.zeros((self._n_uses, width)), []
        for card_type, starts in with_checkpoints(self._starts.items()):
            uses, numbers = np.array(list(self._uses[card_type])), list(self._uses[card_type].values())
            types = np.concatenate([each for each, _, _ in starts])
            cards = np.concatenate([np.full(len(each), card) for each, card, _ in starts])
            amounts = np.vstack([each for _, _, each in starts])
            graph = state_graph(amounts, uses)
            capacity[types, cards, : uses.shape[1]], state[types, cards] = amounts, graph.starts
            use_amounts[numbers, : uses.shape[1]] = uses
            graphs.append((numbers, graph.successor))
        n_states = max((each.shape[1] for _, each in graphs), default=1)
        successor = np.tile(np.arange(n_states), (self._n_uses, 1))
        for numbers, own in graphs:
            successor[numbers, : own.shape[1]] = own
        return capacity.reshape(n_types, n_cards * width), state, use_amounts, successor


def build_bins(
    model: ArrayModel, classes: Sequence[int], n_variables: int, type_of_node: Ints, node_of_type: Ints
) -> Bins:
    """Return the cards of a program. `classes` has one pod class for each pending variable."""
    devices, first_victim, graphs = model.devices, model.n_pod_classes, _Graphs()
    holder_nodes = model.victim_node[[first_victim + each[0] for each in devices.holders]]
    emptied = devices.free.copy()
    np.add.at(emptied, holder_nodes, devices.held)
    layout_of_type, n_cards = devices.layout_of[node_of_type], np.zeros(len(node_of_type), np.int64)
    request_of = np.zeros((max(len(devices.layouts), 1), len(devices.shapes)), dtype=np.int64)
    requests, options = {(0, 0, 0, False): 0}, np.zeros((0, 2), dtype=np.int64)
    holdings: list[tuple[int, int, int]] = []  # the holders' number, the card and the use
    for number, layout in with_checkpoints(enumerate(devices.layouts)):
        types, ranks = np.flatnonzero(layout_of_type == number), _family_ranks(layout)
        for k, shape in enumerate(devices.shapes):
            if demand := _request(layout, ranks, shape):
                first, end = (len(options) + layout.first_option[demand.part : demand.part + 2]).tolist()
                row = first, end, demand.copies, _may_repeat(model, layout, demand)
                request_of[number, k] = requests.setdefault(row, len(requests))
        holders = np.flatnonzero(devices.layout_of[holder_nodes] == number)
        held, top_rank = devices.held[holders], np.zeros(len(holders), dtype=np.int64)
        for meters, rank in zip(layout.cards, ranks, strict=False):
            top_rank = np.maximum(top_rank, rank * held[:, meters].any(axis=1))
        own_options = np.zeros((len(layout.options), 2), dtype=np.int64)
        n_cards[types] = np.count_nonzero(ranks)
        for position, card in enumerate(np.flatnonzero(ranks).tolist()):
            card_type, meters, is_own = (
                layout.card_types[card],
                layout.cards[card],
                layout.card_of_option == card,
            )
            own_options[is_own] = [
                (position, use) for use in graphs.uses(card_type, layout.use[is_own, meters])
            ]
            graphs.add_starts(card_type, types, position, emptied[node_of_type[types], meters])
            is_held = held[:, meters].any(axis=1) & (top_rank == ranks[card])
            uses = graphs.uses(card_type, held[is_held, meters])
            holdings += [
                (each, position, use) for each, use in zip(holders[is_held].tolist(), uses, strict=True)
            ]
        options = np.vstack((options, own_options))
    sizes = model.class_size[first_victim:].tolist()
    links = [
        (holding, card, len(classes) + victim, use, sum(sizes[v] for v in devices.holders[each]))
        for holding, (each, card, use) in enumerate(holdings)
        for victim in devices.holders[each]
    ]
    rows = np.array(links, dtype=np.int64).reshape(-1, 5)
    nodes = model.victim_node[first_victim + rows[:, 2] - len(classes)]
    return Bins(
        layout_of_type,
        np.pad(devices.shape_of[classes], (0, n_variables - len(classes))),
        request_of,
        np.array(list(requests), dtype=np.int64),
        options,
        np.bincount(rows[:, 2], minlength=n_variables),
        group_by(type_of_node[nodes], rows, len(node_of_type)),
        n_cards,
        *graphs.tables(len(node_of_type), int(n_cards.max())),
    )


def _may_repeat(model: ArrayModel, layout: CardLayout, demand: Demand) -> bool:
    """Whether two copies of a demand may have one option. Older releases let a request repeat a device."""
    part = model.devices.parts[demand.part]
    if not demand.of_one_request or any(
        layout.options[k].exclusion < 0 for k in layout.options_of(demand.part)
    ):
        return True
    return not part.constraints and model.problem.cluster.release.repeats_shares(
        part.alternatives[0].device_class
    )
