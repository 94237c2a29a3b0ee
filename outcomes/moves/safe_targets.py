"""Keep moved pods off nodes that kube-scheduler would accept, but on which they would not run.

These are nodes of another OS, nodes with a fault that the pod tolerates and, except in a drain, virtual
nodes, which bill each pod. A replacement gets a node affinity against them. That would change the domains of
a hard spread constraint, so a pod with one is left as it is, and its move may get a condition instead.
"""

from __future__ import annotations

from dataclasses import replace
from functools import cache
from typing import TYPE_CHECKING

from ...framework.rules.spread import hard_constraints
from ...models.kubernetes.affinity import Affinity, NodeAffinity
from ...models.kubernetes.label_selectors import NodeSelector, NodeSelectorRequirement, NodeSelectorTerm
from ...models.lifecycle.node_states import OS, faults_of, role_of
from ...models.lifecycle.owners import with_spec
from ...models.lifecycle.platforms import PlatformEvidence, selected_values
from ...models.node_matching import first_untolerated

if TYPE_CHECKING:
    from collections.abc import Hashable, Sequence

    from ...framework.index.cluster import Cluster
    from ...models.kubernetes.node import Taint
    from ...models.kubernetes.pod import Pod, Toleration
    from ...models.lifecycle.replacements import WithReplacements
    from ...models.snapshot import Snapshot


def with_safe_targets(before: Cluster, with_new: WithReplacements, *, drain: bool) -> Snapshot:
    """Return the snapshot of `with_new`, which adds replacements to `before`, with their targets limited."""
    snapshot, evidence = with_new.snapshot, PlatformEvidence(before.snapshot)
    systems = evidence.mixed.get(OS, {})
    unsafe = [n for n in before.nodes if faults_of(n) or (not drain and role_of(n) == "virtual")]
    if not (unsafe or systems):
        return snapshot
    taints_and_systems = {(node.spec.taints, systems.get(node.name, "")) for node in before.nodes}

    @cache
    def reachable(tolerations: tuple[Toleration, ...]) -> tuple[list[str], list[str]]:
        """Return the unsafe nodes, and the operating systems, from which no taint keeps a pod."""

        def passes(taints: tuple[Taint, ...]) -> bool:
            return first_untolerated(taints, tolerations, before.gates) is None

        open_systems = {system for taints, system in taints_and_systems if system and passes(taints)}
        return [node.name for node in unsafe if passes(node.spec.taints)], sorted(open_systems)

    originals = {new: before.pod_index[old] for old, new in with_new.replacement.items()}
    affinities: dict[Hashable, Affinity] = {}

    def limited(pod: Pod) -> Pod:
        old = before.pods[originals[pod.key]]
        names, open_systems = reachable(pod.spec.tolerations)
        names = [name for name in names if name != old.pod.spec.node_name]
        foreign = [each for each in open_systems if not evidence.runs_on(old.pod, OS, each)]
        if foreign and selected_values(pod, OS):
            foreign = []
        is_spread = any(item.is_hard for item in pod.spec.topology_spread_constraints)
        if not (names or foreign) or is_spread or hard_constraints(before, old.index):
            return pod
        key = id(pod.spec.affinity), tuple(names), tuple(foreign)  # replicas share their affinity
        if key not in affinities:
            affinities[key] = _avoiding(pod.spec.affinity or Affinity(), names, foreign)
        return with_spec(pod, affinity=affinities[key])

    return replace(
        snapshot, pods=tuple(limited(pod) if pod.key in originals else pod for pod in snapshot.pods)
    )


def _avoiding(affinity: Affinity, nodes: Sequence[str], systems: Sequence[str]) -> Affinity:
    """Add to each term of a pod's required node affinity that it avoids some nodes and operating systems."""
    node_affinity = affinity.node_affinity or NodeAffinity()
    by_label = [NodeSelectorRequirement(key=OS, operator="NotIn", values=tuple(systems))] if systems else []
    by_name = [NodeSelectorRequirement(key="metadata.name", operator="NotIn", values=(n,)) for n in nodes]
    terms = (
        [term for term in node_affinity.required.node_selector_terms if not term.is_empty]
        if node_affinity.required
        else [NodeSelectorTerm()]
    )
    required = NodeSelector(
        node_selector_terms=tuple(
            NodeSelectorTerm(
                match_expressions=(*term.match_expressions, *by_label),
                match_fields=(*term.match_fields, *by_name),
            )
            for term in terms
        )
    )
    node_affinity = node_affinity.model_copy(
        update={"required_during_scheduling_ignored_during_execution": required}
    )
    return affinity.model_copy(update={"node_affinity": node_affinity})
