"""Find the numbers behind the cause of pod `i`: its nearest node, who holds that, and a second rule."""

from __future__ import annotations

from collections import Counter, defaultdict
from contextlib import suppress
from typing import TYPE_CHECKING, Final

import numpy as np

from ...framework.definitions import names
from ...framework.rules.composites import job_of, leaves_of
from ...framework.rules.groups import group_of
from ...models.kubernetes.requests import pod_requests
from ...models.lifecycle.daemons import belongs_to_node
from ...models.lifecycle.node_states import role_of
from ...models.lifecycle.owners import with_spec
from ...models.pending import MAX_NAMES, CauseDetails, GangSize, Holder, NoPreemption, Rejection
from .claims import device_facts, device_supplies
from .facts import fact
from .gangs import StuckMember, member_copies, stuck_member
from .guards import guard_against
from .pod_filters import PodFilters, filters_of
from .retry import Retry
from .retry_budget import BudgetSpentError
from .scopes import names_its_node
from .shortages import resource_supplies
from .supply import Supply, nearest_node

if TYPE_CHECKING:
    from collections.abc import Callable, Container, Iterator

    from ...framework.definitions.arrays import Bools
    from ...framework.index.podinfo import PodInfo
    from ...framework.plugins.base import FilterPlugin
    from ...framework.rules.groups import Group
    from ...framework.state.state import State
    from ...models.pending import Fact

_MAX_NODES: Final = 30
"""The number of nodes that are read one by one."""


def details_of(
    state: State,
    i: int,
    key_of: Callable[[int], str],
    among: Bools | None = None,
    only: Container[str | None] | None = None,
) -> CauseDetails | None:
    """Return the details of a pod that has eligible nodes; `key_of` names the pods.

    `only` names the filters to blame, if a conflict has shown that others do not matter.
    """
    if (filters := filters_of(state, i, among)) is None or not filters.eligible.any():
        return None
    plugin, nodes = filters.last_transient(filters.eligible, only)
    if plugin is not None:
        return _filter_details(filters, plugin, nodes, key_of)
    details = CauseDetails(pod=key_of(i), candidates=int(nodes.sum()))
    if stuck := stuck_member(state, i, nodes, filters.among):
        details = _member_details(stuck, key_of, only) or details
    sizes = (_gang_size(state, i, nodes, of(state.cluster, i)) for of in (job_of, group_of))
    return details.model_copy(update={"gang": next(filter(None, sizes), None)})


def _member_details(
    stuck: StuckMember, key_of: Callable[[int], str], only: Container[str | None] | None
) -> CauseDetails | None:
    """Return why a member fails beside the others, preferably on a node that other workloads fill."""
    state, pods, group = stuck.state, stuck.state.cluster.pods, group_of(stuck.state.cluster, stuck.pod)
    filters = filters_of(state, stuck.pod, stuck.nodes)
    if group is None or filters is None or not filters.eligible.any():
        return None
    plugin, nodes = filters.last_transient(filters.eligible, only)
    if plugin is None:
        return None
    others = set(_pods_on(state, nodes)).difference(group.members)
    strangers = [j for j in others if not belongs_to_node(pods[j].pod)]
    is_devices = plugin.name == names.DYNAMIC_RESOURCES
    strangers = [j for j in strangers if not is_devices or pods[j].pod.spec.resource_claims]
    shared = np.isin(np.arange(len(nodes)), state.node_of[strangers])
    unused = nodes & ~np.isin(np.arange(len(nodes)), state.node_of[list(group.members)])
    focus = next(each for each in (shared & unused, shared, unused, nodes) if each.any())
    details = _filter_details(filters, plugin, nodes, key_of, focus)
    ties = [fact("gang-claim", claim=tie.claims, location=tie.location)] if (tie := filters.tie) else []
    return details.model_copy(update={"beside": stuck.beside, "facts": (*ties, *details.facts)})


def _filter_details(
    filters: PodFilters,
    plugin: FilterPlugin,
    rejected: Bools,
    key_of: Callable[[int], str],
    focus: Bools | None = None,
) -> CauseDetails:
    """Return the numbers of a filter that has `rejected` the last nodes, on the nearest one in `focus`."""
    state, i, nodes = filters.state, filters.pod, rejected if focus is None else focus
    n, lacking, holders = _nearest(filters, plugin, nodes, key_of)
    facts: tuple[Fact, ...] = ()
    second = None
    if plugin.name == names.DYNAMIC_RESOURCES:
        if lacking and not lacking[0].allocatable[n] and focus is None:  # the nodes with some are full too
            nodes = filters.eligible & ~filters.passing(plugin, filters.eligible)
            n, lacking, holders = _nearest(filters, plugin, nodes, key_of)
        facts = device_facts(state, i, rejected)
    elif lacking:
        first = lacking[0]
        facts = (*_too_small(state, nodes, first, n), *_idle_relatives(state, i, first.resource))[:MAX_NAMES]
        if (lacking_others := nodes & (first.free >= first.needed)).any():
            second = _nearest_rejection(filters, plugin, lacking_others, key_of)
    return CauseDetails(
        pod=key_of(i),
        candidates=int(nodes.sum()),
        nearest=_rejection(filters, plugin, n),
        amounts=tuple(each.on(n) for each in lacking),
        holders=holders,
        second=second or _second_rule(filters, plugin, filters.among & ~rejected, key_of),
        facts=facts,
    )


