"""Find the PDBs and protected pods by which the default limits on evictions hold a pod back."""

from __future__ import annotations

from collections import Counter, defaultdict
from functools import cached_property
from typing import TYPE_CHECKING, NamedTuple

from ...framework.rules.eviction_budgets import eviction_budgets
from ...framework.rules.groups import group_of
from ...framework.rules.preemptor_priority import ANY_PRIORITY
from ...outcomes.default_limits import default_limits
from .facts import fact
from .lift import Lift

if TYPE_CHECKING:
    from ...models.pending import Fact
    from .retry import Retry


class _Alternatives(NamedTuple):
    """The new pods that have another place, and those that would have one without each limit."""

    free: set[int]
    by_limit: list[tuple[Fact, set[int]]]


class HarmRetry:
    """Retries pods with and without the evictions that the default limits forbid."""

    def __init__(self, retry: Retry) -> None:
        self._retry, self._cluster = retry, retry.cluster
        self._allowed: dict[frozenset[int], frozenset[int]] = {}
        self._alternatives: dict[int, _Alternatives] = {}
        self._places: dict[int, frozenset[int]] = {}

    def against(self, i: int) -> Fact | None:
        """Return the limit on a preemption by pod i, or by a new pod whose place it could then take."""
        if limit := self._on_preemption_by(i, self._victims(i)):
            return limit
        retry, victims, places = self._retry, self._victims(i), self._places_for(i)
        if not places or not retry.nodes_alone(i, self._lift(victims, places)).any():
            return None
        free, by_limit = self._alternatives_for(self._cluster.pods[i].priority)
        allowed = self._lift(self._within_limits(victims), places & free).gone
        if not by_limit or retry.fits(i, Lift(allowed)):
            return None
        return next(
            (limit for limit, pods in by_limit if retry.fits(i, self._lift(allowed, places & pods))), None
        )

    def _places_for(self, i: int) -> frozenset[int]:
        """Return the new pods whose places pod i could take, as it could also evict their nodes' victims."""
        retry, pods = self._retry, self._cluster.pods
        priority = pods[i].priority if pods[i].preempts else ANY_PRIORITY
        if priority not in self._places:
            retry.budget.spend(len(retry.evicted) + len(self._new_pods))
            closed = {
                victim.initial_node
                for victim in (pods[j] for j in retry.evicted)
                if victim.priority >= priority or (victim.min_priority_to_violate_pdb or priority) > priority
            }
            self._places[priority] = frozenset(
                j for j in self._new_pods if retry.state.node_of[j] not in closed
            )
        return self._places[priority]

    def _on_preemption_by(self, i: int, victims: frozenset[int]) -> Fact | None:
        retry, cluster = self._retry, self._cluster
        if not victims or not (nodes := retry.nodes(i, Lift(victims))).any():
            return None
        allowed, limits = self._within_limits(victims), default_limits(cluster)
        if allowed == victims or retry.fits(i, Lift(allowed)):
            return None
        spared = retry.on_nodes(victims - allowed, nodes)
        retry.budget.spend(len(spared))
        protected_pods = [j for j in spared if limits.protects(j)]
        # Blame the PDBs unless the pod needs the place of a protected pod in any case.
        if protected_pods and not retry.fits(i, Lift(victims.difference(protected_pods))):
            return fact("protected-pod", *(cluster.pods[j].key for j in protected_pods))
        caps = {cap for j in spared if not limits.protects(j) for cap in limits.caps_of(j)}
        return fact("default-limit", *(eviction_budgets(cluster)[cap].key for cap in sorted(caps)))

    @cached_property
    def _new_pods(self) -> frozenset[int]:
        """The pods outside groups that the round has placed."""
        node_of, cluster = self._retry.state.node_of, self._cluster
        return frozenset(j for j in cluster.pending if node_of[j] >= 0 and group_of(cluster, j) is None)

    def _alternatives_for(self, priority: int) -> _Alternatives:
        """Return where the new pods could go. No plan makes way for a pod by victims that outrank it."""
        if priority not in self._alternatives:
            self._retry.budget.spend(len(self._new_pods))
            classes, free, by_limit = defaultdict(list), set[int](), dict[object, tuple["Fact", set[int]]]()
            for j in sorted(self._new_pods):
                classes[self._cluster.pods[j].cls].append(j)
            for pods in classes.values():
                victims = self._victims(pods[0], priority)
                if self._retry.fits(pods[0], Lift(self._within_limits(victims))):
                    free.update(pods)
                elif limit := self._on_preemption_by(pods[0], victims):
                    by_limit.setdefault((limit.rule, limit.objects), (limit, set()))[1].update(pods)
            self._alternatives[priority] = _Alternatives(free, list(by_limit.values()))
        return self._alternatives[priority]

    def _lift(self, victims: frozenset[int], others: frozenset[int]) -> Lift:
        self._retry.budget.spend((len(victims) + len(others)) // 20)
        return Lift(victims | others)

    def _victims(self, i: int, below: int | None = None) -> frozenset[int]:
        info = self._cluster.pods[i]
        priority = info.priority if below is None else min(info.priority, below)
        return self._retry.victims(priority, priority) if info.preempts else frozenset()

    def _within_limits(self, victims: frozenset[int]) -> frozenset[int]:
        """Return the victims that one more preemption may have. On each node, the largest go first."""
        if victims and victims not in self._allowed:
            self._retry.budget.spend(2 * len(victims))
            cluster = self._cluster
            limits, allowed = default_limits(cluster), []
            spent = Counter(cap for j in self._retry.evicted for cap in limits.caps_of(j))
            on_node: Counter[tuple[int, int]] = Counter()
            for j in sorted(victims, key=lambda j: (cluster.pods[j].usage, j), reverse=True):
                caps, node = limits.caps_of(j), cluster.pods[j].initial_node
                if not limits.protects(j) and all(spent[b] + on_node[node, b] < limits.caps[b] for b in caps):
                    allowed.append(j)
                    on_node.update((node, b) for b in caps)
            self._allowed[victims] = frozenset(allowed)
        return self._allowed.get(victims, victims)
