"""Find the rule without which a pod would preempt: a guard (KEP-4664), a limit, or its queue's policy."""

from __future__ import annotations

from bisect import bisect_left, bisect_right
from collections import defaultdict
from contextlib import suppress
from typing import TYPE_CHECKING, Final

from ...framework.definitions.rights import FOR_DEVICE
from ...framework.rules.budgets import budgets, charged_budgets
from ...framework.rules.rights import is_held, reach_of
from ...models.pending import NoPreemption
from ...outcomes.default_limits import may_do_harm
from .facts import fact
from .harm_retry import HarmRetry
from .lift import Lift
from .retry_budget import BudgetSpentError

if TYPE_CHECKING:
    from collections.abc import Mapping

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
    kept = retry.on_nodes(retry.guarded(info.priority, guard), retry.nodes(i, lift(guard)))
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


def guard_causes(
    retry: Retry, causes: Mapping[int, RootCause], *, with_defaults: bool = False
) -> dict[int, RootCause]:
    """Return a new cause for the pods that only a guard, a limit or a queue's policy keeps from preempting.

    The default limits are tried only `with_defaults`, since kube-scheduler does not have them.
    """
    cluster, classes = retry.cluster, defaultdict(list)
    limits = cluster.snapshot.limits
    # Without any evictions, the question is what fits as it is.
    has_limits = limits.has_user_limits and limits.evictions != 0
    defaults = HarmRetry(retry) if with_defaults and may_do_harm(cluster) else None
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
            rule = rule or (defaults.against(i) if defaults else None)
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
