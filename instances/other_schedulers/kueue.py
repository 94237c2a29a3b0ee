"""Translate Kueue Workloads into gangs: one group per pod set, with a child for each topology slice.

A Workload is Kueue's record of a job, and consists of *pod sets* of equal pods. A *flavor* is a kind of node
that a pod set may use. A *domain* is a rack, block or other unit of the topology, identified by the values of
some node labels. A *slice* is a fixed number of a pod set's pods that must share one domain.

This is one of the adapters that `translate` runs; `Translation` explains its methods. Quotas and preemption
are left to `kueue_admission`.
"""

from collections.abc import Sequence
from functools import partial
from itertools import islice

from ...models.imposed_rules import ImposedRule
from ...models.kubernetes import kueue, kueue_keys
from ...models.kubernetes.pod import Pod
from .gang import Gang
from .kueue_admission import KueueAdmission, QueuedSet
from .kueue_flavors import HOSTNAME, FlavorChoice, Flavors
from .kueue_workloads import Members, annotated_topology_request, desired_pod_count, workloads_with_pods
from .translation import Translation, group_pods_by


def translate(translation: Translation) -> None:
    """Add a gang for each active Workload."""
    adapter = _Adapter(translation)
    for workload, members in workloads_with_pods(translation):
        translation.add("Kueue", adapter.gang(workload, members), atomic=True)
    adapter.admission.finish()


def _index_order(pod: Pod) -> list[tuple[int, str]]:
    """Sort job-2 before job-10: Kueue fills slices by pod index."""
    return [(len(part), part) for part in pod.name.split("-")]


