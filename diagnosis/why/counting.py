"""Prove by simple counting, node by node, that no plan places a pod.

A *reason* is one rule that applies to the *subject*, the pod in question. A *core* is a set of reasons that
keeps it pending. The *active* reasons are those that apply; all others count as removed (*lifted*).

For each node, the proof names one reason of the core: either a property of the node that excludes the pod, or
a resource of which too little can ever be free. The most that can be free is the node's allocatable amount
minus the usage of its *fixed* pods, which no pending pod may evict. This module uses no solver or encoder.

A pod's *guard* is the lowest priority that may evict it in violation of its PodDisruptionBudget.
"""

from __future__ import annotations

from dataclasses import dataclass
from functools import partial
from typing import TYPE_CHECKING, Any

import numpy as np

from ...framework.definitions import names
from ...framework.dra.extended import device_backed_resources
from ...framework.index.ports import ANY_ADDRESS, HostPort, conflict
from ...framework.index.shortfalls import format_amount
from ...framework.rules.budgets import budgets, charged_budgets
from ...framework.rules.preemptor_priority import min_preemptor_priority
from ...framework.volumes.claims import claims_of
from ...models.kubernetes.label_selectors import requirement
from .counting_pods import Exclusion, excluded_by_affinity, excluded_by_anti_affinity, excluded_by_spread

if TYPE_CHECKING:
    from collections.abc import Collection, Sequence

    from ...framework.definitions.arrays import Bools, Ints
    from .reasons.base import Reason, Subject


EVICTION_KINDS = ("preemptionPolicy", "guard", "budget", "terminating")
"""Kinds of reasons that determine which running pods can be evicted."""
NODE_PROPERTY_KINDS = ("taint", "unschedulable", "nodeSelector", "nodeAffinity", "volumeReach")
"""Kinds of reasons that exclude a node whatever runs on it."""


@dataclass(frozen=True, eq=False)
class FixedPods:
    """The pods that stay on their nodes in every plan, while some reasons apply.

    Attributes
    ----------
    pods : tuple of int
        Running pods that no pod of the round may evict.
    used : int[R, N]
        Their total usage, by resource and node.
    count : int64[N]
        Their number on each node.
    """

    pods: tuple[int, ...]
    used: Any
    count: Ints


def fixed_pods_of(subject: Subject, active: Collection[Reason]) -> FixedPods:
    """Return the pods that no preemptor of the round may evict while only the given reasons apply."""
    cluster = subject.cluster
    kinds = {reason.kind for reason in active}
    subject_pods = set(subject.pods)
    # The subject may preempt unless its policy is an active reason. Other pods keep their policy.
    priorities = [
        cluster.pods[i].priority
        for i in {*cluster.pending, *subject_pods}
        if cluster.pods[i].preempts or (i in subject_pods and "preemptionPolicy" not in kinds)
    ]
    max_priority = max(priorities, default=None)  # None if no pod may preempt
    active_guards = {reason.facts["guard"] for reason in active if reason.kind == "guard"}
    active_budgets = {reason.object for reason in active if reason.kind == "budget"}
    exhausted = {
        budget.index
        for budget in budgets(cluster)
        if f"PodDisruptionBudget {budget.key}" in active_budgets and budget.allowed <= 0
    }
    fixed_pods = []
    for v in cluster.bound:
        info = cluster.pods[v]
        if info.terminating:
            # Its capacity becomes usable only if a preemptor may wait for it, or if this reason is lifted.
            is_fixed = "terminating" in kinds and (
                max_priority is None or min_preemptor_priority(cluster, v) > max_priority
            )
        elif max_priority is None or info.priority >= max_priority:
            is_fixed = True
        else:
            # It is fixed if its eviction would violate a PDB, and no preemptor has the priority to do so.
            guard = info.min_priority_to_violate_pdb
            none_may_violate = guard is not None and guard in active_guards and max_priority < guard
            is_fixed = none_may_violate and not exhausted.isdisjoint(charged_budgets(cluster, v))
        if is_fixed:
            fixed_pods.append(v)
    used: Any = np.zeros((len(cluster.resources), cluster.n_nodes), dtype=cluster.dtype)
    count = np.zeros(cluster.n_nodes, dtype=np.int64)
    for v in fixed_pods:
        node = cluster.pods[v].initial_node
        used[:, node] += cluster.usage[v]
        count[node] += 1
    return FixedPods(tuple(fixed_pods), used, count)


