"""Correct a rule that selects nothing, if it seems to mean nodes or pods that the cluster has."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final, NamedTuple

from ...diagnosis.causes.similar_labels import similar_labels
from ...diagnosis.edits import REQUIRED, at, in_turn, on_item, on_specs, set_to
from ...framework.index.shortfalls import format_condition
from ...models.kubernetes.label_selectors import NodeSelectorRequirement, requirement

if TYPE_CHECKING:
    from ...diagnosis.why.reasons.base import Lift, Reason, Subject

_EXPRESSIONS: Final = f"affinity.node_affinity.{REQUIRED}.node_selector_terms.match_expressions"


class Correction(NamedTuple):
    """An edit after which a rule allows more, but less than its removal would."""

    text: str
    lift: Lift


def correction_of(subject: Subject, reason: Reason) -> Correction | None:
    """Return the correction of one of the subject's rules, if it has one."""
    if reason.kind == "podAffinity":
        return _with_namespace(subject, reason)
    has_label = "key" in reason.facts and not reason.facts.get("ofFields")
    return (
        _with_label(subject, reason)
        if has_label and reason.kind in ("nodeSelector", "nodeAffinity")
        else None
    )


def _with_label(subject: Subject, reason: Reason) -> Correction | None:
    """Select a label that no node has in the nodes' own spelling."""
    cluster, facts = subject.cluster, reason.facts
    key, values = facts["key"], tuple(facts["values"]) if "values" in facts else (facts["value"],)
    operator, present = facts.get("operator", "In"), set(cluster.domains(key).values)
    if operator not in ("In", "Exists") or (present & set(values) if values else present):
        return None
    candidates = similar_labels(cluster, key, values or ("",))
    labels = [
        (c.own_key, c.node.metadata.labels[c.own_key])
        for c in candidates
        if c.own_key in c.node.metadata.labels
    ]
    if not labels:
        return None
    new_key, value = labels[0]
    if reason.kind == "nodeSelector":
        selectors = {info.key: info.pod.spec.node_selector for info in subject.infos}
        if new_key != key and any(each.get(new_key, value) != value for each in selectors.values()):
            return None  # it would replace another rule
        users = {pod for pod, each in selectors.items() if each.get(key) == values[0]}
        lift = in_turn(reason.lift, on_specs(users, "node_selector", lambda old: {**old, new_key: value}))
        return Correction(f"select {new_key}={value} instead of the {reason.text}", lift)
    new_values = tuple(dict.fromkeys(each for own_key, each in labels if own_key == new_key))
    new = NodeSelectorRequirement(key=new_key, operator="In", values=new_values)
    change = on_item(set_to(new), key=key, operator=operator, values=values)
    text = f"select {format_condition(requirement(new_key, 'In', new_values))} instead of the {reason.text}"
    return Correction(text, on_specs(subject.keys, _EXPRESSIONS, change))


def _with_namespace(subject: Subject, reason: Reason) -> Correction | None:
    """Let an affinity term that names no namespace look into the only one that has such pods."""
    term, own = reason.source, subject.infos[0].namespace
    if term.namespaces or term.namespace_selector is not None or term.label_selector is None:
        return None
    matches = term.label_selector.compiled.matches
    namespaces = {info.namespace for info in subject.cluster.pods if matches(info.labels)}
    if len(namespaces) != 1 or own in namespaces:
        return None
    change = at("namespaces", set_to((own, *namespaces)), label_selector=term.label_selector, namespaces=())
    text = f"add the namespace {min(namespaces)}, the only one that has such pods, to the {reason.text}"
    return Correction(text, on_specs(subject.keys, f"affinity.pod_affinity.{REQUIRED}", change))
