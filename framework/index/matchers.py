"""Matchers, which say how much each pod counts towards a constraint.

PodTopologySpread, InterPodAffinity and NodePorts all count matching pods per node. To avoid evaluating
selectors on every pod, pods are grouped in two steps:

- a *label class* holds the pods of one namespace that match the same selectors;
- a *count class* holds those that also have equal affinity terms and host ports.

A `Matcher` stores a weight for each count class that matches, usually 1. `framework.state.state.State` keeps
the per-node sums of these weights up to date for the matchers in use. In array shapes, U is the number of
count classes and L the number of label classes.

A selector with `NotIn`, as `mismatchLabelKeys` creates for each tenant, matches nearly all pods. Its matcher
is a *difference*: all pods, whose matcher the tenants share, minus the tenant's own.
"""

from collections import Counter
from collections.abc import Callable, Hashable, Iterable, Iterator, Mapping, Sequence
from functools import cached_property
from itertools import chain
from typing import Any, Final, NamedTuple

import numpy as np

from ...models.kubernetes.label_index import LabelIndex
from ...models.kubernetes.label_selectors import CompiledSelector
from ..definitions.arrays import Bools, Ints

_FEW_PODS: Final = 32

_FEW_CLASSES: Final = 64
"""A difference from at most this many count classes is listed class by class."""

_Term = tuple[frozenset[str] | None, CompiledSelector]
"""A selector, and the namespaces in which it applies (None: all)."""

_Parts = tuple[tuple["Matcher", int], ...]


class LabelClass(NamedTuple):
    """The fields of a pod that selectors read; `labels` are those of the first pod of the class."""

    namespace: str
    labels: Mapping[str, str]


class Matcher:
    """How much a pod of each count class counts.

    Attributes
    ----------
    number : int
        The matcher's number in its `MatcherIndex`.
    weight_by_count_class : mapping
        The positive weight of each count class that counts, in ascending order of the classes.
    parts : tuple of (Matcher, int)
        If it has a difference, the matchers without parts that add up to it, each with its sign; else empty.
    """

    __slots__ = ("_arrays", "_n_count_classes", "number", "parts", "weight_by_count_class")

    def __init__(
        self, number: int, weight_by_count_class: Mapping[int, int], n_count_classes: int, parts: _Parts = ()
    ) -> None:
        self.number = number
        self.parts = parts
        self.weight_by_count_class = weight_by_count_class
        self._n_count_classes = n_count_classes
        self._arrays: Ints | None = None

    @property
    def count_classes(self) -> Ints:
        """The count classes that count, ascending; int64[K]."""
        return self._row(0)

    @property
    def amounts(self) -> Ints:
        """Their weights; int64[K]."""
        return self._row(1)

    def _row(self, number: int) -> Ints:
        if self.parts:  # not stored, because those of all tenants would take quadratic memory
            dense = self.weights
            return dense[dense > 0] if number else dense.nonzero()[0]
        if self._arrays is None:  # most matchers never need them
            weights = self.weight_by_count_class
            self._arrays = np.array([list(weights), list(weights.values())], dtype=np.int64)
        row: Ints = self._arrays[number]
        return row

    def weights_of(self, queried: Ints) -> Ints:
        """Return the weights of the `queried` count classes, 0 for those that do not count."""
        if self.parts:
            return signed_sum(self.parts, lambda part: part.weights_of(queried))
        if not self.weight_by_count_class:
            return np.zeros(len(queried), dtype=np.int64)
        positions = self.count_classes.searchsorted(queried)
        weights: Ints = self.amounts.take(positions, mode="clip")
        weights *= self.count_classes.take(positions, mode="clip") == queried  # 0 if there is no exact match
        return weights

    @property
    def weights(self) -> Ints:
        """The weights of all count classes; int64[U], built on each call."""
        if self.parts:
            return signed_sum(self.parts, lambda part: part.weights)
        weights: Ints = np.zeros(self._n_count_classes, dtype=np.int64)
        weights[self.count_classes] = self.amounts
        return weights


def signed_sum(parts: _Parts, values_of: Callable[[Matcher], Ints]) -> Ints:
    """Return a new array with the sum of the values of a matcher's `parts`."""
    total: Ints = sum(sign * values_of(part) for part, sign in parts)  # type: ignore[assignment]
    return total


