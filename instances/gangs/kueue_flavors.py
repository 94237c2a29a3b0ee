"""The nodes and topology that Kueue's ResourceFlavors give a pod set."""

from collections.abc import Sequence
from typing import Final

from ...models.kubernetes import kueue
from ...models.kubernetes.affinity import Affinity
from ...models.kubernetes.label_selectors import NodeSelectorRequirement
from ...models.kubernetes.pod import Pod
from ...models.kubernetes.requests import pod_requests
from .node_affinity import narrowed
from .translation import Translation

HOSTNAME: Final = "kubernetes.io/hostname"
Choice = list[kueue.ResourceFlavorSpec]
"""Flavors of which a pod set takes one."""


class Flavors:
    """The flavors, queues and topologies of a snapshot."""

    def __init__(self, translation: Translation) -> None:
        self._translation = translation
        self._flavors = {name: item.spec for name, item in translation.objects(kueue.ResourceFlavor).items()}
        self._topologies = {
            name: item.spec for name, item in translation.objects(kueue.KueueTopology).items()
        }
        queues = translation.objects(kueue.ClusterQueue)
        self._queues = {
            key: queues.get(item.spec.cluster_queue)
            for key, item in translation.objects(kueue.LocalQueue).items()
        }

    def choices(
        self, workload: kueue.KueueWorkload, name: str, levels: Sequence[str], pods: list[Pod]
    ) -> list[Choice]:
        """Return the eligible flavors of a pod set, for each resource group that it uses."""
        if admission := workload.status.admission:
            assigned = {
                f
                for item in admission.pod_set_assignments
                if item.name == name
                for f in item.flavors.values()
            }
            return [[self._flavors[flavor]] for flavor in sorted(assigned & self._flavors.keys())]
        if any(pod.spec.node_name for pod in pods):
            return []
        queue = self._queues.get(f"{workload.namespace}/{workload.spec.queue_name}")
        if queue and self._flavors:
            requested = {"pods", *(resource for resource, amount in pod_requests(pods[0]).items() if amount)}
            offered = [
                [self._flavors[item.name] for item in group.flavors if item.name in self._flavors]
                for group in queue.spec.resource_groups
                if requested.intersection(group.covered_resources)
            ]
        else:
            self._translation.note(
                "the input lacks a Kueue queue or its flavors, so any flavor is allowed", pods
            )
            offered = [list(self._flavors.values())] if self._flavors else []
        choices = [
            [flavor for flavor in choice if self._suits(flavor, levels, pods[0])] for choice in offered
        ]
        if not all(choices):
            reason = "no Kueue ResourceFlavor matches the topology request, node selector and tolerations"
            self._translation.hold(reason, pods)
            return []
        return choices

    def _suits(self, flavor: kueue.ResourceFlavorSpec, levels: Sequence[str], pod: Pod) -> bool:
        topology = self._topologies.get(flavor.topology_name)
        tolerations = (*pod.spec.tolerations, *flavor.tolerations)
        return (
            all(topology.down_to(level) if topology else flavor.topology_name for level in levels)
            and all(
                pod.spec.node_selector.get(key, value) == value for key, value in flavor.node_labels.items()
            )
            and all(
                any(
                    t.key in ("", taint.key)
                    and t.effect in ("", taint.effect)
                    and (t.operator == "Exists" or t.value == taint.value)
                    for t in tolerations
                )
                for taint in flavor.node_taints
                if taint.effect != "PreferNoSchedule"
            )
        )

    def keys(self, choices: Sequence[Choice], pods: list[Pod], level: str) -> tuple[str, ...]:
        """Return the node labels that identify a domain of a level."""
        if level in ("", HOSTNAME):
            return (level,) if level else ()
        names = {flavor.topology_name for choice in choices for flavor in choice} or self._topologies.keys()
        paths = [
            path for name, item in self._topologies.items() if name in names and (path := item.down_to(level))
        ]
        if len(set(paths)) != 1:
            text = f"no single Kueue Topology in the input defines {level}, so levels above it may be ignored"
            self._translation.note(text, pods)
        return tuple(key for key in paths[0] if all(key in path for path in paths)) if paths else (level,)

    def assigned_labels(self) -> set[str]:
        """Return the labels that Kueue may write into node selectors when it assigns domains."""
        return {HOSTNAME, *(level.node_label for item in self._topologies.values() for level in item.levels)}

    def restrict(self, choice: Choice, pods: list[Pod]) -> tuple[str, ...]:
        """Keep pending pods on the nodes of some flavors; return labels that keep them on one."""
        first = choice[0]
        common = [key for key in first.node_labels if all(key in flavor.node_labels for flavor in choice)]
        differing = tuple(key for key in common if len({flavor.node_labels[key] for flavor in choice}) > 1)
        if len({tuple(flavor.node_labels[key] for key in differing) for flavor in choice}) < len(choice):
            self._translation.note(
                "approximated: a pod set may mix Kueue flavors that no common label separates", pods
            )
        selector = {key: first.node_labels[key] for key in common if key not in differing}
        terms = [self._requirements(flavor, selector) for flavor in choice]
        tolerations = [item for flavor in choice for item in flavor.tolerations]
        for pod in map(self._translation.current, pods):
            if not pod.spec.node_name:
                self._translation.edit(
                    pod,
                    node_selector=selector | pod.spec.node_selector,
                    tolerations=tuple(dict.fromkeys((*pod.spec.tolerations, *tolerations))),
                    affinity=narrowed(pod.spec.affinity or Affinity(), terms)
                    if all(terms)
                    else pod.spec.affinity,
                )
        return differing

    def _requirements(
        self, flavor: kueue.ResourceFlavorSpec, known: dict[str, str]
    ) -> list[NodeSelectorRequirement]:
        """Return a flavor's other labels, and its topology's: Kueue skips nodes that lack a level."""
        topology = self._topologies.get(flavor.topology_name)
        levels = [item.node_label for item in topology.levels] if topology else []
        return [
            *(
                NodeSelectorRequirement(key=k, operator="In", values=(v,))
                for k, v in flavor.node_labels.items()
                if k not in known
            ),
            *(NodeSelectorRequirement(key=key, operator="Exists") for key in levels if key != HOSTNAME),
        ]
