"""The outcome of a failed attempt, shared by equivalent pods or groups, and its proof by counting."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING, NamedTuple

from ..framework.queue.queued_pod import Verdict
from .shortages import lowest_running_priority

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from ..framework.definitions.arrays import Ints
    from ..framework.state.state import State
    from .shortages import Demand, Shortages


class Failure(NamedTuple):
    """The plugins that rejected a pod, and its message."""

    plugins: frozenset[str]
    message: str


class GangShortage(NamedTuple):
    """What a gang's failure depends on, besides its demand. `domains` has the nodes of each placement."""

    quorum: int
    domains: Sequence[Ints]
    priority: int
    has_victims: bool


@dataclass(eq=False)
class Rejection(Verdict):
    """The outcome of a failed attempt.

    Attributes
    ----------
    rejectors : tuple
        For each pod, the plugins whose events retry it.
    tries_preemption, n_guarded : int
        What it adds to the attempts to preempt, and to those that a guard stopped.
    failures : tuple of Failure
        Those of the last real cycle, for the log.
    rejections, placements : mapping
        What it adds to these metrics.
    state : int
        The number of the state for which `is_confirmed` is known.
    demand, gang, revision
        What confirms it without a cycle, and in which revision of the index.
    """

    rejectors: tuple[frozenset[str], ...]
    is_group: bool
    tries_preemption: int
    n_guarded: int
    failures: tuple[Failure, ...]
    rejections: Mapping[str, int]
    placements: Mapping[str, int]
    state: int = -1
    is_confirmed: bool = False
    demand: Demand | None = None
    gang: GangShortage | None = None
    revision: int = -1


def lacks_resources(rejection: Rejection, state: State, shortages: Shortages) -> bool:
    """Whether counting confirms a rejection. If so, update how many members of a gang are rejected."""
    demand, gang = rejection.demand, rejection.gang
    if demand is None:
        return False
    cluster = state.cluster
    if gang is None:
        return not shortages.n_fitting(state, demand, evicting=True)
    if gang.domains:
        n_fitting = shortages.n_fitting_by_domain(state, demand, gang.domains)
        n_at_most = max(n_fitting)
    else:
        n_fitting = [shortages.n_fitting(state, demand, evicting=False)]
        n_at_most = shortages.n_fitting(state, demand, evicting=True)
    if n_at_most >= gang.quorum or state.nominated or not shortages.has_full_node(state, demand):
        return False
    if gang.priority > cluster.lowest_priority and gang.has_victims != (
        lowest_running_priority(cluster, state) < gang.priority
    ):
        return False  # the group's condition has another message
    # The members that fit are rejected only with their group. The first placement is the one reported.
    rejection.rejections = dict.fromkeys(rejection.rejections, len(rejection.rejectors) - n_fitting[0])
    return True
