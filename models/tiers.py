"""The names of the objective's tiers, their direction (max or min) and their order of importance.

The objective is lexicographic: each tier outweighs all later ones (docs/model.md). A *level* is a pod
priority together with its tiers, such as `scheduled[priority=100]`.
"""

from __future__ import annotations

import re
from typing import Literal

#: Whether a pod of `Snapshot.asked` is placed; precedes the ordinary tiers.
ASKED = "asked"

#: How many pending pods of `Snapshot.kept` are placed; precedes `ASKED`.
KEPT = "kept"

#: Minimised tiers of preferences: the excess skew of spread constraints that fell back, the ranks of chosen
#: device alternatives, the expected group members without room, and a group's extra topology domains.
FALLBACK = "fallback"
FIRST_AVAILABLE = "firstAvailable"
DESIRED_COUNT = "desiredCount"
PREFERRED_TOPOLOGY = "preferredTopology"
#: How well the placed pods' soft constraints are met (max), with `--prefer scores`.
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
    """Name the tier that maximises the weight of placed pods of a priority (`Snapshot.weight_by`)."""
    return f"weight[priority={priority}]"


def scheduled(priority: int) -> str:
    """Name the tier that maximises the placed pods of a priority."""
    return f"scheduled[priority={priority}]"


def violations(priority: int) -> str:
    """Name the tier that minimises the PDB violations charged to preemptors of a priority."""
    return f"violations[priority={priority}]"


def evicted(priority: int, victim: int) -> str:
    """Name the tier that minimises the victims of priority `victim` charged to preemptors of `priority`."""
    return f"evicted[priority={priority},victim={victim}]"


OF_LEVEL = re.compile(r"(weight|scheduled|violations|evicted)\[priority=(-?\d+)(?:,victim=(-?\d+))?\]")
"""Matches the names above. Its groups are the kind, the priority and, for evictions, the victims'."""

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
    """Return whether a tier is maximised or minimised; None if the name is unknown."""
    if match := OF_LEVEL.fullmatch(name):
        return "max" if match[1] in ("weight", "scheduled") else "min"
    if name in _MAXIMISED:
        return "max"
    return "min" if name in _MINIMISED else None


_ORDER_WITHIN_LEVEL = ("weight", "scheduled", "violations", "evicted")


def importance(name: str) -> tuple[int, int, int, int]:
    """Return a sort key for tiers of several rounds: priority levels first, then all others as equals."""
    match = OF_LEVEL.fullmatch(name)
    if match is None:
        return (1, 0, 0, 0)
    kind, priority, victim = match.groups("0")
    return (0, -int(priority), _ORDER_WITHIN_LEVEL.index(kind), -int(victim))
