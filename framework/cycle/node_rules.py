"""Recognise pods that differ only in their requests, labels and rules about other pods.

Most filters read none of these. A cluster can have as many classes of pods as pods, but it has few distinct
*node rules*, so the results of these filters are cached by them.
"""

from collections.abc import Hashable
from typing import TYPE_CHECKING

from ...models.extensions import ACTIVE
from ..index.caches import Dependency, cached
from ..index.declared_features import required_features
from ..volumes.pod_volumes import NOTHING, uses_of

if TYPE_CHECKING:
    from ..index.cluster import Cluster


def node_rules_key(cluster: Cluster, i: int) -> int:
    """Return the number of the first class with equal node rules. With an extension, classes stay apart."""
    numbers, claimless_class = _numbers(cluster), cluster.pods[i].cls_ignoring_claims
    if (number := numbers.get(claimless_class)) is None:
        number = claimless_class
        if not ACTIVE and uses_of(cluster).of(i) is NOTHING:
            number = numbers.setdefault(_rules(cluster, i), number)
        numbers[claimless_class] = number
    return number


def _rules(cluster: Cluster, i: int) -> Hashable:
    info = cluster.pods[i]
    spec = info.pod.spec
    required = spec.required_node_affinity
    selectors = tuple(spec.node_selector.items()), None if required is None else required.compiled
    return spec.tolerations, selectors, spec.node_name, required_features(spec), info.ports


@cached(Dependency.NODES, any_queue=True)
def _numbers(cluster: Cluster) -> dict[Hashable, int]:
    """Return the table of `node_rules_key`, by class and by rules."""
    return {}
