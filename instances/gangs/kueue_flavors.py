"""Translate Kueue's ResourceFlavors into the node requirements and topology keys of a pod set.

A *flavor* is a kind of node, described by labels and taints. A ClusterQueue divides its resources into
*resource groups*, each with a list of flavors. A *pod set* (the equal pods of a Workload) takes one flavor
from each group that it uses. A flavor may name a Topology, whose *levels* are node labels such as block and
rack.

`Flavors.choices` finds the eligible flavors, `restrict` limits the pods to their nodes, and `keys` resolves a
level. `Translation` explains `keep_pending`, `caveat` and `edit`.
"""

from collections.abc import Mapping, Sequence
from typing import Final, NamedTuple

from ...models.kubernetes import kueue
from ...models.kubernetes.affinity import Affinity
from ...models.kubernetes.kueue_queues import ClusterQueue, LocalQueue
from ...models.kubernetes.label_selectors import NodeSelectorRequirement
from ...models.kubernetes.meta import ObjectMeta
from ...models.kubernetes.pod import Pod
from ...models.kubernetes.requests import pod_requests
from .node_affinity import with_required_terms
from .translation import Translation

HOSTNAME: Final = "kubernetes.io/hostname"


class FlavorChoice(NamedTuple):
    """The flavors from which a pod set must choose one for the given resources."""

    flavors: list[kueue.ResourceFlavor]
    resources: tuple[str, ...] = ()


