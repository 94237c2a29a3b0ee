"""Add a gang system's node requirements to a pod's affinity."""

from collections.abc import Sequence

from ...models.kubernetes.affinity import Affinity, NodeAffinity
from ...models.kubernetes.label_selectors import NodeSelector, NodeSelectorRequirement, NodeSelectorTerm


def with_required_terms(
    affinity: Affinity, alternatives: Sequence[Sequence[NodeSelectorRequirement]]
) -> Affinity:
    """Return an affinity that also requires one of the alternatives."""
    nodes = affinity.node_affinity or NodeAffinity()
    existing_terms = (
        [t for t in nodes.required.node_selector_terms if not t.is_empty]
        if nodes.required
        else [NodeSelectorTerm()]
    )
    terms = (
        term.model_copy(
            update={"match_expressions": tuple(dict.fromkeys((*term.match_expressions, *requirements)))}
        )
        for term in existing_terms
        for requirements in alternatives
    )
    required = NodeSelector(node_selector_terms=tuple(terms))
    nodes = nodes.model_copy(update={"required_during_scheduling_ignored_during_execution": required})
    return affinity.model_copy(update={"node_affinity": nodes})
