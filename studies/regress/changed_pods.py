"""List the pods in which two plans differ, beginning with those that explain a tier."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final, get_args

from ...models.inputs.suite import SUITE_TIERS, KnownPlan
from ...models.lifecycle.owners import Owners
from ...models.results.regress import MovedPod, PodChange
from ...models.tiers import base_name, level_tier, priority_of

if TYPE_CHECKING:
    from collections.abc import Mapping

    from ...models.plan import Plan
    from ...models.snapshot import Snapshot

_LEADING_CHANGE: Final[dict[str, PodChange]] = {
    "scheduled": "unscheduled",
    "violations": "evicted",
    "evicted": "evicted",
    "exposed": "exposed",
}
"""The change that explains a loss in each kind of tier."""


def family_of(tier: str) -> str:
    """Return a tier's name without its priorities, which change as pods are removed."""
    return tier if tier in SUITE_TIERS else base_name(tier)


def decisions_of(plan: Plan) -> KnownPlan:
    """Return what a suite records of a plan."""
    return KnownPlan(
        nodes=plan.placed(),
        evicted=tuple(sorted(eviction.pod for eviction in plan.evictions)),
        exposed=tuple(
            sorted(
                f"{each.workload} by {domain}"
                for each in (plan.exposure.workloads if plan.exposure else ())
                for domain in ("node", "zone")
                if getattr(each, domain)
            )
        ),
    )


def changed_pods(
    snapshot: Snapshot, before: KnownPlan, now: KnownPlan, tier: str, reasons: Mapping[str, str] | None = None
) -> tuple[MovedPod, ...]:
    """Return the pods that have another node, or none, and all replicas of newly exposed workloads.

    `reasons` has the scheduler's message on the pods that it now leaves pending.
    """
    exposed = {each.rpartition(" by ")[0] for each in set(now.exposed) - set(before.exposed)}
    owners, victims_before, victims_now = Owners(snapshot), set(before.evicted), set(now.evicted)
    pods = []
    for pod in snapshot.pods:
        initial = None if pod.is_terminal else pod.spec.node_name
        old = None if pod.key in victims_before else before.nodes.get(pod.key, initial)
        new = None if pod.key in victims_now else now.nodes.get(pod.key, initial)
        change: PodChange
        workload = owners.replicated_workload(pod) if new and exposed else None
        if workload in exposed:
            change = "exposed"
        elif old == new:
            continue
        elif initial:
            change = "spared" if new else "evicted"
        else:
            change = "moved" if old and new else "scheduled" if new else "unscheduled"
        pods.append(
            MovedPod(
                pod=pod.key,
                priority=pod.spec.priority or 0,
                change=change,
                before=old,
                now=new,
                workload=workload if change == "exposed" else None,
                message=reasons.get(pod.key) if reasons and change == "unscheduled" else None,
            )
        )
    leading = _LEADING_CHANGE.get(base_name(tier), "moved")
    level = level_tier(tier)
    named_priority = level.victim if level and level.victim is not None else priority_of(tier)

    def relevance(pod: MovedPod) -> tuple[bool, bool, bool, int, str]:
        is_named = pod.priority == named_priority
        is_side_effect = pod.change in ("moved", "exposed")
        return (
            pod.change != leading,
            is_side_effect,
            not is_named,
            get_args(PodChange).index(pod.change),
            pod.pod,
        )

    return tuple(sorted(pods, key=relevance))
