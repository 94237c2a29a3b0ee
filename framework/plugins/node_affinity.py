"""NodeAffinity: the pod's nodeSelector and node affinity, and the profile's added affinity.

`base.StaticFilter` describes the methods. `i` is the pod being scheduled and `n` a node. A *verdict* is 0 if
the node passes, and otherwise selects a reason.

Source: kube-scheduler 1.34.1 plugins/nodeaffinity.
"""

from collections.abc import Hashable, Mapping, Sequence
from typing import TYPE_CHECKING, Any, ClassVar, Final, cast

import numpy as np

from ...models.kubernetes.affinity import NodeAffinity as NodeAffinitySpec
from ...models.kubernetes.affinity import PreferredSchedulingTerm
from ...models.kubernetes.config import NodeAffinityArgs, PluginArgs
from ...models.kubernetes.label_selectors import CompiledTerm, NodeSelector, Requirement, requirement
from ..definitions import names
from ..definitions.arrays import Bools, Ints
from ..definitions.status import Code, Status
from ..index.caches import Dependency, cached
from ..index.node_selection import required_mask, selector_mask, term_mask
from ..index.shortfalls import Shortfall, format_condition, format_label
from .base import ScorePlugin, StaticFilter, Verdicts, default_normalize

if TYPE_CHECKING:
    from ..index.cluster import Cluster
    from ..state.state import State

REASON: Final = "node(s) didn't match Pod's node affinity/selector"
REASON_ADDED: Final = "node(s) didn't match scheduler-enforced node affinity"
REASON_CONFLICT: Final = "pod affinity terms conflict"

_NAME: Final = "metadata.name"
# The filter's verdicts: the node fails the pod's own requirements, or the profile's added affinity.
_POD: Final = 1
_ADDED: Final = 2


class NodeAffinity(StaticFilter, ScorePlugin):
    """Rejects nodes outside the pod's required affinity; scores the preferred terms that a node matches."""

    name: ClassVar[str] = names.NODE_AFFINITY
    fixed_reasons: ClassVar[bool] = True
    codes: ClassVar[tuple[Code, ...]] = (Code.SUCCESS, Code.UNRESOLVABLE, Code.UNRESOLVABLE)

    def __init__(self, cluster: Cluster, args: PluginArgs) -> None:
        super().__init__(cluster, args)
        self._added = cast("NodeAffinityArgs", args).added_affinity

    def _added_required(self) -> NodeSelector | None:
        return self._added.required if self._added else None

    def verdicts(self, i: int) -> Verdicts | Status | None:
        """Filter every node; skip a pod without requirements, and reject one whose terms conflict."""
        spec = self.cluster.pods[i].pod.spec
        required, added = spec.required_node_affinity, self._added_required()
        if not spec.node_selector and required is None and self._added is None:
            return None
        if required is not None and _named_nodes(required) == frozenset():
            return Status(Code.UNRESOLVABLE, self.name, (REASON_CONFLICT,))
        matched = required_mask(self.cluster, spec.node_selector, required)
        verdicts = np.where(matched, 0, _POD).astype(np.uint8)
        if added is not None:
            verdicts[~selector_mask(self.cluster, added.compiled)] = _ADDED
        return self.cluster.arrays.shared(verdicts)

    def explain(self, i: int, n: int, verdict: int) -> tuple[str, ...]:
        """Report whether the pod's or the profile's affinity failed."""
        return (REASON_ADDED if verdict == _ADDED else REASON,)

    def node_shortfalls(self, i: int, n: int, verdict: int) -> tuple[Shortfall, ...]:
        """List the requirements that the node fails, in the nodeSelector and in the closest affinity term."""
        spec, name = self.cluster.pods[i].pod.spec, self.cluster.node_names[n]
        labels = {**self.cluster.nodes[n].metadata.labels, _NAME: name}
        failed: list[Requirement] = []
        selector = self._added_required()
        if verdict == _POD:
            requirements = [
                requirement(key, "In", (value,)) for key, value in sorted(spec.node_selector.items())
            ]
            failed = [item for item in requirements if not item.matches(labels)]
            selector = spec.required_node_affinity
        if selector is not None and not selector.compiled.matches(labels, name):
            failed += _nearest(selector.compiled.terms, labels)
        return tuple(
            Shortfall(
                item.key,
                f"{format_condition(item)} required, the node has {format_label(labels, item.key)}",
                facts={"wanted": format_condition(item), "node": labels.get(item.key)},
            )
            for item in failed
        )

    def nodes(self, i: int) -> Bools | None:
        """Return the nodes that the pod names in every term (`metadata.name In`); None if it does not.

        The filters run only on these nodes.
        """
        required = self.cluster.pods[i].pod.spec.required_node_affinity
        named = _named_nodes(required) if required is not None else None
        if named is None:
            return None
        mask = np.zeros(self.cluster.n_nodes, dtype=np.bool_)
        mask[[self.cluster.node_index[name] for name in named if name in self.cluster.node_index]] = True
        return mask

    def score_key(self, i: int) -> Hashable:
        """Return the pod's preferred terms."""
        affinity = _node_affinity(self.cluster, i)
        return (
            tuple((term.weight, term.preference.compiled) for term in affinity.preferred) if affinity else ()
        )

    def pre_score(self, state: State, i: int, nodes: Ints) -> Any:
        """Parse the preferred terms; skips a pod without any, an unreadable one ends the cycle."""
        affinity = _node_affinity(self.cluster, i)
        pod_terms = affinity.preferred if affinity else ()
        terms = [*pod_terms, *(self._added.preferred if self._added else ())]
        if not terms:
            return None
        for index, term in enumerate(pod_terms):
            if term.weight and term.preference.compiled.unparsable:
                text = f'running PreScore plugin "{self.name}": [{index}]: the term cannot be parsed'
                return Status(Code.ERROR, self.name, (text,))
        return terms

    def score(self, data: list[PreferredSchedulingTerm], state: State, i: int, nodes: Ints) -> Ints:
        """Add up the weights of the terms that match."""
        total: Ints = np.zeros(len(nodes), dtype=np.int64)
        for term in data:
            mask = _cached_term_mask(self.cluster, term.preference.compiled)
            total += term.weight * mask[nodes]
        return total

    def normalize(self, data: Any, scores: Ints) -> Ints:
        """Scale so that the best node gets 100."""
        return default_normalize(scores)


def _node_affinity(cluster: Cluster, i: int) -> NodeAffinitySpec | None:
    affinity = cluster.pods[i].pod.spec.affinity
    return affinity.node_affinity if affinity else None


def _nearest(terms: Sequence[CompiledTerm], labels: Mapping[str, str]) -> list[Requirement]:
    """Return the failing requirements of the first term that has the fewest of them."""
    readable = [(*term.labels, *term.fields) for term in terms if not term.unparsable]
    failing = [[item for item in term if not item.matches(labels)] for term in readable]
    return min(failing, key=len, default=[])


def _named_nodes(selector: NodeSelector) -> frozenset[str] | None:
    """Return the node names that the terms allow, None if some term names none or there is no term."""
    allowed: set[str] = set()
    for term in selector.node_selector_terms:
        lists = [
            frozenset(item.values)
            for item in term.match_fields
            if item.key == "metadata.name" and item.operator == "In"
        ]
        if not lists:
            return None
        allowed |= frozenset.intersection(*lists)
    return frozenset(allowed) if selector.node_selector_terms else None


@cached(Dependency.NODES)
def _cached_term_mask(cluster: Cluster, term: CompiledTerm) -> Bools:
    return term_mask(cluster, term)