class Flavors:
    """The flavors, queues and topologies of a snapshot."""

    def __init__(self, translation: Translation) -> None:
        self._translation = translation
        self._flavors = translation.objects(kueue.ResourceFlavor)
        self._topologies = {
            name: item.spec for name, item in translation.objects(kueue.KueueTopology).items()
        }
        self._queues = translation.objects(ClusterQueue)
        self._local_queues = translation.objects(LocalQueue)
        self._overlaps: dict[tuple[str, str], bool] = {}

    def queue_of(self, workload: kueue.KueueWorkload) -> ClusterQueue | None:
        """Return the ClusterQueue of a Workload, if the input has it."""
        local = self._local_queues.get(f"{workload.namespace}/{workload.spec.queue_name}")
        admission = workload.status.admission
        if admission and admission.cluster_queue:
            return self._queues.get(admission.cluster_queue)
        return self._queues.get(local.spec.cluster_queue if local else "")

    def missing(self, queue: ClusterQueue) -> str:
        """Return a queue's flavor that is not in the input; empty if all are, or if the input has none."""
        names = (item.name for group in queue.spec.resource_groups for item in group.flavors)
        return next((name for name in names if self._flavors and name not in self._flavors), "")

    def overlap(self, one: kueue.ResourceFlavor, other: kueue.ResourceFlavor) -> bool:
        """Whether a node has the labels of two flavors."""
        if (one.name, other.name) not in self._overlaps:
            labels = {*one.spec.node_labels.items(), *other.spec.node_labels.items()}
            nodes = self._translation.snapshot.nodes
            self._overlaps[one.name, other.name] = any(
                labels <= node.metadata.labels.items() for node in nodes
            )
        return self._overlaps[one.name, other.name]

    def of_node(self, queue: ClusterQueue, labels: Mapping[str, str]) -> dict[str, str]:
        """Return, for each resource of a queue, the first flavor that a node belongs to."""
        return {
            resource: flavor.name
            for choice in self._offered(queue)
            for flavor in reversed(choice.flavors)
            if flavor.spec.node_labels.items() <= labels.items()
            for resource in choice.resources
        }

    def _offered(self, queue: ClusterQueue) -> list[FlavorChoice]:
        """Return the flavors of each resource group. If the input has no flavors, each matches all nodes."""
        return [
            FlavorChoice(
                [
                    self._flavors.get(item.name) or kueue.ResourceFlavor(metadata=ObjectMeta(name=item.name))
                    for item in group.flavors
                    if item.name in self._flavors or not self._flavors
                ],
                group.covered_resources,
            )
            for group in queue.spec.resource_groups
        ]

    def choices(
        self, workload: kueue.KueueWorkload, name: str, request: kueue.TopologyRequest, pods: list[Pod]
    ) -> list[FlavorChoice]:
        """Return the eligible flavors of the pod set `name`, for each resource group that it uses.

        An admitted pod set keeps its assigned flavors. The result is empty if its pods run without an
        admission, or if some group has no eligible flavor; the pods are then kept pending.
        """
        if admission := workload.status.admission:
            assigned = {
                flavor
                for item in admission.pod_set_assignments
                if item.name == name
                for flavor in item.flavors.values()
            }
            return [
                FlavorChoice([self._flavors[flavor]]) for flavor in sorted(assigned & self._flavors.keys())
            ]
        if any(pod.spec.node_name for pod in pods):
            return []
        queue = self.queue_of(workload)
        if not (queue and self._flavors):
            text = "the input lacks a Kueue queue or its flavors, so any flavor is allowed"
            self._translation.caveat(text, pods)
        if queue:
            offered = self._offered(queue)
            only_topologies = all(
                flavor.spec.topology_name for choice in offered for flavor in choice.flavors
            )
            wants_topology = bool(request.levels) or request.unconstrained is not None
            # A pod set that asks for no topology gets a flavor with one only if the queue has no other.
            without_topology = not (only_topologies or wants_topology)
            requested = {"pods", *(resource for resource, amount in pod_requests(pods[0]).items() if amount)}
            offered = [choice for choice in offered if requested.intersection(choice.resources)]
        else:
            offered = [FlavorChoice(list(self._flavors.values()))] if self._flavors else []
            without_topology = False

        def is_eligible(flavor: kueue.ResourceFlavor) -> bool:
            if queue and request.unconstrained is not None and not flavor.spec.topology_name:
                return False
            if without_topology and flavor.spec.topology_name:
                return False
            return self._is_compatible(flavor.spec, request.levels, pods[0])

        choices = [
            choice._replace(flavors=list(filter(is_eligible, choice.flavors))) if self._flavors else choice
            for choice in offered
        ]
        if not all(choice.flavors for choice in choices):
            reason = "no Kueue ResourceFlavor matches the topology request, node selector and tolerations"
            self._translation.keep_pending(reason, pods)
            return []
        return choices

    def _is_compatible(self, flavor: kueue.ResourceFlavorSpec, levels: Sequence[str], pod: Pod) -> bool:
        """Whether a flavor has the topology levels, matches the pod's selector, and has tolerated taints."""
        topology = self._topologies.get(flavor.topology_name)
        # If the input lacks the Topology that the flavor names, it is assumed to have every level.
        has_levels = all(topology.down_to(level) if topology else flavor.topology_name for level in levels)
        matches_selector = all(
            pod.spec.node_selector.get(key, value) == value for key, value in flavor.node_labels.items()
        )
        tolerations = (*pod.spec.tolerations, *flavor.tolerations)
        tolerates_taints = all(
            any(
                toleration.key in ("", taint.key)
                and toleration.effect in ("", taint.effect)
                and (toleration.operator == "Exists" or toleration.value == taint.value)
                for toleration in tolerations
            )
            for taint in flavor.node_taints
            if taint.effect != "PreferNoSchedule"
        )
        return has_levels and matches_selector and tolerates_taints

    def label_keys_of_level(
        self, choices: Sequence[FlavorChoice], pods: list[Pod], level: str
    ) -> tuple[str, ...]:
        """Return the node labels that identify a domain of a level: those of the level and the levels above.

        If the flavors' Topologies disagree, only the labels that they share are returned, with a caveat on
        `pods`.
        """
        if level in ("", HOSTNAME):
            return (level,) if level else ()
        flavor_topologies = {flavor.spec.topology_name for choice in choices for flavor in choice.flavors}
        names = flavor_topologies or self._topologies.keys()
        paths = [
            path for name, item in self._topologies.items() if name in names and (path := item.down_to(level))
        ]
        if len(set(paths)) != 1:
            text = f"no single Kueue Topology in the input defines {level}, so levels above it may be ignored"
            self._translation.caveat(text, pods)
        return tuple(key for key in paths[0] if all(key in path for path in paths)) if paths else (level,)

    def assigned_labels(self) -> set[str]:
        """Return the labels that Kueue may write into node selectors when it assigns domains."""
        return {HOSTNAME, *(level.node_label for item in self._topologies.values() for level in item.levels)}

    def restrict(self, offered: FlavorChoice, pods: list[Pod]) -> tuple[str, ...]:
        """Restrict pending pods to the nodes of the offered flavors.

        Return the label keys that distinguish the flavors. A gang that agrees on them uses a single flavor.
        """
        specs = [flavor.spec for flavor in offered.flavors]
        first = specs[0]
        common = [key for key in first.node_labels if all(key in flavor.node_labels for flavor in specs)]
        differing = tuple(key for key in common if len({flavor.node_labels[key] for flavor in specs}) > 1)
        if len({tuple(flavor.node_labels[key] for key in differing) for flavor in specs}) < len(specs):
            self._translation.caveat(
                "approximated: a pod set may mix Kueue flavors that no common label separates", pods
            )
        selector = {key: first.node_labels[key] for key in common if key not in differing}
        terms = [self._requirements(flavor, selector) for flavor in specs]
        tolerations = [item for flavor in specs for item in flavor.tolerations]
        for pod in map(self._translation.current, pods):
            if not pod.spec.node_name:
                self._translation.edit(
                    pod,
                    node_selector=selector | pod.spec.node_selector,
                    tolerations=tuple(dict.fromkeys((*pod.spec.tolerations, *tolerations))),
                    affinity=with_required_terms(pod.spec.affinity or Affinity(), terms)
                    if all(terms)
                    else pod.spec.affinity,
                )
        return differing

    def _requirements(
        self, flavor: kueue.ResourceFlavorSpec, common_labels: dict[str, str]
    ) -> list[NodeSelectorRequirement]:
        """Return the node requirements for a flavor's remaining labels and for its topology's levels.

        Kueue skips nodes that lack a level's label.
        """
        topology = self._topologies.get(flavor.topology_name)
        levels = [item.node_label for item in topology.levels] if topology else []
        return [
            *(
                NodeSelectorRequirement(key=k, operator="In", values=(v,))
                for k, v in flavor.node_labels.items()
                if k not in common_labels
            ),
            *(NodeSelectorRequirement(key=key, operator="Exists") for key in levels if key != HOSTNAME),
        ]
