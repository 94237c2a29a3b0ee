"""Read the result of a drain, rebalance or consolidation for `apply-plan`; reject it if it cannot be applied.

Such a result is a *move answer*. Its `execution` describes the pods and nodes that its steps refer to. The
document may have been edited, so everything that goes into a script is validated here.

*Steering* is how the script makes kube-scheduler bind a recreated pod to its planned node: with scheduling
gates, or by cordoning the other nodes. `execution.unsteered` lists the workloads that may go to any node.
In a step, `mark` starts a pod's eviction, `leave` waits until it is gone, and `bind` places a pod.
"""

from __future__ import annotations

from dataclasses import replace
from operator import countOf
from typing import TYPE_CHECKING, Any

from pydantic import ValidationError

from ...models.errors import InputError
from ...models.moves import NEW_PODS_RUN
from ...models.results.drain import Drain
from ...models.results.execution import Execution
from ..moves.move_answers import emptied_nodes, move_answer
from .operations import Moves
from .ordering import pods_by_step_name
from .reading import require_safe_text, require_valid_name, require_valid_nodes

if TYPE_CHECKING:
    from collections.abc import Mapping

    from ...models.results.consolidation import Consolidation
    from ...models.results.rebalance import Rebalance
    from .operations import Steering

_EMPTY_EXECUTION = Execution(
    needs_steering=False,
    reason="",
    command="",
    cordons_suffice=True,
    contested=False,
    emptied=(),
    pods=(),
    nodes=(),
)


def moves_in(
    file: str, document: Mapping[str, Any], steering: Steering, names: Mapping[str, str]
) -> Moves | None:
    """Return the moves of a document, or None if it is not a move answer.

    Parameters
    ----------
    names : mapping
        The real names of the nodes that a consolidation buys, by their names in the answer.

    Raises
    ------
    InputError
        If the answer cannot be applied.
    """
    try:
        answer = move_answer(document)
    except ValidationError as error:
        first_error = error.errors()[0]
        raise InputError(file, "", ".".join(map(str, first_error["loc"])), first_error["msg"]) from None
    return None if answer is None else moves_of(file, answer, steering, names)


def moves_of(
    file: str, answer: Drain | Rebalance | Consolidation, steering: Steering, names: Mapping[str, str]
) -> Moves:
    """Like `moves_in`, for a validated answer."""
    if isinstance(answer, Drain) and answer.verdict != "possible":
        raise InputError(file, "", "verdict", f"is {answer.verdict}; only a possible drain can be applied")
    if NEW_PODS_RUN in answer.assumptions:
        message = "moves pods that do not exist yet; create them, and plan again on a snapshot"
        raise InputError(file, "", "", message)
    steps = answer.steps if isinstance(answer, Drain) else answer.optimal.steps
    if answer.execution is None:
        if steps or emptied_nodes(answer):
            raise InputError(file, "", "execution", "is missing; compute the answer again with this release")
        return Moves(answer.instance, (), _EMPTY_EXECUTION)
    pods = answer.execution.pods
    pods_to_bind = {step.bind for step in steps}
    for pod in pods:
        if pod.needs_admission and pod.node and pod.replacement in pods_to_bind:
            message = "only Kueue can assign this pod to another domain; plan again with --never-move"
            raise InputError(file, f"Pod {pod.pod}", "needsAdmission", message)
    # The script does not bind pending pods that a queue has yet to admit, so their steps are dropped.
    awaiting_admission = {pod.pod for pod in pods if pod.needs_admission and not pod.node}
    steps = tuple(step for step in steps if step.bind not in awaiting_admission)
    execution = answer.execution.model_copy(
        update={"pods": tuple(p for p in pods if p.pod not in awaiting_admission)}
    )
    if steering == "cordons":
        if not execution.cordons_suffice:
            message = "is false: pods have to move together, or tolerate cordons; use --steering gates"
            raise InputError(file, "", "execution.cordonsSuffice", message)
        # Cordons stop the pods of every workload, so none can be left to choose its own node.
        execution = execution.model_copy(update={"unsteered": {}})
    placement_is_goal = not emptied_nodes(answer) and not isinstance(answer, Drain)
    moves = Moves(
        instance=answer.instance,
        steps=steps,
        execution=execution,
        steering=steering,
        deferred=frozenset(awaiting_admission & pods_to_bind),
        exact=placement_is_goal,
    )
    if names:
        moves = _with_real_node_names(file, moves, names)
    if len({node.node for node in moves.execution.nodes}) < len(moves.execution.nodes):
        raise InputError(file, "", "--node", "two nodes have the same name; give each new node its own")
    _require_safe_strings(file, moves.execution)
    _require_valid_steps(file, moves)
    return moves


