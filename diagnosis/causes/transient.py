"""Find the cause of a pod whose eligible nodes lack capacity, or break a rule about other pods."""

from __future__ import annotations

from contextlib import suppress
from typing import TYPE_CHECKING, Final

import numpy as np

from ...framework.definitions import names
from ...framework.index.caches import Dependency, cached
from ...models.lifecycle.owners import Owners, owner_key
from .claims import requested_devices, unmet_constraint
from .facts import RootCause, fact
from .lift import Lift
from .missing import (
    missing_topology_label,
    partial_topology_keys,
    unlabelled_nodes,
    unmet_fallback,
)
from .pod_filters import CAPACITY_FILTERS, PodFilters
from .retry_budget import BudgetSpentError
from .scopes import names_its_node, scope_of
from .shortages import shortage
from .volume_locations import locations_of

if TYPE_CHECKING:
    from ...framework.definitions.arrays import Bools
    from ...framework.index.cluster import Cluster
    from ...framework.plugins.base import FilterPlugin
    from ...models.fact_rules import FactRule
    from ...models.pending import Fact
    from .retry import Retry

# The rule of each filter that depends on other pods, and the special rules that a shortfall's fact marks.
_CONSTRAINTS: Final[dict[str, FactRule]] = {
    names.POD_TOPOLOGY_SPREAD: "spread",
    names.INTER_POD_AFFINITY: "anti-affinity",
    names.NODE_PORTS: "host-port",
    names.NODE_VOLUME_LIMITS: "absent-driver",
    names.VOLUME_RESTRICTIONS: "volume-in-use",
    names.QUEUE_QUOTA: "queue-quota",
}
_SPECIAL_CONSTRAINTS: Final[dict[tuple[str, str], FactRule]] = {
    (names.POD_TOPOLOGY_SPREAD, "minDomains"): "min-domains",
    (names.INTER_POD_AFFINITY, "selector"): "affinity",
    (names.NODE_VOLUME_LIMITS, "limit"): "volume-limit",
}
_RULE_NAMES: Final = {
    names.POD_TOPOLOGY_SPREAD: "topology spread",
    names.INTER_POD_AFFINITY: "inter-pod affinity",
    names.NODE_PORTS: "host ports",
    names.QUEUE_QUOTA: "the queue's quota",
}


def transient_cause(filters: PodFilters, retry: Retry) -> RootCause | None:
    """Return the cause if the transient filters reject all eligible nodes."""
    plugin, nodes = filters.last_transient(filters.eligible)
    if plugin is None:
        return None
    cause = _filter_cause(filters, retry, plugin, nodes)
    if cause.fact.scope and (others := _other_rules(filters, plugin)):
        scope = fact("allowed-nodes", scope=cause.fact.scope, constraint=" and ".join(others))
        is_permanent = cause.kind == "size" and not nodes[filters.eligible].all()
        cause = RootCause(
            "constraint" if is_permanent else cause.kind, cause.fact.model_copy(update={"scope": scope})
        )
    if filters.rules and len(filters.transient) > 1:
        with suppress(BudgetSpentError):
            is_capacity = plugin.name in CAPACITY_FILTERS
            further = _after_preemption(filters, retry) if is_capacity else _behind(filters, retry, plugin)
            return cause.with_facts(further) if further else cause
    return cause


def _behind(filters: PodFilters, retry: Retry, rule: FilterPlugin) -> Fact | None:
    """Return the next cause if lifting a rule does not suffice, even with preemption."""
    rest = filters.lifted(Lift(filters=filters.lift.filters | {rule.name}))
    if np.count_nonzero(rest.feasible()):
        return None
    gone = retry.victims_of(filters.pod)
    if gone and np.count_nonzero(retry.nodes_alone(filters.pod, rest.lift._replace(gone=gone))):
        return None
    further = transient_cause(rest, retry)
    return further and fact("further-cause", also=[further.fact])


def _after_preemption(filters: PodFilters, retry: Retry) -> Fact | None:
    """Return the rule that keeps a pod off the capacity that it could free by preemption."""
    i = filters.pod
    if filters.lift.filters or not (gone := retry.victims_of(i)):
        return None
    retry.budget.spend_on_filters()
    if (after := retry.filters(i, retry.without(gone))) is None:
        return None
    rule, nodes = after.last_transient(after.eligible)
    if rule is None or rule not in after.rules or not retry.helps(i, Lift(filters=frozenset({rule.name}))):
        return None
    return fact("after-preemption", also=[_filter_cause(after, retry, rule, nodes).fact])


