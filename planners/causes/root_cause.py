"""Find the root cause of one pod that has no node. Every command takes its negative answers from here.

kube-scheduler's message counts each node under the first filter that rejects it, which mixes the real cause
with nodes that were never candidates. Here the filters narrow the set of nodes in a fixed order: permanent
rules first, then free capacity, then rules about other pods. The filter that removes the last node is the
cause.
"""

from __future__ import annotations

import re
from typing import TYPE_CHECKING, Any, Final, NamedTuple

import numpy as np

from ...framework.cycle.node_rules import node_rules_key
from ...framework.cycle.runtime import framework_for
from ...framework.definitions import names
from ...framework.index.caches import Dependency, cached, recently_used
from ...framework.index.shortfalls import format_condition, format_taint
from ...framework.rules.composites import gang_of
from ...framework.rules.groups import group_of
from ...framework.runs.quota_causes import quota_causes
from ...framework.volumes.pod_volumes import uses_of
from ...framework.volumes.storage import storage_of
from ...models.kubernetes.queueing import UNQUEUED
from ...models.kubernetes.storage import class_of_volume
from ...models.lifecycle.daemons import is_daemon
from ...models.lifecycle.node_states import CORDONED, FARGATE, is_control_plane, role_of, role_of_mark
from ...models.lifecycle.owners import owner_key
from .extended_resources import is_split, nodes_with_unhealthy_devices
from .missing import (
    missing_claim_template,
    missing_label_remedy,
    missing_topology_label,
    partial_topology_keys,
    unmatched_device_request,
)
from .pod_filters import PERMANENT_FILTERS, TAINT_FILTERS, VOLUME_FILTERS, PodFilters
from .unavailable_nodes import (
    bootstrap_remedy,
    describe_issues,
    describe_issues_of_mask,
    first_names,
    likeliest_host,
    node_issues,
    rejecting_only_for_issues,
    reserving_taint,
    unreserved_with_issues,
)
from .unbound_claims import (
    CREATE_OBJECT,
    UnboundClaims,
    needs_free_volume,
    unbound_claims,
    uses_unbound_claim,
)
from .volume_locations import is_in_location, location_of

if TYPE_CHECKING:
    from collections.abc import Hashable, Iterator, Sequence

    from ...framework.definitions.arrays import Bools
    from ...framework.index.cluster import Cluster
    from ...framework.index.shortfalls import Shortfall
    from ...framework.plugins.base import FilterPlugin
    from ...framework.plugins.node_resources_fit import ResourceRequests
    from ...framework.state.state import State
    from ...models.kubernetes.label_selectors import NodeSelectorTerm
    from ...models.kubernetes.storage import PersistentVolume
    from ...models.pending import CauseKind


class RootCause(NamedTuple):
    """The kind and description of a cause.

    Only the part `name` of the text may differ between the replicas of a workload, which share one cause.
    `remedy` says what to do if no step of `suggest` can help.
    """

    kind: CauseKind
    text: str
    name: str = ""
    remedy: str = ""

    def document(self) -> dict[str, str]:
        """Return it as a JSON value."""
        return {"kind": self.kind, "text": self.text} | ({"remedy": self.remedy} if self.remedy else {})


# How a cause names each filter that depends on other pods; `{}` is the subject of its first shortfall.
_CONSTRAINTS: Final = {
    names.POD_TOPOLOGY_SPREAD: "topology spread over {}",
    names.INTER_POD_AFFINITY: "pod anti-affinity over {}",
    names.NODE_PORTS: "{}, which is in use,",
    names.NODE_VOLUME_LIMITS: "the limit on attached volumes of {}",
    names.VOLUME_RESTRICTIONS: "a volume in use by another pod ({})",
    names.QUEUE_QUOTA: "their queue's quota",
}
_MAX_NODE_SETS: Final = 64
_SUMMED: Final = "summed over their containers"
_POD_AFFINITY: Final = "pod affinity to pods"
# kube-scheduler's plugins report a missing object only in their messages.
_MISSING_OBJECT: Final = re.compile(
    r"(class|claim|volume)\b.*(does not exist|not found)|non-existent|could not find", re.IGNORECASE
)
# The label of the pods by which k3s and RKE2 publish a Service's ports on every node.
_SERVICE_PROXY: Final = "svccontroller.k3s.cattle.io/svcname"
_POST_FILTER: Final = re.compile(r" (no new claims to deallocate|preemption:).*")
_QUOTED_NAME: Final = re.compile(r'"[^"]*"')
_REQUIRED_NODE_NAME: Final = re.compile(r"(?:kubernetes\.io/hostname|metadata\.name)(?:=| in )")


