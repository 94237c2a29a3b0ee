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
from typing import TYPE_CHECKING, Any

import numpy as np

from ....framework.definitions import names
from ....framework.dra.extended import device_backed_resources
from ....framework.index.ports import ANY_ADDRESS, HostPort, conflict
from ....framework.index.shortfalls import format_amount
from ....framework.rules.budgets import budgets, charged_budgets
from ....framework.rules.preemptor_priority import min_preemptor_priority
from ....framework.volumes.claims import claims_of
from ....models.kubernetes.label_selectors import requirement
from .counting_pods import excluded_by_affinity, excluded_by_anti_affinity, spread_bounds

if TYPE_CHECKING:
    from collections.abc import Callable, Collection, Mapping, Sequence

    from ....framework.definitions.arrays import Bools, Ints
    from ....framework.index.cluster import Cluster
    from .reasons import Reason, Subject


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


def excluded_nodes(subject: Subject, reason: Reason, fixed: FixedPods) -> Bools | None:
    """Return the nodes that a reason excludes in every plan, bool[N]; None if counting cannot tell."""
    cluster, facts, i = subject.cluster, reason.facts, subject.pods[0]
    excluded = np.zeros(cluster.n_nodes, dtype=np.bool_)
    match reason.kind:
        case "schedulingGate" | "schedulerName":
            excluded[:] = True
        case "taint" | "unschedulable":
            excluded[[cluster.node_index[name] for name in facts["nodes"]]] = True
        case "nodeSelector":
            return _rejected_nodes(cluster, lambda labels, _: labels.get(facts["key"]) == facts["value"])
        case "nodeAffinity":
            return _affinity(subject, reason)
        # DRA devices may provide a resource beyond the allocatable amount.
        case "request" if facts["resource"] not in device_backed_resources(cluster, i):
            r = cluster.resource_index[facts["resource"]]
            excluded[:] = cluster.pods[i].request[r] > cluster.allocatable[r] - fixed.used[r]
        case "slot":
            excluded[:] = fixed.count >= cluster.allowed_pods
        case "hostPort":
            port = HostPort(facts["hostIP"] or ANY_ADDRESS, facts["protocol"], facts["port"])
            infos = (cluster.pods[v] for v in fixed.pods)
            excluded[[info.initial_node for info in infos if conflict([port], info.ports)]] = True
        case "volumeReach":
            return _volume_reach(subject, reason)
        case "runningAntiAffinity":
            return _running_anti_affinity(subject, reason, fixed)
        case "podAffinity":
            return excluded_by_affinity(subject, reason)
        case "podAntiAffinity":
            return excluded_by_anti_affinity(subject, reason, fixed.pods)
        case "topologySpread" if bounds := spread_bounds(subject, reason, fixed.pods):
            return bounds.rejects
        case _:
            return None
    return excluded


def core_by_counting(subject: Subject, reasons: Sequence[Reason]) -> list[Reason] | None:
    """Return a minimal set of reasons that excludes every node for a single pod, or None.

    Redundant reasons are dropped in list order, so of two that exclude the same nodes, the later one remains.
    """
    if len(subject.pods) != 1:
        return None
    eviction_reasons = [reason for reason in reasons if reason.kind in EVICTION_KINDS]
    for active in ([], eviction_reasons):  # prefer a core that needs no rule about evictions
        fixed = fixed_pods_of(subject, active)
        masks = [(r, mask) for r in reasons if (mask := excluded_nodes(subject, r, fixed)) is not None]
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
        return reason.kind in NODE_PROPERTY_KINDS or unusable.all() or bool((mask & ~unusable).any())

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
        mask = excluded_nodes(subject, reason, fixed)
        if mask is not None:
            for n in np.flatnonzero(mask).tolist():
                if rows[n] is None:
                    rows[n] = {
                        "node": cluster.node_names[n],
                        "reason": position,
                        **_row_figures(subject, reason, fixed, n),
                    }
    if any(row is None for row in rows):
        return None
    return {
        "kind": "counting",
        "staying": [cluster.pods[v].key for v in fixed.pods],
        "nodes": rows,
    }


def _row_figures(subject: Subject, reason: Reason, fixed: FixedPods, n: int) -> dict[str, Any]:
    """Return the fields of node n's row that show why a reason excludes it; see `counting_proof`."""
    if reason.kind == "topologySpread":
        bounds = spread_bounds(subject, reason, fixed.pods)
        return {} if bounds is None else bounds.figures(n)
    cluster = subject.cluster
    if reason.kind == "slot":
        allocatable, used = int(cluster.allowed_pods[n]), int(fixed.count[n])
        return {"resource": "pods", "wanted": "1", **_amounts("pods", allocatable, used)}
    if reason.kind != "request":
        return {}
    resource = reason.facts["resource"]
    r = cluster.resource_index[resource]
    allocatable, used = int(cluster.allocatable[r, n]), int(fixed.used[r, n])
    return {
        "resource": resource,
        "wanted": reason.facts["wanted"],
        **_amounts(resource, allocatable, used),
    }


def _amounts(resource: str, allocatable: int, used: int) -> dict[str, str]:
    numbers = {"allocatable": allocatable, "held": used, "free": allocatable - used}
    return {name: format_amount(resource, number) for name, number in numbers.items()}


# -- excluded nodes, by kind of reason --


def _rejected_nodes(cluster: Cluster, accepts: Callable[[Mapping[str, str], str], bool]) -> Bools:
    """Return the nodes that `accepts(labels, name)` rejects."""
    nodes = ((node.metadata.labels, node.name) for node in cluster.nodes)
    return np.array([not accepts(labels, name) for labels, name in nodes], dtype=np.bool_)


def _affinity(subject: Subject, reason: Reason) -> Bools | None:
    required = subject.infos[0].pod.spec.required_node_affinity
    if required is None:
        return None
    if "key" not in reason.facts:  # the reason is the whole affinity, not one requirement
        return _rejected_nodes(subject.cluster, required.matches)
    facts = reason.facts
    label_requirement = requirement(facts["key"], facts["operator"], tuple(facts["values"]))
    if facts["ofFields"]:  # `matchFields`, whose only field is the node's name
        return _rejected_nodes(
            subject.cluster, lambda _, name: label_requirement.matches({label_requirement.key: name})
        )
    return _rejected_nodes(subject.cluster, lambda labels, _: label_requirement.matches(labels))


def _volume_reach(subject: Subject, reason: Reason) -> Bools | None:
    """Return the nodes that cannot access a PersistentVolume of the pod."""
    if not subject.cluster.profile(subject.pods[0]).filters(names.VOLUME_BINDING):
        return None
    claims = claims_of(subject.cluster)
    number = claims.storage.volume_number.get(reason.facts["volume"])
    return None if number is None else ~claims.accessible_nodes(number)


def _running_anti_affinity(subject: Subject, reason: Reason, fixed: FixedPods) -> Bools:
    """Return the nodes of the domains in which a fixed pod has the anti-affinity term."""
    cluster = subject.cluster
    info = subject.infos[0]
    mask = np.zeros(cluster.n_nodes, dtype=np.bool_)
    keys = frozenset(reason.facts["pods"])
    for other in (cluster.pods[v] for v in fixed.pods if cluster.pods[v].key in keys):
        for term in other.terms.required_anti_affinity:
            if term.topology_key == reason.facts["topologyKey"] and term.matches_incoming_pod(
                info.namespace, info.labels, cluster.namespaces
            ):
                ids = cluster.domains(term.topology_key).ids
                domain = ids[other.initial_node]
                mask |= (ids == domain) & (domain >= 0)
    return mask
