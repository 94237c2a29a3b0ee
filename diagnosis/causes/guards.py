"""Find the rule without which a pod would preempt: a guard (KEP-4664), a limit, or its queue's policy."""

from __future__ import annotations

from bisect import bisect_left, bisect_right
from collections import Counter, defaultdict
from contextlib import suppress
from functools import cached_property
from typing import TYPE_CHECKING, Final

import numpy as np

from ...framework.definitions.rights import FOR_DEVICE
from ...framework.rules.budgets import budgets, charged_budgets
from ...framework.rules.eviction_budgets import eviction_budgets
from ...framework.rules.groups import group_of
from ...framework.rules.rights import is_held, reach_of
from ...models.pending import NoPreemption
from ...outcomes.default_limits import default_limits, may_do_harm
from .facts import fact
from .lift import Lift
from .retry_budget import BudgetSpentError

if TYPE_CHECKING:
    from collections.abc import Mapping

    from ...framework.definitions.arrays import Bools
    from ...models.pending import Fact
    from .facts import RootCause
    from .retry import Retry

_PREEMPTION_MAY_HELP: Final = ("capacity", "pinned", "constraint", "gang")


def guard_against(retry: Retry, i: int) -> NoPreemption | None:
    """Return the lowest guard that pod i must pass in order to fit, and the pods that it then may evict."""
    cluster, info = retry.cluster, retry.cluster.pods[i]
    if info.pod.spec.preemption_policy == "Never" or info.pod.spec.queueing:
        return None
    if not (guards := retry.guards[bisect_right(retry.guards, info.priority) :]):
        return None

    def lift(guard: int) -> Lift:
        return Lift(retry.victims(info.priority, guard))

    now = lift(info.priority)
    if lift(guards[-1]) == now or not retry.fits(i, lift(guards[-1])) or retry.fits(i, now):
        return None
    guard = guards[bisect_left(guards, True, hi=len(guards) - 1, key=lambda g: retry.fits(i, lift(g)))]
    kept = _on_nodes(retry, lift(guard).gone - now.gone, retry.nodes(i, lift(guard)))
    if not retry.tracker.within_limits(kept[:1]):
        return None
    charged = {b for j in kept for b in retry.tracker.budgets_to_charge(j)}
    return NoPreemption(
        reason="guarded",
        priority=info.priority,
        victims=tuple(cluster.pods[j].key for j in kept),
        budgets=tuple(budgets(cluster)[b].key for b in sorted(charged)),
        guard=guard,
    )