def root_cause(cluster: Cluster, state: State, i: int, among: Bools | None = None) -> RootCause:
    """Return why pod i has no node in a state, such as the last of a round.

    For the replacement of a moved pod, `among` is the mask of the nodes that are not being emptied.
    """
    if held := _held(cluster, i):
        return held
    if i in state.nominated:
        return RootCause("terminating", "waiting for terminating pods on their nominated node")
    if not cluster.n_nodes:
        verdict = cluster.pods[i].pod.condition("PodScheduled")
        if verdict and verdict.message and not verdict.message.startswith("no nodes available"):
            message = " ".join(_POST_FILTER.sub("", verdict.message).split())
            return RootCause("nodes", f"the input has no Nodes, but their scheduler reported: {message}")
        return RootCause("nodes", "the cluster has no nodes")
    framework = framework_for(cluster, i)
    cycle = framework.pre_filter(state, i)
    rejection = cycle.rejected or framework.binding_error(state, i)
    if rejection is not None and rejection.plugin != names.QUEUE_QUOTA:
        return _rejected(cluster, i, rejection.message)
    filters = PodFilters(state, i, cycle)
    if names.DYNAMIC_RESOURCES in filters.order.names and (request := unmatched_device_request(cluster, i)):
        return RootCause(
            "rejected", request, remedy="correct the request, or check the driver's ResourceSlices"
        )
    if exceeded := quota_causes(cluster, state, i):
        return RootCause("quota", f"over quota: {exceeded[0].what}")
    if rejection is not None:
        return RootCause("quota", rejection.message)
    suitable = filters.suitable if among is None else filters.suitable & among
    nodes = suitable & filters.tolerated
    if not np.count_nonzero(nodes):
        return _permanent_cause(filters, cycle.excluded_nodes, among)
    if cause := _transient_cause(filters, nodes, suitable):
        return cause
    if state.nominated and not len(framework.filter_all(state, i, nominated=True).feasible):
        return RootCause("terminating", "the nodes that fit are reserved for nominated pods")
    if gang_of(cluster, i) is not None or group_of(cluster, i) is not None:
        return RootCause("gang", "each fits alone, but their pod group does not fit as a whole")
    return RootCause("order", "each fits on free capacity that this plan leaves unused")


def _permanent_cause(filters: PodFilters, excluded: Bools | None, among: Bools | None) -> RootCause:
    """Return the cause if no node passes all permanent filters; PreFilter has `excluded` some by name."""
    state, cluster, i = filters.state, filters.state.cluster, filters.pod
    nodes = np.ones(cluster.n_nodes, dtype=np.bool_) if among is None else among
    if not nodes.any():
        return RootCause("nodes", "no other node is left")
    if excluded is not None and not (nodes := nodes & ~excluded).any():
        if excluded.all():
            return RootCause("nodes", "the node that they name does not exist")
        return _confined(cluster, i, "") or RootCause("pinned", "they can run only on their own node")
    for plugin in filters.order.permanent:
        if plugin.name in TAINT_FILTERS:  # these come last
            break
        if not np.count_nonzero(passing := filters.passing(plugin, nodes)):
            is_confined = among is not None and filters.passing(plugin, ~among).any()
            confinement = _confined(cluster, i, plugin.name) if is_confined else None
            return confinement or _cause_of(plugin, filters.data[plugin], state, i, nodes)
        nodes = passing
    cause = _tainted(cluster, i, nodes)
    if among is not None and role_of(cluster.nodes[likeliest_host(cluster, among)]):
        return cause._replace(text=f"no other worker is left, and {cause.text}")
    return cause


