"""Write the moves of a drain, rebalance or consolidation as a shell script for kubectl.

The script is a dry run unless APPLY=1. It calls the functions in this package's `.sh` files.

To *steer* a recreated pod is to make kube-scheduler bind it to its planned node. The script does that with
an admission policy that adds a scheduling gate to the new pods of the *gated* workloads, or else with
cordons. The pods of an *unsteered* workload may go to any node.

A rolling drain *maintains* nodes: it empties one, runs the user's command $MAINTAIN on it, and uncordons it.
"""

from __future__ import annotations

from dataclasses import replace
from shlex import join
from typing import TYPE_CHECKING

from .operations import BATCH_ACTIONS, MoveOperations, gated_workloads
from .ordering import pods_by_step_name, workload_of
from .shell import assignment, guarded_library, header, node_facts, slot_record

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping, Sequence

    from ...models.results.execution import InvolvedPod
    from .operations import Moves


def move_script(moves: Moves, notes: Mapping[str, Sequence[str]] = {}) -> str:
    """Return the script that applies moves. `notes` are further sections of its header, by title."""
    return "\n".join(_lines(moves, notes)) + "\n"


def _lines(moves: Moves, notes: Mapping[str, Sequence[str]]) -> Iterator[str]:
    execution = moves.execution
    gated = gated_workloads(moves)
    move_operations = MoveOperations(moves)
    maintained = [step.uncordon for step in moves.steps if step.uncordon]
    # What the script expects of the cluster; it refuses to run if the cluster differs.
    facts = [
        *node_facts(execution.nodes),
        *(("drained", node) for node in (*execution.emptied, *maintained)),
        *(("moved", key) for key in sorted({workload_of(pod) for pod in execution.pods if pod.replacement})),
        *(("stopped", workload_of(pod)) for pod in execution.stopped),
        *(("unsteered", workload, " ".join(nodes)) for workload, nodes in execution.unsteered.items()),
        *move_operations.step_records,  # the planned evictions and bindings, which must still fit
    ]
    summary = _summary(moves, maintained, gated, move_operations)
    yield header(moves.instance, {**notes, **summary})
    yield guarded_library("moves", "advance")  # moves.sh and advance.awk, besides the common files
    yield assignment("EXPECTED", *map("|".join, facts))
    yield assignment("SLOTS", *_slots(moves))
    # With EXACT=1, the script fails if a pod lands on another node than planned.
    yield f"EXACT={int(moves.exact)} USES_GATES={int(bool(gated))}"
    yield join(["begin", f"plan of {moves.instance}"])
    if maintained:
        yield "require_maintain"
    yield join(["check_cluster", *(node.node for node in execution.nodes)])
    # One dry-run eviction per workload is enough.
    evictable = {workload_of(pod): pod for pod in execution.pods if pod.replacement and not pod.blocked}
    yield from (join(["in_background", "check_eviction", pod.pod, pod.uid]) for pod in evictable.values())
    yield "join_jobs"
    yield "check_permission patch nodes"
    if execution.unsteered:
        # The script has two bodies. It steers every pod if the cluster has gained nodes since the plan and
        # the server supports gates (`can_avoid_new_nodes`). Otherwise it runs as planned: without new nodes
        # that is safe, and without gates it is all that can be done.
        all_steered = replace(moves, execution=execution.model_copy(update={"unsteered": {}}))
        yield "# An unsteered pod would prefer a node that was added since the plan, and keep it in use."
        yield f"if can_avoid_new_nodes {execution.node_count}; then"
        yield from (f"  {line}" for line in _body(all_steered, MoveOperations(all_steered)))
        yield "else"
        yield from (f"  {line}" for line in _body(moves, move_operations))
        yield "fi"
    else:
        yield from _body(moves, move_operations)
    yield "finish"


