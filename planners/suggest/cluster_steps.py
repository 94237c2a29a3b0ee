"""Build the steps of `suggest` that change the cluster around the pending pod.

They uncordon or repair a node, force-delete a terminating pod, deallocate an unused ResourceClaim, relax a
PodDisruptionBudget or add a node.

The *subject* is the pending pod or group in question. A *step* is one elementary change, and steps that relax
the same rule further and further form a *series*. A step's `may_harm` says whether it could also make some
pending pod harder to place, and `may_harm_subject` says the same of the subject alone.
"""

from __future__ import annotations

from collections import defaultdict
from dataclasses import replace
from functools import partial
from itertools import chain
from typing import TYPE_CHECKING, Any

import numpy as np

from ...diagnosis.causes.scopes import required_terms
from ...diagnosis.edits import at, on_item, set_to
from ...diagnosis.why.spread_counts import spread_counts
from ...framework.cycle.runtime import framework_for
from ...framework.definitions.plugin_reads import has_unlisted_filter
from ...framework.rules.budgets import budgets
from ...framework.rules.spread import hard_constraints
from ...instances.node_groups.shapes import shapes_of
from ...models.errors import KubestowError
from ...models.fix_ranking import MAY_STILL_RUN
from ...models.inputs import step_costs
from ...models.inputs.changes import (
    COPY_OF_NODE_PREFIX,
    AddNodes,
    CordonNode,
    DeletePod,
    Patch,
    names_of_new_nodes,
)
from ...models.kubernetes.node import HOSTNAME
from ...models.lifecycle.budget_status import with_disruptions_allowed
from ...models.lifecycle.daemons import belongs_to_node
from ...models.lifecycle.node_states import faults_of, has_started, is_down, node_roles, repaired
from .destruction import may_still_run
from .pod_steps import changes_spread_counts, honours_taints, pods_with_profile
from .step import Step

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping, Sequence

    from ...framework.index.cluster import Cluster
    from ...models.kubernetes.node import Node
    from ...models.kubernetes.pod import Pod, PodTemplateSpec
    from ...models.snapshot import Snapshot
    from .step import StepInputs


def cluster_steps(inputs: StepInputs) -> Iterator[Step]:
    """Yield the steps that change nodes, other pods, claims and PodDisruptionBudgets."""
    deletions = _force_delete_steps(inputs)
    yield from _node_issue_steps(inputs, deletions)
    yield from chain.from_iterable(deletions.values())
    yield from _deallocate_steps(inputs)
    yield from _budget_steps(inputs)
    additions = list(_add_node_steps(inputs))
    yield from {step.series: step for step in (*additions, *_new_domain_steps(inputs, additions))}.values()


def _node_issue_steps(inputs: StepInputs, deletions: Mapping[str, list[Step]]) -> Iterator[Step]:
    # A node with an issue is tainted. Without the taint, it counts in spreads that honour taints, and
    # may lower their minimum.
    may_harm = changes_spread_counts(inputs, inputs.subject.cluster.pending, honours_taints)
    may_harm_subject = changes_spread_counts(inputs, pods_with_profile(inputs), honours_taints)
    for node in inputs.snapshot.nodes:
        if node.spec.unschedulable:
            yield Step(
                kind=step_costs.UNCORDON,
                object=f"Node {node.name}",
                text="uncordon it",
                series=f"{step_costs.UNCORDON} {node.name}",
                change=CordonNode(node.name, on=False),
                may_harm=may_harm,
                may_harm_subject=may_harm_subject,
            )
        if (faults := faults_of(node)) and all(fault.remedy for fault in faults):
            ending = deletions.get(node.name, []) if is_down(node) else []  # a kubelet that is back ends them
            yield Step(
                kind=step_costs.REPAIR,
                object=f"Node {node.name}",
                text=f"repair it: it is {' and '.join(fault.text for fault in faults)}",
                series=f"{step_costs.REPAIR} {node.name}",
                lift=at("nodes", on_item(repaired, name=node.name)),
                consequences=tuple(step.change for step in ending if step.change),
                may_harm=may_harm or any(step.may_harm for step in ending),
                may_harm_subject=may_harm_subject or any(step.may_harm_subject for step in ending),
            )


