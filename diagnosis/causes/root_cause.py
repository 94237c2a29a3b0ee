"""Find the root cause of one pod that has no node. Every command takes its negative answers from here.

kube-scheduler's message counts each node under the first filter that rejects it, which mixes the real cause
with nodes that were never candidates. Here the filters narrow the set of nodes in a fixed order: permanent
rules first, then free capacity, then rules about other pods. The filter that removes the last node is the
cause, unless lifting it does not help (`PodFilters.last_transient`, `Retry`).
"""

from __future__ import annotations

from typing import TYPE_CHECKING

import numpy as np

from ...framework.cycle.runtime import framework_for
from ...framework.definitions import names
from ...framework.index.caches import Dependency, cached
from ...framework.index.group_names import group_name
from ...framework.index.shortfalls import format_taint
from ...framework.rules.groups import TOO_FEW, group_of
from ...framework.rules.preemptor_priority import is_leaving
from ...framework.runs.quota_causes import quota_causes
from ...framework.volumes.claims import IMMEDIATE
from ...framework.volumes.pod_volumes import uses_of
from ...framework.volumes.storage import storage_of
from ...models.kubernetes.queueing import UNQUEUED
from ...models.kubernetes.storage import NO_PROVISIONER, class_of_volume
from ...models.lifecycle.node_states import CORDONED, FARGATE, is_control_plane, role_of, role_of_mark
from ...models.pending import MAX_NAMES
from .facts import RootCause, fact
from .gangs import group_cause, group_rule
from .missing import (
    missing_labels,
    unmatched_device_request,
    unusable_objects,
)
from .pod_filters import TAINT_FILTERS, VOLUME_FILTERS, PodFilters
from .recorded import without_nodes
from .retry import Retry
from .scopes import names_its_node, scope_of, selector_of
from .transient import transient_cause
from .unavailable_nodes import (
    bootstrap_facts,
    issue_facts,
    likeliest_host,
    lost_capacity,
    node_issues,
    reserving_taint,
    unreserved_with_issues,
)
from .unbound_claims import unbound_claims, uses_unbound_claim
from .volume_locations import lack_of_nodes, locations_of

if TYPE_CHECKING:
    from ...framework.definitions.arrays import Bools
    from ...framework.index.cluster import Cluster
    from ...framework.plugins.base import FilterPlugin
    from ...framework.state.state import State
    from ...models.fact_rules import FactRule
    from ...models.pending import Fact


def root_cause(cluster: Cluster, state: State, i: int, retry: Retry | None = None) -> RootCause:
    """Return why pod i has no node in a state, such as the last of a round.

    The pods of one state share a `retry`, which also has the nodes to consider.
    """
    retry = retry or Retry(state)
    if held := _held(cluster, i):
        return RootCause("held", held)
    if (n := state.nominated.get(i)) is not None:
        return RootCause("terminating", _nominated(state, i, n))
    if not cluster.n_nodes:
        return RootCause("nodes", without_nodes(cluster, i))
    framework = framework_for(cluster, i)
    cycle = framework.pre_filter(state, i)
    rejection = cycle.rejected or framework.binding_error(state, i)
    if rejection is not None and rejection.plugin != names.QUEUE_QUOTA:
        unbound = unbound_claims(cluster, i, IMMEDIATE) if rejection.message == IMMEDIATE else None
        unusable = unbound or next(unusable_objects(cluster, i), None)
        return RootCause("rejected", unusable or fact("message", rejection.message))
    filters = retry.filters(i, state) or PodFilters(state, i, cycle, retry.among)  # a quota may reject it
    if names.DYNAMIC_RESOURCES in filters.names and (request := unmatched_device_request(cluster, i)):
        return RootCause("rejected", request)
    if exceeded := quota_causes(cluster, state, i):
        return RootCause("quota", fact("quota", quota=exceeded[0].what))
    if rejection is not None:
        return RootCause("quota", fact("message", rejection.message))
    cause = _filtered(filters, retry, cycle.excluded_nodes)
    if filters.tie and cause.fact.scope:
        scope = fact("claim-nodes", claim=filters.tie.claims, location=filters.tie.location)
        kind = "pinned" if cause.kind == "capacity" and filters.tie.nodes.sum() == 1 else cause.kind
        return RootCause(kind, cause.fact.model_copy(update={"scope": scope}))
    return cause


