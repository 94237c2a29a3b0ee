"""Translate Kueue's ResourceFlavors into the node requirements and topology keys of a pod set.

A *flavor* is a kind of node, described by labels and taints. A ClusterQueue divides its resources into
*resource groups*, each with a list of flavors. A *pod set* (the equal pods of a Workload) takes one flavor
from each group that it uses. A flavor may name a Topology, whose *levels* are node labels such as block and
rack.

`Flavors.choices` finds the eligible flavors, and `restrict` limits the pods to their nodes. `Translation`
explains `keep_pending`, `caveat` and `edit`.
"""

from collections.abc import Mapping, Sequence
from typing import Final, NamedTuple

from ...models.imposed_rules import ImposedRule
from ...models.kubernetes import kueue
from ...models.kubernetes.affinity import Affinity
from ...models.kubernetes.features import FeatureGates
from ...models.kubernetes.kueue_queues import ClusterQueue, LocalQueue
from ...models.kubernetes.label_selectors import NodeSelectorRequirement
from ...models.kubernetes.meta import ObjectMeta
from ...models.kubernetes.node import Taint
from ...models.kubernetes.pod import Pod, Toleration
from ...models.kubernetes.queueing import NO_FLAVOR
from ...models.kubernetes.requests import pod_requests
from ...models.managed_jobs import FitCheck
from ...models.node_matching import first_untolerated
from .node_affinity import with_required_terms
from .translation import Translation

HOSTNAME: Final = "kubernetes.io/hostname"


class FlavorChoice(NamedTuple):
    """The flavors from which a pod set must choose one for the given resources."""

    flavors: list[kueue.ResourceFlavor]
    resources: tuple[str, ...] = ()

    def common_labels(self) -> dict[str, str]:
        """Return the node labels that all the flavors have with the same value."""
        first, *others = (flavor.spec.node_labels for flavor in self.flavors)
        return {key: value for key, value in first.items() if all(item.get(key) == value for item in others)}

    def distinguishing_labels(self) -> tuple[str, ...]:
        """Return the label keys that all the flavors have, but with different values."""
        first, *others = (flavor.spec.node_labels for flavor in self.flavors)
        common = self.common_labels()
        return tuple(key for key in first if key not in common and all(key in item for item in others))


def untolerated_taints(flavor: kueue.ResourceFlavorSpec, pod: Pod) -> list[Taint]:
    """Return the taints for which Kueue does not give a flavor to a pod."""
    tolerations = (*pod.spec.tolerations, *flavor.tolerations)
    gates = FeatureGates()  # Kueue accepts Lt and Gt whatever the cluster's gates are
    return [taint for taint in flavor.node_taints if first_untolerated([taint], tolerations, gates)]


