"""Queueing hints of PodTopologySpread: retry a rejected pod if the counts or domains may have changed.

In the hint functions, `pod` is the rejected pod, and `old` and `new` are the versions of the object that
changed; None before an addition and after a deletion. A node is *eligible* if it has all topology keys.

Source: kube-scheduler 1.34.1 plugins/podtopologyspread (plugin.go, common.go).
"""

from collections.abc import Hashable
from typing import TYPE_CHECKING, ClassVar, cast

from ...models.kubernetes.controllers import ReplicaSet, ReplicationController, Service, StatefulSet
from ...models.kubernetes.label_selectors import CompiledSelector
from ...models.kubernetes.node import Node
from ...models.kubernetes.pod import Pod, TopologySpreadConstraint
from ...models.snapshot import Snapshot
from ..definitions import names
from ..events.changes import identity
from ..events.events import Action, ClusterEvent, Resource
from ..index.owners import DefaultSelectors
from ..index.podinfo import EARLIEST
from ..rules.spread import SpreadConstraint, parse_constraint
from .base import HintPlugin, QueueingHint, Registration, queue, skip
from .parsing import require_parsable

if TYPE_CHECKING:
    from ...models.kubernetes.config import PodTopologySpreadArgs


class PodTopologySpread(HintPlugin):
    """Requeues a pod when a matching pod is added or deleted, or an eligible node changes.

    For a pod without hard constraints, every node is eligible and no pod matches.
    """

    name: ClassVar[str] = names.POD_TOPOLOGY_SPREAD

    def events_to_register(self) -> tuple[Registration, ...]:
        """Register added and deleted pods and nodes, and changes of their labels, tolerations or taints."""
        pods = Action.ADD | Action.DELETE | Action.UPDATE_POD_LABEL | Action.UPDATE_POD_TOLERATION
        nodes = Action.ADD | Action.DELETE | Action.UPDATE_NODE_LABEL | Action.UPDATE_NODE_TAINT
        return (
            Registration(ClusterEvent(Resource.POD, pods), self._after_pod),
            Registration(ClusterEvent(Resource.NODE, nodes), self._after_node),
        )

    def traits(self, pod: Pod) -> Hashable:
        """Return the pod's namespace, its constraints as JSON, and the labels that go into them."""
        explicit = [c for c in pod.spec.topology_spread_constraints if c.is_hard]
        if not pod.spec.topology_spread_constraints and self._default_constraints():
            # Defaults depend on services and controllers, which can change at any time.
            return identity(pod)
        keys = sorted({key for c in explicit for key in c.match_label_keys})
        labels = tuple((key, pod.metadata.labels.get(key)) for key in keys)
        return (pod.namespace, tuple(c.model_dump_json() for c in explicit), labels)

    def _default_constraints(self) -> tuple[TopologySpreadConstraint, ...]:
        """Return the profile's hard default constraints; upstream's own defaults are soft."""
        args = cast("PodTopologySpreadArgs", self.args)
        if args.defaulting_type == "System":
            return ()
        return tuple(c for c in args.default_constraints if c.is_hard)

    def _constraints(self, pod: Pod) -> tuple[SpreadConstraint, ...]:
        """Return the pod's hard constraints, its own or the profile's.

        Raises
        ------
        HintError
            If a selector cannot be parsed.
        """
        constraints, selector = pod.spec.topology_spread_constraints, None
        if not constraints and (defaults := self._default_constraints()):
            selector = self._default_selector(pod)
            constraints = () if selector.is_empty else defaults
        require_parsable(*(c.label_selector for c in constraints if c.is_hard))
        return tuple(
            parse_constraint(c, k, pod, self.gates, selector) for k, c in enumerate(constraints) if c.is_hard
        )

    def _default_selector(self, pod: Pod) -> CompiledSelector:
        # `DefaultSelectors` reads services and controllers from a snapshot, so wrap the current ones in one.
        owners = Snapshot(
            name="",
            now=EARLIEST,
            services=tuple(self.objects.all(Service)),
            replica_sets=tuple(self.objects.all(ReplicaSet)),
            stateful_sets=tuple(self.objects.all(StatefulSet)),
            replication_controllers=tuple(self.objects.all(ReplicationController)),
        )
        selectors = DefaultSelectors(owners)
        return selectors.select(pod.namespace, pod.metadata.labels, pod.metadata.controller)

    def _after_pod(self, pod: Pod, old: Pod | None, new: Pod | None) -> QueueingHint:
        if any(version is not None and not _may_count_for(version, pod) for version in (old, new)):
            return skip("the other pod is unassigned or in another namespace")
        constraints = self._constraints(pod)
        if old is None or new is None:
            if any(_matches(constraints, version) for version in (old, new)):
                return queue("a matching pod was added" if old is None else "a matching pod was deleted")
            return skip("no constraint matches the other pod")
        if (
            identity(new) == identity(pod)
            and old.spec.tolerations != new.spec.tolerations
            and any(c.taints_policy == "Honor" for c in constraints)
        ):
            return queue("the pod's own tolerations changed, and a constraint honors taints")
        if any(_matches((c,), old) != _matches((c,), new) for c in constraints):
            return queue("the other pod started or stopped matching a constraint")
        return skip("the other pod matches the same constraints as before")

    def _after_node(self, pod: Pod, old: Node | None, new: Node | None) -> QueueingHint:
        constraints = self._constraints(pod)
        before = old is not None and _has_keys(constraints, old)
        after = new is not None and _has_keys(constraints, new)
        if old is None or new is None:
            if before or after:
                return queue("an eligible node was added" if old is None else "an eligible node was deleted")
            return skip("the node lacks a topology key")
        if before != after:
            return queue("the node's eligibility changed")
        if not after:
            return skip("the node lacks a topology key")
        if any(_domain(c, old) != _domain(c, new) for c in constraints):
            return queue("the node's topology domain changed")
        if old.spec.taints != new.spec.taints:
            return queue("the node's taints changed")
        return skip("the node's eligibility and domains are unchanged")


def _may_count_for(other: Pod, pod: Pod) -> bool:
    """Whether `other` is the pod itself, or an assigned pod in its namespace."""
    if identity(other) == identity(pod):
        return True
    return other.namespace == pod.namespace and bool(other.spec.node_name)


def _matches(constraints: tuple[SpreadConstraint, ...], pod: Pod | None) -> bool:
    return pod is not None and any(
        c.selector is not None and c.selector.matches(pod.metadata.labels) for c in constraints
    )


def _has_keys(constraints: tuple[SpreadConstraint, ...], node: Node) -> bool:
    return all(c.topology_key in node.metadata.labels for c in constraints)


def _domain(constraint: SpreadConstraint, node: Node) -> str | None:
    return node.metadata.labels.get(constraint.topology_key)
