"""The names of the objective's tiers, their direction (max or min) and their order of importance.

The objective is lexicographic: each tier outweighs all later ones (docs/model.md). A *level* is a pod
priority together with its tiers, such as `scheduled[priority=100]`.
"""

from __future__ import annotations

import re
from typing import Literal

#: Maximised: whether any of the pending pods that a query asks about (`Snapshot.asked`) is placed. It
#: precedes the ordinary tiers.
ASKED = "asked"
#: Maximised: how many of the protected pending pods (`Snapshot.kept`) are placed. It precedes `ASKED`.
KEPT = "kept"

# Tiers of preferences.
#: Minimised: the excess skew of hard spread constraints that pods may exceed as a fallback (KEP-3990).
FALLBACK = "fallback"
#: Minimised: the ranks of the chosen alternatives of device requests.
FIRST_AVAILABLE = "firstAvailable"
#: Minimised: the expected members of pod groups for which no capacity is left.
DESIRED_COUNT = "desiredCount"
#: Minimised: the extra topology domains that pod groups use.
PREFERRED_TOPOLOGY = "preferredTopology"
#: Maximised: how well the placed pods' soft constraints are met, with `--prefer scores`.
SCORES = "scores"

# Tiers of moves (docs/rebalance.md).
#: Maximised: the nodes that are emptied.
FREE_NODES = "freeNodes"
#: Minimised: the price of the nodes that stay in use.
PRICE = "price"
#: Minimised: the pods that move.
MOVES = "moves"
#: Minimised: the memory of the pods that move, in bytes.
MOVED_MEMORY = "movedMemory"
#: Minimised: the pods beyond the maxSkew of their domains.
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


LEVEL_TIER_PATTERN = re.compile(
    r"(weight|scheduled|violations|evicted)\[priority=(-?\d+)(?:,victim=(-?\d+))?\]"
)
"""Matches a tier of a level. Its groups are the kind, the priority and, if any, the victims' priority."""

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
    if match := LEVEL_TIER_PATTERN.fullmatch(name):
        kind = match[1]
        return "max" if kind in ("weight", "scheduled") else "min"
    if name in _MAXIMISED:
        return "max"
    return "min" if name in _MINIMISED else None


_ORDER_WITHIN_LEVEL = ("weight", "scheduled", "violations", "evicted")


def importance(name: str) -> tuple[int, int, int, int]:
    """Return a sort key that merges the tiers of different plans, as when two are compared.

    The tiers of levels come first, in the objective's order. All others follow and compare as equal. That
    would be wrong for `KEPT` and `ASKED`, so this is not for the plans of queries.
    """
    match = LEVEL_TIER_PATTERN.fullmatch(name)
    if match is None:
        return (1, 0, 0, 0)
    kind, priority, victim = match.groups(default="0")
    return (0, -int(priority), _ORDER_WITHIN_LEVEL.index(kind), -int(victim))