def _on_nodes(retry: Retry, pods: frozenset[int], nodes: Bools) -> list[int]:
    """Return those of some pods that are on some nodes, or else all, as they block from elsewhere."""
    retry.budget.spend(len(pods) // 4)
    numbers = np.sort(np.fromiter(pods, dtype=np.int64))
    on_nodes: list[int] = numbers[nodes[retry.state.node_of[numbers]]].tolist() or numbers.tolist()
    return on_nodes


def _user_limit_against(retry: Retry, i: int, *, lacks_devices: bool) -> Fact | None:
    """Return the user's limit that keeps pod i from a preemption after which it would fit."""
    cluster, limits, info = retry.cluster, retry.tracker.limits, retry.cluster.pods[i]
    if limits is None or not info.preempts:
        return None
    victims = retry.victims(info.priority, info.priority)
    if not victims or not (nodes := retry.nodes(i, Lift(victims))).any():
        return None
    if is_held(cluster) and (right := reach_of(cluster, i).right or (lacks_devices and FOR_DEVICE)):
        return fact("extra-right", right=right.name)
    if limits.evictions is not None and limits.evictions <= 0:
        return fact("eviction-limit", count=cluster.snapshot.limits.evictions or 0)
    if limits.violations is None or limits.violations > 0:
        return None
    retry.budget.spend(len(victims))
    exhausted = {j: [b for b in charged_budgets(cluster, j) if limits.remaining[b] <= 0] for j in victims}
    if retry.fits(i, Lift(frozenset(j for j in victims if not exhausted[j]))):
        return None
    blocking = {b for j in victims if nodes[cluster.pods[j].initial_node] for b in exhausted[j]}
    keys = (budgets(cluster)[b].key for b in sorted(blocking))
    return fact("violation-limit", *keys, count=cluster.snapshot.limits.violations or 0) if blocking else None


class _DefaultLimits:
    """Finds the PDBs and protected pods by which the default limits hold pods back."""

    def __init__(self, retry: Retry) -> None:
        self._retry, self._cluster = retry, retry.cluster
        self._allowed: dict[frozenset[int], frozenset[int]] = {}

    def against(self, i: int) -> Fact | None:
        """Return the limit on a preemption by pod i, or by a new pod whose place it could then take."""
        if limit := self._on_preemption_by(i):
            return limit
        retry = self._retry
        if not self._new_pods or not retry.nodes_alone(i, self._lift(self._victims(i), self._new_pods)).any():
            return None
        free, by_limit = self._alternatives
        allowed = self._lift(self._within_limits(self._victims(i)), free).gone
        if not by_limit or retry.fits(i, Lift(allowed)):
            return None
        return next((limit for limit, pods in by_limit if retry.fits(i, self._lift(allowed, pods))), None)

    def _on_preemption_by(self, i: int) -> Fact | None:
        retry, cluster, victims = self._retry, self._cluster, self._victims(i)
        if not victims or not (nodes := retry.nodes(i, Lift(victims))).any():
            return None
        allowed, limits = self._within_limits(victims), default_limits(cluster)
        if allowed == victims or retry.fits(i, Lift(allowed)):
            return None
        spared = _on_nodes(retry, victims - allowed, nodes)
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

    @cached_property
    def _alternatives(self) -> tuple[frozenset[int], list[tuple[Fact, frozenset[int]]]]:
        """The new pods that have another place, and those that would have one without each limit."""
        classes, free, by_limit = defaultdict(list), set[int](), dict[object, tuple["Fact", list[int]]]()
        for j in sorted(self._new_pods):
            classes[self._cluster.pods[j].cls].append(j)
        for pods in classes.values():
            if self._retry.fits(pods[0], Lift(self._within_limits(self._victims(pods[0])))):
                free.update(pods)
            elif limit := self._on_preemption_by(pods[0]):
                by_limit.setdefault((limit.rule, limit.objects), (limit, []))[1].extend(pods)
        return frozenset(free), [(limit, frozenset(pods)) for limit, pods in by_limit.values()]

    def _lift(self, victims: frozenset[int], others: frozenset[int]) -> Lift:
        self._retry.budget.spend((len(victims) + len(others)) // 20)
        return Lift(victims | others)

    def _victims(self, i: int) -> frozenset[int]:
        info = self._cluster.pods[i]
        return self._retry.victims(info.priority, info.priority) if info.preempts else frozenset()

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


def guard_causes(
    retry: Retry, causes: Mapping[int, RootCause], *, is_optimal: bool = False
) -> dict[int, RootCause]:
    """Return a new cause for the pods that only a guard, a limit or a queue's policy keeps from preempting.

    The default limits restrict only a plan that `is_optimal`.
    """
    cluster, classes = retry.cluster, defaultdict(list)
    limits = cluster.snapshot.limits
    # Without any evictions, the question is what fits as it is.
    has_limits = limits.has_user_limits and limits.evictions != 0
    defaults = _DefaultLimits(retry) if is_optimal and may_do_harm(cluster) else None
    policies = None
    if cluster.snapshot.managed_jobs and limits.evictions != 0:
        from .queue_policies import QueuePolicies

        policies = QueuePolicies(retry)
    if not (retry.guards or has_limits or defaults or policies):
        return {}

    def lifted(i: int, cause: RootCause) -> RootCause | None:
        rule = None
        if cause.kind in _PREEMPTION_MAY_HELP:
            if obstacle := guard_against(retry, i):
                rule = fact("guarded", *obstacle.budgets, priority=obstacle.guard or 0)
            elif has_limits:
                rule = _user_limit_against(retry, i, lacks_devices=cause.fact.rule == "devices")
            rule = rule or (defaults and defaults.against(i))
        if rule:
            return cause._replace(fact=rule)
        return cause.with_facts(policy) if policies and (policy := policies.against(i)) else None

    for i, cause in causes.items():
        if cause.kind in (*_PREEMPTION_MAY_HELP, "quota"):
            classes[cluster.pods[i].cls_ignoring_claims, id(cause)].append(i)
    guarded: dict[int, RootCause] = {}
    for pods in sorted(classes.values(), key=len, reverse=True):
        with suppress(BudgetSpentError):
            if new_cause := lifted(pods[0], causes[pods[0]]):
                guarded |= dict.fromkeys(pods, new_cause)
    return guarded