def _force_delete_steps(inputs: StepInputs) -> dict[str, list[Step]]:
    """Return by node the steps that force-delete a terminating pod."""
    cluster = inputs.subject.cluster
    # PDBs are recounted without the pod, and may then allow fewer disruptions. The pod may also be the one
    # that satisfies a pending pod's required affinity.
    affects_pdbs = bool(inputs.snapshot.pod_disruption_budgets)
    may_harm = affects_pdbs or any(cluster.pods[i].terms.required_affinity for i in cluster.pending)
    may_harm_subject = affects_pdbs or any(info.terms.required_affinity for info in inputs.subject.infos)
    by_node = defaultdict(list)
    for info in (cluster.pods[v] for v in cluster.bound if cluster.pods[v].terminating):
        host = cluster.node_names[info.initial_node]
        step = Step(
            kind=step_costs.TERMINATING,
            object=f"Pod {info.key}",
            text=f"force-delete it from {host}: it is terminating",
            series=f"{step_costs.TERMINATING} {info.key}",
            change=DeletePod(f"pod/{info.key}"),
            drawback=MAY_STILL_RUN if may_still_run(inputs.owners, info.pod) else None,
            may_harm=may_harm,
            may_harm_subject=may_harm_subject,
        )
        by_node[host].append(step)
    return by_node


def _deallocate_steps(inputs: StepInputs) -> Iterator[Step]:
    for claim in inputs.snapshot.resource_claims:
        if claim.status.allocation is not None and not claim.status.reserved_for:
            yield Step(
                kind=step_costs.DEALLOCATE,
                object=f"ResourceClaim {claim.key}",
                text="deallocate it: no pod uses it",
                series=f"{step_costs.DEALLOCATE} {claim.key}",
                lift=at("resource_claims", at("status.allocation", set_to(None), key=claim.key)),
            )


def _budget_steps(inputs: StepInputs) -> Iterator[Step]:
    """Yield steps that allow more disruptions in the PodDisruptionBudgets of evictable pods."""
    cluster = inputs.subject.cluster
    evictable = [cluster.pod_index[key] for key in sorted(inputs.movable) if key in cluster.pod_index]
    max_extra_disruptions = inputs.costs.budget
    for budget in budgets(cluster):
        if not any(budget.charges(cluster, v) for v in evictable):
            continue  # no possible eviction counts against it
        for extra in range(1, max_extra_disruptions + 1):
            allowed = budget.allowed + extra
            yield Step(
                kind=step_costs.BUDGET,
                object=f"PodDisruptionBudget {budget.key}",
                text=f"disruptions allowed {allowed} instead of {budget.allowed}",
                units=extra,
                series=f"{step_costs.BUDGET} {budget.key}",
                level=extra,
                lift=partial(with_disruptions_allowed, {budget.key}, allowed),
            )


def node_group_names(groups: Sequence[Mapping[str, Any]]) -> tuple[str, ...]:
    """Return the names of the node groups, each of which is given as a Node manifest."""
    names = tuple(item.get("metadata", {}).get("name") for item in groups if item.get("kind") == "Node")
    if not all(isinstance(name, str) for name in names):
        raise KubestowError("--node-groups: a Node has no name")
    return names


def _add_node_steps(inputs: StepInputs) -> Iterator[Step]:
    """Yield a step that adds one node of each node group; without groups, a copy of each distinct node."""
    may_harm = _new_node_may_harm(inputs, inputs.subject.cluster.pending)
    may_harm_subject = _new_node_may_harm(inputs, pods_with_profile(inputs))
    sources = node_group_names(inputs.node_groups) or tuple(
        COPY_OF_NODE_PREFIX + name for name in _distinct_nodes(inputs.snapshot)
    )
    for source in sources:
        if source.startswith(COPY_OF_NODE_PREFIX):
            name = source.removeprefix(COPY_OF_NODE_PREFIX)
            description, text = f"Node {name}", f"add a node like {name}"
        else:
            description, text = f"node group {source}", "add one node to it"
        yield Step(
            kind=step_costs.ADD_NODE,
            object=description,
            text=text,
            series=f"{step_costs.ADD_NODE} {source}",
            change=AddNodes(source),
            may_harm=may_harm,
            may_harm_subject=may_harm_subject,
        )