def _transient_cause(filters: PodFilters, nodes: Bools, suitable: Bools) -> RootCause | None:
    """Describe the filter that removes the last of `nodes`, which pass the permanent ones; None if none does.

    `suitable` has the nodes that are left before cordons and taints count.
    """
    state, cluster, i = filters.state, filters.state.cluster, filters.pod
    topology_keys = partial_topology_keys(cluster, i, filters.order.names)
    resources: tuple[FilterPlugin, Bools] | None = None  # NodeResourcesFit, and the nodes before it
    for plugin in filters.order.transient:
        if label := missing_topology_label(cluster, topology_keys, nodes):
            return RootCause("nodes", label)
        if not np.count_nonzero(passing := filters.passing(plugin, nodes)):
            break
        if plugin.name == names.NODE_RESOURCES_FIT:
            resources = plugin, nodes
        nodes = passing
    else:
        return None
    cause = _cause_of(plugin, filters.data[plugin], state, i, nodes)
    if resources and cause.text.startswith(_POD_AFFINITY):
        fit, eligible = resources
        full_nodes = eligible & ~filters.passing(fit, eligible)
        if (allowed := filters.passing(plugin, full_nodes)).any():
            shortage = _shortage(filters.data[fit], state, i, allowed).text
            cause = cause._replace(text=f"{cause.text}; where it holds, {shortage}")
    return _with_unavailable_nodes(cause, filters, suitable)


def _tainted(cluster: Cluster, i: int, nodes: Bools) -> RootCause:
    """Describe why cordons and taints reject all of `nodes`: a node's issue, or else a worker's taint."""
    eligible = _eligible(cluster, i)
    issues = node_issues(cluster)
    if all(issues.get(int(n)) == (CORDONED,) for n in np.flatnonzero(nodes)):
        return RootCause("nodes", f"all {eligible} are cordoned", remedy=CORDONED.remedy)
    if unavailable := unreserved_with_issues(cluster, i, nodes):
        text, remedy = describe_issues(cluster, unavailable)
        remedy = "; ".join(filter(None, (bootstrap_remedy(cluster, i, unavailable[0]), remedy)))
        return RootCause("nodes", f"none of the {eligible} is available: {text}", remedy=remedy)
    n = likeliest_host(cluster, nodes)
    if all(
        cluster.nodes[int(m)].metadata.labels.get(FARGATE[0]) == FARGATE[1] for m in np.flatnonzero(nodes)
    ):
        text = f"all {eligible} belong to Fargate, which runs only pods that matched a profile when created"
        remedy = "create a Fargate profile that selects the pods and then recreate them, or add EC2 nodes"
        return RootCause("nodes", text, remedy=remedy)
    taint = reserving_taint(cluster, i, n)
    example = f" such as {format_taint(taint)}" if taint else ""
    text, remedy = describe_issues(cluster, [n] if n in issues else [])
    also = f"; also, {text}" if text else ""
    if taint and role_of_mark(taint.key, taint.value) and all(map(is_control_plane, cluster.nodes)):
        no_worker = "add a worker, or remove the taint so that the control plane runs pods"
        remedy = "; ".join(filter(None, (no_worker, remedy)))
    return RootCause("nodes", f"taints{example} exclude all {eligible}{also}", remedy=remedy)


def _with_unavailable_nodes(cause: RootCause, filters: PodFilters, nodes: Bools) -> RootCause:
    """Add to a cause those of `nodes` that would take the pod but for their issues."""
    unavailable = rejecting_only_for_issues(filters, nodes)
    if not np.count_nonzero(unavailable):
        return cause
    text, remedy = describe_issues_of_mask(filters.state.cluster, unavailable)
    return RootCause(
        cause.kind, f"{cause.text}; they would fit, but {text}", cause.name, remedy or cause.remedy
    )


def _confined(cluster: Cluster, i: int, plugin: str) -> RootCause | None:
    """Describe a moved pod that a filter accepts only on nodes that are being emptied, if possible."""
    if plugin != names.NODE_AFFINITY and (locations := _locations(cluster, i)):
        claims = ", ".join(use.key for use in uses_of(cluster).of(i).claims)
        if local := next(filter(_is_node, locations), ""):
            remedy = "stop the pod until its node returns, or recreate the claim, which loses its data"
            return RootCause("pinned", f"their local volumes ({claims}) are on {local}", claims, remedy)
        text = f"their volumes ({claims}) are in {locations[0]}, which has no other node"
        return RootCause("nodes", text, claims, f"add a node in {locations[0]}")
    if _names_its_node(cluster, i):
        return RootCause("pinned", "they select their node by name", remedy="change their node selector")
    if plugin != names.NODE_AFFINITY:
        return None
    scope = "no other node that reaches their volumes" if _locations(cluster, i) else "no other node"
    return RootCause("nodes", f"{scope} matches {_selector(cluster, i) or 'their node affinity'}")