def _other_rules(filters: PodFilters, plugin: FilterPlugin) -> list[str]:
    """Name the rules that reject the eligible nodes that have capacity, and pass the blamed filter."""
    if not (rules := [each for each in filters.rules if each is not plugin]):
        return []
    deciding = (each for each in filters.transient if each not in rules)
    obstacle, nodes = filters.narrow(deciding, filters.eligible)
    rejecting = (
        each.name for each in rules if not obstacle and (nodes & ~filters.passing(each, nodes)).any()
    )
    return [_RULE_NAMES.get(name, name) for name in rejecting]


def _filter_cause(filters: PodFilters, retry: Retry, plugin: FilterPlugin, nodes: Bools) -> RootCause:
    """Return why a transient filter rejects all of `nodes`."""
    state, cluster, i = filters.state, filters.state.cluster, filters.pod
    partial_keys = partial_topology_keys(cluster, i, filters.names)
    if label := missing_topology_label(cluster, partial_keys, nodes):
        return RootCause("nodes", label).with_facts(*_helpful_fallback(retry, i, str(label.values["key"])))
    if plugin.name == names.NODE_RESOURCES_FIT:
        return shortage(filters.data[plugin], state, i, nodes)
    scope = scope_of(cluster, i)
    if plugin.name == names.DYNAMIC_RESOURCES:
        too_few = fact("devices", requested_devices(state, i), scope=scope)
        return RootCause("capacity", unmet_constraint(state, i, nodes) or too_few)
    n_labels = sum((nodes & cluster.domains(key).present for key in partial_keys), start=nodes.view(np.uint8))
    _, shortfalls = filters.rejection(plugin, int(n_labels.argmax()))
    if plugin.name not in _CONSTRAINTS or not shortfalls:
        return RootCause("constraint", fact("other-filter", scope=scope, subject=plugin.name))
    shortfall = max(shortfalls, key=lambda each: "minDomains" in each.facts)
    numbers = dict(shortfall.facts)
    if "minDomains" in numbers and not np.count_nonzero(
        filters.lifted(Lift(min_domains=True)).passing(plugin, nodes)
    ):
        del numbers["minDomains"]  # the skew is too large in any case
    special = (rule for key in numbers if (rule := _SPECIAL_CONSTRAINTS.get((plugin.name, key))))
    rule = next(special, _CONSTRAINTS[plugin.name])
    keys = {"min-domains": ("minDomains", "domains"), "affinity": ("selector",)}.get(rule, ())
    has_holder = rule in ("host-port", "anti-affinity") and numbers.get("pods")
    also = _holder_facts(cluster, i, numbers["pods"][0], rule) if has_holder else []
    if plugin.name == names.POD_TOPOLOGY_SPREAD:
        also += _helpful_fallback(retry, i, shortfall.what)
        also += filter(None, [unlabelled_nodes(cluster, shortfall.what, nodes)])
    values = {key: numbers[key] for key in keys}
    return RootCause("constraint", fact(rule, scope=scope, also=also, subject=shortfall.what, **values))


def _helpful_fallback(retry: Retry, i: int, key: str) -> list[Fact]:
    """Return the unmet `fallbackCriteria` of the spread over a key, if pod i would fit after a fallback."""
    with suppress(BudgetSpentError):
        if (facts := list(unmet_fallback(retry.cluster, i, key))) and retry.helps(i, Lift(fallbacks=True)):
            return facts
    return []


def _holder_facts(cluster: Cluster, i: int, holder_key: str, rule: FactRule) -> list[Fact]:
    """Return how a pod gets past the one that keeps it off a node by a host port or anti-affinity."""
    pair = cluster.pods[i], cluster.pods[cluster.pod_index[holder_key]]
    pod, holder = (each.pod for each in pair)
    if pod.metadata.controller and owner_key(pod) == owner_key(holder):
        is_free = not (names_its_node(cluster, i) or locations_of(cluster, i))
        return [fact("own-replica")] if is_free else []
    workload = _owners(cluster).kinds.revision_owner(pod)
    if workload and workload == _owners(cluster).kinds.revision_owner(holder):
        return [] if holder.is_terminating else [fact("other-revision")]
    name = _owners(cluster).workload_name(holder) or holder_key  # a workload would recreate the pod
    if rule == "host-port":
        return [fact("taken-port", name)]
    terms = (term for each in pair for term in each.terms.required_anti_affinity)
    is_broad = any(all(t.matches_existing_pod(each.namespace, each.labels) for each in pair) for t in terms)
    is_other = pod.metadata.controller and name != _owners(cluster).workload_name(pod)
    return [fact("broad-selector", name)] if is_broad and is_other else []


@cached(Dependency.SNAPSHOT)
def _owners(cluster: Cluster) -> Owners:
    return Owners(cluster.snapshot)
