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

_RANK: Final = {category: rank for rank, category in enumerate(CATEGORIES)}

_NEVER_COMPOSED: Final = frozenset(("node", "namespace", "uid", "driver"))
"""Categories whose strings are numbered even if they are composite, because the pseudonym's form matters."""

_SEPARATE_CATEGORIES: Final = frozenset(
    ("priority", "scheduler", "image", "ip", "iqn", "kind", "key", "identifier")
)
"""Categories whose strings are never compared with another's; each has its own pseudonyms."""

_DEVICE_CATEGORIES: Final = frozenset(("driver", "attribute"))
"""Categories of the values that a device selector reads."""

_SHARED_NUMBERING: Final = {"value": "attribute"}
"""Categories that share another's numbering, because their pseudonyms have the same form."""

_SHARED: Final = ""  # stands for all shared categories in the keys of pseudonyms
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

    It is used in two passes over the same objects. In the first, `collect` records every string. `assign`
    then numbers them, and in the second pass `collect_or_get` returns their pseudonyms.

    Attributes
    ----------
    ambiguous : set of str
        Strings that can be composed of originals in two ways, and so are kept.
    """

    def __init__(self) -> None:
        self.ambiguous: set[str] = set()
        self._preserved = set(_PRESERVED)
        self._category: dict[str, str] = {}  # by string, the first of its shared categories
        self._device_strings: set[str] = set()
        self._separate: dict[str, set[str]] = {category: set() for category in _SEPARATE_CATEGORIES}
        self._components: dict[str, tuple[str, str, str]] = {}  # a composite's head, separator and tail
        # By (separate category or `_SHARED`, string); None until `assign` is called.
        self._pseudonyms: dict[tuple[str, str], str] | None = None

    @property
    def assigned(self) -> bool:
        """Whether all strings are collected."""
        return self._pseudonyms is not None

    def preserve(self, texts: Iterable[str]) -> None:
        """Keep these strings unchanged."""
        self._preserved.update(texts)

    def define_composite(self, text: str, *, head: str, separator: str, tail: str) -> None:
        """Compose a string's pseudonym from those of its head and tail.

        A string may have two compositions: `a-b-c` can be pod `a` with volume `b-c` in one namespace, and pod
        `a-b` with volume `c` in another. It is then kept unchanged, as are all its parts.
        """
        parts = (head, separator, tail)
        previous = self._components.setdefault(text, parts)
        if previous != parts:
            self.ambiguous.add(text)
            previous_head, _, previous_tail = previous
            self.preserve((text, head, tail, previous_head, previous_tail))

    def is_composite(self, text: str) -> bool:
        """Whether `define_composite` was called for a string."""
        return text in self._components

    def strings_in(self, category: str) -> list[str]:
        """Return the collected strings whose category, among the shared ones, is this one."""
        return [text for text, text_category in self._category.items() if text_category == category]

    def device_strings(self) -> set[str]:
        """Return the collected driver names and attribute values that are not preserved yet."""
        return self._device_strings - self._preserved

    def collect_or_get(self, category: str, text: str) -> str:
        """Before `assign`, collect a string and return it unchanged. Afterwards, return its pseudonym."""
        if self._pseudonyms is None:
            self.collect(category, text)
            return text
        if text in self._preserved:
            return text
        return self._pseudonyms[category if category in _SEPARATE_CATEGORIES else _SHARED, text]

    def collect(self, category: str, text: str) -> None:
        """Record a string that needs a pseudonym."""
        if category in _SEPARATE_CATEGORIES:
            self._separate[category].add(text)
            return
        if category in _DEVICE_CATEGORIES:
            self._device_strings.add(text)
        previous = self._category.get(text)
        if previous is None or _RANK[category] < _RANK[previous]:
            self._category[text] = category

    def assign(self) -> None:
        """Assign a pseudonym to every collected string."""
        to_number: dict[str, list[str]] = {}  # by category
        for text, category in self._category.items():
            is_composed = text in self._components and category not in _NEVER_COMPOSED
            if not is_composed:
                to_number.setdefault(_SHARED_NUMBERING.get(category, category), []).append(text)
        pseudonyms: dict[str, str] = {}
        for category, strings in to_number.items():
            pseudonyms.update(self._numbered(category, strings))
        for text in self._components:
            self._compose(text, pseudonyms)
        self._pseudonyms = {(_SHARED, text): pseudonym for text, pseudonym in pseudonyms.items()}
        for category, separate_strings in self._separate.items():
            for text, pseudonym in self._numbered(category, separate_strings).items():
                self._pseudonyms[category, text] = pseudonym

    def _numbered(self, category: str, texts: Iterable[str]) -> dict[str, str]:
        """Number the strings in sorted order, skipping the numbers whose pseudonym is a preserved string."""
        template = CATEGORIES[category]
        originals = sorted(set(texts) - self._preserved)
        digits = max(_MIN_DIGITS, len(str(len(originals))))
        while True:
            candidates = (template(str(number).zfill(digits)) for number in range(1, 10**digits))
            pseudonyms = list(
                islice((text for text in candidates if text not in self._preserved), len(originals))
            )
            if len(pseudonyms) == len(originals):
                return dict(zip(originals, pseudonyms, strict=True))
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


_ORDINAL: Final = re.compile(r"(?P<head>.+)-(?P<number>\d+)")


def ordinal(text: str) -> tuple[str, str] | None:
    """Return the two parts of a name that ends with a number, such as `web-0`; None for another."""
    match = _ORDINAL.fullmatch(text)
    return None if match is None else (match["head"], match["number"])