def taint_text(taint: Taint) -> str:
    """Format a taint as kubectl does."""
    return f"{taint.key}{'=' if taint.value else ''}{taint.value}:{taint.effect}"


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
        self._taints: dict[str, set[tuple[Taint, ...]]] = {}  # by flavor, those of each of its nodes

    @property
    def input_has_flavors(self) -> bool:
        """Whether the input has any ResourceFlavor. If not, every flavor is assumed to match all nodes."""
        return bool(self._flavors)

    def queue_of(self, workload: kueue.KueueWorkload) -> ClusterQueue | None:
        """Return the ClusterQueue of a Workload, if the input has it."""
        local = self._local_queues.get(f"{workload.namespace}/{workload.spec.queue_name}")
        admission = workload.status.admission
        if admission and admission.cluster_queue:
            return self._queues.get(admission.cluster_queue)
        return self._queues.get(local.spec.cluster_queue if local else "")

    def missing(self, queue: ClusterQueue) -> str:
        """Return a queue's flavor or Topology that the input lacks, although it has others of that kind."""
        if not self.input_has_flavors:
            return ""
        for name in (item.name for group in queue.spec.resource_groups for item in group.flavors):
            if name not in self._flavors:
                return f"ResourceFlavor {name}"
            topology = self._flavors[name].spec.topology_name
            if topology and self._topologies and topology not in self._topologies:
                return f"Topology {topology}"
        return ""

    def fit_check(self, choices: Sequence[FlavorChoice]) -> FitCheck:
        """Return what Kueue checks before it admits pods with these flavors."""
        names = {flavor.spec.topology_name for choice in choices for flavor in choice.flavors} - {""}
        if not names:
            return "quota"
        topologies = (item for name, item in self._topologies.items() if name in names)
        return "hosts" if all(item.labels_down_to(HOSTNAME) for item in topologies) else "domains"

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
        flavor_by_resource: dict[str, str] = {}
        for choice in self._offered(queue):
            for flavor in choice.flavors:
                if flavor.spec.node_labels.items() <= labels.items():
                    flavor_by_resource |= dict.fromkeys(choice.resources, flavor.name)
                    break
        return flavor_by_resource

    def names_on(self, labels: Mapping[str, str]) -> list[str]:
        """Return the names of all flavors that a node belongs to."""
        return [
            name for name, item in self._flavors.items() if item.spec.node_labels.items() <= labels.items()
        ]

    def _offered(self, queue: ClusterQueue) -> list[FlavorChoice]:
        """Return the flavors of each resource group of a queue."""
        choices = []
        for group in queue.spec.resource_groups:
            names = [item.name for item in group.flavors]
            if self.input_has_flavors:
                flavors = [self._flavors[name] for name in names if name in self._flavors]
            else:
                flavors = [kueue.ResourceFlavor(metadata=ObjectMeta(name=name)) for name in names]
            choices.append(FlavorChoice(flavors, group.covered_resources))
        return choices

    def choices(
        self, workload: kueue.KueueWorkload, name: str, request: kueue.TopologyRequest, pods: list[Pod]
    ) -> list[FlavorChoice]:
        """Return the eligible flavors of the pod set `name`, for each resource group that it uses.

        An empty result means that no flavor restricts the pods. If some group has no eligible flavor, the
        pods are kept pending instead of being restricted.
        """
        if workload.status.admission:
            return self._assigned(workload.status.admission, name)
        if any(pod.spec.node_name for pod in pods):  # it has started, with flavors that are not recorded
            return []
        queue = self.queue_of(workload)
        if queue is None:
            choices = self._eligible_without_queue(request, pods[0])
        else:
            choices = self._eligible_in_queue(queue, request, pods[0])
        if not all(choice.flavors for choice in choices):
            if queue and self.missing(queue):  # the queue is inactive, which holds its pods
                return []
            empty = {choice.resources for choice in choices if not choice.flavors}
            offered = self._offered(queue) if queue else [FlavorChoice(list(self._flavors.values()))]
            mismatches = "; ".join(
                f"ResourceFlavor {flavor.name} {text}"
                for choice in offered
                if choice.resources in empty
                for flavor in choice.flavors
                for text in self._mismatches(flavor.spec, request, pods[0])
            )
            self._translation.keep_pending(
                f"{NO_FLAVOR}: {mismatches}" if mismatches else NO_FLAVOR, pods, lacks_flavor=True
            )
            return []
        return choices

    def _assigned(self, admission: kueue.KueueAdmission, pod_set_name: str) -> list[FlavorChoice]:
        """Return each flavor that Kueue assigned to an admitted pod set, as a choice of one."""
        names = {
            name
            for assignment in admission.pod_set_assignments
            if assignment.name == pod_set_name
            for name in assignment.flavors.values()
        }
        return [FlavorChoice([self._flavors[name]]) for name in sorted(names & self._flavors.keys())]

    def _eligible_without_queue(self, request: kueue.TopologyRequest, pod: Pod) -> list[FlavorChoice]:
        """Return one choice among all compatible flavors of the input."""
        if not self.input_has_flavors:
            return []
        flavors = self._flavors.values()
        return [FlavorChoice([item for item in flavors if not self._mismatches(item.spec, request, pod)])]

    def _eligible_in_queue(
        self, queue: ClusterQueue, request: kueue.TopologyRequest, pod: Pod
    ) -> list[FlavorChoice]:
        """Return the eligible flavors of each resource group that a pod uses."""
        offered = self._offered(queue)
        requested = {"pods", *(resource for resource, amount in pod_requests(pod).items() if amount)}
        used = [choice for choice in offered if requested.intersection(choice.resources)]
        if not self.input_has_flavors:
            return used
        # Setting `unconstrained` at all, even to false, asks Kueue for topology-aware scheduling.
        asks_for_topology = bool(request.levels) or request.unconstrained is not None
        all_have_topology = all(flavor.spec.topology_name for choice in offered for flavor in choice.flavors)
        # A pod set that does not ask for a topology gets a flavor with one only if the queue has no other.
        needs_topology = asks_for_topology or all_have_topology

        def is_eligible(flavor: kueue.ResourceFlavor) -> bool:
            has_topology = bool(flavor.spec.topology_name)
            return has_topology == needs_topology and not self._mismatches(flavor.spec, request, pod)

        return [FlavorChoice(list(filter(is_eligible, choice.flavors)), choice.resources) for choice in used]

    def _has_level(self, flavor: kueue.ResourceFlavorSpec, level: str) -> bool:
        """Whether a flavor's Topology has a level. One that the input lacks is assumed to have all levels."""
        if not flavor.topology_name:
            return False
        topology = self._topologies.get(flavor.topology_name)
        return topology is None or bool(topology.labels_down_to(level))

    def _mismatches(
        self, flavor: kueue.ResourceFlavorSpec, request: kueue.TopologyRequest, pod: Pod
    ) -> list[str]:
        """Describe each level, label and taint by which a flavor does not suit a pod."""
        selector, labels = pod.spec.node_selector, flavor.node_labels
        return [
            *(f"has no topology level {key}" for key in request.levels if not self._has_level(flavor, key)),
            *(f"has {k}={v}, not {selector[k]}" for k, v in labels.items() if selector.get(k, v) != v),
            *(f"has the untolerated taint {taint_text(taint)}" for taint in untolerated_taints(flavor, pod)),
        ]

    def label_keys_of_level(
        self, choices: Sequence[FlavorChoice], pods: list[Pod], level: str, *, is_preferred: bool = False
    ) -> tuple[str, ...]:
        """Return the node labels of a level and of the levels above it: for "rack", say, block and rack.

        If the flavors' Topologies disagree, only the labels that they share are returned, with a caveat on
        `pods`.
        """
        if not level:
            return ()
        if level == HOSTNAME and not is_preferred:  # it is unique, but a preference falls back to those above
            return (HOSTNAME,)
        flavor_topologies = {flavor.spec.topology_name for choice in choices for flavor in choice.flavors}
        names = flavor_topologies or self._topologies.keys()
        topologies = (item for name, item in self._topologies.items() if name in names)
        keys_by_topology = [keys for item in topologies if (keys := item.labels_down_to(level))]
        if len(set(keys_by_topology)) != 1:
            text = f"no single Kueue Topology in the input defines {level}, so levels above it may be ignored"
            self._translation.caveat(text, pods)
        if not keys_by_topology:
            return (level,)
        return tuple(key for key in keys_by_topology[0] if all(key in keys for keys in keys_by_topology))

    def assigned_labels(self) -> set[str]:
        """Return the labels that Kueue may write into node selectors when it assigns racks or hosts."""
        return {HOSTNAME, *(level.node_label for item in self._topologies.values() for level in item.levels)}

    def restrict(self, offered: FlavorChoice, pods: list[Pod]) -> None:
        """Restrict pending pods to the nodes of the offered flavors."""
        specs = [flavor.spec for flavor in offered.flavors]
        keys = offered.distinguishing_labels()
        distinct_values = {tuple(flavor.node_labels[key] for key in keys) for flavor in specs}
        if len(distinct_values) < len(specs):
            self._translation.caveat(
                "approximated: a pod set may mix Kueue flavors that no common label separates", pods
            )
        selector = offered.common_labels()
        terms = [self._requirements(flavor, selector) for flavor in specs]
        tolerations = [item for flavor in specs for item in flavor.tolerations]
        if any(
            self._needs_other_tolerations(flavor, tuple(tolerations), pods[0]) for flavor in offered.flavors
        ):
            text = "approximated: a pod gets the tolerations of all Kueue flavors that it may use"
            self._translation.caveat(text, pods, "placed")
        origin = f"ResourceFlavor {', '.join(flavor.name for flavor in offered.flavors)}"
        imposed = [ImposedRule("nodeSelector", key, origin) for key in selector]
        for flavor, term in zip(specs, terms, strict=True) if all(terms) else ():
            for item in term:
                source = f"Kueue's Topology {flavor.topology_name}" if item.operator == "Exists" else origin
                imposed.append(ImposedRule("nodeAffinity", item.key, source, item.operator))
        for pod in map(self._translation.current, pods):
            if pod.spec.node_name:
                continue
            self._translation.impose(pod, *imposed)
            affinity = pod.spec.affinity
            if all(terms):  # otherwise some flavor allows every node that the selector allows
                affinity = with_required_terms(affinity or Affinity(), terms)
            self._translation.edit(
                pod,
                node_selector=selector | pod.spec.node_selector,
                tolerations=tuple(dict.fromkeys((*pod.spec.tolerations, *tolerations))),
                affinity=affinity,
            )

    def _needs_other_tolerations(
        self, flavor: kueue.ResourceFlavor, tolerations: tuple[Toleration, ...], pod: Pod
    ) -> bool:
        """Whether a pod tolerates some node of a flavor only with other flavors' `tolerations`."""
        own, gates = (*pod.spec.tolerations, *flavor.spec.tolerations), FeatureGates()
        if set(tolerations) <= set(own):
            return False
        if flavor.name not in self._taints:
            labels = flavor.spec.node_labels.items()
            nodes = (
                node for node in self._translation.snapshot.nodes if labels <= node.metadata.labels.items()
            )
            self._taints[flavor.name] = {node.spec.taints for node in nodes}
        return any(
            first_untolerated(taints, own, gates)
            and not first_untolerated(taints, (*own, *tolerations), gates)
            for taints in self._taints[flavor.name]
        )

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
