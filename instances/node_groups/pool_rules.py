"""Apply Karpenter's view of topology spread to a purchase, and list its rules that are not modelled.

Karpenter counts a spread over all domains that its NodePools offer, and kube-scheduler over those that have
nodes. Setting `minDomains` to the larger number makes kube-scheduler count the missing ones as empty.

Source: kubernetes-sigs/karpenter pkg/controllers/provisioning/scheduling/{topology,topologygroup}.go.
"""

from collections import Counter, defaultdict
from collections.abc import Hashable, Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from functools import cached_property
from typing import Final

from ...models.ecosystem.node_tables import KARPENTER
from ...models.ecosystem.rules import UnmodelledRules, cause_of, is_declared_harmless, names_on
from ...models.inputs.purchases import Catalogue
from ...models.kubernetes.karpenter import NODE_POOL, NodeClaim, NodePool, node_class_of
from ...models.kubernetes.label_selectors import requirement
from ...models.kubernetes.node import Node, Taint
from ...models.kubernetes.pod import Pod, TopologySpreadConstraint
from ...models.kubernetes.requests import in_units, pod_requests
from ...models.lifecycle.node_factory import HOST
from ...models.lifecycle.owners import with_spec
from ...models.moves import Move
from ...models.node_matching import first_untolerated, selects
from ...models.plan_model import VerdictCondition
from ...models.results.provision import BoughtNodes
from ...models.snapshot import Snapshot
from ..notes.unmodelled import with_pod_count
from .labels import labels_of

_SPREAD: Final = "not modelled: Karpenter's spread over offered domains, for pods that can use existing nodes"
_STARTING: Final = (
    "not modelled: NodeClaims without a node yet, which will take pods and count against limits"
)
_DISK_FIELDS: Final = (".volumeSize", ".instanceStorePolicy")
_OTHER_OFFERS: Final = "not modelled: NodePools' types and zones that have no node yet; pass --node-groups"


