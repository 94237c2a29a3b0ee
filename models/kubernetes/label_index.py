"""Inverted indexes between label selectors and labelled objects.

With either index, matching all selectors against all objects costs about as much as the matches themselves,
provided that a selector has an `In` or `Exists` requirement or is limited to a few namespaces.

Both keep *postings*: for each pair of a namespace and a label, the positions of the entries listed under it.
A lookup takes its candidates from the postings, and then tests each with the whole selector. In a pair, None
stands for any namespace, or for any value.
"""

from collections import Counter, defaultdict
from collections.abc import Collection, Iterable, Mapping, Sequence
from itertools import chain
from typing import Final

from .label_selectors import CompiledSelector, Requirement

Scope = Collection[str] | None
"""The namespaces in which a selector applies; None for all."""

_Label = tuple[str, str | None]
"""A key and its value; None stands for any value."""

_MAX_NAMESPACES: Final = 16
"""A selector of more namespaces is indexed as if it applied in all."""

_FEW_CANDIDATES: Final = 8
"""Testing this many objects is faster than looking for a shorter list of candidates."""


def index_scopes(namespaces: Scope) -> Collection[str | None]:
    """Return the namespaces under which a selector is indexed; None stands for all."""
    return (None,) if namespaces is None or len(namespaces) > _MAX_NAMESPACES else namespaces


def _required_labels(item: Requirement) -> list[_Label] | None:
    """Return labels of which every match has exactly one; None if a match may lack the key."""
    if item.operator == "In":
        return [(item.key, value) for value in item.values]
    return [(item.key, None)] if item.operator == "Exists" else None


class LabelIndex:
    """Finds the objects that a selector matches.

    Parameters
    ----------
    objects : sequence of (str, mapping)
        The namespace and labels of each object.
    """

    def __init__(self, objects: Sequence[tuple[str, Mapping[str, str]]]) -> None:
        self._objects = objects
        self._in_namespace: defaultdict[str, list[int]] = defaultdict(list)
        for number, (namespace, _) in enumerate(objects):
            self._in_namespace[namespace].append(number)
        # Selectors read few of the namespaces and keys, so these tables are filled on first use.
        self._by_key: dict[str | None, dict[str, list[int]]] = {}
        self._postings: dict[tuple[str | None, str], dict[str, list[int]]] = {}

    def select(self, namespaces: Scope, selector: CompiledSelector) -> list[int]:
        """Return the positions of the matching objects, ascending."""
        matches = []
        for scope in index_scopes(namespaces):
            for number in self._candidates(scope, selector):
                namespace, labels = self._objects[number]
                if (namespaces is None or namespace in namespaces) and selector.matches(labels):
                    matches.append(number)
        matches.sort()
        return matches

    def _in_scope(self, scope: str | None) -> Sequence[int]:
        return range(len(self._objects)) if scope is None else self._in_namespace.get(scope, ())

    def _candidates(self, scope: str | None, selector: CompiledSelector) -> Iterable[int]:
        """Return few objects of a namespace that include all its matches."""
        shortest = [self._in_scope(scope)]
        length = len(shortest[0])
        for item in selector.requirements:
            if length <= _FEW_CANDIDATES:
                break
            if (labels := _required_labels(item)) is not None:
                postings = [self._listed(scope, key, value) for key, value in labels]
                if (n_listed := sum(map(len, postings))) < length:
                    shortest, length = postings, n_listed
        return chain(*shortest)

    def _listed(self, scope: str | None, key: str, value: str | None) -> Sequence[int]:
        """Return the objects of a namespace that have a label."""
        if (by_key := self._by_key.get(scope)) is None:
            by_key = self._by_key[scope] = defaultdict(list)
            for number in self._in_scope(scope):
                for each in self._objects[number][1]:
                    by_key[each].append(number)
        if value is None:
            return by_key.get(key, ())
        if (by_value := self._postings.get((scope, key))) is None:
            by_value = self._postings[scope, key] = defaultdict(list)
            for number in by_key.get(key, ()):
                by_value[self._objects[number][1][key]].append(number)
        return by_value.get(value, ())


class SelectorIndex[T]:
    """Finds the selectors that match an object. Each is listed under its rarest required label.

    Parameters
    ----------
    entries : iterable of (namespaces, selector, value)
    """

    def __init__(self, entries: Iterable[tuple[Scope, CompiledSelector, T]]) -> None:
        self._entries = list(entries)
        # By namespace, key and value. A selector without a required label is a candidate for every object.
        self._postings: dict[str | None, dict[str, dict[str | None, list[int]]]] = {}
        self._unlisted: dict[str | None, list[int]] = {}
        requirement_counts = Counter(
            [
                (scope, item)
                for namespaces, selector, _ in self._entries
                if len(selector.requirements) > 1  # the others have no choice
                for scope in index_scopes(namespaces)
                for item in selector.requirements
            ]
        )
        for number, (namespaces, selector, _) in enumerate(self._entries):
            required = [item for item in selector.requirements if item.operator in ("In", "Exists")]
            for scope in index_scopes(namespaces):
                if not required:
                    self._unlisted.setdefault(scope, []).append(number)
                    continue
                rarest = required[0]
                if len(required) > 1:  # prefer an `In`, and then the one that the fewest selectors use
                    _, _, rarest = min(
                        (r.operator != "In", requirement_counts[scope, r], r) for r in required
                    )
                by_value = self._postings.setdefault(scope, {}).setdefault(rarest.key, {})
                for value in rarest.values if rarest.operator == "In" else (None,):
                    by_value.setdefault(value, []).append(number)

    def matching(self, namespace: str, labels: Mapping[str, str]) -> list[T]:
        """Return the values of the selectors that match an object, in the order of the entries."""
        candidates: list[int] = []
        for scope in (namespace, None):
            candidates += self._unlisted.get(scope, ())
            if by_key := self._postings.get(scope):
                for key in labels:
                    if key in by_key:
                        candidates += by_key[key].get(labels[key], ())
                        candidates += by_key[key].get(None, ())
        if not candidates:
            return []
        candidates.sort()
        return [
            value
            for namespaces, selector, value in map(self._entries.__getitem__, candidates)
            if (namespaces is None or namespace in namespaces) and selector.matches(labels)
        ]