def _held(cluster: Cluster, i: int) -> RootCause | None:
    """Return why the scheduler does not try a pod; None if it does."""
    info = cluster.pods[i]
    if gates := [gate.name for gate in info.pod.spec.scheduling_gates]:
        if reason := (info.pod.spec.queueing or UNQUEUED).held:
            return RootCause("held", reason)
        remedy = (
            "" if gates[0].startswith("kubestow/") else "check the controller that set the gate, or remove it"
        )
        return RootCause("held", f"held by scheduling gate {', '.join(gates)}", remedy=remedy)
    if info.scheduler not in cluster.profiles:
        remedy = "correct schedulerName, or pass --scheduler-profile if that scheduler runs"
        return RootCause(
            "held", f"no scheduler profile matches schedulerName {info.scheduler}", remedy=remedy
        )
    group = group_of(cluster, i)
    if group is not None and not group.enqueued:
        text = f"pod group {group.key} is not tried: {group.waiting_reason}"
        return RootCause("held", text, group.key, "create the group and all the members that it needs")
    return None


def _rejected(cluster: Cluster, i: int, message: str) -> RootCause:
    """Describe a rejection before any node is tried, with the object that its message may omit."""
    if "ResourceClaim not created" in message and (template := missing_claim_template(cluster, i)):
        return RootCause(
            "rejected", f"ResourceClaimTemplate {template} does not exist", template, CREATE_OBJECT
        )
    if "unbound immediate" in message and (claims := unbound_claims(cluster, i)):
        return _unbound("rejected", message, claims)
    if message.endswith("is being deleted"):
        remedy = "delete the pods that use the claim, so that it can go, and then create it again"
        return RootCause("rejected", message, next(iter(_QUOTED_NAME.findall(message)), ""), remedy)
    remedy = CREATE_OBJECT if _MISSING_OBJECT.search(message) else ""
    return RootCause("rejected", message, next(iter(_QUOTED_NAME.findall(message)), ""), remedy)


def _unbound(kind: CauseKind, message: str, unbound: UnboundClaims) -> RootCause:
    """Describe the PersistentVolumeClaims that get no volume."""
    return RootCause(kind, f"{message}: {unbound.claims} ({unbound.reason})", unbound.claims, unbound.remedy)


