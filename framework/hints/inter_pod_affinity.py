"""Queueing hints of InterPodAffinity: which events retry a pod that its (anti-)affinity keeps pending.

Namespace selectors are matched against an empty label set. Existing pods' terms are ignored, so this plugin
never requeues a pod that only they reject.

In the hint functions, `pod` is the rejected pod, and `old` and `new` are the versions of the object that
changed; None before an addition and after a deletion.

Source: kube-scheduler 1.34.1 plugins/interpodaffinity/plugin.go.
"""

from collections.abc import Hashable, Sequence
from typing import ClassVar

from ...models.kubernetes.affinity import PodAffinity, PodAffinityTerm
from ...models.kubernetes.node import Node
from ...models.kubernetes.pod import Pod
from ..definitions import names
from ..events.events import Action, ClusterEvent, Resource
from ..index.affinity import AffinityTerm, parse_term
from .base import HintPlugin, QueueingHint, Registration, queue, skip
from .parsing import require_parsable


class InterPodAffinity(HintPlugin):
    """Requeues when a pod starts matching all affinity terms, or stops matching all anti-affinity terms.

    Also when a node's affinity key is added or changed, or its anti-affinity key is removed or changed.
    """

    name: ClassVar[str] = names.INTER_POD_AFFINITY

    def events_to_register(self) -> tuple[Registration, ...]:
        """Register added, deleted and relabelled pods, and added and relabelled nodes."""
        pods = Action.ADD | Action.DELETE | Action.UPDATE_POD_LABEL
        return (
            Registration(ClusterEvent(Resource.POD, pods), self._after_pod),
            Registration(
                ClusterEvent(Resource.NODE, Action.ADD | Action.UPDATE_NODE_LABEL), self._after_node
            ),
        )

    def traits(self, pod: Pod) -> Hashable:
        """Return the pod's namespace and its required terms as JSON."""
        affinity, anti_affinity = _affinities(pod)
        return (
            pod.namespace,
            tuple(term.model_dump_json() for term in _required(affinity)),
            tuple(term.model_dump_json() for term in _required(anti_affinity)),
        )

    def _after_pod(self, pod: Pod, old: Pod | None, new: Pod | None) -> QueueingHint:
        if any(version is not None and not version.spec.node_name for version in (old, new)):
            return skip("the other pod is not assigned to a node")
        affinity, anti_affinity = _affinities(pod)
        if new is not None:
            terms = _parse(pod, _required(affinity))
            if _all_match(terms, new) and (old is None or not _all_match(terms, old)):
                return queue("a pod now matches all affinity terms")
            if old is None:
                return skip("the other pod does not match all affinity terms")
        if old is not None:
            terms = _parse(pod, _required(anti_affinity))
            if _all_match(terms, old) and (new is None or not _all_match(terms, new)):
                return queue("a pod that matched all anti-affinity terms is gone")
        return skip("the terms match the same pods as before")

    def _after_node(self, pod: Pod, old: Node | None, new: Node) -> QueueingHint:
        affinity, anti_affinity = _affinities(pod)
        for term in _parse(pod, _required(affinity)):
            before, after = _domain(term, old), _domain(term, new)
            if after is not None and after != before:
                return queue("an affinity domain was added or changed")
        for term in _parse(pod, _required(anti_affinity)):
            before, after = _domain(term, old), _domain(term, new)
            if old is None or (before is not None and after != before):
                return queue("an anti-affinity domain was removed or changed")
        return skip("no topology domain of a term changed")


def _affinities(pod: Pod) -> tuple[PodAffinity | None, PodAffinity | None]:
    affinity = pod.spec.affinity
    return (affinity.pod_affinity, affinity.pod_anti_affinity) if affinity else (None, None)


def _required(side: PodAffinity | None) -> tuple[PodAffinityTerm, ...]:
    return side.required if side is not None else ()


def _parse(pod: Pod, terms: Sequence[PodAffinityTerm]) -> list[AffinityTerm]:
    """Parse terms of a pod.

    Raises
    ------
    HintError
        If a selector cannot be parsed.
    """
    for term in terms:
        require_parsable(term.label_selector, term.namespace_selector)
    return [parse_term(term, pod.namespace, namespaces={}) for term in terms]


def _all_match(terms: Sequence[AffinityTerm], pod: Pod) -> bool:
    return bool(terms) and all(
        term.matches_existing_pod(pod.namespace, pod.metadata.labels) for term in terms
    )


def _domain(term: AffinityTerm, node: Node | None) -> str | None:
    return None if node is None else node.metadata.labels.get(term.topology_key)
