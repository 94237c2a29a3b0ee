"""List the reasons that concern a node's properties: taints, cordons, node selectors and node affinity.

A *reason* is one rule that may keep the `subject`, the pod or group in question, pending. Its `lift` removes
the rule from a snapshot (see `base`).
"""

from __future__ import annotations

from dataclasses import replace
from functools import partial
from typing import TYPE_CHECKING

from ....framework.definitions import names
from ....framework.index.shortfalls import format_condition
from ....instances.other_schedulers.kueue_flavors import taint_text
from ....models.kubernetes.label_selectors import requirement
from ....models.kubernetes.node import Taint
from ....models.kubernetes.pod import Toleration
from ....models.node_matching import HARD_EFFECTS, first_untolerated
from ...edits import REQUIRED, adding, at, dropping, dropping_keys, on_specs, set_to
from .base import Reason, is_filtered_by, listed

if TYPE_CHECKING:
    from collections.abc import Iterator

    from ....framework.index.podinfo import PodInfo
    from ....models.kubernetes.label_selectors import NodeSelector, NodeSelectorRequirement, NodeSelectorTerm
from .base import Subject

UNSCHEDULABLE = "node.kubernetes.io/unschedulable"
_AFFINITY = f"affinity.node_affinity.{REQUIRED}"


def reasons(subject: Subject) -> Iterator[Reason]:
    """Yield each taint, cordon, selector label and affinity requirement that may exclude a node."""
    taints: list[Reason] = []
    if any(is_filtered_by(subject, info, names.TAINT_TOLERATION) for info in subject.representatives):
        taints = list(_taints(subject))
    if any(is_filtered_by(subject, info, names.NODE_UNSCHEDULABLE) for info in subject.representatives):
        taints = _with_cordons(subject, taints)
    yield from taints
    for info in subject.representatives:
        yield from _selectors(subject, info)


# -- taints --


def _taints(subject: Subject) -> Iterator[Reason]:
    cluster = subject.cluster
    nodes_by_taint: dict[tuple[str, str, str], tuple[Taint, list[str]]] = {}
    for node in cluster.nodes:
        for taint in node.spec.taints:
            if taint.effect in HARD_EFFECTS:
                key = taint.key, taint.value, taint.effect
                nodes_by_taint.setdefault(key, (taint, []))[1].append(node.name)
    for taint, nodes in nodes_by_taint.values():
        if _untolerated(subject, taint):
            toleration = Toleration(key=taint.key, operator="Equal", value=taint.value, effect=taint.effect)
            yield Reason(
                kind="taint",
                object=f"Node {listed(nodes)}",
                field="spec.taints",
                text=f"taint {taint_text(taint)}, which it does not tolerate",
                lift=on_specs(subject.keys, "tolerations", adding(toleration)),
                facts={"key": taint.key, "value": taint.value, "effect": taint.effect, "nodes": nodes},
            )


def _untolerated(subject: Subject, taint: Taint) -> bool:
    """Whether some of the pods do not tolerate a taint."""
    tolerations = (info.pod.spec.tolerations for info in subject.representatives)
    return any(first_untolerated([taint], each, subject.cluster.gates) for each in tolerations)


def _with_cordons(subject: Subject, taints: list[Reason]) -> list[Reason]:
    """Add the reason of cordoned nodes. It includes their taint, because one toleration lifts both."""
    nodes = [node.name for node in subject.cluster.nodes if node.spec.unschedulable]
    if not nodes or not _untolerated(subject, Taint(key=UNSCHEDULABLE, effect="NoSchedule")):
        return taints
    cordon = _cordon(subject, nodes)
    for taint in taints:
        if [taint.facts[name] for name in ("key", "value", "effect")] == [UNSCHEDULABLE, "", "NoSchedule"]:
            merged = _cordon(subject, list(dict.fromkeys([*nodes, *taint.facts["nodes"]])))
            parts = tuple(replace(part, lift=merged.lift) for part in (taint, cordon))
            return [*(other for other in taints if other is not taint), replace(merged, merged_rules=parts)]
    return [*taints, cordon]


def _cordon(subject: Subject, nodes: list[str]) -> Reason:
    # `Exists` would also lift the taints of this key that have a value.
    toleration = Toleration(key=UNSCHEDULABLE, operator="Equal", effect="NoSchedule")
    return Reason(
        kind="unschedulable",
        object=f"Node {listed(nodes)}",
        field="spec.unschedulable",
        text="cordoned" if len(nodes) == 1 else f"{len(nodes)} nodes are cordoned",
        lift=on_specs(subject.keys, "tolerations", adding(toleration)),
        facts={"nodes": nodes},
    )


# -- selectors --


def _selectors(subject: Subject, info: PodInfo) -> Iterator[Reason]:
    """Yield a reason for each nodeSelector label and each requirement of the required node affinity.

    An affinity with several terms is a disjunction, so it is a single reason.
    """
    if not is_filtered_by(subject, info, names.NODE_AFFINITY):
        return
    spec, owner = info.pod.spec, f"Pod {info.key}"
    for key, value in spec.node_selector.items():
        yield Reason(
            kind="nodeSelector",
            object=owner,
            field=f"spec.nodeSelector[{key}]",
            text=f"nodeSelector {key}={value}",
            lift=on_specs(subject.keys_of_class(info), "node_selector", dropping_keys(key)),
            facts={"key": key, "value": value},
        )
    required = spec.required_node_affinity
    if required is None:
        return
    path = "spec.affinity.nodeAffinity.requiredDuringSchedulingIgnoredDuringExecution"
    if len(required.node_selector_terms) != 1 or required.node_selector_terms[0].is_empty:
        terms = " or ".join(f"({_term(term)})" for term in required.node_selector_terms)
        yield Reason(
            kind="nodeAffinity",
            object=owner,
            field=path,
            text=f"required node affinity {terms if terms.strip('()') else 'with no requirements'}",
            lift=on_specs(subject.keys_of_class(info), _AFFINITY, set_to(None)),
            source=required,
        )
        return
    [term] = required.node_selector_terms
    for field_name, item in (
        *(("matchExpressions", item) for item in term.match_expressions),
        *(("matchFields", item) for item in term.match_fields),
    ):
        yield Reason(
            kind="nodeAffinity",
            object=owner,
            field=f"{path}.nodeSelectorTerms[0].{field_name}",
            text=f"required node affinity {_describe(item)}",
            lift=on_specs(subject.keys_of_class(info), _AFFINITY, partial(_without_requirement, item)),
            facts={
                "key": item.key,
                "operator": item.operator,
                "values": list(item.values),
                "ofFields": field_name == "matchFields",
            },
        )


def _describe(item: NodeSelectorRequirement) -> str:
    return format_condition(requirement(item.key, item.operator, tuple(item.values)))


def _term(term: NodeSelectorTerm) -> str:
    return ", ".join(map(_describe, (*term.match_expressions, *term.match_fields)))


def _without_requirement(item: NodeSelectorRequirement, required: NodeSelector | None) -> NodeSelector | None:
    if required is None or len(required.node_selector_terms) != 1:
        return required
    shorter: NodeSelector = at("node_selector_terms.match_expressions|match_fields", dropping(item))(required)
    return None if shorter.node_selector_terms[0].is_empty else shorter  # an empty term would match nothing
