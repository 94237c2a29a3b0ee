"""A problem's pods sorted by label class, so that the matches of a selector are a few slices.

A *label class* holds the pods whose labels no selector can distinguish. *Fixed* pods are running pods that no
plan evicts.
"""

from __future__ import annotations

from functools import cached_property
from typing import TYPE_CHECKING

import numpy as np

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ..framework.definitions.arrays import Ints
    from ..framework.state.state import State


class _Slices:
    """Some integers, ordered by a key from 0 to `n_keys` - 1."""

    def __init__(self, values: Ints, keys: Ints, n_keys: int) -> None:
        order = keys.astype(np.min_scalar_type(n_keys)).argsort(kind="stable")  # small types sort faster
        self._values: list[int] = values[order].tolist()
        self._starts: list[int] = [0, *np.bincount(keys, minlength=n_keys).cumsum().tolist()]

    def of(self, label_classes: Sequence[int], width: int) -> list[int]:
        """Return the values with the keys 2k to 2k + `width` - 1 for each label class k."""
        values = []
        for k in label_classes:
            values += self._values[self._starts[2 * k] : self._starts[2 * k + width]]
        return values


class LabelGroups[Victim, Pending]:
    """The fixed pods, victim classes and pending classes of each label class.

    Parameters
    ----------
    state : State
        The initial state.
    fixed_pods : int64[F]
    victims, classes : (sequence, int64[K])
        The victim classes and the pending classes, with a pod of each.
    """

    def __init__(
        self,
        state: State,
        fixed_pods: Ints,
        victims: tuple[Sequence[Victim], Ints],
        classes: tuple[Sequence[Pending], Ints],
    ) -> None:
        self._victims, victim_pods = victims
        self._classes, class_pods = classes
        self._pods = fixed_pods, victim_pods, class_pods
        matchers = state.cluster.matchers
        self._label_class_of = matchers.label_class_of[state.cluster.count_class_of]
        # Each label class has two keys, of which the second is for its terminating pods.
        keys, n_keys = 2 * self._label_class_of + state.terminating, 2 * len(matchers.label_classes)
        self._fixed_nodes = _Slices(state.node_of[fixed_pods].astype(np.int64), keys[fixed_pods], n_keys)
        self._victim_positions = _Slices(np.arange(len(victim_pods)), keys[victim_pods], n_keys)
        self._class_positions = _Slices(np.arange(len(class_pods)), keys[class_pods], n_keys)

    @cached_property
    def first_pods(self) -> dict[int, int]:
        """The first pod of each label class that has any, in order of appearance."""
        pods = np.concatenate(self._pods)
        first = np.full(self._label_class_of.max(initial=0) + 1, len(pods))
        np.minimum.at(first, self._label_class_of[pods], np.arange(len(pods)))
        pods = pods[np.sort(first[first < len(pods)])]
        return dict(zip(self._label_class_of[pods].tolist(), pods.tolist(), strict=True))

    def select(
        self, label_classes: Sequence[int], *, terminating: bool
    ) -> tuple[Ints, tuple[Victim, ...], tuple[Pending, ...]]:
        """Return the fixed pods' nodes, the victim classes and the pending classes of some label classes.

        Classes keep their order. `terminating` is whether to include terminating pods.
        """
        width = 2 if terminating else 1
        victims = sorted(self._victim_positions.of(label_classes, width))
        classes = sorted(self._class_positions.of(label_classes, width))
        return (
            np.array(self._fixed_nodes.of(label_classes, width), np.int64),
            tuple([self._victims[k] for k in victims]),
            tuple([self._classes[k] for k in classes]),
        )
