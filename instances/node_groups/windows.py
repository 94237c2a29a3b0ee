"""Keep pods that do not select Windows off the Windows instance types of a mixed catalogue.

A Linux pod rarely has an OS selector, so it would otherwise fit those nodes (docs/provision.md). An *offer*
is one kind of node that can be bought.
"""

from dataclasses import replace
from typing import Final

from ...models.inputs.purchases import Catalogue
from ...models.kubernetes.affinity import Affinity
from ...models.kubernetes.karpenter import NODE_POOL
from ...models.kubernetes.label_selectors import NodeSelectorRequirement
from ...models.kubernetes.pod import Pod
from ...models.lifecycle.owners import with_spec
from ...models.snapshot import Snapshot
from ..notes.unmodelled import with_pod_count
from ..other_schedulers.node_affinity import with_required_terms
from .labels import INSTANCE_TYPE, node_requirements

_OS: Final = "kubernetes.io/os"
_WINDOWS: Final = "windows"
_NOT_WINDOWS: Final = NodeSelectorRequirement(key=_OS, operator="NotIn", values=(_WINDOWS,))


def linux_by_default(
    catalogue: Catalogue, snapshot: Snapshot, *, moving: bool = False
) -> tuple[Catalogue, Snapshot, list[str]]:
    """Reserve Windows instance types for pods that select them, in pools that also have other types.

    If no pod selects Windows, those offers go out of stock; they stay in the catalogue because they price
    existing nodes. Otherwise, pods without an OS selector get a node affinity against Windows, if that is
    safe. With `moving`, running pods need nodes too.

    Returns the catalogue and the snapshot with these changes, and notes on them.
    """
    nodes = (offer.objects[0] for offer in catalogue.offers)  # an offer's first object is its Node
    labels = [node["metadata"].get("labels", {}) for node in nodes]
    pools_with_other_os = {item.get(NODE_POOL) for item in labels if item.get(_OS) != _WINDOWS}
    required_groups = {item.name for item in catalogue.limits if item.minimum}
    windows_offers = {
        k
        for k, item in enumerate(labels)
        if item.get(_OS) == _WINDOWS
        and INSTANCE_TYPE in item  # otherwise it is a node group that the user defined
        and item.get(NODE_POOL) in pools_with_other_os
        and catalogue.offers[k].group not in required_groups  # their minimum has to stay available
    }
    if not windows_offers:
        return catalogue, snapshot, []
    all_labels = [*labels, *(node.metadata.labels for node in snapshot.nodes)]
    # The labels that only Windows nodes have. A pod that selects none of them is an ordinary one.
    exclusive = {pair for item in all_labels if item.get(_OS) == _WINDOWS for pair in item.items()}
    exclusive -= {pair for item in all_labels if item.get(_OS) != _WINDOWS for pair in item.items()}
    exclusive.add((f"beta.{_OS}", _WINDOWS))
    pods = [pod for pod in snapshot.pods if not pod.is_terminal and (moving or not pod.spec.node_name)]
    ordinary = [pod for pod in pods if exclusive.isdisjoint(_selected(pod))]
    if len(ordinary) == len(pods):
        offers = (
            replace(item, stock=0) if k in windows_offers else item for k, item in enumerate(catalogue.offers)
        )
        note = f"Windows instance types count as out of stock: no pod selects {_OS}={_WINDOWS}"
        return replace(catalogue, offers=tuple(offers)), snapshot, [note]
    without_os_selector = [pod for pod in ordinary if all(key != _OS for key, _ in _selected(pod))]
    # The affinity is unsafe for a pod with a hard spread constraint, because it would change the spread
    # domains. It is useless for a pod that moves, because its replacement comes from the unedited template.
    edited = {
        pod.key: with_spec(
            pod, affinity=with_required_terms(pod.spec.affinity or Affinity(), [[_NOT_WINDOWS]])
        )
        for pod in without_os_selector
        if not moving
        and all(item.when_unsatisfiable != "DoNotSchedule" for item in pod.spec.topology_spread_constraints)
    }
    subject = f"pods without a {_OS} selector"
    notes = []
    if edited:
        notes.append(
            with_pod_count(f"{subject} are kept off Windows nodes in this plan; add one", len(edited))
        )
    if n_unedited := len(without_os_selector) - len(edited):
        text = f"{subject} may be placed on Windows nodes in this plan; add one"
        notes.append(with_pod_count(text, n_unedited))
    return catalogue, replace(snapshot, pods=tuple(edited.get(pod.key, pod) for pod in snapshot.pods)), notes


def _selected(pod: Pod) -> set[tuple[str, str]]:
    """Return the node labels that a pod's selector or required affinity requires."""
    labels = set[tuple[str, str]]()
    for item in node_requirements(pod):
        if item.operator == "In":
            labels.update((item.key, value) for value in item.values)
        elif item.key == _OS and item.operator == "NotIn" and "linux" in item.values:
            labels.add((_OS, _WINDOWS))
    return labels
