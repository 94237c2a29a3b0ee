"""One-to-one, order-preserving pseudonyms for all names.

A string gets the same pseudonym wherever it occurs, so equal values stay equal: a node's name in a label, a
claim's name in a pod. Within a category, pseudonyms sort like the originals, so ties are broken the same way.
Composite names (`<pod>-<volume>`) are built from the pseudonyms of their parts.

A string's *category* decides the form of its pseudonym. Most categories are *shared*: a string that occurs in
several of them has one pseudonym. Each *separate* category has its own pseudonyms.
"""

import re
from collections.abc import Callable, Iterable
from itertools import islice
from typing import Final

CATEGORIES: Final[dict[str, Callable[[str], str]]] = {
    "node": lambda number: f"node-{number}",
    "namespace": lambda number: f"ns-{number}",
    "uid": lambda number: f"00000000-0000-4000-8000-{number.zfill(12)}",
    "driver": lambda number: f"driver-{number}.example",
    "priority": lambda number: f"priority-{number}",
    "scheduler": lambda number: f"scheduler-{number}",
    "image": lambda number: f"image-{number}:x",
    "ip": lambda number: ".".join(map(str, (10, *int(number).to_bytes(3, "big")))),
    "iqn": lambda number: f"iqn.2000-01.example:{number}",
    "ebs": lambda number: f"vol-{number}",
    "kind": lambda number: f"Kind{number}",
    "zone": lambda number: f"zone-{number}",
    "suffix": lambda number: f"x{number}",
    "name": lambda number: f"name-{number}",
    "attribute": lambda number: f"value-{number}",
    "value": lambda number: f"value-{number}",
    "identifier": lambda number: f"attribute{number}",
    "key": lambda number: f"key-{number}",
}
"""The pseudonym format of each category. A string in several shared categories takes the first."""

_SEPARATE_CATEGORIES: Final = frozenset(
    ("priority", "scheduler", "image", "ip", "iqn", "kind", "key", "identifier")
)
"""Categories whose strings are never compared with another's; each has its own pseudonyms."""

_DEVICE_CATEGORIES: Final = frozenset(("driver", "attribute"))
"""Categories of the values that a device selector reads."""

_SHARED_NUMBERING: Final = {"value": "attribute"}
"""Categories that share another's numbering, because their pseudonyms have the same form."""

_MIN_DIGITS: Final = 3
_PRESERVED: Final = frozenset(
    (
        *("", "default", "kube-system", "kube-public", "kube-node-lease", "default-scheduler"),
        *("0.0.0.0", "::", "rbd"),
    )
)
"""Strings that are always kept: defaults and wildcards that Kubernetes knows by their spelling."""


class Pseudonyms:
    """Collects strings, then returns a pseudonym for each.

    Attributes
    ----------
    ambiguous : set of str
        Strings that can be composed of others in two ways, and so are kept.
    """

    def __init__(self) -> None:
        self.ambiguous: set[str] = set()
        self._preserved = set(_PRESERVED)
        self._category: dict[str, str] = {}  # by string, the first of its shared categories
        self._device_strings: set[str] = set()
        self._separate: dict[str, set[str]] = {category: set() for category in _SEPARATE_CATEGORIES}
        self._components: dict[str, tuple[str, str, str]] = {}  # a composite's head, separator and tail
        # By (category, string), with "" for all shared categories; None until `assign` is called.
        self._pseudonyms: dict[tuple[str, str], str] | None = None

    @property
    def assigned(self) -> bool:
        """Whether all strings are collected."""
        return self._pseudonyms is not None

    def preserve(self, texts: Iterable[str]) -> None:
        """Keep these strings unchanged."""
        self._preserved.update(texts)

    def define_composite(self, text: str, head: str, separator: str, tail: str) -> None:
        """Compose a string's pseudonym from those of its head and tail.

        A string that is already composed differently, in another namespace, is kept unchanged, as are all its
        parts.
        """
        parts = (head, separator, tail)
        previous = self._components.setdefault(text, parts)
        if previous != parts:
            self.ambiguous.add(text)
            self.preserve((text, head, tail, previous[0], previous[2]))

    def of(self, category: str) -> list[str]:
        """Return the collected strings whose category, among the shared ones, is this one."""
        return [text for text, text_category in self._category.items() if text_category == category]

    def device_strings(self) -> set[str]:
        """Return the collected driver names and attribute values that are not preserved yet."""
        return self._device_strings - self._preserved

    def get(self, category: str, text: str) -> str:
        """Return the pseudonym of a string; during collection, record the string."""
        if self._pseudonyms is not None:
            if text in self._preserved:
                return text
            return self._pseudonyms[category if category in _SEPARATE_CATEGORIES else "", text]
        if category in _SEPARATE_CATEGORIES:
            self._separate[category].add(text)
            return text
        if category in _DEVICE_CATEGORIES:
            self._device_strings.add(text)
        previous = self._category.get(text)
        if previous is None or _RANK[category] < _RANK[previous]:
            self._category[text] = category
        return text

    def assign(self) -> None:
        """Assign a pseudonym to every collected string."""
        texts: dict[str, list[str]] = {}
        for text, category in self._category.items():
            if not (text in self._components and category not in _NEVER_COMPOSED):
                texts.setdefault(_SHARED_NUMBERING.get(category, category), []).append(text)
        pseudonyms: dict[str, str] = {}
        for category, strings in texts.items():
            pseudonyms.update(self._numbered(category, strings))
        for text in self._components:
            self._compose(text, pseudonyms)
        self._pseudonyms = {("", text): pseudonym for text, pseudonym in pseudonyms.items()}
        for category, separate_strings in self._separate.items():
            for text, pseudonym in self._numbered(category, separate_strings).items():
                self._pseudonyms[category, text] = pseudonym

    def _numbered(self, category: str, texts: Iterable[str]) -> dict[str, str]:
        """Number the strings in sorted order, skipping the numbers whose pseudonym is a preserved string."""
        template = CATEGORIES[category]
        others = sorted(set(texts) - self._preserved)
        digits = max(_MIN_DIGITS, len(str(len(others))))
        while True:
            candidates = (template(str(number).zfill(digits)) for number in range(1, 10**digits))
            pseudonyms = list(
                islice((text for text in candidates if text not in self._preserved), len(others))
            )
            if len(pseudonyms) == len(others):
                return dict(zip(others, pseudonyms, strict=True))
            digits += 1

    def _compose(self, text: str, pseudonyms: dict[str, str]) -> str:
        """Return a string's pseudonym. A composite's is built from its parts, and put in `pseudonyms`."""
        if text in self._preserved:
            return text
        if text not in pseudonyms:
            head, separator, tail = self._components[text]
            pseudonyms[text] = (
                f"{self._compose(head, pseudonyms)}{separator}{self._compose(tail, pseudonyms)}"
            )
        return pseudonyms[text]


_RANK: Final = {category: rank for rank, category in enumerate(CATEGORIES)}
_NEVER_COMPOSED: Final = frozenset(("node", "namespace", "uid", "driver"))

_ORDINAL: Final = re.compile(r"(?P<head>.+)-(?P<number>\d+)")


def ordinal(text: str) -> tuple[str, str] | None:
    """Return the two parts of a name that ends with a number, such as `web-0`; None for another."""
    match = _ORDINAL.fullmatch(text)
    return None if match is None else (match["head"], match["number"])
