"""The pods that a DaemonSet creates for a node.

Source: kubernetes pkg/controller/daemon/daemon_controller.go, util/daemonset_util.go.
"""

from typing import Final, NamedTuple

from ..kubernetes.controllers import DaemonSet
from ..kubernetes.features import FeatureGates
from ..kubernetes.node import Node
from ..kubernetes.pod import Pod, PodSpec, Toleration, TolerationEffect
from ..node_matching import first_untolerated, selects
from .daemons import pinned_to


def _tolerate(condition: str, effect: TolerationEffect) -> Toleration:
    return Toleration(key=f"node.kubernetes.io/{condition}", operator="Exists", effect=effect)


_TOLERATIONS: Final = (
    _tolerate("not-ready", "NoExecute"),
    _tolerate("unreachable", "NoExecute"),
    _tolerate("disk-pressure", "NoSchedule"),
    _tolerate("memory-pressure", "NoSchedule"),
    _tolerate("pid-pressure", "NoSchedule"),
    _tolerate("unschedulable", "NoSchedule"),
)
_HOST_NETWORK_TOLERATION: Final = _tolerate("network-unavailable", "NoSchedule")


class Eligibility(NamedTuple):
    """Whether a node gets a new pod of a DaemonSet, and whether an existing one stays."""

    should_schedule: bool
    should_keep: bool


def daemon_spec(item: DaemonSet, node: str) -> PodSpec:
    """Return the spec of a set's pod for a node, with its node affinity and the daemon tolerations."""
    spec = pinned_to(Pod(spec=item.spec.template.spec), node).spec
    implicit = (*_TOLERATIONS, *((_HOST_NETWORK_TOLERATION,) if spec.host_network else ()))
    tolerations = (*spec.tolerations, *(each for each in implicit if each not in spec.tolerations))
    return spec.model_copy(update={"tolerations": tolerations})


def eligibility(item: DaemonSet, node: Node, gates: FeatureGates) -> Eligibility:
    """Match a DaemonSet with a node's name, labels and taints."""
    template = item.spec.template
    matches_node_labels = selects(Pod(metadata=template.metadata, spec=template.spec), node)
    if not matches_node_labels:
        return Eligibility(should_schedule=False, should_keep=False)
    if template.spec.node_name not in (None, "", node.name):
        return Eligibility(should_schedule=False, should_keep=False)
    tolerations = daemon_spec(item, node.name).tolerations
    evicting = [taint for taint in node.spec.taints if taint.effect == "NoExecute"]
    return Eligibility(
        should_schedule=first_untolerated(node.spec.taints, tolerations, gates) is None,
        should_keep=first_untolerated(evicting, tolerations, gates) is None,
    )