def _cause_of(plugin: FilterPlugin, data: Any, state: State, i: int, nodes: Bools) -> RootCause:
    """Describe a filter that rejects all of `nodes`, which passed the filters before it."""
    cluster = state.cluster
    if plugin.name == names.NODE_RESOURCES_FIT:
        return _shortage(data, state, i, nodes)
    if plugin.name == names.DYNAMIC_RESOURCES:
        return RootCause(
            "capacity", f"no free devices for their claims on {_node_scope(cluster, i).eligible}"
        )
    node_state = plugin.fork(data, state, i, int(nodes.argmax()))
    verdict = plugin.check(node_state)
    shortfalls = plugin.shortfalls(node_state, verdict, state, i) if verdict else ()
    if plugin.name not in PERMANENT_FILTERS:
        rule = _rule(plugin.name, shortfalls)
        remedy = (
            _port_remedy(cluster, i, shortfalls[0]) if plugin.name == names.NODE_PORTS and shortfalls else ""
        )
        return RootCause(
            "constraint", f"{rule} excludes every eligible node with free capacity", remedy=remedy
        )
    is_volume_filter = plugin.name in VOLUME_FILTERS
    if is_volume_filter and (locations := _empty_locations(cluster, i)):
        remedy = "add a node there, or recreate the PersistentVolumeClaim, which loses its data"
        if _is_node(locations[0]):
            text = f"their local volumes are on nodes that do not exist: {locations[0]}"
            return RootCause("nodes", text, locations[0], remedy)
        return RootCause("nodes", f"their volumes are in {locations[0]}, which has no nodes", remedy=remedy)
    if plugin.name == names.NODE_AFFINITY:
        if not nodes.all() and (
            conflict := _zone_conflict(cluster, i, plugin.filter_passed(data, state, i, ~nodes) == 0, nodes)
        ):
            return conflict
        scope = (
            "no node that reaches their volumes"
            if not nodes.all() and (_locations(cluster, i) or uses_unbound_claim(cluster, i))
            else "no node"
        )
        text = f"{scope} matches {_selector(cluster, i) or 'their node affinity'}"
        return RootCause("nodes", text, remedy=missing_label_remedy(cluster, i))
    message = ", ".join(plugin.reasons(node_state, verdict))
    if is_volume_filter and (claims := unbound_claims(cluster, i, nodes)):
        return _unbound("nodes", message, claims)
    objects = ", ".join(item.what for item in shortfalls)
    if is_volume_filter and len(places := list(dict.fromkeys(_locations(cluster, i)))) > 1:
        remedy = "recreate one of the claims beside the other's volume, and copy its data"
        return RootCause("nodes", f"no node reaches all their volumes: {'; '.join(places)}", remedy=remedy)
    remedy = CREATE_OBJECT if _MISSING_OBJECT.search(message) else ""
    return RootCause("nodes", f"{message}: {objects}" if objects else message, objects, remedy)


def _port_remedy(cluster: Cluster, i: int, taken: Shortfall) -> str:
    """Say how a pod can get a host port that another pod holds."""
    info, holder = cluster.pods[i], cluster.pods[cluster.pod_index[taken.facts["pods"][0]]]
    if info.pod.metadata.owner_references and owner_key(info.pod) == owner_key(holder.pod):
        return "" if _names_its_node(cluster, i) else "add a node for each further replica, or run fewer"
    port = "port of their LoadBalancer Service" if _SERVICE_PROXY in info.pod.metadata.labels else "host port"
    more_nodes = "" if _names_its_node(cluster, i) else ", or add a node"
    return f"change the {port}, or take it from pods such as {holder.key}{more_nodes}"


def _zone_conflict(cluster: Cluster, i: int, selected: Bools, reaching: Bools) -> RootCause | None:
    """Return the cause if a pod's `selected` nodes are not among those `reaching` its zonal volumes."""
    locations = _locations(cluster, i)
    if not locations or any(map(_is_node, locations)) or not selected[~reaching].any():
        return None
    selector = _selector(cluster, i) or "their node affinity"
    text = f"no node that reaches their volumes matches {selector}: the volumes are in {locations[0]}"
    remedy = "add such a node there, or recreate the claim, which loses its data"
    classes = storage_of(cluster).classes
    for name in map(class_of_volume, _bound_volumes(cluster, i)):
        if name in classes and classes[name].volume_binding_mode == "Immediate":
            text += f", which StorageClass {name} chose without regard to the pod (Immediate)"
            remedy += ", with a class that has volumeBindingMode: WaitForFirstConsumer"
            break
    return RootCause("nodes", text, remedy=remedy)


def _rule(plugin: str, shortfalls: Sequence[Shortfall]) -> str:
    """Name the rule by which a filter rejects a node."""
    if plugin not in _CONSTRAINTS or not shortfalls:
        return f"the filter {plugin}"
    subject, facts = shortfalls[0].what, shortfalls[0].facts
    if "selector" in facts:
        return f"{_POD_AFFINITY} {facts['selector']} over {subject}"
    if "minDomains" in facts:
        subject += f" (minDomains {facts['minDomains']}, but {facts['domains']} eligible)"
    if plugin == names.NODE_VOLUME_LIMITS and "limit" not in facts:
        return f"the missing CSI driver {subject}"
    return _CONSTRAINTS[plugin].format(subject)


def _absent_resource_remedy(resource: str) -> str:
    """Return how to make a node offer a resource. The kubelet itself reports all but extended resources."""
    if resource == "ephemeral-storage":
        return "remove that request and limit, or enable the kubelet's localStorageCapacityIsolation"
    if resource.startswith("hugepages-"):
        return "reserve huge pages of that size on a node, and restart its kubelet"
    if resource in ("cpu", "memory"):
        return "check the Nodes' status.allocatable"
    return "check the resource's name and its device plugin, or add such a node"


