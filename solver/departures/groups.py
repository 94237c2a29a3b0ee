"""Groups of node types. A group's column combines one victim set for each of its types.

A master with a thousand type rows is slow, and one with a single row needs many iterations; a hundred rows
avoid both. Any dual values give a valid bound.

Source: Trukhanov, Ntaimo and Schaefer, Adaptive multicut aggregation for two-stage stochastic linear programs
with recourse (the same for cuts).
"""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple

import numpy as np

if TYPE_CHECKING:
    from collections.abc import Iterator

    from ...framework.vocabulary.arrays import Ints
    from .choices import Choices
    from .lagrangian import Best


class GroupColumn(NamedTuple):
    """A group, its newly scheduled pods by demand row, and its victims by kind."""

    group: int
    pods: Ints
    leaving: Ints


class Groups:
    """Up to `most` groups that keep types of one signature adjacent; `kinds` counts victim kinds."""

    def __init__(self, choices: Choices, kinds: int, most: int) -> None:
        self._choices, self._kinds = choices, kinds
        types = len(choices.times)
        self.number = min(types, most)
        self._of_type = np.zeros(types, dtype=np.int64)
        order = np.argsort(choices.signature, kind="stable")
        self._of_type[order] = np.arange(types) * self.number // types

    def columns(self, best: Best) -> Iterator[GroupColumn]:
        """Yield each group's sum of the best columns of its types."""
        choices = self._choices
        start, end = choices.start[best.choice], choices.start[best.choice + 1]
        lengths = end - start
        entries = np.repeat(start - np.cumsum(lengths) + lengths, lengths) + np.arange(lengths.sum())
        leaving = np.zeros((self.number, self._kinds), dtype=np.int64)
        count = choices.number[entries] * np.repeat(choices.times, lengths)
        np.add.at(leaving, (np.repeat(self._of_type, lengths), choices.kind[entries]), count)
        pods = np.zeros((self.number, best.pods.shape[1]), dtype=np.int64)
        np.add.at(pods, self._of_type, best.pods * choices.times[:, None])
        yield from map(GroupColumn, range(self.number), pods, leaving)