class PoolRules:
    """The rules of a snapshot's NodePools, whose offers are in `catalogue`.

    With `only_copies`, the catalogue was derived from the existing nodes, so the pools may offer more.
    """

    def __init__(self, catalogue: Catalogue, snapshot: Snapshot, *, only_copies: bool = False) -> None:
        self._only_copies = only_copies
        self._snapshot = snapshot
        self._pools = [item for item in snapshot.custom_resources if isinstance(item, NodePool)]
        self._pending = snapshot.pending_pods
        self._offered: dict[tuple[str, str], set[str]] = defaultdict(set)  # values by pool and label
        for labels in (labels_of(offer.objects[0]) for offer in catalogue.offers):
            for key, value in labels.items():
                self._offered[labels.get(NODE_POOL, ""), key].add(value)
        self._constraints: dict[Hashable, TopologySpreadConstraint] = {}
        self._fits: dict[Hashable, bool] = {}
        self._free: dict[int, dict[str, Counter[str]]] = {}  # by priority and node

    def with_offered_domains(self) -> Snapshot:
        """Return the snapshot in which the pods that need new nodes spread over all offered domains."""
        if not self._edited:
            return self._snapshot
        return replace(self._snapshot, pods=tuple(self._edited.get(p.key, p) for p in self._snapshot.pods))

    def notes(self) -> list[str]:
        """Describe the effect of `with_offered_domains`."""
        text = "spread is counted over all domains that the NodePools offer, as Karpenter does"
        return [with_pod_count(text, len(self._edited))] if self._edited else []

    def conditions(
        self, bought: Iterable[BoughtNodes], moves: Sequence[Move] = ()
    ) -> Iterator[VerdictCondition]:
        """Yield the conditions of a purchase, which may come with moves."""
        snapshot, moved = self._snapshot, {move.pod for move in moves}
        launched = {key for item in bought for keys in item.nodes.values() for key in keys}
        launched.update([move.pod for move in moves if move.replacement in launched])
        pods = [*self._pending, *(pod for pod in snapshot.pods if pod.key in moved)]
        unmodelled = UnmodelledRules(snapshot)
        in_namespaces = defaultdict(list)
        for pod in pods:
            for name in unmodelled.shared(KARPENTER.name, pod.namespace):
                in_namespaces[name].append(pod)
        rules = sorted((in_namespaces | dict.fromkeys(unmodelled.shared(KARPENTER.name), pods)).items())
        for pool in self._pools:
            for name in self._names_of(pool, pods, moving=bool(moves)):
                users = [pod for pod in pods if pod.key in moved or self._may_use(pod, pool)]
                if users or not pods:
                    rules.append((name, users))
        for name, users in rules:
            if not is_declared_harmless(name, snapshot):
                yield VerdictCondition(cause=cause_of(name), pods=tuple(pod.key for pod in users))
        nodes = {node.name for node in snapshot.nodes}
        claims = (item for item in snapshot.custom_resources if isinstance(item, NodeClaim))
        is_starting = any(
            item.status.node_name not in nodes and not item.metadata.deletion_timestamp for item in claims
        )
        if is_starting and pods and not is_declared_harmless("NodeClaim", snapshot):
            yield VerdictCondition(cause=_STARTING, pods=tuple(pod.key for pod in pods))
        unedited = (pod for pod in pods if pod.key in launched and pod.key not in self._edited)
        if keys := tuple(pod.key for pod in unedited if self._spread_over_offers(pod) is not pod):
            yield VerdictCondition(cause=_SPREAD, pods=keys)
        if self._only_copies and (
            keys := tuple(pod.key for pod in pods if self._depends_on_other_offers(pod, pod.key in launched))
        ):
            yield VerdictCondition(cause=_OTHER_OFFERS, pods=keys)

    def _names_of(self, pool: NodePool, pods: Sequence[Pod], *, moving: bool) -> list[str]:
        """Return the unmodelled names of a pool and its node class that could matter for some pods."""
        names = [name for name in names_on(pool) if moving or ".consolidationPolicy=" not in name]
        node_class = node_class_of(pool, self._snapshot.custom_resources)
        if node_class is None or self._only_copies:  # a copy of a node shows the effect of its class
            return names
        names += names_on(node_class)
        if isinstance(node_class.spec.kubelet.max_pods, str):
            names.append("EC2NodeClass.spec.kubelet.maxPods")
        needs_disk = any("ephemeral-storage" in pod_requests(pod) for pod in pods)
        return [name for name in names if needs_disk or not name.endswith(_DISK_FIELDS)]

    def _depends_on_other_offers(self, pod: Pod, is_launched: bool) -> bool:
        """Whether a pool's pod gets no node, or spreads over a domain that a pool names but no offer has."""
        pools = [pool for pool in self._pools if pool.launches_nodes and self._may_use(pod, pool)]
        if not is_launched:
            return bool(pools) and not (pod.spec.node_name or self._may_fit_now(pod))
        keys = {item.topology_key for item in pod.spec.topology_spread_constraints if item.is_hard}
        return any(
            _accepts(pod, {item.key: value})
            for pool in pools
            for item in pool.spec.template.spec.requirements
            if item.key in keys and item.operator == "In"
            for value in set(item.values) - self._offered[pool.name, item.key]
        )

    @cached_property
    def _edited(self) -> dict[str, Pod]:
        """The pending pods with raised `minDomains`. Karpenter never sees one that fits an existing node."""
        return {
            pod.key: edited
            for pod in (self._pending if self._pools else ())
            if (edited := self._spread_over_offers(pod)) is not pod and not self._may_fit_now(pod)
        }

    def _spread_over_offers(self, pod: Pod) -> Pod:
        """Return a pod with `minDomains` raised, or the pod itself if all offered domains have nodes."""
        old = pod.spec.topology_spread_constraints
        for item in old:
            if (key := (id(item), _placement_key(pod))) not in self._constraints:
                self._constraints[key] = self._with_min_domains(pod, item)
        new = tuple(self._constraints[id(item), _placement_key(pod)] for item in old)
        return pod if new == old else with_spec(pod, topology_spread_constraints=new)

    def _with_min_domains(self, pod: Pod, item: TopologySpreadConstraint) -> TopologySpreadConstraint:
        key, ignores_taints = item.topology_key, item.node_taints_policy == "Ignore"
        if not item.is_hard or key == HOST or not any(self._may_use(pod, pool) for pool in self._pools):
            return item
        offered = {
            value
            for pool in self._pools
            if pool.launches_nodes
            and (ignores_taints or self._tolerates(pod, pool.spec.template.spec.taints))
            for value in self._offered[pool.name, key]
            if _accepts(pod, {key: value})
        }
        existing = {
            node.metadata.labels[key]
            for node in self._snapshot.nodes
            if key in node.metadata.labels
            and (item.node_affinity_policy == "Ignore" or selects(pod, node))
            and (ignores_taints or self._tolerates(pod, node.spec.taints))
        }
        total = len(offered | existing)
        is_raised = total > max(len(existing), item.min_domains or 1)
        return item.model_copy(update={"min_domains": total}) if is_raised else item

    def _tolerates(self, pod: Pod, taints: tuple[Taint, ...]) -> bool:
        return first_untolerated(taints, pod.spec.tolerations, self._snapshot.feature_gates) is None

    def _may_use(self, pod: Pod, pool: NodePool) -> bool:
        template = pool.spec.template
        labels = template.metadata.labels | {NODE_POOL: pool.name}
        return self._tolerates(pod, template.spec.taints) and _accepts(pod, labels)

    def _may_fit_now(self, pod: Pod) -> bool:
        """Whether an existing node has capacity for a pod, if necessary without pods of lower priority."""
        nodes, requests = self._snapshot.nodes, pod_requests(pod) | {"pods": 1}
        if pod.priority not in self._free:
            free = {node.name: Counter(in_units(node.status.allocatable)) for node in nodes}
            for other in self._snapshot.pods:
                if other.spec.node_name in free and other.priority >= pod.priority and not other.is_terminal:
                    free[other.spec.node_name].subtract(pod_requests(other) | {"pods": 1})
            self._free[pod.priority] = free

        def fits(node: Node) -> bool:
            capacity = self._free[pod.priority][node.name]
            if node.spec.unschedulable or any(n > max(capacity[name], 0) for name, n in requests.items()):
                return False
            return selects(pod, node) and self._tolerates(pod, node.spec.taints)

        key = (pod.priority, tuple(requests.items()), _placement_key(pod))
        if key not in self._fits:
            self._fits[key] = any(map(fits, nodes))
        return self._fits[key]


def _placement_key(pod: Pod) -> Hashable:
    """Return a cache key for the nodes that a pod accepts. Replicas share their affinity object."""
    return id(pod.spec.affinity), tuple(pod.spec.node_selector.items()), pod.spec.tolerations


def _accepts(pod: Pod, labels: Mapping[str, str]) -> bool:
    """Whether a pod's selector and required node affinity allow these values, whatever other labels are."""
    if any(labels.get(key, value) != value for key, value in pod.spec.node_selector.items()):
        return False
    affinity = pod.spec.affinity.node_affinity if pod.spec.affinity else None
    if not (affinity and affinity.required):
        return True
    return any(
        all(
            requirement(item.key, item.operator, item.values).matches(labels)
            for item in term.match_expressions
            if item.key in labels
        )
        for term in affinity.required.node_selector_terms
    )