def _filtered(filters: PodFilters, retry: Retry, excluded: Bools | None) -> RootCause:
    """Return the cause of a pod that reaches the filters; PreFilter has `excluded` some nodes by name."""
    state, cluster, i = filters.state, filters.state.cluster, filters.pod
    nodes = filters.eligible
    if not np.count_nonzero(nodes):
        return _permanent_cause(filters, excluded)
    group = group_of(cluster, i)
    if cause := transient_cause(filters, retry):
        if group and cause.kind == "capacity":
            cause = group_rule(retry, i, group, nodes) or cause
        also = (*lost_capacity(filters), *_immediate_class(cluster, i))
        return cause.with_facts(*also) if also else cause
    framework = framework_for(cluster, i)
    if state.nominated and not len(framework.filter_all(state, i, nominated=True).feasible):
        nominees = (cluster.pods[j].key for j, n in state.nominated.items() if nodes[n])
        return RootCause("terminating", fact("reserved", *nominees))
    if group:
        return group_cause(retry, i, group, nodes).with_facts(*lost_capacity(filters))
    return RootCause("order", fact("unused"))


def _nominated(state: State, i: int, n: int) -> Fact:
    """Return the pods for which pod i waits on node n, and those of them that will not end by themselves."""
    cluster = state.cluster
    node, now = cluster.nodes[n], cluster.snapshot.now
    awaited = [cluster.pods[j].pod for j in state.pods_on(n) if state.terminating[j]]
    stuck = [pod.key for pod in awaited if pod.is_terminating and not is_leaving(pod, node, now)]
    also = [fact("overdue", *stuck, node=node.name)] if stuck else []
    keys = (pod.key for pod in awaited)
    return fact("nominated", *keys, also=also, node=node.name, priority=cluster.pods[i].priority)


def _held(cluster: Cluster, i: int) -> Fact | None:
    """Return why the scheduler does not try a pod; None if it does."""
    info = cluster.pods[i]
    if gates := [gate.name for gate in info.pod.spec.scheduling_gates]:
        if (queueing := info.pod.spec.queueing or UNQUEUED).held:
            return fact("no-flavor" if queueing.lacks_flavor else "queue", reason=queueing.held)
        return fact("own-gate" if gates[0].startswith("kubestow/") else "gate", gates=", ".join(gates))
    if info.scheduler not in cluster.profiles:
        return fact("scheduler-name", scheduler=info.scheduler)
    group = group_of(cluster, i)
    if group is None or group.enqueued:
        return None
    if group.waiting_reason == TOO_FEW:
        succeeded = _succeeded_members(cluster).get(group.key)
        also = [fact("succeeded-members", *succeeded[:MAX_NAMES], count=len(succeeded))] if succeeded else []
        existing = len(group.counted_members)
        rule: FactRule = (
            "shrunk-group" if existing + len(succeeded or ()) >= group.quorum and also else "short-group"
        )
        return fact(rule, group.key, also=also, needed=group.quorum, existing=existing)
    return fact("untried-group", group.key, reason=group.waiting_reason or "")


@cached(Dependency.SNAPSHOT)
def _succeeded_members(cluster: Cluster) -> dict[str, list[str]]:
    """Return the keys of the pods that have succeeded, by the key of their group."""
    members: dict[str, list[str]] = {}
    for pod in cluster.snapshot.pods:
        if pod.status.phase == "Succeeded" and (name := group_name(pod)):
            members.setdefault(name.key, []).append(pod.key)
    return members


def _permanent_cause(filters: PodFilters, excluded: Bools | None) -> RootCause:
    """Return the cause if no node passes all permanent filters; PreFilter has `excluded` some by name."""
    cluster, i = filters.state.cluster, filters.pod
    nodes = among = filters.among
    if not nodes.any():
        return RootCause("nodes", fact("no-other-node"))
    if excluded is not None and not (nodes := nodes & ~excluded).any():
        if excluded.all():
            return RootCause("nodes", fact("absent-node"))
        return _confined(cluster, i, "") or RootCause("pinned", fact("own-node"))
    for plugin in filters.permanent:
        if plugin.name in TAINT_FILTERS:  # these come last
            break
        if not np.count_nonzero(passing := filters.passing(plugin, nodes)):
            is_confined = filters.passing(plugin, ~among).any()
            confinement = _confined(cluster, i, plugin.name) if is_confined else None
            return confinement or RootCause("nodes", _unmatched(filters, plugin, nodes))
        nodes = passing
    if (tie := filters.tie) and not (nodes := nodes & tie.nodes).any():
        return RootCause("nodes", fact("claim-elsewhere", claim=tie.claims, location=tie.location))
    tainted = _tainted(cluster, i, nodes)
    if not among.all() and role_of(cluster.nodes[likeliest_host(cluster, among)]):
        tainted = fact("no-other-worker", also=[tainted])
    return RootCause("nodes", tainted)


