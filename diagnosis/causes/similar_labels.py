"""Find the nodes that a label means, if no node has it as written.

Only spellings with the same meaning count, such as an obsolete key or another case. Values that are merely
close, such as those of two zones, do not.
"""

from __future__ import annotations

import re
from collections import defaultdict
from shlex import quote
from typing import TYPE_CHECKING, Final, NamedTuple

from ...framework.index.caches import Dependency, cached
from ...models.kubernetes.node import HOSTNAME
from .facts import fact

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator

    from ...framework.index.cluster import Cluster
    from ...models.fact_rules import FactRule
    from ...models.kubernetes.node import Node
    from ...models.pending import Fact

# Drivers of local volumes have keys of their own, such as topology.topolvm.io/node and openebs.io/nodename.
NODE_KEYS: Final = ("hostname", "metadata.name", "node", "nodename", "nodeid")
ZONE_KEYS: Final = ("zone", "region")
_SYNONYMS: Final = {"master": "controlplane", "control-plane": "controlplane", "": "true", "yes": "true"}


class SimilarLabel(NamedTuple):
    """A `node` that seems to be meant by `key`=`value`, because of its label `own_key` or of its name."""

    node: Node
    key: str
    value: str
    own_key: str

    def fact(self, rule: FactRule) -> Fact:
        """Return the fact that the node lacks the label, with what it has instead."""
        labels = self.node.metadata.labels
        also = fact("no-value")
        if self.key in labels:
            also = fact("actual-value", quote(labels[self.key]))
        elif self.own_key != HOSTNAME:
            also = fact("similar-label", f"{self.own_key}={labels[self.own_key]}")
        return fact(rule, also=[also], node=self.node.name, label=f"{self.key}={self.value}")


def similar_labels(cluster: Cluster, key: str, values: Iterable[str]) -> Iterator[SimilarLabel]:
    """Yield the nodes that a key with one of some values means. Two vendors share only places."""
    is_place = short_name(key) in (*NODE_KEYS, *ZONE_KEYS)
    for value in values:
        for node, own_key in _nodes_by_meaning(cluster).get(_meaning(key, value), ()):
            if is_place or len({_vendor(key), _vendor(own_key)} - {""}) < 2:
                yield SimilarLabel(node, key, value, own_key)


def short_name(key: str) -> str:
    """Return a key without its prefix, in lower case."""
    return key.rpartition("/")[2].lower()


def _vendor(key: str) -> str:
    prefix = key.rpartition("/")[0]
    return "" if prefix.endswith("kubernetes.io") else prefix


def _meaning(key: str, value: str) -> tuple[str, str]:
    name, value = short_name(key), value.lower().replace("_", "-")
    if key.startswith("node-role.") and value != "false":
        name, value = "role", name
    return HOSTNAME if name in NODE_KEYS else re.sub("[-_.]", "", name), _SYNONYMS.get(value, value)


@cached(Dependency.NODES)
def _nodes_by_meaning(cluster: Cluster) -> dict[tuple[str, str], list[tuple[Node, str]]]:
    by_label = defaultdict(list)
    for node in cluster.nodes:
        names = ((HOSTNAME, name) for name in (node.name, node.name.partition(".")[0]))
        for label in (*node.metadata.labels.items(), *names):
            by_label[label].append((node, label[0]))
    by_meaning: dict[tuple[str, str], list[tuple[Node, str]]] = defaultdict(list)
    for label, nodes in by_label.items():
        by_meaning[_meaning(*label)] += nodes
    return by_meaning