def _rejection(filters: PodFilters, plugin: FilterPlugin, n: int) -> Rejection:
    message, shortfalls = filters.rejection(plugin, n)
    # A shortfall may list thousands of pods, of which its text names a few.
    missing = [
        {
            key: value[:MAX_NAMES] if isinstance(value, list) else value
            for key, value in item.document().items()
        }
        for item in shortfalls
    ]
    return Rejection(
        node=filters.state.cluster.node_names[n],
        plugin=plugin.name,
        missing=tuple(missing) or ({"what": plugin.name, "text": message},),
    )


def _nearest(
    filters: PodFilters, plugin: FilterPlugin, nodes: Bools, key_of: Callable[[int], str]
) -> tuple[int, list[Supply], tuple[Holder, ...]]:
    """Return the nearest of some nodes that a filter rejects, what it lacks, and who holds the first of that.

    Among equals, a node that other workloads fill comes before one with a member of the pod's own group.
    """
    state, i, supplies = filters.state, filters.pod, []
    if plugin.name == names.NODE_RESOURCES_FIT:
        supplies = resource_supplies(filters.data[plugin], state, nodes)
    elif plugin.name == names.DYNAMIC_RESOURCES:
        supplies = list(device_supplies(state, i, nodes))
    if not supplies:
        numbers = np.flatnonzero(nodes)[:_MAX_NODES].tolist()
        return min(numbers, key=lambda n: sum(item.gap for item in filters.rejection(plugin, n)[1])), [], ()
    group = job_of(state.cluster, i)
    hosts = state.node_of[list(group.members)].tolist() if group else []
    n, lacking = nearest_node(supplies, nodes, hosts)
    return n, lacking, _holders(state, i, (lacking or supplies)[0], n, key_of)


def _nearest_rejection(
    filters: PodFilters, plugin: FilterPlugin, nodes: Bools, key_of: Callable[[int], str]
) -> Rejection:
    n, lacking, holders = _nearest(filters, plugin, nodes, key_of)
    return _rejection(filters, plugin, n).model_copy(update={"holders": holders if lacking else ()})


def _too_small(state: State, nodes: Bools, supply: Supply, n: int) -> tuple[Fact, ...]:
    """Name the nodes that have more free than the nearest one, n, but could never hold the request."""
    is_small = supply.allocatable < supply.needed
    small = np.flatnonzero(nodes & is_small & ~is_small[n] & (supply.free > supply.free[n]))
    hosts = [state.cluster.node_names[k] for k in small[:MAX_NAMES]]
    return (fact("too-small", *hosts, count=len(small), resource=supply.resource),) if hosts else ()


def _idle_relatives(state: State, i: int, resource: str) -> Iterator[Fact]:
    """Yield the free amounts of a vendor's other resources, such as slices of the GPUs that pod i lacks."""
    cluster, (vendor, slash, _) = state.cluster, resource.partition("/")
    offers = [node.status.allocatable for node in cluster.nodes] if slash else []
    related = {name for offer in offers for name in offer if name.startswith(vendor + slash)}
    for name in sorted(related.difference(pod_requests(cluster.pods[i].pod))):
        used = Counter[int]()  # the index has only the resources that pending pods request
        for j in _pods_on(state, np.array([name in offer for offer in offers])):
            used[int(state.node_of[j])] += pod_requests(cluster.pods[j].pod).get(name, 0)
        amounts = (int(offer.get(name, 0)) - used[n] for n, offer in enumerate(offers))
        if free := {host: n for host, n in zip(cluster.node_names, amounts, strict=True) if n > 0}:
            hosts = list(free)[:MAX_NAMES]
            yield fact("idle-resource", *hosts, count=len(free), existing=sum(free.values()), resource=name)


def _pods_on(state: State, nodes: Bools) -> list[int]:
    pods: list[int] = np.flatnonzero((state.node_of >= 0) & nodes[state.node_of]).tolist()
    return pods


def _holders(
    state: State, i: int, supply: Supply, n: int, key_of: Callable[[int], str]
) -> tuple[Holder, ...]:
    """Return the pods that use most of a supply on node n, or their namespaces if they are many."""
    pods, usage, is_slots = state.cluster.pods, supply.usage(n), supply.resource == "pods"
    is_by_namespace = len(usage) > MAX_NAMES and (
        is_slots or any(pods[j].namespace != pods[i].namespace for j in usage)
    )
    largest, total = max(usage.values(), default=0), sum(usage.values())
    members: dict[str, list[int]] = defaultdict(list)
    for j, amount in usage.items():
        stands_out = state.terminating[j] or 4 * largest == 4 * amount > total
        members[pods[j].namespace if is_by_namespace and not stands_out else key_of(j)].append(j)
    holders = (
        Holder(
            name=name if len(group) > 1 else key_of(group[0]),
            amount=sum(usage[j] for j in group),
            pods=len(group),
            terminating=bool(state.terminating[group[0]]),
        )
        for name, group in members.items()
    )
    return tuple(sorted(holders, key=lambda holder: -holder.amount)[:MAX_NAMES])


