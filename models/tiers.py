"""The names of the objective's tiers, their direction (max or min) and their order of importance.

The objective is lexicographic: each tier outweighs all later ones (docs/model.md). A *level* is a pod
priority together with its tiers, such as `scheduled[priority=100]`.
"""

from __future__ import annotations

import re
from typing import TYPE_CHECKING, Literal, NamedTuple

from .lazy_dataclass import dataclass
from .scoped import ScopedDict

if TYPE_CHECKING:
    from collections.abc import Callable, Hashable, Iterable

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
#: Minimised: the workloads that stop because their only ready replica moves.
OUTAGES = "outages"
#: Minimised: the replicas beyond the first of their workload on a node.
DOUBLED_REPLICAS = "doubledReplicas"
#: Minimised: the pods that move.
MOVES = "moves"
#: Minimised: the memory of the pods that move, in bytes.
MOVED_MEMORY = "movedMemory"
#: Minimised: the pods beyond the maxSkew of their domains.
SKEW = "skew"

#: Values of ``--prefer``; the last tier carries the name of the preference, `none` adds no tier.
PREFERENCES = ("none", SCORES, "pack", "spread")

#: The minimised tiers that follow the levels, in order; each has a row in `SOFT_MEASURES`.
SOFT_TIERS = (FALLBACK, FIRST_AVAILABLE, DESIRED_COUNT, PREFERRED_TOPOLOGY)

#: The kinds of tiers that each level has, and the tiers of a round that follow the levels, both in order.
LEVEL_KINDS = ("weight", "scheduled", "violations", "evicted")
BELOW_LEVELS = (*SOFT_TIERS, *PREFERENCES[1:])


@dataclass(frozen=True)
class CustomTier:
    """A user's tier; the fields are the arguments of `kubestow.tier`."""

    name: str
    sense: Literal["max", "min"]
    value: Callable[..., object]
    encode: Callable[..., object] | None
    before: str | None
    traits: Callable[..., Hashable] | None


CUSTOM_TIERS: ScopedDict[CustomTier] = ScopedDict()
"""The custom tiers that are registered, in order of registration."""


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
_MINIMISED = (*SOFT_TIERS, PRICE, OUTAGES, DOUBLED_REPLICAS, MOVES, MOVED_MEMORY, SKEW, "pack", "spread")


class LevelTier(NamedTuple):
    """A tier of a level: one of the `LEVEL_KINDS`, its priority, and any priority of its victims."""

    kind: str
    priority: int
    victim: int | None


def level_tier(name: str) -> LevelTier | None:
    """Return the parts of a tier's name; None unless it belongs to a level."""
    match = LEVEL_TIER_PATTERN.fullmatch(name)
    return LevelTier(match[1], int(match[2]), int(match[3]) if match[3] else None) if match else None


def kind_of(name: str) -> str:
    """Return which of the `LEVEL_KINDS` a level's tier is. Any other tier is a kind of its own."""
    return level.kind if (level := level_tier(name)) else name


def base_name(name: str) -> str:
    """Return the name of a tier or a simulation's measure without the part in brackets."""
    return name.partition("[")[0]


def priority_of(name: str) -> int | None:
    """Return the priority that a tier or a simulation's measure is about, if any."""
    match = re.search(r"\bpriority=(-?\d+)", name)
    return int(match[1]) if match else None


def sense_of(name: str) -> Literal["max", "min"] | None:
    """Return whether a tier is maximised or minimised; None if the name is unknown."""
    if level := level_tier(name):
        return "max" if level.kind in ("weight", "scheduled") else "min"
    if name in CUSTOM_TIERS:
        return CUSTOM_TIERS[name].sense
    if name in _MAXIMISED:
        return "max"
    return "min" if name in _MINIMISED else None


def is_built_in_cost(name: str) -> bool:
    """Whether a tier is minimised and never negative, so that reports can omit it at 0."""
    return name not in CUSTOM_TIERS and sense_of(name) == "min"


def importance(name: str) -> tuple[int, int, int, int]:
    """Return a sort key that merges the tiers of different plans, as when two are compared.

    The tiers of levels come first, in the objective's order. All others follow and compare as equal. That
    would be wrong for `KEPT` and `ASKED`, so this is not for the plans of queries.
    """
    if (level := level_tier(name)) is None:
        return (1, 0, 0, 0)
    return (0, -level.priority, LEVEL_KINDS.index(level.kind), -(level.victim or 0))


def in_order(names: Iterable[str]) -> list[str]:
    """Move each custom tier among `names` to its position. The other tiers must be in order."""
    present = list(names)
    order = [name for name in present if name not in CUSTOM_TIERS]
    for tier in CUSTOM_TIERS.values():
        if tier.name in present:
            later = (k for k, name in enumerate(order) if tier.before and _is_from(name, tier.before))
            order.insert(next(later, len(order)), tier.name)
    return order


def _is_from(name: str, position: str) -> bool:
    """Whether a tier is at or after a position, which may name a tier that the round lacks."""
    if name in (KEPT, ASKED, *CUSTOM_TIERS) or position in CUSTOM_TIERS:
        return name == position
    if position in LEVEL_KINDS:
        kinds = LEVEL_KINDS[:2] if position in LEVEL_KINDS[:2] else (position,)
        return kind_of(name) in kinds or name in BELOW_LEVELS
    if position in BELOW_LEVELS:
        return name in (*BELOW_LEVELS[BELOW_LEVELS.index(position) :], *PREFERENCES)
    return importance(name) >= importance(position)


def preference_among(names: Iterable[str]) -> str:
    """Return the `--prefer` option of a plan that has these tiers."""
    return next((name for name in names if name in PREFERENCES), "none")


_TIER_TEXTS = {
    "weight": "scheduled weight of priority {priority}",
    "scheduled": "scheduled pods of priority {priority}",
    "violations": "PDB violations for priority {priority}",
    "evicted": "pods of priority {victim} evicted for priority {priority}",
    FALLBACK: "skew beyond maxSkew",
    FIRST_AVAILABLE: "skipped firstAvailable choices",
    DESIRED_COUNT: "pods short of desiredCount",
    PREFERRED_TOPOLOGY: "extra topology domains",
}


def tier_text(name: str) -> str:
    """Say what a tier counts. A preference or a custom tier keeps its name."""
    if level := level_tier(name):
        return _TIER_TEXTS[level.kind].format(priority=level.priority, victim=level.victim)
    return _TIER_TEXTS[name] if name in SOFT_TIERS else name