class _SummedWeights(Mapping[int, int]):
    """The weights of a matcher with parts. Looking one up does not list the others."""

    def __init__(self, parts: _Parts) -> None:
        self._parts = parts

    def get(self, count_class: int, default: Any = None) -> Any:
        """Return a weight. A dry run of preemption asks for that of every victim."""
        weight = 0
        for part, sign in self._parts:
            weight += sign * part.weight_by_count_class.get(count_class, 0)
        return weight or default

    def __getitem__(self, count_class: int) -> int:
        if not (weight := int(self.get(count_class, 0))):
            raise KeyError(count_class)
        return weight

    @cached_property
    def _count_classes(self) -> Ints:
        return signed_sum(self._parts, lambda part: part.weights).nonzero()[0]

    def __iter__(self) -> Iterator[int]:
        yield from self._count_classes.tolist()

    def __len__(self) -> int:
        return len(self._count_classes)


class MatcherIndex:
    """All matchers of one cluster, created on first use and shared by equal queries.

    Query only with selectors that occur in the cluster, because label classes ignore all other labels.

    Parameters
    ----------
    label_classes : sequence of LabelClass
        The distinct pairs of namespace and labels.
    label_class_of : int[U]
        The label class of each count class.
    """

    def __init__(self, label_classes: Sequence[LabelClass], label_class_of: Ints) -> None:
        self.label_classes = label_classes
        self.label_class_of = label_class_of
        self._n_count_classes = len(label_class_of)
        self._count_classes_of_label_class: list[list[int]] = [[] for _ in label_classes]
        for count_class, label_class in enumerate(label_class_of.tolist()):
            self._count_classes_of_label_class[label_class].append(count_class)
        self._matchers: dict[Hashable, Matcher] = {}
        self._by_content: dict[Hashable, Matcher] = {}  # by weights, or by parts
        self._selected: dict[_Term, list[int]] = {}
        self._index: LabelIndex | None = None

    def get(self, key: Hashable, weigh: Callable[[], Mapping[int, int]]) -> Matcher:
        """Return the matcher cached under `key`; on first use, `weigh()` gives its weights."""
        matcher = self._matchers.get(key)
        if matcher is None:
            # Equal matchers, such as a term's matches and its carriers, share their counters as one object.
            weights = tuple(sorted(weigh().items()))
            if (matcher := self._by_content.get(weights)) is None:
                matcher = Matcher(len(self._by_content), dict(weights), self._n_count_classes)
                self._by_content[weights] = matcher
            self._matchers[key] = matcher
        return matcher

    def from_weights(self, key: Hashable, weight_by_count_class: Mapping[int, int]) -> Matcher:
        """Return the matcher of a query whose weights are already known."""
        return self.get(key, lambda: weight_by_count_class)

    def pods(self, namespaces: frozenset[str] | None, selector: CompiledSelector) -> Matcher:
        """Return the matcher of the pods that a selector selects in some namespaces (None: in all)."""
        return self.all_of(((namespaces, selector),))

    def all_of(self, terms: Iterable[_Term]) -> Matcher:
        """Return the matcher of the pods that satisfy every one of some (namespaces, selector) pairs."""
        key = tuple(terms)
        if (matcher := self._matchers.get(key)) is not None:
            return matcher
        if len(key) == 1:
            namespaces, selector = key[0]
            base, exceptions = selector.split_exceptions()
            if exceptions:
                excepted = {c for each in exceptions for c in self.select(namespaces, base.and_also(each))}
                own = self.get(("excepted", *key), lambda: self._each_once(excepted))
                matcher = self._matchers[key] = self.difference(self.pods(namespaces, base), own)
                return matcher

        def weigh() -> dict[int, int]:
            matching: Iterable[int] = self.select(*key[0]) if key else range(len(self.label_classes))
            for term in key[1:]:
                matching = set(matching).intersection(self.select(*term))
            return self._each_once(matching)

        return self.get(key, weigh)

    def _each_once(self, label_classes: Iterable[int]) -> dict[int, int]:
        members = self._count_classes_of_label_class
        return {count_class: 1 for label_class in label_classes for count_class in members[label_class]}

    def difference(self, whole: Matcher, excepted: Matcher) -> Matcher:
        """Return the matcher of `whole` without `excepted`, which it includes. Neither may have parts."""
        if not excepted.weight_by_count_class:
            return whole
        parts = (whole, 1), (excepted, -1)
        if len(whole.weight_by_count_class) > _FEW_CLASSES:
            return self._of_parts(parts)
        return self.from_weights(parts, _SummedWeights(parts))

    def _of_parts(self, parts: _Parts) -> Matcher:
        if parts not in self._by_content:
            number = len(self._by_content)
            self._by_content[parts] = Matcher(number, _SummedWeights(parts), self._n_count_classes, parts)
        return self._by_content[parts]

    def sum_of(self, matchers: Sequence[Matcher]) -> Matcher:
        """Return the matcher whose weights are the sums of some matchers' weights."""
        if len(matchers) == 1:
            return matchers[0]
        if parts := [part for matcher in matchers for part in matcher.parts]:
            return self._of_parts((*parts, (self.sum_of([each for each in matchers if not each.parts]), 1)))

        def weigh() -> Counter[int]:
            total: Counter[int] = Counter()
            for matcher in matchers:
                total.update(matcher.weight_by_count_class)
            return total

        return self.get(("sum", *(matcher.number for matcher in matchers)), weigh)

    def select(self, namespaces: frozenset[str] | None, selector: CompiledSelector) -> list[int]:
        """Return the label classes selected in some namespaces (None: in all); ascending, shared."""
        selected = self._selected.get((namespaces, selector))
        if selected is None:
            if self._index is None:
                self._index = LabelIndex(self.label_classes)
            selected = self._selected[namespaces, selector] = self._index.select(namespaces, selector)
        return selected

    def label_mask(self, namespaces: frozenset[str] | None, selector: CompiledSelector) -> Bools:
        """Return the result of `select` as a mask; bool[L]."""
        mask = np.zeros(len(self.label_classes), dtype=np.bool_)
        mask[self.select(namespaces, selector)] = True
        return mask