def _with_real_node_names(file: str, moves: Moves, names: Mapping[str, str]) -> Moves:
    """Replace the planned names of new nodes by their real names, as given with `--node`."""
    new = [node.node for node in moves.execution.nodes if node.new]
    if unknown := names.keys() - new:
        raise InputError(
            file, "", "--node", f"{min(unknown)!r} is not a new target node ({', '.join(new) or 'none'})"
        )
    nodes = tuple(n.model_copy(update={"node": names.get(n.node, n.node)}) for n in moves.execution.nodes)
    steps = tuple(
        s.model_copy(update={"node": names[s.node or ""]}) if s.node in names else s for s in moves.steps
    )
    execution = moves.execution
    unsteered = {key: tuple(names.get(n, n) for n in targets) for key, targets in execution.unsteered.items()}
    blocked = execution.blocked and tuple(
        item.model_copy(update={"node": names.get(item.node, item.node)}) for item in execution.blocked
    )
    update = {"nodes": nodes, "unsteered": unsteered, "blocked": blocked}
    return replace(moves, steps=steps, execution=execution.model_copy(update=update))


def _require_safe_strings(file: str, execution: Execution) -> None:
    """Raise if a name, UID or other string of the execution cannot safely be put into a script."""
    require_valid_nodes(file, execution.nodes)
    pods = (*execution.pods, *execution.stopped)
    for node in dict.fromkeys((*execution.emptied, *(pod.node for pod in pods if pod.node))):
        require_valid_name(file, "Node", node)
    for field, lists in (("unsteered", execution.unsteered), ("related", execution.related)):
        require_safe_text(
            file, f"execution.{field}", *lists, *(text for texts in lists.values() for text in texts)
        )
    for pod in pods:
        require_valid_name(file, "Pod", pod.pod, pod.uid)
        require_safe_text(file, f"Pod {pod.pod}", pod.uid, pod.owner, *pod.requests)
        if (pod.replacement or pod.owner) and "/" not in pod.owner:
            raise InputError(
                file, f"Pod {pod.pod}", "owner", "must name the controller that recreates the pod"
            )


def _require_valid_steps(file: str, moves: Moves) -> None:
    """Raise unless each step has one action, refers to described objects, and no pod is left evicted."""
    pods, nodes = pods_by_step_name(moves.execution.pods), {node.node for node in moves.execution.nodes}
    evicted = set()
    for number, step in enumerate(moves.steps):
        pod = pods.get(step.mark or step.leave or step.bind or "")
        if step.deallocate:
            require_valid_name(file, "ResourceClaim", step.deallocate)
            valid = True
        elif pod is None:  # a step on a node, or on an unknown pod
            valid = (step.cordon or step.uncordon) in nodes
        elif step.mark:
            valid = bool(pod.replacement)
            evicted.add(pod.pod)
        elif step.bind:
            is_pending = pod.pod in evicted or not pod.node
            valid = step.node in nodes and is_pending
            evicted.discard(pod.pod)
        else:  # `leave`
            valid = True
        n_fields_set = len(vars(step)) - countOf(vars(step).values(), None)
        expected_fields = 2 if step.bind else 1  # a binding also names its node
        if not valid or n_fields_set != expected_fields:
            raise InputError(
                file, "", f"steps[{number}]", "does not match `execution`; compute the answer again"
            )
    if evicted:
        key = min(evicted)
        raise InputError(file, f"Pod {key}", "steps", "evict it and never place it; compute the answer again")