class _Adapter:
    """Builds the gang of each Workload, and collects the Workloads in `admission`."""

    def __init__(self, translation: Translation) -> None:
        self._translation = translation
        self._flavors = Flavors(translation)
        self.admission = KueueAdmission(translation, self._flavors)
        nodes = translation.snapshot.nodes
        # A running pod refers to its node by name, and a pinned pod by hostname label. Both are keys here.
        self._node_labels = {
            node.metadata.labels.get(HOSTNAME, node.name): node.metadata.labels for node in nodes
        }
        self._node_labels |= {node.name: node.metadata.labels for node in nodes}

    def gang(self, workload: kueue.KueueWorkload, members: Members) -> Gang:
        """Return the gang of a Workload, and register the Workload for admission."""
        children: list[Gang] = []
        pod_set_groups: dict[str, Gang] = {}
        sets = []
        started = workload.status.admission or any(
            pod.spec.node_name for pods in members.values() for pod in pods
        )
        for pod_set in workload.spec.pod_sets:
            pods, desired = members[pod_set.name], desired_pod_count(workload, pod_set)
            minimum = min(pod_set.min_count or desired, desired)
            if started:  # a started job is not held back for pods that it does not have
                minimum = min(minimum, len(pods))
            request = pod_set.topology_request or annotated_topology_request(
                self._translation, workload, pod_set.template
            )
            choices = self._flavors.choices(workload, pod_set.name, request, pods) if pods else []
            sets.append(QueuedSet(pod_set, pods, choices))
            if not (pods or minimum):
                continue
            gang = Gang(pod_set.name, max(minimum, 1), pods)
            if pods:
                self._pin_to_assigned_domains(workload, pod_set, pods)
                self._constrain(gang, choices, pod_set, request)
            if name := request.pod_set_group_name:  # pod sets of one group share their topology domain
                parent = pod_set_groups.setdefault(name, Gang(name, 0))
                parent.minimum += 1
                parent.children.append(gang)
                parent.required += gang.required
                parent.preferred += gang.preferred
                gang.required = ()
                gang.preferred = ()
            else:
                children.append(gang)
        self.admission.add(workload, sets)
        return self._translation.combine_subgroups(workload.name, [*pod_set_groups.values(), *children])

    def _domain(self, pod: Pod, keys: Sequence[str]) -> tuple[str, ...]:
        """Return the domain that a pod runs in or selects; empty if it has none yet."""
        selector = self._translation.current(pod).spec.node_selector
        node = pod.spec.node_name or selector.get(HOSTNAME, "")
        node_labels = self._node_labels.get(node)  # if the pod runs on a node, or is pinned to one
        # Otherwise its selector may pin it to a larger domain, such as a rack.
        labels = selector if node_labels is None else node_labels
        return tuple(labels[key] for key in keys) if labels.keys() >= set(keys) else ()

    def _pin_to_assigned_domains(
        self, workload: kueue.KueueWorkload, pod_set: kueue.PodSet, pods: list[Pod]
    ) -> None:
        """Pin pending pods to the domains that Kueue assigned, filling the places that are not yet used."""
        sets = workload.status.admission.pod_set_assignments if workload.status.admission else ()
        if assignment := next((item.topology_assignment for item in sets if item.name == pod_set.name), None):
            pods_by_domain = group_pods_by(pods, partial(self._domain, keys=assignment.levels))
            unassigned = iter(
                sorted((pod for pod in pods_by_domain[()] if not pod.spec.node_name), key=_index_order)
            )
            pins = [ImposedRule("nodeSelector", key, f"Workload {workload.key}") for key in assignment.levels]
            for domain in assignment.all_domains:
                selector = dict(zip(assignment.levels, domain.values, strict=False))
                for pod in islice(unassigned, max(domain.count - len(pods_by_domain[domain.values]), 0)):
                    self._translation.edit_at_admission(pod, node_selector=pod.spec.node_selector | selector)
                    self._translation.impose(pod, *pins)

    def _constrain(
        self, gang: Gang, choices: list[FlavorChoice], pod_set: kueue.PodSet, request: kueue.TopologyRequest
    ) -> None:
        """Give a pod set's gang its flavor and topology constraints, and split it into slices.

        The pod set takes one flavor from each of `choices`, such as one for CPU and memory and one for GPUs.
        """
        pods = gang.pods
        self._remove_pins_and_gates(pods, self._keys_set_by_kueue(choices, pod_set, request))
        # `layers` has an entry for a slice level only if the request also gives a size.
        lacks_slice_size = request.pod_set_slice_required_topology and not request.layers
        if lacks_slice_size and len(pods) > 1:
            self._translation.keep_pending(f"a slice topology has no size; set {kueue_keys.SLICE_SIZE}", pods)
        keys_of_level = partial(self._flavors.label_keys_of_level, choices, pods)
        flavor_keys: list[str] = []  # pods that agree on these node labels use the same flavor
        for choice in choices:
            self._flavors.restrict(choice, pods)
            flavor_keys += choice.distinguishing_labels()
        gang.required = tuple(flavor_keys) + keys_of_level(request.required)
        gang.preferred = keys_of_level(request.preferred, is_preferred=True)
        layers = [(layer.size, keys_of_level(layer.topology)) for layer in request.layers if layer.size > 1]
        self._split_into_slices(gang, layers)

    def _keys_set_by_kueue(
        self, choices: list[FlavorChoice], pod_set: kueue.PodSet, request: kueue.TopologyRequest
    ) -> set[str]:
        """Return the node selector keys by which Kueue pins a pod set's pods to their domains."""
        flavors = [flavor.spec for choice in choices for flavor in choice.flavors]
        uses_topology = request.levels or any(flavor.topology_name for flavor in flavors)
        if not uses_topology:
            return set()
        topology_keys = self._flavors.assigned_labels() | set(request.levels)
        flavor_keys = {key for flavor in flavors for key in flavor.node_labels}
        return topology_keys - flavor_keys - set(pod_set.template.spec.node_selector)

    def _remove_pins_and_gates(self, pods: list[Pod], pinning_keys: set[str]) -> None:
        """Unpin running pods, whose replacements may get other domains, and ungate pending pods."""
        for pod in map(self._translation.current, pods):
            if pod.spec.node_name:
                selector = {
                    key: value for key, value in pod.spec.node_selector.items() if key not in pinning_keys
                }
                self._translation.edit_at_admission(pod, node_selector=selector)
            else:
                gates = tuple(gate for gate in pod.spec.scheduling_gates if gate.name not in kueue_keys.GATES)
                self._translation.edit_at_admission(pod, scheduling_gates=gates)

    def _split_into_slices(self, gang: Gang, layers: Sequence[tuple[int, tuple[str, ...]]]) -> None:
        """Replace a gang's pods by one child gang per slice.

        `layers` has the slice size and the domain's label keys for each level of slicing, outermost first.
        Pods that already have a domain are sliced with others in that domain.
        """
        if not layers:
            return
        if len(gang.pods) < gang.minimum:  # it cannot start, and slices of the existing pods would hide that
            return
        size, keys = layers[0]
        domains = group_pods_by(gang.pods, partial(self._domain, keys=keys))
        unassigned = iter(sorted(domains.pop((), []), key=_index_order))
        slices = [pods[k : k + size] for pods in domains.values() for k in range(0, len(pods), size)]
        for pods in slices:
            pods.extend(islice(unassigned, size - len(pods)))
        while rest := list(islice(unassigned, size)):
            slices.append(rest)
        optional_slices = (len(gang.pods) - gang.minimum) // size
        gang.minimum = len(slices) - optional_slices  # from here on it counts slices, not pods
        gang.pods = []
        gang.children = [Gang(str(k), len(pods), pods, required=keys) for k, pods in enumerate(slices)]
        for child in gang.children:
            self._split_into_slices(child, layers[1:])