class CountClassMembers:
    """The pods of each count class, indexed on first use.

    Parameters
    ----------
    count_class_of : int64[P]
        The count class of each of the P pods.
    """

    __slots__ = ("_few", "_members", "count_class_of")

    def __init__(self, count_class_of: Ints) -> None:
        self.count_class_of = count_class_of
        self._members: tuple[Ints, Ints, Ints] | None = None
        self._few: dict[int, list[tuple[int, int]] | None] = {}  # by the matcher's number

    def _index(self) -> tuple[Ints, Ints, Ints]:
        """Return the pods sorted by count class, and the end and the size of each class's slice of them."""
        if self._members is None:
            sizes = np.bincount(self.count_class_of)
            self._members = self.count_class_of.argsort(kind="stable"), sizes.cumsum(), sizes
        return self._members

    def if_few(self, matcher: Matcher) -> list[tuple[int, int]] | None:
        """Return the result of `of` as shared pairs, if they are so few that a loop beats arrays."""
        if matcher.parts:
            return None
        if matcher.number not in self._few:
            pods, ends, sizes = self._index()
            pairs: list[tuple[int, int]] | None = []
            for count_class, weight in matcher.weight_by_count_class.items():
                end, size = ends.item(count_class), sizes.item(count_class)
                if pairs is None or len(pairs) + size > _FEW_PODS:
                    pairs = None
                    break
                pairs += [(pod, weight) for pod in pods[end - size : end].tolist()]
            self._few[matcher.number] = pairs
        return self._few[matcher.number]

    def of(self, matcher: Matcher) -> tuple[Ints, Ints]:
        """Return the pods that count for a matcher, by count class, and their weights; int64[K] both."""
        if (pairs := self.if_few(matcher)) is not None:
            table = np.fromiter(chain.from_iterable(pairs), np.int64, 2 * len(pairs))
            return table[::2], table[1::2]
        pods, ends, sizes = self._index()
        count_classes = matcher.count_classes
        sizes = sizes[count_classes]
        # Concatenate the slices of the matching classes: shift each output position to its place in `pods`.
        offsets = (ends[count_classes] - sizes.cumsum()).repeat(sizes)
        return pods[offsets + np.arange(len(offsets))], matcher.amounts.repeat(sizes)