def _second_rule(
    filters: PodFilters, plugin: FilterPlugin, others: Bools, key_of: Callable[[int], str]
) -> Rejection | None:
    """Return a node that `plugin` accepts, and the one other filter that rejects it, or else the first."""
    if filters.tie:
        others = others & filters.tie.nodes
    # Skip the nodes that were never meant, if the filter is expensive or the pod names its nodes.
    if plugin.skips_rejected_nodes or names_its_node(filters.state.cluster, filters.pod):
        others = others & filters.suitable
    if not (nodes := filters.passing(plugin, others)).any():
        return None
    plugins = [each for each in (*filters.permanent, *filters.transient) if each is not plugin]
    rejects = np.array([nodes & ~filters.passing(each, nodes) for each in plugins] or [nodes & False])
    counts = rejects.sum(axis=0)
    if not counts.any():
        return None
    ties = np.flatnonzero(counts == counts[counts > 0].min())
    nearest = ties[np.argsort(~filters.suitable[ties], kind="stable")][
        :_MAX_NODES
    ].tolist()  # selected ones first
    n = min(nearest, key=lambda n: role_of(filters.state.cluster.nodes[n]) is not None)
    if plugin.name == names.NODE_RESOURCES_FIT and counts[n] > 1:  # such a node is no alternative
        return None
    return _nearest_rejection(
        filters, plugins[int(rejects[:, n].argmax())], np.arange(len(nodes)) == n, key_of
    )


def _are_alike(one: PodInfo, other: PodInfo) -> bool:
    """Whether two pods have the same rules, apart from their claims or their subgroups."""
    if one.cls_ignoring_claims == other.cls_ignoring_claims:
        return True
    group = other.pod.spec.scheduling_group
    return (
        one.pod.spec.scheduling_group != group
        and with_spec(one.pod, scheduling_group=group).spec == other.pod.spec
    )


def _gang_size(state: State, i: int, nodes: Bools, group: Group | None) -> GangSize | None:
    """Return the size of a gang of equal pods, if the capacity of `nodes` is what it lacks."""
    cluster = state.cluster
    if group is None or not all(_are_alike(cluster.pods[i], cluster.pods[j]) for j in group.pending):
        return None
    needed = sum(
        max(leaf.quorum - sum(int(state.node_of[j] >= 0) for j in leaf.members), 0)
        for leaf in leaves_of(group)
    )
    copies = member_copies(state, i, group, nodes)
    sizes = {"": int(copies.sum())}
    for key in group.topology_keys:
        ids = cluster.domains(key).ids
        sizes[key] = int(np.bincount(ids[ids >= 0], copies[ids >= 0]).max(initial=0))
    key = "" if sizes[""] < needed else min(sizes, key=sizes.__getitem__)
    return (
        GangSize(group=group.key, needed=needed, fitting=sizes[key], key=key) if sizes[key] < needed else None
    )


def no_preemption(state: State, details: CauseDetails) -> NoPreemption | None:
    """Return why kube-scheduler, having ended in a state, preempts nothing for a pod that lacks capacity.

    It is None if nobody would expect preemption, as in a cluster without priorities.
    """
    cluster, i = state.cluster, state.cluster.pod_index[details.pod]
    info, filters = cluster.pods[i], filters_of(state, i)
    if (
        filters is None
        or cluster.snapshot.limits.has_user_limits
        or info.pod.spec.queueing
        or group_of(cluster, i)
    ):
        return None
    nodes, demand = filters.last_transient(filters.eligible)[1], np.array(info.request)
    lower: dict[int, list[int]] = defaultdict(list)
    for j in _pods_on(state, nodes):
        if cluster.pods[j].priority < info.priority:
            lower[int(state.node_of[j])].append(j)
    if not lower:
        has_priority = info.priority or info.pod.spec.priority_class_name
        return NoPreemption(reason="priority", priority=info.priority) if has_priority else None
    if info.pod.spec.preemption_policy == "Never":
        return NoPreemption(reason="policy", priority=info.priority)
    for n, victims in lower.items():
        freed = np.sum([cluster.pods[j].usage for j in victims], axis=0)
        if (demand <= cluster.allocatable[:, n] - state.requested[:, n] + freed)[demand > 0].all():
            with suppress(BudgetSpentError):
                return guard_against(Retry(state), i)
            return None
    return NoPreemption(reason="too-little", priority=info.priority)
