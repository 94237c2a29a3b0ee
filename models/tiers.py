"""Names of the objective's tiers, in order of importance."""

from __future__ import annotations

import re
from typing import Literal

#: Whether a pod of `Snapshot.asked` is placed; precedes all other tiers.
ASKED = "asked"

#: How many pending pods of `Snapshot.kept` are placed; precedes even that tier.
KEPT = "kept"

FALLBACK = "fallback"
FIRST_AVAILABLE = "firstAvailable"
DESIRED_COUNT = "desiredCount"
PREFERRED_TOPOLOGY = "preferredTopology"
SCORES = "scores"

#: Tiers of moves (docs/rebalance.md): nodes that are freed (max), the price of the others (min), pods that
#: move (min), their memory in bytes (min), and the pods beyond the maxSkew of their domains (min).
FREE_NODES = "freeNodes"
PRICE = "price"
MOVES = "moves"
MOVED_MEMORY = "movedMemory"
SKEW = "skew"

#: Values of ``--prefer``; the last tier carries the name of the preference, `none` adds no tier.
PREFERENCES = ("none", SCORES, "pack", "spread")


def weight(priority: int) -> str:
    """Weight of the placed pods of this priority (max); only with `Snapshot.weight_by`."""
    return f"weight[priority={priority}]"


def scheduled(priority: int) -> str:
    """Pods of this priority placed (max)."""
    return f"scheduled[priority={priority}]"


def violations(priority: int) -> str:
    """Violating victims that belong to this priority (min)."""
    return f"violations[priority={priority}]"


def evicted(priority: int, victim: int) -> str:
    """Evictions of pods of priority `victim` that belong to `priority` (min)."""
    return f"evicted[priority={priority},victim={victim}]"


OF_LEVEL = re.compile(r"(weight|scheduled|violations|evicted)\[priority=(-?\d+)(?:,victim=(-?\d+))?\]")
"""The name of a tier about pods of one priority: its kind, the priority, and the victims' for evictions."""

_MAXIMISED = (KEPT, ASKED, SCORES, FREE_NODES)
_MINIMISED = (
    FALLBACK,
    FIRST_AVAILABLE,
    DESIRED_COUNT,
    PREFERRED_TOPOLOGY,
    PRICE,
    MOVES,
    MOVED_MEMORY,
    SKEW,
    "pack",
    "spread",
)


def sense_of(name: str) -> Literal["max", "min"] | None:
    """Return whether more or less of a tier is better; None for one that is not known."""
    match = OF_LEVEL.fullmatch(name)
    if name in _MAXIMISED or (match is not None and match[1] in ("weight", "scheduled")):
        return "max"
    return "min" if name in _MINIMISED or match is not None else None


_ORDER_WITHIN_LEVEL = ("weight", "scheduled", "violations", "evicted")


def importance(name: str) -> tuple[int, int, int, int]:
    """Return a sort key for tiers of several rounds: priority levels first, then all others as equals."""
    match = OF_LEVEL.fullmatch(name)
    if match is None:
        return (1, 0, 0, 0)
    kind, priority, victim = match.groups("0")
    return (0, -int(priority), _ORDER_WITHIN_LEVEL.index(kind), -int(victim))
