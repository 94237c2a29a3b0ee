"""Report the rules that come from Kueue's ResourceFlavors as rules of those flavors.

A *reason* is one rule that may keep the `subject`, the pod or group in question, pending. Reading the input
translates a flavor into selectors and topology constraints on pods and groups. Users never wrote those, so a
reason should name the flavor.
"""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

from .....models.kubernetes.kueue import ResourceFlavor
from .base import listed

if TYPE_CHECKING:
    from collections.abc import Iterable

    from .base import Reason, Subject


def attributed(subject: Subject, reasons: Iterable[Reason]) -> list[Reason]:
    """Return the reasons, with each one that comes from a flavor rewritten to name that flavor."""
    queueings = (info.pod.spec.queueing for info in subject.representatives)
    charges = (charge for item in queueings if item for choice in item.charges for charge in choice)
    labels = {charge.node_labels for charge in charges}  # those of each flavor that the pods could use
    flavors = [
        item
        for item in subject.cluster.snapshot.custom_resources
        if isinstance(item, ResourceFlavor) and tuple(item.spec.node_labels.items()) in labels
    ]
    return [_renamed(subject, reason, flavors) for reason in reasons]


def _renamed(subject: Subject, reason: Reason, flavors: list[ResourceFlavor]) -> Reason:
    """Describe a reason in terms of the ResourceFlavors that it comes from; others are unchanged."""
    facts = reason.facts
    key = facts.get("key", "")
    sources = [item for item in flavors if key in item.spec.node_labels]
    values = {item.spec.node_labels[key] for item in sources}
    if reason.kind == "nodeSelector" and values == {facts["value"]}:
        text = f"the flavor's nodes have {key}={facts['value']}"
    elif reason.kind == "topology" and len(values) > 1:
        text = "each pod set uses a single flavor"
    elif reason.kind == "nodeAffinity" and not key and len(flavors) > 1 and _selects_only(subject, flavors):
        sources, text = flavors, "only the nodes of its queue's flavors"
    else:
        return reason
    names = listed([item.name for item in sources])
    return replace(
        reason, object=f"ResourceFlavor {names}", field="spec.nodeLabels", text=text, translated_rule=reason
    )


def _selects_only(subject: Subject, flavors: list[ResourceFlavor]) -> bool:
    """Whether the pods' node affinity tests the values of the flavors' labels only."""
    keys = {key for item in flavors for key in item.spec.node_labels}
    has_levels = any(item.spec.topology_name for item in flavors)
    affinities = (info.pod.spec.affinity for info in subject.representatives)
    selectors = (item.node_affinity.required for item in affinities if item and item.node_affinity)
    return all(
        item.key in keys or (has_levels and item.operator == "Exists")
        for selector in filter(None, selectors)
        for term in selector.node_selector_terms
        for item in (*term.match_expressions, *term.match_fields)
    )
