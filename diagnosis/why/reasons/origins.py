"""Find the system that has imposed a rule on the subject, if its owner has not written it."""

from __future__ import annotations

from typing import TYPE_CHECKING

from ....models.kubernetes.kai import KaiTopology
from ....models.kubernetes.kueue import KueueTopology
from ....models.snapshot import rules_imposed_on

if TYPE_CHECKING:
    from ....models.imposed_rules import ImposedRule
    from .base import Reason, Subject


def origin_of(subject: Subject, reason: Reason) -> str:
    """Return the origin of a rule that is imposed, wholly or in part; empty for any other."""
    if reason.kind == "topology":
        return _implying_topology(subject, reason)
    snapshot = subject.cluster.snapshot
    rules = (rule for info in subject.representatives for rule in rules_imposed_on(snapshot, info.pod))
    return next((rule.origin for rule in rules if rule.kind == reason.kind and _includes(reason, rule)), "")


def _implying_topology(subject: Subject, reason: Reason) -> str:
    """Name the Topology by which a group's required level follows from a lower one, if there is one."""
    snapshot = subject.cluster.snapshot
    systems = {job.system for key in subject.keys if (job := snapshot.managed_jobs.get(key))}
    required = {
        constraint.key
        for groups in (snapshot.pod_groups, snapshot.composite_pod_groups)
        for group in groups
        if f"{group.kind} {group.key}" == reason.object
        for constraint in group.spec.scheduling_constraints.topology
        if constraint.mode == "Required"
    }
    for item in snapshot.custom_resources:
        if (isinstance(item, KueueTopology) and "Kueue" in systems) or (
            isinstance(item, KaiTopology) and "KAI" in systems
        ):
            for labels in map(item.spec.labels_down_to, required):
                if reason.facts["key"] in labels[:-1] and required.issuperset(labels):
                    return f"Topology {item.name} (implied by a lower level)"
    return ""


def _includes(reason: Reason, rule: ImposedRule) -> bool:
    if rule.kind in ("podAffinity", "podAntiAffinity"):
        return bool(reason.source.topology_key == rule.key)
    if "key" not in reason.facts:  # a whole node affinity
        return True
    return (reason.facts["key"], reason.facts.get("operator", "")) == (rule.key, rule.operator)
