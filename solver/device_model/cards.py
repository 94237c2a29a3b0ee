"""Divide a layout's meters into cards, and drop the meters that others imply.

For example, the memory slices of a MIG card imply its counters of memory and of multiprocessors.
"""

from __future__ import annotations

from functools import cached_property
from typing import TYPE_CHECKING

import numpy as np

from ...models.lazy_dataclass import dataclass
from .states import binding_meters

if TYPE_CHECKING:
    from collections.abc import Hashable

    from ...framework.definitions.arrays import Bools, Ints
    from .layouts import Layout, Measure, Option


@dataclass(frozen=True, eq=False)
class CardLayout:
    """A layout in integers, with the M meters that can run out, card by card, and O options, part by part.

    Attributes
    ----------
    meters : int64[M]
        The number of each meter in `source`.
    first_meter : int64[cards + 1]
    first_option : int64[parts + 1]
    use : int64[O, M]
    """

    source: Layout
    meters: Ints
    first_meter: Ints
    options: list[Option]
    first_option: Ints
    use: Ints

    @cached_property
    def cards(self) -> list[slice]:
        """The meters of each card."""
        return list(map(slice, self.first_meter[:-1].tolist(), self.first_meter[1:].tolist()))

    @cached_property
    def measures(self) -> list[Measure]:
        """The measure of each meter."""
        return [self.source.measures[meter] for meter in self.meters]

    @cached_property
    def card_of_option(self) -> Ints:
        """The card of each option; -1 if it uses no meter."""
        card = np.full(len(self.use), -1)
        options, meters = self.use.nonzero()
        card[options] = self.first_meter.searchsorted(meters, "right") - 1
        return card

    @cached_property
    def part_of_option(self) -> Ints:
        """The part of each option."""
        return np.arange(len(self.first_option) - 1).repeat(np.diff(self.first_option))

    @cached_property
    def is_counted(self) -> Bools:
        """Whether each card is just a number of exclusive devices, and its parts have no other option."""
        has_choice = np.diff(self.first_option)[self.part_of_option] > 1
        is_number = [[each.source for each in self.measures[card]] == ["devices"] for card in self.cards]
        is_chosen = np.isin(np.arange(len(self.cards)), self.card_of_option[has_choice])
        return np.array(is_number, dtype=np.bool_) & ~is_chosen

    @cached_property
    def card_types(self) -> list[Hashable]:
        """A value for each card that is equal for cards with the same options."""
        return [
            (self.part_of_option[is_own].tobytes(), self.use[is_own, card].tobytes())
            for number, card in enumerate(self.cards)
            for is_own in [self.card_of_option == number]
        ]

    def options_of(self, part: int) -> range:
        """Return the options of a part."""
        return range(self.first_option[part], self.first_option[part + 1])


def find_cards(capacity: Ints, use: Ints, held: Ints) -> list[Ints]:
    """Return the binding meters of each card. `use` has a row for each option, `held` for running pods."""
    card_of = np.arange(len(capacity))
    for row in np.unique(use > 0, axis=0):
        if row.sum() > 1:
            card_of[np.isin(card_of, card_of[row])] = card_of[row].min()
    cards = [np.flatnonzero(card_of == card) for card in np.unique(card_of[use.any(axis=0)])]
    equal_cards: dict[bytes, list[int]] = {}
    for number, meters in enumerate(cards):
        equal_cards.setdefault(capacity[meters].tobytes(), []).append(number)
    for numbers in equal_cards.values():
        uses = np.unique(np.vstack([rows[:, cards[k]] for k in numbers for rows in (use, held)]), axis=0)
        is_binding = binding_meters(capacity[cards[numbers[0]]], uses)
        for number in numbers:
            cards[number] = cards[number][is_binding]
    return cards
