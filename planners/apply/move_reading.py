"""Read a drain, rebalance or consolidation answer, and refuse one that cannot be applied."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING, Any

from pydantic import ValidationError

from ...models.errors import InputError
from ...models.results.drain import Drain
from ...models.results.execution import Execution
from ..check.move_answers import emptied_nodes, move_answer
from .operations import Moves
from .ordering import by_step_name
from .reading import refuse_name, refuse_nodes, refuse_text

if TYPE_CHECKING:
    from collections.abc import Mapping

    from .operations import Steering

_NOTHING = Execution(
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
        fault = error.errors()[0]
        raise InputError(file, "", ".".join(map(str, fault["loc"])), fault["msg"]) from None
    if answer is None:
        return None
    if isinstance(answer, Drain) and answer.verdict != "possible":
        raise InputError(file, "", "verdict", f"is {answer.verdict}; only a possible drain can be applied")
    steps = answer.steps if isinstance(answer, Drain) else answer.optimal.steps
    if answer.execution is None:
        if steps or emptied_nodes(answer):
            raise InputError(file, "", "execution", "is missing; compute the answer again with this release")
        return Moves(answer.instance, (), _NOTHING)
    pods, placed = answer.execution.pods, {step.bind for step in steps}
    for pod in pods:
        if pod.needs_admission and pod.node and pod.replacement in placed:
            why = "only Kueue can assign this pod to another domain; plan again with --never-move"
            raise InputError(file, f"Pod {pod.pod}", "needsAdmission", why)
    deferred = {pod.pod for pod in pods if pod.needs_admission and not pod.node}
    steps = tuple(step for step in steps if step.bind not in deferred)
    execution = answer.execution.model_copy(update={"pods": tuple(p for p in pods if p.pod not in deferred)})
    if steering == "cordons" and not answer.execution.cordons_suffice:
        why = "is false: pods have to move together, or tolerate cordons; use --steering gates"
        raise InputError(file, "", "execution.cordonsSuffice", why)
    moves = _renamed(
        file, Moves(answer.instance, steps, execution, steering, frozenset(deferred & placed)), names
    )
    _refuse_objects(file, moves.execution)
    _refuse_steps(file, moves)
    return moves


def _renamed(file: str, moves: Moves, names: Mapping[str, str]) -> Moves:
    new = [node.node for node in moves.execution.nodes if node.new]
    for name in sorted(names.keys() - new):
        raise InputError(
            file, "", "--node", f"{name!r} is not a new target node ({', '.join(new) or 'none'})"
        )
    nodes = tuple(n.model_copy(update={"node": names.get(n.node, n.node)}) for n in moves.execution.nodes)
    if len({node.node for node in nodes}) < len(nodes):
        raise InputError(file, "", "--node", "two nodes have the same name; give each new node its own")
    steps = tuple(
        s.model_copy(update={"node": names[s.node or ""]}) if s.node in names else s for s in moves.steps
    )
    return replace(moves, steps=steps, execution=moves.execution.model_copy(update={"nodes": nodes}))


def _refuse_objects(file: str, execution: Execution) -> None:
    refuse_nodes(file, execution.nodes)
    for node in (*execution.emptied, *(pod.node for pod in execution.pods if pod.node)):
        refuse_name(file, "Node", node)
    for pod in execution.pods:
        refuse_name(file, "Pod", pod.pod, pod.uid)
        refuse_text(file, f"Pod {pod.pod}", pod.uid, pod.owner)
        if (pod.replacement or pod.owner) and "/" not in pod.owner:
            raise InputError(
                file, f"Pod {pod.pod}", "owner", "must name the controller that recreates the pod"
            )


def _refuse_steps(file: str, moves: Moves) -> None:
    pods, nodes = by_step_name(moves.execution.pods), {node.node for node in moves.execution.nodes}
    evicted = set()
    for number, step in enumerate(moves.steps):
        pod = pods.get(step.mark or step.leave or step.bind or "")
        if step.deallocate:
            refuse_name(file, "ResourceClaim", step.deallocate)
            valid = True
        elif pod is None:
            valid = (step.cordon or step.uncordon) in nodes
        elif step.mark:
            valid = bool(pod.replacement)
            evicted.add(pod.pod)
        elif step.bind:
            valid = step.node in nodes and (pod.pod in evicted or not pod.node)
            evicted.discard(pod.pod)
        else:
            valid = True
        if not valid or len(step.model_dump()) != 1 + bool(step.bind):
            raise InputError(
                file, "", f"steps[{number}]", "does not match `execution`; compute the answer again"
            )
    for key in sorted(evicted):
        raise InputError(file, f"Pod {key}", "steps", "evict it and never place it; compute the answer again")
