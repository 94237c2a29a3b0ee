"""Inverted indexes between label selectors and labelled objects.

With either index, matching all selectors against all objects costs about as much as the matches themselves,
provided that a selector has an `In` or `Exists` requirement or is limited to a few namespaces.

Both keep *postings*: for each pair of a namespace and a label, the positions of the entries listed under it.
A lookup takes its candidates from the postings, and then tests each with the whole selector. In a pair, None
stands for any namespace, or for no label in particular.
"""

from collections import Counter
from collections.abc import Collection, Iterable, Mapping, Sequence
from typing import Final, Generic, TypeVar

from .label_selectors import CompiledSelector, Requirement

T = TypeVar("T")

Scope = Collection[str] | None
"""The namespaces in which a selector applies; None for all."""

_Label = tuple[str, str | None]
"""A key and its value; None stands for any value."""

_MAX_NAMESPACES: Final = 16
"""A selector of more namespaces is indexed as if it applied in all."""


def index_scopes(namespaces: Scope) -> Collection[str | None]:
    """Return the namespaces under which a selector is indexed; None stands for all."""
    return (None,) if namespaces is None or len(namespaces) > _MAX_NAMESPACES else namespaces


def _required_labels(item: Requirement) -> list[_Label] | None:
    """Return labels of which every match has exactly one; None if a match may lack the key."""
    if item.operator == "In":
        return [(item.key, value) for value in item.values]
    return [(item.key, None)] if item.operator == "Exists" else None


def _index_keys_of(labels: Mapping[str, str]) -> list[_Label | None]:
    """Return the index entries of an object; every object has the entry None."""
    return [None, *labels.items(), *[(key, None) for key in labels]]


class LabelIndex:
    """Finds the objects that a selector matches.

    Parameters
    ----------
    objects : sequence of (str, mapping)
        The namespace and labels of each object.
    """

    def __init__(self, objects: Sequence[tuple[str, Mapping[str, str]]]) -> None:
        self._objects = objects
        self._postings: dict[tuple[str | None, _Label | None], list[int]] = {}
        for number, (namespace, labels) in enumerate(objects):
            for label in _index_keys_of(labels):
                self._postings.setdefault((namespace, label), []).append(number)
                self._postings.setdefault((None, label), []).append(number)

    def select(self, namespaces: Scope, selector: CompiledSelector) -> list[int]:
        """Return the positions of the matching objects, ascending."""
        scopes = index_scopes(namespaces)
        # Each requirement gives a list of candidates that includes all matches. Test the shortest list.
        shortest = self._candidates(scopes, (None,))
        for item in selector.requirements:
            if (labels := _required_labels(item)) is not None:
                candidates = self._candidates(scopes, labels)
                if candidates[0] < shortest[0]:
                    shortest = candidates
        objects, (_, postings) = self._objects, shortest
        matches = [
            number
            for numbers in postings
            for number in numbers
            if (namespaces is None or objects[number][0] in namespaces)
            and selector.matches(objects[number][1])
        ]
        matches.sort()
        return matches

    def _candidates(
        self, scopes: Iterable[str | None], labels: Sequence[_Label | None]
    ) -> tuple[int, list[Sequence[int]]]:
        """Return the total length of the postings of some labels, and these postings."""
        size = 0
        postings: list[Sequence[int]] = []
        for scope in scopes:
            for label in labels:
                if numbers := self._postings.get((scope, label)):
                    size += len(numbers)
                    postings.append(numbers)
        return size, postings


class SelectorIndex(Generic[T]):
    """Finds the selectors that match an object. Each is listed under its rarest required label.

    Parameters
    ----------
    entries : iterable of (namespaces, selector, value)
    """

    def __init__(self, entries: Iterable[tuple[Scope, CompiledSelector, T]]) -> None:
        self._entries = list(entries)
        self._postings: dict[str | None, dict[_Label | None, list[int]]] = {}
        requirement_counts = Counter(
            (scope, item)
            for namespaces, selector, _ in self._entries
            for scope in index_scopes(namespaces)
            for item in selector.requirements
        )
        for number, (namespaces, selector, _) in enumerate(self._entries):
            for scope in index_scopes(namespaces):
                # Prefer an `In` requirement, and then the one that the fewest selectors use.
                choices = [
                    ((item.operator != "In", requirement_counts[scope, item]), labels)
                    for item in selector.requirements
                    if (labels := _required_labels(item)) is not None
                ]
                indexed_labels: Sequence[_Label | None] = (None,)  # a candidate for every object
                if choices:
                    _, indexed_labels = min(choices, key=lambda choice: choice[0])
                for label in indexed_labels:
                    self._postings.setdefault(scope, {}).setdefault(label, []).append(number)

    def matching(self, namespace: str, labels: Mapping[str, str]) -> list[T]:
        """Return the values of the selectors that match an object, in the order of the entries."""
        if not self._entries:
            return []
        candidates: list[int] = []
        for scope in (namespace, None):
            if postings := self._postings.get(scope):
                for label in _index_keys_of(labels):
                    candidates += postings.get(label, ())
        candidates.sort()
        return [
            value
            for namespaces, selector, value in map(self._entries.__getitem__, candidates)
            if (namespaces is None or namespace in namespaces) and selector.matches(labels)
        ]
