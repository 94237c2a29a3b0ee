"""List the reasons that prevent a pod from preempting others.

These are preemptionPolicy, PodDisruptionBudgets, terminating pods, the limits on evictions, and *guards*. A
pod's guard is the priority that a preemptor needs to evict it in violation of a PodDisruptionBudget.

A *reason* is one rule that may keep the `subject`, the pod or group in question, pending. Its `lift` removes
the rule from a snapshot (see `base`).
"""

from __future__ import annotations

from collections import Counter
from typing import TYPE_CHECKING

from ....framework.cycle.runtime import framework_for
from ....framework.rules.budgets import budgets, charged_budgets
from ....framework.rules.eviction_budgets import eviction_budgets
from ....framework.rules.preemptor_priority import min_preemptor_priority
from ....framework.rules.queue_preemption import queue_class_of
from ....models.eviction_limits import GreedyHarm
from ....models.kubernetes.annotations import NON_PREEMPTIBLE
from ....outcomes.default_limits import default_limits, greedy_harm, may_do_harm
from ...edits import at, dropping, dropping_keys, on_pods, on_specs, set_to
from .base import Reason, listed

if TYPE_CHECKING:
    from collections.abc import Iterator

    from ....framework.index.podinfo import PodInfo
    from .base import Lift, Subject

_MAX_SEPARATE = 6
GUARD = "allowDisruptionByPriorityGreaterThanOrEqual"


def reasons(subject: Subject) -> Iterator[Reason]:
    """Yield the rules about evictions that apply to the pods."""
    yield from _preemption_policies(subject)
    yield from _guards(subject)
    yield from _terminating(subject)
    yield from _limits(subject)
    if may_do_harm(subject.cluster):
        yield from _default_limits(subject)
    if keys := {p.key for p in subject.cluster.snapshot.pods if NON_PREEMPTIBLE in p.metadata.annotations}:
        lift = on_pods(keys, at("metadata.annotations", dropping_keys(NON_PREEMPTIBLE)))
        text = "limit: no eviction of pods that Volcano or KAI treats as non-preemptible"
        yield Reason(
            kind="limit", object="non-preemptible pods", field="preemptibility", text=text, lift=lift
        )


def _limits(subject: Subject) -> Iterator[Reason]:
    """Yield each limit that the round was given."""
    limits = subject.cluster.snapshot.limits
    # For each limit: its command-line option, its field, the value that removes it, and its description.
    for option, field, unset, text in (
        ("--max-evictions", "evictions", None, f"at most {limits.evictions} evictions"),
        (
            "--max-violations",
            "violations",
            None,
            f"at most {limits.violations} PodDisruptionBudget violations",
        ),
        ("--never-evict", "never", (), f"no eviction of {listed([str(pods) for pods in limits.never])}"),
        ("--rights", "rights", "full", "only preemptions that kube-scheduler makes"),
    ):
        if (value := getattr(limits, field)) != unset:
            lift = at(f"limits.{field}", set_to(unset))
            yield Reason(
                kind="limit",
                object="the limits on evictions",
                field=option,
                text=f"limit: {text}",
                lift=lift,
                source=list(map(str, value)) if isinstance(value, tuple) else value,
            )


def _default_limits(subject: Subject) -> Iterator[Reason]:
    """Yield the caps of PDBs and the protected pods that keep some pending pod from evicting others."""
    cluster, limits = subject.cluster, default_limits(subject.cluster)
    priority = max(cluster.pods[i].priority for i in (*subject.pods, *cluster.pending))
    victims = [v for v in cluster.bound if cluster.pods[v].priority < priority or queue_class_of(cluster, v)]
    if (pod := subject.pods[0]) in cluster.pending:  # the pods on its nodes get reasons of their own first
        is_eligible = framework_for(cluster, pod).static_mask(pod)
        victims.sort(key=lambda v: not is_eligible[cluster.pods[v].initial_node])
    harm, pdbs = greedy_harm(cluster), eviction_budgets(cluster)

    def allowing(more: GreedyHarm) -> Lift:
        return at("limits.greedy_harm", lambda current: (current or harm).union(more))

    counts = Counter(cap for v in victims for cap in limits.caps_of(v))
    for caps in _grouped([cap for cap, n_victims in counts.items() if n_victims > limits.caps[cap]]):
        allowed = {pdbs[cap].key: limits.caps[cap] for cap in caps}
        yield Reason(
            kind="limit",
            object=f"PodDisruptionBudget {listed(list(allowed))}",
            field="--disruption",
            text=f"default limit: PDB {listed(list(allowed))} is violated no further than by kube-scheduler",
            lift=allowing(GreedyHarm(frozenset((key, len(cluster.pods)) for key in allowed))),
            source=allowed,
        )
    for pods in _grouped([v for v in victims if limits.protects(v)]):
        keys = [cluster.pods[v].key for v in pods]
        why = f" ({limits.protects(pods[0])})" if len(pods) == 1 else ""
        yield Reason(
            kind="limit",
            object=f"Pod {listed(keys)}",
            field="--disruption",
            text=f"default limit: no eviction of the protected {listed(keys)}{why}",
            lift=allowing(GreedyHarm(protected_victims=frozenset(keys))),
            source=keys,
        )


