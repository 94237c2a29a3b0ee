"""Translate Volcano's HyperNodes (network domains) into one node label per tier of the hierarchy."""

from collections.abc import Iterable, Mapping
from dataclasses import replace

from ...models.errors import InputError
from ...models.kubernetes.meta import KubeObject
from ...models.kubernetes.volcano import HyperNode, MemberSelector
from ...models.lifecycle.owners import with_metadata
from ...models.snapshot import Snapshot


def tier_label(tier: int) -> str:
    """Return the label whose value is a node's highest HyperNode up to this tier."""
    return f"kubestow/hypernode-tier-{tier}"


def with_tier_labels(snapshot: Snapshot) -> Snapshot:
    """Label the nodes that are in a HyperNode."""
    hypernodes = {item.name: item for item in snapshot.custom_resources if isinstance(item, HyperNode)}
    if not hypernodes:
        return snapshot
    nodes = {node.name: node for node in snapshot.nodes}
    tiers = sorted({item.spec.tier for item in hypernodes.values()})
    nodes_by_hypernode: dict[str, set[str]] = {}
    for item in sorted(hypernodes.values(), key=lambda item: item.spec.tier):
        member_nodes = nodes_by_hypernode[item.name] = set()
        for index, member in enumerate(item.spec.members):
            if member.type == "Node":
                member_nodes.update(_selected(member.selector, nodes))
                continue
            for name in _selected(member.selector, hypernodes):
                if hypernodes[name].spec.tier >= item.spec.tier:
                    message = f"HyperNode {name} must have a lower tier than its parent"
                    raise InputError(
                        snapshot.name, f"HyperNode {item.name}", f"spec.members[{index}]", message
                    )
                member_nodes |= nodes_by_hypernode[name]
        labels = {tier_label(tier): item.name for tier in tiers if tier >= item.spec.tier}
        for node in map(nodes.__getitem__, member_nodes):
            nodes[node.name] = with_metadata(node, labels=node.metadata.labels | labels)
    return replace(snapshot, nodes=tuple(nodes.values()))


def _selected(selector: MemberSelector, items: Mapping[str, KubeObject]) -> Iterable[str]:
    if selector.exact_match:
        return [selector.exact_match.name] if selector.exact_match.name in items else []
    if selector.regex_match:
        return selector.regex_match.select(items)
    labels = selector.label_match
    return [name for name, item in items.items() if labels and labels.matches(item.metadata.labels)]
