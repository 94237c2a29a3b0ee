"""Report the rules that come from Kueue's ResourceFlavors as rules of those flavors.

A *reason* is one rule that may keep the `subject`, the pod or group in question, pending. Reading the input
translates a flavor into selectors and topology constraints on pods and groups. Users never wrote those, so a
reason should name the flavor.
"""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

from ....models.kubernetes.kueue import ResourceFlavor
from .base import listed

if TYPE_CHECKING:
    from collections.abc import Iterable

    from .base import Reason, Subject


def attributed(subject: Subject, reasons: Iterable[Reason]) -> list[Reason]:
    """Return the reasons, with each one that comes from a flavor rewritten to name that flavor."""
    usable_labels = flavor_labels(subject)
    flavors = [
        item
        for item in subject.cluster.snapshot.custom_resources
        if isinstance(item, ResourceFlavor) and tuple(item.spec.node_labels.items()) in usable_labels
    ]
    return [_renamed(subject, reason, flavors) for reason in reasons]


def flavor_labels(subject: Subject) -> set[tuple[tuple[str, str], ...]]:
    """Return the `nodeLabels`, as (key, value) pairs, of each flavor that the subject's pods could use."""
    queueings = filter(None, (info.pod.spec.queueing for info in subject.representatives))
    return {charge.node_labels for each in queueings for flavors in each.charges for charge in flavors}


def _renamed(subject: Subject, reason: Reason, flavors: list[ResourceFlavor]) -> Reason:
    """Describe a reason in terms of the ResourceFlavors that it comes from; others are unchanged."""
    facts = reason.facts
    key = facts.get("key", "")  # the node label that the reason tests, if it tests just one
    sources = [flavor for flavor in flavors if key in flavor.spec.node_labels]
    values = {flavor.spec.node_labels[key] for flavor in sources}
    is_whole_affinity = reason.kind == "nodeAffinity" and not key
    if reason.kind == "nodeSelector" and values == {facts["value"]}:
        text = f"the flavor's nodes have {key}={facts['value']}"
    elif reason.kind == "topology" and len(values) > 1:
        # The label distinguishes the flavors, so to stay in one of its domains is to use one flavor.
        text = "each pod set uses a single flavor"
    elif is_whole_affinity and len(flavors) > 1 and _affinity_comes_from(subject, flavors):
        sources, text = flavors, "only the nodes of its queue's flavors"
    else:
        return reason
    names = listed([flavor.name for flavor in sources])
    return replace(
        reason, object=f"ResourceFlavor {names}", field="spec.nodeLabels", text=text, translated_rule=reason
    )


def _affinity_comes_from(subject: Subject, flavors: list[ResourceFlavor]) -> bool:
    """Whether the flavors explain every requirement of the pods' node affinity.

    The translation adds a requirement for each of a flavor's node labels. If the flavor has a Topology, it
    also adds `Exists` requirements for the labels of that Topology's levels.
    """
    label_keys = {key for flavor in flavors for key in flavor.spec.node_labels}
    has_topology = any(flavor.spec.topology_name for flavor in flavors)
    selectors = (info.pod.spec.required_node_affinity for info in subject.representatives)
    return all(
        requirement.key in label_keys or (has_topology and requirement.operator == "Exists")
        for selector in filter(None, selectors)
        for term in selector.node_selector_terms
        for requirement in (*term.match_expressions, *term.match_fields)
    )