def exclusion_by(subject: Subject, reason: Reason, fixed: FixedPods) -> Exclusion:
    """Return the nodes that a reason excludes in every plan; none if counting cannot tell."""
    cluster, facts, i = subject.cluster, reason.facts, subject.pods[0]
    excluded = np.zeros(cluster.n_nodes, dtype=np.bool_)
    match reason.kind:
        case "schedulingGate" | "schedulerName":
            excluded[:] = True
        case "taint" | "unschedulable":
            excluded[[cluster.node_index[name] for name in facts["nodes"]]] = True
        case "nodeSelector":
            excluded[:] = [node.metadata.labels.get(facts["key"]) != facts["value"] for node in cluster.nodes]
        case "nodeAffinity" if "key" in facts:  # one requirement; the only field is the node's name
            rule = requirement(facts["key"], facts["operator"], tuple(facts["values"]))
            values = ({rule.key: n.name} if facts["ofFields"] else n.metadata.labels for n in cluster.nodes)
            excluded[:] = [not rule.matches(each) for each in values]
        case "nodeAffinity" if required := cluster.pods[i].pod.spec.required_node_affinity:
            excluded[:] = [not required.matches(node.metadata.labels, node.name) for node in cluster.nodes]
        # DRA devices may provide a resource beyond the allocatable amount.
        case "request" if facts["resource"] not in device_backed_resources(cluster, i):
            r = cluster.resource_index[facts["resource"]]
            excluded[:] = cluster.pods[i].request[r] > cluster.allocatable[r] - fixed.used[r]
            figures = partial(
                _amounts, facts["resource"], facts["wanted"], cluster.allocatable[r], fixed.used[r]
            )
            return Exclusion(excluded, figures)
        case "slot":
            excluded[:] = fixed.count >= cluster.allowed_pods
            return Exclusion(excluded, partial(_amounts, "pods", "1", cluster.allowed_pods, fixed.count))
        case "hostPort":
            port = HostPort(facts["hostIP"] or ANY_ADDRESS, facts["protocol"], facts["port"])
            infos = (cluster.pods[v] for v in fixed.pods)
            excluded[[info.initial_node for info in infos if conflict([port], info.ports)]] = True
        case "volumeReach" if cluster.profile(i).filters(names.VOLUME_BINDING):
            claims = claims_of(cluster)
            if (number := claims.storage.volume_number.get(facts["volume"])) is not None:
                excluded = ~claims.accessible_nodes(number)
        case "podAffinity":
            excluded = excluded_by_affinity(subject, reason)
        case "podAntiAffinity" | "runningAntiAffinity":
            excluded = excluded_by_anti_affinity(subject, reason, fixed.pods)
        case "topologySpread" if exclusion := excluded_by_spread(subject, reason, fixed.pods):
            return exclusion
    return Exclusion(excluded)


def core_by_counting(subject: Subject, reasons: Sequence[Reason]) -> list[Reason] | None:
    """Return a minimal set of reasons that excludes every node for a single pod, or None.

    Redundant reasons are dropped in list order, so of two that exclude the same nodes, the later one remains.
    """
    if len(subject.pods) != 1:
        return None
    eviction_reasons = [reason for reason in reasons if reason.kind in EVICTION_KINDS]
    for active in ([], eviction_reasons):  # prefer a core that needs no rule about evictions
        fixed = fixed_pods_of(subject, active)
        masks = [(reason, exclusion_by(subject, reason, fixed).nodes) for reason in reasons]
        if masks and np.logical_or.reduce([mask for _, mask in masks]).all():
            minimal = _minimal_cover(masks)
            return [reason for reason in reasons if reason in active or reason in minimal]
    return None


def _minimal_cover(masks: list[tuple[Reason, Bools]]) -> list[Reason]:
    """Drop, in order, each reason whose nodes are all excluded by the remaining reasons too.

    Those that concern only nodes which the pod can never use go first, such as a DaemonSet's own host port.
    """
    unusable = np.any([mask for reason, mask in masks if reason.kind in NODE_PROPERTY_KINDS], axis=0)

    def matters(reason: Reason, mask: Bools) -> bool:
        return reason.kind in NODE_PROPERTY_KINDS or bool(unusable.all() or (mask & ~unusable).any())

    n_excluding = np.sum([mask for _, mask in masks], axis=0)
    minimal = []
    for reason, mask in sorted(masks, key=lambda pair: matters(*pair)):
        if (n_excluding[mask] > 1).all():
            n_excluding -= mask
        else:
            minimal.append(reason)
    return minimal


def counting_proof(subject: Subject, core: Sequence[Reason]) -> dict[str, Any] | None:
    """Return a JSON proof that a core excludes every node for a single pod, or None.

    Each node has a row with `node` and `reason`, the reason's position in the core. For a resource, the row
    adds `resource`, `wanted`, `allocatable`, `held` and `free`. For a spread constraint, it adds `domain`,
    `counted` and `minimum`.
    """
    if len(subject.pods) != 1:
        return None
    cluster, fixed = subject.cluster, fixed_pods_of(subject, core)
    rows: list[dict[str, Any] | None] = [None] * cluster.n_nodes
    for position, reason in enumerate(core):
        nodes, figures = exclusion_by(subject, reason, fixed)
        for n in np.flatnonzero(nodes).tolist():
            rows[n] = rows[n] or {"node": cluster.node_names[n], "reason": position, **figures(n)}
    if any(row is None for row in rows):
        return None
    return {
        "kind": "counting",
        "staying": [cluster.pods[v].key for v in fixed.pods],
        "nodes": rows,
    }


def _amounts(resource: str, wanted: str, allocatable: Any, used: Any, n: int) -> dict[str, Any]:
    """Return the figures of node n for a resource, given its amounts on all nodes."""
    numbers = {"allocatable": allocatable[n], "held": used[n], "free": allocatable[n] - used[n]}
    amounts = {name: format_amount(resource, int(number)) for name, number in numbers.items()}
    return {"resource": resource, "wanted": wanted, **amounts}