def _new_domain_steps(inputs: StepInputs, additions: Sequence[Step]) -> Iterator[Step]:
    """For each rule that needs more domains, yield a copy of the largest eligible node in a new one."""
    cluster = inputs.subject.cluster
    numbers = {f"Node {name}": n for n, name in enumerate(cluster.node_names)}
    for i in pods_with_profile(inputs)[:1]:
        for key, is_required in _scarce_domains(cluster, i):
            eligible = framework_for(cluster, i).static_mask(i) & cluster.domains(key).present
            copies = ((numbers[step.object], step) for step in additions if step.object in numbers)
            if not (usable := [(n, step) for n, step in copies if eligible[n]]):
                continue
            n, step = max(usable, key=lambda copy: cluster.allocatable[:, copy[0]].tolist())
            if key == HOSTNAME:
                yield replace(step, supplies=is_required)
                continue
            # The pod's affinity may name the missing domain, and CSI drivers repeat it in their own labels.
            items = (item for term in required_terms(cluster, i) for item in term.match_expressions)
            named = (item.values for item in items if (item.key, item.operator) == (key, "In"))
            domain = min(set().union(*named).difference(cluster.domains(key).values), default="")
            old = cluster.nodes[n].metadata.labels
            labels = {k: domain or "new-domain" for k in old if k != HOSTNAME and old[k] == old[key]}
            [name] = names_of_new_nodes(cluster.node_names[n], 1, cluster.node_index)
            yield replace(
                step,
                text=f"{step.text} in {key}={domain}" if domain else f"{step.text} in a new {key}",
                series=f"{step.series} {key}",
                consequences=(Patch(f"Node/{name}", {"metadata": {"labels": labels}}),),
                supplies=is_required,
            )


def _scarce_domains(cluster: Cluster, i: int) -> Iterator[tuple[str, bool]]:
    """Yield the topology keys of which pod i has too few domains, and whether a rule asks for their number.

    minDomains does. An anti-affinity may instead have too many pods, as during a rollout.
    """
    for term in cluster.pods[i].terms.required_anti_affinity:
        ids = cluster.domains(term.topology_key).ids[framework_for(cluster, i).static_mask(i)]
        matching = (
            term.matches_existing_pod(each.namespace, each.labels) for each in cluster.pods if each.index != i
        )
        if term.topology_key != HOSTNAME and sum(matching) >= len(np.unique(ids[ids >= 0])):
            yield term.topology_key, False
    for spread in (each for each in hard_constraints(cluster, i) if each.min_domains > 1):
        if len(spread_counts(cluster, i, spread.index)["domains"]) < spread.min_domains:
            yield spread.topology_key, True


def _new_node_may_harm(inputs: StepInputs, pods: Sequence[int]) -> bool:
    """Whether a further node, or the pods that it starts with, can make one of `pods` harder to place."""
    snapshot = inputs.snapshot
    if snapshot.daemon_sets and snapshot.pod_disruption_budgets:
        return True  # a PDB may count the new pods as not yet healthy
    if changes_spread_counts(inputs, pods, lambda constraint: True):
        return True  # the node may be a new, empty domain
    node_pods: list[tuple[str, Pod | PodTemplateSpec]] = [
        *((item.namespace, item.spec.template) for item in snapshot.daemon_sets),
        *((pod.namespace, pod) for pod in snapshot.pods if belongs_to_node(pod)),
    ]
    affinities = (pod.spec.affinity for _, pod in node_pods)
    if any(each and each.pod_anti_affinity and each.pod_anti_affinity.required for each in affinities):
        return True
    # Affinity counts too: once a matching pod exists, the first pod of a workload is no longer exempt.
    all_terms = (inputs.subject.cluster.pods[i].terms for i in pods)
    terms = {term for each in all_terms for term in (*each.required_affinity, *each.required_anti_affinity)}
    return any(
        term.matches_existing_pod(namespace, pod.metadata.labels)
        for term in terms
        for namespace, pod in node_pods
    )


def _distinct_nodes(snapshot: Snapshot) -> Iterator[str]:
    """Yield a node's name for each combination of shape, labels and allocatable resources.

    If no such node has finished starting, a copy would be stuck in the same way.
    """
    roles = node_roles(snapshot)
    # In a cluster without workers, a control-plane node is the only model for a new one.
    copyable = (None,) if len(roles) < len(snapshot.nodes) else ("control-plane",)
    nodes = (node for node in snapshot.nodes if roles.get(node.name) in copyable)
    for shape in shapes_of(snapshot, nodes, exact=has_unlisted_filter()):
        # A shape ignores the labels that no rule reads, but a step may widen a group's topology to one.
        names: dict[object, str] = {}
        for node in filter(has_started, shape):
            names.setdefault(_node_signature(node), node.name)
        yield from names.values()


def _node_signature(node: Node) -> object:
    """Return the labels and allocatable resources of a node, without labels that only name it."""
    labels = node.metadata.labels.items()
    return (
        frozenset((key, value) for key, value in labels if key != HOSTNAME and value != node.name),
        frozenset(node.status.allocatable.items()),
    )