class _LargestAmounts(NamedTuple):
    """The largest amounts on any of some nodes; the lists are by resource."""

    allocatable: list[int]
    free: list[int]
    free_slots: int


def _largest_amounts(state: State, nodes: Bools) -> _LargestAmounts:
    """Return the largest amounts on some nodes, at least one. Many pods ask about the same nodes."""
    cluster = state.cluster

    def compute() -> _LargestAmounts:
        allocatable = cluster.allocatable[:, nodes]
        return _LargestAmounts(
            allocatable.max(axis=1).tolist(),
            (allocatable - state.requested[:, nodes]).max(axis=1).tolist(),
            int((cluster.allowed_pods - state.pod_count)[nodes].max()),
        )

    key = state.version, np.packbits(nodes).tobytes()
    return recently_used(_amounts_by_nodes(cluster), key, compute, _MAX_NODE_SETS)


@cached(Dependency.NODES)
def _amounts_by_nodes(cluster: Cluster) -> dict[tuple[int, bytes], _LargestAmounts]:
    return {}


def _shortage(requests: ResourceRequests, state: State, i: int, nodes: Bools) -> RootCause:
    """Name the resources of which `nodes`, those that passed the earlier filters, have too little.

    A request above the allocatable amount of every such node is reported first. Otherwise the cause is a lack
    of free capacity.
    """
    cluster = state.cluster
    eligible, is_named, is_pinned = _node_scope(cluster, i)
    # Requests that devices serve are not checked against the node's allocatable amounts.
    checked = [
        (r, demand)
        for r, demand, served in zip(requests.rows, requests.amounts, requests.served_by_devices, strict=True)
        if not served
    ]
    for r, demand in checked:
        if hosts := nodes_with_unhealthy_devices(state, r, demand, nodes):
            text = f"unhealthy devices: the allocatable {cluster.resources[r]} of {hosts} is below capacity"
            return RootCause("nodes", text, remedy="check the devices and the log of their device plugin")
    largest = _largest_amounts(state, nodes)
    if absent := [cluster.resources[r] for r, _ in checked if not largest.allocatable[r]]:
        remedy = "; ".join(dict.fromkeys(map(_absent_resource_remedy, absent)))
        return RootCause("size", f"none of the {eligible} offers {' or '.join(absent)}", remedy=remedy)
    oversized = [cluster.resources[r] for r, demand in checked if largest.allocatable[r] < demand]
    if oversized:
        text = f"request more {' and '.join(oversized)} than any of the {eligible} has"
        if split := next((name for name in oversized if is_split(cluster.pods[i].pod, name)), ""):
            remedy = f"request {split} in fewer containers, which do not share it, or add a node with more"
            return RootCause("size", f"{text}, {_SUMMED}", _SUMMED, remedy)
        shortage = RootCause("size", text)
        return _on_named_nodes(shortage, cluster, i, nodes) if is_named else shortage
    short = {cluster.resources[r]: largest.free[r] < demand for r, demand in checked}
    short["pod slots"] = largest.free_slots < 1
    kind: CauseKind = "pinned" if is_pinned else "capacity"
    if everywhere := [name for name, lacks in short.items() if lacks]:
        # Any one of these resources explains the failure. Name the last: pod slots and extended resources
        # come after cpu, and are more informative.
        text = f"not enough free {everywhere[-1]} on {eligible}"
    else:
        text = f"none of the {eligible} has all their requests free at once"
    shortage = RootCause(kind, text)
    return _on_named_nodes(shortage, cluster, i, nodes) if is_named else shortage


def _on_named_nodes(shortage: RootCause, cluster: Cluster, i: int, nodes: Bools) -> RootCause:
    """Add `nodes` and a remedy to the shortage of a pod that selects them by name, so no new node helps."""
    node_names = first_names(cluster.node_names[n] for n in np.flatnonzero(nodes))
    requests = "their requests" if shortage.kind == "size" else "the requests of the pods there"
    other_way = "keep the DaemonSet off it" if is_daemon(cluster.pods[i].pod) else "select another node"
    remedy = f"lower {requests}, enlarge the node, or {other_way}"
    return RootCause(shortage.kind, f"{shortage.text}: {node_names}", node_names, remedy)


