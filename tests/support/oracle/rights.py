"""kube-scheduler's rights, defined a second time for the exhaustive search (docs/model.md, "Rights").

Every sequence of events on a node is tried, on the framework's own state.
"""

from kubestow.framework.cycle.runtime import framework_for
from kubestow.framework.definitions import names
from kubestow.framework.planning.rights.obstacles import conflicting_pods, demand_of
from kubestow.framework.rules.composites import tree_of
from kubestow.framework.rules.eviction_units import eviction_units
from kubestow.framework.rules.groups import group_of
from kubestow.framework.state.state import State


def is_held(cluster):
    return cluster.snapshot.limits.rights == "kube-scheduler"


def preemption_priority(cluster, pod):
    """Return the priority with which kube-scheduler preempts for a pod, or None if it does not."""
    info, group = cluster.pods[pod], group_of(cluster, pod)
    queueing = info.pod.spec.queueing
    if not info.preempts or (queueing and queueing.evicts_below < info.priority):
        return None
    if group is None:
        return info.priority
    members = [cluster.pods[i] for i in group.pending]
    together = members if len(members) + len(group.running) <= (group.min_count or 1) else [info]
    cycle = "1.37" if tree_of(cluster, group) else group.cycle.name
    if cycle == "Proposal":
        return None if group.min_count is not None or group.topology_keys else info.priority
    if cycle == "1.36" and group.topology_keys:
        return None
    if cycle == "1.36" and not cluster.gates.enabled("WorkloadAwarePreemption"):
        return info.priority
    if not all(member.preempts for member in together):
        return None
    return min(info.priority, group.priority or 0) if cycle == "1.36" else min(m.priority for m in together)


def may_evict(cluster, pod, victim):
    priority, target = preemption_priority(cluster, pod), cluster.pods[victim]
    queueing = target.pod.spec.queueing
    is_left_to_queue = queueing and queueing.victim_class and not target.terminating
    return priority is not None and target.priority < priority and not is_left_to_queue


def all_victims_are_needed(cluster, placed, removed):
    """Whether kube-scheduler could have a reason to evict each of the pods that have left."""
    units = [set(unit.evicted_together) for unit in eviction_units(cluster)]
    in_units = set().union(*units)
    needed_members = set()
    for node in {cluster.pods[v].initial_node for v in removed}:
        pods = [i for i, n in placed.items() if n == node]
        victims = {v for v in removed if cluster.pods[v].initial_node == node}
        conflicting = set().union(*(conflicting_pods(cluster, i, node, pods) for i in pods))
        reached = list(_positions(cluster, node, pods, victims, conflicting | in_units))
        if not any(victims - in_units <= left for left, _ in reached):
            return False
        needed_members |= conflicting.union(*(way for left, way in reached if not left & in_units))
    return all(unit & needed_members for unit in units if unit & set(removed))


def _positions(cluster, node, pods, victims, free_to_leave):
    """Yield the victims that have left, and those that are in the way, after each sequence of events."""
    start = State.initial(cluster)
    for key in list(start.claims.allocations) if start.claims else ():
        if start.claims.is_idle(key):
            start.deallocate(key)
    start.volumes = start.quotas = None
    stack, seen = [(start, frozenset(), frozenset())], set()
    while stack:
        state, arrived, left = stack.pop()
        if (key := (arrived, left, state.bindings())) in seen:
            continue
        seen.add(key)
        free = [
            *(cluster.allocatable - state.requested)[:, node],
            cluster.allowed_pods[node] - state.pod_count[node],
        ]
        in_the_way = {
            v
            for v in victims - left
            for i in arrived
            for available, held, asked in zip(
                free, (*cluster.usage[v], 1), demand_of(cluster, i, node), strict=True
            )
            if available < 0 and held and asked and may_evict(cluster, i, v)
        }
        yield left, in_the_way
        for v in (in_the_way | free_to_leave) & victims - left:
            after = state.copy()
            after.remove(v)
            stack.append((after, arrived, left | {v}))
        for i in set(pods) - arrived:
            fits = all(
                asked <= max(room, 0) for asked, room in zip(demand_of(cluster, i, node), free, strict=True)
            )
            if fits or preemption_priority(cluster, i) is not None:
                devices = _devices(cluster, state, i, node)
                if devices is not None:
                    after = state.copy()
                    after.place(i, node, devices)
                    stack.append((after, arrived | {i}, left))


def _devices(cluster, state, pod, node):
    plugin = framework_for(cluster, pod).device_filter
    data = plugin and plugin.pre_filter(state, pod)
    if data is None:
        return {}
    if getattr(data, "plugin", "") == names.DYNAMIC_RESOURCES:  # a rejection
        return None
    fits = not plugin.check_exactly(plugin.fork(data, state, pod, node))
    return plugin.reserve(data, state, pod, node) if fits else None
