"""Node-bound pods: DaemonSet pods and mirrors of static pods."""

from typing import Final, Literal

from ..kubernetes.affinity import Affinity, NodeAffinity
from ..kubernetes.annotations import MIRROR
from ..kubernetes.label_selectors import NodeSelector, NodeSelectorRequirement, NodeSelectorTerm
from ..kubernetes.pod import Pod
from ..kubernetes.workload_kinds import KindTable
from .owners import with_spec

_NODE_NAME_FIELD: Final = "metadata.name"


DeletedWithNode = Literal["daemon", "mirror", "terminating", "stops-with-node"]


def is_daemon(pod: Pod) -> bool:
    """Whether a DaemonSet owns a pod. Drains skip it, and no node is kept or added for it."""
    owner = pod.metadata.controller
    return owner is not None and owner.kind == "DaemonSet"


def is_mirror(pod: Pod) -> bool:
    """Whether a pod mirrors a static pod of its node."""
    owner = pod.metadata.controller
    return MIRROR in pod.metadata.annotations or (owner is not None and owner.kind == "Node")


def belongs_to_node(pod: Pod) -> bool:
    """Whether a pod comes and goes with its node."""
    return is_daemon(pod) or is_mirror(pod)


def why_deleted_with_node(pod: Pod, kinds: KindTable) -> DeletedWithNode | None:
    """Return why a pod does not prevent the removal of its node; None if it does."""
    if belongs_to_node(pod):
        return "daemon" if is_daemon(pod) else "mirror"
    if pod.is_terminal or pod.is_terminating:
        return "terminating"
    return "stops-with-node" if kinds.controller_row(pod).stops_with_node else None


def keeps_node_in_use(pod: Pod, kinds: KindTable) -> bool:
    """Whether a pod counts for its node. A node without such a pod is *empty*."""
    return why_deleted_with_node(pod, kinds) is None


def target_node(pod: Pod) -> str:
    """Return the node that a daemon is on, or is intended for; empty if unspecified."""
    if pod.spec.node_name:
        return pod.spec.node_name
    affinity = pod.spec.affinity
    node_affinity = affinity.node_affinity if affinity is not None else None
    required = node_affinity.required if node_affinity is not None else None
    named = (
        value
        for term in (required.node_selector_terms if required is not None else ())
        for field in term.match_fields
        if field.key == _NODE_NAME_FIELD
        for value in field.values
    )
    return next(named, "")


def pinned_to(pod: Pod, node: str) -> Pod:
    """Replace a pod's required node affinity with the name of one node."""
    affinity = pod.spec.affinity or Affinity()
    name = NodeSelectorRequirement(key=_NODE_NAME_FIELD, operator="In", values=(node,))
    required = NodeSelector(node_selector_terms=(NodeSelectorTerm(match_fields=(name,)),))
    node_affinity = (affinity.node_affinity or NodeAffinity()).model_copy(
        update={"required_during_scheduling_ignored_during_execution": required}
    )
    return with_spec(pod, affinity=affinity.model_copy(update={"node_affinity": node_affinity}))
