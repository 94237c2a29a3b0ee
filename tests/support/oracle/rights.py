"""All steered runs of a tiny round (docs/model.md, "Rights"), on the framework alone.

Pods get the allocator's devices, and a group that preempts gets the victims of its own cycle.
"""

from itertools import product

from kubestow.framework.cycle.pdb_tracker import PdbTracker
from kubestow.framework.cycle.preemption import dry_run
from kubestow.framework.cycle.runtime import framework_for
from kubestow.framework.definitions.status import Code, Status
from kubestow.framework.rules.queue_preemption import preempts_by_priority
from kubestow.framework.state.moves import Bind, Leave, Mark
from kubestow.framework.state.state import State
from kubestow.framework.workload.cycle import schedule_group
from kubestow.framework.workload.units import group_in_cycle


def steered_runs(cluster):
    """Yield the steps and the final state of a run for each distinct result. Some may be inadmissible."""
    seen, waiting = set(), [((), State.initial(cluster))]
    while waiting:
        moves, state = waiting.pop()
        if (key := state.node_of.tobytes()) not in seen:
            seen.add(key)
            yield moves, state
            for victims, nodes in _cycles(cluster, state):
                if after := _after(state.copy(), victims, nodes):
                    marks = [Mark(victim) for victim in victims if not state.terminating[victim]]
                    waiting.append(
                        ((*moves, *marks, *map(Leave, victims), *map(Bind, nodes, nodes.values())), after)
                    )


def _after(state, victims, nodes):
    if not set(victims).isdisjoint(state.cluster.pending):
        return None
    for victim in victims:
        state.remove(victim)
    for pod, node in nodes.items():
        framework = framework_for(state.cluster, pod)
        if not framework.filter_node(state, pod, node).ok or framework.binding_error(state, pod):
            return None
        state.place(pod, node, framework.reserve(state, pod, node))
    return state


def _cycles(cluster, state):
    tracker, nodes = PdbTracker(cluster), range(cluster.n_nodes)
    evicted = [pod for pod in cluster.bound if state.node_of[pod] < 0]
    tracker.count_evictions(evicted)
    tracker.charge(pod for pod in evicted if not cluster.pods[pod].terminating)
    pending = [pod for pod in cluster.pending if state.node_of[pod] < 0]
    for pod in pending:
        framework = framework_for(cluster, pod)
        result = framework.filter_all(state, pod, nominated=True)
        yield from (((), {pod: node}) for node in result.feasible.tolist())
        if (group := group_in_cycle(cluster, pod)) is not None:
            members = [each for each in pending if each in group.members]
            cycle = pod == members[0] and schedule_group(cluster, state, group, tracker, evicted)
            if cycle and (victims := list(dict(cycle.evictions()))):
                for targets in product(nodes, repeat=len(members)):
                    yield victims, dict(zip(members, targets, strict=True))
        elif not len(result.feasible) and cluster.pods[pod].preempts and preempts_by_priority(cluster, pod):
            for node in result.nodes_with(Code.UNSCHEDULABLE).nonzero()[0].tolist():
                candidate = dry_run(framework, state, pod, node, result, tracker)
                if not isinstance(candidate, Status) and tracker.within_limits(candidate.victims):
                    yield candidate.victims, {pod: node}
