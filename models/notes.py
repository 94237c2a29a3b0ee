"""A note that says how much it matters, so that a terminal can show the most important ones."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final, Literal

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator

NoteKind = Literal["warning", "late", "routine", "default"]
"""`late` warns that the time limit was exceeded. A `routine` note only says how the input was read, and a
`default` one names a default, which matters only beside an answer."""

STAND_IN: Final = "greedy is kube-scheduler's algorithm, not"
"""Begins the note that another system decides. Documents keep no kinds, so these words identify it."""

BROKEN_GANGS: Final = "takes running gangs below their minCount"
"""Identifies the note on the gangs that a plan breaks."""

APPLYING_PREFERENCES: Final = "apply the pods' preferences"
"""How a note names the search for preferences, if there was no time for it."""


class Note(str):
    """A note's text with its kind. Documents keep only the text.

    `brief` is a shorter form if it may be long, and `uncounted` the text without any count that changes.
    `source` is the input that the text names at its start, if any.
    """

    __slots__ = ("brief", "kind", "source", "uncounted")
    kind: NoteKind
    brief: str
    uncounted: str
    source: str | None

    def __new__(cls, text: str, kind: NoteKind = "warning", brief: str = "", uncounted: str = "") -> Note:
        """Make a note."""
        note = super().__new__(cls, text)
        note.kind, note.brief, note.uncounted = kind, brief or str(text), uncounted or str(text)
        note.source = None
        return note

    @classmethod
    def of(cls, text: str, kind: NoteKind = "warning") -> Note:
        """Return a note as it is, and plain text as a note of a kind."""
        return text if isinstance(text, Note) else cls(text, kind)

    @property
    def is_warning(self) -> bool:
        """Whether it may change how the answer is read."""
        return self.kind in ("warning", "late")

    @property
    def rank(self) -> int:
        """Its place among notes: first the one on what greedy stands for, then warnings, then the rest."""
        return 0 if STAND_IN in self else 1 if self.is_warning else 2

    def with_prefix(self, prefix: str) -> Note:
        """Return it with some words in front."""
        return Note(prefix + self, self.kind, prefix + self.brief, prefix + self.uncounted)

    def with_source(self, source: str) -> Note:
        """Return it with the name of its input in front, unless it has that already."""
        if source == self.source:
            return self
        note = self.with_prefix(f"{source}: ")
        note.source = source
        return note


class Unmodelled(str):
    """The cause of a condition on all pods, with the `name` by which it can be declared harmless.

    If it is `about_cluster`, it is also a condition of an answer that places no pod.
    """

    __slots__ = ("about_cluster", "name")
    name: str
    about_cluster: bool

    @classmethod
    def of(cls, what: str, name: str, *, about_cluster: bool = False) -> Unmodelled:
        """Return the cause for something of a name, such as a field of the scheduler's configuration."""
        cause = cls(f"not modelled: {what} {name}")
        cause.name, cause.about_cluster = name, about_cluster
        return cause


def first_few(names: list[str], shown: int = 3) -> str:
    """List the first names and count the rest."""
    return ", ".join(names[:shown]) + (f" and {len(names) - shown} more" if len(names) > shown else "")


def assumption_about(text: str, names: Iterable[str]) -> Iterator[str]:
    """Yield the assumption `text` followed by the first few `names`, or nothing without names."""
    if subjects := list(dict.fromkeys(names)):
        yield f"{text}: {first_few(subjects)}"
