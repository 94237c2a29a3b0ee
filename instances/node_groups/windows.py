"""Keep pods that do not select Windows off the Windows instance types of a mixed catalogue.

A Linux pod rarely has an OS selector, so it would otherwise fit those nodes (docs/node-pools.md). An *offer*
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
from ..gangs.node_affinity import with_required_terms
from ..notes.unmodelled import with_pod_count
from .labels import node_requirements

_OS: Final = "kubernetes.io/os"
_WINDOWS: Final = "windows"
_NOT_WINDOWS: Final = NodeSelectorRequirement(key=_OS, operator="NotIn", values=(_WINDOWS,))


def linux_by_default(
    catalogue: Catalogue, snapshot: Snapshot, *, moving: bool = False
) -> tuple[Catalogue, Snapshot, list[str]]:
    """Reserve Windows instance types for pods that select them, in pools that also have other types.

    With `moving`, running pods need nodes too. Unneeded offers lose their stock but stay in the catalogue,
    because they price existing nodes.
    """
    labels = [offer.objects[0]["metadata"].get("labels", {}) for offer in catalogue.offers]
    others = [item for item in labels if item.get(_OS) != _WINDOWS]
    mixed_pools = {item.get(NODE_POOL) for item in others}
    required_groups = {item.name for item in catalogue.limits if item.minimum}
    windows = {
        k
        for k, item in enumerate(labels)
        if item.get(_OS) == _WINDOWS
        and "node.kubernetes.io/instance-type" in item
        and item.get(NODE_POOL) in mixed_pools
        and catalogue.offers[k].group not in required_groups
    }
    if not windows:
        return catalogue, snapshot, []
    all_labels = [*labels, *(node.metadata.labels for node in snapshot.nodes)]
    # The labels that only Windows nodes have. A pod that selects none of them is an ordinary one.
    exclusive = {pair for item in all_labels if item.get(_OS) == _WINDOWS for pair in item.items()}
    exclusive -= {pair for item in all_labels if item.get(_OS) != _WINDOWS for pair in item.items()}
    exclusive.add((f"beta.{_OS}", _WINDOWS))
    pods = [pod for pod in snapshot.pods if not pod.is_terminal and (moving or not pod.spec.node_name)]
    ordinary = [pod for pod in pods if exclusive.isdisjoint(_selected(pod))]
    if len(ordinary) == len(pods):
        offers = (replace(item, stock=0) if k in windows else item for k, item in enumerate(catalogue.offers))
        note = f"Windows instance types count as out of stock: no pod selects {_OS}={_WINDOWS}"
        return replace(catalogue, offers=tuple(offers)), snapshot, [note]
    unset = [pod for pod in ordinary if all(key != _OS for key, _ in _selected(pod))]
    # A node affinity would change a pod's spread domains, and replacements come from templates.
    edited = {
        pod.key: with_spec(
            pod, affinity=with_required_terms(pod.spec.affinity or Affinity(), [[_NOT_WINDOWS]])
        )
        for pod in unset
        if not moving
        and all(item.when_unsatisfiable != "DoNotSchedule" for item in pod.spec.topology_spread_constraints)
    }
    counts = {"are kept off": len(edited), "may be placed on": len(unset) - len(edited)}
    notes = [
        with_pod_count(f"pods without a {_OS} selector {effect} Windows nodes in this plan; add one", number)
        for effect, number in counts.items()
        if number
    ]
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