def _body(moves: Moves, move_operations: MoveOperations) -> Iterator[str]:
    """Yield the checks that the server allows the steering, and then a line for each operation."""
    execution = moves.execution
    gated = gated_workloads(moves)
    by_name = pods_by_step_name(execution.pods)
    placed = {workload_of(by_name[step.bind]) for step in moves.steps if step.bind}
    if steered := placed - execution.unsteered.keys():
        # The script patches the pods that it steers, to nominate their nodes and to remove their gates.
        # If no workload is gated, cordons do the steering, and they hold back the pods of every workload.
        patched = steered if gated else placed
        for namespace in sorted({workload.partition("/")[0] for workload in patched}):
            for flags in ((), ("--subresource=status",)):
                yield join(["check_permission", "patch", "pods", *flags, f"--namespace={namespace}"])
    if gated or execution.unsteered:
        # Check that the server supports the admission policy; with no gated workload, its lack is only a
        # note. The first argument decides whether the error recommends `--steering cordons`.
        yield join(["check_policy", str(int(execution.cordons_suffice)), *gated])
    yield "lock"  # keeps a second script from running at the same time
    for operation in move_operations.operations:
        # Both call the action. `step` announces it first, whereas a batch announces its own requests.
        runner = "queue" if operation.action in BATCH_ACTIONS else "step"
        yield join([runner, operation.description, operation.action, *operation.arguments])


def _slots(moves: Moves) -> Iterator[str]:
    """Yield the first record of each *slot*, in which the script tracks a pod and its replacements."""
    execution = moves.execution
    by_name = pods_by_step_name(execution.pods)
    targets = {by_name[step.bind]: step.node for step in moves.steps if step.bind and step.node}
    for slot, pod in enumerate(execution.pods):
        yield slot_record(
            slot,
            pod=pod.pod,
            uid=pod.uid,
            role=_role(pod),
            node=pod.node or targets.get(pod, ""),
            workload=workload_of(pod),
            requests=" ".join(f"{name}={amount:.3f}" for name, amount in pod.requests.items()),
            related=" ".join(execution.related.get(workload_of(pod), ())),
            ordered=_flag(pod.ordinal is not None),
            grouped=_flag(pod.grouped),
            restarts=_flag(pod.restarts),
            devices=_flag(pod.devices),
        )


def _role(pod: InvolvedPod) -> str:
    if pod.replacement:
        return "moving"
    return "leaving" if pod.node else "pending"


def _flag(value: bool) -> str:
    """Return a Boolean field of a slot record, which omits empty fields."""
    return "1" if value else ""


def _summary(
    moves: Moves, maintained: list[str], gated: list[str], move_operations: MoveOperations
) -> dict[str, list[str]]:
    """Return the sections of the script's header comment, by title."""
    execution = moves.execution
    by_name = pods_by_step_name(execution.pods)
    routes = {pod: [pod.node or "pending"] for pod in execution.pods}
    for step in moves.steps:
        if step.bind and step.node:
            is_unsteered = workload_of(by_name[step.bind]) in execution.unsteered
            routes[by_name[step.bind]].append("any node" if is_unsteered else step.node)
    # The operation `hold` closes the given nodes to kube-scheduler, or all nodes if none is given.
    closes_all = any(item.action == "hold" and not item.arguments for item in move_operations.operations)
    unknown = ["unknown; compute the answer again with this release"]
    return {
        "Pods": [f"{pod.pod}: {' -> '.join(route)}" for pod, route in routes.items() if len(route) > 1],
        "Pods that are evicted without a replacement": [pod.pod for pod in execution.stopped],
        "Nodes that end empty and cordoned": list(execution.emptied),
        "Nodes that are emptied, passed to MAINTAIN and uncordoned": maintained,
        "Nodes that are closed to other pods while a pod moves": ["all"] if closes_all else [],
        "Workloads whose new pods are gated while they move": gated,
        "Expected outages (no ready replica at some step)": (
            unknown if execution.outages is None else list(execution.outages) or ["none"]
        ),
    }
