"""The placements that an external scheduler chose, with pods and nodes given by name."""

from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any


@dataclass(frozen=True)
class Placements:
    """The nodes on which a scheduler placed the pods of a round.

    Attributes
    ----------
    source : str
        The file or scheduler, for messages.
    nodes : mapping
        The node of each placed pod, by `namespace/name`. The replay tries this binding order first.
    evicted : frozenset of str or None
        Keys of running pods that are gone; None if the source does not say.
    observed : bool
        Whether the source is a dump, in which a pod may be gone without having been preempted.
    allocations : tuple of dict
        Devices of ResourceClaims, as in `Plan.allocations`.
    reasons : mapping
        The scheduler's own message on each pod that it left pending.
    log : bytes
        The scheduler's output.
    wake_after : float or None
        In a simulation, the seconds after which the scheduler asks to be called even if nothing changes.
    requeued : frozenset of str
        The evicted pods whose Workload is still active in a dump, and so has not ended by itself.
    released_jobs : tuple of str
        The evicted Workloads whose quota no plan can free, as after a timeout.
    """

    source: str
    nodes: Mapping[str, str]
    evicted: frozenset[str] | None = None
    observed: bool = False
    allocations: tuple[dict[str, Any], ...] = ()
    notes: tuple[str, ...] = ()
    reasons: Mapping[str, str] = field(default_factory=dict, compare=False)
    log: bytes = field(default=b"", compare=False, repr=False)
    wake_after: float | None = None
    requeued: frozenset[str] = frozenset()
    released_jobs: tuple[str, ...] = ()


class Decisions(dict[str, str | None]):
    """What `RoundView.placements` returns: the node of each pod, and `wake_after` as in `Placements`."""

    wake_after: float | None = None