class _NodeScope(NamedTuple):
    """A pod's `_eligible` and `_names_its_node`, and whether a name or a local volume ties it to its node."""

    eligible: str
    is_named: bool
    is_pinned: bool


def _scope_key(cluster: Cluster, i: int) -> Hashable:
    return ("pod", i) if uses_of(cluster).of(i).claims else node_rules_key(cluster, i)


@cached(Dependency.STRUCTURE, key=_scope_key)
def _node_scope(cluster: Cluster, i: int) -> _NodeScope:
    is_named = _names_its_node(cluster, i)
    return _NodeScope(_eligible(cluster, i), is_named, is_named or any(map(_is_node, _locations(cluster, i))))


def _eligible(cluster: Cluster, i: int) -> str:
    """Describe the nodes that a pod may use, as a plural noun."""
    if locations := _locations(cluster, i):
        local = any(map(_is_node, locations))
        return "nodes that hold their local volumes" if local else f"eligible nodes in {locations[0]}"
    if _names_its_node(cluster, i):
        return "nodes that they name"
    if needs_free_volume(cluster, i):
        return "eligible nodes with a free volume for their claims"
    return f"nodes with {selector}" if (selector := _selector(cluster, i)) else "eligible nodes"


def _selector(cluster: Cluster, i: int) -> str:
    """Return a pod's conditions on node labels as a selector.

    It is empty if the pod has no conditions, several alternative terms, or a term on node fields.
    """
    spec = cluster.pods[i].pod.spec
    conditions = [f"{key}={value}" for key, value in sorted(spec.node_selector.items())]
    terms = _required_terms(cluster, i)
    if len(terms) > 1 or any(term.match_fields for term in terms):
        return ""
    return ",".join(
        [*conditions, *(format_condition(item) for term in terms for item in term.compiled.labels)]
    )


def _bound_volumes(cluster: Cluster, i: int) -> Iterator[PersistentVolume]:
    storage = storage_of(cluster)
    for use in uses_of(cluster).of(i).claims:
        claim = storage.claims.get(use.key)
        if claim is not None and claim.spec.volume_name in storage.volume_number:
            yield storage.volumes[storage.volume_number[claim.spec.volume_name]]


def _locations(cluster: Cluster, i: int) -> list[str]:
    """Return where each of a pod's bound volumes is accessible, as a selector."""
    return list(filter(None, map(location_of, _bound_volumes(cluster, i))))


def _empty_locations(cluster: Cluster, i: int) -> list[str]:
    """Return the locations of a pod's volumes in which the cluster has no node."""
    has_nodes = _has_nodes_by_location(cluster)
    locations = []
    for volume in _bound_volumes(cluster, i):
        location = location_of(volume)
        if location and location not in has_nodes:
            has_nodes[location] = any(is_in_location(node, volume) for node in cluster.nodes)
        if location and not has_nodes[location]:
            locations.append(location)
    return locations


def _is_node(location: str) -> bool:
    """Whether a location or selector requires nodes by name; excluding a node by name does not count."""
    return _REQUIRED_NODE_NAME.search(location) is not None


def _names_its_node(cluster: Cluster, i: int) -> bool:
    """Whether a pod selects its node by name, as those of a DaemonSet do."""
    terms = _required_terms(cluster, i)
    if not (terms or cluster.pods[i].pod.spec.node_selector):
        return False
    names_node = [any(item.operator == "In" for item in term.match_fields) for term in terms]
    return _is_node(_selector(cluster, i)) or (bool(terms) and all(names_node))


def _required_terms(cluster: Cluster, i: int) -> tuple[NodeSelectorTerm, ...]:
    affinity = cluster.pods[i].pod.spec.affinity
    required = affinity.node_affinity.required if affinity and affinity.node_affinity else None
    return required.node_selector_terms if required else ()


@cached(Dependency.NODES)
def _has_nodes_by_location(cluster: Cluster) -> dict[str, bool]:
    """Return the cluster's cache of whether each volume location has a node."""
    return {}