def _grouped(items: list[int]) -> list[list[int]]:
    """Keep the first items apart and merge the rest, since each reason costs the search some rounds."""
    return [*([item] for item in items[:_MAX_SEPARATE]), *filter(None, [items[_MAX_SEPARATE:]])]


def _preemption_policies(subject: Subject) -> Iterator[Reason]:
    cluster = subject.cluster
    lowest = min((min_preemptor_priority(cluster, v) for v in cluster.bound), default=None)
    for info in subject.representatives:
        policy = info.pod.spec.preemption_policy
        if policy == "Never" and lowest is not None and lowest <= info.priority:
            yield Reason(
                kind="preemptionPolicy",
                object=f"Pod {info.key}",
                field="spec.preemptionPolicy",
                text="preemptionPolicy Never: it may evict no pod",
                lift=on_specs(subject.keys_of_class(info), "preemption_policy", set_to(None)),
            )


def _guards(subject: Subject) -> Iterator[Reason]:
    """Yield a reason for each guard value among the running pods that have a PDB, and one for each such PDB.

    Every preemptor has the priority to violate a PDB of unguarded pods, so only a limit can protect those.
    """
    cluster = subject.cluster
    guarded: dict[int, list[PodInfo]] = {}
    for v in cluster.bound:
        info = cluster.pods[v]
        if info.min_priority_to_violate_pdb is not None and not info.terminating:
            guarded.setdefault(info.min_priority_to_violate_pdb, []).append(info)
    covered: set[int] = set()
    for guard, pods in sorted(guarded.items()):
        charged = {info.index: charged_budgets(cluster, info.index) for info in pods}
        protected = [info for info in pods if charged[info.index]]
        if not protected:
            continue
        covered |= {b for indices in charged.values() for b in indices}
        keys = [info.key for info in protected]
        yield Reason(
            kind="guard",
            object=f"Pod {listed(keys)}",
            field=f"spec.{GUARD}",
            text=f"guard: only priority {guard} or higher may evict {'it' if len(keys) == 1 else 'them'} "
            "beyond a budget",
            lift=on_specs(set(keys), "allow_disruption_by_priority_greater_than_or_equal", set_to(None)),
            facts={"guard": guard, "pods": keys},
        )
    for number in sorted(covered):
        budget = budgets(cluster)[number]
        plural = "" if budget.allowed == 1 else "s"
        yield Reason(
            kind="budget",
            object=f"PodDisruptionBudget {budget.key}",
            field="status.disruptionsAllowed",
            text=f"disruption budget with {budget.allowed} disruption{plural} allowed",
            lift=at("pod_disruption_budgets", dropping(key=budget.key)),
            facts={"allowed": budget.allowed},
        )


def _terminating(subject: Subject) -> Iterator[Reason]:
    cluster = subject.cluster
    keys = [cluster.pods[v].key for v in cluster.bound if cluster.pods[v].terminating]
    if keys:
        terminating = frozenset(keys)
        yield Reason(
            kind="terminating",
            object=f"Pod {listed(keys)}",
            field="metadata.deletionTimestamp",
            text="resources held by terminating pods",
            lift=at("pods", lambda pods: tuple(pod for pod in pods if pod.key not in terminating)),
            facts={"pods": keys},
        )
