"""Plugin registries: one entry per plugin, with consistency checks between tables."""

from __future__ import annotations

from enum import Enum
from typing import TYPE_CHECKING, NamedTuple, Protocol

if TYPE_CHECKING:
    from collections.abc import Iterable, Sequence


class RegistryError(Exception):
    """A plugin's registration is incomplete or duplicated, or uses an unknown name."""


class Reads(Enum):
    """What a plugin reads, and so for which pods and nodes its results may be shared."""

    NODE_RULES = "node rules"
    """As a filter, only what `node_rules_key` covers; as a score, `CLASS_FIELDS`."""
    CLASS_FIELDS = "class fields"
    """Only the fields of `common_signature`, and the labels that selectors and topology keys name."""
    ANYTHING = "anything"
    """Any field. `framework.classes` keeps apart the pods that it may distinguish, which is slower."""


class PluginEntry(NamedTuple):
    """A plugin of the default profile.

    Attributes
    ----------
    name : str
        kube-scheduler's name.
    points : frozenset of str
        The extension points that it implements.
    hints : bool
        Whether it has queueing hints; without them any event requeues its pods.
    weight : int
        The default weight of its score; 0 for "no weight given".
    stateless : frozenset of str
        The points at which it recomputes missing PreFilter or PreScore state; at others it fails.
    idle : frozenset of str
        The points at which it does nothing under upstream's default feature gates.
    gate : str or None
        The feature gate without which the plugin is not among the defaults.
    alone : bool
        Whether a user's score plugin replaces the built-in ones.
    reads : Reads
        What it reads of pods and nodes. A value that is too narrow gives false proofs.
    """

    name: str
    points: frozenset[str]
    hints: bool
    weight: int = 0
    stateless: frozenset[str] = frozenset()
    idle: frozenset[str] = frozenset()
    gate: str | None = None
    alone: bool = False
    reads: Reads = Reads.ANYTHING


class Named(Protocol):
    """An object that is registered under its own name."""

    @property
    def name(self) -> str:
        """The name."""


def by_name[N: Named](table: str, items: Iterable[N]) -> dict[str, N]:
    """Return items by name, in their order.

    Raises
    ------
    RegistryError
        If a name occurs twice.
    """
    table_items: dict[str, N] = {}
    for item in items:
        if item.name in table_items:
            raise RegistryError(f"{table}: {item.name} is listed twice; remove one")
        table_items[item.name] = item
    return table_items


def check_points(entries: Iterable[PluginEntry], points: Sequence[str]) -> None:
    """Check that each plugin has an extension point, and no unknown one.

    Raises
    ------
    RegistryError
        With the first plugin that would never be called.
    """
    known = frozenset(points)
    for entry in entries:
        if not entry.points or not (entry.points | entry.stateless | entry.idle) <= known:
            named = ", ".join(sorted(entry.points | entry.stateless | entry.idle)) or "none"
            all_points = ", ".join(points)
            raise RegistryError(
                f"PLUGINS: {entry.name}: the extension points are {named}; choose from {all_points}"
            )


def check_matches(table: str, registered: Iterable[str], entries: Iterable[str], because: str) -> None:
    """Check that a table contains exactly the expected plugins.

    Raises
    ------
    RegistryError
        For the first missing or unexpected plugin; `because` says which entries belong there.
    """
    present, expected = dict.fromkeys(registered), dict.fromkeys(entries)
    for name in expected:
        if name not in present:
            raise RegistryError(f"{table}: {name} is missing; its entry in PLUGINS {because}")
    for name in present:
        if name not in expected:
            raise RegistryError(
                f"{table}: {name} is registered, but no entry in PLUGINS of that name {because}"
            )