def _tainted(cluster: Cluster, i: int, nodes: Bools) -> Fact:
    """Return why cordons and taints reject all of `nodes`: a node's issue, or else a worker's taint."""
    scope, issues, numbers = scope_of(cluster, i), node_issues(cluster), np.flatnonzero(nodes).tolist()
    if all(issues.get(n) == (CORDONED,) for n in numbers):
        return fact("cordoned", scope=scope)
    if (unavailable := nodes & unreserved_with_issues(cluster, i)).any():
        also = (*bootstrap_facts(cluster, i, int(unavailable.argmax())), *issue_facts(cluster, unavailable))
        return fact("unavailable", scope=scope, also=also)
    if all(cluster.nodes[n].metadata.labels.get(FARGATE[0]) == FARGATE[1] for n in numbers):
        return fact("fargate", scope=scope)
    n = likeliest_host(cluster, nodes)
    taint, also = reserving_taint(cluster, i, n), issue_facts(cluster, np.arange(cluster.n_nodes) == n)
    if taint and role_of_mark(taint.key, taint.value) and all(map(is_control_plane, cluster.nodes)):
        also = (fact("no-worker"), *also)
    return fact("taint", scope=scope, also=also, taint=format_taint(taint) if taint else "")


def _confined(cluster: Cluster, i: int, plugin: str) -> RootCause | None:
    """Return the cause if a filter accepts a moved pod only on nodes that are being emptied, if known."""
    locations = locations_of(cluster, i)
    if plugin != names.NODE_AFFINITY and locations:
        claims = [use.key for use in uses_of(cluster).of(i).claims]
        if local := next((location for location in locations if location.is_node), None):
            return RootCause("pinned", fact("local-volume", *claims, location=local.selector))
        return RootCause("nodes", fact("last-in-zone", *claims, location=locations[0].selector))
    if names_its_node(cluster, i):
        return RootCause("pinned", fact("node-name"))
    if plugin != names.NODE_AFFINITY:
        return None
    rule: FactRule = "selector-and-volumes-elsewhere" if locations else "selector-elsewhere"
    return RootCause("nodes", fact(rule, selector=selector_of(cluster, i)))


def _unmatched(filters: PodFilters, plugin: FilterPlugin, nodes: Bools) -> Fact:
    """Return why a permanent filter rejects all of `nodes`, which passed the filters before it."""
    cluster, i = filters.state.cluster, filters.pod
    if plugin.name == names.NODE_AFFINITY:
        return _unmatched_selector(cluster, i, nodes, filters.passing(plugin, ~nodes))
    message, shortfalls = filters.rejection(plugin, int(nodes.argmax()))
    if plugin.name in VOLUME_FILTERS:
        locations = locations_of(cluster, i)
        if empty := next(filter(None, (lack_of_nodes(cluster, each) for each in locations)), None):
            return empty
        if problem := unbound_claims(cluster, i, message, nodes) or next(unusable_objects(cluster, i), None):
            return problem
        if len(places := dict.fromkeys(location.selector for location in locations)) > 1:
            return fact("separate-volumes", also=_immediate_class(cluster, i), locations="; ".join(places))
    objects = [item.what for item in shortfalls]
    return fact("filter", *objects, message=message) if objects else fact("message", message)


def _immediate_class(cluster: Cluster, i: int) -> list[Fact]:
    """Return the fact, if any, that a StorageClass chose the zone of one of a pod's volumes."""
    if not (locations := locations_of(cluster, i)):
        return []
    classes = storage_of(cluster).classes
    used = (classes.get(class_of_volume(e.volume)) for e in locations if not e.is_node)
    dynamic = (each for each in used if each and each.provisioner != NO_PROVISIONER)
    immediate = [each.name for each in dynamic if each.volume_binding_mode == "Immediate"]
    return [fact("immediate-class", name) for name in immediate[:1]]


def _unmatched_selector(cluster: Cluster, i: int, reaching: Bools, selected: Bools) -> Fact:
    """Return why a pod selects none of the nodes `reaching` its volumes, given the `selected` others."""
    selector, locations = selector_of(cluster, i), locations_of(cluster, i)
    if selected.any() and locations and not any(location.is_node for location in locations):
        also = _immediate_class(cluster, i)
        return fact("zone-conflict", also=also, selector=selector, location=locations[0].selector)
    has_volumes = not reaching.all() and (locations or uses_unbound_claim(cluster, i))
    rule: FactRule = "selector-and-volumes" if has_volumes else "selector"
    places = [fact("volume-location", location=each.selector) for each in locations[:1] if selected.any()]
    return fact(rule, also=(*places, *missing_labels(cluster, i)), selector=selector)
