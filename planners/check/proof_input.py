"""The input objects that a counting proof refers to, with the queries that `recount` needs.

A *counting proof* of `explain --why` names, for each node, one rule that excludes a pod in every plan. Those
rules are its *reasons*, and their list is the *core*. The proof has a *row* for each node, such as
`{"node": "a", "reason": 0}`, in which `reason` is an index into the core.

The queries read the snapshot directly, without the index or filters that produced the proof.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from ...models.validation.creation.names import decimal_integer_error

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator, Mapping, Sequence

    from ...models.kubernetes.affinity import PodAffinityTerm
    from ...models.kubernetes.node import Node, Taint
    from ...models.kubernetes.pod import Pod, Toleration
    from ...models.snapshot import Snapshot


class ProofInput:
    """A snapshot, with the core and the counting proof to check against it. `key` names the proof's pod.

    Attributes
    ----------
    pod : Pod
        The pod that is excluded from every node.
    nodes : dict
        The nodes by name.
    kinds : set of str
        The kinds of the core's reasons.
    gates : FeatureGates
        The feature gates of the release.
    staying : list of Pod
        The pods that the proof says can never be evicted.
    unknown : frozenset of str
        The keys that the proof lists as staying, but that name no pod of the input.
    """

    def __init__(
        self, snapshot: Snapshot, key: str, core: Sequence[Mapping[str, Any]], proof: Mapping[str, Any]
    ) -> None:
        self.snapshot = snapshot
        self.core = core
        self.kinds = {reason["kind"] for reason in core}
        self.pod = next(pod for pod in snapshot.pods if pod.key == key)
        self.nodes = {node.name: node for node in snapshot.nodes}
        self.gates = snapshot.feature_gates.known_to(snapshot.kube_version)
        keys = frozenset(proof["staying"])
        self.staying = [pod for pod in snapshot.pods if pod.key in keys]
        self.unknown = keys - {pod.key for pod in self.staying}
        self._staying_by_node: dict[str | None, list[Pod]] = {}
        for pod in self.staying:
            self._staying_by_node.setdefault(pod.spec.node_name, []).append(pod)
        self._namespace_labels = {item.name: item.metadata.labels for item in snapshot.namespaces}
        self._by_reason: dict[int, Any] = {}

    def cached_for_reason[T](self, row: Mapping[str, Any], compute: Callable[[], T]) -> T:
        """Return a value that all rows with the same reason share, computing it for the first of them."""
        if row["reason"] not in self._by_reason:
            self._by_reason[row["reason"]] = compute()
        value: T = self._by_reason[row["reason"]]
        return value

    def staying_on(self, node: Node) -> list[Pod]:
        """Return the pods that the proof lists as staying on a node."""
        return self._staying_by_node.get(node.name, [])

    @property
    def max_preemptor_priority(self) -> int | None:
        """The highest priority of a pending pod that may preempt; None if there is none."""
        priorities = [
            pod.priority
            for pod in self.other_pending()
            if pod.spec.preemption_policy != "Never" and not pod.spec.scheduling_gates
        ]
        # The proof must hold even if all rules outside the core are removed. The pod's own preemptionPolicy
        # therefore counts only if the core has it.
        never_preempts = self.pod.spec.preemption_policy == "Never" and "preemptionPolicy" in self.kinds
        if not never_preempts:
            priorities.append(self.pod.priority)
        return max(priorities, default=None)

    def other_pending(self) -> Iterator[Pod]:
        """Yield the other pods that have no node, and are neither finished nor terminating."""
        for pod in self.snapshot.pods:
            if pod.key != self.pod.key and not (pod.spec.node_name or pod.is_terminal or pod.is_terminating):
                yield pod

    def running(self) -> Iterator[Pod]:
        """Yield the pods that are on nodes of the input."""
        return (p for p in self.snapshot.pods if p.spec.node_name in self.nodes and not p.is_terminal)

    def label(self, pod: Pod, key: str) -> str | None:
        """Return the value of a label of a running pod's node."""
        host = self.nodes.get(pod.spec.node_name or "")
        return None if host is None else host.metadata.labels.get(key)

    def tolerates(self, taint: Taint) -> bool:
        """Whether the pod tolerates a taint."""
        return any(self._matches_taint(item, taint) for item in self.pod.spec.tolerations)

    def _matches_taint(self, toleration: Toleration, taint: Taint) -> bool:
        if toleration.effect not in ("", taint.effect) or toleration.key not in ("", taint.key):
            return False
        if toleration.operator not in ("Lt", "Gt"):
            return toleration.operator == "Exists" or toleration.value == taint.value
        if decimal_integer_error(taint.value) or decimal_integer_error(toleration.value):
            return False
        if not self.gates.enabled("TaintTolerationComparisonOperators"):
            return False
        value, limit = int(taint.value), int(toleration.value)
        return value < limit if toleration.operator == "Lt" else value > limit

    def running_term_selects(self, owner: Pod, term: PodAffinityTerm, other: Pod) -> bool:
        """Whether a term of a running pod, `owner`, selects an incoming pod.

        The API server labels every namespace with its name. That label is added here, because the input may
        lack the incoming pod's Namespace object.
        """
        name_label = {"kubernetes.io/metadata.name": other.namespace}
        return _selects(
            owner,
            term,
            other,
            {**name_label, **self._namespace_labels.get(other.namespace, {})},
            try_empty_labels=False,
        )

    def own_term_selects(self, term: PodAffinityTerm, other: Pod) -> bool:
        """Whether one of the pod's own terms selects another pod.

        As in kube-scheduler, a namespace selector that matches empty labels matches every namespace.
        """
        return _selects(
            self.pod, term, other, self._namespace_labels.get(other.namespace), try_empty_labels=True
        )


def _selects(
    owner: Pod, term: PodAffinityTerm, other: Pod, labels: Mapping[str, str] | None, *, try_empty_labels: bool
) -> bool:
    """Whether an affinity term of `owner` selects `other`.

    `labels` are those of the namespace of `other`, or None if they are unknown. With `try_empty_labels`, a
    namespace selector that matches empty labels selects every namespace.
    """
    namespace_selector = term.namespace_selector
    listed = term.namespaces or (() if namespace_selector is not None else (owner.namespace,))
    in_namespaces = other.namespace in listed or (
        namespace_selector is not None
        and (
            (try_empty_labels and namespace_selector.matches({}))
            or (labels is not None and namespace_selector.matches(labels))
        )
    )
    return (
        in_namespaces
        and term.label_selector is not None
        and term.label_selector.matches(other.metadata.labels)
    )
