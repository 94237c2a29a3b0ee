"""Inverted indexes between label selectors and labelled objects.

With either index, matching all selectors against all objects costs about as much as the matches themselves,
provided that a selector has an `In` or `Exists` requirement or is limited to a few namespaces.

Both keep *postings*: for each pair of a namespace and a label, the positions of the entries listed under it.
A lookup takes its candidates from the postings, and then tests each with the whole selector. In a pair, None
stands for any namespace, or for any value.
"""

from collections import Counter, defaultdict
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


class LabelIndex:
    """Finds the objects that a selector matches.

    Parameters
    ----------
    objects : sequence of (str, mapping)
        The namespace and labels of each object.
    """

    def __init__(self, objects: Sequence[tuple[str, Mapping[str, str]]]) -> None:
        self._objects = objects
        self._with_key: defaultdict[str, list[int]] = defaultdict(list)
        self._in_namespace: defaultdict[str, list[int]] = defaultdict(list)
        for number, (namespace, labels) in enumerate(objects):
            self._in_namespace[namespace].append(number)
            for key in labels:
                self._with_key[key].append(number)
        # Selectors read few of the keys, so the postings of each are made on first use.
        self._postings: dict[tuple[str, bool, bool], dict[tuple[str | None, str | None], list[int]]] = {}

    def select(self, namespaces: Scope, selector: CompiledSelector) -> list[int]:
        """Return the positions of the matching objects, ascending."""
        objects, scopes = self._objects, index_scopes(namespaces)
        # Each requirement gives a list of candidates that includes all matches. Test the shortest list.
        shortest: list[Sequence[int]] | None = None
        for item in selector.requirements:
            if (labels := _required_labels(item)) is not None:
                postings = [self._listed(scope, *label) for scope in scopes for label in labels]
                if shortest is None or sum(map(len, postings)) < sum(map(len, shortest)):
                    shortest = postings
        if shortest is None:
            shortest = [range(len(objects)) if s is None else self._in_namespace.get(s, ()) for s in scopes]
        matches = [
            number
            for numbers in shortest
            for number in numbers
            if (namespaces is None or objects[number][0] in namespaces)
            and selector.matches(objects[number][1])
        ]
        matches.sort()
        return matches

    def _listed(self, scope: str | None, key: str, value: str | None) -> Sequence[int]:
        """Return the objects of a namespace that have a label."""
        by_namespace, by_value = scope is not None, value is not None
        if (postings := self._postings.get((key, by_namespace, by_value))) is None:
            postings = self._postings[key, by_namespace, by_value] = defaultdict(list)
            for number in self._with_key.get(key, ()):
                namespace, labels = self._objects[number]
                postings[namespace if by_namespace else None, labels[key] if by_value else None].append(
                    number
                )
        return postings.get((scope, value), ())


class SelectorIndex(Generic[T]):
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
