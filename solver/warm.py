"""Warm starts: reuse the results of one round in a similar round.

Successive rounds of a simulation, and variants of one instance, share most objects. They reuse:

- *The index entries* of unchanged pods, through the `like` argument of `build_cluster`.
- *The plan*, whose pods and nodes are matched by name. The search keeps the steps that pass the filters,
  completes them (`search.construction`) and treats the result like any other candidate.
- *The bounds*, if the new round is a *restriction* of the earlier one: identical, except that some pending
  pods outside groups are gone. Each of its plans is then a plan of the earlier round with equal tier values,
  so the bounds hold. None are reused if the earlier result was an inadmissible outcome of kube-scheduler.

Source: docs/algorithms.md.
"""

from __future__ import annotations

from dataclasses import dataclass, fields
from typing import TYPE_CHECKING, Final

from ..framework.dra.index import claim_keys
from ..framework.rules.groups import groups
from ..framework.rules.preemptor_priority import min_preemptor_priority
from ..framework.state.moves import Bind, Deallocate, Leave, Mark
from ..models.snapshot import Snapshot
from ..models.tiers import CUSTOM_TIERS, PREFERENCES
from .plans.bound import Bound, Source
from .plans.outcome import Outcome

if TYPE_CHECKING:
    from collections.abc import Iterator

    from ..framework.index.cluster import Cluster
    from ..framework.index.podinfo import PodInfo
    from ..framework.state.moves import Move
    from ..models.kubernetes.pod import Pod
    from ..models.plan import Tier
    from .plans.outcome import SolvedRound


@dataclass(frozen=True)
class WarmStart:
    """An initial plan, which may be inadmissible, and known bounds for a search."""

    start: Outcome | None = None
    bounds: tuple[Bound, ...] = ()

    @classmethod
    def of(cls, before: SolvedRound, cluster: Cluster) -> WarmStart:
        """Derive a warm start from an earlier round that was solved with the same options."""
        return cls(start_from(before, cluster), tuple(bounds_from(before, cluster)))


COLD: Final = WarmStart()
"""The empty warm start."""


def start_from(before: SolvedRound, cluster: Cluster) -> Outcome | None:
    """Map an earlier plan to a new round; None if none of the pods that it binds is still pending.

    The result may be inadmissible.
    """
    pending = frozenset(cluster.pending)
    moves = [move for old in before.outcome.moves if (move := _mapped(before, cluster, old)) is not None]
    moves = [move for move in moves if not isinstance(move, Bind) or move.pod in pending]
    if not any(isinstance(move, Bind) for move in moves):
        return None
    keys = frozenset(claim_keys(cluster))
    chosen = {key: allocation for key, allocation in before.outcome.allocations.items() if key in keys}
    return Outcome(moves=tuple(moves), allocations=chosen, admissible=False)


def _mapped(before: SolvedRound, cluster: Cluster, move: Move) -> Move | None:
    """Map a step to another cluster's indices; None if its objects are missing."""
    if isinstance(move, Deallocate):
        key = claim_keys(before.cluster)[move.claim]
        return Deallocate(claim_keys(cluster).index(key)) if key in claim_keys(cluster) else None
    pod = cluster.pod_index.get(before.cluster.pods[move.pod].key)
    if pod is None:
        return None
    info = cluster.pods[pod]
    if isinstance(move, Bind):
        node = cluster.node_index.get(before.cluster.node_names[move.node])
        return None if node is None else Bind(pod, node)
    if info.initial_node < 0 or (isinstance(move, Mark) and info.terminating):
        return None
    return Mark(pod) if isinstance(move, Mark) else Leave(pod)


def bounds_from(before: SolvedRound, cluster: Cluster) -> Iterator[Bound]:
    """Yield an earlier round's bounds if this round is a restriction of it.

    They end before a preference or custom tier, whose value may depend on the pending pods.
    """
    if not before.plan.stats.admissible or not is_restriction(cluster, before.cluster):
        return
    given: list[int] = []
    for tier in before.plan.tiers:
        if tier.bound is None or tier.name in PREFERENCES or tier.name in CUSTOM_TIERS:
            return
        yield Bound(tier.name, tier.bound, Source.WARM_START, tuple(given))
        given.append(_cost(tier))


def _cost(tier: Tier) -> int:
    return -tier.value if tier.sense == "max" else tier.value


def is_restriction(cluster: Cluster, previous: Cluster) -> bool:
    """Whether a round equals another except for the removal of pending pods outside groups."""
    snapshot, earlier = cluster.snapshot, previous.snapshot
    for item in fields(Snapshot):
        value, earlier_value = getattr(snapshot, item.name), getattr(earlier, item.name)
        # The identity test avoids comparing large tuples that the two share.
        if item.name not in _MAY_DIFFER and value is not earlier_value and value != earlier_value:
            return False
    if snapshot.now != earlier.now and _depends_on_time(earlier):
        return False
    pending, was_pending = frozenset(cluster.pending), frozenset(previous.pending)
    if len(previous.pods) - len(cluster.pods) != len(was_pending) - len(pending):
        return False
    if len(pending) < len(was_pending) and (groups(previous) or cluster.levels != previous.levels):
        return False
    for info in cluster.pods:
        earlier_index = previous.pod_index.get(info.key)
        if earlier_index is None or (info.index in pending) != (earlier_index in was_pending):
            return False
        if not _equivalent(info, previous.pods[earlier_index], is_running=info.index not in pending):
            return False
        # A terminating pod becomes stuck as time passes.
        if info.initial_node >= 0 and (
            min_preemptor_priority(cluster, info.index) != min_preemptor_priority(previous, earlier_index)
        ):
            return False
    return True


_MAY_DIFFER: Final = ("name", "now", "pods")
"""The name is irrelevant; the time and the pods are compared separately."""


def _depends_on_time(snapshot: Snapshot) -> bool:
    """Whether the round has device or eviction deadlines, whose expiry `PodInfo` does not record."""
    budgets = snapshot.pod_disruption_budgets
    return bool(snapshot.resource_claims) or any(budget.status.disrupted_pods for budget in budgets)


def _equivalent(one: PodInfo, other: PodInfo, *, is_running: bool) -> bool:
    """Whether a pod and its time-dependent state are equal in two rounds."""
    if (
        one.fallback_criteria_met != other.fallback_criteria_met
        or one.nominated != other.nominated
        or one.created != other.created
    ):
        return False
    if is_running:
        return one.pod is other.pod and one.start == other.start
    pod, other_pod = one.pod, other.pod
    return pod is other_pod or _without_conditions(pod) == _without_conditions(other_pod)


def _without_conditions(pod: Pod) -> Pod:
    """Remove a pod's conditions, which every scheduling attempt rewrites; `PodInfo` keeps their effect."""
    return pod.model_copy(update={"status": pod.status.model_copy(update={"conditions": ()})})
